#!/bin/sh
# Stands in for the `ottla` binary in the benchmarks, and starts the lean server in its place. `cargo xtask tune` installs this script as
# target/tune/lean-ottla. The lean server has no tools, so a full build of `ottla` runs those.
here=$(dirname "$0")
case ${1:-} in
  --version)
    echo "ottla lean server (profile tune)"
    exit
    ;;
  server-start)
    shift
    # The benchmarks turn these two listeners on, as they are by default. The lean server has neither.
    exec "$here/examples/server" "$@" --override ottla.admin.listener= --override ottla.schema.registry.listener=
    ;;
  cluster | test-broker | *mirror-maker* | *server-start*)
    echo "$0: \`$1\` would run a server of another build. Use a release build for this benchmark." >&2
    exit 2
    ;;
esac
for tools in "$here/../release/ottla" "$here/../debug/ottla"; do
  if [ -x "$tools" ]; then exec "$tools" "$@"; fi
done
echo "$0: the lean server has no tool \`${1:-}\`. Build the tools with \`cargo build\`." >&2
exit 2
