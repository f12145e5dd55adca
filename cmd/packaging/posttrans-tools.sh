#!/bin/sh
# rpm removes Pacemaker after it has installed the package quorate, and runs this last.
/usr/share/quorate/unit-names add
