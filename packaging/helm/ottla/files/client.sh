#!/usr/bin/env bash
# Ottla's tools as clients of the listener INTERNAL. The chart puts this file before the scripts that use it.

# Fills the caller's array `node` with the settings that a node reads from its file and variables, still escaped.
read_node_settings() {
  local line name key store
  while IFS= read -r line; do
    node[${line%%=*}]=${line#*=}
  done </mnt/shared/config/server.properties
  for name in "${!KAFKA_@}" "${!KAFKA_CFG_@}"; do
    key=${name#KAFKA_}
    key=${key#CFG_}
    key=${key//_/.}
    key=${key//.../-}
    key=${key//../_}
    node[${key,,}]=${!name}
  done
  for store in ssl.key ssl.keystore ssl.truststore; do
    [[ -z ${node[$store.filename]-} ]] || node[$store.location]=/etc/kafka/secrets/${node[$store.filename]}
    [[ -z ${node[$store.credentials]-} ]] || node[$store.password]=$(<"/etc/kafka/secrets/${node[$store.credentials]}")
  done
}

# Prints the client properties with which the nodes connect to each other.
node_login() {
  local -A node login
  local map protocol mechanism prefix key
  read_node_settings
  map=${node[listener.security.protocol.map]//\\[nr]/}
  if ! [[ ,${map^^} =~ ,\ *INTERNAL\ *:\ *([A-Z_]+) ]]; then
    echo "listener.security.protocol.map has no protocol for INTERNAL. Add it, or set updater.commandConfig." >&2
    return 1
  fi
  protocol=${BASH_REMATCH[1]}
  echo "security.protocol=$protocol"
  [[ $protocol != PLAINTEXT ]] || return 0
  mechanism=${node[sasl.mechanism.inter.broker.protocol]-GSSAPI}
  [[ $protocol == SSL ]] || echo "sasl.mechanism=$mechanism"
  for prefix in "" listener.name.internal. "listener.name.internal.${mechanism,,}."; do
    for key in "${!node[@]}"; do
      [[ $key == "$prefix"* ]] || continue
      case ${key#"$prefix"} in
      ssl.*.filename | ssl.*.credentials | ssl.client.auth | ssl.principal.*) ;;
      config.providers* | ssl.* | ottla.ssl.crl.location | sasl.jaas.config | sasl.login.* | sasl.kerberos.service.name | sasl.oauthbearer.*)
        login[${key#"$prefix"}]=${node[$key]}
        ;;
      esac
    done
  done
  # The tools refuse a key with two values, so only the most specific setting is printed.
  for key in "${!login[@]}"; do
    printf '%s=%s\n' "$key" "${login[$key]}"
  done
}

# Makes the nodes' section of a JAAS file in KAFKA_OPTS the section of the tools.
use_node_jaas() {
  [[ ${KAFKA_OPTS-} =~ -Djava.security.auth.login.config=+([^[:space:]]+) ]] || return 0
  local file=${BASH_REMATCH[1]} section='internal\.KafkaServer'
  grep --quiet "^\s*$section\b" "$file" || section=KafkaServer
  sed "s/^\s*KafkaClient\b/Unused/; s/^\s*$section\b/KafkaClient/" "$file" >/run/ottla/jaas.conf
  KAFKA_OPTS=${KAFKA_OPTS/"$file"//run/ottla/jaas.conf}
}

# Runs a tool with the login of the nodes. The credentials are read for each call, since a Secret can change.
as_node() (
  if [[ -z ${CHART_COMMAND_CONFIG?} ]]; then
    node_login >/run/ottla/client.properties || exit
    use_node_jaas || exit
  fi
  ottla "$@" --bootstrap-server "${CHART_BOOTSTRAP?}" --command-config "${CHART_COMMAND_CONFIG:-/run/ottla/client.properties}"
)

# Prints the JSON output of a tool.
tool() (
  local status=0 output
  output=$(as_node "$@" --output json) || status=$?
  # The exit code of `health` repeats the verdict in its output.
  [[ $status == 0 || ($1 == health && -n $output) ]] || exit "$status"
  print_answer "ottla $1" "$output"
)

# Takes a JSON list of broker ids, and prints the list of those that have replicas. Fails if that cannot be checked.
undrained() {
  # The answer about any broker has notes if the metadata is old, or the ACLs hide topics.
  tool health --can-stop 0 --timeout-ms 10000 | jq --argjson ids "$1" 'select(.notes != [])
    | "The replicas of \($ids | map("broker \(.)") | join(", ")) could not be checked. \(.notes | join(" "))\n" | halt_error'
  tool topics --describe | jq --compact-output --argjson ids "$1" '
    [.[] | select(.topic != "__ottla_probe") | .partitions[].replicas[]] | unique | map(select(IN($ids[])))'
}
