"""The description of a load, and its measurement in alternating runs."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from ...process import Failure
from ...timing import children_cpu
from ..counters import exact_cpu
from .stage import Stage


@dataclass(frozen=True)
class Sample:
    """The seconds of a run whose result was checked."""

    wall: float
    # The CPU time of the command, and of the server if the feature is part of one.
    cpu: float
    # A digest of the output, if every build must print the same bytes.
    digest: str | None = None
    # The peak resident memory, for the loads in which it could grow with the input.
    megabytes: float | None = None


type Run = Callable[[Stage, Path], Sample]
"""A function that measures one run with the given binary of Ottla."""


@dataclass(frozen=True)
class Peer:
    """Another program that does the same work, or else a baseline."""

    name: str
    run: Run


@dataclass(frozen=True)
class Load:
    name: str
    # The size of the large input, as a number of `unit`.
    large: int
    unit: str
    run: Run
    peer: Peer
    # The highest wanted ratio of Ottla's wall time to the peer's, on the large input.
    target: float | None = None


@dataclass(frozen=True)
class Comparison:
    """The medians of a side's runs, and the median of Ottla's wall time divided by that side's in the same round."""

    wall: float
    cpu: float
    ratio: float
    megabytes: float | None


@dataclass(frozen=True)
class Result:
    ours: Comparison
    peer: Comparison
    before: Comparison | None


def measure(load: Load, stage: Stage, rounds: int, before: Path | None) -> Result:
    sides = {"ours": lambda: load.run(stage, stage.ottla), "peer": lambda: load.peer.run(stage, stage.ottla)}
    if before:
        sides["before"] = lambda: load.run(stage, before)
    samples: dict[str, list[Sample]] = {side: [] for side in sides}
    for turn in range(rounds):
        for side in reversed(sides) if turn % 2 else sides:
            samples[side].append(sides[side]())
    if len({it.digest for it in samples["ours"] + samples.get("before", [])}) > 1:
        raise Failure("the two builds print different bytes" if before else "the runs print different bytes")

    def compare(side: str) -> Comparison:
        runs = samples[side]
        ratios = [ours.wall / theirs.wall for ours, theirs in zip(samples["ours"], runs, strict=True)]
        peaks = [it.megabytes for it in runs if it.megabytes]
        return Comparison(wall=median(it.wall for it in runs), cpu=median(it.cpu for it in runs), ratio=median(ratios),
                          megabytes=median(peaks) if peaks else None)

    return Result(ours=compare("ours"), peer=compare("peer"), before=compare("before") if before else None)


def timed(work: Callable[[], object], servers: Sequence[int] = ()) -> Sample:
    """Times a function. The CPU time is that of the commands that it runs to their end, and of the processes in `servers`."""
    cpu = children_cpu() + exact_cpu(servers)
    start = time.monotonic()
    work()
    return Sample(wall=time.monotonic() - start, cpu=children_cpu() + exact_cpu(servers) - cpu)


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise Failure(f"{what}: found {found}, expected {wanted}")
