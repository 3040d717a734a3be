"""The librdkafka writer of lab/delivery, which describes its input and output. The arguments are the brokers and the topic."""

from __future__ import annotations

import sys
from collections.abc import Callable

from confluent_kafka import KafkaException, Producer  # type: ignore[import-not-found]

TIMEOUT_S = 60


def until_answered(call: Callable[[float], None]) -> None:
    while True:
        try:
            return call(TIMEOUT_S)
        except KafkaException as error:
            if not error.args[0].retriable():
                raise
            print(error, file=sys.stderr)


def main(bootstrap: str, topic: str) -> None:
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": "librdkafka", "compression.type": "lz4", "reconnect.backoff.max.ms": 1000})
    until_answered(producer.init_transactions)
    group: list[list[str]] = []
    for fields in map(str.split, sys.stdin):
        if len(fields) > 1:
            group.append(fields)
            continue
        while True:
            try:
                producer.begin_transaction()
                for key, id, due, value in group:
                    headers = [(name, text) for name, text in (("ottla.deliver.id", id), ("ottla.deliver.at", due)) if text != "-"]
                    producer.produce(topic, None if value == "-" else value, key, headers=headers)
                producer.flush()
                until_answered(producer.commit_transaction if fields == ["commit"] else producer.abort_transaction)
                break
            except KafkaException as error:
                print(error, file=sys.stderr)
                until_answered(producer.abort_transaction)
        group.clear()
        print("done", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
