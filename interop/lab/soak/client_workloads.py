"""The workloads of consumer groups, share groups and transactions."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Mapping, Sequence

from ..process import Failure
from .agents import LIBRDKAFKA, Client, ClientError
from .history import History, Outcome, Record, Row
from .load import Workload
from .waiting import NotYet

CLASSIC_GROUP = {"session.timeout.ms": 10000}
ABORTED_EVERY = 4


class Group(Workload):
    """A member of a group follows the topic. It must read every record, and none that the log later lacks."""

    partitions = 2
    consumer_kind = "consumer"
    consumer_settings: Mapping[str, object] = CLASSIC_GROUP

    def prepare(self) -> None:
        self.consumer = self.context.client(self.library, self.consumer_kind, {"group.id": self.topic, **self.consumer_settings}, self.topic)
        self.received: set[Row] = set()

    def consume(self) -> None:
        try:
            rows = [Row(*row) for row in self.consumer.call("poll")]
        except ClientError:
            # After a damaged batch, Java's consumer would stay at it, and librdkafka's would skip it.
            self.consumer.close()
            raise
        self.received.update(rows)
        if rows:
            self.commit(rows)

    def consumed(self) -> int | None:
        return len(self.received) if len(self.received) < self.acknowledged else None

    def commit(self, rows: Sequence[Row]) -> None:
        self.consumer.call("commit")

    def check(self) -> None:
        rows = self.read()
        self.history.check_log(rows)

        def require_received() -> None:
            if missing := set(rows) - self.received:
                raise NotYet(f"{len(missing)} records were not delivered, such as {min(missing)}")

        self.context.timeline.eventually(f"the group {self.topic}", require_received)
        self.history.check_reads(self.received.copy())

    def evidence(self) -> dict[str, int]:
        return {"records consumed": len(self.received)}


class JavaGroup(Group):
    name = "java"
    interval_s = 0.5
    producer_settings: Mapping[str, object] = {"compression.type": "lz4"}
    consumer_settings: Mapping[str, object] = {"group.protocol": "consumer"}

    def check(self) -> None:
        # Both injections change the real log, and leave the history as it is.
        if self.context.inject == "loss":
            self.context.admin.call("delete_records", topic=self.topic, partition=0, offset=1)
        if self.context.inject == "duplicate":
            self.send([self.read()[0].record])
        super().check()


class LibrdkafkaGroup(Group):
    name = library = LIBRDKAFKA
    producer_settings: Mapping[str, object] = {"compression.type": "zstd"}


class Shares(Group):
    """A share group must get every record, and none again after its acknowledgement was confirmed."""

    name = "shares"
    partitions = 1
    consumer_kind = "share"
    consumer_settings: Mapping[str, object] = {}
    node_settings: Mapping[str, str] = {"group.share.record.lock.duration.ms": "15000", "group.share.delivery.count.limit": "10"}

    def prepare(self) -> None:
        super().prepare()
        self.context.configure("GROUP", self.topic, {"share.auto.offset.reset": "earliest"})
        self._accepted: set[Row] = set()

    def commit(self, rows: Sequence[Row]) -> None:
        if again := self._accepted.intersection(rows):
            raise Failure(f"duplicate: the share group got {min(again)} after its acknowledgement was confirmed")
        confirmed = self.consumer.call("commit")
        self._accepted.update(row for row in rows if row.partition in confirmed)

    def evidence(self) -> dict[str, int]:
        return {"records accepted": len(self._accepted)}


class Transactor:
    """A transactional producer that records its outcomes, and is replaced after any error."""

    def __init__(self, workload: Workload, topic: str, history: History) -> None:
        settings: dict[str, object] = {"transactional.id": topic, "transaction.timeout.ms": 20000, "delivery.timeout.ms": 20000}
        if workload.library != LIBRDKAFKA:
            settings["max.block.ms"] = 15000
        self.producer = workload.context.client(workload.library, "producer", settings)
        self._topic, self._history = topic, history
        self._ended: Counter[bool] = Counter()

    def run(self, records: Sequence[Record], **consumed: object) -> bool:
        """Runs a transaction, and returns whether it was committed. `consumed` has the arguments of `send_offsets`."""
        commits = sum(self._ended.values()) % ABORTED_EVERY != 0
        write = self._history.add(records, Outcome.ABORTED)
        try:
            self.producer.call("begin")
            write.offsets.update(zip(records, self.producer.call("send", topic=self._topic, records=records)))
            if consumed:
                self.producer.call("send_offsets", **consumed)
            # Most faults should meet an open transaction.
            time.sleep(0.7)
            if commits:
                write.outcome = Outcome.UNKNOWN
                self.producer.call("commit")
                write.outcome = Outcome.ACKNOWLEDGED
            else:
                self.producer.call("abort")
        except ClientError:
            self.producer.close()
            raise
        self._ended[commits] += 1
        return commits

    def evidence(self) -> dict[str, int]:
        return {"commits": self._ended[True], "aborts": self._ended[False]}


class Transactions(Group):
    """Transactions over two partitions of a tiered topic, of which some are aborted."""

    name = "transactions"
    topic_settings: Mapping[str, str] = {"remote.storage.enable": "true", "local.retention.ms": "90000"}

    def prepare(self) -> None:
        if self.context.inject == "aborted-read":
            self.consumer_settings = {**CLASSIC_GROUP, "isolation.level": "read_uncommitted"}
        super().prepare()
        self._transactor = Transactor(self, self.topic, self.history)

    def write(self) -> None:
        records = self.new_records()
        if self._transactor.run(records):
            self.acknowledged += len(records)

    def evidence(self) -> dict[str, int]:
        return super().evidence() | self._transactor.evidence()


class Copier(Workload):
    """librdkafka copies a topic exactly once, with its offsets in the transactions. The key of a copy identifies the attempt."""

    name = "copier"
    library = LIBRDKAFKA

    def prepare(self) -> None:
        self._target = f"{self.topic}-output"
        self.context.create(self._target, self.partitions, {})
        self._copies = History(self._target)
        self._transactor = Transactor(self, self._target, self._copies)
        self._consumer: Client = self.context.client(self.library, "consumer", {"group.id": self.topic, **CLASSIC_GROUP}, self.topic)

    def write(self) -> None:
        super().write()
        self._copy()

    def check(self) -> None:
        source = self.read()
        self.history.check_log(source)

        def require_copied() -> None:
            copies = self.context.read(self._target, self.partitions)
            self._copies.check_log(copies)
            for index, copy in enumerate(copies):
                if index >= len(source) or copy.value != source[index].value:
                    kind = "duplicate" if any(it.value == copy.value for it in copies[:index]) else "loss"
                    raise Failure(f"{kind}: record {index} of {self._target} is {copy}, and of its source {source[index:index + 1]}")
            if len(copies) < len(source):
                self._copy()
                raise NotYet(f"{len(copies)} of {len(source)} records are copied")

        self.context.timeline.eventually("the copier", require_copied)

    def evidence(self) -> dict[str, int]:
        return self._transactor.evidence()

    def _copy(self) -> None:
        try:
            # A new producer ends its predecessor's transaction, before the consumer asks for the committed offsets.
            self._transactor.producer.open()
            rows = [Row(*row) for row in self._consumer.call("poll")]
            if not rows:
                raise NotYet("the copier receives no records")
            consumed = {"topic": self.topic, "ends": [(0, rows[-1].offset + 1)], "consumer": self._consumer.id}
            is_committed = False
            while not is_committed:
                is_committed = self._transactor.run([Record(0, str(next(self.numbers)), row.value) for row in rows], **consumed)
        except ClientError:
            self._transactor.producer.close()
            self._consumer.close()
            raise
