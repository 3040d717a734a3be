"""The differences that are allowed. The manual names each one, and any other fails the run."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

from . import batches, errors
from .batches import Batch, Log
from .client import LATEST, Message
from .clock import START
from .topic import PRODUCER_EXPIRATION_MS

HEADING = "## Differences that the twin allows"
# The first versions with TRANSACTION_ABORTABLE.
KNOWS_ABORTABLE = {"Produce": 11, "TxnOffsetCommit": 4}


class Difference(NamedTuple):
    subject: str
    request: Message
    ottla: Message
    apache: Message

    def fields(self) -> set[str]:
        """The names of the fields that differ."""
        return {name for name in self.ottla | self.apache if self.ottla.get(name) != self.apache.get(name)}

    def values(self, name: str) -> tuple[object, object]:
        return self.ottla.get(name), self.apache.get(name)

    def __str__(self) -> str:
        fields = self.fields()
        ottla, apache = ({name: value for name, value in it.items() if name in fields} for it in (self.ottla, self.apache))
        same = {name: value for name, value in self.apache.items() if name not in fields}
        return f"{self.subject} {self.request}\n    ottla:  {ottla}\n    apache: {apache}\n    both:   {same}"


@dataclass
class Past:
    """The facts about a history that limit a rule to its cause."""

    # The replica that is being compared, on Ottla and on Apache Kafka.
    logs: tuple[Log, Log] = field(default_factory=lambda: ({}, {}))
    # The leader's log start offset at the last comparison of the logs.
    start: int = 0
    # Whether DeleteRecords has emptied the log since then.
    was_emptied: bool = False
    # The lowest sequence number of each transactional id's invalid batches since its last accepted one.
    invalid_sequences: dict[str, int] = field(default_factory=dict)
    was_killed: bool = False
    has_new_replica: bool = False


class Rule(NamedTuple):
    name: str
    applies: Callable[[Difference, Past], bool]
    # Whether the two states differ afterwards.
    ends_history: bool = False


def _aborted_list(it: Difference, _: Past) -> bool:
    """A consumer skips the same records with both lists of aborted transactions."""
    return it.subject == "Fetch records" and it.fields() == {"aborted"} and (it.ottla["aborted"] is not None or not it.ottla["batches"])


def _stable_offset_at_start(it: Difference, past: Past) -> bool:
    """Apache Kafka's last stable offset can lie before the log start, where no consumer can read."""
    if it.subject == "Fetch offsets":
        name = "lastStableOffset"
    elif it.subject == "ListOffsets" and it.request == {"timestamp": LATEST, "isolation": 1}:
        name = "offset"
    else:
        return False
    return it.fields() == {name} and 0 <= it.apache[name] < it.ottla[name] == past.start


def _time_lookup_finds_more(it: Difference, past: Past) -> bool:
    """Apache Kafka searches only one segment. Ottla's result must be the first record that matches."""
    if it.subject != "ListOffsets" or it.request["timestamp"] < 0 or it.apache["offset"] != -1 or it.apache["errorCode"]:
        return False
    matches = (
        (offset, record.timestamp, batch.leader_epoch)
        for batch in batches.flatten(past.logs[1])
        for offset, record in batch.records.items()
        if offset >= past.start and record.timestamp >= it.request["timestamp"]
    )
    return (it.ottla["offset"], it.ottla["timestamp"], it.ottla["leaderEpoch"]) == next(matches, None)


def _overtaking_batch_refused(it: Difference, _: Past) -> bool:
    """Ottla keeps the order of the batches in flight, where Apache Kafka loses the first one."""
    return it.request.get("purpose") == "overtaking" and it.values("error") == (errors.OUT_OF_ORDER_SEQUENCE_NUMBER, 0)


def _batch_validated_first(it: Difference, _: Past) -> bool:
    """Ottla validates a batch before it asks the transaction coordinator. Both refuse it, and clients then abort."""
    if it.subject == "transaction after an invalid batch":
        return it.apache == it.ottla | {"state": "Ongoing", "topics": it.ottla["topics"] | {it.request["topic"]}}
    return (
        it.subject == "Produce"
        and it.request["transactional_id"] is not None
        and it.ottla["error"] in errors.INVALID_BATCH
        and it.apache["error"] in (errors.INVALID_PRODUCER_EPOCH, errors.INVALID_TXN_STATE, errors.TRANSACTION_ABORTABLE)
    )


def _invalid_batch_not_awaited(it: Difference, past: Past) -> bool:
    """For the same reason, only Apache Kafka waits for the sequence number of a transaction's invalid first batch."""
    if it.subject != "Produce" or it.values("error") != (0, errors.OUT_OF_ORDER_SEQUENCE_NUMBER):
        return False
    invalid = past.invalid_sequences.get(it.request["transactional_id"])
    return invalid is not None and invalid < it.request["sequence"]


