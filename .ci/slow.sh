# shellcheck shell=bash disable=SC2034 # `step` reads the variables `when` and `needs`.
# The steps of .ci/long and .ci/release. Both scripts can run each of them by name.

if ! [[ $SEED =~ ^[1-9][0-9]{0,8}$ ]]; then
  echo "$0: SEED must be a number from 1 to 999999999" >&2
  exit 2
fi
# The limits of the steps replace that of a test executable.
export OTTLA_TEST_LIMIT=0 OTTLA_TEST_NO_SKIPS=1

debian_install() {
  dpkg --status "$@" >/dev/null 2>&1 && return
  apt-get -qq update
  DEBIAN_FRONTEND=noninteractive apt-get -qq --yes install --no-install-recommends "$@"
}

# The latest release must be in the Git history.
fetch_history() {
  [ "$(git rev-parse --is-shallow-repository)" = false ] || git fetch --quiet --unshallow
}

simulate() {
  cargo run --quiet --profile crash --bin ottla-sim -- --keep-going "$@"
}

check_features() {
  cargo clippy -p ottla-broker -p ottla-client --no-default-features -- -D warnings
  cargo clippy -p ottla-storage --no-default-features -- -D warnings
  features=$(sed -n '/^\[features/,/^$/s/^\([a-z-]*\) = .*/\1/p' crates/broker/Cargo.toml | grep -vx default)
  for feature in $features; do
    cargo clippy -p ottla-broker --no-default-features --features "$feature" -- -D warnings
  done
}

test_lean_server() {
  cargo build -p ottla-broker --no-default-features --example server
  interop/lean_server.py "${CARGO_TARGET_DIR:-target}/debug/examples/server"
}

test_tuning() {
  debian_install linux-perf
  cargo xtask tune fetch-64k --rounds 1 --seconds 1
}

build_portable() {
  cargo clippy -p ottla-storage -p ottla-net --features portable --tests -- -D warnings
  cargo test --workspace --features ottla-storage/portable,ottla-net/portable --no-run
}

test_portable() {
  debian_install iproute2
  .ci/like-macos.sh cargo test --offline --workspace --features ottla-storage/portable,ottla-net/portable --no-fail-fast
}

compare_schemas() {
  interop/reference.py schemas
  cargo test --workspace --test codegen -- --ignored
}

browser() {
  debian_install krb5-kdc krb5-admin-server
  cargo xtask console
}

interop() {
  case $1 in
    full-*) debian_install e2fsprogs xfsprogs btrfs-progs ;;
    logins) debian_install krb5-kdc krb5-admin-server ;;
    opa) command -v opa >/dev/null || conda_install opa opa ;;
    first-hour) debian_install iproute2 kcat ;;
    rest-faults) command -v chromium >/dev/null || debian_install chromium ;;
    single-faults | cluster-init) debian_install iproute2 nftables e2fsprogs ;;
    *upgrade*) fetch_history ;;
  esac
  cargo xtask interop --only "$1" --seed "$SEED"
}

matrix() {
  [ "$1" != handover ] || fetch_history
  interop/matrix.py --binary "${CARGO_TARGET_DIR:-target}/crash/ottla" --only "$1"
}

twin() {
  interop/twin.py --binary "${CARGO_TARGET_DIR:-target}/crash/ottla" --seed "$SEED" --nodes "$1"
}

mixed_copies() {
  interop/mixed_copies.py --binary "${CARGO_TARGET_DIR:-target}/crash/ottla" --life "$SEED" --cases 100 --jobs 8
}

soak() {
  debian_install iproute2 nftables xfsprogs
  cargo xtask soak --seed "$SEED" "$@"
}

# The soak must fail, and name the injected violation as the cause.
soak_finds() {
  status=0
  output=$(soak --inject "$1" --faults "${2:-pause}" --minutes 0) || status=$?
  echo "$output"
  ((status != 0)) && grep -q "^FAILED: $1" <<<"$output"
}

apache_tests() {
  debian_install iproute2
  cargo xtask apache-tests --part "$1/$2" --out "target/apache-tests/part-$1"
}

# Stripping makes the binary much faster to pack and install.
dist() {
  binary=${CARGO_TARGET_DIR:-target}/crash/ottla
  strip -o "$binary-stripped" "$binary"
  cargo xtask dist --binary "$binary-stripped" --packages "$@"
}

prepare_installation() {
  debian_install buildah debootstrap dpkg-dev iproute2 systemd-container
  conda_install helm kubernetes-helm
  python3 -m venv target/tools/yaml
  target/tools/yaml/bin/pip install --quiet PyYAML
  PATH=$PWD/target/tools/yaml/bin:$PATH
}

test_installation() {
  prepare_installation
  # Compressing the large test binary would take longer than most of these tests.
  DPKG_DEB_COMPRESSOR_TYPE=none dist archive,deb --test --only "$1"
}

test_chart() {
  prepare_installation
  fetch_history
  dist archive
  version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml)
  interop/helm_chart.py --archive "${CARGO_TARGET_DIR:-target}/dist/ottla-$version-$(uname -m)-linux.tar.gz" --only "$1"
}

rehearse_release() {
  debian_install dpkg-dev qemu-user
  cargo xtask release --rehearse --platforms "$1"
}

check_cost() {
  command -v valgrind >/dev/null || debian_install valgrind
  cargo xtask cost
}

