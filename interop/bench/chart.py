#!/usr/bin/env python3
"""Draws the README's chart from the recorded runs of `compare`."""

from __future__ import annotations

import argparse
import csv
import math
import statistics
import sys
from collections.abc import Iterator
from html import escape
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RESULTS, CHART = ROOT / "benches" / "results" / "compare.tsv", ROOT / "docs" / "images" / "cpu-per-request.svg"
# The label and the colour of each server.
SERVERS = {"ottla": ("Ottla, no sync", "#4aa3df"), "ottla-synced": ("Ottla, synced", "#14507d"), "kafka": ("Apache Kafka, no sync", "#9aa0a6")}
UNSYNCED = ("ottla", "kafka")
# The two lines of each workload's label, and its servers.
WORKLOADS = {
    "single-1k": ("Produce 1 KB, acks=1", "1 request in flight", UNSYNCED),
    "produce-16k": ("Produce 16 KiB, acks=1", "20 in flight", UNSYNCED),
    "fetch-64k": ("Fetch 64 KiB", "4 in flight", UNSYNCED),
    "open-16k-to-4": ("Produce 16 KiB, acks=all", "1,000/s to 4 partitions", tuple(SERVERS)),
    "open-16k-to-1000": ("Produce 16 KiB, acks=all", "1,000/s to 1,000 partitions", tuple(SERVERS)),
}
WIDTH, MARGIN, TOP, LEFT, LONGEST, BAR, GAP = 760, 16, 76, 220, 480, 18, 16
Medians = dict[tuple[str, str], float]


def read() -> Medians:
    """The median CPU time per request, by workload and server."""
    rows = list(csv.DictReader(RESULTS.read_text(encoding="utf-8").splitlines(), delimiter="\t", restval=""))
    medians = {}
    for workload, (*_, servers) in WORKLOADS.items():
        for server in servers:
            values = [float(row["CPU us/request"]) for row in rows if (row["workload"], row["contestant"]) == (workload, server)]
            if not values or not all(0 < it < math.inf for it in values):
                raise ValueError(f"{workload} has no valid CPU time for {server}")
            medians[workload, server] = statistics.median(values)
    return medians


def text(x: int, y: int, content: str, weight: str = "normal") -> str:
    return f'<text x="{x}" y="{y}" font-weight="{weight}">{escape(content)}</text>'


def bar(x: int, y: int, width: int, colour: str, label: str) -> str:
    return f'<rect x="{x}" y="{y}" width="{width}" height="{BAR - 2}" fill="{colour}"/>' + text(x + width + 6, y + 13, label)


def draw(medians: Medians) -> Iterator[str]:
    height = TOP + len(medians) * BAR + len(WORKLOADS) * GAP
    yield (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" '
           'font-family="sans-serif" font-size="13" fill="#1f2328">')
    yield '<rect width="100%" height="100%" fill="#fff"/>'
    yield text(MARGIN, 26, "Server CPU time per request in µs, on one node (lower is better)", "bold")
    for index, (label, colour) in enumerate(SERVERS.values()):
        yield bar(LEFT + index * 150, 42, BAR - 2, colour, label)
    y = TOP
    for workload, (name, detail, servers) in WORKLOADS.items():
        yield text(MARGIN, y + 13, name, "bold") + text(MARGIN, y + 13 + BAR, detail)
        for server in servers:
            value = medians[workload, server]
            yield bar(LEFT, y, round(value / max(medians.values()) * LONGEST), SERVERS[server][1], f"{value:.0f}")
            y += BAR
        y += GAP
    yield "</svg>\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if the chart is outdated")
    options = parser.parse_args()
    try:
        chart = "\n".join(draw(read())).encode()
    except KeyError as column:
        sys.exit(f"chart.py: {RESULTS} has no column {column}")
    except (OSError, ValueError) as error:
        sys.exit(f"chart.py: cannot use {RESULTS}: {error}")
    if not options.check:
        CHART.write_bytes(chart)
    elif not CHART.exists() or CHART.read_bytes() != chart:
        sys.exit(f"chart.py: {CHART} is outdated. Run again without --check.")


if __name__ == "__main__":
    main()
