#!/bin/sh
# Before a removal of the package quorate, not before an upgrade. The daemon belongs to quorate-core, and goes on.
set -e
case "$1" in remove | 0) /usr/share/quorate/unit-names remove ;; esac
