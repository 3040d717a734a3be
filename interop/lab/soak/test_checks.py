"""Tests of the soak's checks and schedule, without a cluster.

    PYTHONPATH=interop python3 -m unittest lab.soak.test_checks
"""

from __future__ import annotations

import itertools
import tempfile
import unittest
from pathlib import Path

from ..process import Failure
from . import batches, faults, growth, replicas, verdicts
from .history import History, Outcome, Row, check_compacted

A, B = Row(0, 0, None, "a"), Row(0, 1, None, "b")


def history(outcome: Outcome, offsets: tuple[int, ...] = (0, 1)) -> History:
    written = History("topic")
    written.add([A.record, B.record], outcome, offsets)
    return written


def batch(offset: int, value: bytes | None = b"v", key: bytes = b"k", attributes: int = 0) -> batches.Batch:
    record = bytes([0, 0, 0, 2 * len(key)]) + key + (b"\1" if value is None else bytes([2 * len(value)]) + value) + b"\0"
    checked = bytes(batches.RECORDS_AT - batches.CHECKED_FROM) + bytes([2 * len(record)]) + record
    data = bytes(batches.CRC_AT) + batches.crc32c(checked).to_bytes(4, "big") + checked
    return batches.Batch(offset, offset, attributes, data, Path("segment.log"), 0)


class Records(unittest.TestCase):
    def test_valid_logs_pass(self) -> None:
        history(Outcome.ACKNOWLEDGED).check_log([A, B])
        history(Outcome.ACKNOWLEDGED).check_log([B], deleted_below=1)
        history(Outcome.ABORTED).check_log([])

    def test_each_violation_is_named(self) -> None:
        for cause, written, rows in [
            ("loss", history(Outcome.ACKNOWLEDGED), [A]),
            ("loss", history(Outcome.UNKNOWN), [B]),
            ("duplicate", history(Outcome.ACKNOWLEDGED), [A, B, A._replace(offset=2)]),
            ("aborted-read", history(Outcome.ABORTED), [A]),
            ("unexpected", History("topic"), [A]),
            ("wrong order", history(Outcome.ACKNOWLEDGED, (1, 0)), [B._replace(offset=0), A._replace(offset=1)]),
        ]:
            self.assertRaisesRegex(Failure, f"^{cause}", written.check_log, rows)

    def test_an_unknown_outcome_cannot_change_once_it_was_seen(self) -> None:
        for first, second in itertools.permutations([[A, B], []]):
            written = history(Outcome.UNKNOWN)
            written.check_log(first)
            self.assertRaises(Failure, written.check_log, second)

    def test_compaction_keeps_the_last_write_of_a_key(self) -> None:
        value, tombstone = Row(0, 0, "key", "a"), Row(0, 1, "key", None)
        check_compacted("topic", [value, tombstone], [])
        self.assertRaisesRegex(Failure, "revived", check_compacted, "topic", [value, tombstone], [value])
        self.assertRaisesRegex(Failure, "loss", check_compacted, "topic", [value], [])


class Replicas(unittest.TestCase):
    def test_the_checksum_is_crc32c(self) -> None:
        self.assertEqual(batches.crc32c(b"123456789"), 0xE3069283)

    def test_each_difference_is_named(self) -> None:
        whole = [batch(0), batch(1)]
        replicas.compare({1: whole, 2: whole[1:]}, range(2), is_tiered=True)
        for cause, log in {
            "where 0 belongs": whole[1:],
            "ends at offset 1": whole[:1],
            "differ at offset 1": [batch(0), batch(1, b"other")],
            "damaged": [batch(0), batch(1)._replace(data=batch(1).data[:-1] + b"\1")],
        }.items():
            self.assertRaisesRegex(Failure, cause, replicas.compare, {1: whole, 2: log}, range(2))

    def test_compacted_replicas_may_differ_only_in_dead_records(self) -> None:
        deleted = [batch(0), batch(1, None)]
        aborted = [batch(0, attributes=batches.TRANSACTIONAL), batch(1, key=bytes(4), attributes=batches.CONTROL)]
        replicas.compare({1: [], 2: deleted, 3: aborted}, range(2), is_compacted=True)
        self.assertRaises(Failure, replicas.compare, {1: [], 2: deleted[:1]}, range(2), is_compacted=True)

    def test_only_files_without_a_segment_count_as_growth(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            data = Path(folder)
            for directory in ("t-0", "t-1.id-stray"):
                (data / directory).mkdir()
            for name in ("0.log", "0.snapshot", "1.snapshot", "2.snapshot", "3.snapshot", "0.log.truncated", "1.log.truncated"):
                (data / "t-0" / name).touch()
            self.assertEqual(growth.disk_usage(data, ["t-0"]), {"files": {"t-0/*.snapshot": 1}, "strays": {"t-1.id-stray": 1}})


class Stalls(unittest.TestCase):
    def test_only_a_client_with_work_and_no_progress_is_stalled(self) -> None:
        stalls = verdicts.Stalls()
        stalls.update(0, {"stuck": 1, "slow": 1, "idle": 1})
        stalls.update(20, {"stuck": 1, "slow": 2})
        stalls.update(40, {"stuck": 1, "slow": 2, "idle": 1})
        self.assertEqual(stalls.began_before(10), ["stuck"])


class Schedule(unittest.TestCase):
    def test_a_seed_repeats_covers_all_faults_and_spares_a_node(self) -> None:
        for seed in range(20):
            rounds, again = (list(itertools.islice(faults.schedule(seed, list(faults.FAULTS)), faults.CYCLE_ROUNDS)) for _ in range(2))
            self.assertEqual(rounds, again)
            self.assertEqual({it.fault for pair in rounds[:len(faults.FAULTS) // 2 + 1] for it in pair}, set(faults.FAULTS))
            restarted = {it.node for pair in rounds[faults.SPARED_FROM:] for it in pair if faults.FAULTS[it.fault].restarts}
            self.assertLess(len(restarted), len(faults.IDS))
