"""Models of synced writes, which do only the I/O that Ottla's design needs: one of three nodes, and one of a node with a real client."""

from __future__ import annotations

import itertools
import mmap
import os
import socket
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from ..default_cluster import IDS, PATIENCE_S
from ..process import Failure

MODEL = "model"
# For each leader. The requests in flight on a connection are those of the Java producer.
CONNECTIONS, IN_FLIGHT = 4, 5
JOURNAL_BYTES = 64 << 20
RECEIVED_BYTES = 10**9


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


def _send(address: tuple[str, int], batch: bytes, count: int) -> None:
    with socket.create_connection(address, PATIENCE_S) as connection:
        for _ in range(count):
            connection.sendall(batch)
            if not connection.recv(1):
                raise Failure("the model has not acknowledged a batch")


def write_path(shape: Shape) -> dict[str, float]:
    """The MB/s and the CPU seconds per GB of a thread that receives each batch, appends it to a log, syncs the log, and answers.

    Batches are so large that the interpreter adds next to nothing. The model checks no CRC, since Python lacks the processor's instruction for it.
    """
    count = RECEIVED_BYTES // shape.batch_bytes
    batch = bytearray(shape.batch_bytes)
    with ThreadPoolExecutor() as pool, socket.create_server(("127.0.0.1", 0)) as listener, ExitStack() as stack:
        logs = [stack.enter_context(tempfile.TemporaryFile(prefix="ottla-bench-", buffering=0)) for _ in range(shape.partitions)]
        sending = pool.submit(_send, listener.getsockname(), os.urandom(shape.batch_bytes), count)
        listener.settimeout(PATIENCE_S)
        connection = stack.enter_context(listener.accept()[0])
        start = time.monotonic()
        cpu = time.thread_time()
        for log in itertools.islice(itertools.cycle(logs), count):
            if connection.recv_into(batch, 0, socket.MSG_WAITALL) != len(batch) or log.write(batch) != len(batch):
                raise Failure("the model has received or written only part of a batch")
            os.fdatasync(log.fileno())
            connection.sendall(b"\0")
        size = count * len(batch)
        figures = {"megabytes": size / 1e6 / (time.monotonic() - start), "cpu_per_gb": (time.thread_time() - cpu) / (size / 1e9)}
        sending.result()
    return figures
