#!/usr/bin/env python3
"""Keeps the table of step times, times.tsv, and plans runs with it.

`.ci/times.py record FILE...` copies the times of passed steps from the files that runs leave in target/ci. It takes the longest time of
each step, since a repeated build has nothing to do. It also copies each step's last pass, and its failures that still count. The other commands
are for steps.sh.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

TABLE = Path(__file__).with_name("times.tsv")
HEADER = """\
# Seconds on two shared cores. A budget is an allowance, not a measurement; `-` means not measured.
# `.ci/times.py record FILE...` writes the columns after the budget. `quick` is .ci/run, and `slow` is .ci/long and .ci/release.
# A step without a recorded result lacks the last two columns. A result has a time, a commit and any seed.
# suite\tstep\tbudget\tmeasured\tmeasured CPU\tlast pass\tfailures
"""
CORES = 2
# The share of a script's budget that the rotation fills. The rest is for steps that take longer than expected.
PLANNED_SHARE = 0.95
# The results that fail a run, but say nothing about the step.
NO_VERDICT = ("FAILED: not run", "FAILED: interrupted", "FAILED: no result")


@dataclass(frozen=True)
class Step:
    """A declared step. `seconds` is its expected time, and `source` says whether that is measured, a budget or its limit."""

    name: str
    kind: str
    needs: tuple[Step, ...]
    seconds: int
    cpu_seconds: int
    source: str


class History(NamedTuple):
    """The results of a step that still count. A stamp is a time in UTC, a commit and any seed, so a later one sorts after an earlier one."""

    last_pass: str = ""
    # The stamp of the last failure with each seed that has not passed since, separated by commas. A pass with another seed proves nothing.
    failures: str = ""

    def failed(self) -> list[str]:
        return list(filter(None, self.failures.split(",")))

    def after(self, result: str, stamp: str) -> History:
        same = [it for it in self.failed() if seed_of(it) == seed_of(stamp)]
        others = [it for it in self.failed() if it not in same]
        if result == "passed":
            return History(max(self.last_pass, stamp), ",".join(sorted(others + [it for it in same if it > stamp])))
        is_cured = seed_of(self.last_pass) == seed_of(stamp) and self.last_pass > stamp
        if result.startswith("FAILED") and not result.startswith(NO_VERDICT) and not is_cured:
            return History(self.last_pass, ",".join(sorted([*others, max([*same, stamp])])))
        return self


def seed_of(stamp: str) -> str:
    return "".join(stamp.split()[2:])


def read_rows(path: Path) -> list[list[str]]:
    return [line.split("\t") for line in path.read_text().splitlines() if line and not line.startswith("#")]


def read_table() -> dict[tuple[str, str], list[str]]:
    return {(suite, name): times for suite, name, *times in read_rows(TABLE)}


def read_histories(table: dict[tuple[str, str], list[str]], results: list[list[str]]) -> dict[tuple[str, str], History]:
    """Combines the table with the rows of runs. A row without a time and a commit is left out."""
    histories = {key: History(*("" if it == "-" else it for it in columns[3:])) for key, columns in table.items()}
    for suite, name, _, _, result, *stamp in sorted(results, key=lambda row: "".join(row[5:]).partition(" ")[0]):
        if stamp:
            histories[suite, name] = histories.get((suite, name), History()).after(result, stamp[0])
    return histories


def record(paths: list[Path], keep_times: bool) -> None:
    table = read_table()
    results = [row for path in paths for row in read_rows(path)]
    for key, history in read_histories(table, results).items():
        if any(history):
            table.setdefault(key, ["-"] * 3)[3:] = [it or "-" for it in history]
    passed = [] if keep_times else [row for row in results if row[4] == "passed"]
    for suite, name, seconds, cpu_seconds, *_ in sorted(passed, key=lambda row: int(row[2])):
        table.setdefault((suite, name), ["-"])[1:3] = [seconds, cpu_seconds]
    TABLE.write_text(HEADER + "".join("\t".join([*key, *times]) + "\n" for key, times in sorted(table.items())))


def parse_steps(suite: str, lines: Iterable[str]) -> list[Step]:
    table = read_table()
    steps: dict[str, Step] = {}
    for name, kind, limit, *needs in map(str.split, lines):
        budget, measured, cpu, *_ = table.get((suite, name), ["-"] * 3)
        times = {"measured": measured, "budget": budget, "limit": str(int(limit) * 60)}
        source = next(source for source, seconds in times.items() if seconds != "-")
        steps[name] = Step(name, kind, tuple(steps[it] for it in needs), int(times[source]), 0 if cpu == "-" else int(cpu), source)
    return list(steps.values())


def with_prerequisites(steps: Iterable[Step]) -> list[Step]:
    return list({it.name: it for step in steps for it in [*with_prerequisites(step.needs), step]}.values())


def duration(steps: list[Step]) -> int:
    """The expected seconds of a run. Background steps overlap the later steps, as far as the cores allow."""
    foreground = background = cpu = 0
    for step in with_prerequisites(steps):
        cpu += step.cpu_seconds
        if step.kind == "background":
            background = (background or foreground) + step.seconds
        else:
            foreground += step.seconds
    return max(foreground, background, cpu // CORES)


def rotation(steps: list[Step], budget_minutes: int) -> list[list[Step]]:
    """Divides the rotating steps among runs that fit the budget. Each run begins with all other steps."""
    fixed = [step for step in steps if step.kind != "rotating"]
    if budget_minutes == 0 or fixed == steps:
        return [steps]
    runs: list[list[Step]] = []
    for step in sorted((it for it in steps if it.kind == "rotating"), key=lambda it: -duration([*fixed, it])):
        fitting = [run for run in runs if duration([*run, step]) <= budget_minutes * 60 * PLANNED_SHARE]
        if fitting:
            # A run that has the step's build already is preferred.
            min(fitting, key=lambda run: duration([*run, step]) - duration(run)).append(step)
        else:
            runs.append([*fixed, step])
    return runs


def show(runs: list[list[Step]], index: int) -> None:
    steps = with_prerequisites(runs[index])
    for step in steps:
        print(f"{step.name:42} {step.seconds:5} s  {step.source:9} {step.kind}")
    measured = sum(step.source == "measured" for step in steps)
    print(f"Expected: {duration(steps) / 60:.1f} min; {measured} of {len(steps)} steps are measured")
    if len(runs) > 1:
        print(f"Rotation: {len(runs)} consecutive seeds select every step; the longest run needs {max(map(duration, runs)) / 60:.1f} min")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    recorder = commands.add_parser("record")
    recorder.add_argument("--keep-times", action="store_true", help="copy only passes and failures; for runs that reused earlier builds")
    recorder.add_argument("files", nargs="+", type=Path)
    plan = commands.add_parser("plan", aliases=["list", "select"])
    plan.add_argument("suite")
    plan.add_argument("kinds", type=str.split)
    plan.add_argument("budget", type=int)
    plan.add_argument("seed", type=int)
    options = parser.parse_args()
    if options.command == "record":
        record(options.files, options.keep_times)
        return
    steps = [step for step in parse_steps(options.suite, sys.stdin) if step.kind in options.kinds]
    if options.command == "list":
        print("\n".join(step.name for step in with_prerequisites(steps)))
        return
    runs = rotation(steps, options.budget)
    index = options.seed % len(runs)
    if options.command == "plan":
        show(runs, index)
    else:
        print("\n".join(f"{step.name} {step.seconds}" for step in with_prerequisites(runs[index])))


if __name__ == "__main__":
    main()
