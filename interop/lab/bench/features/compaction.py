"""One cleaner thread compacts a partition in which each key occurs twice, in Ottla and in Apache Kafka."""

from __future__ import annotations

import random
from contextlib import closing
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import cache
from pathlib import Path

from ... import process
from ...apache import cache_folder
from ...servers import ApacheNode, OttlaNode
from ...tiering.admin import Admin
from .. import disk, jvm
from ..clusters import ShippedApache
from ..servers import PROMPT_DELETION
from .commands import values_in
from .data import DOCUMENTS, SOME_ORDERS, DataSet, files, send
from .load import Load, Peer, Sample, expect, timed
from .stage import TIMEOUT_S, Site, Stage, running
from .starts import POLL_S

CLEANING = ("log.cleaner.min.cleanable.ratio=0.01", "log.cleaner.threads=1", "log.cleaner.backoff.ms=10")
SEGMENT_TIME = timedelta(minutes=20)


@cache
def _ottla(stage: Stage, binary: Path) -> Site:
    return stage.cleanup.enter_context(running(binary, OttlaNode(binary, stage.new_path("node"), CLEANING)))


@cache
def _kafka(stage: Stage) -> Site:
    """A node of Apache Kafka, whose JVM has compacted one log as a warm-up."""
    node = ApacheNode(ShippedApache(cache_folder()), stage.new_path("node"), [*CLEANING, *PROMPT_DELETION])
    site = stage.cleanup.enter_context(running(stage.ottla, node))
    _compact(stage, site, SOME_ORDERS)
    return site


@cache
def _with_repeated_keys(stage: Stage, data: DataSet) -> Path:
    keys = [number // 2 for number in range(stage.count(data.large))]
    random.Random(0).shuffle(keys)
    path = stage.new_path("repeated-keys")
    with files(stage, data).values.open("rb") as values, path.open("wb") as lines:
        lines.writelines(b"key-%012d\t%s" % it for it in zip(keys, values, strict=True))
    return path


def _close_segment(stage: Stage, site: Site, topic: str) -> None:
    """Writes a record whose time is too late for the active segment, since the cleaner leaves that segment alone."""
    later = (datetime.now(UTC) + 2 * SEGMENT_TIME).strftime("%Y-%m-%dT%H:%MZ")
    line = stage.work / "last-line"
    line.write_text("last\n")
    with line.open("rb") as file:
        process.run([site.binary, "produce", topic, "-b", site.node.bootstrap, "--key", "last", "--timestamp", later], TIMEOUT_S, stdin=file)


def _compact(stage: Stage, site: Site, data: DataSet) -> Sample:
    """Times a filled topic from the change of its policy until the cleaner's checkpoint is at the active segment."""
    count = stage.count(data.large)
    checkpoint = site.node.data / "cleaner-offset-checkpoint"
    with stage.topic(site, partitions=1, settings=[f"segment.ms={SEGMENT_TIME.seconds * 1000}"]) as topic:
        source = _with_repeated_keys(stage, data)
        send(stage, site.node, topic, source, *data.kcat_options(with_keys=True))
        _close_segment(stage, site, topic)
        process.run(["sync", *site.node.data.glob(f"{topic}-0/*.log")], TIMEOUT_S)
        disk.touch_page_cache(source.stat().st_size)

        def compact() -> None:
            with closing(Admin(site.node.bootstrap, TIMEOUT_S)) as admin:
                admin.configure(topic, {"cleanup.policy": "compact"})
            process.wait_until(lambda: checkpoint.exists() and f"{topic} 0 {count}" in checkpoint.read_text().splitlines(), TIMEOUT_S,
                               f"{site.node.name} compacts {topic}", POLL_S)

        before = jvm.times([site.node.pid])
        sample = timed(compact, [site.node.pid])
        compilers = jvm.times([site.node.pid]).compilers - before.compilers
        expect("the records after compaction", values_in(stage, site, topic).count, (count + 1) // 2 + 1)
    return replace(sample, cpu=sample.cpu - compilers)


def _load(name: str, data: DataSet) -> Load:
    return Load(name=f"compaction/{name}", large=data.large, unit="records", run=lambda stage, binary: _compact(stage, _ottla(stage, binary), data),
                peer=Peer("Apache Kafka", lambda stage, _: _compact(stage, _kafka(stage), data)))


LOADS = [_load("plain", SOME_ORDERS), _load("lz4", DOCUMENTS)]
