# This workflow is linted by `.ci/run lint-workflows`, but has never run.
name: CI

on:
  pull_request:
  push:
    branches: [main]
    tags: ["v*"]

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "25"
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - uses: actions/setup-go@v6
        with:
          go-version-file: interop/lab/matrix/drivers/go/go.mod
          cache: false
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - name: Install GCC 16
        run: |
          micromamba create --yes --quiet --prefix "$RUNNER_TEMP/gcc" --channel conda-forge gcc=16 gxx=16
          echo "$RUNNER_TEMP/gcc/bin" >>"$GITHUB_PATH"
      - run: rustup toolchain install
      - name: Let the tests of full disks mount a tmpfs
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run

  tests:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-15, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup toolchain install
      - run: cargo test --workspace --locked --no-fail-fast

  release:
    if: github.ref_type == 'tag'
    needs: [checks, tests]
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v7
        with:
          # The release compares the crates with an earlier commit.
          fetch-depth: 0
          persist-credentials: false
      - name: Check that the tag names the version in Cargo.toml
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - uses: mamba-org/setup-micromamba@v3
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "25"
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - run: rustup toolchain install
      - run: sudo apt-get update && sudo apt-get install --yes dpkg-dev qemu-user
      - run: cargo xtask release
      - uses: actions/upload-artifact@v6
        with:
          name: ottla-${{ github.ref_name }}
          path: target/releases/
          if-no-files-found: error
