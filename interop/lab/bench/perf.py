"""Samples running processes with Linux's `perf`, and lists the functions that use their CPU time."""

from __future__ import annotations

import math
import re
import signal
import subprocess
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple

from .. import process
from ..process import Failure

# perf attaches to the threads in this time.
ATTACH_S = 1
# Further columns may follow the name, after at least two spaces.
ROW = re.compile(r"^ *([\d.]+)% +\[(.)\] (\S+(?: \S+)*)", re.MULTILINE)


class Function(NamedTuple):
    percent: float
    is_kernel: bool
    name: str


def profile(pids: Sequence[int], work: Callable[[], object], file: Path, samples_per_second: int, last_seconds: float = math.inf) -> list[Function]:
    """Records the processes during `work`, and returns the functions of its last seconds or of all of it, the hottest first.

    A function's share does not include the functions that it calls.
    """
    options = ["--freq", samples_per_second, "--pid", ",".join(map(str, pids)), "--clockid", "monotonic", "--no-buildid-cache"]
    recorder = process.start(["perf", "record", *options, "--output", file], stdin=subprocess.DEVNULL, stderr=subprocess.PIPE)
    try:
        time.sleep(ATTACH_S)
        start = time.monotonic()
        work()
        end = time.monotonic()
        if recorder.poll() is not None:
            raise Failure(f"perf cannot record:{process.last_lines(recorder.stderr.read(), 20)}")
    finally:
        process.end(recorder, signal.SIGINT)
    window = f"{max(start, end - last_seconds):.3f},{end:.3f}"
    if not (found := parse(process.run(["perf", "report", "--input", file, "--stdio", "--quiet", "--sort", "symbol", "--time", window], 300))):
        raise Failure(f"{file} has no samples")
    return found


def parse(report: str) -> list[Function]:
    # Rust appends a hash to a name, and LLVM a number to that of a local function.
    return [Function(float(percent), mode == "k", re.sub(r"(::h[0-9a-f]{16})?(\.llvm\.\d+)?$", "", name)) for percent, mode, name in ROW.findall(report)]
