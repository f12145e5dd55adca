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
  - src: cmd/packaging/unit-names.sh
    dst: /usr/share/quorate/unit-names
    file_info: {mode: 0755}
  - src: cmd/packaging/quorate-pcs.service
    dst: /usr/lib/systemd/system/quorate-pcs.service
    file_info: {mode: 0644}
  - src: ../quorate-pcs.service
    dst: /usr/lib/systemd/system/multi-user.target.wants/quorate-pcs.service
    type: symlink
  # Enabling sbd, as its package does, makes it a requirement of the names pacemaker and corosync. This masks that dependency.
  - src: /dev/null
    dst: /usr/lib/systemd/system/quorated.service.requires/sbd.service
    type: symlink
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
  postinstall: cmd/packaging/postinstall-tools.sh
  preremove: cmd/packaging/preremove-tools.sh
rpm:
  scripts:
    posttrans: cmd/packaging/posttrans-tools.sh
