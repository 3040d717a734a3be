"""Tries each login of a JSON file with librdkafka."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer  # type: ignore[import-not-found]
from login_attempts import TIMEOUT_S, Attempt, run


def settings(attempt: Attempt) -> dict[str, Any]:
    login = attempt["login"]
    found = {
        "bootstrap.servers": login["bootstrap"],
        "security.protocol": attempt["protocol"],
        "sasl.mechanism": login["mechanism"],
        "ssl.ca.location": login["ca"],
        "ssl.certificate.location": login["certificate"],
        "ssl.key.location": login["certificate"],
    }
    if login["password"]:
        found |= {"sasl.username": login["user"], "sasl.password": login["password"]}
    if login["jwt"]:
        found["oauth_cb"] = lambda _: (Path(login["jwt"]).read_text(), time.time() + 3600)
    if login["keytab"]:
        # The ticket cache is filled already, so librdkafka need not run kinit.
        found |= {"sasl.kerberos.service.name": login["service"], "sasl.kerberos.min.time.before.relogin": "0"}
    return {key: value for key, value in found.items() if value}


def produce(attempt: Attempt) -> int:
    """The offset of the first record. Fails at the first error, since librdkafka retries a refused login."""
    errors: list[KafkaError] = []
    offsets: list[int] = []

    def delivered(error: KafkaError | None, message: Any) -> None:
        if error:
            errors.append(error)
        else:
            offsets.append(message.offset())

    producer = Producer(settings(attempt) | {"error_cb": errors.append, "message.timeout.ms": TIMEOUT_S * 1000})
    for value in attempt["values"]:
        producer.produce(attempt["topic"], value.encode(), on_delivery=delivered)
    while len(offsets) < len(attempt["values"]):
        producer.poll(0.1)
        if errors:
            raise KafkaException(errors[0])
    return offsets[0]


def round_trip(attempt: Attempt) -> list[str]:
    first = produce(attempt)
    group = {"group.id": attempt["name"], "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer(settings(attempt) | group)
    received: list[str] = []
    try:
        consumer.subscribe([attempt["topic"]])
        deadline = time.monotonic() + TIMEOUT_S
        while len(received) < len(attempt["values"]) and time.monotonic() < deadline:
            message = consumer.poll(0.2)
            if message is None:
                continue
            if message.error():
                raise KafkaException(message.error())
            if message.offset() >= first:
                received.append(message.value().decode())
        consumer.commit(asynchronous=False)
    finally:
        consumer.close()
    return received


if __name__ == "__main__":
    run(round_trip, KafkaException)
