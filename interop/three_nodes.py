#!/usr/bin/env python3
"""What three nodes that replicate take, and how long they are away: Ottla and Apache Kafka in turn, at default settings.

cost        CPU of all nodes and latencies of a producer with acks=all that sends records of 16 KB at a fixed rate, to six
            partitions with three replicas; `ottla-unsynced` answers when the records are in memory, as Apache Kafka does
failover    how long no record is acknowledged after the leader of its partition was killed, or stopped
partitions  many partitions with three replicas: created, moved by the shutdown of a node, deleted
"""

import argparse
import os
import re
import shutil
import signal
import statistics
import sys
import tempfile
import time
from collections import defaultdict
from pathlib import Path

from lab import process
from lab.apache import Apache, cache_folder
from lab.cluster import Cluster
from lab.streams import CLIENTS, Streams

RECORD_BYTES = 16_000
LATENCIES = re.compile(r"(\S+) ms 99th, (\S+) ms 99\.9th")
# How the leader ends, and whether it is the active controller too.
ENDS = [(end, is_controller) for end in ("kill", "stop") for is_controller in (False, True)]
# A failover takes less, and a client that looks for the new leader too.
FAILOVER_S = 20
# Records that each producer has acknowledged before the leader ends.
WARM_UP_RECORDS = 1000
# Partitions that are created with one request.
MOST_AT_ONCE = 5000
# What a step with many partitions may take.
PATIENCE_S = 600


def main():
    options = parse()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    work = Path(tempfile.mkdtemp(prefix="ottla-three-nodes-", dir=options.dir))
    figures = defaultdict(list)
    try:
        for number in range(options.rounds):
            for what in options.only.split(","):
                for server in ("ottla", "ottla-unsynced", "apache"):
                    if server == "ottla-unsynced" and what != "cost":
                        continue
                    bench = Bench(Apache(cache_folder()), options, work / f"{number}-{what}-{server}", server)
                    for figure, value in getattr(bench, what)():
                        figures[what, figure, server].append(value)
                        print(what, figure, server, f"{value:.2f}", sep="\t", flush=True)
    finally:
        process.end_all()
        shutil.rmtree(work)
    print("\nwhat\tfigure\tserver\tmedian\tmax")
    for what, found in sorted(figures.items()):
        print(*what, f"{statistics.median(found):.2f}", f"{max(found):.2f}", sep="\t")


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ottla", type=Path, required=True, metavar="BINARY", help="of a release build")
    parser.add_argument("--only", default="cost,failover,partitions", help="what to measure, separated by commas")
    parser.add_argument("--rounds", type=int, default=3, metavar="N", help="each with both servers (default 3)")
    parser.add_argument("--seconds", type=int, default=30, help="of each load (default 30)")
    parser.add_argument("--rate", type=int, default=1000, metavar="N", help="records a second (default 1000)")
    parser.add_argument("--partitions", type=int, default=10_000, metavar="N", help="default 10,000")
    parser.add_argument("--dir", type=Path, help="where the data fit (default: for temporary files)")
    return parser.parse_args()


