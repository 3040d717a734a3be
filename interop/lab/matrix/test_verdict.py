"""Tests that the matrix finds each kind of fault, and excuses no more than it should."""

from __future__ import annotations

import unittest
from typing import Any

from . import situations, verdict
from .driver import Driver, Record
from .runner import outcome
from .stage import Row

RECORDS = [Record(offset, str(offset), 2, 0) for offset in range(3)]


class Replay(Driver):
    def __init__(self, records: list[Record], *events: dict[str, Any]) -> None:
        self._events = [*(record._asdict() | {"partition": 0} for record in records), *events]


def outcome_of(situation: str, client: str, *runs: list[str]) -> str:
    accepted = situations.events.FAILOVER if situation == "pause-5-s" else {}
    return outcome(situation, client, [Row(situation, {client: dict.fromkeys(kinds, "")}, accepted=accepted) for kinds in runs])


class VerdictTest(unittest.TestCase):
    def test_each_fault_of_a_reader_is_named(self) -> None:
        readers = {
            "": Replay(RECORDS),
            "missing": Replay(RECORDS[::2]),
            "repeats": Replay(RECORDS + RECORDS[-1:]),
            "extra": Replay([*RECORDS, Record(3, "aborted", 2, 0)]),
            "changed": Replay([record._replace(time=1) for record in RECORDS]),
            "consumer-errors": Replay(RECORDS, {"error": "disk"}),
            "consumer-ends": Replay([], {"fatal": "disk"}),
        }
        for kind, reader in readers.items():
            self.assertEqual(list(verdict.of_reader(reader, RECORDS, ())), kind.split())

    def test_a_group_may_repeat_records_but_not_lose_or_reorder_them(self) -> None:
        producer = Replay([], *({"acked": record.name, "at": 1} for record in RECORDS))
        for kind, records in {"": RECORDS * 2, "missing": RECORDS[1:], "reordered": RECORDS[::-1]}.items():
            self.assertEqual(list(verdict.of_delivery(producer, Replay(records), 0)), kind.split())

    def test_only_recorded_and_documented_kinds_are_excused(self) -> None:
        self.assertEqual(outcome_of("read-committed", "kafka-go", ["extra"]), "as on Apache Kafka")
        self.assertEqual(outcome_of("read-committed", "kafka-go", ["extra", "repeats"]), "FAILED")
        self.assertEqual(outcome_of("pause-5-s", "kafka-go", ["consumer-errors"]), "documented")
        self.assertEqual(outcome_of("pause-5-s", "kafka-go", ["missing"]), "FAILED")

    def test_another_run_excuses_only_errors_of_varying_clients_in_events(self) -> None:
        self.assertEqual(outcome_of("partition-growth", "kafka-go", ["consumer-errors"], []), "varying")
        self.assertEqual(outcome_of("partition-growth", "kafka-go", ["consumer-errors"], ["consumer-errors"]), "FAILED")
        self.assertEqual(outcome_of("partition-growth", "kafka-go", ["missing"], []), "FAILED")
        self.assertEqual(outcome_of("partition-growth", "sarama", ["consumer-errors"], []), "FAILED")
        self.assertEqual(outcome_of("compacted", "kafka-go", ["consumer-errors"], []), "FAILED")
