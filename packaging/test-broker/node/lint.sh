#!/usr/bin/env bash
# Lints and type-checks the npm package, its examples and its tests. Run it from the repository's root after `.ci/run install-linters`.
set -euo pipefail
source=packaging/test-broker/node
tools=target/lint/js/node_modules
work=target/lint/test-broker-node

target/lint/bin/shellcheck "$source"/*.sh
NODE_PATH=$tools "$tools/.bin/eslint" --config .ci/eslint.config.cjs "$source"

# The types that the examples import. tsc finds them, and the package by its own name, from a copy of the sources.
npm install --silent --no-audit --no-fund --ignore-scripts --prefer-offline --save-exact --prefix "$work" \
  kafkajs@2.2.4 @jest/globals@30.5.2 vitest@5.1.2
rm -rf "$work/package"
cp -R "$source" "$work/package"
options=(--noEmit --allowJs --checkJs --strict --skipLibCheck --target es2026 --module nodenext --resolveJsonModule
  --typeRoots "$tools/@types" --types node)
# The files are named one by one, since a pattern in a tsconfig.json would skip index.js in favour of index.d.ts.
files=$(find "$work/package" -name '*.*js' -o -name '*.*ts')
mapfile -t scripts <<<"$files"
"$tools/.bin/tsc" "${options[@]}" "${scripts[@]}"
