#!/usr/bin/env python3
"""Measures the memory of a node while batches are written through its REST proxy, beside readers that have stopped reading.

The exit code is 1 if the memory keeps growing.
"""

from __future__ import annotations

import base64
import itertools
import os
import socket
import sys
import tempfile
from contextlib import ExitStack, closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab.bench import command
from lab.bench.http_load import connect, request, responses
from lab.process import Failure
from lab.rest_proxy.client import Client, start_node

MAX_GROWTH_MB = 20
BATCH_RECORDS = 500
RECORD_BYTES = 1000
CONNECTIONS = 8
STEPS = 5


def memory_mb(pid: int) -> float:
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next(int(it.split()[1]) for it in lines if it.startswith("RssAnon:")) / 1000


def write(address: str, batches: int) -> None:
    records = [{"value": base64.b64encode(os.urandom(RECORD_BYTES)).decode()} for _ in range(BATCH_RECORDS)]
    batch = request("POST", "/topics/batches", {"records": records}, "application/vnd.kafka.binary.v2+json")
    for body in responses(address, itertools.repeat(batch, batches), CONNECTIONS):
        if b'"offset":null' in body:
            raise Failure(f"a record was not written: {body[:600].decode()}")


def stalled_readers(address: str) -> list[socket.socket]:
    """An event stream, a range and an instance, none of which reads its response."""
    with closing(Client(address)) as client:
        client.call("POST", "/consumers/stalled", {"name": "one", "auto.offset.reset": "earliest"})
        client.call("POST", "/consumers/stalled/instances/one/subscription", {"topics": ["batches"]})
    paths = ["/topics/batches/events?from=earliest", "/topics/batches/partitions/0/records", "/consumers/stalled/instances/one/records"]
    return [connect(address, request("GET", it)) for it in paths]


def measure(address: str, pid: int, batches: int) -> None:
    write(address, batches)
    samples = []
    with ExitStack() as stack:
        readers = [stack.enter_context(it) for it in stalled_readers(address)]
        for _ in range(STEPS):
            write(address, batches)
            samples.append(memory_mb(pid))
    print(f"Memory beside {len(readers)} stalled readers, while batches are written: {', '.join(f'{it:.0f}' for it in samples)} MB")
    if samples[-1] - samples[0] >= MAX_GROWTH_MB:
        raise Failure(f"the memory has grown by {MAX_GROWTH_MB} MB or more")


def main() -> None:
    parser = command.parser(__doc__, with_tools=False)
    parser.add_argument("--batches", type=int, default=400, help="the batches of 0.5 MB between two samples (default %(default)s)")
    options = parser.parse_args()
    if options.batches < 1:
        parser.error("--batches must be at least 1")
    command.set_up(options, (STEPS + 1) * options.batches * BATCH_RECORDS * RECORD_BYTES / 1e9)
    with tempfile.TemporaryDirectory(prefix="ottla-bench-") as work:
        node, address, _ = start_node(options.ottla, Path(work))
        try:
            measure(address, node.pid, options.batches)
        finally:
            node.kill()


if __name__ == "__main__":
    command.run(main)
