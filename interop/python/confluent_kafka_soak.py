"""The soak's librdkafka clients. lab/soak/agents.py describes the requests."""

from __future__ import annotations

import json
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import confluent_kafka as kafka  # type: ignore[import-not-found]

TIMEOUT_S = 15

clients: dict[int, Any] = {}
threads = ThreadPoolExecutor(64)
output = threading.Lock()


class Producer:
    def __init__(self, settings: dict[str, str]) -> None:
        self._producer = kafka.Producer(settings)

    def send(self, topic: str, records: list[Any]) -> list[int]:
        reports: dict[int, Any] = {}
        for index, (partition, *texts) in enumerate(records):
            key, value = (None if text is None else text.encode("latin-1") for text in texts)
            self._producer.produce(topic, value, key, partition, on_delivery=lambda *report, at=index: reports.update({at: report}))
        self._producer.flush()
        for error, _ in reports.values():
            if error:
                raise kafka.KafkaException(error)
        return [reports[index][1].offset() for index in range(len(records))]

    def send_offsets(self, topic: str, ends: list[Any], consumer: int) -> None:
        offsets = [kafka.TopicPartition(topic, *end) for end in ends]
        self._producer.send_offsets_to_transaction(offsets, clients[consumer].group_metadata(), TIMEOUT_S)

    def init(self) -> None:
        self._producer.init_transactions(TIMEOUT_S)

    def begin(self) -> None:
        self._producer.begin_transaction()

    def commit(self) -> None:
        self._producer.commit_transaction(TIMEOUT_S)

    def abort(self) -> None:
        self._producer.abort_transaction(TIMEOUT_S)

    def close(self) -> None:
        self._producer.purge()


class Consumer:
    def __init__(self, settings: dict[str, str]) -> None:
        self._consumer = kafka.Consumer(settings)
        self._rows: list[Any] = []

    def subscribe(self, topic: str) -> None:
        # A rebalance within `poll` returns to the committed offsets, so the rows that were collected come again.
        self._consumer.subscribe([topic], on_revoke=lambda *_: self._rows.clear())

    def poll(self) -> list[Any]:
        self._rows = []
        while (message := self._consumer.poll(0 if self._rows else 0.5)) is not None:
            if message.error():
                raise kafka.KafkaException(message.error())
            texts = (None if data is None else data.decode("latin-1") for data in (message.key(), message.value()))
            self._rows.append([message.partition(), message.offset(), *texts])
        return self._rows

    def commit(self) -> None:
        # A synchronous commit has no timeout.
        self._consumer.commit(asynchronous=True)

    def group_metadata(self) -> Any:
        return self._consumer.consumer_group_metadata()

    def close(self) -> None:
        self._consumer.close()


def perform(client: int, call: str, **arguments: Any) -> Any:
    if call == "open":
        clients[client] = (Producer if arguments["kind"] == "producer" else Consumer)(arguments["settings"])
    elif call == "close":
        threading.Thread(target=clients.pop(client).close).start()
    else:
        return getattr(clients[client], call)(**arguments)
    return None


def answer(id: int, **request: Any) -> None:
    try:
        response = {"result": perform(**request)}
    except Exception as error:  # noqa: BLE001 - the caller gets every error
        response = {"error": repr(error)}
    with output:
        print(json.dumps({"id": id, **response}), flush=True)


for line in sys.stdin:
    threads.submit(answer, **json.loads(line))
# Calls that still wait for a broker must not keep the process alive.
os._exit(0)
