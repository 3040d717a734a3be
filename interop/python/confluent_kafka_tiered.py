"""The clients of the tiering scenarios. Both print one JSON array per line.

`write BOOTSTRAP TOPIC PARTITIONS NAME BYTES` writes records of that size until its standard input ends. An idempotent producer and two
transactional ones take turns; the transactions of one are long enough to span segments. It prints the outcome and the records of each
transaction. `write-plain` runs only the idempotent producer.

`read BOOTSTRAP TOPIC PARTITIONS [END...]` reads with `read_committed` from the beginning to the end. It prints each record, and each partition's end.
It leaves a partition beyond its offset END, since it may never catch up with a writer.
"""

from __future__ import annotations

import hashlib
import itertools
import json
import select
import sys
from typing import Any

from confluent_kafka import (  # type: ignore[import-not-found]
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)

PAUSE_S = 0.1
RECORDS_PER_TURN = 4


def value_of(label: str, size: int) -> bytes:
    """A value that can be compressed to about a half, and that the reader can verify."""
    return hashlib.shake_128(label.encode()).hexdigest(size // 2).encode()


def note(*fields: object) -> None:
    print(json.dumps(fields), flush=True)


class Writer:
    def __init__(self, bootstrap: str, name: str, turns: int) -> None:
        """A transaction lasts for `turns` turns. With 0, there are no transactions."""
        self._name, self._turns = name, turns
        self._settings = {"bootstrap.servers": bootstrap, "enable.idempotence": True, "reconnect.backoff.max.ms": 1000}
        if turns:
            self._settings |= {"transactional.id": name, "transaction.timeout.ms": 300_000}
        self._producer: Any = None
        self._numbers, self._transactions, self._turn = itertools.count(), 0, 0
        # The partition, offset and label of each record since the last outcome. The offset is None until it is acknowledged.
        self._records: list[list[Any]] = []

    def take_turn(self, topic: str, partitions: int, size: int) -> None:
        if self._producer is None:
            self._producer = Producer(self._settings)
            if self._turns:
                self._repeat(self._producer.init_transactions)
        if self._turns and not self._turn:
            self._producer.begin_transaction()
        self._turn += 1
        try:
            for partition in [*range(partitions)] * RECORDS_PER_TURN:
                self._send(topic, partition, size)
            self._producer.flush()
        except KafkaException as error:
            # The transaction has failed, which its commit reports.
            print(error, file=sys.stderr)
        if self._turn >= self._turns:
            self.finish()

    def finish(self) -> None:
        if self._turn:
            outcome = self._end_transaction() if self._turns else "committed"
            note(outcome, self._records)
            self._records, self._turn = [], 0

    def _send(self, topic: str, partition: int, size: int) -> None:
        label = f"{self._name}-{next(self._numbers)}"
        record = [partition, None, label]

        def delivered(error: Any, message: Any) -> None:
            record[1] = None if error else message.offset()

        self._producer.produce(topic, value_of(label, size), label, partition, on_delivery=delivered)
        self._records.append(record)

    def _end_transaction(self) -> str:
        self._transactions += 1
        try:
            # Two of three long transactions are aborted, and one of three short ones.
            if (self._transactions % 3 == 0) == (self._turns > 1):
                try:
                    self._repeat(self._producer.commit_transaction)
                    return "committed"
                except KafkaException as error:
                    if not error.args[0].txn_requires_abort():
                        raise
                    print(error, file=sys.stderr)
            self._repeat(self._producer.abort_transaction)
            return "aborted"
        except KafkaException as error:
            sys.exit(f"{self._name} cannot end its transaction: {error}")

    @staticmethod
    def _repeat(call: Any) -> None:
        while True:
            try:
                return call(30)
            except KafkaException as error:
                if not error.args[0].retriable():
                    raise


def write(command: str, bootstrap: str, topic: str, partitions: str, name: str, size: str) -> None:
    kinds = {"plain": 0, "short": 1, "long": 8} if command == "write" else {"plain": 0}
    writers = [Writer(bootstrap, f"{name}-{kind}", turns) for kind, turns in kinds.items()]
    while not select.select([sys.stdin], [], [], PAUSE_S)[0]:
        for writer in writers:
            writer.take_turn(topic, int(partitions), int(size))
    for writer in writers:
        writer.finish()


def read(bootstrap: str, topic: str, partitions: str, *ends: str) -> None:
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "unused", "enable.auto.commit": False, "check.crcs": True,
                         "isolation.level": "read_committed", "auto.offset.reset": "error", "enable.partition.eof": True,
                         "reconnect.backoff.max.ms": 1000})
    left = set(range(int(partitions)))
    consumer.assign([TopicPartition(topic, index, OFFSET_BEGINNING) for index in left])
    while left:
        for message in consumer.consume(1000, 0.1):
            error, index = message.error(), message.partition()
            if error and error.code() != KafkaError._PARTITION_EOF:
                sys.exit(f"the consumer has got an error for partition {index}: {error}")
            if index not in left:
                continue
            if error or (ends and message.offset() > int(ends[index])):
                note(index, message.offset())
                left.remove(index)
            elif message.value() == value_of(label := message.key().decode(), len(message.value())):
                note(index, message.offset(), label, message.timestamp()[1])
            else:
                sys.exit(f"offset {message.offset()} of partition {index} has a wrong value")
    consumer.close()


if __name__ == "__main__":
    if sys.argv[1] == "read":
        read(*sys.argv[2:])
    else:
        write(*sys.argv[1:])
