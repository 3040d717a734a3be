"""Three Ottla nodes under full load on a saturated machine, where no node or leader may be replaced."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
import time
from contextlib import ExitStack, closing
from pathlib import Path

from . import process
from .apache import Apache
from .default_cluster import IDS, LAYOUT, PATIENCE_S, Cluster, Place
from .process import Failure, Skipped
from .table import Table

NAME, TOPIC = "saturation", "load"
RECORD_BYTES = 1000
# Retention keeps a long run within a few gigabytes.
NODE_SETTINGS = ["log.retention.check.interval.ms=1000", "log.initial.task.delay.ms=1000"]
TOPIC_SETTINGS = {"segment.bytes": str(32 << 20), "retention.bytes": str(32 << 20), "file.delete.delay.ms": "1000"}
# One producer with large batches for the disks, and one with small batches for many requests.
BATCH_SIZES = (256 << 10, 4 << 10)
MIN_BUSY = 0.95
# Any other record in the metadata log reports a change of a broker, an ISR, a partition's leader or the quorum's leader.
HARMLESS = {"NO_OP_RECORD", "PRODUCER_IDS_RECORD"}


def run(apache: Apache, ottla: Path | None, work: Path, duration_s: int, table: Table) -> None:
    with table.row(NAME, f"{duration_s} s") as shown, ExitStack() as stack:
        if ottla is None or sys.platform != "linux":
            raise Skipped("needs the ottla binary, and Linux")
        places = {id: Place(_free_address(), _free_address(), "", work / f"data-{id}") for id in IDS}
        cluster = stack.enter_context(closing(Cluster(apache, ottla, work, places, NODE_SETTINGS)))
        cluster.create()
        cluster.create_topic(TOPIC, TOPIC_SETTINGS)
        cluster.wait_until_whole(PATIENCE_S)
        _written(cluster)
        before = cluster.quorum()
        busy = _load(cluster, ottla, duration_s)
        after = cluster.quorum()
        if after.epoch != before.epoch:
            raise Failure(f"the quorum's epoch rose from {before.epoch} to {after.epoch}")
        if found := changes(cluster, ottla, after.leader, range(before.high_watermark, after.high_watermark)):
            raise Failure(f"the metadata log has {len(found)} changes, first{process.last_lines(chr(10).join(found[:6]))}")
        if not all(written := _written(cluster)):
            raise Failure(f"some partitions got no records: {written}")
        if busy < MIN_BUSY:
            raise Failure(f"the processors were only {busy:.0%} busy")
        rate = sum(written) * RECORD_BYTES / duration_s / 1e6
        shown.append(f"no fencing, ISR change or leader change at {rate:.1f} MB/s with acks=all, processors {busy:.0%} busy")


def _free_address() -> str:
    return f"127.0.0.1:{process.free_port()}"


def _load(cluster: Cluster, ottla: Path, duration_s: int) -> float:
    """Runs unthrottled producers, and a busy loop for each processor. Returns the share of time that was not idle."""
    produce = [ottla, "producer-perf-test", "--bootstrap-server", cluster.bootstrap, "--topic", TOPIC, "--throughput", "-1"]
    produce += ["--num-records", str(duration_s * 10_000_000), "--record-size", str(RECORD_BYTES), "--command-property", "acks=all"]
    commands = [[*produce, f"batch.size={size}", "buffer.memory=8388608"] for size in BATCH_SIZES]
    commands += [["sh", "-c", "while :; do :; done"]] * (os.cpu_count() or 1)
    with ExitStack() as stack:
        log = cluster.home / "load.log"
        output = stack.enter_context(log.open("wb"))
        running = []
        for command in commands:
            # `timeout` ends the load even if this process is killed.
            argv = ["timeout", "--kill-after=5", str(duration_s + 60), *command]
            running.append(process.start(argv, stdin=subprocess.DEVNULL, stdout=output, stderr=output))
            stack.callback(process.end, running[-1], signal.SIGTERM)
        (idle, total), end = _ticks(), time.monotonic() + duration_s
        while time.monotonic() < end:
            time.sleep(1)
            cluster.check_running()
            if any(it.poll() is not None for it in running):
                raise Failure(f"the load ended early{process.last_lines(log.read_bytes())}")
        idle_after, total_after = _ticks()
        return 1 - (idle_after - idle) / (total_after - total)


def _ticks() -> tuple[int, int]:
    """The idle and the total time of all processors. Waiting for I/O counts as idle."""
    ticks = [int(field) for field in Path("/proc/stat").read_text().split()[1:9]]
    return ticks[3] + ticks[4], sum(ticks)


def _written(cluster: Cluster) -> list[int]:
    """The number of committed records in each partition, from its first leader."""

    def count(index: int) -> int:
        return cluster.ask(LAYOUT[index][0], lambda broker: broker.high_watermark(TOPIC, index))

    return [count(index) for index in range(len(LAYOUT))]


def changes(cluster: Cluster, ottla: Path, id: int, offsets: range) -> list[str]:
    """The records among `offsets` of a node's metadata log that are not harmless. Polling could miss a brief change."""
    segments = sorted((cluster.metadata_directory(id) / "__cluster_metadata-0").glob("*.log"))
    argv = [ottla, "dump-log", "--cluster-metadata-decoder", "--files", ",".join(map(str, segments))]
    found = re.finditer(r"^\| offset: (\d+) .*", process.run(argv, PATIENCE_S), re.MULTILINE)
    records = [match[0] for match in found if int(match[1]) in offsets]
    if len(records) != len(offsets):
        raise Failure(f"only {len(records)} of {len(offsets)} new records of the metadata log could be read")
    return [record for record in records if not any(f'"type":"{kind}"' in record for kind in HARMLESS)]
