"""The wake-ups, the CPU time and the futex calls of the threads of running servers."""

from __future__ import annotations

import re
import sys
import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from .. import process
from ..process import Failure


class Activity(NamedTuple):
    # Voluntary context switches.
    wake_ups: float = 0
    # The times that a thread was put on a processor, which includes those after a preemption.
    time_slices: float = 0
    cpu_us: float = 0


def total(parts: Iterable[Activity]) -> Activity:
    return Activity(*map(sum, zip(*parts)))


def per_second(pids: Sequence[int], seconds: float) -> dict[str, Activity]:
    """The activity in the next seconds, by the threads' names without numbers. A thread that ends meanwhile is missed."""
    start, before = time.monotonic(), _read(pids)
    time.sleep(seconds)
    elapsed, after = time.monotonic() - start, _read(pids)
    groups: dict[str, list[Activity]] = {}
    for key, now in after.items():
        rates = Activity(*((new - old) / elapsed for new, old in zip(now, before.get(key, Activity()))))
        groups.setdefault(re.sub(r"[-#\d]+$", "", key[1]), []).append(rates)
    return {name: total(parts) for name, parts in groups.items()}


def futex_calls_per_second(pids: Sequence[int], seconds: float) -> float | None:
    """None if perf cannot count them. Unlike strace, it hardly changes the timing on which the count depends."""
    event = "syscalls:sys_enter_futex"
    try:
        output = process.run(["perf", "stat", "-x,", "--log-fd=1", "-e", event, "-p", ",".join(map(str, pids)), "--", "sleep", seconds], seconds + 60)
        if not (found := re.search(rf"^(\d+),,{event}", output, re.MULTILINE)):
            raise Failure(f"perf has printed no count{process.last_lines(output)}")
    except Failure as failure:
        print(f"The futex calls were not counted: {failure}", file=sys.stderr)
        return None
    return int(found[1]) / seconds


def _read(pids: Sequence[int]) -> dict[tuple[Path, str], Activity]:
    found = {}
    for thread in (it for pid in pids for it in Path(f"/proc/{pid}/task").iterdir()):
        with suppress(FileNotFoundError, ProcessLookupError):
            status = dict(line.split(":", 1) for line in (thread / "status").read_text().splitlines())
            nanoseconds, _, slices = map(int, (thread / "schedstat").read_text().split())
            found[thread, status["Name"].strip()] = Activity(int(status["voluntary_ctxt_switches"]), slices, nanoseconds / 1000)
    return found
