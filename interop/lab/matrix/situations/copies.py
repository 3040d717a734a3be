"""Logs that were undeleted, restored from a backup, or copied by a link and promoted."""

from __future__ import annotations

import time
from dataclasses import replace

from ..broker import Broker, eventually
from ..reading import Log, shape, written
from ..stage import Stage
from ..writer import Writer, interleaved, plain, transactional
from .compaction import (
    COMPACT,
    cleaned,
    removed_markers,
    roll,
    several_segments,
    sparse,
)
from .remote import UPLOADS

ORIGINAL = "original"
# The tools exit with 3 if they have a remark on groups.
DONE = (0, 3)


@shape(like="read-committed")
def undeleted(stage: Stage) -> Log:
    """A transaction is open at the deletion."""
    broker = stage.single(auto_create_topics_enable="false")
    writer = interleaved(broker, stage.name).begin().batches(2, name="aborted")
    broker.tool("topics", "--delete", "--topic", stage.name)
    eventually("the topic is kept", lambda: stage.name in broker.tool("topics", "--list-deleted"))
    broker.tool("topics", "--undelete", "--topic", stage.name, "--execute", codes=DONE)
    return written(writer, committed=True)


def with_backup(stage: Stage) -> Broker:
    home = stage.directory()
    (home / "bucket").mkdir()
    return stage.start(stage.binary, home, **UPLOADS, ottla_tiering_url=f"file://{home}/bucket", ottla_backup_enable="true")


def restore(stage: Stage, log: Log) -> Log:
    """Restores the topic under the situation's name."""
    node, now_ms = log.broker.node, time.time() * 1000

    def later_points() -> int:
        return sum(int(path.name) > now_ms for path in node.home.glob("bucket/ottla/backup/*/*/states/*") if path.name.isdigit())

    eventually("two more restore points are written", lambda: later_points() >= 2)
    log.broker.tool("restore", "--server-config", node.properties, "--topic", log.topic, "--as", stage.name, "--execute", codes=DONE)
    return replace(log, topic=stage.name)


def restore_tiered(stage: Stage, writer: Writer, committed: bool = False) -> Log:
    writer.broker.await_upload(writer.topic)
    return restore(stage, written(writer, committed=committed))


def restore_compacted(stage: Stage, writer: Writer, committed: bool = False) -> Log:
    """The backup may have superseded records, or lack them."""
    cleaned(writer)
    latest = {key: offset for offset, key in writer.keys.items()}
    return restore(stage, written(writer, committed=committed, optional=writer.keys.keys() - latest.values()))


@shape(like="deleted-inside-batch")
def restored(stage: Stage) -> Log:
    writer = plain(with_backup(stage), ORIGINAL, remote_storage_enable="true").batches(4, count=10)
    writer.broker.delete_records(ORIGINAL, 15)
    return replace(restore_tiered(stage, writer), optional=range(15))


@shape(like="read-committed")
def restored_transactions(stage: Stage) -> Log:
    return restore_tiered(stage, interleaved(with_backup(stage), ORIGINAL, remote_storage_enable="true"), committed=True)


@shape(like="read-uncommitted-segments")
def restored_commits_only(stage: Stage) -> Log:
    """The readers use read_uncommitted, and large transactions make a response end after each."""
    writer = transactional(with_backup(stage), ORIGINAL, remote_storage_enable="true")
    for size in (20, 20, 900_000, 900_000, 20):
        writer.committed(1, count=1, size=size)
    return restore_tiered(stage, writer)


@shape(like="compacted-sparse")
def restored_compacted(stage: Stage) -> Log:
    return restore_compacted(stage, sparse(with_backup(stage), ORIGINAL))


@shape(like="compacted-transactions")
def restored_removed_markers(stage: Stage) -> Log:
    return restore_compacted(stage, removed_markers(with_backup(stage), ORIGINAL), committed=True)


class Link:
    """Copies the situation's topic to a new cluster."""

    def __init__(self, stage: Stage, *settings: str) -> None:
        # The copy keeps the shape that the link gives it.
        self._source, self._topic, self._target = stage.broker, stage.name, stage.single(log_cleaner_enable="false")
        config = self._target.node.home / "link.properties"
        config.write_text(
            "\n".join([f"bootstrap.servers={self._source.address}", "sync.interval.ms=500", f"topics.include={self._topic}", *settings])
        )
        self.tool("--create", "--mirror-config", config)

    def tool(self, *arguments: object) -> None:
        self._target.tool("cluster-mirrors", "--mirror", "link", *arguments)

    def await_copy(self) -> None:
        end = self._source.offset(self._topic)
        eventually("the topic is copied", lambda: self._target.offset(self._topic) == end)

    def promote(self, log: Log) -> Log:
        self.await_copy()
        self.tool("--promote", "--topics", self._topic, "--execute", "--allow-active-groups")
        return replace(log, broker=self._target)


def promote(stage: Stage, log: Log) -> Log:
    return Link(stage).promote(log)


@shape(like="deleted-inside-batch")
def promoted(stage: Stage) -> Log:
    records = plain(stage.broker, stage.name).batches(4, count=10).records
    stage.broker.delete_records(stage.name, 15)
    return promote(stage, Log(stage.broker, stage.name, records[15:]))


@shape(like="read-committed")
def promoted_transactions(stage: Stage) -> Log:
    return promote(stage, written(interleaved(stage.broker, stage.name), committed=True))


@shape(like="compacted-sparse")
def promoted_one_key(stage: Stage) -> Log:
    return promote(stage, cleaned(roll(plain(stage.broker, stage.name, **COMPACT).batches(5, count=1, key="state"), key="state")))


@shape(like="compacted-sparse")
def promoted_compacted(stage: Stage) -> Log:
    return promote(stage, cleaned(sparse(stage.broker, stage.name)))


@shape(like="compacted")
def promoted_segments(stage: Stage) -> Log:
    return promote(stage, cleaned(several_segments(stage.broker, stage.name)))


@shape(like="compacted-sparse")
def promoted_gap(stage: Stage) -> Log:
    """The source deletes records that a paused link has not copied, and the copy keeps the earlier ones."""
    writer = plain(stage.broker, stage.name).batch(10)
    link = Link(stage, "follow.log.start=false")
    link.await_copy()
    link.tool("--pause")
    # A Fetch of the link may still be waiting.
    time.sleep(2)
    writer.batches(2, count=10)
    stage.broker.delete_records(stage.name, 20)
    link.tool("--resume")
    return link.promote(Log(stage.broker, stage.name, writer.records[:10] + writer.records[20:]))
