#!/usr/bin/env python3
"""Measures Java clients on three nodes of Apache Kafka, and then of Ottla: 100 partitions, three replicas, records of 1 KB, acks=all.

The rates are shares of the first server's maximum. It needs Linux, a JDK, Maven, OpenSSL, and 30 GB in the temporary directory.
"""

from __future__ import annotations

import argparse
import itertools
import json
import os
import resource
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import (
    AbstractContextManager,
    ExitStack,
    closing,
    contextmanager,
    nullcontext,
)
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process
from lab.apache import HERE, Apache, cache_folder
from lab.bench import clusters, counters
from lab.bench.clusters import KAFKA, BenchCluster
from lab.default_cluster import IDS, PATIENCE_S
from lab.probes import Broker
from lab.process import Failure

LIVE, OLD, PARTITIONS = "live", "old", 100
OLD_RECORDS, IDLE_CONNECTIONS, API_VERSIONS = 500_000, 10_000, 18
WARM_UP_S = 3
PRODUCER = {"acks": "all", "batch.size": "131072", "linger.ms": "1"}
Figures = dict[str, float]


class IdleConnection(Broker):
    def ping(self) -> None:
        self._call(API_VERSIONS, 0, b"")


@contextmanager
def repeating(action: Callable[[], None], interval_s: float) -> Iterator[None]:
    ended = threading.Event()

    def repeat() -> None:
        while not ended.wait(interval_s):
            action()

    with ThreadPoolExecutor() as pool:
        running = pool.submit(repeat)
        try:
            yield
        finally:
            ended.set()
        running.result()


