#!/usr/bin/env python3
"""Four nodes with all features and real clients, under seeded pairs of faults. See README.md beside this file."""

from __future__ import annotations

import argparse
import io
import os
import random
import shutil
import signal
import sys
import tempfile
import time
import traceback
from collections.abc import Callable, Collection
from pathlib import Path

from lab import process
from lab.soak import scenario
from lab.soak.faults import FAULTS
from lab.soak.waiting import Timeline
from lab.soak.workloads import WORKLOADS

# The workload that carries out each injection.
INJECTIONS = {"loss": "java", "duplicate": "java", "aborted-read": "transactions", "false-health": "java"}
SIGNALS = (signal.SIGHUP, signal.SIGINT, signal.SIGTERM)


def names_of(known: Collection[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        for name in set(text.split(",")).difference(known):
            raise argparse.ArgumentTypeError(f"'{name}' is not one of {', '.join(known)}")
        return [name for name in known if name in text.split(",")]

    return parse


def parse_options() -> scenario.Options:
    parts = [*(workload.name for workload in WORKLOADS), "growth", "link"]
    parser = argparse.ArgumentParser(prog="cargo xtask soak", description=__doc__, allow_abbrev=False)
    parser.add_argument("--binary", "--ottla", type=Path, required=True, metavar="PATH", help="the server; xtask builds one by default")
    parser.add_argument("--seed", type=int, default=random.randrange(1, 10**9), help="selects the faults; random by default")
    parser.add_argument("--minutes", type=float, default=60, help="60 by default; the run also lasts until each fault has occurred")
    parser.add_argument("--faults", type=names_of(FAULTS), default=list(FAULTS), metavar="A,B", help=f"some of {', '.join(FAULTS)}")
    parser.add_argument("--without", type=names_of(parts), default=[], metavar="A,B", help=f"leaves out some of {', '.join(parts)}")
    parser.add_argument("--inject", choices=INJECTIONS, help="causes this violation, so the run must fail")
    parser.add_argument("--allow-skips", action="store_true", help="runs without the faults that this machine cannot stage")
    parser.add_argument("--keep", action="store_true", help="keeps the logs and data of a successful run too")
    options = scenario.Options(**vars(parser.parse_args()))
    options.binary = options.binary.resolve()
    if sys.platform != "linux":
        parser.error("the soak needs Linux")
    if not options.binary.is_file():
        parser.error(f"there is no file {options.binary}")
    if options.inject and INJECTIONS[options.inject] in options.without:
        parser.error(f"--inject {options.inject} needs the workload {INJECTIONS[options.inject]}")
    return options


def interrupt(*_: object) -> None:
    # A second signal must not cut the clean-up short.
    for number in SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    raise KeyboardInterrupt("interrupted")


def main() -> int:
    options, started = parse_options(), time.monotonic()
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)
    for number in SIGNALS:
        signal.signal(number, interrupt)
    home = Path(tempfile.mkdtemp(prefix="ottla-soak-")).resolve()
    timeline = Timeline(home / "timeline.log")
    print(f"seed {options.seed}, in {home}")
    cause = None
    try:
        scenario.run(options, home, timeline)
    except (process.Failure, process.Skipped, KeyboardInterrupt) as failure:
        cause = str(failure)
    except Exception:  # noqa: BLE001 - reported with the seed and the timeline
        cause = traceback.format_exc()
    finally:
        process.end_all()
    elapsed = time.monotonic() - started
    summary = f"seed {options.seed}, {elapsed / 60:.1f} min, {sum(os.times()[:4]) / elapsed:.2f} cores on average"
    if cause is not None:
        timeline.note("the run ends")
        print(f"\n{timeline.path.read_text()}\nFAILED: {cause}\n{summary}; logs and data are in {home}")
        return 1
    print(f"passed: {summary}")
    if not options.keep:
        shutil.rmtree(home)
    return 0


if __name__ == "__main__":
    sys.exit(main())
