#!/usr/bin/env bash
# Compiles the JVM package with its examples, tests and benchmark, and fails at any warning. Runs from the repository's root.
set -euo pipefail
here=packaging/test-broker/jvm
out=target/lint/jvm

target/lint/bin/shellcheck "$here"/*.sh
if ! cmp -s "$here/tests/pom.xml" "$out/pom.xml"; then
  rm -rf "$out"
  mvn -B -q -f "$here/tests/pom.xml" dependency:copy-dependencies -DoutputDirectory="$PWD/$out/libraries"
  cp "$here/tests/pom.xml" "$out/pom.xml"
fi
rm -rf "$out/classes"
find "$here" -name '*.java' -not -path '*/target/*' -not -path '*/build/*' >"$out/sources"
javac --release 25 -Xlint:all -Xdoclint:all,-missing -Werror -proc:none -cp "$out/libraries/*" -d "$out/classes" \
  "@$out/sources" interop/bench/FirstRecord.java
