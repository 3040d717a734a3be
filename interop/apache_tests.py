#!/usr/bin/env python3
"""Runs Apache Kafka's own integration tests against Ottla, and compares the results with apache-tests/expected.tsv."""

from __future__ import annotations

import argparse
import fcntl
import hashlib
import os
import re
import shutil
import signal
import sys
from collections import Counter
from dataclasses import replace
from pathlib import Path

from lab import process
from lab.apache_tests import expected as expected_file
from lab.apache_tests import jars, manual
from lab.apache_tests.expected import Expected
from lab.apache_tests.jars import TestClass
from lab.apache_tests.results import FINISHED, Result, Results, class_of
from lab.apache_tests.workers import Run, run_classes
from lab.process import Failure

ROOT = Path(__file__).resolve().parent.parent


def part_of(text: str) -> tuple[int, int]:
    match = re.fullmatch(r"([0-9]{1,3})/([0-9]{1,3})", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError(f"'{text}' is not a part such as 2/8")
    return int(match[1]), int(match[2])


def count_of(text: str) -> int:
    if not re.fullmatch(r"[0-9]{1,2}", text) or not 1 <= int(text) <= 64:
        raise argparse.ArgumentTypeError(f"'{text}' is not a number from 1 to 64")
    return int(text)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="cargo xtask apache-tests", description=__doc__, allow_abbrev=False)
    add = parser.add_argument
    add("tests", nargs="*", metavar="TEST", help=f"a module ({', '.join(jars.MODULES)}), CLASS or CLASS#METHOD; all by default")
    add("--ottla", type=Path, metavar="PATH", help="the server; xtask builds one by default")
    add("--server-kind", choices=("ottla", "apache"), default="ottla", help="with apache, the tests run on Apache Kafka, for comparison")
    add("--part", type=part_of, default=(1, 1), metavar="I/N", help="runs one of N parts of the chosen classes")
    add("--jobs", type=count_of, default=min(16, 3 * (os.cpu_count() or 1)), metavar="N", help="JVMs at a time; three for each core by default")
    add("--tries", type=count_of, default=3, metavar="N", help="runs of a case that fails unexpectedly; 3 by default")
    add("--out", type=Path, metavar="DIR", help="the folder for the results and the logs of failures; target/apache-tests/KIND by default")
    add("--resume", action="store_true", help="keeps the results in that folder, and runs the missing cases and the unexpected failures")
    add("--record", action="store_true", help="writes the counts to expected.tsv and the manual, if every failure has a reason")
    add("--list", action="store_true", help="prints the chosen classes")
    options = parser.parse_args()
    options.out = (options.out or ROOT / "target/apache-tests" / options.server_kind).resolve()
    if sys.platform != "linux":
        parser.error("the tests need Linux")
    if options.server_kind == "apache" and (options.ottla or options.record):
        parser.error("--ottla and --record do not apply to Apache Kafka")
    if options.server_kind == "ottla" and not options.list and not (options.ottla and options.ottla.is_file() and os.access(options.ottla, os.X_OK)):
        parser.error("--ottla must name the binary")
    if options.record and any("#" in test for test in options.tests):
        parser.error("--record needs whole classes")
    return options


def choose(classes: list[TestClass], words: list[str], part: tuple[int, int]) -> list[TestClass]:
    """The classes and methods that the words name. A class may be given without its package."""
    methods: dict[TestClass, set[str]] = {} if words else {test: set(test.methods) for test in classes}
    for word in words:
        name, *method = word.split("#")[:2]
        named = [test for test in classes if test.module == name or f".{test.name}".endswith(f".{name}")]
        found = [test for test in named if set(method) <= set(test.methods)]
        if not found:
            hint = f"{named[0].name} has {', '.join(named[0].methods)}" if named else "--list prints the classes"
            raise Failure(f"no test matches '{word}'; {hint}")
        for test in found:
            methods.setdefault(test, set()).update(method or test.methods)
    chosen = [replace(test, methods=tuple(sorted(some)), is_partial=len(some) < len(test.methods)) for test, some in methods.items()]
    chosen.sort(key=lambda test: (-len(test.methods), test.name))
    if part[0] > len(chosen):
        raise Failure(f"part {part[0]} of {len(chosen)} classes is empty")
    return chosen[part[0] - 1 :: part[1]]


def rows_of(results: Results, test: TestClass) -> list[Result]:
    return [row for row in results.of_class(test.name) if not test.is_partial or "#" not in row.case or set(row.case.split("#")) & set(test.methods)]


def repeat_surprises(run: Run, classes: list[TestClass], expected: Expected) -> int:
    """Forgets the unexpected failures, except the crashes of this binary. A failure outside the cases repeats its whole class."""
    results = run.results
    rows = [row for test in classes for row in rows_of(results, test) if (row.outcome, row.build) != ("crash", run.build)]
    surprises = {row.case for row in rows if expected.is_surprise(row)}
    unfinished = {f"{class_of(case)}#" for case in surprises}
    results.forget(lambda row: row.case in surprises or row.case in unfinished or class_of(row.case) in surprises)
    return len(surprises)


