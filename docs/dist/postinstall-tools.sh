#!/bin/sh
# After the package quorate has taken the place of Pacemaker on a cluster that was moved: its tools need not lie aside any more.
set -e
if command -v dpkg-divert >/dev/null; then
    LC_ALL=C dpkg-divert --list '/usr/lib/quorate/pacemaker/*' | while read -r _ _ name _; do
        dpkg-divert --quiet --package quorate --no-rename --remove "$name"
    done
fi
rm -rf /usr/lib/quorate/pacemaker /usr/lib/quorate/tools
