"""Data directories that pass between an earlier release, this one and Apache Kafka. A node keeps its address throughout."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial

from ...process import Failure
from ...soak.batches import CONTROL
from ..broker import Broker, eventually
from ..reading import Log, read
from ..stage import SITUATIONS, Row, Situation, Stage
from ..writer import Writer, plain
from .compaction import (
    COMPACT,
    HOUR_MS,
    LARGE,
    cleaned,
    emptied_segments,
    expired_tombstone,
    removed_markers,
    several_segments,
)

LOSS = re.compile(r"\b(lost|loss|missing|vanished|damaged?|holes?|gaps?|quarantined|segments?)\b", re.IGNORECASE)


def finished(writer: Writer) -> Writer:
    """Adds the record at which readers end, so that reading leaves the log idle."""
    return writer.another().batch(1, name="last")


def require_no_loss(broker: Broker, log_from: int) -> None:
    """Checks the verdict after a complete scan, and the node's log from a position on."""
    started = time.monotonic()

    def has_scanned() -> bool:
        waited_ms = (time.monotonic() - started) * 1000
        age_ms = broker.scan_report()["scanAgeMs"]
        return age_ms is not None and age_ms < waited_ms

    eventually("all segments are scanned", has_scanned)
    lines = broker.node.log.read_bytes()[log_from:].decode(errors="replace").splitlines()
    if warnings := [line for line in lines if "ERROR" in line or ("WARN" in line and LOSS.search(line))]:
        raise Failure(f"the node reports a loss: {warnings[0]}")
    broker.tool("health")


def await_healing(broker: Broker, topic: str) -> None:
    eventually(f"the cleaner removes the empty batches of {topic}", lambda: not broker.empty_batches(topic))


def earlier_release(stage: Stage) -> Iterator[Row]:
    """The earlier release leaves empty batches. Clients must get past them, and the cleaner must remove them from the idle logs."""
    home = stage.directory()
    old = stage.start(stage.old_binary(), home)
    # Each topic has the name of the situation that it resembles.
    idle = finished(expired_tombstone(old, "idle-tombstone"))
    logs = [
        cleaned(finished(several_segments(old, "compacted"))),
        cleaned(finished(removed_markers(old, "compacted-transactions")), committed=True),
        cleaned(finished(emptied_segments(old, "compacted-whole-segments"))),
        # The earlier release has removed the tombstone while it was the last record.
        Log(old, idle.topic, [record for record in idle.records if record.size]),
    ]
    old.stop()
    empty = [old.empty_batches(log.topic) for log in logs]
    if not all(empty) or not any(batch.attributes & CONTROL for batch in empty[1]):
        raise Failure("the earlier release has left no empty batch, or no empty marker")

    def rows(phase: str, broker: Broker) -> Iterator[Row]:
        for log in logs:
            yield Row(f"{stage.name}/{phase}/{log.topic}", read(stage, replace(log, broker=broker)), like=log.topic)
        broker.stop()

    log_from = old.node.log.stat().st_size
    yield from rows("uncleaned", stage.start(stage.binary, home, log_cleaner_enable="false"))
    if [old.empty_batches(log.topic) for log in logs] != empty:
        raise Failure("the empty batches have changed although the cleaner was off")
    new = stage.start(stage.binary, home, log_cleaner_enable="true", ottla_scrub_interval_ms=2000)
    for log in logs:
        await_healing(new, log.topic)
    require_no_loss(new, log_from)
    yield from rows("healed", new)
    yield from rows("on-apache", stage.start(None, home))


def trimmed(writer: Writer) -> Log:
    """Waits until the first two segments are gone."""
    eventually(f"{writer.topic} is trimmed", lambda: int(writer.broker.segments(writer.topic)[0].stem) == 2)
    return Log(writer.broker, writer.topic, writer.records[2:])


def back_from_apache(end: Callable[[Broker], None], stage: Stage) -> Iterator[Row]:
    """Apache Kafka removes segments that Ottla has written, in most topics without an append. Ottla must not take that for a loss."""
    home = stage.directory()
    first = stage.start(stage.binary, home)
    extended = several_segments(first, "extended")
    cleaned(extended)
    merged = plain(first, "merged", **COMPACT, segment_ms=1, min_compaction_lag_ms=HOUR_MS)
    shortened = plain(first, "shortened", **COMPACT, min_compaction_lag_ms=HOUR_MS)
    for _ in range(4):
        merged.batch(key="hot").batch()
        shortened.batch(1, LARGE).batch(key="hot")
    retained, deleted, expired = (
        plain(first, topic, segment_bytes=1 << 20).batches(4, count=1, size=LARGE) for topic in ("retained", "deleted", "expired")
    )
    for writer in (merged, shortened, retained, deleted):
        finished(writer)
    first.stop()

    apache = stage.start(None, home)
    for writer in (merged, shortened):
        apache.configure(writer.topic, min_compaction_lag_ms=0)
    apache.configure(retained.topic, retention_bytes=2 * LARGE)
    apache.configure(expired.topic, retention_ms=1)
    apache.delete_records(deleted.topic, 2)
    finished(extended.another().batch(1, LARGE, key="k0").batch(1, LARGE))
    logs = [*map(cleaned, (extended, merged, shortened)), *map(trimmed, (retained, deleted))]
    eventually("all records expire", lambda: not apache.batches(expired.topic))
    apache.configure(expired.topic, retention_ms=-1)
    end(apache)

    log_from = apache.node.log.stat().st_size
    second = stage.start(stage.binary, home, ottla_scrub_interval_ms=2000, log_cleaner_enable="false")
    require_no_loss(second, log_from)
    logs.append(Log(second, expired.topic, finished(expired).records[4:]))
    if (offset := expired.records[-1].offset) != 4:
        raise Failure(f"the expired log goes on at offset {offset} instead of 4")
    for log in logs:
        yield Row(f"{stage.name}/{log.topic}", read(stage, replace(log, broker=second)), like="compacted")
    require_no_loss(second, log_from)


SITUATIONS["earlier-release"] = Situation("handover", earlier_release, runs_on_apache=False)
SITUATIONS["apache-stopped"] = Situation("handover", partial(back_from_apache, Broker.stop), runs_on_apache=False)
SITUATIONS["apache-killed"] = Situation("handover", partial(back_from_apache, Broker.kill), runs_on_apache=False)
