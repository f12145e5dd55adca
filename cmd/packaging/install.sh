#!/bin/sh
# Installs what "make build" made, or removes it: install.sh install|uninstall. "make install" calls it, and so do the
# packages. Settings come by the environment: DESTDIR, PREFIX (/usr), SYSCONFDIR (/etc), COMPAT_DIR (PREFIX/sbin),
# PROGRAMS (bin): the folder below the checkout with the programs, for those of another processor.
#
# The programs agents call lie in PREFIX/libexec/quorate, whatever else is installed. COMPAT_DIR gets crm and the names of
# Pacemaker's tools for people; files of other packages are never replaced there.
set -eu
PREFIX=${PREFIX:-/usr}
SYSCONFDIR=${SYSCONFDIR:-/etc}
COMPAT_DIR=${COMPAT_DIR:-$PREFIX/sbin}
DESTDIR=${DESTDIR:-}
PROGRAMS=${PROGRAMS:-bin}
top=$(cd "$(dirname "$0")/../.." && pwd)
tools=$PREFIX/libexec/quorate
share=$PREFIX/share/quorate
manifest=$share/SHA256SUMS
names=$(cd "$top/bin" 2>/dev/null && for f in *; do [ -L "$f" ] && echo "$f"; done || true)
# Those that people type. ha_logger is for agents alone, and Debian's resource-agents come with a package that has its own.
typed=$(for f in crm $names; do case $f in ha_logger | pacemaker-*) ;; *) echo "$f" ;; esac; done)
# pcs asks Pacemaker's daemons for the metadata of options, in the first of these folders on Debian and in the second elsewhere.
daemons="$PREFIX/lib/pacemaker $PREFIX/libexec/pacemaker"

# ours says whether a file was put there by an installation of Quorate.
ours() {
    if [ -L "$1" ]; then
        case $(readlink "$1") in crm | */libexec/quorate/crm) return 0 ;; esac
        return 1
    fi
    grep -qaF github.com/quorate/quorate "$1"
}

free() {
    taken=""
    for name in $typed; do
        f=$DESTDIR$COMPAT_DIR/$name
        if [ -e "$f" ] || [ -L "$f" ]; then ours "$f" || taken="$taken $COMPAT_DIR/$name"; fi
    done
    [ -n "$taken" ] || return 0
    echo "Nothing was installed. These files belong to something else:" >&2
    for f in $taken; do
        owner=$( (dpkg-query -S "$f" || rpm -qf "$f") 2>/dev/null | head -n 1 | sed 's/: .*//' || true)
        echo "  $f${owner:+ (package $owner)}" >&2
    done
    cat >&2 <<END
Remove that package, or keep both and put crm and its other names elsewhere:
  make install COMPAT_DIR=$PREFIX/lib/quorate/bin      and add that folder to your PATH
Agents find the right tools either way.
END
    exit 1
}

put() { # MODE SOURCE TARGET
    install -D -m "$1" "$top/$2" "$DESTDIR$3"
    echo "$3" >> "$list"
}

# put_beside installs a file whose name another package may have as well: what that one put there stays. The first release
# kept no list, and its file is known by its first line.
put_beside() { # MODE SOURCE TARGET INSTEAD
    if [ -e "$DESTDIR$3" ] && ! cut -d' ' -f3- "$DESTDIR$manifest" 2>/dev/null | grep -qxF "$3" &&
        ! grep -qF "crm itself knows what may come next" "$DESTDIR$3"; then
        put "$1" "$2" "$4"
        echo "$3 belongs to something else and stays; that of Quorate is $4"
    else
        put "$1" "$2" "$3"
    fi
}

link() { # TO NAME
    mkdir -p "$DESTDIR$(dirname "$2")"
    ln -sfn "$1" "$DESTDIR$2"
}

