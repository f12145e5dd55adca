#!/bin/sh
# The fence agent of the twin lab: it writes down each call with its input and environment, and passes it on to fence_lab.
base=@BASE@
if [ $# -gt 0 ]; then exec "$base/agents/fence/fence_lab" "$@"; fi
input='' action='' plug=''
while read -r line; do
    input="$input$line
"
    case $line in action=*) action=${line#*=} ;; plug=* | port=*) plug=${line#*=} ;; esac
done
if [ "$action" = metadata ]; then exec "$base/agents/fence/fence_lab" -o metadata; fi
read -r node </proc/sys/kernel/hostname
read -r id </proc/sys/kernel/random/uuid
cat "/proc/$$/environ" >"$base/calls/$id.env"
printf %s "$input" >"$base/calls/$id.input"
# Any node may run the device to fence another, so such a call is written down under its target.
echo "begin $id ${plug:-$node} fence_twin $action" >>"$base/calls/log"
"$base/agents/fence/fence_lab" <"$base/calls/$id.input"
rc=$?
echo "end $id $rc" >>"$base/calls/log"
exit $rc
