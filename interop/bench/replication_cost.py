#!/usr/bin/env python3
"""Measures acks=all writes to three nodes at full speed, and the work of the machine for each acknowledged batch.

Each node leads one topic with three replicas, and gets requests with one batch from the `load` beside the binary.
"""

from __future__ import annotations

import argparse
import mmap
import os
import re
import signal
import sys
import tempfile
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from statistics import median
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process
from lab.bench import clusters, counters
from lab.bench.clusters import KAFKA, SYNCED, UNSYNCED, BenchCluster
from lab.default_cluster import IDS
from lab.process import Failure

MODEL = "model"
# For each leader. The requests in flight on a connection are those of the Java producer.
CONNECTIONS, IN_FLIGHT = 4, 5
WARM_UP_S, JVM_WARM_UP_S = 1.5, 20
JOURNAL_BYTES = 64 << 20
COLUMNS = ("MB/s", "CPU s/GB", "p99 ms", "disk bytes per byte of a replica", "flushes", "disk writes", "packets", "wake-ups")


class Shape(NamedTuple):
    batch_bytes: int
    partitions: int


SHAPES = {f"{kib}k-to-{partitions}": Shape(kib << 10, partitions) for kib in (1, 16, 128) for partitions in (6, 99)}


def measure(cluster: BenchCluster, load: Path, name: str, warm_up: float, seconds: float) -> list[float]:
    """The values of COLUMNS. The last four are for one batch."""
    batch_bytes, partitions = SHAPES[name].batch_bytes, SHAPES[name].partitions // len(IDS)
    for id in IDS:
        cluster.add_topic(f"{name}-{id}", [clusters.led_by(id)] * partitions)
    os.sync()

    def produce(id: int) -> list[float]:
        line = (f"--server {cluster.places[id].broker} --topic {name}-{id} --partitions {partitions} --batch {batch_bytes} --acks all "
                f"--connections {CONNECTIONS} --in-flight {IN_FLIGHT} --warm-up {warm_up} --seconds {seconds} --limit-mib 1000000")
        output = process.run([load, *line.split()], warm_up + seconds + 120)
        return [float(it) for it in re.findall(r"([\d.]+) MB/s, (\d+) requests/s.*? p99 ([\d.]+)", output, re.DOTALL)[0]]

    with ThreadPoolExecutor() as pool:
        results = pool.map(produce, IDS)
        time.sleep(warm_up)
        before = counters.read(cluster.pids, cluster.home)
        time.sleep(seconds)
        used = counters.read(cluster.pids, cluster.home).since(before)
        rates, requests, latencies = zip(*results)
    size, batches = sum(rates) * 1e6 * used.seconds, sum(requests) * used.seconds
    if not batches:
        raise Failure(f"no batch of {name} was acknowledged")
    return [sum(rates), used.cpu_seconds / size * 1e9, max(latencies), used.disk_bytes_written / size / len(IDS),
            *(it / batches for it in (used.disk_flushes, used.disk_writes, used.packets, used.wake_ups))]


def write_replica(shape: Shape, has_journal: bool, seconds: float) -> float:
    """The MB/s of the file operations of one node, which appends all batches in flight and then makes them durable."""
    batch, count = os.urandom(shape.batch_bytes), len(IDS) * CONNECTIONS * IN_FLIGHT
    with tempfile.TemporaryDirectory(prefix="ottla-bench-") as home, ExitStack() as files:
        logs = [files.enter_context(open(f"{home}/{index}", "wb", buffering=0)) for index in range(shape.partitions)]
        Path(home, "journal").write_bytes(bytes(JOURNAL_BYTES))
        journal = os.open(f"{home}/journal", os.O_WRONLY | os.O_DIRECT | os.O_DSYNC)
        files.callback(os.close, journal)
        os.fsync(journal)
        commit = files.enter_context(mmap.mmap(-1, count * len(batch)))
        commit.write(batch * count)
        start, commits, per_half = time.monotonic(), 0, JOURNAL_BYTES // 2 // len(commit)
        while time.monotonic() < start + seconds:
            changed = [logs[(commits * count + number) % len(logs)] for number in range(count)]
            for log in changed:
                log.write(batch)
            commits += 1
            if has_journal:
                os.pwrite(journal, commit, commits % (2 * per_half) * len(commit))
                changed = [] if commits % per_half else logs
            for log in set(changed):
                os.fdatasync(log.fileno())
        return commits * len(commit) / (time.monotonic() - start) / 1e6


def model(shape: Shape, seconds: float) -> float:
    """The MB/s of three nodes without a network, by the faster of a journal and a sync of each log."""
    rates = []
    for has_journal in (True, False):
        with ThreadPoolExecutor() as pool:
            replicas = [pool.submit(write_replica, shape, has_journal, seconds / 2) for _ in IDS]
        rates.append(sum(it.result() for it in replicas) / len(IDS))
        os.sync()
    return max(rates)


def run_server(server: str, options: argparse.Namespace) -> list[list[float]]:
    if server == MODEL:
        return [[model(SHAPES[name], options.seconds)] for name in options.only]
    load = options.ottla.with_name("load")
    with clusters.started(server, options.ottla, options.set) as cluster:
        if server == KAFKA:
            measure(cluster, load, "16k-to-99", JVM_WARM_UP_S, 1)
        return [measure(cluster, load, name, WARM_UP_S, options.seconds) for name in options.only]


def row(cells: Sequence[str]) -> str:
    return f"| {' | '.join(cells)} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", type=Path, required=True, help="a release build, with `load` in the same directory")
    parser.add_argument("--servers", nargs="+", choices=(*clusters.SERVERS, MODEL), default=[SYNCED, UNSYNCED, MODEL])
    parser.add_argument("--only", nargs="+", choices=SHAPES, default=list(SHAPES), help="the size of a batch, and the partitions")
    parser.add_argument("--seconds", type=float, default=5)
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--set", nargs="+", default=[], metavar="KEY=VALUE", help="settings of the nodes")
    options = parser.parse_args()
    if options.seconds < 1 or options.rounds < 1:
        parser.error("the least values are --seconds 1 and --rounds 1")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        rounds = [{server: run_server(server, options) for server in options.servers} for _ in range(options.rounds)]
    except (Failure, process.Skipped) as failure:
        sys.exit(f"replication_cost.py: {failure}")
    finally:
        process.end_all()
    print(row(["load", "server", *COLUMNS]))
    for index, name in enumerate(options.only):
        for server in options.servers:
            print(row([name, server, *(f"{median(column):.3g}" for column in zip(*(it[server][index] for it in rounds)))]))


if __name__ == "__main__":
    main()
