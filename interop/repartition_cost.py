#!/usr/bin/env python3
"""Measures the time and memory of `ottla topics repartition`, and the time of `ottla mirror-maker` for the same topic.

The topic has records of about 1 KB with 100,000 keys, and goes from 8 partitions to 12. The run is repeated with four times
as many records, to show the growth of the memory. A MB is 10^6 bytes of the topic's log.
"""

from __future__ import annotations

import argparse
import itertools
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from lab import process, servers
from lab.mirroring.mirrors import REPLICATED, Mirror
from lab.process import Failure
from mirror_cost import (
    PARTITIONS,
    TOPIC,
    copied_offsets,
    log_bytes,
    tool,
    write_payloads,
)


def load(ottla: Path, node: servers.Node, work: Path, records: int, codec: str) -> None:
    tool(ottla, node, f"topics --create --topic {TOPIC} --partitions {PARTITIONS}")
    options = f"--property parse.key=true --compression-codec {codec} --batch-size 65536 --timeout 100".split()
    producer = process.start([ottla, "console-producer", "--topic", TOPIC, "--bootstrap-server", node.bootstrap, *options], stdin=subprocess.PIPE,
                             stdout=subprocess.DEVNULL)
    payloads = itertools.cycle((work / "payloads").read_bytes().splitlines(keepends=True))
    producer.stdin.writelines(b"key-%d\t%s" % (number % 100_000, payload) for number, payload in zip(range(records), payloads))
    producer.stdin.close()
    if producer.wait():
        raise Failure("the topic could not be filled")
    tool(ottla, node, f"consumer-groups --reset-offsets --group readers --topic {TOPIC} --to-latest --new-group --execute")


def mirror_seconds(ottla: Path, source: servers.Node, home: Path, records: int) -> float:
    """The time from the mirror's first record to its last."""
    target = servers.OttlaNode(ottla, home / "target")
    target.start()
    lines = ["clusters = A, B", f"A.bootstrap.servers = {source.bootstrap}", f"B.bootstrap.servers = {target.bootstrap}", "A->B.enabled = true"]
    (file := home / "mm2.properties").write_text("\n".join([*lines, *(f"{prefix}replication.factor = 1" for prefix in REPLICATED), ""]))
    mirror = Mirror([ottla, "mirror-maker", file], home / "mirror.log")
    host, port = target.bootstrap.split(":")
    with socket.create_connection((host, int(port))) as connection:
        first = process.wait_until(lambda: copied_offsets(connection), 600, "the mirror begins", 0.01)
        began = time.monotonic()
        process.wait_until(lambda: copied_offsets(connection) >= records, 600, "all records are mirrored", 0.01)
        seconds = time.monotonic() - began
    mirror.kill()
    target.kill()
    return seconds * records / max(1, records - first)


def repartition(ottla: Path, node: servers.Node, options: str) -> tuple[float, float]:
    """The seconds and the peak resident MB of one command."""
    began = time.monotonic()
    argv = [str(ottla), "topics", "repartition", TOPIC, "--bootstrap-server", node.bootstrap, *options.split()]
    command, peak_kb = process.start(argv, stdout=subprocess.DEVNULL), 0
    while command.poll() is None:
        peak_kb = max([peak_kb, *map(int, re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{command.pid}/status").read_text()))])
        time.sleep(0.01)
    if command.returncode:
        raise Failure(f"{process.describe(argv)} has failed")
    return time.monotonic() - began, peak_kb * 1024 / 1e6


def measure(ottla: Path, work: Path, records: int, codec: str) -> None:
    with tempfile.TemporaryDirectory(dir=work) as home:
        node = servers.OttlaNode(ottla, Path(home) / "source")
        node.start()
        load(ottla, node, work, records, codec)
        size = log_bytes(ottla, node, TOPIC) / 1e6
        mirrored = mirror_seconds(ottla, node, Path(home), records)
        planned, _ = repartition(ottla, node, "--partitions 12")
        copied, memory = repartition(ottla, node, "--partitions 12 --execute")
        finished, _ = repartition(ottla, node, "--finish --execute")
        node.kill()
    print(f"{size:8.0f} {size / mirrored:12.0f} {size / planned:10.0f} {size / (copied - planned):10.0f} {memory:12.0f} {finished:9.2f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", type=Path, required=True, help="an optimized build")
    parser.add_argument("--records", type=int, default=500_000, help="the records of the first run")
    parser.add_argument("--codec", choices=("none", "gzip", "snappy", "lz4", "zstd"), default="lz4")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with tempfile.TemporaryDirectory(prefix="ottla-repartition-cost-") as work:
        try:
            write_payloads(Path(work) / "payloads")
            print("topic MB  mirror MB/s  plan MB/s  copy MB/s  peak RSS MB  finish s")
            for records in (options.records, 4 * options.records):
                measure(options.ottla, Path(work), records, options.codec)
        finally:
            process.end_all()


if __name__ == "__main__":
    main()
