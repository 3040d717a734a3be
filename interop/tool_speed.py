#!/usr/bin/env python3
"""Compares the speed of Ottla's command-line tools with Apache Kafka's, against one Ottla node."""

import argparse
import statistics
import tempfile
from pathlib import Path

from lab import process, servers
from lab.apache import TOOLS, cache_folder
from lab.bench.clusters import ShippedApache
from lab.timing import Cost, cost_of

CLASSES = TOOLS | {"kafka-consumer-perf-test": "org.apache.kafka.tools.ConsumerPerformance"}
DESCRIBES = ["topics --describe", "consumer-groups --describe --all-groups", "configs --describe --entity-type topics"]
RECORD_BYTES = 1000
SMALL_RECORDS = 1000


class Tools:
    def __init__(self, ottla: Path, bootstrap: str, rounds: int) -> None:
        self.ottla, self.bootstrap, self.rounds = ottla, bootstrap, rounds
        self.apache = ShippedApache(cache_folder())

    def ours(self, line: str) -> Cost:
        return cost_of([str(self.ottla), *line.split(), "--bootstrap-server", self.bootstrap])

    def apaches(self, line: str) -> Cost:
        name, *arguments = line.split()
        return cost_of(self.apache.shipped_tool(CLASSES[f"kafka-{name}"], *arguments, "--bootstrap-server", self.bootstrap))

    def medians(self, line: str, field: str) -> tuple[float, float]:
        """The median of one field of the cost, for our tool and for Apache's."""
        runs = [(self.ours(line), self.apaches(line)) for _ in range(self.rounds)]
        ours, apaches = (statistics.median(getattr(run[side], field) for run in runs) for side in (0, 1))
        return ours, apaches


def add_topics(tools: Tools, numbers: range) -> None:
    """Adds topics with 100 partitions. Ten groups have offsets in ten of these partitions each."""
    for number in numbers:
        tools.ours(f"topics --create --topic t{number} --partitions 100")
        groups = " ".join(f"--group g{number}-{index}" for index in range(10))
        tools.ours(f"consumer-groups {groups} --topic t{number}:0,1,2,3,4,5,6,7,8,9 --reset-offsets --to-earliest --new-group --execute")


def compare_describes(tools: Tools, topics: int) -> None:
    print(f"\n{topics * 100} partitions, {topics * 10} groups: elapsed ms of Ottla's tool, of Apache's, ratio")
    for line in DESCRIBES:
        ours, apaches = tools.medians(line, "elapsed")
        print(f"{line:45} {ours * 1000:8.1f} {apaches * 1000:8.0f}  1/{apaches / ours:.0f}")


def compare_perf_tools(tools: Tools, records: int) -> None:
    print(f"\n{records} records of {RECORD_BYTES} bytes, acks=1: MB per client CPU second of Ottla's tool, of Apache's, ratio")
    tools.ours("topics --create --topic load --partitions 4")
    load = f"--topic load --num-records {records}"
    for line in (
        f"producer-perf-test {load} --record-size {RECORD_BYTES} --throughput -1 --command-property acks=1",
        f"consumer-perf-test {load}",
    ):
        ours, apaches = (records * RECORD_BYTES / 1e6 / cpu for cpu in tools.medians(line, "cpu"))
        print(f"{line.split()[0]:45} {ours:8.1f} {apaches:8.1f}  {ours / apaches:.1f}")
    tools.ours("topics --delete --topic load")
    tools.ours("topics --purge --topic load")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", type=Path, required=True, help="a release build")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--records", type=int, default=1_000_000, help="for each large run of a perf tool")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="ottla-tool-speed-") as work:
        try:
            node = servers.OttlaNode(options.ottla, Path(work))
            node.start()
            tools = Tools(options.ottla, node.bootstrap, options.rounds)
            for records in (SMALL_RECORDS, options.records):
                compare_perf_tools(tools, records)
            for added in (range(1), range(1, 100)):
                add_topics(tools, added)
                compare_describes(tools, added.stop)
        finally:
            process.end_all()


if __name__ == "__main__":
    main()
