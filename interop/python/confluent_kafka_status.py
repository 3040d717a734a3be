"""Clients for the statuses of groups: `BOOTSTRAP feed TOPIC...` writes records, and `BOOTSTRAP ROLE GROUP TOPIC` consumes them."""

from __future__ import annotations

import sys
import time

from confluent_kafka import Consumer, Producer, ShareConsumer, TopicPartition  # type: ignore[import-not-found]


def feed(bootstrap: str, topics: list[str]) -> None:
    """Writes two records per second. Their timestamps in `busy` are two days old, which must not affect a status."""
    producer = Producer({"bootstrap.servers": bootstrap})
    transactional = Producer({"bootstrap.servers": bootstrap, "transactional.id": "feed"})
    transactional.init_transactions()
    for finish in (transactional.commit_transaction, transactional.abort_transaction):
        transactional.begin_transaction()
        transactional.produce("transactions", b"record")
        transactional.flush()
        finish()
    for _ in range(5):
        producer.produce("idle", b"record")
    for _ in range(3000):
        producer.produce("backlog", b"record")
    while True:
        for topic in topics:
            age_s = 2 * 86400 if topic == "busy" else 0
            producer.produce(topic, bytes(2000 if topic == "small" else 10), timestamp=int((time.time() - age_s) * 1000))
        producer.poll(0)
        time.sleep(0.5)


def consume(bootstrap: str, role: str, group: str, topic: str) -> None:
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest",
                         "enable.auto.commit": role not in ("exactly-once", "stuck"),
                         "group.protocol": "consumer" if group.endswith("848") else "classic"})
    if role == "assigned":
        consumer.assign([TopicPartition(topic, 0, 0)])
    else:
        consumer.subscribe([topic])
    producer = None
    if role == "exactly-once":
        producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": group})
        producer.init_transactions()
    while True:
        messages = consumer.consume(20 if role == "exactly-once" else 1, 5)
        for error in filter(None, (it.error() for it in messages)):
            print(group, error, file=sys.stderr)
        records = [it for it in messages if it.error() is None]
        if not records:
            continue
        if producer is not None:
            producer.begin_transaction()
            producer.produce("results", b"result")
            producer.send_offsets_to_transaction([TopicPartition(topic, 0, records[-1].offset() + 1)], consumer.consumer_group_metadata())
            producer.commit_transaction()
        if role == "moving" and records[-1].topic() == topic:
            consumer.commit(asynchronous=False)
            consumer.subscribe(["idle"])
        if role in ("paused", "stuck"):
            consumer.pause(consumer.assignment())
        time.sleep({"slow": 1, "recovering": 0.25}.get(role, 0))


def hold(bootstrap: str, group: str, topic: str) -> None:
    """A member of a share group that finishes some records, and then no longer polls."""
    consumer = ShareConsumer({"bootstrap.servers": bootstrap, "group.id": group, "max.poll.interval.ms": 86_400_000})
    consumer.subscribe([topic])
    for _ in range(3):
        while not list(consumer.poll(1.0)):
            pass
    time.sleep(86_400)


if __name__ == "__main__":
    if sys.argv[2] == "feed":
        feed(sys.argv[1], sys.argv[3:])
    elif sys.argv[2] == "holding":
        hold(sys.argv[1], *sys.argv[3:])
    else:
        consume(*sys.argv[1:])
