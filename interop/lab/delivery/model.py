"""The records that a writer sends, and those that the target's consumers must get."""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import dataclass, field

from ..process import Failure

# A record that is replaced or cancelled is due at least this much later, so that an outage rarely decides the outcome.
MARGIN_MS = 45_000
MAX_DELAY_MS = 60_000


@dataclass
class Record:
    key: str
    id: str | None
    # A cancellation has neither a time nor a value.
    due_ms: int | None
    value: str | None
    # The time at which its write or transaction was acknowledged. It stays None in an aborted transaction.
    acknowledged_ms: int | None = None
    successors: list[Record] = field(default_factory=list)

    def line(self) -> str:
        return " ".join("-" if it is None else str(it) for it in (self.key, self.id, self.due_ms, self.value))


class Author:
    """Generates the records of one writer. Without transactions, each has an id, since the writer may repeat it."""

    def __init__(self, name: str, has_transactions: bool, seed: int) -> None:
        self.name, self.has_transactions, self._random = name, has_transactions, random.Random(f"{name} {seed}")
        self.records: list[Record] = []
        self._replaceable: list[Record] = []

    def group(self, size: int, now_ms: int) -> tuple[list[Record], bool]:
        """The next records, and whether they are to be committed."""
        self._replaceable = [it for it in self._replaceable if it.acknowledged_ms and (it.due_ms or 0) > now_ms + MARGIN_MS]
        self._random.shuffle(self._replaceable)
        records = []
        for _ in range(size):
            value = f"{self.name}-{len(self.records)}"
            due_ms = now_ms + self._random.randrange(0 if self.has_transactions else MARGIN_MS, MAX_DELAY_MS)
            has_id = not self.has_transactions or self._random.random() < 0.7
            record = Record(f"{self.name}-{self._random.randrange(500)}", value if has_id else None, due_ms, value)
            if self._replaceable and self._random.random() < 0.2:
                earlier = self._replaceable.pop()
                record = Record(earlier.key, earlier.id, *((due_ms, value) if self._random.random() < 0.5 else (None, None)))
                earlier.successors.append(record)
            records.append(record)
            self.records.append(record)
        self._replaceable += (it for it in records if it.id and it.value)
        return records, not self.has_transactions or self._random.random() < 0.85


def judge(authors: list[Author], received: list[tuple[str, int]]) -> str:
    """Compares the values that a group has received at distinct offsets, each with its time of arrival, with the model."""
    counts, first_ms = Counter(value for value, _ in received), dict(reversed(received))
    tally: Counter[str] = Counter()
    for author in authors:
        for record in author.records:
            if record.value is None or record.due_ms is None:
                continue
            count = counts.pop(record.value, 0)
            replaced_ms = [it.acknowledged_ms for it in record.successors if it.acknowledged_ms]
            if record.acknowledged_ms is None:
                kind, is_right = "aborted", count == 0
            elif replaced_ms and replaced_ms[0] < record.due_ms:
                kind, is_right = "replaced or cancelled", count == 0
            elif replaced_ms:
                kind, is_right = "undecided", count <= 1
            elif not author.has_transactions and record.acknowledged_ms >= record.due_ms:
                kind, is_right = "undecided", count >= 1
            else:
                kind, is_right = "delivered", count == 1
            if not is_right or first_ms.get(record.value, record.due_ms) < record.due_ms:
                raise Failure(f"{record} should be {kind}, but has arrived {count} times, first at {first_ms.get(record.value)}")
            tally[kind] += 1
    if counts:
        raise Failure(f"nobody has written {list(counts)[:5]}")
    if tally["undecided"] > tally.total() // 100:
        raise Failure(f"the writers were held up too long to judge the run: {dict(tally)}")
    return ", ".join(f"{count:,} {kind}" for kind, count in tally.most_common())
