"""The disk under a benchmark: checks that it is suitable, and detects its stalls."""

from __future__ import annotations

import mmap
import os
import re
import shutil
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .. import process
from ..process import Failure

BLOCK_BYTES, INTERVAL_S = 4096, 0.05
STALL_MS = 100
MIB = 1 << 20
TOUCHED_BYTES = 2.5e9


def use(directory: Path, gigabytes: float) -> str:
    """Makes `directory` the place of all temporary files, and returns the type of its file system."""
    if not directory.is_dir():
        raise Failure(f"{directory} is not a directory")
    if re.search(r"[^ -~]|[,\\]", str(directory.resolve())):
        raise Failure(f"--dir must be ASCII without commas and backslashes, since it becomes part of log.dirs: {directory.resolve()}")
    for other in directory.glob("ottla-bench-*"):
        print(f"{other} belongs to another run. If that was killed, end its servers and remove it.", file=sys.stderr)
    kind = process.run(["df", "--output=fstype", "--", directory], 60).split()[-1]
    if kind in ("tmpfs", "ramfs"):
        raise Failure(f"{directory} is in memory, where a sync costs nothing. Choose a disk with --dir")
    if shutil.disk_usage(directory).free < gigabytes * 1e9:
        raise Failure(f"{directory} has less than {gigabytes:.0f} GB free. Choose another disk with --dir")
    tempfile.tempdir = str(directory.resolve())
    return kind


def touch_page_cache(size: float) -> None:
    """Writes a file and deletes it, so that a server's next writes get pages that were just in use.

    A virtual machine may return free pages to its host within seconds. Their next use can triple a server's CPU time per byte.
    Only the last TOUCHED_BYTES are written, because more dirty pages would load the disk just before a run. The rest is a hole, which is read.
    """
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    blocks = int(min(size, memory / 2)) // MIB
    block = bytearray(MIB)
    with tempfile.TemporaryFile(prefix="ottla-bench-") as file:
        file.truncate(blocks * MIB)
        for remaining in range(blocks, 0, -1):
            (file.readinto if remaining * MIB > TOUCHED_BYTES else file.write)(block)


def watched[T](work: Callable[[], T], warm_up_s: float = 0) -> tuple[T, float]:
    """The result of `work`, and the milliseconds of the slowest bare write after its warm-up.

    The writes bypass the page cache, but do not flush the disk's own cache, which would slow down a server that never syncs.
    """
    has_ended = threading.Event()
    with tempfile.NamedTemporaryFile(prefix="ottla-bench-") as file, mmap.mmap(-1, BLOCK_BYTES) as block, ThreadPoolExecutor() as pool:

        def probe() -> float:
            slowest, measured_from = 0.0, time.monotonic() + warm_up_s
            with open(os.open(file.name, os.O_WRONLY | os.O_DIRECT), "wb", buffering=0) as direct:
                while not has_ended.wait(INTERVAL_S):
                    start = time.monotonic()
                    os.pwrite(direct.fileno(), block, 0)
                    if (end := time.monotonic()) > measured_from:
                        slowest = max(slowest, end - start)
            return slowest * 1000

        os.pwrite(file.fileno(), block, 0)
        os.fsync(file.fileno())
        probing = pool.submit(probe)
        try:
            result = work()
        finally:
            has_ended.set()
        return result, probing.result()
