#!/usr/bin/env python3
"""Runs each test of the workspace in a process of its own, and prints the times of the executables and of their slow tests.

CPU time includes the servers that a test starts, even those that detach themselves. That needs Linux.
"""

from __future__ import annotations

import argparse
import ctypes
import json
import os
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[1]
TABLE = ROOT / ".ci/test-times.tsv"
HEADER = """\
# Seconds on two shared cores, written by `.ci/time_tests.py --record`. A row with a number of tests is the sum for an executable.
# The rows below it are its tests that take a second or more. The doctests' row includes their compilation.
# executable\ttest\telapsed\tCPU
"""
SLOW_SECONDS = 1
PR_SET_CHILD_SUBREAPER = 36


class Time(NamedTuple):
    executable: str
    test: str
    elapsed: float
    cpu: float
    has_passed: bool

    def __str__(self) -> str:
        return f"{self.executable}\t{self.test}\t{self.elapsed:.1f}\t{self.cpu:.1f}\n"


def measure(executable: str, test: str, command: list[str]) -> Time:
    """Runs a command, and waits for all its descendants. The calling process must have no other children."""
    if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0):
        raise OSError(ctypes.get_errno(), "cannot adopt detached processes")
    with tempfile.TemporaryFile() as output:
        start, cpu = time.monotonic(), 0.0
        child = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        while True:
            try:
                pid, status, usage = os.wait4(-1, 0)
            except ChildProcessError:
                break
            cpu += usage.ru_utime + usage.ru_stime
            if pid == child.pid:
                child.returncode = os.waitstatus_to_exitcode(status)
        if child.returncode:
            output.seek(0)
            print(f"{executable}: {test} has failed:", output.read().decode(errors="replace"), sep="\n", file=sys.stderr)
    return Time(executable, test, time.monotonic() - start, cpu, child.returncode == 0)


def measure_test(path: str, test: str) -> Time:
    executable = f"{os.environ['CARGO_PKG_NAME']}/{Path(path).name.rpartition('-')[0]}"
    return measure(executable, test, [str(ROOT / ".cargo/limit-tests"), path, "--exact", test])


def run_executable(results: str, path: str) -> None:
    """Appends the times of an executable's tests to the file `results`. Cargo calls this as its runner, with the tests' environment."""

    def listed(*options: str) -> set[str]:
        lines = subprocess.check_output([path, "--list", "--format=terse", *options], text=True).splitlines()
        return {line.removesuffix(": test") for line in lines}

    with ProcessPoolExecutor(max(4, os.cpu_count() or 0)) as pool, open(results, "a") as file:
        for measured in pool.map(partial(measure_test, path), sorted(listed() - listed("--ignored"))):
            print(json.dumps(measured), file=file, flush=True)


def table(times: list[Time]) -> str:
    """The executables and their slow tests, each with the most CPU time first."""
    groups: dict[str, list[Time]] = {}
    for it in sorted(times, key=lambda it: -it.cpu):
        groups.setdefault(it.executable, []).append(it)
    rows = [total("all", times)]
    for name, tests in sorted(groups.items(), key=lambda group: -total(*group).cpu):
        rows += tests if len(tests) == 1 else [total(name, tests), *(it for it in tests if max(it.elapsed, it.cpu) >= SLOW_SECONDS)]
    return HEADER + "".join(map(str, rows))


def total(name: str, times: list[Time]) -> Time:
    return Time(name, f"{len(times)} tests", sum(it.elapsed for it in times), sum(it.cpu for it in times), all(it.has_passed for it in times))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--record", action="store_true", help=f"replace {TABLE.relative_to(ROOT)}")
    choice.add_argument("--test", metavar="NAME", help="only the executables of this name, such as `linking`")
    options = parser.parse_args()
    results = ROOT / "target/ci/test-times.jsonl"
    results.parent.mkdir(parents=True, exist_ok=True)
    results.write_text("")
    host = subprocess.check_output(["rustc", "--print=host-tuple"], cwd=ROOT, text=True).strip()
    runner = json.dumps([sys.executable, str(Path(__file__).resolve()), "--runner", str(results)])
    os.chdir(ROOT)
    targets = ["--test", options.test] if options.test else ["--tests"]
    if subprocess.call(["cargo", "test", "--workspace", *targets, f"--config=target.{host}.runner={runner}"]):
        sys.exit("The tests could not be built or listed.")
    times = [Time(*json.loads(line)) for line in results.read_text().splitlines()]
    if not options.test:
        times.append(measure("doctests", "all crates", ["cargo", "test", "--workspace", "--doc"]))
    print(table(times), end="")
    print(f"The time of every test is in {results.relative_to(ROOT)}", file=sys.stderr)
    if failed := [f"{it.executable}: {it.test}" for it in times if not it.has_passed]:
        sys.exit("\n".join(["These tests have failed, so nothing is recorded:" if options.record else "These tests have failed:", *failed]))
    if options.record:
        TABLE.write_text(table(times))


if __name__ == "__main__":
    if sys.argv[1:2] == ["--runner"]:
        run_executable(*sys.argv[2:])
    else:
        main()
