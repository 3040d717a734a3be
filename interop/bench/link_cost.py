#!/usr/bin/env python3
"""Measures a link between two single nodes: its CPU time beside `ottla mirror-maker`, its rate limit, and its cost per partition.

A GB is 10^9 bytes of the source's log. It needs Linux.
"""

from __future__ import annotations

import argparse
import json
import re
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process
from lab.mirroring.mirrors import REPLICATED, Mirror
from lab.process import Failure
from lab.servers import OttlaNode
from lab.timing import cpu_of
from mirror_cost import PARTITIONS, TOPIC, log_bytes, tool, write_payloads

PARTITIONS_PER_TOPIC, IDLE_S, LIMITED_S = 100, 10, 10


@contextmanager
def node(ottla: Path, home: Path) -> Iterator[OttlaNode]:
    started = OttlaNode(ottla, home)
    started.start()
    try:
        yield started
    finally:
        started.kill()
        shutil.rmtree(home)


def megabytes(pid: int, field: str) -> float:
    return int(re.findall(rf"{field}:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) * 1024 / 1e6


def link(ottla: Path, source: OttlaNode, target: OttlaNode, settings: str = "") -> None:
    file = target.home / "link.properties"
    file.write_text(f"bootstrap.servers={source.bootstrap}\ntopics.include={TOPIC},t[0-9]+\ntopics.exclude=_.*\n{settings}")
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
            link(ottla, source, target)
            wait_for_copies(ottla, target, 1)
            print(f"  link          {(cpu_of(target.pid) - before) * 1e9 / size:.2f} in the target, {megabytes(target.pid, 'VmHWM'):.0f} MB")
            if log_bytes(ottla, target, TOPIC) != size:
                raise Failure("the copy has another size than its source")
        with node(ottla, work / "target") as target:
            limit = size // (3 * LIMITED_S)
            link(ottla, source, target, f"max.bytes.per.second={limit}")
            first, began = process.wait_until(lambda: log_bytes(ottla, target, TOPIC), 60, "the copy begins", 0.1), time.monotonic()
            time.sleep(LIMITED_S)
            rate = (log_bytes(ottla, target, TOPIC) - first) / (time.monotonic() - began)
            print(f"With a limit of {limit / 1e6:.1f} MB/s, the link copies {rate / 1e6:.1f} MB/s.")


def scale(ottla: Path, work: Path, partitions: int) -> None:
    topics = partitions // PARTITIONS_PER_TOPIC
    with node(ottla, work / "source") as source, node(ottla, work / "target") as target:
        for index in range(topics):
            tool(ottla, source, f"topics --create --topic t{index} --partitions {PARTITIONS_PER_TOPIC}")
            load = f"--topic t{index} --num-records {PARTITIONS_PER_TOPIC * 5} --record-size 100 --throughput -1"
            tool(ottla, source, f"producer-perf-test {load} --command-property batch.size=1")
        memory, began = megabytes(target.pid, "VmRSS"), time.monotonic()
        link(ottla, source, target)
        wait_for_copies(ottla, target, topics)
        copy_s, cpu = time.monotonic() - began, cpu_of(target.pid)
        time.sleep(IDLE_S)
        idle, memory = (cpu_of(target.pid) - cpu) / IDLE_S, megabytes(target.pid, "VmRSS") - memory
        began = time.monotonic()
        output = tool(ottla, target, "cluster-mirrors --mirror bench --promote --execute --timeout 300")
        pause = re.findall(r"accepted writes for ([\d.]+) s", output)[0]
        print(f"{partitions:10} {copy_s:12.1f} {memory:9.0f} {idle:9.0%} {time.monotonic() - began:10.1f} {pause:>8}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", type=Path, required=True, help="a release build")
    parser.add_argument("--records", type=int, default=1_000_000, help="of about 1 KB; 0 skips the comparison")
    parser.add_argument("--partitions", type=int, nargs="*", default=[1000, 10_000], help="multiples of 100")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with tempfile.TemporaryDirectory(prefix="ottla-link-cost-") as work:
        try:
            if options.records:
                compare(options.ottla.resolve(), Path(work), options.records)
            print("partitions  first copy s  added MB  idle CPU  promote s  pause s")
            for partitions in options.partitions:
                scale(options.ottla.resolve(), Path(work), partitions)
        finally:
            process.end_all()


if __name__ == "__main__":
    main()
