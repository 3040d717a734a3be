#!/usr/bin/env python3
"""Installs the test broker's packages in empty projects, and uses them with real clients. See README.md beside this file."""

from __future__ import annotations

import argparse
import hashlib
import importlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import traceback
from collections.abc import Callable
from functools import partial
from pathlib import Path

from lab.test_broker import python_wheel
from lab.test_broker.common import REPOSITORY, Failure, require

# The module in lab/test_broker of each name in --only.
MODULES = {"python": "python_wheel", "command": "command", "node": "node", "jvm": "jvm"}


def main() -> int:
    options = parse()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    # The ordinary user reads files that this process writes.
    os.umask(0o022)
    # A short name leaves room for the path of the broker's control socket.
    work = Path(tempfile.mkdtemp(prefix="wrappers-")).resolve()
    work.chmod(0o755)
    passed = False
    try:
        if options.quick:
            results = [attempt("quick", partial(python_wheel.quick, options.quick), work)]
        elif attempt("dist", partial(copy_listed, options.dist), work):
            modules = {name: importlib.import_module(f"lab.test_broker.{MODULES[name]}") for name in options.only}
            results = [attempt(name, partial(module.run, work / "dist"), work) for name, module in modules.items()]
        else:
            results = [False]
        passed = all(results)
    finally:
        if options.keep or not passed:
            print(f"interop: everything is in {work}")
        else:
            shutil.rmtree(work)
    return 0 if passed else 1


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--dist", type=Path, metavar="DIR", default=REPOSITORY / os.environ.get("CARGO_TARGET_DIR", "target") / "dist",
                        help="the output of cargo xtask dist; the files in its SHA256SUMS are tested")
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--only", metavar="NAMES", type=lambda text: text.split(","), default=list(MODULES),
                        help=f"some of {', '.join(MODULES)}, separated by commas")
    choice.add_argument("--quick", type=Path, metavar="BINARY", help="pack a wheel from this binary instead, and run only its examples")
    parser.add_argument("--keep", action="store_true", help="keep the projects after success")
    options = parser.parse_args()
    if unknown := set(options.only) - set(MODULES):
        parser.error(f"--only does not know {', '.join(sorted(unknown))}")
    if sys.platform != "linux":
        parser.error("these tests need Linux")
    return options


def attempt(name: str, check: Callable[[Path], None], work: Path) -> bool:
    """Runs `check` with an empty directory, and returns whether it has passed."""
    (work / name).mkdir()
    try:
        check(work / name)
    except Failure as failure:
        print(f"FAILED {name}: {failure}", flush=True)
    except (AssertionError, OSError, RuntimeError, ValueError, subprocess.SubprocessError):
        print(f"FAILED {name}: {traceback.format_exc()}", flush=True)
    else:
        return True
    return False


def copy_listed(dist: Path, target: Path) -> None:
    """Copies the files of the last build, without those that earlier builds have left, to where the ordinary user can read them."""
    sums = dist / "SHA256SUMS"
    require(sums.is_file(), f"{sums} is missing: run cargo xtask dist")
    for line in sums.read_text().splitlines():
        digest, name = line.split(maxsplit=1)
        content = (dist / name).read_bytes()
        require(hashlib.sha256(content).hexdigest() == digest, f"{name} does not have its checksum in {sums}")
        (target / name).parent.mkdir(parents=True, exist_ok=True)
        (target / name).write_bytes(content)


if __name__ == "__main__":
    sys.exit(main())
