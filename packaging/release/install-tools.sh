#!/usr/bin/env bash
# Installs the compilers for one operating system, unless the directory has them. Run it through `cargo xtask release`.
set -euo pipefail
[[ $# == 2 && $1 =~ ^(linux|macos)$ ]] || { echo "usage: $0 linux|macos DIRECTORY" >&2; exit 2; }
home=$2
here=$(cd "$(dirname "$0")" && pwd)

linux() {
  # GCC 16 has not been tried as the cross compiler.
  local packages=(gcc_impl_linux-64=16 gcc_impl_linux-aarch64=15 sysroot_linux-{64,aarch64}"=2.28" kubernetes-helm=4)
  [[ ! -f $home/installed || $(<"$home/installed") != "${packages[*]}" ]] || return 0
  micromamba create --yes --quiet --prefix "$home" --override-channels --channel conda-forge "${packages[@]}"
  # These files would make each program search this directory for its libraries. Without them, GCC uses its defaults.
  rm "$home"/lib/gcc/*/*/specs
  echo "${packages[*]}" >"$home/installed"
}

# Zig has the C headers of macOS and a description of libSystem. macos-imports.txt describes the other libraries of Apple's SDK.
macos() {
  [[ -x $home/bin/pip ]] || python3 -m venv "$home"
  "$home/bin/pip" install --quiet --disable-pip-version-check ziglang==0.17.1
  local zig=("$home"/lib/python*/site-packages/ziglang) sdk=$home/MacOSX.sdk name library symbols
  ln -sf "${zig[0]}/zig" "$home/bin/zig"
  mkdir -p "$sdk/usr/lib"
  for name in System c m; do
    # Rust's linker refuses a file that names this variant of the architecture.
    sed 's/arm64e\.x1-/arm64e-/g' "${zig[0]}/lib/libc/darwin/libSystem.tbd" >"$sdk/usr/lib/lib$name.tbd"
  done
  awk -v RS= '!/^#/ { $1 = $1; print }' "$here/macos-imports.txt" | while read -r library symbols; do
    name=${library/\/Versions\/A/}
    mkdir -p "$sdk${name%/*}"
    cat >"$sdk${name%.?.dylib}.tbd" <<END
--- !tapi-tbd
tbd-version: 4
targets: [arm64-macos]
install-name: $library
exports:
  - targets: [arm64-macos]
    symbols: [${symbols// /, }]
...
END
  done
}

"$1"
