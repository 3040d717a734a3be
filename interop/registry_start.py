"""Measures the start of a node whose registry has many schemas: `registry_start.py --ottla BINARY`. It needs Linux."""

from __future__ import annotations

import argparse
import json
import os
import socket
import statistics
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

COUNTS = (10_000, 100_000)
STARTS = 3
VERSIONS_PER_SUBJECT = 10
FIELDS = 12


def free_addresses(count: int) -> list[str]:
    with ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"127.0.0.1:{it.getsockname()[1]}" for it in sockets]


def record(number: int) -> str:
    """The key and the value for the Avro schema with the id `number + 1`."""
    fields = [{"name": f"field{index}", "type": "string"} for index in range(FIELDS)]
    place = {"subject": f"topic-{number // VERSIONS_PER_SUBJECT}-value", "version": number % VERSIONS_PER_SUBJECT + 1}
    schema = compact({"type": "record", "name": f"R{number}", "fields": fields})
    return compact({"keytype": "SCHEMA", **place, "magic": 1}) + "\t" + compact({**place, "id": number + 1, "schema": schema, "deleted": False})


def compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


@contextmanager
def node(ottla: str, settings: dict[str, str]) -> Iterator[subprocess.Popen[bytes]]:
    overrides = [word for key, value in settings.items() for word in ("--override", f"{key}={value}")]
    with subprocess.Popen([ottla, "server-start", *overrides], stderr=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.terminate()


def wait_for(url: str) -> None:
    deadline = time.monotonic() + 120
    while True:
        try:
            urllib.request.urlopen(url).close()
            return
        except urllib.error.URLError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.005)


def usage(pid: int) -> tuple[float, float]:
    """The CPU time in seconds, and the resident memory in MB."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK"), int(fields[21]) * os.sysconf("SC_PAGESIZE") / 1e6


def measure(ottla: str, count: int, directory: str) -> list[float]:
    """The medians of the time until the last id resolves, and of `usage` at that moment."""
    broker, controller, registry = free_addresses(3)
    settings = {"listeners": f"PLAINTEXT://{broker},CONTROLLER://{controller}", "controller.quorum.bootstrap.servers": controller,
                "log.dirs": directory, "ottla.admin.listener": "", "ottla.schema.registry.listener": registry}
    with node(ottla, settings):
        wait_for(f"http://{registry}/subjects")
        topic = ["--bootstrap-server", broker, "--topic", "_schemas"]
        subprocess.run([ottla, "topics", *topic, "--create", "--config", "cleanup.policy=compact"], check=True, capture_output=True)
        lines = "\n".join(map(record, range(count))).encode()
        subprocess.run([ottla, "console-producer", *topic, "--reader-property", "parse.key=true"], input=lines, check=True)
    runs = []
    for _ in range(STARTS):
        start = time.monotonic()
        with node(ottla, settings) as process:
            wait_for(f"http://{registry}/schemas/ids/{count}")
            runs.append((time.monotonic() - start, *usage(process.pid)))
    return [statistics.median(column) for column in zip(*runs)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", required=True)
    ottla = parser.parse_args().ottla
    for count in COUNTS:
        with tempfile.TemporaryDirectory() as directory:
            elapsed, cpu, memory = measure(ottla, count, directory)
        print(f"{count} schemas: {elapsed:.2f} s, {cpu:.2f} s of CPU time, {memory:.0f} MB resident")


if __name__ == "__main__":
    main()
