"""The just-in-time compilers of running JVMs."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from ..timing import cpu_of

NICE_STEPS = 10


def compiler_and_total_cpu(pids: Sequence[int]) -> tuple[float, float]:
    """The CPU seconds of the compilers, and of all threads."""
    return sum(_compiler_ticks(pids).values()) / os.sysconf("SC_CLK_TCK"), sum(map(cpu_of, pids))


def compiler_share(pids: Sequence[int], before: tuple[float, float]) -> float:
    """The share of the compilers in the CPU time since `before`. It is 0 for a process that is not a JVM."""
    compilers, total = (now - then for now, then in zip(compiler_and_total_cpu(pids), before))
    return compilers / total


@contextmanager
def compilers_preferred(pids: Sequence[int]) -> Iterator[None]:
    """Raises the priority of the compilers, which otherwise get little of a few cores beside dozens of busy threads."""

    def restore(thread: int, nice: int) -> None:
        with suppress(ProcessLookupError):
            os.setpriority(os.PRIO_PROCESS, thread, nice)

    with ExitStack() as raised:
        try:
            for thread in _compiler_ticks(pids):
                nice = os.getpriority(os.PRIO_PROCESS, thread)
                os.setpriority(os.PRIO_PROCESS, thread, nice - NICE_STEPS)
                raised.callback(restore, thread, nice)
        except PermissionError:
            print("The warm-up may take longer, since this user cannot raise the priority of the JVM's compilers.", file=sys.stderr)
        yield


def _compiler_ticks(pids: Sequence[int]) -> dict[int, int]:
    """The CPU time of each compiler thread, by its id."""
    ticks = {}
    for thread in (it for pid in pids for it in Path(f"/proc/{pid}/task").iterdir()):
        with suppress(FileNotFoundError, ProcessLookupError):
            name, fields = (thread / "stat").read_text().rsplit(")", 1)
            if "CompilerThre" in name:
                ticks[int(thread.name)] = sum(map(int, fields.split()[11:13]))
    return ticks
