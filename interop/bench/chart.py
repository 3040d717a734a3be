#!/usr/bin/env python3
"""Writes the chart and the headline tables of the README and the manual again, from the recorded runs of headline.py."""

from __future__ import annotations

import argparse
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab.bench import report


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a file is outdated")
    options = parser.parse_args()
    try:
        files = report.published()
    except (KeyError, OSError, ValueError) as error:
        sys.exit(f"chart.py: cannot use {report.RESULTS} for {report.PAGE} and {report.README}: {error!r}")
    for path, text in files.items():
        if not options.check:
            path.write_text(text, encoding="utf-8")
        elif not path.exists() or path.read_text(encoding="utf-8") != text:
            sys.exit(f"chart.py: {path} is outdated. Run again without --check.")


if __name__ == "__main__":
    main()
