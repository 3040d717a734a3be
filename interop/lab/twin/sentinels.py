"""Topics on each broker that show when its background work is done, however slow the machine is."""

from __future__ import annotations

import itertools
from collections.abc import Mapping

from ..process import Failure
from . import admin, batches, errors
from .admin import Settings
from .batches import Record
from .client import EARLIEST, Client
from .clock import DAY, START

SETTINGS: dict[str, Settings] = {
    "settings": {},
    "compaction": {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "segment.ms": DAY},
    # Apache Kafka applies retention to compacted topics in another thread.
    "retention": {"retention.ms": 1},
    "compacted-retention": {"retention.ms": 1, "cleanup.policy": "compact,delete"},
}
# These clean bytes give the sentinel the lowest dirty ratio of all logs, so the cleaner takes it last.
BALLAST = 100_000


class Sentinels:
    def __init__(self, client: Client) -> None:
        self._client, self._nodes = client, client.side.nodes
        # Each of these timestamps begins a segment.
        self._timestamps = itertools.count(START, 2 * DAY)
        for node in self._nodes:
            for purpose, settings in SETTINGS.items():
                admin.create(client, f"{purpose}-{node}", [node], settings)
            self._append(f"compaction-{node}", Record(next(self._timestamps), b"ballast", bytes(BALLAST)))
        self.await_compaction()

    def configure(self, changes: Mapping[str, Settings]) -> None:
        """Changes the settings of topics, and waits until the logs use them."""
        batch = batches.build([Record(START, None, bytes(100))])

        def is_applied(topic: str, code: int) -> bool:
            return self._client.produce(topic, batch)["errorCode"] == code

        admin.request_settings(self._client, changes)
        topics = [f"settings-{node}" for node in self._nodes]
        # A broker may apply the first of these together with the changes, in any order. It applies the second after them.
        for limit, code in ((100, errors.MESSAGE_TOO_LARGE), (1000, 0)):
            admin.request_settings(self._client, {topic: {"max.message.bytes": limit} for topic in topics})
            for topic in topics:
                self._client.wait_until(f"{topic} uses a new setting", is_applied, topic, code)

    def await_compaction(self) -> None:
        """Waits until no log is due for compaction."""

        def is_clean(node: int, offset: int) -> bool:
            checkpoint = self._nodes[node].data / "cleaner-offset-checkpoint"
            return checkpoint.exists() and f"compaction-{node} 0 {offset}" in checkpoint.read_text().splitlines()

        record = Record(next(self._timestamps), b"key", b"")
        offsets = {node: self._append(f"compaction-{node}", record) for node in self._nodes}
        for node, offset in offsets.items():
            self._client.wait_until(f"node {node} compacts its logs", is_clean, node, offset)

    def await_retention(self) -> None:
        """Waits for a complete retention check. Of three that reach a sentinel, the second has begun and ended meanwhile."""

        def is_deleted(topic: str, offset: int) -> bool:
            return self._client.list_offset(topic, EARLIEST)["offset"] > offset

        topics = [f"{purpose}-{node}" for purpose in ("retention", "compacted-retention") for node in self._nodes]
        for _ in range(3):
            offsets = {topic: self._append(topic, Record(START, b"key", b"")) for topic in topics}
            for topic, offset in offsets.items():
                self._client.wait_until(f"retention empties {topic}", is_deleted, topic, offset)

    def _append(self, topic: str, record: Record) -> int:
        response = self._client.produce(topic, batches.build([record]))
        if response["errorCode"]:
            raise Failure(f"{self._client.side.name}: a write to {topic} has failed: {response}")
        return response["baseOffset"]
