"""Prints when each step of a script last passed. steps.sh calls it for `--status`, with the declared steps on standard input."""

from __future__ import annotations

import argparse
import signal
import sys
from pathlib import Path

from times import (
    History,
    Step,
    parse_steps,
    read_histories,
    read_rows,
    read_table,
    seed_of,
    with_prerequisites,
)

# The files that runs leave, which are named after the script, the start time and the process.
RUN_RECORDS = "target/ci/*-????????T??????-*.tsv"


def headline(steps: list[Step], histories: dict[str, History]) -> str:
    passes = [(histories[step.name].last_pass, step.name) for step in steps if histories[step.name].last_pass]
    failed = sum(bool(histories[step.name].failures) for step in steps)
    text = f"No recorded pass: {len(steps) - len(passes)} of {len(steps)} steps. Failing: {failed}."
    if passes:
        stamp, name = min(passes)
        text += f" Oldest pass: {name}, {describe(stamp)}."
    return text


def describe(stamp: str) -> str:
    time, commit, *_ = stamp.split()
    return f"{time.partition('T')[0]} {commit}"


def first_that_fit(steps: list[Step], budget_minutes: int) -> list[str]:
    """The names of the first steps that fit the budget together with their builds, and of at least one step."""
    chosen: list[Step] = []
    for step in (it for it in steps if it.kind != "needed"):
        if chosen and sum(it.seconds for it in with_prerequisites([*chosen, step])) > budget_minutes * 60:
            break
        chosen.append(step)
    return [step.name for step in chosen]


def main() -> None:
    # A reader such as `head` may close the pipe early.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("script")
    parser.add_argument("suite")
    parser.add_argument("kinds", type=str.split)
    parser.add_argument("budget", type=int)
    options = parser.parse_args()
    steps = with_prerequisites(step for step in parse_steps(options.suite, sys.stdin) if step.kind in options.kinds)
    known = read_histories(read_table(), [row for path in Path().glob(RUN_RECORDS) for row in read_rows(path)])
    histories = {step.name: known.get((options.suite, step.name), History()) for step in steps}
    steps.sort(key=lambda step: (not histories[step.name].failures, histories[step.name].last_pass))

    print(headline(steps, histories))
    for step in steps:
        for seed in map(seed_of, histories[step.name].failed()):
            print(f"Repeat a failure with: {f'SEED={seed} ' if seed else ''}{options.script} {step.name}")
    if stalest := first_that_fit([step for step in steps if not histories[step.name].failures], options.budget):
        print(f"Run the stalest steps that fit in {options.budget} min with: {options.script}", *stalest)
    print(f"\n{'step':42} last pass")
    for step in steps:
        history = histories[step.name]
        line = f"{step.name:42} {describe(history.last_pass) if history.last_pass else 'no record':27}"
        print(f"{line}  FAILED {describe(max(history.failed()))}" if history.failures else line.rstrip())


if __name__ == "__main__":
    main()
