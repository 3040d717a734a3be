"""The clients of upgrade-features: `COMMAND SETTINGS ARGUMENT...`, with librdkafka's settings as JSON.

Each prints a record per line, as a JSON array of its topic, partition, offset, timestamp, key and the hash of its value.
"""

from __future__ import annotations

import hashlib
import itertools
import json
import select
import sys
import time
import uuid
from collections.abc import Callable
from typing import Any

from confluent_kafka import (  # type: ignore[import-not-found]
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)

TIMEOUT_S = 60
RECORDS_PER_TURN = 12


def is_over(wait_s: float) -> bool:
    return bool(select.select([sys.stdin], [], [], wait_s)[0])


def note(message: Any) -> None:
    if message.error():
        raise KafkaException(message.error())
    place = [message.topic(), message.partition(), message.offset()]
    print(json.dumps([*place, message.timestamp()[1], message.key().decode(), hashlib.sha256(message.value() or b"").hexdigest()[:16]]), flush=True)


def turn_timestamp() -> int:
    """The timestamp for all records between two flushes.

    A broker answers a repeated batch with that batch's largest timestamp, which librdkafka then reports for each of its records.
    """
    return time.time_ns() // 1_000_000


def send(producer: Any, schema_id: str, topics: tuple[str, ...]) -> list[Any]:
    """Sends JSON values with unique keys, and returns the delivery reports."""
    reports: list[Any] = []
    timestamp = turn_timestamp()
    for topic in topics * RECORDS_PER_TURN:
        key = uuid.uuid4().hex
        value = b"\0" + int(schema_id).to_bytes(4, "big") + json.dumps({"id": key * 8}).encode()
        producer.produce(topic, value, key, timestamp=timestamp, on_delivery=lambda _, message: reports.append(message))
    producer.flush()
    return reports


def repeat(call: Callable[[int], None]) -> None:
    while True:
        try:
            return call(TIMEOUT_S)
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


def write(settings: dict[str, Any], schema_id: str, *topics: str) -> None:
    """Prints the acknowledged records until the standard input ends. A failed send is an error."""
    producer = Producer(settings | {"enable.idempotence": True})
    while not is_over(0.1):
        for message in send(producer, schema_id, topics):
            note(message)


def update(settings: dict[str, Any], topic: str) -> None:
    """Like `write`, but each key is written in up to twelve turns and then left alone. The last record of every fifth key is a tombstone."""
    producer, prefix = Producer(settings | {"enable.idempotence": True}), uuid.uuid4().hex
    for turn in itertools.takewhile(lambda _: not is_over(0.5), itertools.count()):
        timestamp = turn_timestamp()
        for key in range(turn, turn + RECORDS_PER_TURN):
            value = None if key == turn and key % 5 == 0 else str(turn)
            producer.produce(topic, value, f"{prefix}-{key}", timestamp=timestamp, on_delivery=lambda _, message: note(message))
        producer.flush()


def transact(settings: dict[str, Any], schema_id: str, *topics: str) -> None:
    """Aborts every other transaction, and prints the committed records until the standard input ends."""
    producer = Producer(settings | {"transactional.id": "shop"})
    repeat(producer.init_transactions)
    while not is_over(0.5):
        for end in (producer.abort_transaction, producer.commit_transaction):
            producer.begin_transaction()
            reports = send(producer, schema_id, topics)
            repeat(end)
        for message in reports:
            note(message)


def follow(settings: dict[str, Any], group: str, *topics: str) -> None:
    """Reads in a group until the standard input ends."""
    consumer = Consumer(settings | {"group.id": group, "auto.offset.reset": "earliest", "auto.commit.interval.ms": 500})
    consumer.subscribe(list(topics))
    while not is_over(0):
        for message in consumer.consume(1000, 0.2):
            note(message)
    consumer.close()


def read(settings: dict[str, Any], *topics: str) -> None:
    """Prints all committed records of the topics that exist."""
    consumer = Consumer(settings | {"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, "check.crcs": True,
                                    "auto.offset.reset": "error"})
    known = consumer.list_topics(timeout=TIMEOUT_S).topics
    left = {(topic, index) for topic in topics if topic in known for index in known[topic].partitions}
    consumer.assign([TopicPartition(*partition, OFFSET_BEGINNING) for partition in left])
    while left:
        for message in consumer.consume(1000, 0.1):
            if message.error() and message.error().code() == KafkaError._PARTITION_EOF:
                left.discard((message.topic(), message.partition()))
            else:
                note(message)
    consumer.close()


if __name__ == "__main__":
    commands: dict[str, Callable[..., None]] = {"write": write, "update": update, "transact": transact, "follow": follow, "read": read}
    commands[sys.argv[1]](json.loads(sys.argv[2]), *sys.argv[3:])
