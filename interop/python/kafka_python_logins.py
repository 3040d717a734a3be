"""Tries each login of a JSON file with kafka-python."""

from __future__ import annotations

import logging
import time
from contextlib import closing
from logging.handlers import BufferingHandler
from pathlib import Path
from typing import Any

from kafka import KafkaConsumer, KafkaProducer  # type: ignore[attr-defined]
from kafka.errors import KafkaError  # type: ignore[import-not-found]
from kafka.net.sasl.oauth import AbstractTokenProvider  # type: ignore[import-not-found]
from login_attempts import TIMEOUT_S, Attempt, run


class TokenFile(AbstractTokenProvider):
    def __init__(self, path: str) -> None:
        self._path = Path(path)

    def token(self) -> str:
        return self._path.read_text()


def settings(attempt: Attempt) -> dict[str, Any]:
    login = attempt["login"]
    found = {
        "bootstrap_servers": login["bootstrap"],
        "bootstrap_timeout_ms": 10_000,
        "security_protocol": attempt["protocol"],
        "sasl_mechanism": login["mechanism"],
        "sasl_plain_username": login["user"],
        "sasl_plain_password": login["password"],
        "sasl_oauth_token_provider": login["jwt"] and TokenFile(login["jwt"]),
        "sasl_kerberos_service_name": login["service"],
        "ssl_cafile": login["ca"],
        "ssl_certfile": login["certificate"],
        "ssl_keyfile": login["certificate"],
    }
    return {key: value for key, value in found.items() if value}


def produce(attempt: Attempt) -> int:
    """The offset of the first record."""
    # A failed TLS handshake is only logged, and ends in a timeout.
    log = BufferingHandler(capacity=1000)
    log.setLevel(logging.ERROR)
    logging.getLogger("kafka").addHandler(log)
    try:
        with closing(KafkaProducer(**settings(attempt))) as producer:
            sent = [producer.send(attempt["topic"], value.encode()) for value in attempt["values"]]
            return min(future.get(TIMEOUT_S).offset for future in sent)
    except KafkaError as error:
        raise KafkaError(error, *{record.getMessage() for record in log.buffer}) from error
    finally:
        logging.getLogger("kafka").removeHandler(log)


def round_trip(attempt: Attempt) -> list[str]:
    first = produce(attempt)
    group = {"group_id": attempt["name"], "auto_offset_reset": "earliest", "enable_auto_commit": False}
    received: list[str] = []
    with closing(KafkaConsumer(attempt["topic"], **settings(attempt), **group)) as consumer:
        deadline = time.monotonic() + TIMEOUT_S
        while len(received) < len(attempt["values"]) and time.monotonic() < deadline:
            for records in consumer.poll(timeout_ms=1000).values():
                received += [record.value.decode() for record in records if record.offset >= first]
        consumer.commit()
    return received


if __name__ == "__main__":
    run(round_trip, KafkaError)
