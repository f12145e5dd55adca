# What .ci/dist makes the package quorate from: the names of Pacemaker's tools, where people and programs look for them.
name: quorate
arch: "@ARCH@"
platform: linux
version: "@VERSION@"
mtime: "@TIME@"
section: admin
maintainer: Quorate developers <quorate@localhost>
description: |
  Cluster resource manager, in the place of Pacemaker and corosync
  Puts crm and the names of Pacemaker's tools into /usr/sbin, and stands in for
  pacemaker and corosync, so that agents and pcs install beside it.
license: Apache-2.0
contents:
  - src: "@STAGE@/quorate/"
    dst: /
    type: tree
overrides:
  deb:
    depends: ["quorate-core (>= @DEB_VERSION@)"]
    recommends: [pacemaker-resource-agents]
    provides: ["pacemaker (= @PACEMAKER@)", "pacemaker-cli-utils (= @PACEMAKER@)", "corosync (= 3.1.7)"]
    conflicts: [corosync, crmsh, pacemaker, pacemaker-cli-utils]
  rpm:
    depends: ["quorate-core >= @RPM_VERSION@"]
    provides: ["pacemaker = @PACEMAKER@", "pacemaker-cli = @PACEMAKER@", "corosync = 3.1.7"]
    conflicts: [corosync, crmsh, pacemaker, pacemaker-cli]
scripts:
  postinstall: docs/dist/postinstall-tools.sh
