#!/usr/bin/env python3
"""Measures the REST proxy of one node: single records, batches, and its memory beside readers that have stopped reading.

    interop/bench/rest_proxy.py target/release/ottla

The node syncs each write, and shares the machine with this program. The exit code is 1 if a target is missed.
"""

from __future__ import annotations

import argparse
import base64
import json
import os
import re
import selectors
import socket
import sys
import tempfile
import time
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process
from lab.rest_proxy.client import Client, start_node

REQUESTS_PER_SECOND, MB_PER_SECOND, GROWTH_MB = 10_000, 50, 20
BATCH, RECORD_BYTES = 500, 1000
LENGTH = re.compile(rb"content-length: (\d+)")


def request(method: str, path: str, format: str = "json", body: object = None) -> bytes:
    data = b"" if body is None else json.dumps(body).encode()
    head = f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/vnd.kafka.{format}.v2+json\r\nContent-Length: {len(data)}"
    return f"{head}\r\n\r\n".encode() + data


def connect(address: str, first: bytes) -> socket.socket:
    host, port = address.split(":")
    connection = socket.create_connection((host, int(port)))
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.sendall(first)
    return connection


def load(address: str, message: bytes, connections: int, seconds: float) -> float:
    """The successful responses per second, with one request in flight on each connection."""
    answered, start = 0, time.monotonic()
    with selectors.DefaultSelector() as selector:
        sockets = [connect(address, message) for _ in range(connections)]
        for connection in sockets:
            selector.register(connection, selectors.EVENT_READ, (connection, bytearray()))
        while time.monotonic() - start < seconds:
            for key, _ in selector.select(1):
                connection, received = key.data
                received += connection.recv(1 << 20) or sys.exit("the proxy has closed a connection")
                end, length = received.find(b"\r\n\r\n"), LENGTH.search(received, 0, 1000)
                if end < 0 or length is None or len(received) < end + 4 + int(length[1]):
                    continue
                if not received.startswith(b"HTTP/1.1 200") or b'"offset":null' in received:
                    sys.exit(f"a request has failed: {received[:600].decode()}")
                answered += 1
                received.clear()
                connection.sendall(message)
        rate = answered / (time.monotonic() - start)
    for connection in sockets:
        connection.close()
    return rate


def memory_mb(pid: int) -> float:
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next(int(it.split()[1]) for it in lines if it.startswith("RssAnon:")) / 1000


def stalled_readers(address: str) -> list[socket.socket]:
    """An event stream, a range and an instance, none of which reads its response."""
    with closing(Client(address)) as client:
        client.call("POST", "/consumers/stalled", {"name": "one", "auto.offset.reset": "earliest"})
        client.call("POST", "/consumers/stalled/instances/one/subscription", {"topics": ["batches"]})
    paths = ["/topics/batches/events?from=earliest", "/topics/batches/partitions/0/records", "/consumers/stalled/instances/one/records"]
    return [connect(address, request("GET", it)) for it in paths]


def measure(address: str, pid: int, seconds: float) -> bool:
    single = request("POST", "/topics/singles", body={"records": [{"value": {"text": "x" * 100}}]})
    records = [{"value": base64.b64encode(os.urandom(RECORD_BYTES)).decode()} for _ in range(BATCH)]
    batch, batch_mb = request("POST", "/topics/batches", "binary", {"records": records}), BATCH * RECORD_BYTES / 1e6
    for message in (single, batch):
        load(address, message, 4, 1)
    singles = load(address, single, 128, seconds)
    print(f"One record in each request, 128 connections: {singles:,.0f} requests/s (target {REQUESTS_PER_SECOND:,})")
    written = load(address, batch, 8, seconds) * batch_mb
    print(f"Batches of {BATCH} records of {RECORD_BYTES} bytes, 8 connections: {written:.0f} MB/s (target {MB_PER_SECOND})")
    read = load(address, request("GET", f"/topics/batches/partitions/0/records?offset=0&count={2 * BATCH}"), 2, seconds / 2) * 2 * batch_mb
    print(f"Reading ranges of {2 * BATCH} such records, 2 connections: {read:.0f} MB/s")
    stalled, samples = stalled_readers(address), []
    for _ in range(5):
        load(address, batch, 8, seconds / 4)
        samples.append(memory_mb(pid))
    print(f"Memory beside {len(stalled)} stalled readers, while batches are written: {', '.join(f'{it:.0f}' for it in samples)} MB")
    return singles >= REQUESTS_PER_SECOND and written >= MB_PER_SECOND and samples[-1] - samples[0] < GROWTH_MB


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary", type=Path, help="the ottla binary")
    parser.add_argument("--seconds", type=float, default=5, help="the duration of each measurement (default 5)")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="ottla-rest-bench-") as work:
        try:
            node, address, _ = start_node(options.binary.resolve(), Path(work))
            return 0 if measure(address, node.pid, options.seconds) else 1
        finally:
            process.end_all()


if __name__ == "__main__":
    sys.exit(main())
