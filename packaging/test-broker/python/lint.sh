#!/usr/bin/env bash
# Lints and type-checks the Python package, its examples and its tests. Run it from the repository's root, after `.ci/run install-linters`.
set -euo pipefail
package=packaging/test-broker/python
acceptance=(interop/test_broker.py interop/lab/test_broker/{__init__,common,python_wheel,command}.py)

# The examples are checked against the types of the real clients.
clients=target/lint/python-clients
[ -x $clients/bin/python ] || target/lint/bin/python -m venv --without-pip $clients
target/lint/bin/pip --python $clients/bin/python install --quiet --requirement $package/tests/requirements.txt

target/lint/bin/shellcheck $package/lint.sh
target/lint/bin/ruff check --no-cache --target-version py314 $package "${acceptance[@]}"
target/lint/bin/mypy --cache-dir $clients/cache --python-executable $clients/bin/python --strict $package/{build.py,src/ottla,examples,tests}
# A run of its own, since the directory interop/kafka would hide kafka-python.
target/lint/bin/mypy --cache-dir $clients/cache --follow-imports silent --strict "${acceptance[@]}"
