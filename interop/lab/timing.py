"""Elapsed time and CPU time of commands and servers."""

import os
import resource
import time
from dataclasses import dataclass
from pathlib import Path

from . import process


@dataclass(frozen=True)
class Cost:
    """The seconds that a command took, and its output."""

    elapsed: float
    cpu: float
    output: str


def cost_of(argv: list[str]) -> Cost:
    """Runs a command to its end. No other child process may end meanwhile."""
    before, start = children_cpu(), time.monotonic()
    output = process.run(argv, 600)
    return Cost(time.monotonic() - start, children_cpu() - before, output)


def cpu_of(pid: int) -> float:
    """The CPU seconds that a running process has used."""
    fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def children_cpu() -> float:
    """The CPU seconds of all child processes that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime
