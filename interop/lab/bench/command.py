"""The options and the preparation that the benchmarks of whole nodes share."""

from __future__ import annotations

import argparse
import os
import platform
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from .. import process
from ..client_parity.wire import Unavailable
from ..process import Failure
from . import disk

ROOT = Path(__file__).resolve().parents[3]
TOOLS = ("load", "null-broker")


def parser(description: str, with_tools: bool = True) -> argparse.ArgumentParser:
    result = argparse.ArgumentParser(description=description)
    result.add_argument("--ottla", type=Path, required=True, help="the path of the binary, such as that of a package")
    result.add_argument("--dir", type=Path, default=Path(tempfile.gettempdir()), help="a directory on the disk to measure (default %(default)s)")
    if with_tools:
        result.add_argument("--tools", type=Path, help="a directory with `load` and `null-broker`. Without it, Cargo builds them")
    return result


def set_up(options: argparse.Namespace, gigabytes: float) -> str:
    """Checks the options, builds the tools, and returns a description of the binary and the machine."""
    if sys.platform != "linux":
        raise Failure("the measurement needs Linux")
    file_system = disk.use(options.dir, gigabytes)
    # Ottla reads settings from these variables.
    for name in [it for it in os.environ if it.startswith(("KAFKA_", "OTTLA_PROFILE")) or it == "CLUSTER_ID"]:
        del os.environ[name]
    options.ottla = find_ottla("--ottla", options.ottla)
    if "tools" in options:
        options.tools = (options.tools or _build_tools()).resolve()
        for name in TOOLS:
            if not os.access(options.tools / name, os.X_OK):
                raise Failure(f"there is no program {options.tools / name}")
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 1e9
    return f"`{_version(options.ottla)}` on {len(os.sched_getaffinity(0))} cores ({platform.machine()}), {memory:.0f} GB of memory and {file_system}."


def find_ottla(option: str, binary: Path) -> Path:
    found = shutil.which(binary.resolve()) or shutil.which(binary)
    if not found or not _version(Path(found)).startswith("ottla "):
        raise Failure(f"{option} {binary} is not Ottla's binary")
    return Path(found).resolve()


def run(main: Callable[[], None]) -> None:
    """Reports a failure in one line, and leaves no process behind."""

    def interrupt(number: int, _: object) -> None:
        process.end_all()
        sys.exit(128 + number)

    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, interrupt)
    try:
        main()
    except (Failure, Unavailable, process.Skipped, OSError) as failure:
        sys.exit(f"{Path(sys.argv[0]).name}: {failure}")
    finally:
        process.end_all()


def _version(binary: Path) -> str:
    return process.run([binary, "--version"], 60).strip()


def _build_tools() -> Path:
    build = ["cargo", "build", "--locked", "--release", "--package=ottla-benches", "--no-default-features", *(f"--bin={it}" for it in TOOLS)]
    if subprocess.run(build, cwd=ROOT, check=False).returncode:
        raise Failure("the load generator could not be built")
    return ROOT / os.environ.get("CARGO_TARGET_DIR", "target") / "release"
