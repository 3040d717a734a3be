#!/usr/bin/env python3
"""Times each feature through the interfaces that users call, on a small and a large input, beside a peer or a baseline.

It prints a Markdown table. The exit code is 1 if a load fails its check, but not if it misses its target.
"""

from __future__ import annotations

import argparse
import sys
from fnmatch import fnmatchcase
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab.bench import command
from lab.bench.features import (
    compaction,
    console,
    registry,
    rest_proxy,
    schemas,
    stage,
    table,
    tools,
    upkeep,
)
from lab.bench.features.load import Load, measure
from lab.client_parity.wire import Unavailable
from lab.process import Failure, Skipped

# Compaction comes last, because its nodes keep polling for work until the end.
LOADS = [*tools.LOADS, *schemas.LOADS, *console.LOADS, *rest_proxy.LOADS, *registry.LOADS, *upkeep.LOADS, *compaction.LOADS]
SIZES = ("small", "large")
LARGE_GIGABYTES = 12


def selected(patterns: str) -> list[Load]:
    """The loads that a pattern matches, by their whole name or by the part before or after the slash."""

    def matches(load: Load, pattern: str) -> bool:
        return any(fnmatchcase(name, pattern) for name in (load.name, *load.name.split("/")))

    for pattern in patterns.split(","):
        if not any(matches(load, pattern) for load in LOADS):
            raise argparse.ArgumentTypeError(f"no load matches {pattern!r}")
    return [load for load in LOADS if any(matches(load, pattern) for pattern in patterns.split(","))]


def parse() -> argparse.Namespace:
    parser = command.parser(__doc__, with_tools=False)
    parser.epilog = f"The loads: {', '.join(it.name for it in LOADS)}."
    parser.add_argument("--only", type=selected, default=LOADS, metavar="PATTERNS", help="loads, such as orders,documents/search-*,produce-zstd")
    parser.add_argument("--rounds", type=int, default=3, help="the alternating runs of each side, whose median counts (default %(default)s)")
    parser.add_argument("--size", choices=SIZES, help="only this input (default both)")
    parser.add_argument("--scale", type=float, default=1, help="a factor for the size of the large input, such as 0.1")
    parser.add_argument("--before", type=Path, metavar="OTHER_BINARY", help="another build, which is timed too and must print the same bytes")
    options = parser.parse_args()
    if options.rounds < 1 or not options.scale > 0:
        parser.error("--rounds and --scale must be positive")
    return options


def main() -> None:
    options = parse()
    shares = {"small": stage.SMALL_SHARE, "large": options.scale}
    sizes = [options.size] if options.size else SIZES
    machine = command.set_up(options, 1 + LARGE_GIGABYTES * max(shares[it] for it in sizes))
    before = options.before and command.find_ottla("--before", options.before)
    print(f"{machine} Rounds: {options.rounds}.\n\n{table.head(has_before=bool(before))}", flush=True)
    failed = []
    for size in sizes:
        with stage.opened(options.ottla, shares[size]) as place:
            for load in options.only:
                try:
                    result = measure(load, place, options.rounds, before)
                except (Failure, Skipped, Unavailable) as failure:
                    print(f"{load.name} ({size}) has failed: {failure}", file=sys.stderr, flush=True)
                    failed.append(f"{load.name} ({size})")
                else:
                    print(table.row(load, place.count(load.large), result, is_large=size == "large"), flush=True)
    if failed:
        raise Failure(f"these loads have failed: {', '.join(failed)}")


if __name__ == "__main__":
    command.run(main)
