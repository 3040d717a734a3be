"""Damages one file of a replica."""

from __future__ import annotations

import os
from pathlib import Path
from random import Random

from ..soak.batches import RECORDS_AT, Batch, drop_from_cache

SECTOR = 512
# The checksum of a batch covers only the bytes after it.
FIELDS = {
    "base offset": range(8), "length": range(8, 12), "leader epoch": range(12, 16), "magic": range(16, 17),
    "checksum": range(17, 21), "attributes": range(21, 23), "last offset delta": range(23, 27), "header": range(27, RECORDS_AT),
}
# The action and the target of each case of a round.
HARMS = [
    *(("flip", target) for target in [*FIELDS, "records", "other file", "other file"]),
    *((action, target) for action in ("zero", "cut", "remove") for target in ("records", "other file")),
    ("cut", "start"),
]


def apply(action: str, target: str, log: list[Batch], random: Random) -> tuple[Path, str]:
    """Returns the damaged file, and a description."""
    if target == "other file":
        files = [it for it in sorted(log[0].file.parent.iterdir()) if it.suffix not in (".log", ".deleted") and it.stat().st_size]
        suffix = random.choice(sorted({it.suffix for it in files}))
        path = random.choice([it for it in files if it.suffix == suffix])
        # An index may be preallocated.
        at, bit = random.randrange(len(path.read_bytes().rstrip(b"\0")) or 1), random.randrange(8)
    else:
        batch, at, bit = _choose_bit(target, log, random)
        path, target = batch.file, f"{target} of batch {batch.base_offset}-{batch.last_offset}"
    if action == "remove":
        path.unlink()
        return path, f"remove {path.name}"
    if action == "cut":
        os.truncate(path, at)
    else:
        at -= at % SECTOR if action == "zero" else 0
        with path.open("r+b") as file:
            old = os.pread(file.fileno(), SECTOR, at)
            os.pwrite(file.fileno(), bytes(len(old)) if action == "zero" else bytes([old[0] ^ 1 << bit]), at)
            drop_from_cache(file.fileno())
    return path, f"{action}{f' bit {bit}' if action == 'flip' else ''} at byte {at} of {path.name} ({target})"


def _choose_bit(target: str, log: list[Batch], random: Random) -> tuple[Batch, int, int]:
    """A batch, a position in its file, and a bit. Never one that moves the batch within a compaction gap, which leaves a valid log."""
    while True:
        index = len(log) - 1 if random.randrange(8) == 0 else random.randrange(len(log))
        batch = log[index]
        field = (FIELDS | {"start": range(1), "records": range(RECORDS_AT, len(batch.data))})[target]
        # A change in the lowest byte leaves a plausible value.
        at, bit = field[-1] if target in FIELDS and random.randrange(2) else random.choice(field), random.randrange(8)
        if target == "base offset" and index + 1 < len(log):
            moved = batch.base_offset ^ 1 << (56 - 8 * at + bit)
            if (log[index - 1].last_offset if index else -1) < moved < log[index + 1].base_offset - batch.last_offset + batch.base_offset:
                continue
        return batch, batch.position + at, bit


def may_be_refused(path: Path) -> bool:
    """Whether the replica may stay offline, since a damaged file may belong to another topic or to a later release."""
    # Reading a segment would bring its damage into the page cache, which the broker trusts.
    data = path.read_bytes() if path.exists() and path.suffix != ".log" else b""
    return (path.name == "partition.metadata" or (path.name == "leader-epoch-checkpoint" and data.startswith(b"1"))
            or (path.suffix == ".txnindex" and data.startswith(b"\0\1")))
