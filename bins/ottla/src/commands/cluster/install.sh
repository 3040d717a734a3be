#!/bin/sh
# Installs the configuration of one node, formats its storage, and starts it. Written by `ottla cluster init`.
set -eu
# shellcheck disable=SC1007 # `ottla cluster init` fills these in.
config= data= cluster_id=
cd "$(dirname "$0")"

command -v ottla >/dev/null || { echo "Install Ottla first: there is no ottla on the PATH." >&2; exit 1; }

# The user of the Debian package runs the server, if it exists.
owner=$(id -un)
if [ "$owner" = root ] && id ottla >/dev/null 2>&1; then owner=ottla; fi

if [ -e "$data/meta.properties" ]; then
  echo "$data is formatted already, so nothing is changed." >&2
  exit 1
fi

mkdir -p "$config" "$data"
chmod 750 "$data"
install --backup=numbered --owner "$owner" --mode 600 server.properties node.pem ca.pem "$config"
ottla storage format --config "$config/server.properties" --cluster-id="$cluster_id" --add-scram-file first-users >/dev/null
chown -R "$owner" "$data"
rm first-users node.pem server.properties

if [ "$owner" = ottla ] && [ "$config" = /etc/ottla ] && [ -d /run/systemd/system ]; then
  # A node is ready only when a majority of the controllers runs.
  systemctl enable --now --no-block ottla
  echo "The node is starting. Its log: journalctl -u ottla"
else
  echo "The node is installed. Start it as $owner: ottla server-start $config/server.properties"
fi
