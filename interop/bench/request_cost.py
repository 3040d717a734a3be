#!/usr/bin/env python3
"""Counts the instructions, allocations and system calls of one request on the main paths, and compares them with a baseline.

A node runs under Valgrind's callgrind, and gets one request at a time. Only its connection threads count, and only system calls that
move data, since timers and wake-ups depend on the machine's load. Instructions depend on the compiler, the C library and the processor:
record a new baseline when one of them changes.
"""

from __future__ import annotations

import argparse
import json
import re
import shutil
import signal
import struct
import sys
import tempfile
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process, servers
from lab.bench import valgrind
from lab.client_parity.wire import FETCH, Unavailable
from lab.default_cluster import PATIENCE_S
from lab.probes import PRODUCE, Broker
from lab.process import Failure
from recordings.wire import batch

BASELINE = Path(__file__).resolve().parents[2] / "benches" / "results" / "request-cost.json"
TOPIC = "t"
# Each path is measured in ROUNDS rounds of REQUESTS requests. The fetches begin within the first FETCHED batches.
ROUNDS, REQUESTS, FETCHED = 10, 120, 1000
# The allowed growth of each figure: a share of the baseline, and an amount.
TOLERANCES = {"instructions": (0.03, 0.0), "allocations": (0.0, 0.5), "system_calls": (0.0, 0.5)}
# A worker hands its tasks over whenever a sync is slow, so the cost of a synced request depends on the disk.
SYNCED_TOLERANCES = TOLERANCES | {"instructions": (0.1, 0.0), "allocations": (0.0, 2.5)}
ALLOCATION = re.compile(r"^cfn=(?:malloc|calloc|realloc|posix_memalign)\ncalls=(\d+)", re.MULTILINE)
SYSTEM_CALL = re.compile(r"^SYSCALL\[\d+,(\d+)\]\(\d+\) sys_(\w+)", re.MULTILINE)
# The runtime wakes its poller with `write`.
SCHEDULING = {"futex", "epoll_wait", "epoll_pwait", "sched_yield", "clock_gettime", "write"}
# Valgrind counts `rep stosb` as one instruction per byte, so that clearing a buffer would outweigh real work. This makes glibc use a loop instead.
NO_REP_STOSB = f"GLIBC_TUNABLES=glibc.cpu.x86_rep_stosb_threshold={1 << 30}"
Figures = dict[str, float]


class Client(Broker):
    """Requests for the partitions of TOPIC."""

    def append(self, index: int, records: bytes, acks: int) -> None:
        request = struct.pack(">hhi", -1, acks, 30_000) + _partition(index) + struct.pack(">i", len(records))
        response = self._call(PRODUCE, 8, request + records)
        response.take(len(TOPIC) + 14)
        if error := response.integer(2):
            raise Unavailable(f"Produce has the error {error}")

    def read(self, index: int, offset: int, size: int) -> None:
        response = self._call(FETCH, 4, struct.pack(">iiiib", -1, 0, 1, size, 0) + _partition(index) + struct.pack(">qi", offset, size))
        if response.left() < size:
            raise Unavailable(f"a fetch of {size} bytes has returned {response.left()}")


def _partition(index: int) -> bytes:
    return struct.pack(">ih", 1, len(TOPIC)) + TOPIC.encode() + struct.pack(">ii", 1, index)


def paths(client: Client) -> dict[str, Callable[[int], object]]:
    """The request with each number, by path. The fetches read the batches of produce-16k in order."""
    small, large = batch(bytes(1000)), batch(bytes(16_000))
    return {
        "produce-1k": lambda _: client.append(0, small, 1),
        "produce-16k": lambda _: client.append(1, large, 1),
        "produce-1k-synced": lambda _: client.append(2, small, -1),
        "fetch-64k": lambda number: client.read(1, number * 4 % FETCHED, 64 << 10),
        "fetch-256k": lambda number: client.read(1, number * 16 % FETCHED, 256 << 10),
        "metadata": lambda _: client.metadata(),
    }


