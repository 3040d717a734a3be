#!/usr/bin/env bash
# Builds the Debian package, and prints its file name. Run it through `cargo xtask dist`.
set -euo pipefail
umask 022
[[ $# == 3 ]] || { echo "usage: $0 BINARY NOTICES OUTPUT_DIRECTORY" >&2; exit 2; }
binary=$1 notices=$2 output=$3
for tool in dpkg-deb dpkg-gencontrol; do
  command -v "$tool" >/dev/null || { echo "$tool is missing: install dpkg-dev, or leave the package out with --no-deb" >&2; exit 1; }
done
here=$(cd "$(dirname "$0")" && pwd)
source=$here/../..
# shellcheck source=packaging/archive/binary.sh
source "$here/../archive/binary.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# Prints the package of each library that the binary needs. dpkg-shlibdeps would give the versions of this machine's libraries.
dependencies() {
  libraries_of "$binary" | while read -r library; do
    case $library in
      ld-linux-* | lib[cm].so.6 | libdl.so.2 | libpthread.so.0 | librt.so.1 | libutil.so.1) echo "libc6 (>= $(glibc_of "$binary"))" ;;
      # libgcc1 is its name in Debian 10.
      libgcc_s.so.1) echo "libgcc-s1 | libgcc1" ;;
      *) echo "The Debian package of $library, which $binary needs, is not known." >&2; exit 1 ;;
    esac
  done
}

machine=$(machine_of "$binary")
declare -A architectures=([x86_64]=amd64 [aarch64]=arm64)
architecture=${architectures[$machine]}
depends=$(dependencies | sort -u | paste -sd ,)
version=$(version_of "$binary")
# A pre-release sorts before its release.
version=${version//-/\~}
maintainer="${DEBFULLNAME:-Ottla developers} <${DEBEMAIL:-ottla@example.invalid}>"
root=debian/ottla
share=$root/usr/share
mkdir -p $root/{DEBIAN,usr/bin,usr/lib/ottla/bin} $share/{bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d}

install -m 755 "$binary" $root/usr/bin/ottla
if [[ $(readelf --section-headers --wide "$binary") == *.symtab* ]]; then
  strip="strip"
  [[ $machine == "$(uname -m)" ]] || strip=$machine-linux-gnu-strip
  command -v "$strip" >/dev/null || { echo "$strip is missing: install binutils-${machine/_/-}-linux-gnu, or give a stripped binary" >&2; exit 1; }
  "$strip" --remove-section=.comment $root/usr/bin/ottla
fi
run "$binary" install-scripts links >/dev/null
for link in links/*; do
  ln -s ../../../bin/ottla "$root/usr/lib/ottla/bin/${link##*/}"
done

install -D -m 644 "$here/ottla.service" $root/lib/systemd/system/ottla.service
install -D -m 644 "$here/server.properties" $root/etc/ottla/server.properties
install -D -m 644 "$here/ottla.default" $root/etc/default/ottla

run "$binary" completions bash >$share/bash-completion/completions/ottla
run "$binary" completions zsh >$share/zsh/vendor-completions/_ottla
run "$binary" completions fish >$share/fish/vendor_completions.d/ottla.fish
run "$binary" man $share/man/man1 >/dev/null

install -D -m 644 -t $share/ottla/monitoring "$here"/../monitoring/{alerts.yml,mirror-alerts.yml,cruise-control-rules.yml,prometheus.yml,dashboard.json}
install -D -m 644 -t $share/doc/ottla "$here/copyright" "$source/CHANGELOG.md" "$notices"
for folder in guide operate reference develop develop/decisions; do
  install -D -m 644 -t "$share/doc/ottla/$folder" "$source/docs/$folder"/*.md
done
install -D -m 644 -t $share/doc/ottla/examples "$source"/config/*.properties "$here/../archive/connect-mirror-maker.properties"
sed -i 's|^log.dirs=/var/lib/ottla$|&/data|' $share/doc/ottla/examples/cluster-node.properties
printf 'ottla (%s) unstable; urgency=medium\n\n  * Package Ottla %s.\n\n -- %s  %s\n' \
  "$version" "$version" "$maintainer" "$(date -uR ${SOURCE_DATE_EPOCH:+"--date=@$SOURCE_DATE_EPOCH"})" >debian/changelog
cp debian/changelog $share/doc/ottla
gzip -9n $share/man/man1/* $share/doc/ottla/changelog

install -m 755 -t $root/DEBIAN "$here"/{postinst,prerm,postrm}
(
  cd $root
  find etc -type f -printf '/%p\n' | sort >DEBIAN/conffiles
  find lib usr -type f -print0 | sort -z | xargs -0 md5sum >DEBIAN/md5sums
)
{ printf 'Source: ottla\nMaintainer: %s\n' "$maintainer"; cat "$here/control"; } >debian/control
DEB_HOST_ARCH=$architecture dpkg-gencontrol -P$root "-Vshlibs:Depends=$depends" >&2

file=ottla_${version}_$architecture.deb
dpkg-deb --root-owner-group --build $root "$output/$file" >/dev/null
echo "$file"
