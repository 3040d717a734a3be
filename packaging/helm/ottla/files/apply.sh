#!/usr/bin/env bash
# Applies the release's cluster file as soon as all brokers serve. The job's arguments are further options of `ottla apply`.
until [[ $(tool cluster list-endpoints | jq '.endpoints | length') -ge $((${CHART_CONTROLLERS?} + ${CHART_BROKERS?})) ]]; do
  echo "Waiting for all brokers."
  sleep 3
done
as_node apply /etc/ottla/cluster.yaml --execute "$@"
