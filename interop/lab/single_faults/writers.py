"""The clients that write during a fault: a prober without a client library, and real producers."""

from __future__ import annotations

import json
import signal
import subprocess
import threading
import time
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from typing import NamedTuple, Protocol

from .. import clients, process
from ..apache import HERE, Apache
from ..client_parity.wire import Unavailable
from ..default_cluster import IDS, LAYOUT, Cluster
from ..probes import Broker, Partition
from ..process import Failure

RETRY_S = 0.5
PAUSE_S = 0.1
# Each writer stops by itself after this time.
LIFETIME_S = 900
RECORDS_PER_S = 50
# The settings of each real producer. The tuned ones are those that docs/reference/failover.md recommends.
PRODUCERS = {
    "ottla-client": [],
    "java": [],
    "java-tuned": ["request.timeout.ms=3000", "socket.connection.setup.timeout.ms=2000"],
    "librdkafka": [],
    "librdkafka-tuned": ["socket.timeout.ms=3000", "socket.connection.setup.timeout.ms=2000"],
}


class Ack(NamedTuple):
    """An acknowledged record. The times are seconds since the Unix epoch."""

    partition: int
    offset: int
    value: str
    sent_at: float
    acknowledged_at: float


class Writer(Protocol):
    name: str
    is_idempotent: bool

    def acks(self) -> list[Ack]: ...

    def close(self) -> None: ...


class Prober:
    """Writes one record at a time to each partition, and repeats it every half second until it is acknowledged.

    It keeps asking all brokers for metadata, and sends each attempt to the leader with the highest epoch. So its waits are
    those of the cluster, not of a client's timeouts.
    """

    name = "prober"
    is_idempotent = False

    def __init__(self, cluster: Cluster, topic: str) -> None:
        self._addresses = {id: place.broker for id, place in cluster.places.items()}
        self._topic = topic
        self._views: dict[int, dict[tuple[str, int], Partition]] = {id: {} for id in IDS}
        self._acks: list[Ack] = []
        self._closed, self._end = threading.Event(), time.monotonic() + LIFETIME_S
        self._threads = [threading.Thread(target=self._watch, args=(id,)) for id in IDS]
        self._threads += [threading.Thread(target=self._write, args=(index,)) for index in range(len(LAYOUT))]
        for thread in self._threads:
            thread.start()

    def acks(self) -> list[Ack]:
        return list(self._acks)

    def leader(self, index: int) -> int:
        """The leader of a partition with the highest epoch that any broker has reported, or -1."""
        known = [view[self._topic, index] for view in list(self._views.values()) if (self._topic, index) in view]
        return max(known, key=lambda it: it.leader_epoch).leader if known else -1

    def close(self) -> None:
        self._closed.set()
        for thread in self._threads:
            thread.join()

    def _goes_on(self, after_s: float) -> bool:
        return not self._closed.wait(max(after_s, 0)) and time.monotonic() < self._end

    def _watch(self, id: int) -> None:
        with closing(Broker(self._addresses[id], 2)) as broker:
            while self._goes_on(PAUSE_S):
                try:
                    self._views[id] = broker.metadata().partitions
                except Unavailable:
                    continue

    def _write(self, index: int) -> None:
        brokers = {id: Broker(address, RETRY_S) for id, address in self._addresses.items()}
        number, sent_at, pause = 0, None, 0.0
        while self._goes_on(pause):
            attempted_at, value = time.time(), f"prober.{index}.{number}"
            sent_at = sent_at or attempted_at
            try:
                offset = brokers[self.leader(index)].produce(self._topic, index, value)
            except (KeyError, Unavailable):
                pause = attempted_at + RETRY_S - time.time()
                continue
            self._acks.append(Ack(index, offset, value, sent_at, time.time()))
            number, sent_at, pause = number + 1, None, PAUSE_S
        for broker in brokers.values():
            broker.close()


def producer_command(name: str, apache: Apache, ottla: Path | None) -> list[object]:
    """A program with the options and the output of kafka-verifiable-producer.sh. It is downloaded if necessary."""
    if name.startswith("java"):
        return apache.tool("kafka-verifiable-producer")
    if name.startswith("librdkafka"):
        return [*clients.librdkafka(apache.cache), HERE / "python" / "confluent_kafka_verifiable.py"]
    return [ottla, "verifiable-producer"]


class Producer:
    """An idempotent producer that sends numbered records to all partitions at a fixed rate."""

    is_idempotent = True

    def __init__(self, name: str, command: Sequence[object], cluster: Cluster, topic: str) -> None:
        self.name = name
        settings, self._output, self._log = (cluster.home / f"{topic}-{name}.{it}" for it in ("properties", "json", "log"))
        # The tool turns retries off, unlike the clients.
        settings.write_text("\n".join(["retries=2147483647", "enable.idempotence=true", *PRODUCERS[name], ""]))
        options = {
            "--bootstrap-server": cluster.bootstrap,
            "--topic": topic,
            "--command-config": settings,
            "--throughput": RECORDS_PER_S,
            "--max-messages": RECORDS_PER_S * LIFETIME_S,
            "--repeating-keys": RECORDS_PER_S,
            "--value-prefix": list(PRODUCERS).index(name),
        }
        argv = [*command, *(word for option in options.items() for word in option)]
        with self._output.open("wb") as out, self._log.open("wb") as log:
            self._process = process.start(argv, stdin=subprocess.DEVNULL, stdout=out, stderr=log)
        self._events: list[dict] = []
        self._read = 0

    def acks(self) -> list[Ack]:
        if self._process.poll() not in (None, -signal.SIGKILL):
            raise Failure(f"{self.name} ended with code {self._process.returncode}{process.last_lines(self._log.read_bytes())}")
        with self._output.open("rb") as output:
            output.seek(self._read)
            lines = [line for line in output if line.endswith(b"\n")]
        self._read += sum(map(len, lines))
        for event in map(json.loads, lines):
            if event["name"] == "producer_send_error":
                raise Failure(f"{self.name} failed to write {event['value']}: {event['message']}")
            if event["name"] == "producer_send_success":
                self._events.append(event | {"due": int(event["value"].split(".")[1]) / RECORDS_PER_S})
        # The output has no send times. They follow from the rate, and from the quickest acknowledgement.
        start = min((it["timestamp"] / 1000 - it["due"] for it in self._events), default=0)
        return [Ack(it["partition"], it["offset"], it["value"], start + it["due"], it["timestamp"] / 1000) for it in self._events]

    def close(self) -> None:
        process.end(self._process, signal.SIGKILL)
