"""A send_offsets_to_transaction that always returns.

librdkafka 2.16.1 can hang in that call after the group's coordinator has stopped, even beyond the call's own timeout.
"""

from __future__ import annotations

import queue
import threading
from typing import Any

import confluent_kafka as kafka  # type: ignore[import-not-found]

TIMEOUT_S = 15


def send_offsets(producer: Any, offsets: list[Any], group_metadata: Any, timeout_s: int = TIMEOUT_S) -> None:
    """Raises KafkaException if the call hangs. Its thread is then abandoned, and the producer must be replaced."""
    outcome: queue.SimpleQueue[Exception | None] = queue.SimpleQueue()

    def call() -> None:
        try:
            producer.send_offsets_to_transaction(offsets, group_metadata, timeout_s)
            outcome.put(None)
        except kafka.KafkaException as error:
            outcome.put(error)

    threading.Thread(target=call, daemon=True).start()
    try:
        error = outcome.get(timeout=timeout_s + 2)
    except queue.Empty:
        error = kafka.KafkaException(kafka.KafkaError(kafka.KafkaError._TIMED_OUT, "send_offsets_to_transaction hangs"))
    if error:
        raise error
