"""Loads from librdkafka and from the Java client.

Each client is a program in interop/bench that serves all runs, so that Java's code is compiled once. The first line of its input has the values to
write. Each further line has the settings of a run: those with the prefix "run." describe the load, and the client gets the others. Tabs separate the
parts of a line. The program connects, prints "ready", and waits for an empty line. It then works, disconnects, and prints the number of records
and the bytes of their values. Any error ends it.
"""

from __future__ import annotations

import functools
import os
import subprocess
import time
from collections.abc import Callable, Mapping
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from .. import clients, process
from ..apache import HERE, Apache, cache_folder
from ..default_cluster import PATIENCE_S
from ..probes import Broker
from ..process import Failure
from . import events
from .servers import Running

LIBRDKAFKA, JAVA = "librdkafka", "Java"
WRITE, READ = "write", "read"
# A producer sends so many records to one partition, and then continues with the next.
TURN = 2000
# No batch has a value twice.
VALUES = 11 * TURN
# A new node creates its journal after 64 syncs. That happens once, and must not count for the run.
WARM_UP_RECORDS = 200 * TURN
READ_RECORDS = 240 * TURN
# The time between the last write and the first read.
LAG_S = 2
SMALL_BYTES = 16384

Settings = Mapping[str, object]
# librdkafka limits a batch before its compression, and Java after it.
BATCH_BYTES = {LIBRDKAFKA: 1_000_000, JAVA: 262_144}
# By default, librdkafka checks no CRC, and pauses for a second when its queue is full.
CONSUMERS: dict[str, Settings] = {
    LIBRDKAFKA: {"group.id": "bench", "enable.auto.commit": "false", "check.crcs": "true", "fetch.queue.backoff.ms": 10, "fetch.wait.max.ms": 100},
    JAVA: {"fetch.max.wait.ms": 100},
}
# These are librdkafka's highest limits. They hold all records of a pass, so that it never pauses for a full queue.
DEEP_QUEUE: Settings = {"queued.min.messages": 10_000_000, "queued.max.messages.kbytes": 2_097_151}


class Counts(NamedTuple):
    records: int
    value_bytes: int


class Program:
    def __init__(self, client: str) -> None:
        if client == JAVA:
            logging = [f"-Dlog4j2.configurationFile={HERE / 'kafka' / 'log4j2.yaml'}", "-Dinterop.log=ERROR"]
            argv = ["java", "-Xms512m", "-Xmx512m", "-XX:+UseSerialGC", *logging, "-cp", f"{Apache(cache_folder()).fetch()}/*", HERE / "bench" / "RealClient.java"]
        else:
            argv = [*clients.librdkafka(cache_folder()), HERE / "bench" / "real_client.py"]
        self._client, self._process = client, process.start(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        print(*events.generate(VALUES), sep="\t", file=self._process.stdin)

    def connect(self, settings: Settings) -> Callable[[], Counts]:
        """Returns the function that does the run."""
        self._ask("\t".join(f"{key}={value}" for key, value in settings.items()))
        return lambda: Counts(*map(int, self._ask("").split()))

    def _ask(self, line: str) -> str:
        print(line, file=self._process.stdin, flush=True)
        if not (answer := self._process.stdout.readline()):
            raise Failure(f"the {self._client} client has failed")
        return answer


@functools.cache
def _program(client: str) -> Program:
    return Program(client)


class ClientWork(NamedTuple):
    client: str
    action: str
    codec: str = "none"
    has_tls: bool = False
    # Applies only to Ottla.
    is_relaxed: bool = False
    # Small batches and fetches, for the warm-up of a JVM.
    is_small: bool = False
    # Applies only to librdkafka's reads.
    has_deep_queue: bool = False

    @property
    def records(self) -> str:
        """The kind of records, for a label."""
        marks = {"TLS": self.has_tls, "relaxed": self.is_relaxed, "deep queue": self.has_deep_queue}
        return ", ".join(["plain" if self.codec == "none" else self.codec, *(mark for mark, applies in marks.items() if applies)])

    @property
    def batch_bytes(self) -> int:
        return SMALL_BYTES if self.is_small else BATCH_BYTES[self.client]

    def prepare(self, running: Running, topic: str, partitions: int, _generator: Path, seconds: float) -> Callable[[], int]:
        """Returns the function that does the measured work, and returns the bytes of the values."""
        program = _program(self.client)
        with closing(Broker(running.addresses[0], PATIENCE_S)) as broker:
            broker.create_topic(topic, [[1]] * partitions, {"ottla.produce.validation": "relaxed"} if self.is_relaxed and running.is_ottla else {})
        common = {"run.topic": topic, "run.partitions": partitions, **self._connection(running)}
        producer = {**common, "run.action": WRITE, "run.turn": TURN, "acks": "all", "linger.ms": 100, "compression.type": self.codec,
                    "batch.size": self.batch_bytes}
        written = program.connect({**producer, "run.records": READ_RECORDS if self.action == READ else WARM_UP_RECORDS, "run.seconds": 0})()
        due = time.monotonic() + LAG_S
        os.sync()
        if self.action == WRITE:
            work = program.connect({**producer, "run.records": 0, "run.seconds": seconds})
        else:
            work = program.connect({**common, "run.action": READ, "run.records": written.records, "run.bytes": written.value_bytes, "run.seconds": seconds,
                                    **CONSUMERS[self.client], **(DEEP_QUEUE if self.has_deep_queue else {}),
                                    **({"max.partition.fetch.bytes": SMALL_BYTES} if self.is_small else {})})
            time.sleep(max(0, due - time.monotonic()))
        return lambda: work().value_bytes

    def _connection(self, running: Running) -> Settings:
        if not self.has_tls:
            return {"bootstrap.servers": running.addresses[0]}
        if not running.tls:
            raise Failure("the server has no TLS listener")
        trust: Settings = {"ssl.ca.location": running.tls.certificate}
        if self.client == JAVA:
            trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": running.tls.certificate}
        return {"bootstrap.servers": running.tls.address, "security.protocol": "SSL", **trust}