install_all() {
    [ -x "$top/bin/quorated" ] && [ -x "$top/bin/crm" ] || { echo "run \"make build\" first, as yourself; installing needs no Go" >&2; exit 1; }
    free
    list=$(mktemp)
    trap 'rm -f "$list"' EXIT
    put 0755 "$PROGRAMS/quorated" "$PREFIX/sbin/quorated"
    put 0755 "$PROGRAMS/crm" "$tools/crm"
    put 0755 "$PROGRAMS/quorate-web" "$tools/quorate-web"
    for f in bin/resource.d/pacemaker/*; do put 0755 "$f" "$tools/${f#bin/}"; done
    # Whole paths: the tool that makes the packages takes a link to a name beside it for a folder.
    for name in $names; do link "$tools/crm" "$tools/$name"; done
    for name in $typed; do link "$tools/crm" "$COMPAT_DIR/$name"; done
    for dir in $daemons; do
        for name in $names; do
            case $name in pacemaker-*) ;; *) continue ;; esac
            [ "$COMPAT_DIR" != "$PREFIX/sbin" ] || [ -e "$DESTDIR$dir/$name" ] || link "$tools/crm" "$dir/$name"
        done
    done
    for f in "$top"/bin/man/*; do [ -f "$f" ] && put 0644 "bin/man/$(basename "$f")" "$PREFIX/share/man/man8/$(basename "$f")"; done
    for name in quorated quorate-arbiter quorate-metrics quorate-migrate; do
        unit=$(mktemp)
        sed -e "s|/usr/sbin/|$PREFIX/sbin/|g" -e "s|/usr/share/|$PREFIX/share/|g" -e "s|/usr/libexec/|$PREFIX/libexec/|g" \
            "$top/cmd/packaging/$name.service" > "$unit"
        install -D -m 0644 "$unit" "$DESTDIR$PREFIX/lib/systemd/system/$name.service"
        rm -f "$unit"
        echo "$PREFIX/lib/systemd/system/$name.service" >> "$list"
    done
    put 0644 cmd/packaging/libpod.conf "$PREFIX/lib/systemd/system/libpod-.scope.d/quorate.conf"
    put 0644 cmd/packaging/sysusers.conf "$PREFIX/lib/sysusers.d/quorate.conf"
    put 0644 cmd/packaging/tmpfiles.conf "$PREFIX/lib/tmpfiles.d/quorate.conf"
    put_beside 0644 cmd/packaging/crm.bash "$PREFIX/share/bash-completion/completions/crm" "$share/crm.bash"
    put_beside 0644 cmd/packaging/crm.zsh "$PREFIX/share/zsh/site-functions/_crm" "$share/crm.zsh"
    # Below /usr, Debian's zsh looks here alone.
    put_beside 0644 cmd/packaging/crm.zsh "$PREFIX/share/zsh/vendor-completions/_crm" "$share/crm.zsh"
    put_beside 0644 cmd/packaging/crm.fish "$PREFIX/share/fish/vendor_completions.d/crm.fish" "$share/crm.fish"
    for f in examples/alerts/*; do put 0755 "$f" "$share/alerts/$(basename "$f")"; done
    for dir in audit backup constraints containers lvm monitoring nfs-drbd postgresql two-nodes two-sites virtual-machine web-server; do
        for f in "examples/$dir"/*; do put 0644 "$f" "$PREFIX/share/doc/quorate/$f"; done
    done
    put 0644 README.md "$PREFIX/share/doc/quorate/README.md"
    put 0644 LICENSE "$PREFIX/share/doc/quorate/LICENSE"
    find docs -name '*.md' | sort | while read -r f; do put 0644 "$f" "$PREFIX/share/doc/quorate/${f#docs/}"; done
    install -d -m 0755 "$DESTDIR$SYSCONFDIR/quorate"
    # Shadows of root lie here, and "pcs config checkpoint" fails without the folder.
    [ "$COMPAT_DIR" != /usr/sbin ] || [ -d "$DESTDIR/var/lib/pacemaker/cib" ] || install -d -m 0750 "$DESTDIR/var/lib/pacemaker/cib"
    # What "crm version --verify" compares. Links are not in it.
    mkdir -p "$DESTDIR$share"
    sort -u "$list" | while read -r f; do printf '%s  %s\n' "$(sha256sum "$DESTDIR$f" | cut -d' ' -f1)" "$f"; done > "$DESTDIR$manifest"
    chmod 0644 "$DESTDIR$manifest"
    [ -n "$DESTDIR" ] || ! command -v systemd-sysusers >/dev/null || systemd-sysusers "$PREFIX/lib/sysusers.d/quorate.conf"
    [ -n "$DESTDIR" ] || [ ! -d /run/systemd/system ] || {
        systemd-tmpfiles --create "$PREFIX/lib/tmpfiles.d/quorate.conf"
        systemctl daemon-reload
    }
    [ -n "$DESTDIR" ] || echo "Installed in $PREFIX. Next: systemctl enable --now quorated; then crm cluster init, or crm cluster join TOKEN"
}

uninstall_all() {
    [ -f "$DESTDIR$manifest" ] || { echo "$manifest is not there: nothing was installed with PREFIX=$PREFIX" >&2; exit 1; }
    for dir in "$tools" "$COMPAT_DIR" $daemons; do
        for f in "$DESTDIR$dir"/*; do
            if [ -L "$f" ] && ours "$f"; then rm -f "$f"; fi
        done
    done
    while read -r _ f; do rm -f "$DESTDIR$f"; done < "$DESTDIR$manifest"
    rm -f "$DESTDIR$manifest"
    find "$DESTDIR$PREFIX/share/doc/quorate" -depth -type d -exec rmdir {} \; 2>/dev/null || true
    conf=$DESTDIR/etc/corosync/corosync.conf
    case $(readlink "$conf" || true) in /run/quorate/*) rm "$conf" ;; esac
    for dir in "$tools/resource.d/pacemaker" "$tools/resource.d" "$tools" "$share/alerts" "$share" "$PREFIX/lib/systemd/system/libpod-.scope.d" $daemons /var/lib/pacemaker/cib /var/lib/pacemaker; do
        rmdir "$DESTDIR$dir" 2>/dev/null || true
    done
    case $COMPAT_DIR in */quorate/*) rmdir "$DESTDIR$COMPAT_DIR" "$DESTDIR$(dirname "$COMPAT_DIR")" 2>/dev/null || true ;; esac
    echo "Removed. $SYSCONFDIR/quorate and /var/lib/quorate, with keys and state, are left."
}

cd "$top"
case ${1:-} in
install) install_all ;;
uninstall) uninstall_all ;;
*) echo "usage: $0 install|uninstall" >&2; exit 64 ;;
esac
