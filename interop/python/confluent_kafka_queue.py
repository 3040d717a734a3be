"""The librdkafka clients of lab/queues and bench/ordered_queue.py. The first argument names a function of this file."""

from __future__ import annotations

import os
import random
import sys
import time

import confluent_kafka as kafka  # type: ignore[import-not-found]


def produce(bootstrap: str, topic: str, *settings: str) -> None:
    """Sends a record of 100 bytes for each key on standard input."""
    errors = []
    producer = kafka.Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, **dict(it.split("=") for it in settings)})
    for line in sys.stdin:
        producer.produce(topic, b"x" * 100, line.strip(), on_delivery=lambda error, _: errors.append(error))
        producer.poll(0)
    if producer.flush(120) or any(errors):
        sys.exit(f"not all records were written: {next(filter(None, errors), 'timed out')}")


def member(bootstrap: str, topic: str, group: str, name: str, history: str, outage: str, release_rate: str, seed: str, slow_rate: str) -> None:
    """The member that lab/queues/history.py describes."""
    chance = random.Random(seed)
    settings = {"bootstrap.servers": bootstrap, "group.id": group, "share.acknowledgement.mode": "explicit"}
    with open(history, "ab", buffering=0) as notes, kafka.ShareConsumer(settings) as consumer:

        def note(event: str, record: kafka.Message) -> None:
            notes.write(f"{event} {name} {record.offset()} {record.key().decode()} {record.delivery_count()}\n".encode())

        consumer.subscribe([topic])
        while True:
            records = list(consumer.poll(1.0))
            for record in records:
                if record.error():
                    raise kafka.KafkaException(record.error())
                note("got", record)
            for record in records:
                time.sleep(1 if chance.random() < float(slow_rate) else chance.uniform(0, 0.02))
                fails = os.path.exists(outage) or (record.delivery_count() < 4 and chance.random() < float(release_rate))
                note("release" if fails else "accept", record)
                consumer.acknowledge(record, kafka.AcknowledgeType.RELEASE if fails else kafka.AcknowledgeType.ACCEPT)
            if records and list(consumer.commit_sync().values()) == [None]:
                for record in records:
                    note("confirmed", record)


def sleeper(bootstrap: str, topic: str, history: str, work_s: str) -> None:
    """Sleeps for each record, with default settings. Notes its process id, the start, the end and the offsets of each poll's work."""
    settings = {"bootstrap.servers": bootstrap, "group.id": topic, "log_level": 3}
    with open(history, "ab", buffering=0) as notes, kafka.ShareConsumer(settings) as consumer:
        consumer.subscribe([topic])
        while True:
            records, start = list(consumer.poll(1.0)), time.monotonic()
            for record in records:
                if record.error():
                    raise kafka.KafkaException(record.error())
                time.sleep(float(work_s))
            if records:
                notes.write(f"{os.getpid()} {start} {time.monotonic()} {' '.join(str(it.offset()) for it in records)}\n".encode())


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
