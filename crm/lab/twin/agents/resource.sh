#!/bin/sh
# The resource agent of the twin lab. Its service is a file, and it writes down each call with its environment. Under the
# name Legacy it speaks OCF 1.0; under the name Replica it sets promotion scores.
# shellcheck disable=SC2154 # the cluster sets the variables
base=@BASE@
op=$1
type=${0##*/}

if [ "$op" = meta-data ]; then
    version=1.1 reload=reload-agent fixed='' free='reloadable="1"'
    [ "$type" != Legacy ] || version=1.0 reload=reload fixed='unique="1"' free='unique="0"'
    text='<longdesc lang="en">Twin lab</longdesc><shortdesc lang="en">Twin lab</shortdesc>'
    echo "<?xml version=\"1.0\"?><resource-agent name=\"$type\" version=\"1\"><version>$version</version>$text<parameters>"
    for parameter in "name=\"service\" $fixed" "name=\"port\" $fixed" "name=\"level\" $free" "name=\"calls\" $fixed"; do
        echo "<parameter $parameter>$text<content type=\"string\"/></parameter>"
    done
    echo "</parameters><actions>"
    for action in start stop monitor promote demote notify migrate_to migrate_from $reload validate-all meta-data; do
        echo "<action name=\"$action\" timeout=\"20s\"/>"
    done
    echo "</actions></resource-agent>"
    exit 0
fi

read -r node </proc/sys/kernel/hostname
read -r id </proc/sys/kernel/random/uuid
service=$OCF_RESKEY_service
case $OCF_RESOURCE_INSTANCE in *:*) service=$service:${OCF_RESOURCE_INSTANCE##*:} ;; esac
state=$base/services/$node/$service
role=
[ ! -s "$state" ] || read -r role <"$state"

label=$op
case $op in
monitor) [ "${OCF_RESKEY_CRM_meta_interval:-0}" = 0 ] && label=probe || label=monitor-$OCF_RESKEY_CRM_meta_interval ;;
notify) label=notify-$OCF_RESKEY_CRM_meta_notify_type-$OCF_RESKEY_CRM_meta_notify_operation ;;
esac

rc=0
[ "$op" != monitor ] || case $role in '') rc=7 ;; promoted) rc=8 ;; esac
fault=$base/faults/$service.${label%%-*}
[ -s "$fault" ] || fault=$fault.$node
if [ -s "$fault" ]; then
    read -r rc <"$fault"
    : >"$fault"
fi

# A recurring monitor that repeats the last call of its resource leaves a short line only.
last=$base/services/$node/.$OCF_RESOURCE_INSTANCE before=
[ ! -s "$last" ] || read -r before <"$last"
[ "$op" = notify ] || echo "$label $rc" >"$last"
if [ "$label" != "${label#monitor-}" ]; then
    echo "tick $node $OCF_RESOURCE_INSTANCE $label" >>"$base/calls/log"
    [ "$before" != "$label $rc" ] || [ "$rc" = hang ] || exit "$rc"
fi

cat "/proc/$$/environ" >"$base/calls/$id.env"
echo "begin $id $node $OCF_RESOURCE_INSTANCE $label" >>"$base/calls/log"

tool() {
    {
        echo "\$ $*"
        "$@"
        echo "exit $?"
    } >>"$base/calls/$id.tools" 2>&1
}

score() {
    [ "$type" != Replica ] || tool crm_attribute --promotion --lifetime reboot "$@"
}

# set_score sets the promotion score once no other agent is called, and gives the cluster time to take note of it. Otherwise
# it would be a race which operations of the running transition begin before the score leads to a new one.
set_score() {
    [ "$type" = Replica ] || return 0
    seen=
    while lines=$(grep -vc ^tick "$base/calls/log") && [ "$lines" != "$seen" ]; do
        seen=$lines
        sleep 1
    done
    score --update $((40 - 10 * ${node#n}))
    sleep 0.5
}

# ask_much calls the tools as the agents of databases and of DRBD do.
ask_much() {
    tool crm_node -n
    tool crm_node -i
    tool crm_node -q
    tool crm_node -l
    tool crm_master -l reboot --get-value
    tool crm_attribute -N "$node" -n "$service-state" -l reboot -G -q
    tool crm_attribute -N "$node" -n "$service-state" -l forever -G -q -d none
    tool crm_attribute --type crm_config --name "$service-primary" -s replication -v "$node"
    tool crm_attribute --type crm_config --name "$service-primary" -s replication --query
    tool attrd_updater -n "$service-position" -U 17 -p
    tool attrd_updater -n "$service-missing" -Q
    tool crm_resource -r "$OCF_RESOURCE_INSTANCE" -g service
    tool crm_resource -r "$OCF_RESOURCE_INSTANCE" --meta -g notify
    tool crm_failcount -r "$OCF_RESOURCE_INSTANCE" -N "$node" -G
    tool cibadmin -Q --xpath "//primitive[@id='$OCF_RESOURCE_INSTANCE']/operations"
}

if [ "$rc" = hang ]; then
    echo "end $id hang" >>"$base/calls/log"
    exec sleep 600
fi
case $label:$rc in
start:0 | migrate_from:0)
    echo started >"$state"
    set_score
    ;;
probe:[08]) score --update $((40 - 10 * ${node#n})) ;;
stop:0 | migrate_to:0)
    : >"$state"
    score --delete
    ;;
promote:0)
    echo promoted >"$state"
    score --query --quiet
    [ "$OCF_RESKEY_calls" != many ] || ask_much
    ;;
demote:0) [ -n "$role" ] && echo started >"$state" || rc=7 ;;
esac
# Operations take a moment, so that two that are not ordered overlap.
case $op in monitor | notify) ;; *) sleep 0.1 ;; esac
case $rc in 0 | 7 | 8) ;; *) echo "ocf-exit-reason:the scenario fails this $op" >&2 ;; esac
echo "end $id $rc $label" >>"$base/calls/log"
exit "$rc"
