"""Requests to one chosen broker, made without either of the clients under test."""

from __future__ import annotations

import socket
import struct
from typing import NamedTuple

FETCH, METADATA, FIND_COORDINATOR, ALTER_PARTITION_REASSIGNMENTS = 1, 3, 10, 45
TRANSACTIONAL, CONTROL = 0x10, 0x20


class Unavailable(Exception):
    """The broker cannot answer at present."""


class Partition(NamedTuple):
    topic: str
    number: int

    def __str__(self) -> str:
        return f"{self.topic}:{self.number}"


class State(NamedTuple):
    """A partition in a metadata response."""

    leader: int
    replicas: list[int]
    isr: list[int]


class Record(NamedTuple):
    offset: int
    value: str


class Log(NamedTuple):
    """The records of a partition below its high watermark, in order, without those of open transactions."""

    # Records outside transactions count as committed.
    committed: list[Record]
    aborted: list[Record]
    end: int


class Reader:
    def __init__(self, data: bytes) -> None:
        self._data, self._at = data, 0

    def left(self) -> int:
        return len(self._data) - self._at

    def take(self, count: int) -> bytes:
        """The next bytes; none for the length -1, which means null."""
        start, self._at = self._at, self._at + max(count, 0)
        return self._data[start : self._at]

    def integer(self, size: int) -> int:
        return int.from_bytes(self.take(size), "big", signed=True)

    def string(self) -> str:
        return self.take(self.integer(2)).decode()

    def integers(self) -> list[int]:
        return [self.integer(4) for _ in range(self.integer(4))]

    def varint(self) -> int:
        value, shift = 0, 0
        while True:
            byte = self.take(1)[0]
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return (value >> 1) ^ -(value & 1)


def describe(broker: str, topic: str) -> list[State]:
    """The partitions of a topic by index; none if the broker does not know it."""
    response = _call(broker, METADATA, 4, struct.pack(">i", 1) + _string(topic) + b"\0")
    response.take(4)
    for _ in range(response.integer(4)):
        _id, _host, _port, _rack = response.take(4), response.string(), response.take(4), response.string()
    _cluster, _controller, _topics = response.string(), response.take(4), response.take(4)
    _error, _name, _is_internal = response.take(2), response.string(), response.take(1)
    states = {}
    for _ in range(response.integer(4)):
        _error, index = response.take(2), response.integer(4)
        states[index] = State(response.integer(4), response.integers(), response.integers())
    return [states[index] for index in sorted(states)]


def coordinators(broker: str, key: str) -> tuple[int, int]:
    """The node ids of the coordinators of `key` as a group id and as a transactional id."""

    def find(key_type: bytes) -> int:
        response = _call(broker, FIND_COORDINATOR, 1, _string(key) + key_type)
        _throttle, _error, _message = response.take(4), response.take(2), response.string()
        return response.integer(4)

    return find(b"\0"), find(b"\1")


def reassign(broker: str, topic: str, layout: list[list[int]]) -> None:
    """Starts a reassignment of all partitions. An admin client might send it through a broker that is cut off."""
    # A flexible version: lengths are one higher, and the header and each structure end with an empty list of tags.
    request = b"\0" + struct.pack(">iBB", 30_000, 2, len(topic) + 1) + topic.encode() + bytes([len(layout) + 1])
    for index, replicas in enumerate(layout):
        request += struct.pack(f">iB{len(replicas)}iB", index, len(replicas) + 1, *replicas, 0)
    response = _call(broker, ALTER_PARTITION_REASSIGNMENTS, 0, request + b"\0\0")
    _tags_throttle = response.take(5)
    if error := response.integer(2):
        raise Unavailable(f"the reassignment of {topic} has the error {error}")


def read_log(leader: str, partition: Partition) -> Log:
    """The whole log. Its batches must not be compressed."""
    committed: list[Record] = []
    aborted: list[Record] = []
    undecided: dict[int, list[Record]] = {}
    offset = 0
    end, batches = _fetch(leader, partition, offset)
    while offset < end:
        if not batches.left():
            end, batches = _fetch(leader, partition, offset)
            if not batches.left():
                raise Unavailable(f"{partition} returns nothing at offset {offset}")
        base, batch = batches.integer(8), Reader(batches.take(batches.integer(4)))
        _epoch_magic_crc, attributes, last_delta = batch.take(9), batch.integer(2), batch.integer(4)
        _timestamps, producer, _epoch_sequence = batch.take(16), batch.integer(8), batch.take(6)
        for _ in range(batch.integer(4)):
            record = Reader(batch.take(batch.varint()))
            _attributes, _timestamp, delta = record.take(1), record.varint(), record.varint()
            key, value = record.take(record.varint()), record.take(record.varint())
            if attributes & CONTROL:
                (committed if key[3] else aborted).extend(undecided.pop(producer, []))
            else:
                records = undecided.setdefault(producer, []) if attributes & TRANSACTIONAL else committed
                records.append(Record(base + delta, value.decode()))
        offset = base + last_delta + 1
    return Log(sorted(committed), sorted(aborted), end)


def _fetch(leader: str, partition: Partition, offset: int) -> tuple[int, Reader]:
    """The high watermark, and the batches from `offset` on."""
    limit = 32 << 20
    request = struct.pack(">iiiibi", -1, 0, 0, limit, 0, 1) + _string(partition.topic)
    response = _call(leader, FETCH, 4, request + struct.pack(">iiqi", 1, partition.number, offset, limit))
    _throttle_topics, _name, _partitions_index = response.take(8), response.string(), response.take(8)
    if error := response.integer(2):
        raise Unavailable(f"a fetch of {partition} has the error {error}")
    end, _stable, _aborted = response.integer(8), response.take(8), response.take(16 * response.integer(4))
    return end, Reader(response.take(response.integer(4)))


def _string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def _call(broker: str, key: int, version: int, body: bytes) -> Reader:
    host, port = broker.rsplit(":", 1)
    request = struct.pack(">hhi", key, version, 1) + _string("judge") + body
    try:
        with socket.create_connection((host, int(port)), timeout=30) as connection, connection.makefile("rb") as stream:
            connection.sendall(struct.pack(">i", len(request)) + request)
            size = int.from_bytes(stream.read(4), "big")
            response = stream.read(size)
    except OSError as error:
        raise Unavailable(f"{broker}: {error}") from None
    if not size or len(response) < size:
        raise Unavailable(f"{broker} has closed the connection")
    return Reader(response[4:])
