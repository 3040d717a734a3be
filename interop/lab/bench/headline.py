"""The headline loads, and the measurement of one run."""

from __future__ import annotations

import itertools
import math
import os
import re
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from . import counters, disk, load
from .clusters import KAFKA, SYNCED, UNSYNCED, led_by
from .first_read import ReadAfterRestart
from .model import CONNECTIONS, IN_FLIGHT, MODEL, Shape, model, write_path
from .real_clients import JAVA, LIBRDKAFKA, READ, WRITE, ClientWork
from .servers import NULL, Running

WARM_UP_S = 2
# Writes at full speed add less than this to all logs on a small machine.
FULL_SPEED_BYTES_PER_S = 700e6
_topics = (f"load-{number}" for number in itertools.count())
FULL, ALL = f"--connections {CONNECTIONS} --in-flight {IN_FLIGHT}", "--batch 16384 --acks all"

# The figures of a run: the measured fields of load.Figures, or `megabytes` and `cpu_per_gb` for a load with `work`. headline.py adds
# those of jvm.compiler_use, the `wanted` requests per second, and `bare_write`: the milliseconds of the slowest bare write.
Run = dict[str, float]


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
    # Replaces the load generator. Its CPU time is given per GB.
    work: ClientWork | ReadAfterRestart | None = None
    # Whether headline.py shortens its runs, because neither the disk's steady state nor rare latencies matter.
    is_short: bool = False
    # Whether headline.py measures it only if --only names it.
    is_optional: bool = False

    @property
    def client(self) -> ClientWork | None:
        return self.work if isinstance(self.work, ClientWork) else None

    @property
    def has_tls(self) -> bool:
        return bool(self.client and self.client.has_tls)

    @property
    def cpu_key(self) -> str:
        return "cpu_per_gb" if self.work else "cpu"

    @property
    def is_acks_all(self) -> bool:
        return "--acks all" in self.options or bool(self.client)

    @property
    def rate(self) -> float:
        """The scheduled requests per second of all generators; 0 at full speed."""
        return sum(map(int, re.findall(r"--rate (\d+)", f"{self.options} {self.beside}"))) * self.nodes

    def written_bytes(self, seconds: float) -> float:
        """An estimate of the bytes that a run writes to all logs."""
        if self.client:
            return FULL_SPEED_BYTES_PER_S * seconds if self.client.action == WRITE else 0
        if not (batch := re.search(r"--batch (\d+)", self.beside or self.options)):
            return 0
        return (self.rate * int(batch[1]) * self.nodes or FULL_SPEED_BYTES_PER_S) * (WARM_UP_S + seconds)

    @property
    def warm_up(self) -> Load:
        """The load that warms up a JVM for this one. A JVM compiles what it calls often, so large or rare requests are replaced by many small ones."""
        if self.client:
            work = ClientWork(self.client.client, READ, self.client.codec, self.client.has_tls, is_small=True)
            return Load("", "", "", partitions=self.partitions, work=work)
        if self.is_acks_all:
            return Load("", "", f"--batch 1024 --acks all {FULL}", nodes=self.nodes)
        if "--fetch" in self.options:
            return Load("", "", "--fetch 65536 --fill-mib 64 --connections 4")
        return Load("", "", f"--batch 1024 {FULL}")


def _client_loads() -> Iterator[tuple[str, Load]]:
    kinds = {"plain": ("none", False), "lz4": ("lz4", False), "zstd": ("zstd", False), "tls": ("none", True)}
    for client, (kind, (codec, has_tls)) in itertools.product((LIBRDKAFKA, JAVA), kinds.items()):
        works = [ClientWork(client, action, codec, has_tls) for action in (WRITE, READ)]
        if client == LIBRDKAFKA and codec != "none":
            works.append(works[0]._replace(is_relaxed=True))
        if client == LIBRDKAFKA:
            works.insert(2, works[1]._replace(has_deep_queue=True))
        for work in works:
            name = f"{client.lower()}-{work.action}-{kind}{'-relaxed' if work.is_relaxed else ''}{'-deep-queue' if work.has_deep_queue else ''}"
            # The model decompresses nothing, so its cost per GB of values is comparable only without compression.
            servers = (SYNCED, MODEL, KAFKA) if work.action == WRITE and codec == "none" else (SYNCED, KAFKA)
            detail = "acks=all" if work.action == WRITE else "recent records"
            yield name, Load(f"{client} {work.action}s {work.records}", detail, "", servers, partitions=6, work=work, is_short=True)


