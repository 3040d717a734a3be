"""The headline loads, and the measurement of one run."""

from __future__ import annotations

import itertools
import os
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from . import load
from .clusters import KAFKA, SYNCED, UNSYNCED, led_by
from .model import CONNECTIONS, IN_FLIGHT, MODEL
from .servers import NULL, Running

WARM_UP_S = 2
_topics = (f"load-{number}" for number in itertools.count())


class Load(NamedTuple):
    label: str
    detail: str
    # The options of the load generator for each node. {rate} is Apache Kafka's median rate in the load `paced_by`.
    options: str
    servers: tuple[str, ...] = (SYNCED, NULL, KAFKA)
    nodes: int = 1
    # For each node.
    partitions: int = 4
    paced_by: str = ""
    # The options of a second load on the same node, which counts only for the rates.
    beside: str = ""

    @property
    def is_acks_all(self) -> bool:
        return "--acks all" in self.options

    @property
    def rate(self) -> float:
        """The scheduled requests per second of all generators; 0 at full speed."""
        return sum(map(int, re.findall(r"--rate (\d+)", f"{self.options} {self.beside}"))) * self.nodes


FULL, ALL = f"--connections {CONNECTIONS} --in-flight {IN_FLIGHT}", "--batch 16384 --acks all"
LOADS = {
    "single-1k": Load("Produce 1 KB, acks=1", "1 request in flight", "--batch 1 --value 1000", partitions=1),
    "produce-16k": Load("Produce 16 KiB, acks=1", "20 in flight", f"--batch 16384 {FULL}"),
    "produce-128k": Load("Produce 128 KiB, acks=1", "20 in flight", f"--batch 131072 {FULL}"),
    "paced-128k": Load("Produce 128 KiB, acks=1", "at Kafka's maximum rate", "--batch 131072 --connections 4 --rate {rate}", paced_by="produce-128k"),
    "fetch-64k": Load("Fetch 64 KiB", "4 in flight", "--fetch 65536 --fill-mib 64 --connections 4"),
    "all-16k": Load("Produce 16 KiB, acks=all", "64 in flight", f"{ALL} --connections 64"),
    "open-16k-all": Load("Produce 16 KiB, acks=all", "1,000/s", f"{ALL} --connections 4 --rate 1000"),
    "beside-bulk": Load("Produce 16 KiB, acks=all", "1,000/s, beside 1,000/s of 128 KiB with acks=1", f"{ALL} --connections 4 --rate 1000",
                        beside="--batch 131072 --connections 4 --rate 1000"),
    "three-full": Load("Three nodes, 16 KiB, acks=all", "60 in flight", f"{ALL} {FULL}", (SYNCED, UNSYNCED, MODEL, KAFKA), 3, 2),
    "three-low": Load("Three nodes, 16 KiB, acks=all", "300/s", f"{ALL} --connections 2 --rate 100", (SYNCED, UNSYNCED, KAFKA), 3, 2),
}


def prepare(running: Running, shape: Load) -> list[str]:
    """The command lines of the load generators, with a new topic for each. The last is that of `shape.beside`, if any."""
    lines = []
    for id, (address, pid) in enumerate(zip(running.addresses, running.pids), 1):
        topic = next(_topics)
        if running.cluster:
            running.cluster.add_topic(topic, [led_by(id)] * shape.partitions)
        lines.append(f"--server {address} --server-pid {pid} --topic {topic} --partitions {shape.partitions} {shape.options}")
    if shape.beside:
        lines.append(f"--server {running.addresses[0]} --topic {next(_topics)} --partitions {shape.partitions} {shape.beside}")
    # The dirty pages of the previous run must not be written during this one.
    os.sync()
    return lines


def measure(generator: Path, shape: Load, lines: list[str], seconds: float) -> load.Figures:
    with ThreadPoolExecutor() as pool:
        parts = list(pool.map(lambda line: load.run(generator, line, WARM_UP_S, seconds), lines))
    total, own = load.combined(parts), parts[0]
    # The second generator does not measure CPU time, since that of two loads cannot be told apart.
    return total._replace(p50=own.p50, p99=own.p99, p999=own.p999) if shape.beside else total