def judge(run: Run, classes: list[TestClass], expected: Expected, counts_matter: bool) -> list[str]:
    """Prints the totals, and returns the reasons why the run has failed."""
    rows = [row for test in classes for row in rows_of(run.results, test)]
    passed = {row.case for row in rows if row.outcome == "pass"}
    failed_before = {(row.case, row.build) for row in run.results.retried()}
    for case in sorted(row.case for row in rows if row.case in passed and (row.case, row.build) in failed_before):
        print(f"passed on a later try: {case}")
    if older := sum(row.build != run.build for row in rows):
        print(f"{older} results are from another binary")
    surprises = [row for row in rows if expected.is_surprise(row)]
    totals = Counter(
        "unexpected" if row in surprises else entry.result if row.case not in passed and (entry := expected.reason(row.case)) else row.outcome
        for row in rows
    )
    print(f"{len(classes)} classes:", ", ".join(f"{count} {name}" for name, count in totals.most_common()))
    problems = [f"{row.case}: {row.outcome}: {row.note}" for row in surprises]
    problems += [f"{row.case} passes; delete its reason from expected.tsv, and run with --record" for row in expected.outdated(rows)]
    problems += [] if rows else ["no case has run"]
    problems += [f"{test.name} has not run to its end" for test in classes if not run.results.is_finished(test)]
    failing = {class_of(row.case) for row in surprises}
    missing = (expected.missing_passes(test, rows_of(run.results, test)) for test in classes if counts_matter and test.name not in failing)
    return problems + [problem for problem in missing if problem]


def run_tests(options: argparse.Namespace, known: list[TestClass], classes: list[TestClass]) -> list[str]:
    is_apache = options.server_kind == "apache"
    listed = Expected(expected_file.FILE.read_text(encoding="utf-8"))
    # The reasons describe Ottla, so on Apache Kafka every failure is reported.
    expected = Expected("") if is_apache else listed
    if not is_apache and "server-start" not in process.run([options.ottla.resolve(), "--help"], timeout_s=60):
        raise Failure(f"{options.ottla} is not Ottla")
    for left_by_a_kill in options.out.glob("worker-*"):
        shutil.rmtree(left_by_a_kill)
    if not options.resume:
        for name in ("results.tsv", "retried.tsv"):
            (options.out / name).unlink(missing_ok=True)
        if (options.out / "logs").exists():
            shutil.rmtree(options.out / "logs")

    def show(row: Result) -> None:
        if row.outcome != FINISHED:
            print(f"{'UNEXPECTED ' if expected.is_surprise(row) else ''}{row.outcome}: {row.case} ({row.seconds or '?'} s)", flush=True)

    # A build during the run must not change the server.
    binary = None if is_apache else options.out / "ottla"
    if binary and options.ottla.resolve() != binary:
        binary.unlink(missing_ok=True)
        shutil.copy(options.ottla, binary)
    build = hashlib.sha256(binary.read_bytes()).hexdigest()[:8] if binary else "apache"
    run = Run(binary, build, options.out, Results(options.out), listed.excluded(), show)
    for attempt in range(options.tries):
        if count := repeat_surprises(run, classes, expected):
            print(f"Running {count} failed cases again", flush=True)
        run_classes(run, classes, options.jobs if attempt == 0 else (options.jobs + 1) // 2)
    problems = judge(run, classes, expected, counts_matter=not is_apache and not options.record)
    names = {test.name for test in known}
    if not options.record:
        return problems + [f"{name} is in expected.tsv, but not in the jars" for name in sorted(expected.classes() - names)]
    whole = {test: rows_of(run.results, test) for test in classes}
    if not problems:
        for change in filter(None, (expected.missing_passes(test, rows) for test, rows in whole.items() if test.name in expected.classes())):
            print(f"recorded although {change}")
        recounted = expected.recounted(whole, names)
        expected_file.FILE.write_text(recounted.text(), encoding="utf-8")
        manual.update(recounted)
    return problems


def main() -> int:
    options = parse_options()
    for number in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    try:
        jars.check_programs()
        known = jars.test_classes()
        classes = choose(known, options.tests, options.part)
        if options.list:
            for test in sorted(classes, key=lambda test: (test.module, test.name)):
                print(f"{test.module:8} {test.release} {test.name} ({len(test.methods)} methods)")
            return 0
        lock = options.out / "lock"
        if options.out.exists() and not lock.exists() and any(options.out.iterdir()):
            raise Failure(f"{options.out} has other files; --out needs an empty folder, or that of an earlier run")
        options.out.mkdir(parents=True, exist_ok=True)
        with lock.open("w") as held:
            try:
                fcntl.flock(held, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise Failure(f"another run uses {options.out}; give this one its own --out") from None
            problems = run_tests(options, known, classes)
    except (Failure, OSError) as failure:
        print(f"FAILED: {failure}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("Interrupted. The same command with --resume continues the run.", file=sys.stderr)
        return 130
    finally:
        process.end_all()
    for problem in problems:
        print(f"FAILED: {problem}")
    if problems:
        print(f"The logs are in {options.out / 'logs'}. The same command with --resume runs the failed cases again.")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
