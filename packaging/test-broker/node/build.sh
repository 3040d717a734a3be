#!/usr/bin/env bash
# Builds the npm package for one platform, and prints its file's name: `build.sh BINARY NOTICES DIST VERSION OS ARCH`.
# The file holds everything and has no dependencies, so its installation resolves no name in a registry. The build needs no Node.
set -euo pipefail

fail() {
  echo "$1" >&2
  exit 1
}

[ $# -eq 6 ] || fail "usage: $0 BINARY NOTICES DIST VERSION linux|macos x86_64|aarch64"
binary=$1 notices=$2 dist=$3 version=$4
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
[[ $version =~ ^[0-9]+\.[0-9]+\.[0-9]+([-+][0-9A-Za-z.+-]+)?$ ]] || fail "npm needs a version such as 1.2.3, not '$version'"
case $5 in
  linux) os=linux libc= ;;
  macos) os=darwin libc='/"libc"/d' ;;
  *) fail "The OS must be linux or macos, not '$5'" ;;
esac
case $6 in
  x86_64) cpu=x64 ;;
  aarch64) cpu=arm64 ;;
  *) fail "The architecture must be x86_64 or aarch64, not '$6'" ;;
esac

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
package=$stage/package
mkdir -p "$package/bin"
cp -R "$here"/{src,examples,README.md} "$here/../../../LICENSE" "$package"
cp "$notices" "$package/THIRD-PARTY-NOTICES"
sed "s/@VERSION@/$version/; s/@OS@/$os/; s/@CPU@/$cpu/; $libc" "$here/package.json" >"$package/package.json"
find "$package" -type f -exec chmod 644 {} +
install -m 755 "$binary" "$package/bin/ottla"

# A lock file holds the tarball's hash, so equal inputs must give equal bytes. The options suit both GNU's tar and that of macOS.
find "$package" -type f -exec env TZ=UTC touch -t 200001010000 {} +
owner=(--uid 0 --gid 0)
[[ $(tar --version) != *GNU* ]] || owner=(--owner 0 --group 0)
name=ottla-$version-$os-$cpu.tgz
(cd "$stage" && find package -type f | LC_ALL=C sort | COPYFILE_DISABLE=1 tar -c -f - --format ustar --numeric-owner "${owner[@]}" -T -) |
  gzip -n >"$stage/$name"
mv "$stage/$name" "$dist/$name"
echo "$name"
