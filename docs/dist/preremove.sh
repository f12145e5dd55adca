#!/bin/sh
# Before a removal, not before an upgrade: the services move to other nodes, then the daemon ends.
set -e
case "$1" in remove | 0)
    if [ -d /run/systemd/system ]; then systemctl --no-reload disable --now quorated quorate-metrics; fi
    case $(readlink /etc/corosync/corosync.conf || true) in /run/quorate/*) rm /etc/corosync/corosync.conf ;; esac ;;
esac
