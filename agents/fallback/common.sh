# shellcheck shell=sh
# What all of these agents share. The exit codes are those of the OCF resource agent API 1.1.
set -f
run_dir=${HA_VARRUN:-/var/run}
instance=${OCF_RESOURCE_INSTANCE:-undef}
# The instances of an anonymous clone share their state.
[ "${OCF_RESKEY_CRM_meta_globally_unique:-false}" = true ] || instance=${instance%:[0-9]*}

# state_file prints the usual path of a state file: PREFIX [SUFFIX].
state_file() { printf '%s\n' "${run_dir%/}/$1-$instance${2-.state}"; }

fail() { # CODE REASON
    echo "ocf-exit-reason:$2" >&2
    exit "$1"
}

unknown_operation() { fail 3 "${0##*/} has no operation \"$1\""; }

needs() { command -v "$1" >/dev/null || fail 5 "the program $1 is not installed"; }

# number refuses a parameter that is no whole number: NAME VALUE. The shell would read a leading zero as octal.
number() {
    case ${2#-} in '' | *[!0-9]* | 0?*) fail 6 "$1 must be a whole number, not \"$2\"" ;; esac
}

is_true() {
    case $1 in [Yy]es | YES | [Tt]rue | TRUE | [Oo]n | ON | 1) return 0 ;; esac
    return 1
}

writable() { # STATE-FILE
    [ -d "$(dirname "$1")" ] && [ -w "$(dirname "$1")" ] && return
    fail 2 "the folder of $1 does not exist, or cannot be written"
}

mark() { touch "$1" || fail 1 "$1 cannot be written"; }

unmark() { rm -f "$1" || fail 1 "$1 cannot be removed"; }

publish() { # ATTRIBUTE VALUE DELAY
    attrd_updater -n "$1" -B "$2" -d "$3" || fail 1 "the node attribute $1 could not be set"
}

# withdraw deletes a node attribute. Its failure does not fail a stop, for which the node would be fenced.
withdraw() { attrd_updater -n "$1" -D || echo "the node attribute $1 could not be deleted" >&2; }

# cpu_percent prints the share of one column of /proc/stat during the next second: 5 is idle, and 6 is waiting for I/O.
cpu_percent() {
    { head -n 1 /proc/stat && sleep 1 && head -n 1 /proc/stat; } | awk -v column="$1" '
        { sign = NR == 1 ? -1 : 1; part += sign * $column; for (i = 2; i <= 9; i++) all += sign * $i }
        END { if (NR != 2 || all <= 0) exit 1; printf "%d\n", (part > 0 ? 100 * part / all : 0) }'
}

# sensor is an agent that measures something at its start and at each monitor: OPERATION STATE-FILE [ATTRIBUTE].
# It calls the agent's functions describe, validate and measure. A stop deletes ATTRIBUTE.
sensor() {
    case $1 in
    meta-data) describe ;;
    validate-all | reload-agent) validate && writable "$2" ;;
    start) validate && mark "$2" && measure ;;
    monitor)
        [ -e "$2" ] || exit 7
        validate && measure
        ;;
    stop)
        unmark "$2"
        [ -z "${3:-}" ] || withdraw "$3"
        ;;
    *) unknown_operation "$1" ;;
    esac
}

escaped() { printf '%s' "$1" | sed 's/&/\&amp;/g; s/</\&lt;/g; s/"/\&quot;/g'; }

# Metadata are printed by one call of agent, one of parameter for each, and one of actions.
agent() { # NAME TEXT
    echo '<?xml version="1.0"?>'
    echo "<resource-agent name=\"$1\" version=\"1.0\"><version>1.1</version>"
    echo "<longdesc lang=\"en\">$2 This is Quorate's own agent of that name.</longdesc><shortdesc lang=\"en\">${2%%.*}</shortdesc>"
    echo '<parameters>'
}

parameter() { # NAME TYPE DEFAULT unique|reloadable|required|- TEXT
    case $4 in
    unique) printf '<parameter name="%s" unique-group="%s">' "$1" "$1" ;;
    -) printf '<parameter name="%s">' "$1" ;;
    *) printf '<parameter name="%s" %s="1">' "$1" "$4" ;;
    esac
    printf '<longdesc lang="en">%s</longdesc><shortdesc lang="en">%s</shortdesc>' "$5" "${5%%.*}"
    printf '<content type="%s"%s/></parameter>\n' "$2" "${3:+ default=\"$(escaped "$3")\"}"
}

actions() { # NAME:TIMEOUT[:INTERVAL[:ROLE]]...
    echo '</parameters><actions>'
    printf '%s\n' "$@" validate-all:30s meta-data:5s | while IFS=: read -r action limit interval role; do
        echo "<action name=\"$action\" timeout=\"$limit\"${interval:+ interval=\"$interval\" depth=\"0\"}${role:+ role=\"$role\"}/>"
    done
    echo '</actions></resource-agent>'
}
