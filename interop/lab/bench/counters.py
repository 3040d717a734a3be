"""The counters that Linux keeps of processes, a disk and the loopback interface."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from ..timing import cpu_of

SECTOR_BYTES = 512


class Counters(NamedTuple):
    """The disk and the packets are those of the whole machine. A file system without a block device has NaN."""

    seconds: float
    cpu_seconds: float
    # The voluntary context switches of the threads that exist.
    wake_ups: float
    packets: float
    disk_bytes_read: float
    disk_writes: float
    disk_bytes_written: float
    disk_flushes: float

    def since(self, earlier: Counters) -> Counters:
        return Counters(*(now - then for now, then in zip(self, earlier)))


def read(pids: Sequence[int], directory: Path) -> Counters:
    device = directory.stat().st_dev
    stat = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    disk = [float(it) for it in stat.read_text().split()] if stat.exists() else [float("nan")] * 17
    packets = int(Path("/sys/class/net/lo/statistics/tx_packets").read_text())
    wake_ups = sum(_field(thread, "voluntary_ctxt_switches") for pid in pids for thread in Path(f"/proc/{pid}/task").iterdir())
    return Counters(time.monotonic(), sum(map(cpu_of, pids)), wake_ups, packets, disk[2] * SECTOR_BYTES, disk[4], disk[6] * SECTOR_BYTES, disk[15])


def exact_cpu(pids: Sequence[int]) -> float:
    """The CPU seconds of the processes, with a resolution of nanoseconds instead of the 10 ms of /proc."""
    # The id that clock_getcpuclockid(3) returns, which Python lacks.
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def resident_megabytes(pids: Sequence[int]) -> float:
    return sum(_field(Path(f"/proc/{pid}"), "VmRSS") for pid in pids) * 1024 / 1e6


def peak_megabytes(pid: int) -> float:
    """The most resident memory that a process has had; 0 if it has ended."""
    return _field(Path(f"/proc/{pid}"), "VmHWM") * 1024 / 1e6


def _field(thread: Path, name: str) -> int:
    """A number in the status of a thread; 0 if the thread has ended."""
    try:
        status = (thread / "status").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return 0
    # The status of a process that has ended, but was not yet waited for, has no figures about memory.
    return int(found[1]) if (found := re.search(rf"^{name}:\s*(\d+)", status, re.MULTILINE)) else 0
