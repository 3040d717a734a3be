#!/usr/bin/env python3
"""Measures a link between two nodes: its CPU time beside `ottla mirror-maker`, its rate limit, its rate at 80 ms, and its cost per partition.

A GB is 10^9 bytes of the source's log. It needs Linux.
"""

from __future__ import annotations

import argparse
import json
import re
import shutil
import signal
import socket
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process
from lab.linking.distance import Distance
from lab.mirroring.mirrors import REPLICATED, Mirror
from lab.process import Failure
from lab.proxy import Proxy
from lab.servers import OttlaNode
from lab.timing import cpu_of
from mirror_cost import PARTITIONS, TOPIC, log_bytes, tool, write_payloads

PARTITIONS_PER_TOPIC, SETTLE_S, IDLE_S, LIMITED_S = 100, 20, 120, 10
FAR_RECORD_BYTES = 100_000


class Meter(Proxy):
    """Counts the bytes of both directions."""

    def __init__(self, target: int) -> None:
        self.sizes: list[int] = []
        super().__init__(target)

    def _forward(self, source: socket.socket, sink: socket.socket) -> None:
        while data := source.recv(1 << 16):
            self.sizes.append(len(data))
            sink.sendall(data)


@contextmanager
def node(ottla: Path, home: Path) -> Iterator[OttlaNode]:
    started = OttlaNode(ottla, home)
    started.start()
    try:
        yield started
    finally:
        started.kill()
        shutil.rmtree(home)


@contextmanager
def node_behind[P: Proxy](ottla: Path, home: Path, kind: Callable[[int], P]) -> Iterator[tuple[OttlaNode, P]]:
    """A node with a second listener, which is reached through a proxy."""
    port, properties = process.free_port(), OttlaNode(ottla, home).properties
    proxy, text = kind(port), properties.read_text()
    for key, value in (
        ("listeners", f"FAR://127.0.0.1:{port}"),
        ("advertised.listeners", f"FAR://127.0.0.1:{proxy.port}"),
        ("listener.security.protocol.map", "FAR:PLAINTEXT"),
    ):
        text = re.sub(rf"(?m)^{key}=.*", rf"\g<0>,{value}", text)
    properties.write_text(text)
    with closing(proxy), node(ottla, home) as started:
        yield started, proxy


