#!/bin/sh
# usage: assemble.sh FOLDER
# Writes the agents into FOLDER/pacemaker, each with the text of common.sh in place of the line that reads it.
set -eu
from=$(dirname "$0")
install -d -m 0755 "$1" "$1/pacemaker"
for source in "$from"/pacemaker/*; do
    agent=$1/pacemaker/${source##*/}
    sed -e '/^# shellcheck source=/d' -e "/^\. .*common\.sh\"\$/{r $from/common.sh" -e 'd;}' "$source" >"$agent"
    chmod 0755 "$agent"
done
