#!/usr/bin/env python3
"""Sends the same generated requests to Ottla and to Apache Kafka, and compares the responses and the logs.

The exit code is 0 if all differences are allowed, 1 if there are others, and 2 if the comparison could not be completed.
"""

from __future__ import annotations

import argparse
import random
import shutil
import signal
import sys
import tempfile
from pathlib import Path

from lab import process, schemas
from lab.apache import Apache, cache_folder
from lab.twin import allowed, inputs, scenario
from lab.twin.report import Report

MANUAL = Path(__file__).resolve().parents[1] / "docs" / "reference" / "differences.md"
PARTS = ("frames", "settings", "histories")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--binary", type=Path, required=True, metavar="PATH", help="Ottla's executable")
    parser.add_argument("--seed", type=int, default=random.randrange(1, 10**6), metavar="N", help="the first seed; random by default")
    parser.add_argument("--seeds", type=int, default=1, metavar="COUNT", help="the number of seeds, which share the servers; 1 by default")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1, help="the number of brokers and of replicas; 1 by default")
    parser.add_argument("--part", action="append", choices=PARTS, help="runs this part; all by default, and only histories with three nodes")
    parser.add_argument("--exhaustive", action="store_true", help="sends every generated value of each setting, and many more frames")
    parser.add_argument("--keep", action="store_true", help="keeps the traces, logs and data of a successful run too")
    options = parser.parse_args()
    if not options.binary.is_file():
        parser.error(f"there is no file {options.binary}")
    if options.seeds < 1:
        parser.error("--seeds must be at least 1")
    options.part = options.part or (PARTS if options.nodes == 1 else ["histories"])
    return options


def main() -> int:
    options = parse_options()
    if mismatches := allowed.mismatches(MANUAL.read_text(encoding="utf-8")):
        print(f"FAILED: only one of lab/twin/allowed.py and {MANUAL} names {', '.join(mismatches)}")
        return 1
    for number in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    home = Path(tempfile.mkdtemp(prefix="ottla-twin-")).resolve()
    run = f"--seed {options.seed} --seeds {options.seeds} --nodes {options.nodes}"
    run += "".join(f" --part {part}" for part in options.part) + " --exhaustive" * options.exhaustive
    print(f"{run}, in {home}", flush=True)
    report = Report(home / "traces")
    try:
        apache, binary, seeds = Apache(cache_folder()), options.binary.resolve(), range(options.seed, options.seed + options.seeds)
        schemas.extract(apache)
        if parts := set(options.part) - {"histories"}:
            inputs.run(apache, binary, home / "inputs", seeds, parts, options.exhaustive, report)
        if "histories" in options.part:
            scenario.run(apache, binary, home, seeds, options.nodes, report)
    except (process.Failure, process.Skipped, OSError, KeyboardInterrupt) as failure:
        print(f"INCOMPLETE: {str(failure) or 'interrupted'}\n{run}; traces, logs and data are in {home}")
        return 2
    finally:
        process.end_all()
        print(report.summary())
    if report.unexpected:
        print(f"FAILED: {run}; traces, logs and data are in {home}")
        return 1
    print(f"passed: {run}")
    if not options.keep:
        shutil.rmtree(home)
    return 0


if __name__ == "__main__":
    sys.exit(main())