@contextmanager
def old_records(cluster: BenchCluster, ottla: Path) -> Iterator[None]:
    """Fills a topic, and keeps its leader's files out of the page cache."""
    cluster.add_topic(OLD, [clusters.led_by(1)])
    line = f"producer-perf-test --topic {OLD} --num-records {OLD_RECORDS} --record-size 1000 --throughput -1 --command-property batch.size=524288"
    process.run([ottla, *line.split(), "--bootstrap-server", cluster.bootstrap], PATIENCE_S)
    os.sync()

    def evict() -> None:
        for path in (cluster.places[1].data / f"{OLD}-0").glob("*.log"):
            with path.open("rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    with repeating(evict, 0.5):
        yield


@contextmanager
def idle_connections(cluster: BenchCluster, _: Path) -> Iterator[None]:
    """Opens connections to the three nodes, which together send about 100 requests per second."""
    with ExitStack() as stack:
        places = itertools.islice(itertools.cycle(cluster.places.values()), IDLE_CONNECTIONS)
        connections = [stack.enter_context(closing(IdleConnection(it.broker, PATIENCE_S))) for it in places]
        for connection in connections:
            connection.ping()
        turns = itertools.cycle(connections)
        with repeating(lambda: next(turns).ping(), 0.01):
            yield


class Workload(NamedTuple):
    # The share of the maximum rate; 0 for full speed.
    share: float
    settings: Mapping[str, str] = {}
    surroundings: Callable[[BenchCluster, Path], AbstractContextManager[None]] = lambda *_: nullcontext()


WORKLOADS = {
    "maximum": Workload(0),
    "half": Workload(0.5),
    "ninety-percent": Workload(0.9),
    "old-data": Workload(0.5, {"run.old.topic": OLD}, old_records),
    "ten-groups": Workload(0.1, {"run.groups": "10"}),
    "ten-groups-tls": Workload(0.1, {"run.groups": "10", "security.protocol": "SSL"}),
    "lz4": Workload(0.5, {"compression.type": "lz4"}),
    "zstd": Workload(0.5, {"compression.type": "zstd"}),
    "idle-connections": Workload(0.5, {}, idle_connections),
}


class Clients:
    """One JVM for all runs, so that its code is compiled once."""

    def __init__(self) -> None:
        logging = [f"-Dlog4j2.configurationFile={HERE / 'kafka' / 'log4j2.yaml'}", "-Dinterop.log=ERROR"]
        java = ["java", "-Xms1g", "-Xmx2g", *logging, "-cp", f"{Apache(cache_folder()).fetch()}/*", HERE / "bench" / "Traffic.java"]
        self._java = process.start(java, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def run(self, cluster: BenchCluster, workload: Workload, maximum: float, seconds: float) -> Figures:
        bootstrap = cluster.tls_bootstrap if "security.protocol" in workload.settings else cluster.bootstrap
        settings = {"bootstrap.servers": bootstrap, "ssl.truststore.type": "PEM", "ssl.truststore.location": cluster.certificate,
                    "run.topic": LIVE, "run.groups": 1, "run.rate": workload.share * maximum, "run.warm.up": WARM_UP_S,
                    "run.seconds": seconds, **PRODUCER, **workload.settings}
        cluster.wait_until_whole(PATIENCE_S)
        os.sync()
        print(*(f"{key}={value}" for key, value in settings.items()), sep="\t", file=self._java.stdin, flush=True)
        self._next_line()
        before = counters.read(cluster.pids, cluster.home)
        self._next_line()
        used = counters.read(cluster.pids, cluster.home).since(before)
        of_nodes = {"cores": round(used.cpu_seconds / used.seconds, 2), "resident_mb": round(counters.resident_megabytes(cluster.pids)),
                    "disk_read_mb_per_s": round(used.disk_bytes_read / used.seconds / 1e6, 0)}
        return json.loads(self._next_line()) | of_nodes

    def _next_line(self) -> str:
        if not (line := self._java.stdout.readline()):
            raise Failure("the Java clients have failed")
        return line


def compare(options: argparse.Namespace) -> dict[str, dict[str, Figures]]:
    clients, maximum = Clients(), 0.0
    results: dict[str, dict[str, Figures]] = {name: {} for name in WORKLOADS if name == "maximum" or name in options.only}
    for server in options.servers:
        with clusters.started(server, options.ottla) as cluster:
            cluster.add_topic(LIVE, [clusters.led_by(IDS[index % len(IDS)]) for index in range(PARTITIONS)])
            if server == KAFKA or not maximum:
                for name in ("half", "ten-groups-tls", "zstd", "maximum"):
                    clients.run(cluster, WORKLOADS[name], 10_000, options.jvm_warm_up / 4)
            for name, by_server in results.items():
                with WORKLOADS[name].surroundings(cluster, options.ottla):
                    by_server[server] = figures = clients.run(cluster, WORKLOADS[name], maximum, options.seconds)
                maximum = maximum or figures["records_per_s"]
                print(f"{name:17} {server:9}", *(f"{key}={value:g}" for key, value in figures.items()), flush=True)
    return results


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", type=Path, required=True, help="a release build")
    parser.add_argument("--servers", nargs="+", choices=clusters.SERVERS, default=clusters.SERVERS)
    parser.add_argument("--only", nargs="+", choices=WORKLOADS, default=WORKLOADS, help="`maximum` always runs")
    parser.add_argument("--seconds", type=float, default=10, help="the measured time of each workload (default %(default)s)")
    parser.add_argument("--jvm-warm-up", type=float, default=120, help="seconds of load before a JVM is measured (default %(default)s)")
    parser.add_argument("--output", type=Path, help="a file for the figures, as JSON")
    options = parser.parse_args()
    if options.seconds < 1 or options.jvm_warm_up < 4:
        parser.error("the least values are --seconds 1 and --jvm-warm-up 4")
    descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if "idle-connections" in options.only and descriptors < IDLE_CONNECTIONS + 100:
        parser.error(f"idle-connections needs {IDLE_CONNECTIONS + 100} descriptors: raise `ulimit -Hn`")
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        results = compare(options)
    except (Failure, process.Skipped) as failure:
        sys.exit(f"workloads.py: {failure}")
    finally:
        process.end_all()
    if options.output:
        options.output.write_text(json.dumps(results, indent=1) + "\n")


if __name__ == "__main__":
    main()
