"""Logs that are read or repaired from a bucket, and damage that nothing repairs."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Any

from ...soak.batches import drop_from_cache
from ..broker import Broker, eventually
from ..bucket import Bucket
from ..reading import Log, shape, written
from ..stage import Stage
from ..writer import Writer, interleaved, plain
from .compaction import HOUR_MS

TIERED = {"remote_storage_enable": "true", "segment_bytes": 1 << 20}
UPLOADS = {
    "ottla_tiering_max_upload_delay_ms": 2000,
    "remote_log_manager_task_interval_ms": 500,
    "rlmm_config_remote_log_metadata_topic_num_partitions": 1,
}
# Longer than the retries of any client that limits them.
OUTAGE_S = 25


def with_bucket(stage: Stage, **settings: Any) -> tuple[Broker, Bucket]:
    bucket = stage.cleanup.enter_context(Bucket())
    return stage.single(**UPLOADS, **bucket.settings, **settings), bucket


def evict(writer: Writer) -> Writer:
    """Leaves the records only in the bucket."""
    broker, topic = writer.broker, writer.topic
    broker.await_upload(topic)
    broker.configure(topic, local_retention_ms=1)
    eventually("the local segments are deleted", lambda: len(broker.segments(topic)) == 1)
    broker.configure(topic, local_retention_ms=HOUR_MS)
    return writer


def damage(writer: Writer) -> Path:
    """Changes a byte in the batch of the offsets 12 to 14, and returns its segment."""
    batch = next(batch for batch in writer.broker.batches(writer.topic) if b"r13 " in batch.data)
    with batch.file.open("r+b", buffering=0) as file:
        file.seek(batch.position + batch.data.index(b"r13 "))
        file.write(b"?")
        drop_from_cache(file.fileno())
    return batch.file


def damaged_ranges(broker: Broker) -> list[dict[str, Any]]:
    return broker.scan_report()["damaged"]


@shape(like="small-segments")
def tiered(stage: Stage) -> Log:
    broker, _ = with_bucket(stage)
    return written(evict(plain(broker, stage.name, **TIERED).batches(12, size=100_000)).batches(3))


@shape(like="read-committed-segments")
def tiered_transactions(stage: Stage) -> Log:
    broker, _ = with_bucket(stage)
    return written(evict(interleaved(broker, stage.name, **TIERED, segment_ms=1)).aborted().committed(), committed=True)


@shape(like="small-segments")
def bucket_down(stage: Stage) -> Log:
    broker, bucket = with_bucket(stage)
    writer = evict(plain(broker, stage.name, **TIERED).batches(5, size=100_000)).batches(2)
    bucket.is_down = True
    return written(writer, during=lambda _: bucket.recover_after(OUTAGE_S))


@shape(like="small-segments")
def bucket_slow(stage: Stage) -> Log:
    broker, bucket = with_bucket(stage)
    writer = evict(plain(broker, stage.name, **TIERED).batches(5, size=100_000)).batches(2)
    bucket.delay_s = 6
    return written(writer, during=lambda _: bucket.recover_after(OUTAGE_S))


@shape(like="retention-passes-reader")
def unlisted_segments(stage: Stage) -> Log:
    """The list of remote segments has lost its start. Readers wait there, until the operator gives those records up."""
    broker, _ = with_bucket(stage)
    writer, catalogue = evict(plain(broker, stage.name, **TIERED).batches(5)), "__remote_log_metadata"
    broker.configure(catalogue, ottla_topic_owner="none")
    broker.delete_records(catalogue, broker.offset(catalogue))
    broker.stop()
    broker.start().await_coordinator()

    def give_up(_readers: object) -> None:
        time.sleep(10)
        broker.delete_records(stage.name, 15)

    return written(writer.another().batches(2), during=give_up, optional=range(15))


@shape(like="small-segments")
def repaired(stage: Stage) -> Log:
    broker, _ = with_bucket(stage, ottla_scrub_interval_ms=2000)
    writer = plain(broker, stage.name, **TIERED).batches(10)
    broker.await_upload(stage.name)
    segment = damage(writer.batch())
    eventually("the segment is repaired", lambda: b"r13 " in segment.read_bytes())
    return written(writer)


@shape(like="small-segments")
def during_repair(stage: Stage) -> Log:
    """The repair waits for the bucket."""
    broker, bucket = with_bucket(stage, ottla_scrub_interval_ms=2000)
    writer = plain(broker, stage.name, **TIERED).batches(10)
    broker.await_upload(stage.name)
    bucket.is_down = True
    segment = damage(writer.batch())
    eventually("the damage is found", lambda: damaged_ranges(broker))

    def repair(_readers: object) -> None:
        bucket.recover_after(OUTAGE_S)
        eventually("the segment is repaired", lambda: b"r13 " in segment.read_bytes())

    return written(writer, during=repair)


@shape(like="compacted-sparse")
def given_up(stage: Stage) -> Log:
    """The only batch of a segment in a compacted topic is damaged."""
    broker = stage.single(ottla_scrub_interval_ms=2000)
    writer = plain(broker, stage.name, cleanup_policy="compact", segment_ms=1, min_compaction_lag_ms=HOUR_MS).batches(10)
    damage(writer)
    eventually("the offsets are lost", lambda: any(found["lost"] for found in damaged_ranges(broker)))
    broker.delete_records(stage.name, 15)
    eventually("the offsets are given up", lambda: not damaged_ranges(broker))
    return Log(broker, stage.name, writer.records[:12] + writer.records[15:])
