#!/usr/bin/env python3
"""Runs one node at half of its maximum rate while retention, compaction and uploads work, and prints latency and memory over time.

All writes have acks=all, and are synced. The latencies are those of the largest topic, whose producers reconnect each minute.
"""

from __future__ import annotations

import argparse
import os
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process
from lab.bench import command, counters, disk, headline, load, servers
from lab.bench.clusters import SYNCED
from lab.bench.report import number, row, spread
from lab.bench.servers import Running
from lab.process import Failure
from lab.tiering.admin import EARLIEST, EARLIEST_LOCAL, Admin

MIB, BATCH_BYTES, RECORD_BYTES, KEYS, PARTITIONS = 1 << 20, 16 << 10, 1000, 50_000, 4
# Each topic's share of the bytes, and its settings.
TOPICS = {
    "retained": (0.8, {"retention.bytes": str(512 * MIB)}),
    "tiered": (0.15, {"remote.storage.enable": "true", "segment.bytes": str(64 * MIB), "local.retention.bytes": str(64 * MIB),
                      "retention.bytes": str(512 * MIB)}),
    "compacted": (0.05, {"cleanup.policy": "compact", "segment.bytes": str(32 * MIB)}),
}
COLUMNS = ("MB/s", "p50 ms", "p99 ms", "p99.9 ms", "Slowest bare write, ms", "Resident MB", "Open files", "GB on disk")
PERIODS = 6


def bytes_in(directory: Path, pattern: str) -> int:
    total = 0
    for path in directory.glob(pattern):
        with suppress(FileNotFoundError):
            total += path.stat().st_size
    return total


class LongRun:
    def __init__(self, options: argparse.Namespace, running: Running, bytes_per_second: float) -> None:
        self._options, self._running, self._rate = options, running, bytes_per_second
        with closing(Admin(running.addresses[0], 60)) as admin:
            for topic, (_, settings) in TOPICS.items():
                admin.create_topic(topic, [[1]] * PARTITIONS, settings)
        records = round(bytes_per_second * TOPICS["compacted"][0] / RECORD_BYTES)
        keyed = f"--throughput {records} --record-size {RECORD_BYTES} --key-distribution random --record-key-range {KEYS}"
        self._client_log = running.home / "clients.log"
        self._clients = [self._client(f"producer-perf-test --topic compacted {keyed}"),
                         self._client("consumer-perf-test --topic compacted --timeout 60000")]

    def minute(self) -> list[float]:
        """The values of COLUMNS."""
        with ThreadPoolExecutor() as pool:
            before = self._keyed_bytes()
            (retained, tiered), slowest = disk.watched(lambda: list(pool.map(self._produce, ("retained", "tiered"))))
        if any(it.poll() is not None for it in self._clients):
            raise Failure(f"a client of the compacted topic has ended{process.last_lines(self._client_log.read_bytes())}")
        rate, pids = retained.megabytes + tiered.megabytes + (self._keyed_bytes() - before) / 60e6, self._running.pids
        return [rate, retained.p50, retained.p99, retained.p999, slowest, counters.resident_megabytes(pids),
                len(os.listdir(f"/proc/{pids[0]}/fd")), bytes_in(self._running.home, "data-1/*/*.log*") / 1e9]

    def check_maintenance(self) -> None:
        with closing(Admin(self._running.addresses[0], 60)) as admin:
            done = {"retention": admin.list_offset("retained", 0, EARLIEST).offset > 0,
                    "uploads": admin.list_offset("tiered", 0, EARLIEST_LOCAL).offset > admin.list_offset("tiered", 0, EARLIEST).offset,
                    "compaction": bytes_in(self._running.home, "data-1/compacted-*/*.log") < self._keyed_bytes() * 0.9}
        if missing := [name for name, has_run in done.items() if not has_run]:
            raise Failure(f"the logs show no effect of {' and '.join(missing)}. The run may be too short for this machine's rate")

    def close(self) -> None:
        for client in self._clients:
            process.end(client, signal.SIGKILL)

    def _client(self, line: str) -> subprocess.Popen[bytes]:
        arguments = f"{line} --num-records {1 << 40} --bootstrap-server {self._running.addresses[0]}"
        with self._client_log.open("ab") as log:
            return process.start([self._options.ottla, *arguments.split()], stdout=subprocess.DEVNULL, stderr=log)

    def _produce(self, topic: str) -> load.Figures:
        line = (f"--server {self._running.addresses[0]} --topic {topic} --partitions {PARTITIONS} --connections {PARTITIONS} "
                f"--batch {BATCH_BYTES} --acks all --rate {round(self._rate * TOPICS[topic][0] / BATCH_BYTES)}")
        return load.run(self._options.tools / "load", line, 0, 60)

    def _keyed_bytes(self) -> int:
        with closing(Admin(self._running.addresses[0], 60)) as admin:
            return sum(admin.high_watermark("compacted", it) for it in range(PARTITIONS)) * RECORD_BYTES


def print_periods(minutes: list[list[float]]) -> None:
    """Latencies have the median and the range of a period's minutes. The other columns have the median or the maximum."""
    print(row(["Minutes", *COLUMNS]), "|---|" + "---:|" * len(COLUMNS), sep="\n")
    length = max(1, len(minutes) // PERIODS)
    for start in range(0, len(minutes), length):
        rates, p50, p99, p999, *levels = ([*it] for it in zip(*minutes[start:start + length]))
        print(row([f"{start} to {start + len(rates)}", number(median(rates)), *map(spread, (p50, p99, p999)), *(number(max(it)) for it in levels)]))


def main() -> None:
    parser = command.parser(__doc__)
    parser.add_argument("--minutes", type=int, default=30, help="default %(default)s")
    parser.add_argument("--bucket-dir", type=Path, help="a directory for about 3 GB of uploads, on another disk if possible (default: --dir)")
    options = parser.parse_args()
    if options.minutes < 1:
        parser.error("--minutes must be at least 1")
    if options.bucket_dir and not options.bucket_dir.is_dir():
        parser.error(f"--bucket-dir {options.bucket_dir} is not a directory")
    print(command.set_up(options, 20), f"The logs are in {options.dir}, and the bucket is in {options.bucket_dir or options.dir}.")
    with tempfile.TemporaryDirectory(prefix="ottla-bench-", dir=options.bucket_dir) as bucket:
        shape = headline.LOADS["all-16k"]
        with servers.started(SYNCED, 1, options.ottla) as running:
            maximum = headline.measure(options.tools / "load", shape, headline.prepare(running, shape), 10).megabytes
        print(f"The maximum without maintenance is {maximum:.0f} MB/s.\n", flush=True)
        # The default delays would need six minutes' worth of disk space.
        settings = [f"ottla.tiering.url={Path(bucket).resolve().as_uri()}", "log.retention.check.interval.ms=15000", "log.segment.delete.delay.ms=5000"]
        minutes = []
        os.sync()
        with servers.started(SYNCED, 1, options.ottla, settings) as running, closing(LongRun(options, running, maximum * 1e6 / 2)) as run:
            for minute in range(1, options.minutes + 1):
                minutes.append(run.minute())
                print(f"Minute {minute}:", "; ".join(f"{name} {number(it)}" for name, it in zip(COLUMNS, minutes[-1])), file=sys.stderr)
            print_periods(minutes)
            run.check_maintenance()


if __name__ == "__main__":
    command.run(main)
