#!/usr/bin/env bash
# Creates the user and the files of the image in the current root. The Dockerfile and interop/packages.py run it.
set -euo pipefail
umask 022
[[ $# == 1 && -f $1 ]] || { echo "$0 needs exactly one archive, but got: $*" >&2; exit 2; }
[[ ! -e /opt/kafka && ! -e /etc/kafka ]] || { echo "$0 is for a new image, but /opt/kafka or /etc/kafka exists" >&2; exit 1; }
here=$(dirname "$0")

groupadd --gid 1000 appuser
useradd --uid 1000 --gid 1000 --create-home --shell /bin/bash appuser

mkdir -p /opt/kafka /etc/kafka/{docker/original,secrets} /etc/confluent/docker /var/lib/kafka/data /mnt/shared/config
tar --extract --file "$1" --directory /opt/kafka --strip-components 1
install -m 755 -t /etc/kafka/docker "$here"/{run,ready}
install -m 644 -t /etc/kafka/docker "$here/settings.sh"
# A published port does not reach a container's loopback address.
sed -i '/^listeners=/s|://localhost:|://:|g' /opt/kafka/config/{,kraft/}{server,broker,controller}.properties
sed 's|^log.dirs=.*|log.dirs=/var/lib/kafka/data|; /^#/d' /opt/kafka/config/kraft/server.properties >/etc/kafka/docker/server.properties
echo log.dirs=/var/lib/kafka/data >/etc/kafka/kafka.properties
cp /etc/kafka/{kafka,docker/server}.properties /etc/kafka/docker/original
ln -s /opt/kafka/bin/ottla /usr/local/bin/ottla

# Confluent's images have the tools without the suffix.
for script in /opt/kafka/bin/{connect,kafka}-*.sh; do
  for directory in /usr/bin /usr/local/bin; do
    ln -s /opt/kafka/bin/ottla "$directory/$(basename "$script" .sh)"
  done
done
install -m 755 "$here/cub.sh" /usr/local/bin/cub
install -m 755 "$here/hook.sh" /etc/confluent/docker/configure
install -m 755 "$here/hook.sh" /etc/confluent/docker/ensure
touch /etc/confluent/docker/bash-config
# Their sh is bash. Debian's dash has no /dev/tcp, and drops variables with a hyphen, such as those for SCRAM-SHA-512.
ln -sf bash /bin/sh

# A new named volume gets the owner of its mount point, so Bitnami's must exist.
mkdir -p /bitnami/kafka/data /opt/bitnami/{kafka/config,scripts/kafka}
ln -s /opt/kafka/bin /opt/bitnami/kafka/bin

for command in /etc/confluent/docker/{run,launch} {,/opt/bitnami/scripts/kafka}/run.sh; do
  ln -s /etc/kafka/docker/run "$command"
done
# The entry points of Apache's and Bitnami's images run their arguments.
for entry_point in /__cacert_entrypoint.sh {,/opt/bitnami/scripts/kafka}/entrypoint.sh; do
  ln -s /usr/bin/env "$entry_point"
done

# Testcontainers for Rust writes its start script to /opt/kafka. Group 0 is for platforms that choose another uid.
writable=(
  /opt/kafka{,/config} /etc/kafka{,/secrets,/kafka.properties} /etc/confluent/docker{,/configure,/ensure} /var/lib/kafka{,/data}
  /mnt/shared/config /bitnami{,/kafka,/kafka/data} /opt/bitnami/kafka/config
)
chown -R appuser:root /opt/kafka/config
chown appuser:root "${writable[@]}"
chmod g+w "${writable[@]}"
