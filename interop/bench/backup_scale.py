#!/usr/bin/env python3
"""Measures the plan of a restore in a growing bucket, and the objects that quiet partitions leave. A MB is 10^6 bytes.

The bucket is a directory. It needs Linux.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process
from lab.apache import Apache, cache_folder
from lab.process import Failure
from lab.tiering.admin import LATEST_TIERED, Admin
from lab.tiering.cluster import OTTLA, Cluster, wait
from recordings.wire import batch

SEGMENTS_PER_TOPIC, PARTITIONS_PER_TOPIC, RUNS = 20, 10, 5
ROUNDS_PER_DAY = 24 * 3600 // 30
# One upload a day, of a segment, its indexes and its manifest.
SEGMENT_OBJECTS_PER_YEAR = 365 * 3
# With a retention of a year: all of the last 15 minutes, then one an hour, a day and a week.
KEPT_POINTS = 30 + 48 + (60 - 2) + (365 - 60) // 7


class Site:
    """One node with the default settings of the backup."""

    def __init__(self, cluster: Cluster, bucket: Path) -> None:
        self.cluster, self._bucket = cluster, bucket

    def objects(self) -> set[Path]:
        return {Path(folder, name) for folder, _, names in os.walk(self._bucket) for name in names}

    def await_backup(self) -> None:
        """Waits for a restore point that begins after now."""
        now = time.time() * 1000
        roots = "ottla/backup/*/*/states/*"
        wait(lambda: any(it.name.isdigit() and int(it.name) > now for it in self._bucket.glob(roots)), "a backup is written")

    def append(self, partitions: list[tuple[str, int]], size: int) -> None:
        with closing(Admin(self.cluster.bootstrap, 60)) as admin:
            for topic, index in partitions:
                admin.append(topic, index, batch(bytes(size)))

    def add_uploaded_topics(self, numbers: range) -> None:
        """Each batch fills a segment."""
        topics = [f"topic-{number}" for number in numbers]
        for topic in topics:
            self.cluster.create(topic, [[1]], {"internal.segment.bytes": "1024", "local.retention.ms": "-2"})
            self.append([(topic, 0)] * (SEGMENTS_PER_TOPIC + 1), 600)
        wait(lambda: all(self.cluster.offset(it, 0, LATEST_TIERED) >= SEGMENTS_PER_TOPIC - 1 for it in topics), "all is uploaded")
        self.await_backup()

    def plan(self) -> tuple[float, float]:
        """The CPU seconds and the peak memory of the plan for one topic."""
        argv = [str(self.cluster.ottla), "restore", "--bootstrap-server", self.cluster.bootstrap, "--bucket", self._bucket.as_uri(),
                "--topic", "topic-0", "--as", "copy"]
        _, status, usage = os.wait4(subprocess.Popen(argv, stdout=subprocess.DEVNULL).pid, 0)
        if status != 0:
            raise Failure(f"{process.describe(argv)} has failed")
        return usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6


@contextmanager
def started(ottla: Path) -> Iterator[Site]:
    with tempfile.TemporaryDirectory() as work:
        bucket = Path(work, "bucket")
        bucket.mkdir()
        settings = [f"ottla.tiering.url={bucket.as_uri()}", "ottla.backup.enable=true", "log.index.size.max.bytes=4096"]
        with Cluster(Apache(cache_folder()), ottla, Path(work), [OTTLA], settings).started() as cluster:
            yield Site(cluster, bucket)


def measure_plan(ottla: Path, topics: int) -> None:
    with started(ottla) as site:
        for numbers in (range(topics), range(topics, 10 * topics)):
            site.add_uploaded_topics(numbers)
            seconds, megabytes = (median(column) for column in zip(*(site.plan() for _ in range(RUNS))))
            print(f"{numbers.stop} topics, {len(site.objects())} objects: the plan for one topic takes {seconds * 1000:.0f} ms of CPU "
                  f"and {megabytes:.1f} MB.", flush=True)


def measure_quiet(ottla: Path, count: int) -> None:
    """Every partition gets a small record in every round, which is the worst case."""
    with started(ottla) as site:
        topics = [f"topic-{number}" for number in range(count // PARTITIONS_PER_TOPIC)]
        for topic in topics:
            site.cluster.create(topic, [[1]] * PARTITIONS_PER_TOPIC, {"local.retention.ms": "-2"})
        partitions = [(topic, index) for topic in topics for index in range(PARTITIONS_PER_TOPIC)]
        site.await_backup()
        for _ in range(2):
            before = site.objects()
            site.append(partitions, 100)
            site.await_backup()
        added = site.objects() - before
        if uploads := [it for it in site.objects() if it.suffix == ".log"]:
            raise Failure(f"{len(uploads)} segments of quiet partitions were uploaded within minutes")
        per_round = len(added) * 1000 / len(partitions)
        year = SEGMENT_OBJECTS_PER_YEAR * 1000 + KEPT_POINTS * per_round
        print(f"A round of {len(partitions)} quiet partitions writes {len(added)} objects. For 1,000 partitions, that gives "
              f"{per_round * ROUNDS_PER_DAY / 1e6:.1f} million writes a day, and {year / 1e6:.2f} million objects after a year.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", type=Path, required=True, metavar="BINARY")
    parser.add_argument("--topics", type=int, default=10, help="the topics in the smaller bucket (default 10)")
    parser.add_argument("--partitions", type=int, default=1000, help="the quiet partitions (default 1,000)")
    options = parser.parse_args()
    if options.topics < 1 or options.partitions < PARTITIONS_PER_TOPIC:
        parser.error(f"it needs at least one topic and {PARTITIONS_PER_TOPIC} partitions")
    try:
        measure_plan(options.ottla.resolve(), options.topics)
        measure_quiet(options.ottla.resolve(), options.partitions)
    except Failure as failure:
        sys.exit(f"error: {failure}")
    finally:
        process.end_all()


if __name__ == "__main__":
    main()
