#!/usr/bin/env bash
# Starts the node with the rack and the outside address that locate.sh has found.
set -euo pipefail
settings=()
if [[ -e /run/ottla/rack ]]; then
  settings+=("KAFKA_BROKER_RACK=$(</run/ottla/rack)")
fi
if [[ -e /run/ottla/address ]]; then
  settings+=("KAFKA_LISTENERS=${KAFKA_LISTENERS?},EXTERNAL://:9095")
  settings+=("KAFKA_ADVERTISED_LISTENERS=${KAFKA_ADVERTISED_LISTENERS?},EXTERNAL://$(</run/ottla/address)")
fi
exec env "${settings[@]}" /etc/kafka/docker/run