def megabytes(pid: int, field: str) -> float:
    return int(re.findall(rf"{field}:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) * 1024 / 1e6


def link(ottla: Path, source: str, target: OttlaNode, settings: str = "") -> None:
    file = target.home / "link.properties"
    file.write_text(f"bootstrap.servers={source}\ntopics.include={TOPIC},t[0-9]+\ntopics.exclude=_.*\n{settings}")
    tool(ottla, target, f"cluster-mirrors --mirror bench --create --mirror-config {file} --timeout 600")


def wait_for_copies(ottla: Path, target: OttlaNode, topics: int) -> None:
    def are_equal() -> bool:
        found = json.loads(tool(ottla, target, "cluster-mirrors --describe --json"))["links"][0]["topics"]
        return len(found) == topics and all(topic["lag"] == 0 for topic in found)

    process.wait_until(are_equal, 900, "all copies have lag 0", 0.5)


def compare(ottla: Path, work: Path, records: int) -> None:
    with node(ottla, work / "source") as source:
        write_payloads(work / "payloads")
        tool(ottla, source, f"topics --create --topic {TOPIC} --partitions {PARTITIONS}")
        load = f"--topic {TOPIC} --num-records {records} --payload-file {work / 'payloads'} --throughput -1"
        tool(ottla, source, f"producer-perf-test {load} --command-property compression.type=lz4 batch.size=65536 linger.ms=100")
        size = log_bytes(ottla, source, TOPIC)
        print(f"{size / 1e6:.0f} MB with lz4. CPU seconds per GB, and the peak MB of the copying process:")
        with node(ottla, work / "target") as target:
            lines = ["clusters = A, B", f"A.bootstrap.servers = {source.bootstrap}", f"B.bootstrap.servers = {target.bootstrap}"]
            lines += ["A->B.enabled = true", *(f"{prefix}replication.factor = 1" for prefix in REPLICATED), ""]
            (work / "mm2.properties").write_text("\n".join(lines))
            before = cpu_of(target.pid)
            mirror = Mirror([ottla, "mirror-maker", work / "mm2.properties"], work / "mirror.log")
            process.wait_until(lambda: log_bytes(ottla, target, f"A.{TOPIC}") >= size, 900, "the mirror has copied all", 0.5)
            own, broker = cpu_of(mirror.pid) * 1e9 / size, (cpu_of(target.pid) - before) * 1e9 / size
            print(f"  mirror-maker  {own:.2f} + {broker:.2f} in the target, {megabytes(mirror.pid, 'VmHWM'):.0f} MB")
            mirror.kill()
        with node(ottla, work / "target") as target:
            before = cpu_of(target.pid)
            link(ottla, source.bootstrap, target)
            wait_for_copies(ottla, target, 1)
            print(f"  link          {(cpu_of(target.pid) - before) * 1e9 / size:.2f} in the target, {megabytes(target.pid, 'VmHWM'):.0f} MB")
            if log_bytes(ottla, target, TOPIC) != size:
                raise Failure("the copy has another size than its source")
        with node(ottla, work / "target") as target:
            limit = size // (3 * LIMITED_S)
            link(ottla, source.bootstrap, target, f"max.bytes.per.second={limit}")
            first, began = process.wait_until(lambda: log_bytes(ottla, target, TOPIC), 60, "the copy begins", 0.1), time.monotonic()
            time.sleep(LIMITED_S)
            rate = (log_bytes(ottla, target, TOPIC) - first) / (time.monotonic() - began)
            print(f"With a limit of {limit / 1e6:.1f} MB/s, the link copies {rate / 1e6:.1f} MB/s.")


def far(ottla: Path, work: Path, size: int) -> None:
    with node_behind(ottla, work / "source", Distance) as (source, distance), node(ottla, work / "target") as target:
        tool(ottla, source, f"topics --create --topic {TOPIC} --partitions 1")
        load = f"--num-records {size // FAR_RECORD_BYTES} --record-size {FAR_RECORD_BYTES} --throughput -1"
        tool(ottla, source, f"producer-perf-test --topic {TOPIC} {load}")
        link(ottla, f"127.0.0.1:{distance.port}", target)

        def copied() -> int:
            return sum(file.stat().st_size for file in target.data.glob(f"{TOPIC}-0/*.log"))

        first, began, cpu = process.wait_until(copied, 60, "the copy begins", 0.02), time.monotonic(), cpu_of(target.pid)
        process.wait_until(lambda: copied() >= size, 900, "the copy ends", 0.02)
        rate, cost = (size - first) / (time.monotonic() - began), (cpu_of(target.pid) - cpu) * 1e9 / (size - first)
        print(f"At 80 ms, one partition is copied at {rate / 1e6:.0f} MB/s, with {cost:.1f} CPU s per GB and {megabytes(target.pid, 'VmHWM'):.0f} MB.", flush=True)


def scale(ottla: Path, work: Path, partitions: int) -> None:
    topics = partitions // PARTITIONS_PER_TOPIC
    with node_behind(ottla, work / "source", Meter) as (source, meter), node(ottla, work / "target") as target:
        for index in range(topics):
            tool(ottla, source, f"topics --create --topic t{index} --partitions {PARTITIONS_PER_TOPIC}")
            load = f"--topic t{index} --num-records {PARTITIONS_PER_TOPIC * 5} --record-size 100 --throughput -1"
            tool(ottla, source, f"producer-perf-test {load} --command-property batch.size=1")
        memory, began = megabytes(target.pid, "VmRSS"), time.monotonic()
        link(ottla, f"127.0.0.1:{meter.port}", target)
        wait_for_copies(ottla, target, topics)
        copy_s = time.monotonic() - began
        time.sleep(SETTLE_S)
        cpu, sent = cpu_of(target.pid), sum(meter.sizes)
        time.sleep(IDLE_S)
        traffic = (sum(meter.sizes) - sent) / IDLE_S / 1e3
        idle, memory = (cpu_of(target.pid) - cpu) / IDLE_S, megabytes(target.pid, "VmRSS") - memory
        began = time.monotonic()
        output = tool(ottla, target, "cluster-mirrors --mirror bench --promote --execute --timeout 300")
        pause = re.findall(r"accepted writes for ([\d.]+) s", output)[0]
        print(f"{partitions:10} {copy_s:12.1f} {memory:9.0f} {idle:9.1%} {traffic:10.1f} {time.monotonic() - began:10.1f} {pause:>8}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", type=Path, required=True, help="a release build")
    parser.add_argument("--records", type=int, default=1_000_000, help="of about 1 KB; 0 skips the comparison")
    parser.add_argument("--partitions", type=int, nargs="*", default=[1000, 10_000], help="multiples of 100")
    parser.add_argument("--far-mb", type=int, default=1000, help="the size of the partition that is copied at 80 ms; 0 skips that")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with tempfile.TemporaryDirectory(prefix="ottla-link-cost-") as work:
        try:
            if options.records:
                compare(options.ottla.resolve(), Path(work), options.records)
            if options.far_mb:
                far(options.ottla.resolve(), Path(work), options.far_mb * 1_000_000)
            print("partitions  first copy s  added MB  idle CPU  idle kB/s  promote s  pause s")
            for partitions in options.partitions:
                scale(options.ottla.resolve(), Path(work), partitions)
        finally:
            process.end_all()


if __name__ == "__main__":
    main()
