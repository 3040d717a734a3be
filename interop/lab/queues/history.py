"""What the members of a share group did, and the check of key order.

All members append to one file, so its lines are in the order of the events. A member notes `got` for all records of a poll. It then
notes `accept` or `release` before each acknowledgement, and `confirmed` after the broker has reported success. It releases all records
while an outage file exists, and otherwise a random part of their first three deliveries. A job takes effect when it is noted as accepted.
"""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple


class Event(NamedTuple):
    kind: str
    member: str
    offset: int
    key: str
    delivery: int


def read(path: Path) -> list[Event]:
    lines = map(str.split, path.read_text().split("\n")[:-1])
    return [Event(kind, member, int(offset), key, int(delivery)) for kind, member, offset, key, delivery in lines]


def accepted(events: list[Event]) -> set[int]:
    return {it.offset for it in events if it.kind == "accept"}


def late_effects(events: list[Event]) -> list[str]:
    """The jobs that took effect after a later job of their key."""
    faults = []
    newest: dict[str, int] = {}
    for line, it in enumerate(events, 1):
        if it.kind == "accept":
            if it.offset < newest.get(it.key, 0):
                faults.append(f"line {line}: {it.member} ran offset {it.offset} after {newest[it.key]}")
            newest[it.key] = max(it.offset, newest.get(it.key, 0))
    return faults


def order_faults(events: list[Event], keys: list[str]) -> list[str]:
    """The violations of key order. `keys` has the key of each offset."""
    previous: list[int | None] = []
    last: dict[str, int] = {}
    for offset, key in enumerate(keys):
        previous.append(last.get(key))
        last[key] = offset
    faults = []
    finished: set[int | None] = {None}
    newest: dict[str, int] = {}
    is_overtaken: dict[tuple[str, int], bool] = {}
    for line, (kind, member, offset, key, _) in enumerate(events, 1):
        if kind == "got":
            newest[key] = max(offset, newest.get(key, offset))
            if keys[offset:offset + 1] != [key]:
                faults.append(f"line {line}: {key} was not sent at offset {offset}")
            elif previous[offset] not in finished:
                faults.append(f"line {line}: {member} got offset {offset} before {previous[offset]} was accepted")
        elif kind == "confirmed":
            # A member that has lost its lock may still be working, but the broker must refuse its acknowledgement.
            if is_overtaken[member, offset]:
                faults.append(f"line {line}: {member} held offset {offset} after the delivery of its key's next record")
        else:
            is_overtaken[member, offset] = newest[key] > offset
            if kind == "accept":
                finished.add(offset)
    return faults
