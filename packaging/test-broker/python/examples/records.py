"""Writing and reading records, for the examples."""

from __future__ import annotations

import time
import uuid
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer
from ottla import Broker


def send(producer: Producer, topic: str, value: bytes, key: bytes | None = None) -> None:
    """Writes a record, and waits for its acknowledgement."""
    errors: list[KafkaError | None] = []
    producer.produce(topic, value, key, on_delivery=lambda error, _: errors.append(error))
    producer.flush(60)
    assert errors == [None]


def read_all(broker: Broker, topic: str) -> list[bytes | None]:
    """The committed values of a topic with one partition."""
    settings: dict[str, Any] = {"group.id": str(uuid.uuid4()), "auto.offset.reset": "earliest", "enable.partition.eof": True,
                                "fetch.wait.max.ms": 10}
    values: list[bytes | None] = []
    deadline = time.monotonic() + 60
    with Consumer(broker.librdkafka | settings) as consumer:
        consumer.subscribe([topic])
        while time.monotonic() < deadline:
            if (record := consumer.poll(1)) is None:
                continue
            if (error := record.error()) is None:
                values.append(record.value())
            elif error.code() == KafkaError._PARTITION_EOF:
                return values
            else:
                raise KafkaException(error)
    raise TimeoutError(f"The end of {topic} was not reached after {values}")