# In the order of their measurement. Synced loads at a fixed rate come first, since a virtual disk may stall for a while after bulk writes.
LOADS = {
    "open-16k-2000": Load("Produce 16 KiB, acks=all", "2,000/s", f"{ALL} --connections 4 --rate 2000"),
    "open-16k-all": Load("Produce 16 KiB, acks=all", "1,000/s", f"{ALL} --connections 4 --rate 1000", is_optional=True),
    "three-low": Load("Three nodes, 16 KiB, acks=all", "300/s", f"{ALL} --connections 2 --rate 100", (SYNCED, UNSYNCED, KAFKA), 3, 2),
    "three-full": Load("Three nodes, 16 KiB, acks=all", "60 in flight", f"{ALL} {FULL}", (SYNCED, UNSYNCED, MODEL, KAFKA), 3, 2),
    "all-16k": Load("Produce 16 KiB, acks=all", "64 in flight", f"{ALL} --connections 64", (SYNCED, UNSYNCED, NULL, KAFKA)),
    "all-16k-to-1000": Load("Produce 16 KiB, acks=all", "64 in flight, 1,000 partitions", f"{ALL} --connections 64", (SYNCED, UNSYNCED), partitions=1000),
    "beside-bulk": Load("Produce 16 KiB, acks=all", "1,000/s, beside 1,000/s of 128 KiB with acks=1", f"{ALL} --connections 4 --rate 1000",
                        (SYNCED, KAFKA), beside="--batch 131072 --connections 4 --rate 1000"),
    "single-1k": Load("Produce 1 KB, acks=1", "1 request in flight", "--batch 1 --value 1000", partitions=1, is_short=True),
    "fetch-64k": Load("Fetch 64 KiB", "4 in flight", "--fetch 65536 --fill-mib 64 --connections 4", is_short=True),
    "fetch-1m": Load("Fetch 1 MiB", "2 in flight", "--fetch 1048576 --fill-mib 128 --connections 2", partitions=2, is_short=True),
    "first-read": Load("First read after a restart", "batches of 1 KiB", "", (SYNCED,), partitions=1, work=ReadAfterRestart(0)),
    "second-read": Load("Second read after a restart", "batches of 1 KiB", "", (SYNCED,), partitions=1, work=ReadAfterRestart(1)),
    **dict(_client_loads()),
    "produce-16k": Load("Produce 16 KiB, acks=1", "20 in flight", f"--batch 16384 {FULL}", is_optional=True),
    "produce-128k": Load("Produce 128 KiB, acks=1", "20 in flight", f"--batch 131072 {FULL}", is_optional=True),
    "paced-128k": Load("Produce 128 KiB, acks=1", "at Kafka's maximum rate", "--batch 131072 --connections 4 --rate {rate}", paced_by="produce-128k",
                       is_optional=True),
}


def prepare_run(running: Running, shape: Load, generator: Path, seconds: float) -> Callable[[], Run]:
    """Prepares any load on new topics, and returns the function that measures it."""
    run = prepare_work(running, shape, generator, seconds)
    _touch_memory(shape, seconds)
    return run


def prepare_work(running: Running, shape: Load, generator: Path, seconds: float) -> Callable[[], Run]:
    """Like `prepare_run`, but leaves the memory untouched, which is enough for a warm-up."""
    if not shape.work:
        lines = prepare(running, shape)
        return lambda: {key: it for key, it in measure(generator, shape, lines, seconds)._asdict().items() if not math.isnan(it)}
    work = shape.work.prepare(running, next(_topics), shape.partitions, generator, seconds)

    def run() -> Run:
        cpu, start = counters.exact_cpu(running.pids), time.monotonic()
        size = work()
        return {"megabytes": size / 1e6 / (time.monotonic() - start), "cpu_per_gb": (counters.exact_cpu(running.pids) - cpu) / (size / 1e9)}

    return run


def prepare_model(shape: Load, seconds: float) -> Callable[[], Run]:
    """Returns the function that measures the load's model."""
    os.sync()
    _touch_memory(shape, seconds)
    if client := shape.client:
        return lambda: write_path(Shape(batch_bytes=client.batch_bytes, partitions=shape.partitions))
    return lambda: {"megabytes": model(Shape(batch_bytes=16 << 10, partitions=shape.nodes * shape.partitions), seconds)}


def _touch_memory(shape: Load, seconds: float) -> None:
    """This is the last step before every run, so that no server pays for the first use of the machine's pages."""
    disk.touch_page_cache(max(disk.TOUCHED_BYTES, shape.written_bytes(seconds)))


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
