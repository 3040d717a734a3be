"""Compacted logs."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any

from ..broker import Broker, eventually
from ..driver import Record
from ..reading import Log, shape, written
from ..stage import Stage
from ..writer import Writer, plain, transactional

HOUR_MS = 3_600_000
COMPACT = {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": 0.0001, "segment_bytes": 1 << 20}
# Two records of this size do not fit one segment, so each begins one, and the cleaner cannot merge them.
LARGE = 700_000


def survivors(writer: Writer) -> list[Record]:
    """The records that compaction must leave: the active segment, and the last committed one of each key before it."""
    active = int(writer.broker.segments(writer.topic)[-1].stem)
    latest = {writer.keys[record.offset]: record for record in writer.records if record.offset < active and not record.name.startswith("aborted")}
    return sorted(latest.values()) + [record for record in writer.records if record.offset >= active]


def cleaned(writer: Writer, **options: Any) -> Log:
    """Waits until the files have exactly the survivors."""

    def is_clean() -> bool:
        stored = writer.broker.stored_offsets(writer.topic)
        return [record for record in writer.records if record.offset in stored] == survivors(writer)

    eventually(f"{writer.topic} is compacted", is_clean)
    return Log(writer.broker, writer.topic, survivors(writer), **options)


def several_segments(broker: Broker, topic: str) -> Writer:
    """Segments that end with a superseded batch."""
    writer = plain(broker, topic, **COMPACT)
    for _ in range(4):
        writer.batch(1, LARGE).batch(2).batch(2, key="hot")
    return writer


def emptied_segments(broker: Broker, topic: str) -> Writer:
    """One pass of the cleaner removes all records of two segments in a row, at the start and in the middle."""
    writer = plain(broker, topic, **COMPACT, min_compaction_lag_ms=HOUR_MS)
    for key in ("hot", "hot", None, "hot", "hot", "hot", None):
        writer.batch(1, LARGE, key=key)
    broker.configure(topic, min_compaction_lag_ms=0)
    return writer


def in_rounds(writer: Writer, write_segment: Callable[[], object]) -> Writer:
    """A marker goes in three passes of the cleaner: its records, then a delete horizon, then itself. Each pass needs a new segment."""
    writer.broker.configure(writer.topic, delete_retention_ms=300)
    for _ in range(7):
        write_segment()
        cleaned(writer)
        time.sleep(0.4)
    return writer


def removed_markers(broker: Broker, topic: str) -> Writer:
    """Segments that ended with the marker of a superseded transaction."""
    writer = transactional(broker, topic, **COMPACT)
    in_rounds(writer, lambda: writer.committed(1, count=1, size=LARGE).committed(1, count=1, key="hot"))
    eventually("a marker is removed", lambda: writer.records[1].offset + 1 not in broker.stored_offsets(topic))
    return writer


def roll(writer: Writer, key: str | None = None) -> Writer:
    """Begins a segment with one record."""
    writer.broker.configure(writer.topic, segment_ms=1)
    eventually("a segment begins", lambda: len(writer.batch(1, key=key).broker.segments(writer.topic)) > 1)
    writer.broker.configure(writer.topic, segment_ms=HOUR_MS)
    return writer


def sparse(broker: Broker, topic: str) -> Writer:
    """One cleaned segment without an empty batch. Its first batch is gone, and so is the one before its last."""
    return roll(plain(broker, topic, **COMPACT).batch(1, key="a").batch(2).batch(1, key="a").batch(2).batches(2, count=1, key="b"))


def expired_tombstone(broker: Broker, topic: str) -> Writer:
    """An idle log ends with an expired tombstone, and is cleaned from its start, as on a new replica."""
    writer = plain(broker, topic, **COMPACT, segment_ms=2000, delete_retention_ms=300).batch().batch(1, None, key="gone")
    time.sleep(4)
    broker.stop()
    (broker.node.data / "cleaner-offset-checkpoint").unlink(missing_ok=True)
    broker.start().await_coordinator()
    time.sleep(2)
    broker.configure(topic, segment_ms=HOUR_MS)
    return writer


@shape()
def compacted(stage: Stage) -> Log:
    return cleaned(several_segments(stage.broker, stage.name))


@shape()
def compacted_transactions(stage: Stage) -> Log:
    return cleaned(removed_markers(stage.broker, stage.name), committed=True)


@shape()
def compacted_sparse(stage: Stage) -> Log:
    return cleaned(sparse(stage.broker, stage.name))


@shape()
def compacted_whole_segments(stage: Stage) -> Log:
    return cleaned(emptied_segments(stage.broker, stage.name))


@shape()
def compacted_aborts(stage: Stage) -> Log:
    """Segments that ended with an aborted transaction."""
    writer = transactional(stage.broker, stage.name, **COMPACT)
    return cleaned(in_rounds(writer, lambda: writer.committed(1, count=1, size=LARGE).aborted(1)), committed=True)


@shape()
def compacted_producers(stage: Stage) -> Log:
    """Both servers keep an empty batch for each idempotent producer whose last records are superseded."""
    writer = plain(stage.broker, stage.name, **COMPACT)
    for _ in range(4):
        writer.batch(1, LARGE).another(enable_idempotence="true").batch(1, key="hot")
        writer.batch(2)
    return cleaned(writer)


@shape()
def idle_tombstone(stage: Stage) -> Log:
    return written(expired_tombstone(stage.broker, stage.name))
