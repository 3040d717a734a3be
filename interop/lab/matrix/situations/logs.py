"""Logs without compaction: segments, transactions, deletion, sizes, codecs and limits."""

from __future__ import annotations

import signal
import time

from ..broker import eventually
from ..driver import Driver
from ..reading import Log, reach, shape, written
from ..stage import Stage
from ..writer import interleaved, plain, transactional


@shape()
def small_segments(stage: Stage) -> Log:
    return written(plain(stage.broker, stage.name, segment_ms=1).batches(40))


@shape()
def min_bytes_backlog(stage: Stage) -> Log:
    """Each segment is smaller than fetch.min.bytes. A broker that waits in each needs two minutes."""
    writer = plain(stage.broker, stage.name, segment_ms=1).batches(60)
    return written(writer, job={"min_bytes": 10_000, "max_wait_ms": 2000}, limit_s=40)


@shape()
def read_committed(stage: Stage) -> Log:
    return written(interleaved(stage.broker, stage.name), committed=True)


@shape()
def read_committed_segments(stage: Stage) -> Log:
    return written(interleaved(stage.broker, stage.name, segment_ms=1), committed=True)


@shape()
def read_uncommitted_segments(stage: Stage) -> Log:
    return written(interleaved(stage.broker, stage.name, segment_ms=1))


@shape()
def ends_with_abort(stage: Stage) -> Log:
    return written(transactional(stage.broker, stage.name).committed().aborted(), committed=True)


@shape()
def aborts_beyond_fetch(stage: Stage) -> Log:
    """Responses end inside a segment, where the two servers list different aborted transactions."""
    writer = transactional(stage.broker, stage.name)
    for _ in range(4):
        writer.committed(count=1, size=400_000).aborted(count=1, size=400_000)
    return written(writer.committed(), committed=True)


@shape()
def open_transaction(stage: Stage) -> Log:
    """Readers wait at the last stable offset, below the high watermark."""
    writer = transactional(stage.broker, stage.name).committed().begin().batch()

    def commit(readers: list[Driver]) -> None:
        reach(readers, 5)
        time.sleep(1)
        writer.end(commit=True)

    return written(writer, committed=True, during=commit)


@shape()
def deleted_inside_transaction(stage: Stage) -> Log:
    """The log starts inside an open transaction, so readers fetch beyond its first offset."""
    writer = transactional(stage.broker, stage.name).begin().batches(4, name="aborted")
    stage.broker.delete_records(stage.name, 6)

    def abort(_readers: list[Driver]) -> None:
        time.sleep(4)
        writer.end(commit=False).committed()

    return written(writer, committed=True, during=abort)


@shape()
def deleted_inside_batch(stage: Stage) -> Log:
    writer = plain(stage.broker, stage.name).another(compression_type="gzip").batches(4, count=10, size=200)
    stage.broker.delete_records(stage.name, 15)
    return Log(stage.broker, stage.name, writer.records[15:])


@shape()
def retention_passes_reader(stage: Stage) -> Log:
    """The readers are paused at the end, while more records are written and expire."""
    writer, expired = plain(stage.broker, stage.name, segment_ms=1).batches(3), range(9, 27)

    def expire(readers: list[Driver]) -> None:
        reach(readers, expired.start - 1)
        for reader in readers:
            reader.child.send_signal(signal.SIGSTOP)
        writer.batches(6)
        stage.broker.configure(stage.name, retention_ms=1)
        eventually("the records expire", lambda: stage.broker.offset(stage.name, "earliest") == expired.stop)
        stage.broker.configure(stage.name, retention_ms=-1)
        time.sleep(1)
        writer.batches(2)
        for reader in readers:
            reader.child.send_signal(signal.SIGCONT)

    return written(writer, during=expire, optional=expired)


@shape()
def large_records(stage: Stage) -> Log:
    writer = plain(stage.broker, stage.name, max_message_bytes=10 << 20)
    return written(writer.batch().batch(1, 3 << 20).batch().batches(4, count=1, size=700_000).batch())


@shape(like="large-records")
def response_memory_limit(stage: Stage) -> Log:
    """Together, the readers ask for more than the broker keeps in unsent responses."""
    return written(plain(stage.single(ottla_queued_max_response_bytes=1 << 20), stage.name).batches(20, size=200_000))


@shape(like="small-segments")
def batch_above_quota(stage: Stage) -> Log:
    """Apache Kafka never delivers a batch of more than ten times the quota."""
    stage.broker.tool("configs", "--alter", "--user-defaults", "--client-defaults", "--add-config", "consumer_byte_rate=10000")
    return written(plain(stage.broker, stage.name).batch().batch(1, 120_000).batch())


def compressed(stage: Stage) -> Log:
    """The situation's name says whether the producer or the topic sets the codec."""
    side, codec = stage.name.split("-")
    if side == "topic":
        writer = plain(stage.broker, stage.name, compression_type=codec)
    else:
        writer = plain(stage.broker, stage.name).another(compression_type=codec)
    return written(writer.batch(1).batch(5, 500).batch(40, 10_000).batch(1, 300_000))


for _side in ("producer", "topic"):
    for _codec in ("gzip", "snappy", "lz4", "zstd"):
        shape(name=f"{_side}-{_codec}")(compressed)


@shape()
def log_append_time(stage: Stage) -> Log:
    return written(plain(stage.broker, stage.name, message_timestamp_type="LogAppendTime").batches(5))


@shape()
def log_append_time_markers(stage: Stage) -> Log:
    writer = transactional(stage.broker, stage.name, message_timestamp_type="LogAppendTime")
    return written(writer.committed().aborted().committed(), committed=True)
