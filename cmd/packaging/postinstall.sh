#!/bin/sh
# After an installation or upgrade by a package. A running daemon goes on with the version that it has, and so do the services:
# exchanging it is a step of its own, node by node.
set -e
# The user is also needed where systemd does not run, as in an image, or is not installed.
if command -v systemd-sysusers >/dev/null; then
    systemd-sysusers /usr/lib/sysusers.d/quorate.conf
elif command -v useradd >/dev/null; then
    for group in quorate quorate-read; do getent group $group >/dev/null || groupadd --system $group; done
    getent passwd quorate >/dev/null ||
        useradd --system --gid quorate --comment "Quorate node process" --home-dir /var/lib/quorate --shell /usr/sbin/nologin quorate
elif ! getent passwd quorate >/dev/null; then
    echo "Neither systemd-sysusers nor useradd is installed. Create the user quorate before you start quorated." >&2
fi
if [ -d /run/systemd/system ]; then
    systemd-tmpfiles --create /usr/lib/tmpfiles.d/quorate.conf
    systemctl daemon-reload
    if systemctl --quiet is-active quorated; then
        echo "quorated goes on with the version that it was started with. Next, on any node: crm cluster upgrade plan"
    fi
fi
