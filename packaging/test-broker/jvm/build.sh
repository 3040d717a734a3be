#!/usr/bin/env bash
# Packs a binary into the test broker's jar, and prints the names of the jar and its POM. Needs a JDK (25 or later) and Maven.
set -euo pipefail
if [[ $# -ne 6 || ! $4 =~ ^[0-9A-Za-z.+-]+$ || ! $5 =~ ^(linux|macos)$ || ! $6 =~ ^(x86_64|aarch64)$ ]]; then
  echo "usage: build.sh BINARY NOTICES DIST VERSION linux|macos x86_64|aarch64" >&2
  exit 2
fi
binary=$1 notices=$2 dist=$3 version=$4 platform=$5-$6
for tool in javac jar mvn; do
  command -v "$tool" >/dev/null || { echo "The jar needs $tool. Install a JDK (25 or later) and Maven." >&2; exit 1; }
done
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
name=ottla-test-broker-$version
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/jar

sed "s/@VERSION@/$version/" "$here/pom.xml" >"$work/pom.xml"
mvn -B -q -f "$work/pom.xml" org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath -Dmdep.outputFile="$work/classpath" >&2
javac --release 25 -g -parameters -proc:none -cp "$(cat "$work/classpath")" -d "$root" \
  "$here"/src/ottla/test/*.java "$here"/src/ottla/test/*/*.java >&2

bin=$root/ottla/test/bin/$platform
maven=$root/META-INF/maven/ottla/ottla-test-broker
mkdir -p "$bin" "$maven" "$dist"
cp "$binary" "$bin/ottla"
if command -v sha256sum >/dev/null; then hash=$(sha256sum <"$bin/ottla"); else hash=$(shasum -a 256 <"$bin/ottla"); fi
printf 'sha256=%s\nsize=%d\n' "${hash%% *}" "$(($(wc -c <"$bin/ottla")))" >"$bin/ottla.properties"
cp -R "$here/resources/." "$root"
cp "$here/README.md" "$here/../../../LICENSE" "$root/META-INF"
cp "$notices" "$root/META-INF/NOTICES"
cp "$work/pom.xml" "$maven"
printf 'groupId=ottla\nartifactId=ottla-test-broker\nversion=%s\n' "$version" >"$maven/pom.properties"
printf 'Automatic-Module-Name: ottla.test\nImplementation-Title: Ottla test broker\nImplementation-Version: %s\n' "$version" >"$work/manifest"
jar --create --file "$work/$name.jar" --manifest "$work/manifest" -C "$root" . >&2

mv "$work/$name.jar" "$dist/$name-$platform.jar"
cp "$work/pom.xml" "$dist/$name.pom"
printf '%s\n' "$name-$platform.jar" "$name.pom"