def _abortable_by_version(it: Difference, _: Past) -> bool:
    """Apache Kafka verifies concurrent requests together, and chooses the error code for all by the version of the first."""
    if it.subject not in KNOWS_ABORTABLE:
        return False
    old, new = errors.INVALID_TXN_STATE, errors.TRANSACTION_ABORTABLE
    right, wrong = (new, old) if it.request["version"] >= KNOWS_ABORTABLE[it.subject] else (old, new)
    if it.subject == "Produce":
        return it.fields() == {"error"} and it.values("error") == (right, wrong)
    return all(it.values(partition) == ([{"errorCode": right}], [{"errorCode": wrong}]) for partition in it.fields())


def _older_duplicate_known(it: Difference, past: Past) -> bool:
    """After a crash, Ottla recognizes a retry that Apache Kafka refuses. It must return the offset of the original."""
    return (
        past.was_killed
        and it.request.get("purpose") == "retry"
        and it.values("error") == (0, errors.OUT_OF_ORDER_SEQUENCE_NUMBER)
        and it.ottla["offset"] == it.request["offset"]
    )


def _old_producer_known(it: Difference, past: Past) -> bool:
    """Apache Kafka's recovery forgets expired producers, and those that are only in snapshots up to the log start."""
    if it.subject != "DescribeProducers" or not past.was_killed or it.fields() - it.ottla.keys():
        return False

    def is_forgotten(name: str) -> bool:
        ours, theirs = it.ottla[name], it.apache.get(name)
        kept = [batch for batch in batches.flatten(past.logs[1]) if batch.producer == name and batch.base >= past.start]
        has_expired = any(batch.max_timestamp < START - PRODUCER_EXPIRATION_MS for batch in kept)
        if theirs is None:
            return not kept or ours["lastTimestamp"] < START - PRODUCER_EXPIRATION_MS
        # The batches after the log start restore a part of the state.
        may_be_lost = {
            "lastSequence": theirs["lastSequence"] == -1 and (has_expired or all(batch.attributes & batches.CONTROL for batch in kept)),
            "coordinatorEpoch": theirs["coordinatorEpoch"] == -1 and not any(batch.attributes & batches.CONTROL for batch in kept),
            "currentTxnStartOffset": 0 <= ours["currentTxnStartOffset"] < min(past.start, theirs["currentTxnStartOffset"]),
        }
        return all(ours[part] == theirs[part] or may_be_lost.get(part) for part in ours)

    return all(map(is_forgotten, it.fields()))


def _refused_batch_rolls(it: Difference, _: Past) -> bool:
    """Apache Kafka begins a segment before it checks a batch's epoch and sequence number."""
    return it.subject == "active segment after a refused batch" and it.ottla["base"] < it.apache["base"] == it.request["end"]


def _emptied_active_segment(it: Difference, past: Past) -> bool:
    """Ottla also removes the active segment when DeleteRecords has emptied it, which frees its space."""
    if it.subject not in ("log after writes", "log after SIGTERM", "log after SIGKILL") or not all(past.logs):
        return False
    start = max(min(log) for log in past.logs)
    ottla, apache = ([batch for batch in batches.flatten(log) if batch.base >= start] for log in past.logs)
    return ottla == apache and start <= past.start and past.was_emptied


def _follower_segment_base(it: Difference, past: Past) -> bool:
    """A new replica's segment begins before a gap that compaction has left, and after it on Apache Kafka. It has the same batches."""
    ottla, apache = past.logs
    return it.subject == "log after reassignment" and list(ottla.values()) == list(apache.values()) and min(ottla) == min(apache)


def _empty_batches_skipped(it: Difference, past: Past) -> bool:
    """Ottla continues after batches without records, at which some clients stop. It must skip no record."""
    if it.subject != "Fetch of empty batches" or not it.ottla["batches"]:
        return False
    passed = range(it.request["offset"], it.ottla["batches"][0])
    return not any(offset in passed for batch in batches.flatten(past.logs[1]) for offset in batch.records)


def _copied_empty_batches_hidden(it: Difference, past: Past) -> bool:
    """A new replica does not serve the empty batches that it has copied, until it has checked their segment."""
    if it.subject != "Fetch records" or not past.has_new_replica or it.fields() - {"batches", "trailing_bytes", "aborted"}:
        return False
    empty = {batch.base for batch in batches.flatten(past.logs[1]) if not batch.records}
    return "batches" in it.fields() and it.ottla["batches"] == [base for base in it.apache["batches"] if base not in empty]


def _copied_empty_batches_removed(it: Difference, past: Past) -> bool:
    """It then removes them, unless they hold the state of a producer. Apache Kafka's next compaction does the same."""
    if not it.subject.startswith("log after") or it.subject.endswith("compaction") or not past.has_new_replica:
        return False
    ottla, apache = map(batches.flatten, past.logs)
    states = {batch.producer: batch for batch in apache if batch.epoch >= 0 and batch.max_timestamp > START - PRODUCER_EXPIRATION_MS}
    return apache != ottla == [batch for batch in apache if batch.records or batch in ottla or batch in states.values()]


