"""Writes logs batch by batch with librdkafka."""

from __future__ import annotations

import importlib
import time
from typing import Any

from ..process import Failure
from ..soak.batches import CONTROL
from .broker import Broker, eventually, properties
from .driver import Record

TIMEOUT_S = 60


class Writer:
    """Writes to partition 0, and keeps what was acknowledged. The names of aborted records begin with "aborted"."""

    def __init__(self, broker: Broker, topic: str, **settings: Any) -> None:
        self.broker, self.topic = broker, topic
        self.records: list[Record] = []
        self.keys: dict[int, str] = {}
        settings = {"bootstrap_servers": broker.address, "linger_ms": 1000, "message_max_bytes": 20 << 20, **settings}
        config = dict(line.split("=") for line in properties(settings))
        self._producer = importlib.import_module("confluent_kafka").Producer(config | {"log_level": "0"})
        self._producer.list_topics(topic, TIMEOUT_S)
        if "transactional_id" in settings:
            self._producer.init_transactions(TIMEOUT_S)

    def another(self, **settings: Any) -> Writer:
        """A second producer, which adds to the same list of records."""
        other = Writer(self.broker, self.topic, **settings)
        other.records, other.keys = self.records, self.keys
        return other

    def batch(self, count: int = 3, size: int | None = 20, name: str = "r", key: str | None = None) -> Writer:
        """Without a key, each record gets its own. Without a size, the records are tombstones."""
        outcomes: list[Any] = []
        for number in range(len(self.records), len(self.records) + count):
            value = None if size is None else f"{name}{number} {'x' * size}"
            self._producer.produce(self.topic, value, key or f"k{number}", partition=0, on_delivery=lambda _, sent: outcomes.append(sent))
        if self._producer.flush(TIMEOUT_S):
            raise Failure(f"a batch of {self.topic} was not acknowledged within {TIMEOUT_S} s")
        for sent in outcomes:
            if sent.error():
                raise Failure(f"a record of {self.topic} was refused: {sent.error()}")
            stored = sent.value() or b""
            self.records.append(Record(sent.offset(), stored.split(b" ")[0].decode(), len(stored), sent.timestamp()[1]))
            self.keys[sent.offset()] = sent.key().decode()
        # With segment.ms=1, the next batch then begins a segment.
        time.sleep(0.003)
        return self

    def batches(self, number: int, **options: Any) -> Writer:
        for _ in range(number):
            self.batch(**options)
        return self

    def begin(self) -> Writer:
        self._producer.begin_transaction()
        return self

    def end(self, commit: bool) -> Writer:
        """Ends the transaction, and waits for its marker, which follows the response."""
        (self._producer.commit_transaction if commit else self._producer.abort_transaction)(TIMEOUT_S)
        eventually("the marker is written", lambda: self.broker.batches(self.topic)[-1].attributes & CONTROL)
        time.sleep(0.003)
        return self

    def committed(self, batches: int = 2, **options: Any) -> Writer:
        return self.begin().batches(batches, **options).end(commit=True)

    def aborted(self, batches: int = 2, **options: Any) -> Writer:
        return self.begin().batches(batches, name="aborted", **options).end(commit=False)


def plain(broker: Broker, topic: str, **settings: Any) -> Writer:
    """Creates a topic with these settings."""
    broker.create(topic, **settings)
    return Writer(broker, topic)


def transactional(broker: Broker, topic: str, **settings: Any) -> Writer:
    broker.create(topic, **settings)
    return Writer(broker, topic, transactional_id=topic)


def interleaved(broker: Broker, topic: str, **settings: Any) -> Writer:
    """Creates a topic with committed and aborted transactions of two producers, which ends with a commit."""
    writer = transactional(broker, topic, **settings)
    other = writer.another(transactional_id=f"{topic}-other")
    writer.committed().aborted().committed()
    other.begin().batches(2, name="aborted")
    writer.committed().aborted()
    other.batch(name="aborted").end(commit=False)
    return writer.committed()
