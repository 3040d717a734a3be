"""One partition: what was written to it, and what a consumer may get from it."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, NamedTuple

from ..soak.batches import Batch
from .consumer import digest

CORRUPT_MESSAGE = 2


class Record(NamedTuple):
    key: bytes
    digest: str


@dataclass(eq=False)
class Case:
    topic: str
    replicas: int
    is_compacted: bool
    is_transactional: bool
    is_large: bool
    committed: dict[int, Record] = field(default_factory=dict)
    # The batches before the damage.
    log: list[Batch] = field(default_factory=list)
    damage: str = ""
    may_be_refused: bool = False
    # The offset of the record that was written after the damage.
    new_offset: int | None = None
    # The losses that the health command has listed.
    lost: set[range] = field(default_factory=set)
    # The offsets and the last error that the present consumer has got.
    received: list[int] = field(default_factory=list)
    error: str = "no error"
    failure: str = ""

    def fail(self, reason: str) -> None:
        self.failure = self.failure or reason

    def acknowledged(self, commits: bool, error: Any, message: Any) -> None:
        if error:
            self.fail(f"a write is refused: {error.str()}")
            return
        if commits:
            self.committed[message.offset()] = Record(message.key(), digest(message))
        if self.damage:
            self.new_offset = message.offset()
            if message.offset() <= self.log[-1].last_offset:
                self.fail(f"a new record gets the old offset {message.offset()}")

    def receive(self, event: dict[str, Any]) -> None:
        """Checks a line of consumer.py."""
        if (offset := event.get("offset")) is None:
            self.error = event["error"]
            if self.replicas > 1 and event["code"] == CORRUPT_MESSAGE:
                self.fail("the consumer gets CORRUPT_MESSAGE despite intact replicas")
        elif self.received and offset <= self.received[-1]:
            self.fail(f"the consumer gets offset {offset} after {self.received[-1]}")
        elif offset not in self.committed:
            self.fail(f"the consumer gets an aborted or unknown record at offset {offset}")
        elif self.committed[offset].digest != event["digest"]:
            self.fail(f"the consumer gets a wrong record at offset {offset}")
        else:
            self.received.append(offset)

    def is_reading(self) -> bool:
        return not self.failure and self.new_offset is not None and self.new_offset not in self.received

    def judge(self) -> None:
        """Checks that the consumer has reached the end, and has skipped only what it may."""
        position = max(self.received, default=-1) + 1
        if self.is_reading():
            self.fail(f"the consumer stays at offset {position} with {self.error}")
        if self.lost and self.replicas > 1:
            self.fail("a loss is listed despite intact replicas")
        due = {it.key: offset for offset, it in sorted(self.committed.items())}.values() if self.is_compacted else self.committed.keys()
        if skipped := sorted(it for it in due if it < position and it not in self.received and not self._is_lost(it)):
            self.fail(f"the consumer skips the offsets {skipped}")

    def _is_lost(self, offset: int) -> bool:
        return any(offset in it for it in self.lost)
