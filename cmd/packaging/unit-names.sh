#!/bin/sh
# usage: unit-names add|remove
# Gives the unit quorated the names pacemaker and corosync, by which pcs starts, stops, enables and disables a node, or
# takes them away. The package quorate calls it. The links are not files of that package: they may appear only when
# Pacemaker's packages are gone, whose removal stops and disables whatever has these names.
set -eu
units=/usr/lib/systemd/system
settings=/etc/systemd/system
aside=/etc/quorate/pacemaker-units
names="pacemaker.service corosync.service"
idle=quorate-pcs.service

booted() { [ -d /run/systemd/system ]; }
reload() { if booted; then systemctl daemon-reload; fi; }
leads_to() { [ "$(readlink "$units/$1")" = "$2" ]; }
ours() { leads_to "$1" quorated.service || leads_to "$1" $idle; }
property() { systemctl show --value --property="$1" "$2"; }

# The masks of "crm migrate" would hide a name. Drop-ins, dependencies and the links that enable it would apply to quorated.
put_aside() { # NAME
    for path in "$settings/$1" "$settings/$1".* "$settings"/*.wants/"$1" "$settings"/*.requires/"$1"; do
        [ -e "$path" ] || [ -L "$path" ] || continue
        to=$aside/${path#"$settings"/}
        mkdir -p "${to%/*}"
        mv -T --backup=numbered "$path" "$to"
        echo "$path would apply to quorated, and is now in $aside."
    done
}

# What has been made in the place of a file meanwhile stays, and so does that file.
put_back() {
    [ -d $aside ] || return 0
    find $aside ! -type d ! -path '*.~[0-9]*~*' | while read -r path; do
        to=$settings/${path#"$aside"/}
        if [ -e "$to" ] || [ -L "$to" ]; then continue; fi
        mkdir -p "${to%/*}"
        mv "$path" "$to"
    done
    find $aside -depth -type d -empty -delete
}

refuse() { # REASON
    echo "$1, so pcs cannot start, stop, enable or disable Quorate. Correct that, then run: $0 add" >&2
    exit 1
}

add() {
    missing=
    for name in $names; do
        if leads_to "$name" quorated.service; then continue; fi
        if ! ours "$name" && { [ -e "$units/$name" ] || [ -e "/lib/systemd/system/$name" ]; }; then refuse "$name is still installed"; fi
        if booted; then
            case $(property ActiveState "$name") in inactive | failed) ;; *) refuse "$name still runs" ;; esac
        fi
        missing="$missing $name"
    done
    [ -n "$missing" ] || return 0
    # At a reload, systemd reads the state of a unit that has become an alias into the unit that it names, and would take a
    # running daemon for ended (https://github.com/systemd/systemd/issues/14141). So an idle unit gets the names first.
    for name in $missing; do
        put_aside "$name"
        ln -sfn $idle "$units/$name"
    done
    reload
    for name in $missing; do
        if booted && [ "$(property Id "$name")" != $idle ]; then
            remove
            refuse "systemd has another unit $name (systemctl cat $name)"
        fi
    done
    for name in $missing; do ln -sfn quorated.service "$units/$name"; done
    reload
}

remove() {
    for name in $names; do
        if ours "$name"; then rm "$units/$name"; fi
    done
    # The daemon's marker for "pcs cluster destroy", which concerns Quorate only while it has these names.
    rm -rf /var/lib/pacemaker/quorate
    put_back
    reload
}

case ${1:-} in
add) add ;;
remove) remove ;;
*) echo "usage: $0 add|remove" >&2; exit 64 ;;
esac
