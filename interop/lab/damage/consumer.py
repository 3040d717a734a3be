"""consumer.py BOOTSTRAP TOPIC FETCH_BYTES: prints a JSON line for each record and error of partition 0, until it is killed.

Each consumer has its own process, since a damaged batch can make librdkafka abort.
"""

from __future__ import annotations

import hashlib
import importlib
import json
import sys
from typing import Any


def digest(message: Any) -> str:
    return hashlib.sha256(repr((message.key(), message.value(), message.timestamp()[1])).encode()).hexdigest()


def main(bootstrap: str, topic: str, fetch_bytes: str) -> None:
    kafka = importlib.import_module("confluent_kafka")
    consumer = kafka.Consumer({
        "bootstrap.servers": bootstrap, "group.id": "unused", "enable.auto.commit": False, "auto.offset.reset": "earliest",
        "isolation.level": "read_committed", "check.crcs": False, "max.partition.fetch.bytes": fetch_bytes,
    })
    consumer.assign([kafka.TopicPartition(topic, 0, 0)])
    while True:
        message = consumer.poll()
        error = message.error()
        event = {"code": error.code(), "error": error.str()} if error else {"offset": message.offset(), "digest": digest(message)}
        print(json.dumps(event), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
