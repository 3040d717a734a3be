#!/usr/bin/env python3
"""Delays each append of a follower with strace, and measures whether throughput grows with its fetchers and log directories."""

from __future__ import annotations

import argparse
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab.bench import clusters, command, delays, load
from lab.bench.clusters import KAFKA, UNSYNCED, BenchCluster
from lab.bench.report import NAMES, number, row

PARTITIONS, JVM_WARM_UP_S = 16, 15
# Node 1 leads. The other two each follow one topic: their ids by their numbers of log directories.
FOLLOWERS = {1: 2, 4: 3}
# `num.replica.fetchers`, which is at first not set, and the log directories.
CASES = {f"{fetchers or 'default'}x{directories}": (fetchers, directories) for fetchers in (None, 1, 4) for directories in FOLLOWERS}


def produce(options: argparse.Namespace, cluster: BenchCluster, follower: int, seconds: float) -> float:
    line = f"--server {cluster.places[1].broker} --topic to-{follower} --partitions {PARTITIONS} --connections {PARTITIONS} --batch 4096 --acks all"
    return load.run(options.tools / "load", line, 1, seconds).requests


def measure(options: argparse.Namespace, server: str, names: list[str]) -> dict[str, float]:
    """Requests per second. With `min.insync.replicas=2`, a run fails if the follower leaves the ISR."""
    rates = {}
    with clusters.started(server, options.ottla, options.set, (1, *FOLLOWERS)) as cluster:
        for follower in FOLLOWERS.values():
            cluster.add_topic(f"to-{follower}", [[1, follower]] * PARTITIONS)
            if server == KAFKA:
                produce(options, cluster, follower, JVM_WARM_UP_S)
        current = None
        for name in names:
            fetchers, directories = CASES[name]
            if fetchers and fetchers != current:
                delays.resize(cluster.places[1].broker, "num.replica.fetchers", current or 1, fetchers)
                current = fetchers
            follower = FOLLOWERS[directories]
            segments = list(cluster.home.glob(f"data-{follower}*/to-{follower}-*/*.log"))
            with delays.delayed(cluster.pids[follower - 1], delays.WRITES, options.delay_ms, segments):
                rates[name] = produce(options, cluster, follower, options.seconds)
    return rates


def main() -> None:
    parser = command.parser(__doc__)
    parser.add_argument("--only", nargs="+", choices=CASES, default=list(CASES), help="fetchers x directories")
    parser.add_argument("--servers", nargs="+", choices=clusters.SERVERS, default=[UNSYNCED, KAFKA], help="default: unsynced kafka")
    parser.add_argument("--delay-ms", type=int, default=4, help="raise it for a busy machine or an unoptimized build (default %(default)s)")
    parser.add_argument("--seconds", type=int, default=6, help="the duration of a run (default %(default)s)")
    parser.add_argument("--set", nargs="+", default=[], metavar="KEY=VALUE", help="settings of the nodes")
    options = parser.parse_args()
    if options.delay_ms < 1 or options.seconds < 1:
        parser.error("--delay-ms and --seconds must be at least 1")
    print(command.set_up(options, 4), f"Each append of the follower waits {options.delay_ms} ms.\n")
    names = [name for name in CASES if name in options.only]
    print(f"{row(['Requests/s by fetchers x directories', *names])}\n|---|{'---:|' * len(names)}")
    for server in options.servers:
        rates = measure(options, server, names)
        cells = (number(it) + (f" ({it / rates['1x1']:.1f}×)" if rates.get("1x1") else "") for it in rates.values())
        print(row([NAMES[server], *cells]), flush=True)


if __name__ == "__main__":
    command.run(main)
