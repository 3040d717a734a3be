"""The requests of the tiering scenarios, made without a client library."""

from __future__ import annotations

import struct
from typing import NamedTuple

from ..client_parity.wire import Unavailable
from ..probes import LIST_OFFSETS, PRODUCE, Broker

DELETE_TOPICS, DELETE_RECORDS, ELECT_LEADERS, INCREMENTAL_ALTER_CONFIGS = 20, 21, 43, 44
# The timestamps with a special meaning in ListOffsets.
SPECIAL = LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING_UPLOAD = -1, -2, -3, -4, -5, -6
# The kinds of resources that have settings.
TOPIC, BROKER = 2, 4
ELECTION_NOT_NEEDED = 84
TIMEOUT_MS = 30_000


class Found(NamedTuple):
    """An answer to ListOffsets."""

    timestamp: int
    offset: int
    leader_epoch: int


class Admin(Broker):
    def list_offset(self, topic: str, index: int, timestamp: int, is_committed: bool = False) -> Found:
        # A flexible version: lengths are one higher, and the header and each structure end with an empty list of tags.
        request = struct.pack(">xi?BB", -1, is_committed, 2, len(topic) + 1) + topic.encode()
        response = self._call(LIST_OFFSETS, 11, request + struct.pack(">Biiq2xix", 2, index, -1, timestamp, TIMEOUT_MS))
        response.take(len(topic) + 12)
        _check(response.integer(2), f"ListOffsets {timestamp}")
        return Found(response.integer(8), response.integer(8), response.integer(4))

    def append(self, topic: str, index: int, batch: bytes) -> None:
        """Writes a record batch with acks=all."""
        request = struct.pack(">hhi", -1, -1, TIMEOUT_MS) + _partition(topic, index) + struct.pack(">i", len(batch))
        response = self._call(PRODUCE, 3, request + batch)
        response.take(len(topic) + 14)
        _check(response.integer(2), "Produce")

    def elect_preferred(self, topic: str, index: int) -> None:
        response = self._call(ELECT_LEADERS, 1, b"\0" + _partition(topic, index) + struct.pack(">i", TIMEOUT_MS))
        response.take(4)
        _check(response.integer(2), "ElectLeaders")
        response.take(len(topic) + 14)
        error = response.integer(2)
        _check(0 if error == ELECTION_NOT_NEEDED else error, "ElectLeaders")

    def configure(self, topic: str, settings: dict[str, str]) -> None:
        self._alter(TOPIC, topic, settings)

    def configure_brokers(self, settings: dict[str, str]) -> None:
        self._alter(BROKER, "", settings)

    def _alter(self, kind: int, name: str, settings: dict[str, str]) -> None:
        changes = b"".join(_string(key) + b"\0" + _string(value) for key, value in settings.items())
        request = struct.pack(">ib", 1, kind) + _string(name) + struct.pack(">i", len(settings)) + changes + b"\0"
        response = self._call(INCREMENTAL_ALTER_CONFIGS, 0, request)
        response.take(8)
        error = response.integer(2)
        _check(error, f"IncrementalAlterConfigs ({response.string()})")

    def delete_records(self, topic: str, index: int, before: int) -> None:
        response = self._call(DELETE_RECORDS, 1, _partition(topic, index) + struct.pack(">qi", before, TIMEOUT_MS))
        response.take(len(topic) + 26)
        _check(response.integer(2), "DeleteRecords")

    def delete_topic(self, topic: str) -> None:
        response = self._call(DELETE_TOPICS, 1, struct.pack(">i", 1) + _string(topic) + struct.pack(">i", TIMEOUT_MS))
        response.take(len(topic) + 10)
        _check(response.integer(2), "DeleteTopics")


def _partition(topic: str, index: int) -> bytes:
    """The start of a list with one topic and one partition."""
    return struct.pack(">i", 1) + _string(topic) + struct.pack(">ii", 1, index)


def _string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def _check(error: int, api: str) -> None:
    if error:
        raise Unavailable(f"{api} has the error {error}")
