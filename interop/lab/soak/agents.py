"""Real clients in two long-lived processes: java/SoakAgent.java and python/confluent_kafka_soak.py.

A request is a line of JSON with `id`, `client`, `call` and the call's arguments. Its response has the same `id`, and
`result` or `error`. Requests run concurrently. Keys and values are Latin-1 text or null, and the partition -1
leaves the choice to the producer.

    all clients   open(kind, settings), close
    producer      send(topic, records), init, begin, send_offsets(topic, ends, consumer), commit, abort
    consumer      subscribe(topic), poll, commit; only in Java: read(topic, ends)
    share         only in Java: subscribe(topic), poll, and commit, which returns the partitions that have succeeded
    admin         only in Java: see java/SoakAdmin.java
"""

from __future__ import annotations

import itertools
import json
import queue
import signal
import subprocess
import threading
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from .. import process
from ..credentials import Login
from ..process import Failure
from .waiting import PATIENCE_S, NotYet

JAVA, LIBRDKAFKA = "java", "librdkafka"
# Longer than any outage that the soak accepts, so an idempotent producer has no reason to give up.
DELIVERY_S = 5 * PATIENCE_S
COMMON = {"reconnect.backoff.ms": 200, "reconnect.backoff.max.ms": 2000, "retry.backoff.ms": 250,
          "socket.connection.setup.timeout.ms": 4000, "enable.metrics.push": "false"}
BY_KIND: dict[str, dict[str, object]] = {
    "producer": {"enable.idempotence": "true", "request.timeout.ms": 6000, "delivery.timeout.ms": DELIVERY_S * 1000},
    "consumer": {"isolation.level": "read_committed", "auto.offset.reset": "earliest", "enable.auto.commit": "false",
                 "check.crcs": "true", "max.poll.interval.ms": 45000},
}


class ClientError(NotYet):
    """An error that a client library has reported."""


class Agent:
    def __init__(self, name: str, argv: Sequence[object], home: Path) -> None:
        self.name, self._home, self._log = name, home, home / f"{name}.log"
        with self._log.open("ab") as log:
            self._process = process.start(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        self._ids, self._lock = itertools.count(), threading.Lock()
        self._pending: dict[int, queue.SimpleQueue[Any]] = {}
        threading.Thread(target=self._receive, daemon=True).start()

    def open(self, kind: str, login: Login, settings: dict[str, object]) -> int:
        id = next(self._ids)
        properties = login.write_properties(self._home / "clients" / f"{self.name}-{id}.properties")
        own = {"request.timeout.ms": 6000, "default.api.timeout.ms": 15000, "max.block.ms": DELIVERY_S * 1000,
               "socket.connection.setup.timeout.max.ms": 6000} if self.name == JAVA else {
            "bootstrap.servers": login.bootstrap, "security.protocol": login.protocol, "ssl.ca.location": login.ca,
            "sasl.mechanism": login.mechanism, "sasl.username": login.user, "sasl.password": login.password,
            "socket.timeout.ms": 6000, "topic.metadata.refresh.interval.ms": 10000,
        }
        merged = {key: str(value) for key, value in {**COMMON, **own, **BY_KIND.get(kind, {}), **settings}.items() if value != ""}
        self.call(id, "open", kind=kind, settings=merged, properties=str(properties))
        properties.unlink()
        return id

    def call(self, client: int, call: str, **arguments: object) -> Any:
        id = next(self._ids)
        responses = self._pending[id] = queue.SimpleQueue()
        with self._lock:
            self._process.stdin.write(json.dumps({"id": id, "client": client, "call": call, **arguments}).encode() + b"\n")
            self._process.stdin.flush()
        try:
            response = responses.get(timeout=DELIVERY_S)
        except queue.Empty:
            raise Failure(f"{self.name} hangs in {call}") from None
        if "error" in response:
            error = f"{self.name} {call} {arguments.get('topic', '')}: {response['error']}"
            with (self._home / "client-errors.log").open("a") as log:
                print(time.strftime("%H:%M:%S"), threading.current_thread().name, error, file=log)
            raise ClientError(error)
        return response["result"]

    def guard(self) -> None:
        if self._process.poll() is not None:
            raise Failure(f"{self.name} has exited with code {self._process.returncode}{process.last_lines(self._log.read_bytes())}")

    def close(self) -> None:
        process.end(self._process, signal.SIGKILL)

    def _receive(self) -> None:
        for line in self._process.stdout:
            # The JVM prints its own warnings to standard output.
            if line.startswith(b"{") and line.endswith(b"\n"):
                response = json.loads(line)
                self._pending.pop(response["id"]).put(response)
        for responses in list(self._pending.values()):
            responses.put({"error": "the process has exited"})


class Client:
    """A client that is created at its first call, and again after `close`. A consumer subscribes to `topic`."""

    def __init__(self, agent: Agent, kind: str, login: Login, settings: dict[str, object], topic: str = "") -> None:
        self._agent, self._kind, self._login, self._settings, self._topic = agent, kind, login, settings, topic
        self.id: int | None = None

    def open(self) -> int:
        if self.id is None:
            self.id = self._agent.open(self._kind, self._login, self._settings)
            if self._topic:
                self.call("subscribe", topic=self._topic)
            if "transactional.id" in self._settings:
                self.call("init")
        return self.id

    def call(self, call: str, **arguments: object) -> Any:
        return self._agent.call(self.open(), call, **arguments)

    def close(self) -> None:
        if self.id is not None:
            self.call("close")
            self.id = None
