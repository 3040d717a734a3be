#!/usr/bin/env python3
"""Builds data directories from the files of two or three moments of one node's life, and starts Ottla and Apache Kafka on them.

A server can get these verdicts, each for a topic, a coordinator or the node:
  no-start    the node exits, or does not serve within a minute
  blocked     a partition or coordinator does not serve, or a new record cannot be read
  hidden      a read does not return a wanted record that is still on disk
  destroyed   a wanted record was in a segment before the start, and is in no file afterwards
  revived     a read_committed consumer gets an aborted or deleted record
A record is wanted unless it was aborted, deleted by the user, or replaced by a later one with its key.

A case is named AUTHOR-LIFE-NUMBER. The seeds fix the steps and the mixtures, but the timing of compaction varies. To repeat a case exactly,
use --moments DIR --author AUTHOR --life LIFE --first NUMBER --cases 1, and the same --recipe.

The exit code is 1 if Ottla gets a verdict that Apache Kafka does not get, or records a loss in a two-pass copy or a snapshot of its own
files. It is 2 if the run could not be completed.
"""

from __future__ import annotations

import argparse
import itertools
import math
import shutil
import signal
import sys
import tempfile
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

from lab import process, schemas
from lab.apache import Apache, cache_folder
from lab.mixed_copies import case, life, mixtures
from lab.mixed_copies.node import APACHE, OTTLA, Servers

CASES_PER_LIFE = 25


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", type=Path, required=True, metavar="PATH", help="Ottla's executable")
    parser.add_argument("--cases", type=int, default=12, metavar="COUNT", help="the number of distinct cases of all lives; 12 by default")
    parser.add_argument("--life", type=int, default=1, metavar="SEED", help="the seed of the first life; 1 by default")
    parser.add_argument("--lives", type=int, metavar="COUNT", help=f"by default one for {CASES_PER_LIFE} cases, and one for each author")
    parser.add_argument("--author", choices=(OTTLA, APACHE), help="the server that writes the lives; by default they take turns")
    parser.add_argument("--first", type=int, default=0, metavar="NUMBER", help="the first case of each life; 0 by default")
    parser.add_argument("--recipe", choices=sorted(set(mixtures.RECIPES)), help="the recipe of all cases; by default they take turns")
    parser.add_argument("--apache", choices=("needed", "always", "never"), default="needed",
                        help="when Apache Kafka runs a case; by default if Ottla got a verdict. With `never`, each verdict fails")
    parser.add_argument("--jobs", type=int, default=4, metavar="COUNT", help="the cases that run at once; 4 by default")
    parser.add_argument("--moments", type=Path, metavar="DIR", help="saves the lives there, and reuses those that it has")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="keeps each case's mixture, and the servers' data and logs, there")
    options = parser.parse_args()
    if not options.binary.is_file():
        parser.error(f"there is no file {options.binary}")
    options.authors = [options.author] if options.author else [OTTLA, APACHE]
    if options.lives is None:
        options.lives = max(math.ceil(options.cases / CASES_PER_LIFE), len(options.authors))
    for name in ("cases", "lives", "jobs"):
        if getattr(options, name) < 1:
            parser.error(f"--{name} must be at least 1")
    return options


class Run:
    def __init__(self, options: argparse.Namespace, work: Path) -> None:
        self._options, self._work = options, work
        self._servers = Servers(Apache(cache_folder()), options.binary.resolve())
        self._has_ended = threading.Event()
        self.results: list[case.Result] = []

    def all(self) -> None:
        options, pool = self._options, ThreadPoolExecutor(self._options.jobs)
        try:
            schemas.extract(self._servers.apache)
            seeds = range(options.life, options.life + min(options.lives, options.cases))
            lives = list(pool.map(self._life, itertools.cycle(options.authors), seeds))
            chosen = itertools.islice(mixtures.distinct(lives, options.first, options.recipe, self._work / "scratch"), options.cases)
            for future in as_completed([pool.submit(self._case, mixture) for mixture in chosen]):
                self.results.append(future.result())
                print(self.results[-1], flush=True)
        finally:
            self._has_ended.set()
            pool.shutdown(wait=False, cancel_futures=True)
            process.end_all()
        if len(self.results) < options.cases:
            raise process.Failure(f"these lives have only {len(self.results)} distinct mixtures; raise --lives")

    def summary(self) -> str:
        """For each recipe, the number of cases with each property."""
        counts: dict[str, Counter[str]] = {}
        for result in self.results:
            count = counts.setdefault(result.mixture.recipe, Counter())
            count.update({"cases": 1, "written by apache": int(result.mixture.life.author == APACHE), "failed": int(bool(result.faults))})
            count["with losses"] += bool(result.ottla.losses)
            for name, outcome in (OTTLA, result.ottla), (APACHE, result.apache):
                count.update({f"{name} {verdict}" for verdict, _ in outcome.verdicts} if outcome else ())
        rows = {**dict(sorted(counts.items())), "all": sum(counts.values(), Counter[str]())}
        return "\n".join(f"{recipe:16} " + ", ".join(f"{it}: {n}" for it, n in count.items() if n) for recipe, count in rows.items())

    def _life(self, author: str, seed: int) -> life.Life:
        return life.obtain(self._servers, author, seed, (self._options.moments or self._work / "moments").resolve(), self._work)

    def _case(self, mixture: mixtures.Mixture) -> case.Result:
        options, began = self._options, time.monotonic()
        home = (options.keep or self._work).resolve() / mixture.name
        shutil.rmtree(home, ignore_errors=True)
        ottla, apache = case.observe(self._servers, OTTLA, mixture, home / OTTLA), None
        # Without a verdict, Ottla cannot be worse.
        if (options.apache == "always" or (options.apache == "needed" and ottla.verdicts)) and not self._has_ended.is_set():
            apache = case.observe(self._servers, APACHE, mixture, home / APACHE)
        result = case.Result(mixture, ottla, apache, time.monotonic() - began)
        if options.keep or result.faults:
            mixture.build(home / "mixture")
        else:
            shutil.rmtree(home)
        return result


def main() -> int:
    options = parse_options()
    for number in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    work, began = Path(tempfile.mkdtemp(prefix="ottla-mixed-copies-")).resolve(), time.monotonic()
    run, is_complete = Run(options, work), True
    try:
        run.all()
    except (process.Failure, process.Skipped, OSError, KeyboardInterrupt) as failure:
        print(f"INCOMPLETE: {str(failure) or 'interrupted'}")
        is_complete = False
    if run.results:
        print(run.summary())
    failed = sum(bool(result.faults) for result in run.results)
    counts = f"Ottla did worse in {failed} of {len(run.results)} cases, in {time.monotonic() - began:.0f} s"
    if is_complete and not failed:
        print(f"passed: {counts}")
        shutil.rmtree(work)
        return 0
    print(f"{'FAILED' if failed else 'INCOMPLETE'}: {counts}; data and logs are in {work}{f' and {options.keep}' if options.keep else ''}")
    return 1 if failed else 2


if __name__ == "__main__":
    sys.exit(main())
