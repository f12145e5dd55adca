#!/bin/sh
# Before a removal, not before an upgrade: the services move to other nodes, then the daemon ends.
set -e
case "$1" in remove | 0)
    if [ -d /run/systemd/system ]; then systemctl --no-reload disable --now quorated quorate-arbiter quorate-metrics quorate-migrate; fi
    # After a move from Pacemaker, the names in /usr/sbin lead to its tools again.
    if [ -L /usr/lib/quorate/tools ]; then ln -sfn /usr/lib/quorate/pacemaker /usr/lib/quorate/tools; fi
    case $(readlink /etc/corosync/corosync.conf || true) in /run/quorate/*) rm /etc/corosync/corosync.conf ;; esac ;;
esac
