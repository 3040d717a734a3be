"""Record batches: built for Produce, and parsed from Fetch responses and segment files."""

from __future__ import annotations

import gzip
import struct
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import NamedTuple

from recordings.wire import uvarint

from ..client_parity.wire import Reader
from ..process import Failure
from ..soak.batches import crc32c
from . import clock

GZIP, LOG_APPEND_TIME, TRANSACTIONAL, CONTROL, DELETE_HORIZON = 0x01, 0x08, 0x10, 0x20, 0x40
ABORT_KEY = bytes(4)
# The two parts of the header: up to the checksum, and after it.
PREFIX, CHECKED = struct.Struct(">qiibI"), struct.Struct(">hiqqqhii")
# The base offset and the length, which the length does not count.
OVERHEAD = 12


class Record(NamedTuple):
    timestamp: int
    key: bytes | None
    value: bytes | None


@dataclass(frozen=True)
class Batch:
    base: int
    last: int
    leader_epoch: int
    attributes: int
    base_timestamp: int
    max_timestamp: int
    # The transactional id if there is one, since the servers assign different producer ids.
    producer: str
    epoch: int
    sequence: int
    records: Mapping[int, Record]
    # The size depends on the compressor, and on the distance between the delete horizon and a marker's time.
    size: int = field(compare=False)


# The batches of each segment, by base offset.
Log = dict[int, list[Batch]]


def flatten(log: Log) -> list[Batch]:
    return [batch for segment in log.values() for batch in segment]


def build(records: Sequence[Record], attributes: int = 0, producer: int = -1, epoch: int = -1, sequence: int = -1) -> bytes:
    return _build(records, attributes, (producer, epoch, sequence), lambda body: gzip.compress(body, mtime=0) if attributes & GZIP else body)


def build_compressed(records: Sequence[Record], codec: int, compress: Callable[[bytes], bytes]) -> bytes:
    return _build(records, codec, (-1, -1, -1), compress)


def _build(records: Sequence[Record], attributes: int, producer: tuple[int, int, int], compress: Callable[[bytes], bytes]) -> bytes:
    first, largest = records[0].timestamp, max(record.timestamp for record in records)
    body = b"".join(
        _sized(b"\0" + _varint(timestamp - first) + _varint(index) + _sized(key) + _sized(value) + b"\0")
        for index, (timestamp, key, value) in enumerate(records)
    )
    checked = CHECKED.pack(attributes, len(records) - 1, first, largest, *producer, len(records)) + compress(body)
    return PREFIX.pack(0, PREFIX.size - OVERHEAD + len(checked), -1, 2, crc32c(checked)) + checked


def parse(data: bytes, transactional_ids: Mapping[int, str]) -> Iterator[Batch]:
    """The complete batches at the start of `data`."""
    at = 0
    while at + PREFIX.size <= len(data) and (end := at + OVERHEAD + PREFIX.unpack_from(data, at)[1]) <= len(data):
        producer = CHECKED.unpack_from(data, at + PREFIX.size)[4]
        yield _parse_one(data[at:end], transactional_ids.get(producer, str(producer)))
        at = end


def skipped(batches: Sequence[Batch], aborted: Sequence[tuple[str, int]]) -> list[int]:
    """The offsets that a consumer skips, given the producer and the first offset of each aborted transaction."""
    aborting: set[str] = set()
    offsets: list[int] = []
    for batch in batches:
        aborting.update(producer for producer, first in aborted if first <= batch.last)
        aborted = [(producer, first) for producer, first in aborted if first > batch.last]
        if batch.attributes & CONTROL:
            if any(record.key == ABORT_KEY for record in batch.records.values()):
                aborting.discard(batch.producer)
        elif batch.attributes & TRANSACTIONAL and batch.producer in aborting:
            offsets += batch.records
    return offsets


@lru_cache(1 << 16)
def _parse_one(data: bytes, producer: str) -> Batch:
    base, _length, leader_epoch, _magic, checksum = PREFIX.unpack_from(data)
    if checksum != crc32c(data[PREFIX.size :]):
        raise Failure(f"the batch at offset {base} has a wrong checksum")
    attributes, delta, first, largest, _producer, epoch, sequence, count = CHECKED.unpack_from(data, PREFIX.size)
    body = data[PREFIX.size + CHECKED.size :]
    reader, records = Reader(gzip.decompress(body) if attributes & GZIP else body), {}
    for _ in range(count):
        record = Reader(reader.take(reader.varint()))
        _attributes, timestamp, offset = record.take(1), first + record.varint(), base + record.varint()
        timestamp = clock.comparable(largest if attributes & LOG_APPEND_TIME else timestamp)
        records[offset] = Record(timestamp, _nullable(record), _nullable(record))
    first, largest = clock.comparable(first), clock.comparable(largest)
    return Batch(base, base + delta, leader_epoch, attributes, first, largest, producer, epoch, sequence, records, len(data))


def _varint(number: int) -> bytes:
    return uvarint(number << 1 ^ number >> 63)


def _sized(data: bytes | None) -> bytes:
    return _varint(-1) if data is None else _varint(len(data)) + data


def _nullable(reader: Reader) -> bytes | None:
    length = reader.varint()
    return None if length < 0 else reader.take(length)
