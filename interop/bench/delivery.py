#!/usr/bin/env python3
"""Measures delayed delivery on one node with default settings: lateness, the rate of a backlog, and the memory of ten million records.

librdkafka writes values of 100 bytes with acks=all to one partition, and reads the target with read_committed.
"""

from __future__ import annotations

import json
import random
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process
from lab.apache import cache_folder
from lab.bench import command
from lab.clients import librdkafka
from lab.servers import OttlaNode

PATIENCE_S, HOUR_MS = 600, 3_600_000


def now_ms() -> float:
    return time.time_ns() / 1e6


class Pair:
    """A target and its waiting topic, on a node of their own."""

    def __init__(self, node: OttlaNode, binary: Path) -> None:
        from confluent_kafka import Producer  # type: ignore[import-not-found]

        self._node, self._binary = node, binary
        self.tool("topics", "create", "jobs", "--partitions", "1")
        self.tool("topics", "create", "later", "--deliver-to", "jobs")
        self._producer = Producer({"bootstrap.servers": node.bootstrap, "enable.idempotence": True, "batch.size": 16_384})

    def tool(self, *words: str) -> str:
        output: str = process.run([self._binary, *words, "--bootstrap-server", self._node.bootstrap], PATIENCE_S)
        return output

    def write(self, count: int, due_ms: Callable[[int], float], has_ids: bool = False) -> None:
        for number in range(count):
            due = b"%d" % due_ms(number)
            headers = [("ottla.deliver.at", due), *([("ottla.deliver.id", b"%d" % number)] if has_ids else [])]
            self._producer.produce("later", due.ljust(100), headers=headers)
            if number % 50_000 == 0:
                self._producer.flush()
        self._producer.flush()

    def await_waiting(self, count: int) -> None:
        def is_reached() -> bool:
            status: dict[str, Any] = json.loads(self.tool("topics", "describe", "later", "--output", "json"))[0]["delivery"]
            return bool(status["waiting"] == count and status["unknownPartitions"] == 0)

        process.wait_until(is_reached, PATIENCE_S, f"{count} records wait")

    def memory_mb(self) -> float:
        """The largest resident size so far."""
        status = Path(f"/proc/{self._node.pid}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) * 1024 / 1e6

    def lateness(self) -> str:
        from confluent_kafka import Consumer, TopicPartition

        count, start = 60_000, now_ms()

        def paced(number: int) -> float:
            time.sleep(max(0, start + number - now_ms()) / 1000)
            return now_ms() + random.uniform(1000, 10_000)

        consumer = Consumer({"bootstrap.servers": self._node.bootstrap, "group.id": "bench", "isolation.level": "read_committed"})
        consumer.assign([TopicPartition("jobs", 0, 0)])
        threading.Thread(target=self.write, args=(count, paced)).start()
        late: list[float] = []
        while len(late) < count:
            if (record := consumer.poll(PATIENCE_S)) is None or record.error():
                raise process.Failure(f"only {len(late)} records have arrived")
            late.append(now_ms() - int(record.value()))
        consumer.close()
        late.sort()
        return f"1,000 records/s with delays of 1 to 10 s arrive {late[count // 2]:.0f} ms late (p50), {late[count * 99 // 100]:.0f} ms (p99)"

    def backlog(self, is_shuffled: bool) -> str:
        count, start = 2_000_000, now_ms()
        self.tool("topics", "set", "later", "ottla.delivery.paused=true")
        self.write(count, lambda _: start - (random.randrange(HOUR_MS) if is_shuffled else 0))
        self.await_waiting(count)
        began = time.monotonic()
        self.tool("topics", "set", "later", "ottla.delivery.paused=false")
        self.await_waiting(0)
        times = "random times in the past" if is_shuffled else "the same time"
        return f"{count:,} records that are due at {times} are delivered at {count / (time.monotonic() - began):,.0f} a second"

    def memory(self) -> str:
        count, start, idle = 10_000_000, now_ms(), self.memory_mb()
        self.write(count, lambda _: start + HOUR_MS * random.uniform(1, 720), has_ids=True)
        self.await_waiting(count)
        loaded = self.memory_mb()
        self._node.stop()
        began = time.monotonic()
        self._node.start()
        self.await_waiting(count)
        return (f"{count:,} records with ids take the node from {idle:.0f} to at most {loaded:.0f} MB; "
                f"a restart reads them in {time.monotonic() - began:.1f} s, with {self.memory_mb():.0f} MB")


def main() -> None:
    options = command.parser(__doc__, with_tools=False).parse_args()
    print(command.set_up(options, 5))
    sys.path.extend(map(str, librdkafka(cache_folder())[0].parents[1].glob("lib/*/site-packages")))
    for measure in (Pair.lateness, lambda it: it.backlog(False), lambda it: it.backlog(True), Pair.memory):
        with tempfile.TemporaryDirectory(dir=options.dir) as home, process.lowered_on_exit(OttlaNode(options.ottla, Path(home))) as node:
            print(measure(Pair(node, options.ottla)), flush=True)


if __name__ == "__main__":
    command.run(main)
