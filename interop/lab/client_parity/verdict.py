"""Compares what a workload has reported with what the logs hold."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import NamedTuple

from .wire import Log, Partition, Record
from .workloads import Workload

Logs = dict[Partition, Log]


class Finding(NamedTuple):
    what: str
    amount: int
    # Whether Kafka's guarantees allow it for this workload.
    is_allowed: bool
    example: str


@dataclass
class Excuses:
    """The numbers of the records that a fault may cost."""

    # Sent between the start of a fault and the recovery of all producers. Lost legitimately unless acks=all.
    exposed: set[int] = field(default_factory=set)
    # Removed with their log, by an unclean election or a deletion.
    destroyed: set[int] = field(default_factory=set)


def number_of(record: Record) -> int:
    return int(record.value.rpartition(":")[2])


def numbers_in(log: Log, producer: Workload) -> list[int]:
    """The numbers of a producer's committed records, in the order of the log."""
    prefix = f"{producer.name}:"
    return [number_of(record) for record in log.committed if record.value.startswith(prefix)]


def judge_producer(producer: Workload, logs: Logs, excuses: Excuses) -> list[Finding]:
    history, kind = producer.history(), producer.kind
    by_partition = [numbers_in(log, producer) for log in logs.values()]
    written = Counter(number for numbers in by_partition for number in numbers)
    missing = history.acked - written.keys() - excuses.destroyed
    at_risk = set() if kind.is_durable else missing & excuses.exposed
    repeated = [number for number, count in written.items() if count > 1]
    late = [number for numbers in by_partition for number in _out_of_order(numbers)]
    return [
        *_finding("lost", False, [f"record {number}" for number in sorted(missing - at_risk)]),
        *_finding("lost in the fault", True, sorted(at_risk)),
        *_finding("failed", False, list(history.failed.values())),
        *_finding("repeated", not kind.is_idempotent, [f"record {number}" for number in repeated]),
        *_finding("reordered", not kind.is_idempotent, [f"record {number}" for number in late]),
        *_finding("aborted and retried", True, history.aborts),
    ]


def judge_consumer(consumer: Workload, logs: Logs) -> list[Finding]:
    skipped, repeated, late, aborted = [], [], [], []
    for partition, log in logs.items():
        reads = [history.read[str(partition)] for history in consumer.histories()]
        counts = Counter(record for records in reads for record in records)
        due = set(log.committed if consumer.kind.uses_transactions else log.committed + log.aborted)
        skipped += [f"{partition} at {record.offset}" for record in sorted(due - counts.keys())]
        repeated += [f"{partition} at {record.offset}" for record, count in counts.items() if count > 1]
        aborted += [f"{partition} at {record.offset}" for record in log.aborted if record in counts and record not in due]
        for records in reads:
            late += [f"{partition} at {offset}" for offset in _out_of_order([it.offset for it in records if it in due])]
    # A member starts at the last commit, which may be behind what another member has read.
    return [
        *_finding("skipped", False, skipped),
        *_finding("read although aborted", False, aborted),
        *_finding("repeated", consumer.kind.is_subscribed, repeated),
        *_finding("reordered", consumer.kind.is_subscribed, late),
    ]


def judge_progress(workload: Workload) -> list[Finding]:
    return [
        *_finding("stalled", False, [workload.stalled_at] if workload.stalled_at else []),
        *_finding("errors", False, [error for history in workload.histories() for error in history.errors]),
    ]


def _out_of_order(numbers: list[int]) -> list[int]:
    """The numbers whose first appearance follows that of a higher one."""
    late, highest = [], -1
    for number in dict.fromkeys(numbers):
        if number < highest:
            late.append(number)
        highest = max(highest, number)
    return late


def _finding(what: str, is_allowed: bool, cases: list[str] | list[int]) -> list[Finding]:
    return [Finding(what, len(cases), is_allowed, str(cases[0]))] if cases else []
