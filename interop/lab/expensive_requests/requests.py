"""The requests of each kind, at or near their limits. Those that would fill a cluster only validate, or repeat one change."""

from __future__ import annotations

import gzip
import json
import struct
import time
from collections.abc import Callable, Iterable
from functools import cache
from typing import NamedTuple

from recordings.wire import crc32c, uvarint

PLAIN, RECOMPRESSED, VALIDATED, SEARCHED, WIDE = "plain", "recompressed", "validated", "searched", "wide"
PARTITIONS, WIDE_PARTITIONS = 4, 500
# The back reference rules out a linear-time matcher.
SCHEMA = {"type": "object", "properties": {"owner": {"type": "string", "pattern": r"^([A-Za-z]+ ?)*\1$"}}}
SCHEMA_ID = 1
DECOMPRESSED_BYTES = 127 << 20
ENTRIES, SERIAL_ENTRIES, RECORDS = 999_000, 199_000, 9_990


class Request(NamedTuple):
    key: int
    version: int
    # In a flexible version, the body starts with the header's empty list of tags.
    body: bytes


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return _int(len(listed)) + b"".join(listed)


def _int(number: int) -> bytes:
    return struct.pack(">i", number)


def _text(text: str) -> bytes:
    return uvarint(len(text) + 1) + text.encode()


def _list(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return uvarint(len(listed) + 1) + b"".join(listed)


def _names(count: int) -> list[str]:
    return [f"name-{number:07}" for number in range(count)]


def _gzipped(value: bytes, count: int) -> bytes:
    records = (b"\0\0" + uvarint(index << 1) + b"\1" + uvarint(len(value) << 1) + value + b"\0" for index in range(count))
    now = int(time.time() * 1000)
    tail = struct.pack(">hiqqqhii", 1, count - 1, now, now, -1, -1, -1, count)
    tail += gzip.compress(b"".join(uvarint(len(record) << 1) + record for record in records), 6)
    return struct.pack(">qiibI", 0, len(tail) + 9, -1, 2, crc32c(tail)) + tail


@cache
def largest_batch() -> bytes:
    return _gzipped(bytes(DECOMPRESSED_BYTES), 1)


def _each_partition(topic: str, fields: bytes) -> bytes:
    return array([string(topic) + array(_int(index) + fields for index in range(PARTITIONS))])


def produce(topic: str, batch: bytes) -> Request:
    return Request(0, 8, struct.pack(">hhi", -1, -1, 30_000) + _each_partition(topic, _int(len(batch)) + batch))


def commit(group: str, topic: str) -> Request:
    return Request(8, 5, string(group) + _int(-1) + string("") + _each_partition(topic, bytes(8) + string("")))


def create_acls() -> Request:
    return Request(30, 1, array(b"\2" + string(name) + b"\3" + string("User:a") + string("*") + b"\3\3" for name in _names(1000)))


def _validation() -> Request:
    value = json.dumps({"owner": "Northern Agricultural Machinery and Equipment Company Ltd."}).encode()
    return produce(VALIDATED, _gzipped(b"\0" + _int(SCHEMA_ID) + value, 100))


def _consumer_join(group: str, topics: list[str], pattern: str) -> Request:
    member = b"\0" + _text(group) + _text("member") + _int(0) + b"\0\0" + _int(60_000)
    return Request(68, 1, member + _list(map(_text, topics)) + _text(pattern) + b"\0\1\0")


def _share_join(group: str) -> Request:
    return Request(76, 1, b"\0" + _text(group) + _text("member") + _int(0) + b"\0" + _list(map(_text, [WIDE, *_names(50_000)])) + b"\0")


def _streams_join(group: str) -> Request:
    parts = (_text(name) + _list([_text(WIDE)]) + b"\1\1\1\1\1\0" for name in _names(50_000 // WIDE_PARTITIONS))
    member = b"\0" + _text(group) + _text("member") + _int(0) + _int(0) + b"\0\0" + _int(60_000)
    topology = b"\1" + _int(0) + _list(parts) + b"\0"
    return Request(88, 0, member + topology + b"\1\1\1" + _text("process") + b"\xff\0\0\0\0\0")


def _create_topics() -> Request:
    topics = (string(name) + struct.pack(">ihii", 1, 3, 0, 0) for name in _names(RECORDS // 2))
    return Request(19, 4, array(topics) + _int(30_000) + b"\1")


def _alter_configs() -> Request:
    change = array([string("consumer.session.timeout.ms") + b"\0" + string("50000")])
    return Request(44, 0, array(b"\x20" + string(name) + change for name in _names(RECORDS)) + b"\1")


# Each function gets a group that the loaded broker coordinates.
KINDS: dict[str, Callable[[str], Request]] = {
    "validation": lambda _: _validation(),
    "decompression": lambda _: produce(PLAIN, largest_batch()),
    "recompression": lambda _: produce(RECOMPRESSED, largest_batch()),
    "search by time": lambda _: Request(2, 1, _int(-1) + _each_partition(SEARCHED, bytes(8))),
    "transaction pattern": lambda _: Request(66, 2, b"\0\1\1" + struct.pack(">q", -1) + _text(r"\w{200}") + b"\0"),
    "subscription pattern": lambda group: _consumer_join(group, [], "(.{0,1000}){39}"),
    "consumer assignment": lambda group: _consumer_join(group, [WIDE, *_names(50_000)], ""),
    "share assignment": _share_join,
    "streams assignment": _streams_join,
    "Metadata": lambda _: Request(3, 4, array(map(string, _names(ENTRIES))) + b"\0"),
    "DescribeConfigs": lambda _: Request(32, 3, array([b"\2" + string(WIDE) + _int(-1)] * 3000) + b"\1\1"),
    "OffsetFetch": lambda group: Request(9, 5, string(group) + array([string(WIDE) + array(map(_int, range(ENTRIES)))])),
    "DescribeGroups": lambda _: Request(15, 2, array(map(string, _names(SERIAL_ENTRIES)))),
    "DeleteAcls": lambda _: Request(31, 1, array([b"\2" + string("name-unknown") + b"\2\xff\xff\xff\xff\1\1"] * 1000)),
    "CreateTopics": lambda _: _create_topics(),
    "CreatePartitions": lambda _: Request(37, 1, array([string(WIDE) + _int(RECORDS) + _int(-1)]) + _int(30_000) + b"\1"),
    "IncrementalAlterConfigs": lambda _: _alter_configs(),
}
