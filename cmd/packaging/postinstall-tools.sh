#!/bin/sh
# After the package quorate has taken the place of Pacemaker.
set -e

# On a cluster that was moved, its tools need not lie aside any more.
if command -v dpkg-divert >/dev/null; then
    LC_ALL=C dpkg-divert --list '/usr/lib/quorate/pacemaker/*' | while read -r _ _ name _; do
        dpkg-divert --quiet --package quorate --no-rename --remove "$name"
    done
fi
rm -rf /usr/lib/quorate/pacemaker /usr/lib/quorate/tools

# dpkg has removed Pacemaker by now; for rpm see posttrans-tools.sh. Quorate works without the names, and the script says why they are missing.
case $1 in configure | abort-remove) /usr/share/quorate/unit-names add || true ;; esac

# The rest is for a first installation: dpkg names no former version then, and rpm counts one package.
case "$1:${2:-}" in configure: | 1:) ;; *) exit 0 ;; esac

# pcs checks the tools' XML against the newest schema that Pacemaker has left behind.
api=/usr/share/pacemaker/api
release=
if [ -e $api/api-result-2.25.rng ] && [ ! -e $api/api-result-2.26.rng ]; then release=2.1; fi
if [ -e $api/api-result-2.38.rng ] && [ ! -e $api/api-result-2.39.rng ]; then release=3.0; fi
if [ -n "$release" ] && [ ! -e /etc/quorate/pacemaker-version ]; then
    mkdir -p /etc/quorate
    echo $release >/etc/quorate/pacemaker-version
    chmod 644 /etc/quorate/pacemaker-version
    echo "The tools answer as Pacemaker $release, whose schemas are installed: see /etc/quorate/pacemaker-version."
fi

# pcs would take the unchanged example of Debian's corosync for the description of the cluster.
conf=/etc/corosync/corosync.conf
if [ -f $conf ] && [ ! -L $conf ] && dpkg-query -W -f '${Conffiles}\n' corosync 2>/dev/null | grep -q "^ $conf $(md5sum <$conf | cut -c1-32)"; then
    mv $conf $conf.dpkg-old
fi
