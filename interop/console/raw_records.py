"""Writes records with a chosen size, timestamp and transaction, which the tools cannot."""

from __future__ import annotations

import struct
import time
import uuid
from collections.abc import Sequence
from typing import Literal, NamedTuple

from harness import Cluster, eventually
from staged_clients import call, crc32c

#: The errors of a broker that does not lead the partition.
NOT_THE_LEADER = (3, 6)


def varint(value: int) -> bytes:
    rest, encoded = value * 2, b""
    while rest > 127:
        rest, encoded = rest >> 7, encoded + bytes([rest & 127 | 128])
    return encoded + bytes([rest])


def write(cluster: Cluster, topic: str, size: int = 0, age_s: int = 0) -> int:
    """Writes a record without a key to partition 0 with `acks=all`, and returns the leader's error code."""
    written = int(time.time() - age_s) * 1000
    record = bytes([0, 0, 0, 1]) + varint(size) + bytes(size + 1)
    checked = struct.pack(">hiqqqhii", 0, 0, written, written, -1, -1, -1, 1) + varint(len(record)) + record
    batch = struct.pack(">qiibI", 0, 9 + len(checked), -1, 2, crc32c(checked)) + checked
    body = struct.pack(">hhiih", -1, -1, 30_000, 1, len(topic)) + topic.encode()
    body += struct.pack(">iii", 1, 0, len(batch)) + batch

    def answers() -> list[int]:
        replies = (call(cluster, node, 0, 8, body) for node in range(cluster.nodes))
        codes = (struct.unpack_from(">h", reply, 14 + len(topic))[0] for reply in replies)
        return [code for code in codes if code not in NOT_THE_LEADER]

    return eventually(answers)[0]


class Record(NamedTuple):
    key: str
    value: str
    time_ms: int


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


def succeed(cluster: Cluster, api: int, version: int, body: bytes, error_at: int) -> bytes:
    """Repeats a request at all nodes until one answers without an error at the position `error_at`."""

    def replies() -> list[bytes]:
        for node in range(cluster.nodes):
            reply = call(cluster, node, api, version, body)
            if reply[error_at:][:2] == b"\0\0":
                return [reply]
        return []

    return eventually(replies)[0]


def append(
    cluster: Cluster, topic: str, records: Sequence[Record], outcome: Literal["commit", "abort"] | None = None, partition: int = 0
) -> None:
    """Writes one batch. With an `outcome`, it is a transaction, and its marker is in the log when this returns."""
    name, producer, epoch = f"raw-{uuid.uuid4()}", -1, -1
    place = struct.pack(">i", 1) + text(topic) + struct.pack(">ii", 1, partition)
    if outcome:
        succeed(cluster, 10, 1, text(name) + b"\1", 4)
        producer, epoch = struct.unpack_from(">qh", succeed(cluster, 22, 0, text(name) + struct.pack(">i", 60_000), 4), 6)
        succeed(cluster, 24, 0, text(name) + struct.pack(">qh", producer, epoch) + place, -2)
    first, encoded = min(it.time_ms for it in records), b""
    for index, (key, value, time_ms) in enumerate(records):
        record = b"\0" + varint(time_ms - first) + varint(index) + b"".join(varint(len(it)) + it.encode() for it in (key, value)) + b"\0"
        encoded += varint(len(record)) + record
    times = (first, max(it.time_ms for it in records))
    checked = struct.pack(">hiqqqhii", 0x10 if outcome else 0, len(records) - 1, *times, producer, epoch, 0 if outcome else -1, len(records))
    checked += encoded
    batch = struct.pack(">qiibI", 0, 9 + len(checked), -1, 2, crc32c(checked)) + checked
    body = (text(name) if outcome else b"\xff\xff") + struct.pack(">hi", -1, 30_000) + place + struct.pack(">i", len(batch)) + batch
    succeed(cluster, 0, 3, body, 14 + len(topic))
    if outcome:
        succeed(cluster, 26, 0, text(name) + struct.pack(">qh?", producer, epoch, outcome == "commit"), 4)
        # The coordinator initializes the id again only after it has written the markers.
        succeed(cluster, 22, 0, text(name) + struct.pack(">i", 60_000), 4)


def now_ms() -> int:
    return time.time_ns() // 1_000_000
