"""The workloads of both clients during one fault. They write and read the same topics, so they meet exactly the same fault.

Every step waits for observed progress. A workload that does not get there is marked as stalled, and is not waited for again.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from ..process import Failure
from . import verdict
from .brokers import Brokers, Layout
from .programs import Program
from .verdict import Excuses, Finding, Logs, number_of, numbers_in
from .wire import Partition
from .workloads import CONSUMERS, PRODUCERS, RUST, Kind, Workload

# A workload has stalled if it is still behind this long after the last other one has arrived. It is three session
# timeouts, because a group may have to wait for a member that a new coordinator has loaded.
PATIENCE_S = 60
# The limit once only Java consumers are behind, which cannot change the verdict.
JAVA_PATIENCE_S = 15
ROUND_S = 0.5
# The partition of a record that the producer places by its key.
BY_KEY = -1


class Trial:
    def __init__(self, name: str, brokers: Brokers, programs: list[Program]) -> None:
        self.topic, self.brokers, self._programs = name, brokers, programs
        self.producers: list[Workload] = []
        self.consumers: list[Workload] = []
        self.excuses = Excuses()
        # The latest finding of each type, by workload.
        self.findings: dict[Workload, dict[str, Finding]] = {}
        self._common = {"bootstrap.servers": brokers.bootstrap}
        self._is_static = self._has_begun = False
        # The topics that only one member of each group subscribes to.
        self._own_topics: dict[str, str] = {}
        self._route: list[Partition] = []
        self._next_number = 0
        # The records with lower numbers are known to be below the high watermarks.
        self._replicated = 0
        self._lock, self._ended = threading.RLock(), threading.Event()
        self._traffic = threading.Thread(target=self._send_rounds, daemon=True)
        self._traffic.start()

    def begin(
        self, layout: Layout, properties: dict[str, str] | None = None, static: bool = False, own_topics: bool = False
    ) -> str:
        """Creates the topic, starts all workloads, and waits until they all work. Returns the topic's id."""
        self._common |= properties or {}
        self._is_static = static
        self._own_topics = {member: f"{self.topic}-{member}" for member in "ab" if own_topics}
        topic_id = self.brokers.create(self.topic, layout)
        for topic in self._own_topics.values():
            self.brokers.create(topic, [[1]])
        for kind in PRODUCERS:
            self.add_producer(kind)
        for kind in CONSUMERS:
            self.add_consumer(kind)
        self.await_groups()
        self.route(self.partitions())
        self.advance("the start")
        if stalled := [f"{it.name} at {it.stalled_at}" for it in self.producers + self.consumers if it.stalled_at]:
            raise Failure(f"stalled before the fault: {', '.join(stalled)}")
        self._has_begun = True
        return topic_id

    def finish(self) -> None:
        self.settle("the end")
        workloads = self.producers + self.consumers
        for workload in workloads:
            workload.tell("close")
        self.wait("closing", workloads, lambda it: all(history.is_closed for history in it.histories()))
        for topic in self.topics():
            self.brokers.delete(topic)

    def close(self) -> None:
        self._ended.set()
        self._traffic.join()
        for workload in self.producers + self.consumers:
            self._note(workload, verdict.judge_progress(workload))

    def topics(self) -> list[str]:
        return [self.topic, *self._own_topics.values()]

    def partitions(self) -> list[Partition]:
        return [partition for topic in self.topics() for partition in self.brokers.partitions(topic)]

    def add_producer(self, kind: Kind) -> list[Workload]:
        added = self._workloads(kind)
        for producer in added:
            producer.start("producer", self._common)
        with self._lock:
            self.producers += added
        return added

    def add_consumer(self, kind: Kind) -> None:
        for consumer in self._workloads(kind):
            self.consumers.append(consumer)
            for member in kind.members:
                self.start_member(consumer, member)

    def start_member(self, consumer: Workload, member: str) -> None:
        instance = {"group.instance.id": member} if self._is_static and member else {}
        consumer.start("consumer", self._common | instance, member)
        if consumer.kind.is_subscribed:
            consumer.tell(f"subscribe {self.topic} {self._own_topics.get(member, '')}".strip(), member)
        else:
            self.assign_all([consumer])

    def close_member(self, consumers: list[Workload], member: str) -> None:
        for consumer in consumers:
            consumer.tell("close", member)
        self.wait("closing", consumers, lambda it: it.history(member).is_closed)

    def assign_all(self, consumers: list[Workload]) -> None:
        """Assigns all present partitions to those of the consumers that do not subscribe."""
        for consumer in consumers:
            if not consumer.kind.is_subscribed:
                consumer.tell(f"assign {' '.join(map(str, self.partitions()))}")

    def route(self, partitions: Sequence[Partition]) -> int:
        """Sets the partitions that get a record from each producer in every round. Returns the next record's number."""
        with self._lock:
            self._route = list(partitions)
            return self._next_number

    def send(self, producers: list[Workload], partitions: Sequence[Partition]) -> None:
        """Has each producer send one record for each entry of `partitions`."""
        with self._lock:
            numbers = range(self._next_number, self._next_number + len(partitions))
            self._next_number = numbers.stop
            orders = [f"{topic} {'key' if index == BY_KEY else index} {n}" for (topic, index), n in zip(partitions, numbers)]
            for producer in producers:
                producer.sent += numbers
                producer.program.tell(*(f"{producer.name} send {order}" for order in orders))

    @property
    def next_number(self) -> int:
        with self._lock:
            return self._next_number

    @contextmanager
    def disturbance(self, step: str, partitions: list[Partition] | None = None) -> Iterator[None]:
        """A fault. It exposes the records that may still be on their way, and all later ones until every producer writes again."""
        first = self._replicated
        yield
        self.await_producers(step, self.producers, partitions or self.partitions())
        self.excuses.exposed.update(range(first, self.next_number))

    def advance(self, step: str, partitions: list[Partition] | None = None, transactions: bool = True) -> None:
        """Waits until every workload has written or read new records in each of the partitions."""
        first = self.next_number
        if partitions is None:
            partitions, self._replicated = self.partitions(), first

        def chosen(workloads: list[Workload]) -> list[Workload]:
            return [it for it in workloads if transactions or not it.kind.uses_transactions]

        def has_read(consumer: Workload) -> bool:
            return all(
                any(number_of(record) >= first for it in consumer.histories() for record in it.read[str(partition)])
                for partition in partitions
            )

        self.await_producers(step, chosen(self.producers), partitions)
        self.wait(step, chosen(self.consumers), has_read)

    def await_producers(self, step: str, producers: list[Workload], partitions: list[Partition], first: int = -1) -> None:
        """Waits until each partition has a record of each producer with at least the number `first`, by default a new one."""
        first = self.next_number if first < 0 else first
        logs: Logs = {}

        def has_written(producer: Workload) -> bool:
            return all(max(numbers_in(log, producer), default=-1) >= first for log in logs.values())

        self.wait(step, producers, has_written, lambda: logs.update(self._logs(partitions)))

    def await_groups(self) -> None:
        """Waits until the members of each group share all partitions."""
        partitions = sorted(map(str, self.partitions()))

        def is_stable(consumer: Workload) -> bool:
            owned = [history.owned for history in consumer.histories()]
            return all(owned) and sorted(it for member in owned for it in member) == partitions

        self.wait("a rebalance", [it for it in self.consumers if it.kind.is_subscribed], is_stable)

    def await_commits(self, step: str, logs: Logs) -> None:
        def has_committed(consumer: Workload) -> bool:
            offsets = self.brokers.committed(consumer.name)
            return all(offsets.get(str(partition), -1) > log.committed[-1].offset for partition, log in logs.items())

        self.wait(f"commits after {step}", [it for it in self.consumers if it.kind.has_group], has_committed)

    def settle(self, step: str) -> Logs:
        """Stops the traffic, waits until everything is written and read, and judges all workloads by the logs."""
        partitions = self.partitions()
        last_round = self.route([])
        self.send(self.producers, partitions)
        self.wait(step, self.producers, lambda it: len(it.history().acked) + len(it.history().failed) == len(it.sent))
        self.await_producers(step, self.producers, partitions, last_round)
        self._replicated = self.next_number
        logs = self._logs(partitions)
        if not any(log.aborted for log in logs.values()):
            raise Failure("the logs have no aborted records for consumers to leave out")

        def is_at_end(consumer: Workload) -> bool:
            return all(
                any(log.committed[-1] in history.read[str(partition)] for history in consumer.histories())
                for partition, log in logs.items()
            )

        self.wait(step, self.consumers, is_at_end)
        for producer in self.producers:
            self._note(producer, verdict.judge_producer(producer, logs, self.excuses))
        for consumer in self.consumers:
            self._note(consumer, verdict.judge_consumer(consumer, logs))
        return logs

    def wait(
        self,
        step: str,
        workloads: list[Workload],
        has_arrived: Callable[[Workload], bool],
        look: Callable[[], None] = lambda: None,
    ) -> None:
        """Waits until each workload has arrived or stalled. Calls `look` before each check."""
        behind = [it for it in workloads if not it.stalled_at]
        start = last_arrival = time.monotonic()
        while behind:
            is_decisive = not self._has_begun or any(it.program.client == RUST or it in self.producers for it in behind)
            is_late = time.monotonic() - last_arrival > (PATIENCE_S if is_decisive else JAVA_PATIENCE_S)
            look()
            for program in self._programs:
                program.update()
            before, behind = behind, [it for it in behind if not has_arrived(it)]
            for workload in before if self._has_begun else []:
                workload.longest_wait_s = max(workload.longest_wait_s, time.monotonic() - start)
            if len(behind) < len(before):
                last_arrival = time.monotonic()
            elif is_late:
                break
            else:
                time.sleep(0.25)
        for workload in behind:
            workload.stalled_at = step

    def _logs(self, partitions: list[Partition]) -> Logs:
        return {partition: self.brokers.log(partition) for partition in partitions}

    def _note(self, workload: Workload, findings: list[Finding]) -> None:
        self.findings.setdefault(workload, {}).update((finding.what, finding) for finding in findings)

    def _workloads(self, kind: Kind) -> list[Workload]:
        return [Workload(self.topic, kind, program) for program in self._programs if program.client in kind.clients]

    def _send_rounds(self) -> None:
        while not self._ended.wait(ROUND_S):
            with self._lock:
                try:
                    self.send(self.producers, self._route)
                except Failure:
                    # A program has ended, which the next `wait` reports.
                    return
