#!/usr/bin/env bash
# Builds the archive in Kafka's layout, and prints its file name. Run it through `cargo xtask dist`.
set -euo pipefail
umask 022
[[ $# == 3 ]] || { echo "usage: $0 BINARY NOTICES OUTPUT_DIRECTORY" >&2; exit 2; }
binary=$1 notices=$2 output=$3
here=$(cd "$(dirname "$0")" && pwd)
source=$here/../..
# shellcheck source=packaging/archive/binary.sh
source "$here/binary.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

machine=$(machine_of "$binary")
name=ottla-$(version_of "$binary")
home=$work/$name
install -D -m 755 "$binary" "$home/bin/ottla"

# Scripts instead of links, so that `sh bin/kafka-topics.sh` works too.
run "$binary" install-scripts "$work/links" >/dev/null
for link in "$work"/links/*; do
  sed "s/@NAME@/${link##*/}/" "$here/script.sh" >"$home/bin/${link##*/}"
done
chmod 755 "$home"/bin/*

install -D -m 644 -t "$home/config" "$here"/config/* "$source"/config/{producer,consumer,secure-client,cluster-node}.properties
install -m 644 -t "$home/config" "$here/connect-mirror-maker.properties"
# Tutorials for Kafka 3 use config/kraft, and format without --standalone, which needs a static quorum.
mkdir "$home/config/kraft"
for file in "$here"/config/*; do
  sed -e 's/^controller.quorum.bootstrap.servers=/controller.quorum.voters=1@/' -e 's/ --standalone//' -e 's| config/| config/kraft/|' \
    "$file" >"$home/config/kraft/${file##*/}"
done
install -m 644 -t "$home" "$source"/{LICENSE,README.md,CHANGELOG.md} "$notices"
install -D -m 644 -t "$home/monitoring" "$here"/../monitoring/{alerts.yml,mirror-alerts.yml,cruise-control-rules.yml,prometheus.yml,dashboard.json}
for folder in guide operate reference develop develop/decisions; do
  install -D -m 644 -t "$home/docs/$folder" "$source/docs/$folder"/*.md
done

file=$name-$machine-linux.tar.gz
tar --create --gzip --sort=name --owner=0 --group=0 --numeric-owner ${SOURCE_DATE_EPOCH:+"--mtime=@$SOURCE_DATE_EPOCH"} \
  --file "$output/$file" --directory "$work" "$name"
echo "$file"
