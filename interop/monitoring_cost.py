#!/usr/bin/env python3
"""Measures what monitoring costs a node: CPU time per request, idle memory, scrapes and the console's topic list."""

from __future__ import annotations

import argparse
import re
import socket
import statistics
import struct
import subprocess
import tempfile
import time
from pathlib import Path

from lab import process, servers
from lab.prometheus import fetch
from lab.timing import cpu_of
from security_cost import server_cpu

REQUESTS = 15_000
PARTITIONS_PER_TOPIC = 10
# The numbers of topics. Each has one group, with an offset in each partition.
SIZES = (100, 1000)
# Longer than /metrics/cluster keeps a collection.
CACHE_S = 3.1


def start(ottla: Path, home: Path) -> tuple[servers.Node, str]:
    """Starts a node, and returns it with the URL of its admin listener."""
    address = f"127.0.0.1:{process.free_port()}"
    node = servers.OttlaNode(ottla, home, [f"ottla.admin.listener={address}"])
    node.start()
    return node, f"http://{address}"


def resident_mb(node: servers.Node) -> float:
    return int(re.findall(r"VmRSS:\s+(\d+)", Path(f"/proc/{node.pid}/status").read_text())[0]) * 1024 / 1e6


def compare_requests(ottla: Path, before: Path, work: Path, rounds: int) -> None:
    (old, _), (new, url) = start(before, work / "before"), start(ottla, work / "after")
    time.sleep(2)
    print(f"Idle resident memory in MB\n{'before':30} {resident_mb(old):6.1f}\n{'after':30} {resident_mb(new):6.1f}")
    for path in ("/metrics", "/metrics/cluster", "/topics"):
        fetch(url + path)
    print(f"{'after scrapes and a page':30} {resident_mb(new):6.1f}")

    nodes = {"before": old, "after": new}
    for node in nodes.values():
        server_cpu(ottla, node, "topics --create --topic load")
    one_by_one = "acks=1 batch.size=1 linger.ms=0 max.in.flight.requests.per.connection=1"
    line = f"producer-perf-test --topic load --num-records {REQUESTS} --record-size 1000 --throughput -1 --command-property {one_by_one}"
    # The order alternates, so that neither node always follows the other's writes.
    orders = [list(nodes)[:: (-1) ** number] for number in range(rounds)]
    runs = [{name: precise_cpu_of_tool(ottla, nodes[name], line) for name in order} for order in orders]
    print("\nServer CPU µs per request with one record of 1 KB, acks=1; ratio to before: median, quartiles")
    for name, node in nodes.items():
        micros = statistics.median(run[name] for run in runs) / REQUESTS * 1e6
        low, median, high = statistics.quantiles([run[name] / run["before"] for run in runs], n=4)
        print(f"{name:30} {micros:6.1f} {median:6.3f} {low:6.3f} {high:6.3f}")
        node.kill()


def precise_cpu(node: servers.Node) -> float:
    """The node's CPU seconds from its clock, since the ticks of `cpu_of` are 3 % of a short run."""
    try:
        # The id that clock_getcpuclockid returns on Linux.
        return time.clock_gettime(~node.pid << 3 | 2)
    except OSError:
        return cpu_of(node.pid)


def precise_cpu_of_tool(ottla: Path, node: servers.Node, line: str) -> float:
    before = precise_cpu(node)
    server_cpu(ottla, node, line)
    return precise_cpu(node) - before


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def array(items: list[bytes]) -> bytes:
    return struct.pack(">i", len(items)) + b"".join(items)


