"""The just-in-time compilers of running JVMs."""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from .counters import exact_cpu

NICE_STEPS = 10


class Times(NamedTuple):
    """The CPU seconds of the compilers and of all threads, and the elapsed seconds."""

    compilers: float
    total: float
    elapsed: float


def times(pids: Sequence[int]) -> Times:
    return Times(sum(_compiler_seconds(pids).values()), exact_cpu(pids), time.monotonic())


def compiler_use(pids: Sequence[int], before: Times) -> dict[str, float]:
    """The compilers' share of the CPU time since `before`, and of one core. Both are 0 for a process that is not a JVM."""
    used = Times(*(now - then for now, then in zip(times(pids), before)))
    return {"compiler_share": used.compilers / used.total, "compiler_cores": used.compilers / used.elapsed}


@contextmanager
def compilers_preferred(pids: Sequence[int]) -> Iterator[None]:
    """Raises the priority of the compilers, which otherwise get little of a few cores beside dozens of busy threads."""

    def restore(thread: int, nice: int) -> None:
        with suppress(ProcessLookupError):
            os.setpriority(os.PRIO_PROCESS, thread, nice)

    with ExitStack() as raised:
        try:
            for thread in _compiler_seconds(pids):
                nice = os.getpriority(os.PRIO_PROCESS, thread)
                os.setpriority(os.PRIO_PROCESS, thread, nice - NICE_STEPS)
                raised.callback(restore, thread, nice)
        except PermissionError:
            print("The warm-up may take longer, since this user cannot raise the priority of the JVM's compilers.", file=sys.stderr)
        yield


def _compiler_seconds(pids: Sequence[int]) -> dict[int, float]:
    """The CPU time of each compiler thread, by its id."""
    seconds = {}
    for thread in (it for pid in pids for it in Path(f"/proc/{pid}/task").iterdir()):
        with suppress(FileNotFoundError, ProcessLookupError):
            if "CompilerThre" in (thread / "comm").read_text():
                seconds[int(thread.name)] = int((thread / "schedstat").read_text().split()[0]) / 1e9
    return seconds
