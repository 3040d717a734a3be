#!/usr/bin/env bash
# Formats a new volume with the first SCRAM user. The server itself handles a volume that has data.
set -euo pipefail
shopt -s nullglob
# Hidden entries, such as `.snapshot` of NFS, are not data.
for entry in /var/lib/kafka/data/*; do
  if [[ $entry != */lost+found ]]; then
    echo "The first SCRAM user is not added, because the volume is not new: it has ${entry##*/}."
    exit 0
  fi
done

# Appends a key and its value to $credential, without final line breaks. --add-scram has quotes, but no escapes.
credential=
add() {
  local key=$1 value=$2
  while [[ $value == *[[:cntrl:]] ]]; do value=${value%?}; done
  if [[ -z $value ]]; then
    echo "The Secret in scram.existingSecret must exist, and have the keys username and password." >&2
    exit 1
  elif [[ $value != *\"* ]]; then
    credential+="$key=\"$value\","
  elif [[ $value != *,* && $value != \"* ]]; then
    credential+="$key=$value,"
  else
    echo "The $key in scram.existingSecret must not begin with a double quote, or have both one and a comma." >&2
    exit 1
  fi
}
add name "${SCRAM_USERNAME-}"
add password "${SCRAM_PASSWORD-}"

# The standard output lists the user's keys.
ottla storage format --config /mnt/shared/config/server.properties --cluster-id="${CLUSTER_ID?}" \
  --add-scram "${SCRAM_MECHANISM?}=[$credential]" >/dev/null
echo "Formatted the volume with the first SCRAM user."
