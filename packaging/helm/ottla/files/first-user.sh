#!/usr/bin/env bash
# Formats an empty volume with the first SCRAM user. The server itself handles a volume in any other state.
set -euo pipefail
shopt -s nullglob dotglob
for entry in /var/lib/kafka/data/*; do
  [[ $entry == */lost+found ]] || exit 0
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