class Bench:
    """One server's turn. Each method yields names of figures and their values."""

    def __init__(self, apache, options, work, server):
        self._apache, self._options, self._work = apache, options, work
        members = [(server.split("-")[0], "broker,controller")] * 3
        settings = ["ottla.acks.all.sync=false"] if server == "ottla-unsynced" else []
        # A deletion is measured until the directories are gone.
        settings.append("ottla.deleted.topic.retention.ms=0")
        self._cluster = Cluster(apache, options.ottla.resolve(), work, members, replicas=3, settings=settings)

    def cost(self):
        with self._cluster as cluster:
            cluster.create("t", replicas=3)
            # The first one has the JVMs compile what is hot.
            self._load()
            started, before = time.monotonic(), self._cpu()
            printed = self._load()
            used, took = self._cpu() - before, time.monotonic() - started
            gigabytes = self._options.rate * self._options.seconds * RECORD_BYTES / 1e9
            yield "CPU s/GB", used / gigabytes
            yield "processors busy", used / took
            yield "memory MB", self._memory()
            for name, value in zip(("p99 ms", "p99.9 ms"), LATENCIES.findall(printed)[-1]):
                yield name, float(value)

    def _load(self):
        rate = self._options.rate
        count = str(rate * self._options.seconds)
        argv = ["--topic", "t", "--num-records", count, "--record-size", str(RECORD_BYTES), "--throughput", str(rate)]
        # The producer is a JVM, and slow at first. The latencies of the other records are printed last.
        argv += ["--warmup-records", str(int(count) // 4)]
        props = [f"bootstrap.servers={','.join(self._cluster.brokers)}", "acks=all"]
        return process.run(self._apache.tool("kafka-producer-perf-test", *argv, "--producer-props", *props), 300)

    def failover(self):
        with self._cluster as cluster:
            for number, (end, is_controller) in enumerate(ENDS):
                controller = process.wait_until(lambda: max(cluster.leader(), 0), 30, "a controller is active")
                # The first replica leads.
                replicas = sorted(cluster.nodes, key=lambda id: (id == controller) != is_controller)
                topic, leader = f"t-{number}", cluster.nodes[replicas[0]]
                cluster.tool("kafka-topics", "--create", "--topic", topic, "--replica-assignment", ":".join(map(str, replicas)))
                streams = Streams(self._apache, cluster.brokers, topic, 1, self._work)
                producers = {client: streams.send(client) for client in CLIENTS}
                at_work = lambda: all(notes.count("acknowledged") >= WARM_UP_RECORDS for notes in producers.values())
                process.wait_until(at_work, 60, "both producers are at work")
                ended_at = time.monotonic_ns()
                getattr(leader, end)()
                time.sleep(FAILOVER_S)
                for client, notes in producers.items():
                    acked = [ended_at, *(when for when, *_ in notes.all("acknowledged") if when > ended_at)]
                    gap = max(later - earlier for earlier, later in zip(acked, [*acked[1:], time.monotonic_ns()]))
                    who = "leader and controller" if is_controller else "leader"
                    yield f"{end} of the {who}: s without an answer to {client}", gap / 1e9
                    streams.end(notes)
                leader.start()
                cluster.wait_in_sync(topic)

    def partitions(self):
        with self._cluster as cluster:
            first, *others = everybody = list(cluster.nodes.values())
            in_sync = lambda: cluster.wait_in_sync("many", PATIENCE_S)
            tool = lambda *args: cluster.tool("kafka-topics", "--topic", "many", *args, timeout_s=PATIENCE_S)
            yield from self._step("create", everybody, lambda: self._create_many(tool), in_sync)
            yield "memory MB", self._memory()
            yield from self._step("stop a node, CPU of the others", others, lambda: first.stop(PATIENCE_S))
            yield from self._step("start it, CPU of the others", others, lambda: first.start(PATIENCE_S), in_sync)
            yield from self._step("delete", everybody, lambda: tool("--delete"), self._wait_until_gone)

    def _create_many(self, tool):
        """A controller refuses to create 10,000 partitions at once."""
        wanted = self._options.partitions
        count = min(wanted, MOST_AT_ONCE)
        tool("--create", "--partitions", str(count), "--replication-factor", "3")
        while count < wanted:
            count = min(wanted, count + MOST_AT_ONCE)
            tool("--alter", "--partitions", str(count))

    def _step(self, name, nodes, *parts):
        started, before = time.monotonic(), self._cpu(nodes)
        for part in parts:
            part()
        yield f"{name}: s", time.monotonic() - started
        yield f"{name}: CPU s", self._cpu(nodes) - before

    def _wait_until_gone(self):
        """Until no node has a directory of the topic but those that wait to be removed."""
        folders = [node.data for node in self._cluster.nodes.values()]
        left = lambda: any(re.fullmatch(r"many-\d+", name) for folder in folders for name in os.listdir(folder))
        process.wait_until(lambda: not left(), PATIENCE_S, "the topic is gone")

    def _cpu(self, nodes=None):
        """Seconds of CPU that these nodes have taken, or all."""
        ticks = 0
        for node in nodes or self._cluster.nodes.values():
            fields = Path(f"/proc/{node.pid}/stat").read_text().rpartition(") ")[2].split()
            ticks += int(fields[11]) + int(fields[12])
        return ticks / os.sysconf("SC_CLK_TCK")

    def _memory(self):
        """Megabytes that all nodes have resident."""
        statuses = (Path(f"/proc/{node.pid}/status").read_text() for node in self._cluster.nodes.values())
        return sum(int(re.search(r"VmRSS:\s+(\d+)", status)[1]) for status in statuses) * 1024 / 1e6


if __name__ == "__main__":
    main()
