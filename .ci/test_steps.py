"""Tests copies of the scripts in a temporary repository, mostly with fake steps."""

from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from times import read_rows

CI = Path(__file__).resolve().parent
ENVIRONMENT = {name: value for name, value in os.environ.items() if name != "SEED" and not name.startswith("GIT_")}
# A fake step notes that it has run, and then runs the commands that a test has given it.
FAKE_STEPS = """
fake() { echo "$1" >>target/ran; if [ -e "target/$1.sh" ]; then source "target/$1.sh"; fi; true; }
when=needed step build 60 fake build
step crash 10 fake crash
for name in a b c; do when=rotating,release needs=build step "$name" 30 fake "$name"; done
when=release step package 1 fake package
"""
FAKE_RUN = """#!/usr/bin/env bash
set -euo pipefail
source .ci/steps.sh
source .ci/slow.sh
when=background step lint 1 fake lint
step tests 1 fake tests
suite=quick selection="always background" budget=35 run_steps "$@"
"""
RELEASE = ["build", "a", "b", "c", "package"]


class Driver(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.root)
        shutil.copytree(CI, self.root / ".ci")
        self.write(".ci/slow.sh", FAKE_STEPS)
        self.write(".ci/run", FAKE_RUN)
        self.write(".ci/times.tsv", "")
        self.write(".gitignore", "/target\n")
        self.shell("mkdir target && mkfifo target/pipe && git init && git add .")
        self.commit()

    def write(self, path: str, text: str) -> None:
        (self.root / path).write_text(text)

    def shell(self, line: str, status: int = 0) -> str:
        done = subprocess.run(["bash", "-c", line], cwd=self.root, env=ENVIRONMENT, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def commit(self) -> None:
        self.shell("git -c user.name=test -c user.email=test@example.com commit --no-gpg-sign --allow-empty --all -m test")

    def ran(self, line: str, status: int = 0) -> list[str]:
        self.write("target/ran", "")
        self.shell(line, status)
        return (self.root / "target/ran").read_text().split()

    def test_a_release_resumes_with_the_failed_step_and_its_build(self) -> None:
        self.write("target/b.sh", "false")
        self.assertEqual(self.ran(".ci/release", 1), RELEASE)
        self.write("target/b.sh", "")
        self.assertEqual(self.ran(".ci/release"), ["build", "b"])
        self.assertEqual(self.ran(".ci/release"), [])

    def test_a_pass_counts_only_for_its_commit_and_seed(self) -> None:
        self.assertEqual(self.ran("SEED=1 .ci/release"), RELEASE)
        self.assertEqual(self.ran("SEED=2 .ci/release"), RELEASE)
        self.commit()
        self.assertEqual(self.ran("SEED=2 .ci/release"), RELEASE)

    def test_an_earlier_build_is_not_trusted(self) -> None:
        self.shell(".ci/release a")
        self.write("target/build.sh", "false")
        self.assertEqual(self.ran(".ci/release build b", 1), ["build"])

    def test_a_release_refuses_uncommitted_changes(self) -> None:
        self.shell(".ci/release")
        self.shell("touch new && .ci/release", 2)
        self.shell("rm new && echo >>.gitignore && .ci/release", 2)

    def test_an_edit_during_a_step_fails_it_even_if_it_is_undone(self) -> None:
        self.write("target/b.sh", "echo >>.gitignore; git checkout .gitignore; touch -d 2001-01-01 .gitignore")
        self.assertEqual(self.ran(".ci/release", 1), ["build", "a", "b"])
        self.write("target/b.sh", "")
        self.assertEqual(self.ran(".ci/release"), ["build", "b", "c", "package"])

    def test_consecutive_seeds_cover_the_rotation_and_count_its_builds(self) -> None:
        self.assertEqual(self.ran("SEED=2 .ci/long"), ["crash", "build", "a", "b"])
        self.assertEqual(self.ran("SEED=3 .ci/long"), ["crash", "build", "c"])
        self.assertEqual(self.ran("SEED=3 .ci/long a package"), ["build", "a", "package"])

    def test_a_late_run_defers_only_rotating_steps(self) -> None:
        late = "SEED=3 bash -c 'SECONDS=9000; source .ci/long' long"
        self.assertEqual(self.ran(late), ["crash"])
        self.assertIn("1 passed, 0 failed, 1 deferred", self.shell(late))

    def test_a_late_release_defers_nothing(self) -> None:
        output = self.shell("bash -c 'SECONDS=20000; source .ci/release' release")
        self.assertIn("exceeded the budget of 240 min", output)
        self.assertEqual((self.root / "target/ran").read_text().split(), RELEASE)

    def test_a_release_runs_only_the_steps_that_are_marked_for_it(self) -> None:
        self.write(".ci/slow.sh", FAKE_STEPS + "when=rotating step search 1 fake search\nwhen=always,release step upgrade 1 fake upgrade\n")
        self.commit()
        self.assertEqual(self.ran(".ci/release"), [*RELEASE, "upgrade"])
        self.assertEqual(self.shell(".ci/long --list").split(), ["crash", "build", "a", "b", "c", "search", "upgrade"])
        for seed in (2, 3):
            self.assertIn("upgrade", self.ran(f"SEED={seed} .ci/long"))

    def test_background_steps_overlap_the_later_ones(self) -> None:
        self.write("target/lint.sh", "echo met >target/pipe")
        self.write("target/tests.sh", "grep met target/pipe")
        self.assertIn("3 passed, 0 failed", self.shell(".ci/run"))

    def test_a_background_step_fails_the_run(self) -> None:
        self.write("target/lint.sh", "echo finding; false")
        self.assertRegex(self.shell(".ci/run", 1), "(?s)finding.*Repeat with: .ci/run lint\n")

    def test_an_interrupt_ends_a_background_step(self) -> None:
        self.write("target/lint.sh", "exec tail -f .gitignore >target/pipe")
        run = subprocess.Popen([".ci/run"], cwd=self.root, env=ENVIRONMENT, stdout=subprocess.PIPE, text=True)
        with run, (self.root / "target/pipe").open() as pipe:
            pipe.readline()
            # Bash 5.2 exits if a trap runs while it parses a command substitution, so the signal must find the script waiting.
            self.assertIn("==> Waiting for the background steps\n", run.stdout or [])
            run.send_signal(signal.SIGTERM)
            self.assertRegex(run.communicate()[0], "lint .*FAILED: interrupted")
            self.assertEqual((pipe.read(), run.returncode), ("", 1))

    def test_only_passed_steps_are_recorded_with_their_longest_time(self) -> None:
        self.write(".ci/times.tsv", "slow\tbuild\t7\t-\t-\n")
        self.write("target/b.sh", "false")
        self.shell(".ci/long a b", 1)
        self.write("target/first.tsv", "slow\tbuild\t4000\t5000\tpassed\nslow\tc\t0\t0\tpassed earlier\n")
        self.shell(".ci/times.py record target/first.tsv target/ci/long-*.tsv")
        a, b, build = read_rows(self.root / ".ci/times.tsv")
        self.assertEqual((a[:3], build[:5]), (["slow", "a", "-"], ["slow", "build", "7", "4000", "5000"]))
        self.assertEqual(b[:6], ["slow", "b", "-", "-", "-", "-"])
        self.assertRegex(self.shell(".ci/long --plan"), "build +4000 s +measured")

    def status(self) -> dict[str, str]:
        """The table of `.ci/long --status`, by step."""
        table = self.shell(".ci/long --status").partition("last pass\n")[2]
        return {name: " ".join(words) for name, *words in map(str.split, table.splitlines())}

    def test_the_status_names_the_plain_commit_only_for_an_unchanged_tree(self) -> None:
        commit = self.shell("git rev-parse --short=8 HEAD").strip()
        self.write("target/b.sh", "echo >>.gitignore; git checkout .gitignore; touch -d 2001-01-01 .gitignore")
        self.shell(".ci/long a b")
        self.write("target/crash.sh", "rm new")
        self.shell("touch new && .ci/long crash")
        status = self.status()
        self.assertRegex(status["a"], rf"^\d{{4}}-\d\d-\d\d {commit}$")
        self.assertEqual([status[name].split()[1] for name in ("b", "crash")], [f"{commit}+changes"] * 2)
        self.assertEqual(status["c"], "no record")

    def test_a_pass_and_a_later_failure_survive_in_the_table(self) -> None:
        self.write(".ci/times.tsv", "slow\tbuild\t7\t600\t900\n")
        self.shell(".ci/long a")
        self.write("target/a.sh", "false")
        self.shell(".ci/long a", 1)
        before = self.status()
        self.assertRegex(before["a"], r"^\d\S+ \S+ FAILED \d")
        self.shell(".ci/times.py record --keep-times target/ci/*.tsv && rm -r target")
        self.assertEqual(self.status(), before)
        self.assertRegex(self.shell(".ci/long --plan"), "build +600 s +measured")

    def test_the_status_takes_the_latest_verdict_and_puts_the_stalest_first(self) -> None:
        def stamp(day: int) -> str:
            return f"2001-01-0{day}T00:00:00Z commit{day}"

        recorded = {"a": (stamp(2), stamp(3)), "b": (stamp(5), "-"), "build": (stamp(6), "-")}
        self.write(".ci/times.tsv", "".join("\t".join(["slow", name, "-", "-", "-", *it]) + "\n" for name, it in recorded.items()))
        results = [("a", "passed", 4), ("b", "passed", 1), ("b", "FAILED: exit code 1", 2), ("c", "FAILED: exit code 1", 1)]
        for result in ("passed earlier", "deferred: no time is left", "FAILED: interrupted", "FAILED: not run, since build has failed"):
            results.append(("crash", result, 7))
        self.shell("mkdir target/ci")
        self.write("target/ci/long-20010107T000000-1.tsv", "".join(f"slow\t{name}\t0\t0\t{result}\t{stamp(day)}\n" for name, result, day in results))
        self.write("target/ci/run-20010107T000000-2.tsv", f"slow\tcrash\t1\t1\tpassed\nquick\tcrash\t1\t1\tpassed\t{stamp(7)}\n")
        self.assertEqual(self.shell(".ci/long --status").splitlines()[:3], [
            "No recorded pass: 2 of 5 steps. Failing: 1. Oldest pass: a, 2001-01-04 commit4.",
            "Repeat a failure with: .ci/long c",
            "Run the stalest steps that fit in 150 min with: .ci/long crash a b",
        ])
        self.assertEqual(list(self.status().items()), [
            ("c", "no record FAILED 2001-01-01 commit1"),
            ("crash", "no record"),
            ("a", "2001-01-04 commit4"),
            ("b", "2001-01-05 commit5"),
            ("build", "2001-01-06 commit6"),
        ])

    def test_only_a_pass_with_the_same_seed_clears_a_failure(self) -> None:
        self.write("target/crash.sh", '((SEED > 2))')
        self.shell("SEED=1 .ci/long crash; SEED=2 .ci/long crash; SEED=3 .ci/long crash && .ci/times.py record target/ci/*.tsv")
        self.assertEqual(re.findall(r"SEED=(\d) .ci/long crash", self.shell(".ci/long --status")), ["1", "2"])
        self.write("target/crash.sh", "")
        self.shell("rm -r target/ci && SEED=1 .ci/long crash")
        self.assertEqual(re.findall(r"SEED=(\d) .ci/long crash", self.shell(".ci/long --status")), ["2"])

    def test_steps_run_outside_a_repository(self) -> None:
        self.shell("rm -rf .git && .ci/long crash")
        self.assertEqual(self.status()["crash"].split()[1], "unknown+changes")

    def test_the_real_steps_have_budgets_that_add_up(self) -> None:
        shutil.copytree(CI, self.root / ".ci", dirs_exist_ok=True)
        for name in ("interop", "fuzz"):
            (self.root / name).symlink_to(CI.parent / name)
        budgets = [row[:3] for row in read_rows(CI / "times.tsv") if row[2] != "-"]
        self.write(".ci/times.tsv", "".join("\t".join(row) + "\t-\t-\n" for row in budgets))
        suites = {"run": "quick", "long": "slow", "release": "slow"}
        listed = {(suite, name) for script, suite in suites.items() for name in self.shell(f".ci/{script} --list").split()}
        self.assertEqual(listed, {(suite, name) for suite, name, _ in budgets}, "each step needs a budget in .ci/times.tsv")
        for script, budget in (("run", 30), ("long", 150), ("release", 240)):
            minutes = re.findall(r"([\d.]+) min", self.shell(f".ci/{script} --plan"))
            self.assertLessEqual(max(map(float, minutes)), budget)


if __name__ == "__main__":
    unittest.main()
