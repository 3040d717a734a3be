"""Record batches, read from a replica's segment files without the server's code."""

from __future__ import annotations

import os
import struct
from collections.abc import Iterable, Iterator
from functools import lru_cache, reduce
from pathlib import Path
from typing import NamedTuple

from ..client_parity.wire import Reader

# The base offset, length, attributes and last offset delta.
HEADER = struct.Struct(">qi9xhi")
CRC_AT, CHECKED_FROM, RECORDS_AT = 17, 21, 61
PRODUCER_ID = slice(43, 51)
TRANSACTIONAL, CONTROL = 0x10, 0x20
COMMIT_KEY = b"\0\0\0\1"
CRC_TABLE = [reduce(lambda crc, _: crc >> 1 ^ 0x82F63B78 * (crc & 1), range(8), byte) for byte in range(256)]


class Batch(NamedTuple):
    base_offset: int
    last_offset: int
    attributes: int
    data: bytes
    file: Path
    position: int


def read(directory: Path, offsets: range) -> list[Batch]:
    """The complete batches that overlap a range of offsets. Raises FileNotFoundError if a segment is removed meanwhile."""
    batches = []
    for file in sorted(directory.glob("*.log")):
        data, position = file.read_bytes(), 0
        while position + RECORDS_AT <= len(data):
            base, length, attributes, delta = HEADER.unpack_from(data, position)
            end = position + 12 + length
            if not position + RECORDS_AT <= end <= len(data):
                break
            if base in offsets or base < offsets.start <= base + delta:
                batches.append(Batch(base, base + delta, attributes, data[position:end], file, position))
            position = end
    return batches


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


@lru_cache(maxsize=500_000)
def is_intact(batch: bytes) -> bool:
    return crc32c(batch[CHECKED_FROM:]) == int.from_bytes(batch[CRC_AT:CHECKED_FROM], "big")


def live_values(batches: Iterable[Batch]) -> dict[object, bytes]:
    """The last committed value of each key that is not deleted, which compaction must not change. Needs uncompressed batches."""
    committed: list[Batch] = []
    pending: dict[bytes, list[Batch]] = {}
    for batch in batches:
        if batch.attributes & CONTROL:
            ended = pending.pop(batch.data[PRODUCER_ID], [])
            if COMMIT_KEY in dict(_records(batch)):
                committed += ended
        elif batch.attributes & TRANSACTIONAL:
            pending.setdefault(batch.data[PRODUCER_ID], []).append(batch)
        else:
            committed.append(batch)
    last = {key: value for batch in sorted(committed) for key, value in _records(batch)}
    return {key: value for key, value in last.items() if value is not None}


def _records(batch: Batch) -> Iterator[tuple[bytes | None, bytes | None]]:
    records = Reader(batch.data[RECORDS_AT:])
    while records.left():
        record = Reader(records.take(records.varint()))
        # The attributes, the timestamp delta and the offset delta.
        for _ in range(3):
            record.varint()
        yield _nullable(record), _nullable(record)


def _nullable(reader: Reader) -> bytes | None:
    length = reader.varint()
    return None if length < 0 else reader.take(length)


def drop_from_cache(descriptor: int) -> None:
    """Makes the next read of a changed file go to the disk, as after real damage. A broker trusts recent batches in the page cache."""
    os.fsync(descriptor)
    if hasattr(os, "posix_fadvise"):
        os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)
