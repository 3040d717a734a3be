"""Plain and idempotent writes, including those that a correct client would not send."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from random import Random

from . import batches, clock, errors, logs
from .batches import Record
from .client import LATEST, Client, Message
from .pair import Pair
from .topic import Topic

VERSIONS = [3, 7, 9, 13]


@dataclass
class Write:
    records: list[Record]
    version: int
    attributes: int = 0
    # The producer id on each side.
    ids: dict[str, int] = field(default_factory=dict)
    epoch: int = -1
    sequence: int = -1
    transactional_id: str | None = None
    # The offset that the batch got when it was last accepted.
    offset: int | None = None


def send(pair: Pair, topic: Topic, purpose: str, write: Write) -> int:
    """Produces a batch, and returns the error code."""

    def produce(client: Client) -> Message:
        batch = batches.build(write.records, write.attributes, write.ids.get(client.side.name, -1), write.epoch, write.sequence)
        response = client.produce(topic.name, batch, write.version, write.transactional_id)
        return {
            "error": response["errorCode"],
            "offset": response["baseOffset"],
            "append_time": clock.comparable(response["logAppendTimeMs"]),
            "start": response.get("logStartOffset"),
            "invalid_records": [error["batchIndex"] for error in response.get("recordErrors", [])],
        }

    result = pair.change("Produce", {"purpose": purpose, **vars(write)}, produce)
    if not result["error"] and result["offset"] != write.offset:
        write.offset = result["offset"]
    elif write.ids and result["error"] not in errors.INVALID_BATCH:
        _align_segments(pair, topic, write)
    return result["error"]


def _align_segments(pair: Pair, topic: Topic, refused: Write) -> None:
    """If a refused batch has begun a segment on Apache Kafka, its records begin one on Ottla too, so the history can go on."""
    ottla, apache = pair.both(lambda client: logs.active_segment(client.side, topic.name))
    if ottla < apache and apache == pair.apache.list_offset(topic.name, LATEST)["offset"]:
        pair.require("active segment after a refused batch", {"end": apache}, {"base": ottla}, {"base": apache})
        send(pair, topic, "plain", Write(refused.records, refused.version))


def send_plain(pair: Pair, topic: Topic, random: Random) -> None:
    attributes = batches.GZIP if topic.may_compress and random.random() < 0.3 else 0
    send(pair, topic, "plain", Write(topic.records(may_lack_timestamp=True), random.choice(VERSIONS), attributes))


class IdempotentProducer:
    def __init__(self, pair: Pair, topic: Topic, random: Random, producer_id: int) -> None:
        self._pair, self._topic, self._random = pair, topic, random
        self._ids = {"ottla": producer_id, "apache": producer_id}
        self._epoch = self._sequence = 0
        self._accepted: list[Write] = []

    def step(self) -> None:
        if self._accepted and self._random.random() < 0.2:
            # A broker remembers five batches.
            send(self._pair, self._topic, "retry", self._random.choice(self._accepted[-7:]))
            return
        epochs_and_sequences = {
            "next": (self._epoch, self._sequence),
            "gap": (self._epoch, self._sequence + 2),
            "new epoch": (self._epoch + 1, 0),
            "new epoch with a gap": (self._epoch + 1, 3),
            "old epoch": (max(self._epoch - 1, 0), self._sequence),
        }
        purpose = self._random.choice(["next"] * 8 + list(epochs_and_sequences))
        self.send(purpose, Write(self._topic.records(), self._random.choice(VERSIONS), 0, self._ids, *epochs_and_sequences[purpose]))

    def in_flight(self) -> tuple[Write, Write]:
        """The next two batches."""
        first = Write([Record(self._topic.time, b"k0", b"v")], self._random.choice(VERSIONS), 0, self._ids, self._epoch, self._sequence)
        return first, replace(first, sequence=first.sequence + 1)

    def send(self, purpose: str, write: Write) -> None:
        if not send(self._pair, self._topic, purpose, write):
            self._epoch, self._sequence = write.epoch, write.sequence + len(write.records)
            self._accepted.append(write)
