"""Tests of the bookkeeping of the runner, without Java or a server."""

from __future__ import annotations

import tempfile
import unittest
from pathlib import Path

from ..process import Failure
from . import jars, manual
from .expected import FILE, Expected
from .results import Result, Results

CLASS = jars.TestClass("a.T", "core", "4.4.0", ("one", "two", "three", "four"))
EXPECTED = Expected(
    "a.T\tpass\t2\tcore 4.4.0\n"
    "a.T#four\thost\t1\tconnects to a public name\n"
    "a.T#three#1\twording\t1\tadds a remedy\n"
    "a.T#two\tinternals\t2\tneeds the log\n"
)
ROWS = [
    Result("a.T#one#1", "pass"),
    Result("a.T#one#2", "pass"),
    Result("a.T#two#1", "internals"),
    Result("a.T#two#2", "fail"),
    Result("a.T#three#1", "wording"),
    Result("a.T#three#2", "no-server"),
]


class Judging(unittest.TestCase):
    def test_the_expected_results_pass(self) -> None:
        self.assertEqual([row for row in ROWS if EXPECTED.is_surprise(row)], [])
        self.assertIsNone(EXPECTED.missing_passes(CLASS, ROWS))
        self.assertEqual(EXPECTED.recounted({CLASS: ROWS}, {"a.T"}).entries, EXPECTED.entries)

    def test_a_reason_covers_only_its_cases(self) -> None:
        for case, outcome in [
            ("a.T#one#1", "fail"),
            ("a.T#one#1", "internals"),
            ("a.T", "fail"),
            ("a.T#twofold", "late"),
            ("a.T#two#1", "crash"),
            ("a.T#three#1", "fail"),
            ("a.T#three#10", "wording"),
        ]:
            self.assertTrue(EXPECTED.is_surprise(Result(case, outcome)), (case, outcome))

    def test_a_case_that_stops_running_is_noticed(self) -> None:
        for replacement in ([], [Result("a.T#one#1", "no-server")], [Result("a.T#one#1", "aborted")]):
            self.assertIn("1 cases pass, but 2", EXPECTED.missing_passes(CLASS, [*replacement, *ROWS[1:]]) or "")
        self.assertIn("is not in", Expected("").missing_passes(CLASS, ROWS) or "")

    def test_a_reason_covers_no_further_cases(self) -> None:
        self.assertIn("covers 3 cases, but 2", EXPECTED.missing_passes(CLASS, [*ROWS, Result("a.T#two#3", "fail")]) or "")

    def test_a_reason_for_a_passing_case_is_outdated(self) -> None:
        passing = Result("a.T#two#1", "pass")
        self.assertEqual(EXPECTED.outdated([*ROWS[:2], passing]), [passing])

    def test_malformed_lines_are_refused(self) -> None:
        for text in ["a.T\tflaky\t1\twhy", "a.T#m\tplugin\t1\t", "a.T plugin 1 why", "a.T\tpass\t-1\tcore", "a.T\thost\t1\tx\na.T\tplugin\t1\ty"]:
            with self.assertRaises(Failure, msg=text):
                Expected(text)


class Resuming(unittest.TestCase):
    def test_results_survive_a_kill(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            first = Results(Path(folder))
            for row in ROWS:
                first.add(row)
            part = jars.TestClass("a.T", "core", "4.4.0", ("one",), is_partial=True)
            first.finish(part, "build")
            with Path(folder, "results.tsv").open("a") as out:
                out.write("a.T#cut\tpa")
            second = Results(Path(folder))
            self.assertEqual(second.of_class("a.T"), ROWS)
            self.assertTrue(second.is_finished(part))
            self.assertFalse(second.is_finished(CLASS))
            second.forget(lambda row: row.case.startswith("a.T#two"))
            self.assertEqual(second.retried(), ROWS[2:4])
            self.assertEqual(Results(Path(folder)).of_class("a.T"), ROWS[:2] + ROWS[4:])


class Manual(unittest.TestCase):
    def test_the_figures_are_those_of_the_file(self) -> None:
        for file, text in manual.texts(Expected(FILE.read_text(encoding="utf-8"))).items():
            self.assertEqual(file.read_text(encoding="utf-8"), text, f"{file} needs `cargo xtask apache-tests --record CLASS`")
