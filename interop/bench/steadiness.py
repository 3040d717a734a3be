#!/usr/bin/env python3
"""Measures Ottla's wake-ups, and the latency of synced writes after a start and beside a bulk load. A round takes about a minute."""

from __future__ import annotations

import argparse
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab.bench import command, disk, headline, load, servers, threads
from lab.bench.clusters import SYNCED, led_by
from lab.bench.report import row, spread
from lab.bench.servers import Running
from lab.default_cluster import IDS

MODERATE = headline.LOADS["three-low"]
SMALL = "--topic small --partitions 4 --batch 4096 --acks all --connections 4 --rate 500"
BULK = f"--topic bulk --partitions 4 --batch 131072 {headline.FULL}"
FIRST_S, SETTLE_S, FUTEX_S = 3, 3, 2
# Threads with less than this share of the wake-ups and of the CPU time count only in the total.
SHOWN_SHARE = 0.02

# The figures of one run, by row and column.
Table = dict[str, dict[str, float]]


def produce(options: argparse.Namespace, lines: list[str], seconds: float) -> load.Figures:
    with ThreadPoolExecutor() as pool:
        return load.combined(list(pool.map(lambda line: load.run(options.tools / "load", line, 0, seconds), lines)))


def by_thread(activity: dict[str, threads.Activity], divisor: float) -> Table:
    whole = threads.total(activity.values())
    shown = [(name, it) for name, it in activity.items() if any(own > SHOWN_SHARE * every for own, every in zip(it, whole))]
    return {name: {"Wake-ups": it.wake_ups / divisor, "Time slices": it.time_slices / divisor, "CPU µs": it.cpu_us / divisor}
            for name, it in [("All threads", whole), *sorted(shown, key=lambda it: -it[1].wake_ups)]}


def latencies(figures: load.Figures, bare_write: float) -> dict[str, float]:
    return {"Requests/s": figures.requests, "p50 ms": figures.p50, "p99 ms": figures.p99, "p99.9 ms": figures.p999, "Slowest bare write, ms": bare_write}


def idle(options: argparse.Namespace) -> Table:
    with servers.started(SYNCED, 3, options.ottla, options.set) as running:
        headline.prepare(running, MODERATE)
        time.sleep(SETTLE_S)
        return by_thread(threads.per_second(running.pids, options.seconds), 1)


def wake_ups(options: argparse.Namespace) -> Table:
    with servers.started(SYNCED, 3, options.ottla, options.set) as running, ThreadPoolExecutor() as pool:
        producing = pool.submit(produce, options, headline.prepare(running, MODERATE), SETTLE_S + options.seconds + FUTEX_S + 1)
        time.sleep(SETTLE_S)
        activity = threads.per_second(running.pids, options.seconds)
        futex_calls = threads.futex_calls_per_second(running.pids, FUTEX_S)
        rate = producing.result().requests
    table = by_thread(activity, rate)
    table["All threads"] |= {"Requests/s": rate} | ({} if futex_calls is None else {"`futex` calls": futex_calls / rate})
    return table


def unwritten_topic(running: Running, leader: int) -> str:
    """Creates a topic, and returns the options of its load. Unlike `headline.prepare`, it does not write or sync before the measurement."""
    assert running.cluster
    topic = f"first-{leader}"
    running.cluster.ask(leader, lambda broker: broker.create_topic(topic, [led_by(leader)] * MODERATE.partitions, {}))
    return f"--server {running.addresses[leader - 1]} --topic {topic} --partitions {MODERATE.partitions} {MODERATE.options}"


def start(options: argparse.Namespace) -> Table:
    with servers.started(SYNCED, 3, options.ottla, options.set) as running:
        lines = [unwritten_topic(running, id) for id in IDS]
        return {f"The {name} {seconds} s": latencies(*disk.watched(partial(produce, options, lines, seconds)))
                for name, seconds in (("first", FIRST_S), ("next", options.seconds))}


def bulk(options: argparse.Namespace) -> Table:
    def run(running: Running, line: str, warm_up: float, seconds: float = options.seconds) -> load.Figures:
        return load.run(options.tools / "load", f"--server {running.addresses[0]} {line}", warm_up, seconds)

    with servers.started(SYNCED, 1, options.ottla, options.set) as running, ThreadPoolExecutor() as pool:
        table = {"Synced writes alone": latencies(*disk.watched(lambda: run(running, SMALL, SETTLE_S, FIRST_S), SETTLE_S))}
        beside = pool.submit(run, running, BULK, 1)
        table["Both"] = latencies(*disk.watched(lambda: run(running, SMALL, 1), 1)) | {"Bulk MB/s": beside.result().megabytes}
    os.sync()
    with servers.started(SYNCED, 1, options.ottla, options.set) as running:
        alone = run(running, BULK, 1).megabytes
        ended = time.monotonic()
        os.sync()
        written = alone * (1 + options.seconds) / (1 + options.seconds + time.monotonic() - ended)
    table["Both"]["% of the bulk load alone"] = 100 * table["Both"]["Bulk MB/s"] / alone
    return table | {"Bulk load alone": {"Bulk MB/s": alone}, "Bulk load alone, with a final sync": {"Bulk MB/s": written}}


PARTS = {
    "idle": ("Three idle nodes, per second", idle),
    "wake-ups": ("Three nodes, synced, 16 KiB at 300/s, per request", wake_ups),
    "start": ("Three new nodes, synced, 16 KiB at 300/s", start),
    "bulk": ("One node, 4 KiB synced at 500/s, and 128 KiB with acks=1 at full speed", bulk),
}


def show(title: str, runs: list[Table]) -> None:
    columns = list(dict.fromkeys(column for table in runs for cells in table.values() for column in cells))
    print(f"\n{row([title, *columns])}\n|---|{'---:|' * len(columns)}")
    for name in dict.fromkeys(name for table in runs for name in table):
        values = ([table[name][column] for table in runs if column in table.get(name, {})] for column in columns)
        print(row([name, *(spread(it) if it else "" for it in values)]), flush=True)


def main() -> None:
    parser = command.parser(__doc__)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--rounds", type=int, default=1, help="with several, a cell has their median and range (default %(default)s)")
    parser.add_argument("--seconds", type=int, default=8, help="the duration of a run (default %(default)s)")
    parser.add_argument("--set", nargs="+", default=[], metavar="KEY=VALUE", help="settings of the nodes")
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds < 1:
        parser.error("--rounds and --seconds must be at least 1")
    print(command.set_up(options, 2 * (options.seconds + 1)))
    os.sync()
    for title, measure in (PARTS[name] for name in options.only):
        show(title, [measure(options) for _ in range(options.rounds)])


if __name__ == "__main__":
    command.run(main)
