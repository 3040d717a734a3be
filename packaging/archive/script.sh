#!/bin/sh
bin=$(dirname "$(readlink -f "$0")")
export LOG_DIR="${LOG_DIR:-${bin%/*}/logs}"
exec "$bin/ottla" @NAME@ "$@"