def _refused_commit_creates_group(it: Difference, _: Past) -> bool:
    """Apache Kafka creates a group in memory before it checks the offsets of its first commit."""
    return it.subject == "group after oversized metadata" and it.values("state") == ("Dead", "Empty")


def _compaction_before_start(it: Difference, past: Past) -> bool:
    """Apache Kafka's cleaner does not know the aborted transactions before the log start, which no client can read."""
    return _compacts_differently(it, past, lambda batch, _: batch.last < past.start and bool(batch.attributes & batches.TRANSACTIONAL))


def _deletions_wait_for_replicas(it: Difference, past: Past) -> bool:
    """Ottla keeps expired tombstones and markers until a new replica has compacted past them."""

    def is_kept(batch: Batch, offsets: set[int]) -> bool:
        are_deletions = batch.attributes & batches.CONTROL or all(batch.records[offset].value is None for offset in offsets)
        return bool(are_deletions and offsets and batch.attributes & batches.DELETE_HORIZON)

    ottla, apache = ({offset for batch in batches.flatten(log) for offset in batch.records} for log in past.logs)
    return past.has_new_replica and ottla > apache and _compacts_differently(it, past, is_kept)


def _compacts_differently(it: Difference, past: Past, is_explained: Callable[[Batch, set[int]], bool]) -> bool:
    """Whether the segments are the same, and each batch that differs is explained, given the offsets that only Ottla has in it."""
    if not it.subject.endswith("after compaction") or past.logs[0].keys() != past.logs[1].keys():
        return False
    ottla, apache = ({batch.base: batch for batch in batches.flatten(log)} for log in past.logs)
    theirs = {offset for batch in apache.values() for offset in batch.records}
    different = [batch for base, batch in (apache | ottla).items() if ottla.get(base) != apache.get(base)]
    return bool(different) and all(is_explained(batch, batch.records.keys() - theirs) for batch in different)


def _refuses_more(it: Difference, _: Past) -> bool:
    """Ottla refuses some generated frames and settings that Apache Kafka stores."""
    return it.values("accepted") == (False, True)


def _additional_key(it: Difference, _: Past) -> bool:
    """Ottla has keys of its own, and those of Kafka 4.4. `inputs.run` starts Apache Kafka on a directory that has them."""
    if it.values("accepted") != (True, False):
        return False
    unknown = re.match(r"(?:Unknown (?:topic|group) config name:|Can't \w+ to key) (\S+)", it.request["apache"]["message"] or "")
    return unknown is not None and unknown[1] in it.request["additional_keys"]


def _client_metrics_list(it: Difference, _: Past) -> bool:
    """Apache Kafka does not know that a subscription's keys are lists. It must accept an appended item as a whole value."""
    return (
        it.subject.startswith("client metrics setting")
        and it.values("accepted") == (True, False)
        and "because its type is not LIST" in (it.request["apache"]["message"] or "")
        and not it.request.get("error_of_set")
    )


RULES = [
    Rule("aborted-list", _aborted_list),
    Rule("stable-offset-at-start", _stable_offset_at_start),
    Rule("time-lookup-finds-more", _time_lookup_finds_more),
    Rule("overtaking-batch-refused", _overtaking_batch_refused, ends_history=True),
    Rule("batch-validated-first", _batch_validated_first),
    Rule("batch-validated-first", _invalid_batch_not_awaited, ends_history=True),
    Rule("abortable-by-version", _abortable_by_version),
    Rule("producer-state-kept", _older_duplicate_known),
    Rule("producer-state-kept", _old_producer_known, ends_history=True),
    Rule("refused-batch-rolls", _refused_batch_rolls),
    Rule("follower-segment-base", _follower_segment_base, ends_history=True),
    Rule("emptied-active-segment", _emptied_active_segment, ends_history=True),
    Rule("refused-commit-creates-group", _refused_commit_creates_group, ends_history=True),
    Rule("empty-batches", _empty_batches_skipped),
    Rule("empty-batches", _copied_empty_batches_hidden),
    Rule("empty-batches", _copied_empty_batches_removed, ends_history=True),
    Rule("compaction-before-start", _compaction_before_start, ends_history=True),
    Rule("deletions-wait-for-replicas", _deletions_wait_for_replicas, ends_history=True),
    Rule("refuses-more", _refuses_more),
    Rule("additional-key", _additional_key),
    Rule("client-metrics-list", _client_metrics_list),
]


def rule_for(difference: Difference, past: Past) -> Rule | None:
    return next((rule for rule in RULES if rule.applies(difference, past)), None)


def mismatches(manual: str) -> list[str]:
    """The names that have either a rule or a row in the manual's table, but not both."""
    section = manual.partition(HEADING)[2].partition("\n## ")[0]
    return sorted({rule.name for rule in RULES}.symmetric_difference(re.findall(r"^\| `([a-z-]+)` \|", section, re.MULTILINE)))
