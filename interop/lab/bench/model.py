"""A model of three nodes with synced writes, which does only their file operations."""

from __future__ import annotations

import mmap
import os
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from ..default_cluster import IDS

MODEL = "model"
# For each leader. The requests in flight on a connection are those of the Java producer.
CONNECTIONS, IN_FLIGHT = 4, 5
JOURNAL_BYTES = 64 << 20


class Shape(NamedTuple):
    batch_bytes: int
    partitions: int


def write_replica(shape: Shape, has_journal: bool, seconds: float) -> float:
    """The MB/s of the file operations of one node, which appends all batches in flight and then makes them durable."""
    batch, count = os.urandom(shape.batch_bytes), len(IDS) * CONNECTIONS * IN_FLIGHT
    with tempfile.TemporaryDirectory(prefix="ottla-bench-") as home, ExitStack() as files:
        logs = [files.enter_context(open(f"{home}/{index}", "wb", buffering=0)) for index in range(shape.partitions)]
        Path(home, "journal").write_bytes(bytes(JOURNAL_BYTES))
        journal = os.open(f"{home}/journal", os.O_WRONLY | os.O_DIRECT | os.O_DSYNC)
        files.callback(os.close, journal)
        os.fsync(journal)
        commit = files.enter_context(mmap.mmap(-1, count * len(batch)))
        commit.write(batch * count)
        start, commits, per_half = time.monotonic(), 0, JOURNAL_BYTES // 2 // len(commit)
        while time.monotonic() < start + seconds:
            changed = [logs[(commits * count + number) % len(logs)] for number in range(count)]
            for log in changed:
                log.write(batch)
            commits += 1
            if has_journal:
                os.pwrite(journal, commit, commits % (2 * per_half) * len(commit))
                changed = [] if commits % per_half else logs
            for log in set(changed):
                os.fdatasync(log.fileno())
        return commits * len(commit) / (time.monotonic() - start) / 1e6


def model(shape: Shape, seconds: float) -> float:
    """The MB/s of three nodes without a network, by the faster of a journal and a sync of each log."""
    rates = []
    for has_journal in (True, False):
        with ThreadPoolExecutor() as pool:
            replicas = [pool.submit(write_replica, shape, has_journal, seconds / 2) for _ in IDS]
        rates.append(sum(it.result() for it in replicas) / len(IDS))
        os.sync()
    return max(rates)
