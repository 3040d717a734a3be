"""Compares scrapes with the table of metrics that existing Kafka dashboards need."""

from __future__ import annotations

import csv
import re
from collections.abc import Iterator
from pathlib import Path

TABLE = Path(__file__).resolve().parents[2] / "crates/server/metrics/tests/data/required.tsv"
SAMPLE = re.compile(r"([A-Za-z_:][\w:]*)(?:\{(.*)\})?\s+\S+")
LABEL = re.compile(r'([A-Za-z_]\w*)="(?:\\.|[^"\\])*"')
SUFFIX = re.compile(r"_(count|sum|bucket|total|created|info)$")


class Scrape:
    """The type of each metric, and the label names of each of its series."""

    def __init__(self, text: str) -> None:
        self.types: dict[str, str] = {}
        self.series: dict[str, list[set[str]]] = {}
        for line in text.splitlines():
            if line.startswith("# TYPE "):
                _, _, name, kind = line.split()
                self.types[name] = kind
            elif sample := SAMPLE.match(line):
                self.series.setdefault(sample[1], []).append(set(LABEL.findall(sample[2] or "")))

    def type_of(self, name: str) -> str | None:
        """`counter` or `gauge`, or None if the scrape does not say."""
        kind = self.types.get(name)
        if kind is None:
            family = self.types.get(SUFFIX.sub("", name))
            kind = "counter" if family in ("summary", "histogram") else family
        if kind in ("summary", "histogram"):
            return "gauge"
        return None if kind in ("untyped", "unknown") else kind

    def faults(self, row: dict[str, str]) -> Iterator[str]:
        """The differences from a row of the table."""
        name = row["name"]
        if name not in self.series:
            yield f"{name} is missing"
            return
        if (kind := self.type_of(name)) not in (None, row["type"]):
            yield f"{name} is a {kind}, and should be a {row['type']}"
        wanted = {text: set(re.findall(r"\w+", text)) for text in row["labels"].split(" | ")}
        for text, names in wanted.items():
            absent = set() if names else {label for labels in wanted.values() for label in labels}
            if not text.endswith("?") and not any(names <= labels and not absent & labels for labels in self.series[name]):
                yield f"{name} has no series with the labels {text}"


def rows() -> list[dict[str, str]]:
    with TABLE.open(newline="", encoding="utf-8") as file:
        return list(csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE))
