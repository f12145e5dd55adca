# What .ci/dist makes the package quorate-core from: all that runs a cluster, and no file that another package has.
name: quorate-core
arch: "@ARCH@"
platform: linux
version: "@VERSION@"
mtime: "@TIME@"
section: admin
maintainer: Quorate developers <quorate@localhost>
description: |
  Cluster resource manager
  Keeps services running on a group of servers: watches nodes and services, decides
  where each runs, and moves it when something fails. Takes Pacemaker's agents,
  configurations and habits. Its tools are in /usr/libexec/quorate, so that it can
  be installed beside Pacemaker.
license: Apache-2.0
contents:
  - src: "@STAGE@/quorate-core/"
    dst: /
    type: tree
overrides:
  deb:
    # Ubuntu has split each of the two packages, and its -extra has most of the agents.
    recommends: ["resource-agents | resource-agents-extra", "resource-agents | resource-agents-base", "fence-agents | fence-agents-extra", "fence-agents | fence-agents-base", iputils-ping]
    replaces: ["quorate (<< @DEB_VERSION@)"] # older ones have these files themselves
  rpm:
    recommends: [resource-agents, "(fence-agents-all or fence-agents)", iputils]
# Without this dpkg would install such an older one beside this package, and keep the newer programs without a word.
deb:
  breaks: ["quorate (<< @DEB_VERSION@)"]
scripts:
  postinstall: cmd/packaging/postinstall.sh
  preremove: cmd/packaging/preremove.sh