class Filler:
    """Creates topics and groups with raw requests, since a tool for each would take minutes."""

    def __init__(self, node: servers.Node) -> None:
        host, port = node.bootstrap.rsplit(":", 1)
        self._stream = socket.create_connection((host, int(port)), timeout=120).makefile("rwb")

    def _call(self, key: int, version: int, body: bytes) -> bytes:
        request = struct.pack(">hhih", key, version, 1, -1) + body
        self._stream.write(struct.pack(">i", len(request)) + request)
        self._stream.flush()
        return self._stream.read(struct.unpack(">i", self._stream.read(4))[0])

    def create_topics(self, numbers: range) -> None:
        """CreateTopics version 2."""
        topics = [string(f"topic-{it}") + struct.pack(">ihii", PARTITIONS_PER_TOPIC, 1, 0, 0) for it in numbers]
        self._call(19, 2, array(topics) + struct.pack(">i?", 120_000, False))

    def commit(self, number: int) -> bool:
        """OffsetCommit version 2, without a member. FindCoordinator creates the offsets topic."""
        group = string(f"group-{number}")
        self._call(10, 0, group)
        offsets = [struct.pack(">iq", it, 0) + string("") for it in range(PARTITIONS_PER_TOPIC)]
        topics = array([string(f"topic-{number}") + array(offsets)])
        return self._call(8, 2, group + struct.pack(">i", -1) + string("") + struct.pack(">q", -1) + topics).endswith(b"\0\0")

    def fill(self, numbers: range) -> None:
        for first in range(0, len(numbers), 100):
            self.create_topics(numbers[first : first + 100])
        for number in numbers:
            process.wait_until(lambda number=number: self.commit(number), 60, f"a commit of group-{number}")


def cost_of_page(node: servers.Node, url: str) -> tuple[float, float, int]:
    """The node's CPU milliseconds, the elapsed milliseconds and the bytes of one response."""
    cpu, start_time = precise_cpu(node), time.monotonic()
    size = len(fetch(url))
    return (precise_cpu(node) - cpu) * 1000, (time.monotonic() - start_time) * 1000, size


def first_topic_list_ms(ottla: Path, node: servers.Node) -> float:
    """The time of the topic list in a new console. A running one answers from its cache on large clusters."""
    port = process.free_port()
    argv = [ottla, "console", "--bootstrap-server", node.bootstrap, "--listen", f"127.0.0.1:{port}"]
    console = process.start(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    while str(port).encode() not in (line := console.stdout.readline()):
        if not line:
            raise process.Failure("ottla console ended before it listened")
    start_time = time.monotonic()
    fetch(f"http://127.0.0.1:{port}/topics")
    elapsed = time.monotonic() - start_time
    process.end(console)
    return elapsed * 1000


def compare_sizes(ottla: Path, work: Path, sizes: list[int]) -> None:
    node, url = start(ottla, work / "sizes")
    filler = Filler(node)
    print("\nOne request, median of three: server CPU ms, elapsed ms, KB. The CPU time includes the broker's answers.")
    for first, count in zip([0, *sizes], sizes):
        filler.fill(range(first, count))
        time.sleep(CACHE_S)
        lags = fetch(f"{url}/metrics/cluster").count("\nkafka_consumergroup_lag{")
        if lags != count * PARTITIONS_PER_TOPIC:
            raise process.Failure(f"/metrics/cluster has {lags} lags for {count} groups")
        paths = ("/metrics", "/metrics/cluster")
        runs = []
        for _ in range(3):
            time.sleep(CACHE_S)
            runs.append({path: cost_of_page(node, url + path) for path in paths})
        print(f"{count * PARTITIONS_PER_TOPIC:,} partitions, {count:,} groups; {resident_mb(node):.0f} MB resident")
        for path in paths:
            cpu, elapsed, size = (statistics.median(values) for values in zip(*(run[path] for run in runs)))
            print(f"  {path:28} {cpu:6.1f} {elapsed:6.1f} {size / 1000:8.0f}")
        topic_list = statistics.median(first_topic_list_ms(ottla, node) for _ in range(3))
        print(f"  {'/topics, uncached':28} {'':6} {topic_list:6.1f}")
    node.kill()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", type=Path, required=True, help="a release build")
    parser.add_argument("--before", type=Path, help="a build without metrics; by default the same")
    parser.add_argument("--rounds", type=int, default=16, help="runs of each build, at least 2 (default 16)")
    parser.add_argument("--topics", type=int, nargs="+", default=SIZES, help="ascending numbers of topics and groups")
    options = parser.parse_args()
    if options.rounds < 2:
        parser.error("--rounds must be at least 2")
    with tempfile.TemporaryDirectory(prefix="ottla-monitoring-cost-") as work:
        try:
            compare_requests(options.ottla, options.before or options.ottla, Path(work), options.rounds)
            compare_sizes(options.ottla, Path(work), sorted(options.topics))
        finally:
            process.end_all()


if __name__ == "__main__":
    main()
