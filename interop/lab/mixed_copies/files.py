"""Copies of data directories, and the records in them."""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Iterable
from pathlib import Path

from .. import process

# Each value is `<TOPIC:NUMBER:KEY>`, so that it can be found in any file. The numbers rise over a life.
VALUE = re.compile(rb"<[\w.]+:\d+:\w*>")
COPY_TIMEOUT_S = 120
BLOCK = bytes(1 << 16)


def topic_of(value: str) -> str:
    return value[1:].split(":")[0]


def copy(source: Path, target: Path, names: Iterable[str] = (".",)) -> None:
    """Copies entries of `source` with `cp -a` into a directory that may exist. Nothing is deleted."""
    target.mkdir(parents=True, exist_ok=True)
    if paths := [f"{source}/{name}" for name in names if (source / name).exists()]:
        process.run(["cp", "-a", *paths, target], COPY_TIMEOUT_S)


def values_in(directory: Path, pattern: str = "*/*") -> set[str]:
    """The values in the partitions' files, except in those that await their removal."""
    return {
        value.decode()
        for path in directory.glob(pattern)
        if path.is_file() and "index" not in path.name and path.suffix != ".deleted" and not path.parent.name.endswith("-delete")
        for value in VALUE.findall(path.read_bytes())
    }


def digest(directory: Path) -> bytes:
    """A hash of the names and contents of all files. It skips blocks of zeros, which make up most of a running node's files."""
    state = hashlib.sha256()
    for path in sorted(it for it in directory.rglob("*") if it.is_file()):
        state.update(b"%s %d\0" % (os.fsencode(path.relative_to(directory)), path.stat().st_size))
        with path.open("rb") as file:
            while block := file.read(len(BLOCK)):
                state.update(b"\0" if block == BLOCK else b"\1" + block)
    return state.digest()
