#!/bin/sh
# Cargo's RUSTC_WRAPPER for the instrumented build: `rustc.sh RUSTC ARGUMENT...`.
#
# A profile identifies functions by their symbols, which depend on Cargo's profile, so both builds must use `release`. This script
# removes the work that the training does not need: LTO, and the optimization of the crates that OTTLA_TRAINED_CRATES does not name.
set -eu
case " $* " in
  *" -Cprofile-generate "*) ;;
  *) exec "$@" ;;
esac
case " $OTTLA_TRAINED_CRATES " in
  *" ${CARGO_CRATE_NAME:-} "*) ;;
  *)
    for argument; do
      shift
      [ "$argument" = -Cprofile-generate ] || set -- "$@" "$argument"
    done
    set -- "$@" -Copt-level=0 -Ccodegen-units=16
    ;;
esac
exec "$@" -Clto=off -Clinker-plugin-lto=no -Cembed-bitcode=no