# Runs the tests of the crates that use proptest. Selecting them with `-p` would compile their libraries again, with fewer features.
test_properties() {
  runner="['sh', '-c', 'grep -q proptest Cargo.toml || exit 0; exec \"\$@\"', 'sh']"
  PROPTEST_RNG_SEED=$SEED with_shells cargo test --config "target.$(rustc --print=host-tuple).runner=$runner" --workspace --tests --no-fail-fast
}

# The builds are steps of their own, so that no step needs more than 30 minutes, and the rotation can count their time.
when=needed
step build-simulator 30 cargo build --profile crash --bin crash --bin ottla-sim --test simulations
needs=build-simulator step build-server 30 cargo build --profile crash --bin ottla
step build-examples 30 cargo build --workspace --examples
needs=build-examples step build-tests 30 cargo test --workspace --no-run
step build-portable 30 build_portable
step build-fuzzers 30 cargo xtask fuzz --build

when=always
step fuzz-targets 15 cargo xtask fuzz --check
step released-programs 15 cargo xtask compat
needs=build-simulator
step crash-states 30 cargo xtask crash --seed "$SEED" --no-mistakes
step crash-mistakes 30 cargo xtask crash --scenario mistakes
step simulation-tests 30 cargo xtask simulate
step simulation-seeds 30 simulate --from "$SEED" --seeds 200
step simulation-tiered 30 simulate --from "$SEED" --seeds 200 --kind tiered
step simulation-damage 30 simulate --from "$SEED" --seeds 1000 --kind damage
step simulation-single-damage 30 simulate --from "$SEED" --seeds 250 --kind single-damage
step simulation-mixed-files 30 simulate --from "$SEED" --seeds 250 --kind mixed-files
step simulation-rollback 30 simulate --from "$SEED" --seeds 200 --kind rollback
needs=build-server
step twin 30 twin 1
step twin-replicated 30 twin 3

scenarios=$(interop/run.py --list)
for scenario in $scenarios; do
  when=rotating needs=build-server
  case $scenario in
    kill | failover | exactly-once | backup-drills) when=always ;;
    upgrade) when=always,release ;;
    upgrade-* | *-upgrade) when=rotating,release ;;
    rust-client | reader | client-parity | certificates | settings | avro-compatibility) needs+=" build-examples" ;;
  esac
  step "interop-$scenario" 30 interop "$scenario"
done

needs=build-server
groups=$(interop/matrix.py --list | cut -d: -f1 | grep -vx clients)
for group in $groups; do
  when=rotating
  [ "$group" != handover ] || when=rotating,release
  step "matrix-$group" 30 matrix "$group"
done
when=rotating
for part in {1..8}; do
  step "apache-tests-$part" 30 apache_tests "$part" 8
done
step mixed-copies 30 mixed_copies
step soak-faults 30 soak --minutes 22
for violation in loss duplicate aborted-read; do
  step "soak-$violation" 10 soak_finds "$violation"
done
step soak-false-health 10 soak_finds false-health outage
step cost 30 check_cost
for half in 0 1; do
  first=$((SEED + 500 * half))
  step "backup-model-$half" 30 env OTTLA_HISTORIES="$first..$((first + 500))" cargo test --profile crash --test backup_model
done
needs=build-tests
step properties 30 test_properties
step searches 30 with_shells env OTTLA_TEST_ALL_CASES=1 cargo test --workspace --test linking --test tools --test backup_model --no-fail-fast
step benchmarks 15 cargo test --workspace --features ottla-benches/embedded --lib on_an_embedded_broker
step link-model 30 env OTTLA_HISTORIES="$SEED..$((SEED + 60))" cargo test --workspace --test linking generated -- --nocapture
step browser 45 browser
needs=build-fuzzers
for file in fuzz/layers/*/*.rs; do
  target=$(basename "$file" .rs)
  step "fuzz-$target" 5 cargo xtask fuzz "$target" -max_total_time=60 -seed="$SEED"
done
needs=
step raft-simulation 30 env OTTLA_TEST_ALL_CASES=1 cargo test --profile crash -p ottla-raft --lib durable::tests::simulation
step soak-checker 2 env PYTHONPATH=interop python3 -m unittest lab.soak.test_checks
step lint-peers 15 cargo clippy --locked --manifest-path benches/peers/Cargo.toml --all-targets -- -D warnings
step features 30 check_features
step lean-server 30 test_lean_server
step tune 30 test_tuning
needs=build-portable step portable 30 test_portable
step schemas 15 compare_schemas
step rustdoc 30 env RUSTDOCFLAGS=-Dwarnings cargo doc --workspace --no-deps --document-private-items

# What only a release checks: the packages, their installation, and the binaries of each platform.
when=release needs=build-server
for package in python node jvm; do
  step "test-broker-$package" 30 dist "$package" --test
done
for form in archive deb image compose other-images testcontainers nspawn helm; do
  step "install-$form" 30 test_installation "$form"
done
for scenario in pod-down repair secured earlier scale-down template options all-options-ipv6 unchecked; do
  step "chart-$scenario" 30 test_chart "$scenario"
done
needs=
step packages-contents 10 cargo xtask packages --contents-only
step packages-core 15 cargo xtask packages --core-only
for platform in x86_64-linux aarch64-linux aarch64-macos; do
  step "release-$platform" 30 rehearse_release "$platform"
done
