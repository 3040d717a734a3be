"""Reads a log of small batches exactly once, from a node that has not written it."""

from __future__ import annotations

import os
import struct
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from ..client_parity.wire import FETCH
from ..default_cluster import PATIENCE_S
from ..probes import Broker
from ..process import Failure
from . import load
from .servers import Running

LOG_MIB, BATCH_BYTES, FETCH_BYTES = 512, 1024, 1 << 20
FILL_LIMIT_S = 300
# For the work that follows a start.
SETTLE_S = 1
# The base offset, the length of the rest, and the last offset delta.
BATCH_HEADER, BEFORE_LENGTH = struct.Struct(">qi11xi"), 12


class Consumer(Broker):
    def read_all(self, topic: str) -> int:
        """Reads partition 0 to its end, and returns the bytes of its batches."""
        offset, total, end = 0, 0, 1
        while offset < end:
            request = struct.pack(">iiiibih", -1, 0, 1, FETCH_BYTES, 0, 1, len(topic)) + topic.encode() + struct.pack(">iiqi", 1, 0, offset, FETCH_BYTES)
            response = self._call(FETCH, 4, request)
            response.take(len(topic) + 18)
            error, end, _stable_and_aborted = response.integer(2), response.integer(8), response.take(12)
            size, offset = whole_batches(response.take(response.integer(4)))
            if error or not size:
                raise Failure(f"a fetch after {total} bytes has returned no batch, and the error code {error}")
            total += size
        return total


def whole_batches(records: bytes) -> tuple[int, int]:
    """The bytes of the complete batches, and the offset after them."""
    size = offset = 0
    while size + BATCH_HEADER.size <= len(records):
        base, length, last = BATCH_HEADER.unpack_from(records, size)
        if size + BEFORE_LENGTH + length > len(records):
            break
        size, offset = size + BEFORE_LENGTH + length, base + last + 1
    return size, offset


class ReadAfterRestart(NamedTuple):
    # The reads between the restart and the measured one.
    earlier_reads: int

    def prepare(self, running: Running, topic: str, _partitions: int, generator: Path, _seconds: float) -> Callable[[], int]:
        """Returns the function that does the measured work, and returns the bytes of the batches."""
        address = running.addresses[0]

        def read() -> int:
            with closing(Consumer(address, PATIENCE_S)) as consumer:
                return consumer.read_all(topic)

        load.run(generator, f"--server {address} --topic {topic} --batch {BATCH_BYTES} --in-flight 64", 0, FILL_LIMIT_S, LOG_MIB)
        running.restart()
        os.sync()
        time.sleep(SETTLE_S)
        for _ in range(self.earlier_reads):
            read()
        return read
