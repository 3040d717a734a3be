#!/usr/bin/env bash
# The training of profile-guided optimization: `train.sh OTTLA`, in an empty directory.
#
# It imitates applications, not the benchmarks: real producers and consumers, keys, idempotence, compression and many partitions in a
# request. The compiler optimizes code that never runs here for size, so each path whose speed matters needs a step.
set -euo pipefail
ottla=$1
# Neither the nodes nor the tools may use the caller's settings.
unset "${!KAFKA_@}" "${!OTTLA_@}" CLUSTER_ID
export OTTLA_PROFILE=

quietly() {
  local output
  output=$("$@" 2>&1) || { printf 'The training has failed: %s\n%s\n' "$*" "$output" >&2 && return 1; }
}

tool() {
  quietly "$ottla" "$1" "${connection[@]}" "${@:2}"
}

# produce TOPIC RECORDS RECORDS_PER_SECOND OPTION...
produce() {
  tool producer-perf-test --topic "$1" --num-records "$2" --throughput "$3" --key-distribution random --record-key-range 5000 "${@:4}"
}

# consume TOPIC RECORDS OPTION...
consume() {
  tool consumer-perf-test --topic "$1" --num-records "$2" --timeout 60000 --command-property auto.commit.interval.ms=20 "${@:3}"
}

# exchange TOPIC RECORDS ARGUMENT...: creates a topic, and produces to it while a consumer follows.
exchange() {
  tool topics --create --topic "$1" --partitions 5
  consume "$1" "$2" --command-property isolation.level=read_committed &
  produce "$@"
  wait $!
}

requests() {
  exchange clicks 40000 -1 --payload-file events --command-property batch.size=3000
  exchange orders 3000 1000 --record-size 700 --command-property linger.ms=0
  exchange logs 40000 -1 --record-size 450 --command-property acks=1 batch.size=2000 linger.ms=0
  exchange images 1500 -1 --record-size 30000 --command-property acks=1 batch.size=400000
  exchange payments 3000 1000 --record-size 200 --transaction-duration-ms 5
  for acks in 1 all; do
    tool topics --create --topic "calls-$acks"
    tool e2e-latency --topic "calls-$acks" --num-records 1000 --producer-acks "$acks" --record-size 300 --num-headers 2 --record-header-size 20
  done
  consume logs 40000 --fetch-size 3000
  consume images 1500 --fetch-size 100000
}

maintenance() {
  tool configs --alter --broker-defaults --add-config log.cleaner.backoff.ms=100
  tool topics --create --topic state --config cleanup.policy=compact --config segment.bytes=1048576
  tool topics --create --topic archive --config remote.storage.enable=true --config segment.bytes=1048576 --config local.retention.ms=1000
  tool topics --create --topic wide --partitions 300
  tool configs --alter --entity-type groups --entity-name workers --add-config share.auto.offset.reset=earliest
  for codec in none gzip snappy lz4 zstd; do
    for topic in state archive; do
      produce "$topic" 6000 -1 --payload-file events --command-property compression.type=$codec
    done
  done
  produce wide 10000 -1 --payload-file events
  tool share-consumer-perf-test --topic archive --group workers --num-records 30000 --threads 2 --fetch-size 20000 --timeout 60000
  consume wide 10000
  tool get-offsets --time 1
  tool consumer-groups --describe --all-groups
}

up() {
  echo "Training: cluster up $*" >&2
  line=$("$ottla" cluster up --dir cluster --port 0 "$@" | tail -n 1)
  read -r _ servers _ <<<"$line"
  connection=(--bootstrap-server "$servers")
  [ ! -e cluster/client.properties ] || connection+=(--command-config cluster/client.properties)
}

# A node writes its profile when it stops cleanly.
down() {
  [ ! -d cluster ] || { quietly "$ottla" cluster down --dir cluster && rm -r cluster; }
}

[ ! -e cluster ] || { echo "$PWD/cluster exists. Run this script in an empty directory." >&2 && exit 2; }
trap down EXIT
for number in {1..2000}; do
  printf '{"user":"user-%d","page":"/products/%x","note":"%0*d"}\n' $((number * 7919 % 1000)) $((number * 104729)) $((number % 300)) 0
done >events

up --nodes 1 --tiered
maintenance
requests
consume archive 30000
down

up --nodes 3
# A recovery comes first, since a killed node loses its counts.
exchange early 20000 -1 --payload-file events
quietly "$ottla" cluster kill 3 --dir cluster
quietly "$ottla" cluster restart 3 --dir cluster
requests
down

up --nodes 1 --secure
tool configs --alter --user app --add-config 'SCRAM-SHA-512=[password=training]'
tool configs --alter --user app --add-config producer_byte_rate=1000000000,consumer_byte_rate=1000000000
tool acls --add --allow-principal User:app --operation All --topic '*' --group '*' --transactional-id '*'
login='org.apache.kafka.common.security.scram.ScramLoginModule required username="app" password="training";'
properties=$(grep -v '^sasl\.jaas\.config' cluster/client.properties)
printf '%s\n' "$properties" "sasl.jaas.config=$login" >cluster/client.properties
requests
