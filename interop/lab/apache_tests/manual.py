"""The figures in the manual and the README, which are derived from expected.tsv."""

from __future__ import annotations

import re
from collections import Counter
from pathlib import Path

from ..process import Failure
from .expected import PASS, REASONS, Expected
from .jars import FILES, MODULES

ROOT = FILES.parent.parent
PAGE, README = ROOT / "docs/reference/apache-tests.md", ROOT / "README.md"
# The reasons of cases that use only the wire, and in which Ottla differs.
DIFFERENCES = ("deliberate", "setting", "wording")


def update(expected: Expected) -> None:
    for file, text in texts(expected).items():
        file.write_text(text, encoding="utf-8")


def texts(expected: Expected) -> dict[Path, str]:
    """The pages with the figures of the file."""
    counts: Counter[tuple[str, str]] = Counter()
    for entry in expected.entries:
        for module in (expected.module_of(entry.test), "all"):
            counts[module, entry.result] += entry.cases
    passed = counts["all", PASS]
    differing = sum(counts["all", reason] for reason in DIFFERENCES)
    others = sum(counts["all", reason] for reason in REASONS) - differing
    added = counts["all", "setting"]
    total = (
        f"{passed:,} cases pass, {differing - added:,} meet a deliberate difference, and {added:,} need an added setting. "
        f"Another {others:,} cannot run, mostly because they need Java objects or plugins in the broker."
    )
    share = f"So {1000 * passed // max(passed + differing, 1) / 10} % of the cases that can run pass."
    rows = [["Module", "Pass", *REASONS.values()], ["---", *["--:"] * (1 + len(REASONS))]]
    rows += [[module, *(f"{counts[module, result]:,}" for result in (PASS, *REASONS))] for module in (*MODULES, "all")]
    table = "\n".join(f"| {' | '.join(row)} |" for row in rows)
    return {PAGE: _with_figures(PAGE, f"{total}\n{share}\n\n{table}"), README: _with_figures(README, total)}


def _with_figures(file: Path, figures: str) -> str:
    pattern = r"(?s)(<!-- apache-tests -->\n).*?(\n<!-- end -->)"
    text, count = re.subn(pattern, lambda found: f"{found[1]}{figures}{found[2]}", file.read_text(encoding="utf-8"))
    if count != 1:
        raise Failure(f"{file} lacks the marks around its figures")
    return text
