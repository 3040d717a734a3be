#!/usr/bin/env bash
# Builds the Debian package, and prints its file name. Run it through `cargo xtask dist`.
set -euo pipefail
umask 022
[[ $# == 3 ]] || { echo "usage: $0 BINARY NOTICES OUTPUT_DIRECTORY" >&2; exit 2; }
binary=$1 notices=$2 output=$3
for tool in dpkg-deb dpkg-shlibdeps dpkg-gencontrol strip; do
  command -v "$tool" >/dev/null || { echo "$tool is missing: install dpkg-dev, or leave the package out with --no-deb" >&2; exit 1; }
done
here=$(cd "$(dirname "$0")" && pwd)
source=$here/../..
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

version=$("$binary" --version)
version=${version#ottla }
version=${version%% *}
# A pre-release sorts before its release.
version=${version//-/\~}
maintainer="${DEBFULLNAME:-Ottla developers} <${DEBEMAIL:-ottla@example.invalid}>"
root=debian/ottla
share=$root/usr/share
mkdir -p $root/{DEBIAN,usr/bin,usr/lib/ottla/bin} $share/{bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d}

strip --remove-section=.comment -o $root/usr/bin/ottla "$binary"
chmod 755 $root/usr/bin/ottla
"$binary" links links >/dev/null
for link in links/*; do
  ln -s ../../../bin/ottla "$root/usr/lib/ottla/bin/${link##*/}"
done

install -D -m 644 "$here/ottla.service" $root/lib/systemd/system/ottla.service
install -D -m 644 "$here/server.properties" $root/etc/ottla/server.properties
install -D -m 644 "$here/ottla.default" $root/etc/default/ottla

"$binary" completions bash >$share/bash-completion/completions/ottla
"$binary" completions zsh >$share/zsh/vendor-completions/_ottla
"$binary" completions fish >$share/fish/vendor_completions.d/ottla.fish
"$binary" man $share/man/man1 >/dev/null

install -D -m 644 -t $share/doc/ottla "$here/copyright" "$notices"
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
dpkg-shlibdeps $root/usr/bin/ottla >&2
dpkg-gencontrol -P$root >&2

file=ottla_${version}_$(dpkg --print-architecture).deb
dpkg-deb --root-owner-group --build $root "$output/$file" >/dev/null
echo "$file"
