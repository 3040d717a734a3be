#!/usr/bin/env python3
"""Measures acks=all writes to three nodes at full speed, and the work of the machine for each acknowledged batch.

Each node leads one topic with three replicas, and gets requests with one batch from the `load` beside the binary.
"""

from __future__ import annotations

import argparse
import os
import signal
import sys
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process
from lab.bench import clusters, counters, load
from lab.bench.clusters import KAFKA, SYNCED, UNSYNCED, BenchCluster
from lab.bench.model import CONNECTIONS, IN_FLIGHT, MODEL, Shape, model
from lab.default_cluster import IDS
from lab.process import Failure

WARM_UP_S, JVM_WARM_UP_S = 1.5, 20
COLUMNS = ("MB/s", "CPU s/GB", "p99 ms", "disk bytes per byte of a replica", "flushes", "disk writes", "packets", "wake-ups")
SHAPES = {f"{kib}k-to-{partitions}": Shape(kib << 10, partitions) for kib in (1, 16, 128) for partitions in (6, 99)}


def measure(cluster: BenchCluster, generator: Path, name: str, warm_up: float, seconds: float) -> list[float]:
    """The values of COLUMNS. The last four are for one batch."""
    batch_bytes, partitions = SHAPES[name].batch_bytes, SHAPES[name].partitions // len(IDS)
    for id in IDS:
        cluster.add_topic(f"{name}-{id}", [clusters.led_by(id)] * partitions)
    os.sync()

    def produce(id: int) -> load.Figures:
        line = (f"--server {cluster.places[id].broker} --topic {name}-{id} --partitions {partitions} --batch {batch_bytes} --acks all "
                f"--connections {CONNECTIONS} --in-flight {IN_FLIGHT}")
        return load.run(generator, line, warm_up, seconds)

    with ThreadPoolExecutor() as pool:
        results = pool.map(produce, IDS)
        time.sleep(warm_up)
        before = counters.read(cluster.pids, cluster.home)
        time.sleep(seconds)
        used = counters.read(cluster.pids, cluster.home).since(before)
        total = load.combined(list(results))
    size, batches = total.megabytes * 1e6 * used.seconds, total.requests * used.seconds
    if not batches:
        raise Failure(f"no batch of {name} was acknowledged")
    return [total.megabytes, used.cpu_seconds / size * 1e9, total.p99, used.disk_bytes_written / size / len(IDS),
            *(it / batches for it in (used.disk_flushes, used.disk_writes, used.packets, used.wake_ups))]


def run_server(server: str, options: argparse.Namespace) -> list[list[float]]:
    if server == MODEL:
        return [[model(SHAPES[name], options.seconds)] for name in options.only]
    generator = options.ottla.with_name("load")
    with clusters.started(server, options.ottla, options.set) as cluster:
        if server == KAFKA:
            measure(cluster, generator, "16k-to-99", JVM_WARM_UP_S, 1)
        return [measure(cluster, generator, name, WARM_UP_S, options.seconds) for name in options.only]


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
