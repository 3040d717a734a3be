"""Timed runs of commands that print or write records, with checks of their results."""

from __future__ import annotations

import hashlib
import os
import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

from ... import process
from ...process import Failure
from .. import disk
from .data import Lines
from .load import Sample, expect, timed
from .stage import TIMEOUT_S, Argv, Site, Stage

PARTITION = re.compile(rb'"partition":(\d+)')


@dataclass(frozen=True)
class Output:
    lines: Lines
    size: int
    digest: str


def summarize(path: Path) -> Output:
    """The digest covers the order within each partition if the lines name their partition. Partitions may interleave in any way."""
    lines = Lines.in_file(path)
    digests: dict[bytes, hashlib._Hash] = defaultdict(hashlib.sha256)
    with path.open("rb") as file:
        for line in file:
            if not (partition := PARTITION.search(line)):
                break
            digests[partition[1]].update(line)
    return Output(lines=lines, size=path.stat().st_size, digest=" ".join([str(lines), *sorted(it.hexdigest() for it in digests.values())]))


def save(argv: Argv, path: Path) -> Path:
    with path.open("wb") as file:
        process.run(argv, TIMEOUT_S, stdout=file)
    return path


@contextmanager
def printed(stage: Stage, argv: Argv) -> Iterator[Path]:
    """A temporary file with the command's output."""
    path = save(argv, stage.new_path("output"))
    yield path
    path.unlink()


@cache
def output_of(stage: Stage, argv: Argv) -> Output:
    with printed(stage, argv) as path:
        return summarize(path)


def _bytes_written() -> int:
    """The bytes that this process and its ended children have written to any descriptor."""
    return int(re.findall(r"wchar: (\d+)", Path("/proc/self/io").read_text())[0])


def reading(stage: Stage, argv: Argv, wanted: Lines | int, servers: Sequence[int] = ()) -> Sample:
    """Times a command that must print the wanted lines, or that number of lines.

    A first run is checked in full, and not timed. Timed runs print to /dev/null, because a file or a pipe would cost more than
    some of the commands, and must write at least as many bytes as the first run.
    """
    output = output_of(stage, argv)
    expect(f"the lines of {process.describe(argv)}", output.lines if isinstance(wanted, Lines) else output.lines.count, wanted)
    before = _bytes_written()
    with open(os.devnull, "wb") as nowhere:
        sample = timed(lambda: process.run(argv, TIMEOUT_S, stdout=nowhere), servers)
    if (written := _bytes_written() - before) < output.size:
        raise Failure(f"{process.describe(argv)} has written {written} of {output.size} bytes")
    return replace(sample, digest=output.digest)


def consume(site: Site, binary: Path, topic: str, *options: str) -> Argv:
    return (binary, "consume", topic, "-b", site.node.bootstrap, "--until-end", *options)


def kcat_consume(stage: Stage, site: Site, topic: str, count: int, *options: str) -> Argv:
    """A count ends kcat at the last record, while its option -e would wait for one more fetch."""
    return stage.kcat(site.node, "-C", "-q", "-t", topic, "-o", "beginning", "-c", str(count), *options)


def values_in(stage: Stage, site: Site, topic: str) -> Lines:
    with printed(stage, consume(site, site.binary, topic)) as path:
        return Lines.in_file(path)


def writing(stage: Stage, command: Callable[[str], Argv], source: Path, wanted: Lines | int) -> Sample:
    """Times the command for a new topic, with `source` as its input. The topic must then hold the wanted values, or that number of records."""
    with stage.topic(stage.site) as topic, source.open("rb") as lines:
        disk.touch_page_cache(2 * source.stat().st_size)
        argv = command(topic)
        sample = timed(lambda: process.run(argv, TIMEOUT_S, stdin=lines))
        expect("the written records", values_in(stage, stage.site, topic) if isinstance(wanted, Lines) else stage.site.records(topic), wanted)
    return sample
