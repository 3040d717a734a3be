"""Comparisons of a topic with its copy, and of a group's offsets with their translation."""

from __future__ import annotations

from bisect import bisect_left
from itertools import pairwise

from ..process import Failure
from .sides import Offsets, Partitions, Record, Topic


def check_arrived(name: str, source: Partitions, copy: Partitions) -> None:
    """The last record of each partition must have been copied."""
    for index, (theirs, ours) in enumerate(zip(source, copy)):
        if theirs and (not ours or ours[-1][1:] != theirs[-1][1:]):
            raise Failure(f"{name}-{index} ends with {ours[-1:]}, its source with {theirs[-1]}")


def check_copy(topic: Topic, source: Partitions, copy: Partitions) -> None:
    """The copy must have each record once, in order and unchanged.

    The copy of a compacted topic may also have records that the source has removed since. It must not be compacted itself.
    """
    if not topic.compacted and sum(map(len, source)) != topic.written:
        raise Failure(f"the source has {sum(map(len, source))} of the {topic.written} records of {topic.name}")
    for index, (theirs, ours) in enumerate(zip(source, copy)):
        where = f"the copy of {topic.name}-{index}"
        if topic.compacted:
            for before, record in pairwise(ours):
                if record.timestamp <= before.timestamp or record.content.endswith(b"aborted".hex()):
                    raise Failure(f"{where} has {record} after {before}")
            kept = {record.timestamp for record in theirs}
            ours = [record for record in ours if record.timestamp in kept]
        for wanted, found in zip(theirs, ours):
            if wanted[1:] != found[1:]:
                raise Failure(f"{where} has {found} in place of {wanted}")
        if len(ours) != len(theirs):
            raise Failure(f"{where} has {len(ours)} of {len(theirs)} records")


def repeated(name: str, offsets: list[int], source: Partitions, translated: Offsets, copy: Partitions) -> int:
    """The number of records that a group at `offsets` of the source reads again on the copy `name`.

    Fails if the group would skip a record. Partitions without a translated offset are left out.
    """
    count = 0
    for index, (offset, theirs, ours) in enumerate(zip(offsets, source, copy)):
        if (name, index) in translated:
            resumed, _ = translated[name, index]
            last_read = max((record.timestamp for record in theirs[: position(theirs, offset)][-1:]), default=-1)
            passed = ours[: position(ours, resumed)]
            if passed and passed[-1].timestamp > last_read:
                raise Failure(f"offset {offset} was translated to {resumed} of {name}-{index}, which skips {passed[-1]}")
            count += sum(record.timestamp <= last_read for record in ours[len(passed) :])
    return count


def position(records: list[Record], offset: int) -> int:
    """The number of records before an offset."""
    return bisect_left(records, (offset,))
