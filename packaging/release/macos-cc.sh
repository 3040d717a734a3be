#!/bin/sh
# The C compiler for macOS on ARM64. It runs the Zig in OTTLA_ZIG, which does not accept Clang's spelling of the target.
set -eu
for argument; do
  shift
  case $argument in
    --target=*) ;;
    *) set -- "$@" "$argument" ;;
  esac
done
# In an unoptimized build, Zig would add checks whose runtime Rust does not link.
exec "$OTTLA_ZIG" cc -target aarch64-macos.11.0 -fno-sanitize=undefined "$@"
