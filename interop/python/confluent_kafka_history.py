"""Writes a generated history to topics of one partition, or prints their records. For the scenario `reader`.

confluent_kafka_history.py BOOTSTRAP create
confluent_kafka_history.py BOOTSTRAP write SEED STEPS
confluent_kafka_history.py BOOTSTRAP read ISOLATION_LEVEL
"""

import json
import os
import random
import sys
from typing import Any

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition  # type: ignore[import-not-found]
from confluent_kafka.admin import AdminClient, NewTopic  # type: ignore[import-not-found]

SMALL = {"segment.ms": "300", "segment.bytes": "1048576", "segment.index.bytes": "16384", "index.interval.bytes": "200"}
COMPACTED = SMALL | {"min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "500"}
TOPICS = {
    "plain": SMALL | {"preallocate": "true"},
    "compacted": COMPACTED | {"cleanup.policy": "compact"},
    "both": COMPACTED | {"cleanup.policy": "compact,delete"},
}
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]


def create(common: dict[str, Any]) -> None:
    admin = AdminClient(common)
    for future in admin.create_topics([NewTopic(name, 1, 1, config=config) for name, config in TOPICS.items()]).values():
        future.result(60)


def write(common: dict[str, Any], seed: int, steps: int) -> None:
    """Producer 0 has no transactions. The last transactions of the others may stay open."""
    choose = random.Random(seed)
    admin = AdminClient(common)
    offsets = Consumer(common | {"group.id": "unused", "isolation.level": "read_committed"})
    producers = [Producer(common | {"compression.type": choose.choice(CODECS)})]
    for name in ("first", "second"):
        settings = {"transactional.id": name, "transaction.timeout.ms": 900_000, "compression.type": choose.choice(CODECS)}
        producers.append(Producer(common | settings))
        producers[-1].init_transactions(60)
    active: set[int] = set()
    for step in range(steps):
        number, topic = choose.randrange(len(producers)), choose.choice(list(TOPICS))
        producer = producers[number]
        if choose.random() < 0.02 and topic != "compacted":
            start, stable = offsets.get_watermark_offsets(TopicPartition(topic, 0), 60)
            for future in admin.delete_records([TopicPartition(topic, 0, choose.randint(start, (start + stable) // 2))]).values():
                future.result(60)
        elif number in active and choose.random() < 0.3:
            active.remove(number)
            choose.choice([producer.commit_transaction, producer.abort_transaction])(60)
        else:
            if number and number not in active:
                producer.begin_transaction()
                active.add(number)
            for _ in range(choose.randint(1, 5)):
                producer.produce(topic, None if choose.random() < 0.1 else f"{seed}-{step}" * 4, f"key-{choose.randrange(40)}")
            if producer.flush(60):
                sys.exit("records were not delivered")
    # The producers must not end their transactions.
    os._exit(0)


def read(common: dict[str, Any], isolation: str) -> None:
    """Prints each topic's lines as the example read_partitions does."""
    settings = {"group.id": "unused", "isolation.level": isolation, "enable.partition.eof": True, "enable.auto.commit": False}
    consumer = Consumer(common | settings | {"auto.offset.reset": "earliest", "fetch.wait.max.ms": 20})
    consumer.assign([TopicPartition(name, 0, -2) for name in TOPICS])
    lines: dict[str, list[str]] = {name: [] for name in TOPICS}
    unread = set(TOPICS)
    while unread:
        message = consumer.poll(60)
        if message is None or message.error() and message.error().code() != KafkaError._PARTITION_EOF:
            sys.exit(f"cannot read {unread}: {message and message.error()}")
        if message.error():
            unread.discard(message.topic())
        else:
            texts = [json.dumps(it and it.decode()) for it in (message.key(), message.value())]
            lines[message.topic()].append(" ".join([str(message.offset()), *texts]))
    consumer.close()
    print(json.dumps(lines))


if __name__ == "__main__":
    cluster = {"bootstrap.servers": sys.argv[1]}
    match sys.argv[2:]:
        case ["create"]:
            create(cluster)
        case ["write", first, second]:
            write(cluster, int(first), int(second))
        case ["read", level]:
            read(cluster, level)
        case _:
            sys.exit(__doc__)
