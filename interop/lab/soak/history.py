"""What producers were told, and the comparison with what consumers read. Does no I/O."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import NamedTuple

from ..process import Failure


class Record(NamedTuple):
    partition: int
    key: str | None
    value: str | None


class Row(NamedTuple):
    """A record that a consumer has read."""

    partition: int
    offset: int
    key: str | None
    value: str | None

    @property
    def record(self) -> Record:
        return Record(self.partition, self.key, self.value)


class Outcome(Enum):
    ACKNOWLEDGED = auto()
    ABORTED = auto()
    # The commit has failed at the client, and may have succeeded at the broker.
    UNKNOWN = auto()


@dataclass
class Write:
    """Records with one outcome, such as a transaction, and their offsets if those are known."""

    offsets: dict[Record, int | None]
    outcome: Outcome


class History:
    """The writes to a topic in which every record is unique, in the order in which they were sent."""

    def __init__(self, topic: str) -> None:
        self._topic = topic
        self._writes: dict[Record, Write] = {}

    def add(self, records: Sequence[Record], outcome: Outcome, offsets: Sequence[int] = ()) -> Write:
        write = Write(dict.fromkeys(records) | dict(zip(records, offsets)), outcome)
        self._writes.update(dict.fromkeys(records, write))
        return write

    def count(self, outcome: Outcome) -> int:
        return sum(write.outcome is outcome for write in self._writes.values())

    def check_reads(self, rows: Iterable[Row]) -> None:
        """Checks some rows of a committed reader. A record that was read counts as acknowledged, and so does its transaction."""
        for row in rows:
            record = row.record
            write = self._writes.get(record)
            if write is None:
                raise self._failure("unexpected record", row, "was refused or never sent")
            if write.outcome is Outcome.ABORTED:
                raise self._failure("aborted-read", row, "belongs to an aborted transaction")
            if write.offsets[record] not in (None, row.offset):
                raise self._failure("duplicate or moved record", row, f"was acknowledged or read at offset {write.offsets[record]}")
            write.outcome, write.offsets[record] = Outcome.ACKNOWLEDGED, row.offset

    def check_log(self, rows: Sequence[Row], deleted_below: int = 0) -> None:
        """Checks a complete read while no write is under way. It settles the unknown outcomes for good."""
        self.check_reads(rows)
        _check_ascending(self._topic, rows)
        found = {row.record: row for row in rows}
        for record, write in self._writes.items():
            offset = write.offsets[record]
            if write.outcome is Outcome.UNKNOWN:
                write.outcome = Outcome.ABORTED
            if write.outcome is Outcome.ACKNOWLEDGED and record not in found and (offset is None or offset >= deleted_below):
                raise Failure(f"loss: {self._topic}-{record.partition} lacks the acknowledged {record.value!r} at offset {offset}")
        _check_ascending(self._topic, (found[record] for record in self._writes if record in found))

    def _failure(self, kind: str, row: Row, reason: str) -> Failure:
        return Failure(f"{kind}: {row.value!r} at offset {row.offset} of {self._topic}-{row.partition} {reason}")


def check_compacted(topic: str, written: Sequence[Row], rows: Sequence[Row]) -> None:
    """Checks that a compacted topic has only records that were written, and the last value of every key."""
    _check_ascending(topic, rows)
    for row in set(rows).difference(written):
        raise Failure(f"unexpected record: {topic} has {row}")
    found = {row.key: row.value for row in rows}
    for key, last in {row.key: row for row in written}.items():
        if found.get(key) != last.value:
            kind = "revived key" if last.value is None else "loss"
            raise Failure(f"{kind}: {key} of {topic} is {found.get(key)!r}, but the last write was {last}")


def _check_ascending(topic: str, rows: Iterable[Row]) -> None:
    last: dict[int, int] = {}
    for row in rows:
        if row.offset <= last.get(row.partition, -1):
            raise Failure(f"wrong order: {row} of {topic} follows offset {last[row.partition]}")
        last[row.partition] = row.offset
