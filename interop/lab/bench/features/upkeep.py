"""The work of operators: repartitioning, backup and restore, `dump-log`, and recovery after a kill."""

from __future__ import annotations

import shlex
import shutil
import subprocess
import tempfile
from contextlib import closing
from dataclasses import replace
from functools import cache
from pathlib import Path

from ... import process
from ...apache import TOOLS, cache_folder
from ...client_parity.wire import Unavailable
from ...process import Failure
from ...servers import ApacheNode, Node, OttlaNode
from ...tiering.admin import LATEST, Admin
from ..clusters import ShippedApache
from ..counters import peak_megabytes
from .commands import kcat_consume, output_of, reading, values_in
from .data import ORDERS, SOME_ORDERS, files, fill, send, stored
from .load import Load, Peer, Run, Sample, expect, timed
from .stage import PARTITIONS, TIMEOUT_S, Argv, Site, Stage, running
from .starts import POLL_S, starting
from .tools import kcat_writer

MORE_PARTITIONS = 12
BACKUP = ("ottla.backup.enable=true", "ottla.backup.all.topics=true", "ottla.backup.interval.ms=250")


def _segments(node: Node, topic: str) -> list[Path]:
    return sorted(node.data.glob(f"{topic}-[0-9]/*.log"))


def _peak_of(argv: Argv) -> float:
    """Runs a command to its end, and returns its peak resident megabytes."""
    peaks = []
    with tempfile.TemporaryFile() as log:
        command = process.start(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

        def has_ended() -> bool:
            peaks.append(peak_megabytes(command.pid))
            return command.poll() is not None

        process.wait_until(has_ended, TIMEOUT_S, f"{process.describe(argv)} ends", POLL_S)
        if command.returncode:
            log.seek(0)
            raise Failure(f"{process.describe(argv)} ended with code {command.returncode}{process.last_lines(log.read())}")
    return max(peaks)


def _repartition(stage: Stage, binary: Path) -> Sample:
    """Times the copy and the finish together."""
    source = files(stage, ORDERS)
    with running(binary, OttlaNode(binary, stage.new_path("node"))) as site:
        site.create(ORDERS.name)
        send(stage, site.node, ORDERS.name, source.keyed, "-K", "\t", "-X", "partitioner=murmur2")
        argv = (binary, "topics", "repartition", ORDERS.name, "-b", site.node.bootstrap, "--execute")
        peaks: list[float] = []
        sample = timed(lambda: peaks.extend(_peak_of((*argv, step)) for step in (f"--partitions={MORE_PARTITIONS}", "--finish")))
        expect("the partitions", len(site.tool("get-offsets", "--topic", ORDERS.name).splitlines()), MORE_PARTITIONS)
        expect("the repartitioned records", values_in(stage, site, ORDERS.name), source.lines)
    return replace(sample, megabytes=max(peaks))


def _pipe_through_kcat(stage: Stage, binary: Path) -> Sample:
    source = files(stage, ORDERS)
    site = stage.site_of(binary)
    with stage.topic(site) as old, stage.topic(site, MORE_PARTITIONS) as new:
        send(stage, site.node, old, source.keyed, "-K", "\t")
        ends = (kcat_consume(stage, site, old, source.lines.count, "-K", "\t"), stage.kcat(site.node, "-P", "-t", new, "-K", "\t", "-X", "acks=all"))
        sample = timed(lambda: process.run(["bash", "-o", "pipefail", "-c", " | ".join(shlex.join(map(str, it)) for it in ends)], TIMEOUT_S))
        expect("the copied records", site.records(new), source.lines.count)
    return sample


def _objects(bucket: Path, pattern: str) -> list[Path]:
    """The complete objects of the backup. An object that is still being written has a suffix."""
    return [it for it in bucket.glob(f"ottla/backup/*/*/{pattern}") if not it.suffix]


def _record_objects(bucket: Path) -> list[Path]:
    """Small ranges of records share packs, and large ones have their own objects."""
    return [*_objects(bucket, "packs/*"), *_objects(bucket, "topics/*/*")]


def _has_restore_point(bucket: Path, size: int) -> bool:
    """Whether the bucket has that many bytes of records, and a restore point that was written after them."""
    records = [it.stat() for it in _record_objects(bucket)]
    if sum(it.st_size for it in records) < size:
        return False
    newest = max(it.st_mtime_ns for it in records)
    return any(it.stat().st_mtime_ns >= newest for it in _objects(bucket, "states/*"))


def _verify(site: Site, bucket: Path) -> None:
    site.tool("backup", "verify", "--bucket", bucket.as_uri())


def _back_up(stage: Stage, binary: Path, bucket: Path) -> Sample:
    """Times the first start of a filled node with the backup on, until a restore point has all records."""
    bucket.mkdir()
    node = OttlaNode(binary, stage.new_path("node"))
    with running(binary, node) as site:
        site.create(ORDERS.name)
        fill(stage, node, ORDERS.name, ORDERS)
        node.stop()
        for setting in (f"ottla.tiering.url={bucket.as_uri()}", *BACKUP):
            node.configure(setting)
        size = sum(it.stat().st_size for it in _segments(node, ORDERS.name))
        sample = starting(node, lambda: _has_restore_point(bucket, size))
        _verify(site, bucket)
    return sample


def _backup(stage: Stage, binary: Path) -> Sample:
    bucket = stage.new_path("bucket")
    sample = _back_up(stage, binary, bucket)
    shutil.rmtree(bucket)
    return sample


def _copy_segments(stage: Stage, _: Path) -> Sample:
    segments = _segments(stage.site.node, stored(stage, ORDERS))
    copies = [stage.new_path("copy") for _ in segments]

    def copy() -> None:
        for segment, path in zip(segments, copies, strict=True):
            process.run(["cp", "--reflink=never", segment, path], TIMEOUT_S)
        process.run(["sync", *copies], TIMEOUT_S)

    sample = timed(copy)
    for path in copies:
        path.unlink()
    return sample


@cache
def _bucket(stage: Stage) -> Path:
    bucket = stage.new_path("bucket")
    _back_up(stage, stage.ottla, bucket)
    return bucket


def _verification(stage: Stage, binary: Path) -> Sample:
    bucket = _bucket(stage)
    site = Site(binary=binary, node=stage.site.node)
    return timed(lambda: _verify(site, bucket))


def _checksum_bucket(stage: Stage, _: Path) -> Sample:
    objects = _record_objects(_bucket(stage))
    return timed(lambda: process.run(["cksum", *objects], TIMEOUT_S))


def _restore(stage: Stage, binary: Path) -> Sample:
    bucket = _bucket(stage)
    site = stage.site_of(binary)
    topic = stage.unique("restored")
    sample = timed(lambda: site.tool("restore", "--bucket", bucket.as_uri(), "--topic", ORDERS.name, "--as", topic, "--execute"))
    expect("the restored records", values_in(stage, site, topic), files(stage, ORDERS).lines)
    site.remove(topic)
    return sample


def _dump_log(is_apache: bool) -> Run:
    """Both tools must print the same lines, and at least one for each record."""

    def run(stage: Stage, binary: Path) -> Sample:
        options = ("--print-data-log", "--files", ",".join(map(str, _segments(stage.site.node, stored(stage, SOME_ORDERS)))))
        apaches = tuple(ShippedApache(cache_folder()).shipped_tool(TOOLS["kafka-dump-log"], *options))
        wanted = output_of(stage, apaches).lines
        if wanted.count < stage.count(SOME_ORDERS.large):
            raise Failure(f"kafka-dump-log has printed only {wanted.count} lines")
        return reading(stage, apaches if is_apache else (binary, "dump-log", *options), wanted)

    return run


def _serves(node: Node, topic: str, count: int) -> bool:
    try:
        with closing(Admin(node.bootstrap, TIMEOUT_S)) as admin:
            found = sum(admin.list_offset(topic, it, LATEST).offset for it in range(PARTITIONS))
    except Unavailable:
        return False
    expect("the records after the recovery", found, count)
    return True


def _recovery(stage: Stage, binary: Path, node: Node) -> Sample:
    """Times the start of a node that was killed just after it was filled, until it reports all end offsets."""
    with running(binary, node) as site:
        site.create(ORDERS.name)
        fill(stage, node, ORDERS.name, ORDERS)
        node.kill()
        return starting(node, lambda: _serves(node, ORDERS.name, stage.count(ORDERS.large)))


def _load(name: str, run: Run, peer: Peer, large: int = ORDERS.large) -> Load:
    return Load(name=f"upkeep/{name}", large=large, unit="records", run=run, peer=peer)


LOADS = [
    _load("repartition", _repartition, Peer("kcat into kcat", _pipe_through_kcat)),
    _load("backup", _backup, Peer("`cp` and `sync`", _copy_segments)),
    _load("verify", _verification, Peer("`cksum`", _checksum_bucket)),
    _load("restore", _restore, Peer("kcat writes the lines", kcat_writer(ORDERS))),
    _load("dump-log", _dump_log(is_apache=False), Peer("`kafka-dump-log`", _dump_log(is_apache=True)), SOME_ORDERS.large),
    _load("recovery", lambda stage, binary: _recovery(stage, binary, OttlaNode(binary, stage.new_path("node"))),
          Peer("Apache Kafka", lambda stage, binary: _recovery(stage, binary, ApacheNode(ShippedApache(cache_folder()), stage.new_path("node"))))),
]
