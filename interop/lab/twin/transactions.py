"""A transactional producer of either transaction version, which writes records and commits a group's offsets."""

from __future__ import annotations

import time
from collections.abc import Callable
from random import Random

from . import batches, errors
from .batches import Record
from .client import TRANSACTIONS, Client, Message, error_codes
from .clock import DAY
from .groups import Group
from .pair import Pair
from .producers import Write, send
from .topic import Topic

SHORT_TIMEOUT_S = 3


class TransactionalProducer:
    def __init__(self, pair: Pair, topic: Topic, random: Random, group: Group, name: str) -> None:
        self._pair, self._topic, self._random, self._group, self._name = pair, topic, random, group, name
        # In version 2, the broker adds partitions to the transaction, and each transaction has a new epoch.
        self._is_version_2 = random.random() < 0.5
        self._ids: dict[str, int] = {}
        self._epoch = self._sequence = 0
        self._last: Write | None = None

    def step(self) -> None:
        if not self._ids:
            self.initialize()
        weights: dict[Callable[[], object], int] = {
            self._write: 14,
            self._commit_offsets: 5,
            self.initialize: 1,
            self._retry: 1,
            self._end: 1,
            lambda: self._write("old epoch", is_stale=True): 1,
            lambda: self._write("not added", adds=False): 1,
            lambda: self._write("gap", gap=2): 1,
        }
        self._random.choices(list(weights), list(weights.values()))[0]()
        if self._random.random() < 0.45:
            self._end()

    def initialize(self, timeout_ms: int = DAY) -> None:
        """Starts a new epoch, which aborts an open transaction."""

        def ask(client: Client) -> Message:
            response = client.ask(TRANSACTIONS, "InitProducerId", 4, transactionalId=self._name, transactionTimeoutMs=timeout_ms)
            self._ids[client.side.name] = response["producerId"]
            client.side.transactional_ids[response["producerId"]] = self._name
            return {"error": response["errorCode"], "epoch": response["producerEpoch"]}

        self._epoch = self._pair.change("InitProducerId", {"id": self._name}, ask)["epoch"]
        self._sequence, self._last = 0, None

    def time_out(self) -> None:
        """Lets the coordinator abort a transaction, and then tries to continue it."""
        self.initialize(SHORT_TIMEOUT_S * 1000)
        record = Record(self._topic.time, b"k0", b"late")

        def begin(client: Client) -> Message:
            began = time.monotonic()
            if not self._is_version_2:
                self._add_partition(client, self._epoch)
            batch = batches.build([record], batches.TRANSACTIONAL, self._ids[client.side.name], self._epoch, 0)
            error = client.produce(self._topic.name, batch, self._produce_version(), self._name)["errorCode"]
            if error and time.monotonic() - began > SHORT_TIMEOUT_S:
                self._pair.cut_short("a transaction timed out before its first write")
            return {"error": error}

        self._pair.change("Produce before a timeout", {"id": self._name}, begin)
        self._sequence = 1
        self._await_state("Empty", "CompleteAbort")
        self._write("after a timeout")
        self._end()
        self.initialize()

    def _write(self, purpose: str = "next", is_stale: bool = False, adds: bool = True, gap: int = 0) -> None:
        epoch = max(self._epoch - is_stale, 0)
        if adds and not self._is_version_2:
            self._pair.change("AddPartitionsToTxn", {"id": self._name, "epoch": epoch}, lambda client: self._add_partition(client, epoch))
        self._send(purpose, self._batch(self._topic.records(), epoch, self._sequence + gap))

    def _retry(self) -> None:
        if self._last:
            self._send("retry", self._last)

    def _send(self, purpose: str, write: Write) -> None:
        error = send(self._pair, self._topic, purpose, write)
        invalid = self._pair.past.invalid_sequences
        if not error:
            self._sequence, self._last = write.sequence + len(write.records), write
            invalid.pop(self._name, None)
        if error not in errors.INVALID_BATCH:
            return
        invalid[self._name] = min(write.sequence, invalid.get(self._name, write.sequence))
        if self._is_version_2 and purpose != "valid":
            self._pair.change("transaction after an invalid batch", {"id": self._name, "topic": self._topic.name}, self._describe)
            # A valid batch adds the partition on both servers, so the history can go on.
            self._send("valid", self._batch([Record(self._topic.time, b"k0", b"v")], self._epoch, self._sequence))

    def _batch(self, records: list[Record], epoch: int, sequence: int) -> Write:
        return Write(records, self._produce_version(), batches.TRANSACTIONAL, self._ids, epoch, sequence, self._name)

    def _produce_version(self) -> int:
        return 13 if self._is_version_2 else 9

    def _add_partition(self, client: Client, epoch: int) -> Message:
        request = {
            "v3AndBelowTransactionalId": self._name,
            "v3AndBelowProducerId": self._ids[client.side.name],
            "v3AndBelowProducerEpoch": epoch,
            "v3AndBelowTopics": [{"name": self._topic.name, "partitions": [0]}],
        }
        return {"errors": list(error_codes(client.ask(TRANSACTIONS, "AddPartitionsToTxn", 3, **request)))}

    def _commit_offsets(self) -> None:
        epoch = max(self._epoch - (self._random.random() < 0.1), 0)

        def add(client: Client) -> Message:
            return client.ask(TRANSACTIONS, "AddOffsetsToTxn", 3, groupId=self._group.name, **self._identity(client, epoch))

        if not self._is_version_2 and self._random.random() < 0.9:
            self._pair.change("AddOffsetsToTxn", {"id": self._name, "epoch": epoch}, add)
        version = 5 if self._is_version_2 else self._random.choice([0, 2, 3, 4])
        self._group.commit("TxnOffsetCommit", version, lambda client: self._identity(client, epoch))
        self._pair.change("transaction after TxnOffsetCommit", {"id": self._name}, self._describe)

    def _end(self) -> None:
        commits, version = self._random.random() < 0.6, 5 if self._is_version_2 else 3

        def ask(client: Client) -> Message:
            response = client.ask(TRANSACTIONS, "EndTxn", version, committed=commits, **self._identity(client, self._epoch))
            return {"error": response["errorCode"], "epoch": response.get("producerEpoch")}

        result = self._pair.change("EndTxn", {"id": self._name, "version": version, "commits": commits}, ask)
        if self._is_version_2 and not result["error"]:
            self._epoch, self._sequence = result["epoch"], 0
        self._await_state("Empty", "Ongoing", "CompleteCommit", "CompleteAbort")

    def _identity(self, client: Client, epoch: int) -> Message:
        return {"transactionalId": self._name, "producerId": self._ids[client.side.name], "producerEpoch": epoch}

    def _describe(self, client: Client) -> Message:
        (state,) = client.ask(TRANSACTIONS, "DescribeTransactions", 0, transactionalIds=[self._name])["transactionStates"]
        return {"state": state["transactionState"], "epoch": state["producerEpoch"], "topics": {it["topic"] for it in state["topics"]}}

    def _await_state(self, *states: str) -> None:
        self._pair.both(lambda client: client.wait_until(f"{self._name} is in {states}", lambda: self._describe(client)["state"] in states))