def cheapest(node: servers.OttlaNode, request: Callable[[int], object]) -> Figures:
    """The lowest value of each figure in any round. Other rounds include extra work after a slow write or an eviction from the page cache."""
    rounds = [count(node, request, number * REQUESTS) for number in range(ROUNDS)]
    return {key: min(figures[key] for figures in rounds) for key in TOLERANCES}


def count(node: servers.OttlaNode, request: Callable[[int], object], first: int) -> Figures:
    log = node.home / "valgrind.log"
    process.run(["vgdb", f"--pid={node.pid}", "zero"], PATIENCE_S)
    start = log.stat().st_size
    for number in range(first, first + REQUESTS):
        request(number)
    calls = SYSTEM_CALL.findall(log.read_bytes()[start:].decode(errors="replace"))
    process.run(["vgdb", f"--pid={node.pid}", "dump"], PATIENCE_S)
    threads = {int(thread) for thread, name in calls if name == "recvfrom"}
    instructions = allocations = 0
    for path in node.home.glob("profile.*-*"):
        if int(path.name.rsplit("-", 1)[1]) in threads:
            profile = path.read_text(errors="replace")
            instructions += int(re.findall(r"^totals: (\d+)", profile, re.MULTILINE)[0])
            allocations += sum(map(int, ALLOCATION.findall(profile)))
        path.unlink()
    if not instructions or not allocations:
        raise Failure("Valgrind's output shows no thread that has handled the requests")
    system_calls = sum(int(thread) in threads and name not in SCHEDULING for thread, name in calls)
    return {"instructions": round(instructions / REQUESTS), "allocations": round(allocations / REQUESTS, 1),
            "system_calls": round(system_calls / REQUESTS, 1)}


def measure(ottla: Path, home: Path) -> dict[str, Figures]:
    valgrind.hide_vdso()
    node = servers.OttlaNode(ottla, home, ["ottla.journal.bytes=16777216"])
    node.run_through(["env", NO_REP_STOSB, "valgrind", "--tool=callgrind", "--separate-threads=yes", "--compress-strings=no", "--trace-syscalls=yes",
                      f"--callgrind-out-file={home}/profile", f"--log-file={home}/valgrind.log"])
    node.start(PATIENCE_S)
    with closing(Client(node.bootstrap, PATIENCE_S)) as client:
        client.create_topic(TOPIC, [[1]] * 3, {})
        return {name: cheapest(node, request) for name, request in paths(client).items()}


def regressions(results: dict[str, Figures], baseline: dict[str, Figures]) -> list[str]:
    if results.keys() != baseline.keys():
        return ["the baseline has other paths"]
    return [f"{name}: {figures[key]} {key}, and {baseline[name][key]} in the baseline"
            for name, figures in results.items()
            for key, (share, amount) in (SYNCED_TOLERANCES if name.endswith("-synced") else TOLERANCES).items()
            if figures[key] > baseline[name][key] * (1 + share) + amount]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", type=Path, required=True, help="a build of the `crash` profile, as that of the baseline")
    parser.add_argument("--record", action="store_true", help="replace the baseline")
    options = parser.parse_args()
    if shutil.which("valgrind") is None:
        sys.exit("request_cost.py: there is no valgrind on the PATH")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with tempfile.TemporaryDirectory(prefix="ottla-request-cost-") as home:
        try:
            results = measure(options.ottla, Path(home))
        except (Failure, Unavailable) as failure:
            sys.exit(f"request_cost.py: {failure}")
        finally:
            process.end_all()
    for name, figures in results.items():
        print(f"{name:18}", *(f"{value:8} {key}" for key, value in figures.items()))
    if options.record:
        BASELINE.write_text(json.dumps(results, indent=1) + "\n")
    elif found := regressions(results, json.loads(BASELINE.read_text())):
        sys.exit("\n".join(["Requests have become more expensive. If that is intended, run again with --record.", *found]))


if __name__ == "__main__":
    main()
