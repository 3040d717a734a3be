"""Raw requests to the brokers of one cluster."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any

from recordings.wire import Closed, Connection

from ..process import Failure
from ..servers import Node
from . import errors

Message = dict[str, Any]

TIMEOUT_S = 180
TIMEOUT_MS = TIMEOUT_S * 1000
# The only controller. It is never stopped while another node runs.
CONTROLLER = 1
# Each has one partition, whose leader is the coordinator.
OFFSETS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"
LATEST, EARLIEST = -1, -2


@dataclass
class Side:
    """The cluster of one of the two servers, and what its clients know about it."""

    name: str
    nodes: dict[int, Node]
    running: set[int] = field(default_factory=set)
    leaders: dict[str, int] = field(default_factory=dict)
    topic_ids: dict[str, str] = field(default_factory=dict)
    transactional_ids: dict[int, str] = field(default_factory=dict)


class Client:
    """A connection to each broker, for one thread at a time. Topics are read and written in partition 0."""

    def __init__(self, side: Side) -> None:
        self.side = side
        self._connections: dict[int, Connection] = {}

    def close(self) -> None:
        while self._connections:
            self._connections.popitem()[1].close()

    def ask_node(self, node: int, api: str, version: int, **body: object) -> Message:
        try:
            if node not in self._connections:
                self._connections[node] = Connection(self.side.nodes[node].bootstrap, "twin", TIMEOUT_S)
            return self._connections[node].call(api, body, version)
        except (Closed, OSError) as error:
            raise Failure(f"{self.side.name}: node {node} did not answer {api} {version}: {error!r}") from None

    def ask(self, leader_of: str, api: str, version: int, **body: object) -> Message:
        """The first response of a topic's leader that has no transient error."""
        for _ in _attempts():
            response = self.ask_node(self.side.leaders[leader_of], api, version, **body)
            if errors.TRANSIENT.isdisjoint(error_codes(response)):
                return response
        raise Failure(f"{self.side.name}: {api} still fails after {TIMEOUT_S} s: {response}")

    def wait_until(self, what: str, holds: Callable[..., object], *arguments: object) -> None:
        if not any(holds(*arguments) for _ in _attempts()):
            raise Failure(f"{self.side.name}: {what}: not within {TIMEOUT_S} s")

    def named(self, topic: str) -> Message:
        """The fields that name a topic, for all APIs and versions."""
        return {"name": topic, "topic": topic, "topicId": self.side.topic_ids[topic]}

    def produce(self, topic: str, batch: bytes, version: int = 11, transactional_id: str | None = None) -> Message:
        data = [self.named(topic) | {"partitionData": [{"records": batch}]}]
        response = self.ask(topic, "Produce", version, transactionalId=transactional_id, acks=-1, timeoutMs=TIMEOUT_MS, topicData=data)
        return response["responses"][0]["partitionResponses"][0]

    def fetch(self, topic: str, offset: int, size: int = 1 << 20, version: int = 12, **options: int) -> Message:
        topics = [self.named(topic) | {"partitions": [{"fetchOffset": offset, "partitionMaxBytes": size}]}]
        return self.ask(topic, "Fetch", version, topics=topics, **options)["responses"][0]["partitions"][0]

    def list_offset(self, topic: str, timestamp: int, isolation: int = 0) -> Message:
        topics = [{"name": topic, "partitions": [{"timestamp": timestamp}]}]
        response = self.ask(topic, "ListOffsets", 11, replicaId=-1, isolationLevel=isolation, topics=topics, timeoutMs=TIMEOUT_MS)
        return response["topics"][0]["partitions"][0]


def error_codes(part: object) -> Iterator[int]:
    """The error codes at all levels of a response."""
    if isinstance(part, list):
        for item in part:
            yield from error_codes(item)
    elif isinstance(part, dict):
        for name, value in part.items():
            if name in ("errorCode", "partitionErrorCode"):
                yield value
            elif isinstance(value, list):
                yield from error_codes(value)


def _attempts() -> Iterator[None]:
    """Yields until the timeout. The pauses grow, so that polling does not starve a slow server."""
    deadline, pause_s = time.monotonic() + TIMEOUT_S, 0.01
    while time.monotonic() < deadline:
        yield
        time.sleep(pause_s)
        pause_s = min(pause_s * 1.5, 0.3)
