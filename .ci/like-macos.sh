#!/usr/bin/env bash
# Runs a command on Linux under the conditions of macOS: no /proc, /dev/full or /dev/shm, a soft limit of 256 open files,
# 127.0.0.1 as the only address, and a temporary directory behind a symbolic link. It needs user namespaces or root, iproute2 and cc.
set -euo pipefail
(($# > 0)) || { echo "usage: $0 COMMAND [ARGUMENT...]" >&2; exit 2; }

if [ "$1" != --inside ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  cc -std=c23 -Wall -Wextra -Werror -shared -fPIC -o "$work/hide-proc.so" "$(dirname "$0")/hide-proc.c" -ldl
  namespaces=(--mount --net --pid --kill-child --mount-proc)
  ((EUID == 0)) || namespaces+=(--map-root-user)
  unshare "${namespaces[@]}" "$BASH" "$0" --inside "$work" "$@"
  exit
fi
(($$ == 1)) || { echo "$0: --inside is only for the script's own namespaces" >&2; exit 2; }
work=$2
shift 2

ip link set lo up
ip address flush dev lo
ip address add 127.0.0.1/32 dev lo

mkdir "$work/dev" "$work/private"
mount -t tmpfs -o mode=755 tmpfs "$work/dev"
for device in null zero random urandom tty; do
  touch "$work/dev/$device"
  mount --bind "/dev/$device" "$work/dev/$device"
done
mkdir "$work/dev/pts"
mount -t devpts -o newinstance,ptmxmode=666 devpts "$work/dev/pts"
for link in ptmx:pts/ptmx fd:/proc/self/fd stdin:fd/0 stdout:fd/1 stderr:fd/2; do
  ln -s "${link#*:}" "$work/dev/${link%:*}"
done
mount --rbind "$work/dev" /dev

ln -s private "$work/tmp"
ulimit -Sn 256
# Ottla asks macOS for no more than this.
(($(ulimit -Hn) <= 10240)) || ulimit -Hn 10240
unset OTTLA_TEST_NO_SKIPS
# No `exec`: as process 1, this shell must reap the servers that have detached themselves.
TMPDIR=$work/tmp/ LD_PRELOAD=$work/hide-proc.so "$@"
