"""Reads the records of `__remote_log_metadata`, and makes up those of uploaded segments."""

from __future__ import annotations

import struct
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from recordings.wire import uvarint

from ..client_parity.wire import Reader

TOPIC = "__remote_log_metadata"
OFFSETS_PER_SEGMENT, SEGMENT_BYTES, SEGMENTS_PER_BATCH = 1000, 1 << 20, 1000
COPY_STARTED, COPY_FINISHED, DELETE_STARTED, DELETE_FINISHED = range(4)
UPDATE_RECORD = 1


class Update(NamedTuple):
    """A broker's record that a segment has a new state."""

    segment: bytes
    state: int
    broker: int


def updates(data: Path, topic: str, index: int) -> list[Update]:
    """The updates of one partition's segments, from the replicas in the log directory `data`."""
    found = []
    for value in _values(data):
        _frame, kind, _version = value.take(3)
        name, _id, partition = value.take(value.integer(1) - 1).decode(), value.take(16), value.integer(4)
        if (kind, name, partition) == (UPDATE_RECORD, topic, index):
            _tags, segment, _tags, broker, _time = value.take(1), value.take(16), value.take(1), value.integer(4), value.take(8)
            _custom_metadata = value.take(value.integer(1) - 1)
            found.append(Update(segment, value.integer(1), broker))
    return found


def _values(data: Path) -> Iterator[Reader]:
    for path in sorted(data.glob(f"{TOPIC}-*/*.log")):
        log = Reader(path.read_bytes())
        # The broker may be writing the last batch.
        while log.take(8) and 0 < (size := log.integer(4)) <= log.left():
            batch = Reader(log.take(size))
            batch.take(45)
            for _ in range(batch.integer(4)):
                record = Reader(batch.take(batch.varint()))
                _attributes, _timestamp, _delta, _key = record.take(1), record.varint(), record.varint(), record.take(record.varint())
                yield Reader(record.take(record.varint()))


def batches(topic: str, topic_id: bytes, segments: range) -> Iterator[bytes]:
    """Record batches by which broker 1 has uploaded the segments with these numbers, of partition 0 and in leader epoch 0."""
    now = int(time.time() * 1000)
    for first in segments[::SEGMENTS_PER_BATCH]:
        values = []
        for number in range(first, min(first + SEGMENTS_PER_BATCH, segments.stop)):
            # Flexible messages: lengths are one higher, and each structure ends with a list of tags. A null has the length 0.
            id = bytes([len(topic) + 1]) + topic.encode() + topic_id + struct.pack(">ixqqx", 0, 1, number)
            start, end = number * OFFSETS_PER_SEGMENT, (number + 1) * OFFSETS_PER_SEGMENT - 1
            values.append(b"\1\0\0" + id + struct.pack(">qqiqqBiqxixbx", start, end, 1, now, now, 2, 0, start, SEGMENT_BYTES, COPY_STARTED))
            values.append(b"\1\1\0" + id + struct.pack(">iqxbx", 1, now, COPY_FINISHED))
        yield _batch(values, now)


def _batch(values: Sequence[bytes], now: int) -> bytes:
    """Its records have null keys. Signed varints are doubled, and -1 is 1."""
    records = [b"\0\0" + uvarint(2 * delta) + b"\1" + uvarint(2 * len(value)) + value + b"\0" for delta, value in enumerate(values)]
    body = struct.pack(">hiqqqhii", 0, len(values) - 1, now, now, -1, -1, -1, len(values))
    body += b"".join(uvarint(2 * len(record)) + record for record in records)
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, _crc32c(body)) + body


def _crc_of_byte(crc: int) -> int:
    for _ in range(8):
        crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc


_CRCS = [_crc_of_byte(byte) for byte in range(256)]


def _crc32c(data: bytes) -> int:
    """With a table, since the one of `recordings.wire` takes too long for megabytes."""
    crc = 0xFFFFFFFF
    for byte in data:
        crc = _CRCS[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF
