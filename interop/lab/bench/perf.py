"""Samples running processes with Linux's `perf`, and lists the functions that use their CPU time."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from .. import process
from ..process import Failure

SAMPLES_PER_SECOND = 2000
ROW = re.compile(r"^ *([\d.]+)% +\[(.)\] (.*\S)", re.MULTILINE)


class Function(NamedTuple):
    percent: float
    is_kernel: bool
    name: str


def record(pids: Sequence[int], seconds: float, file: Path) -> None:
    options = ["--freq", SAMPLES_PER_SECOND, "--pid", ",".join(map(str, pids)), "--no-buildid-cache", "--output", file]
    process.run(["perf", "record", *options, "--", "sleep", seconds], seconds + 60)


def functions(file: Path) -> list[Function]:
    """The functions of a recording, the hottest first. A function's share does not include the functions that it calls."""
    report = process.run(["perf", "report", "--input", file, "--stdio", "--quiet", "--sort", "symbol"], 300)
    if not (found := parse(report)):
        raise Failure(f"{file} has no samples")
    return found


def parse(report: str) -> list[Function]:
    # Rust appends a hash to a name, and LLVM a number to that of a local function.
    return [Function(float(percent), mode == "k", re.sub(r"(::h[0-9a-f]{16})?(\.llvm\.\d+)?$", "", name)) for percent, mode, name in ROW.findall(report)]
