"""The results of a run, and a trace file for each history."""

from __future__ import annotations

import threading
from collections import Counter, defaultdict
from pathlib import Path

from .allowed import RULES, Difference

EXAMPLES = 3


class Report:
    def __init__(self, traces: Path) -> None:
        traces.mkdir()
        self._traces, self._lock = traces, threading.Lock()
        self._comparisons: Counter[str] = Counter()
        # The histories in which each rule has applied, each subject has differed otherwise, and timing has ended the comparison.
        self._allowed: dict[str, set[str]] = {rule.name: set() for rule in RULES}
        self.unexpected: dict[str, set[str]] = defaultdict(set)
        self._cut_short: dict[str, set[str]] = defaultdict(set)

    def trace(self, history: str, lines: list[str]) -> None:
        with (self._traces / f"{history}.txt").open("a") as file:
            file.writelines(f"{line}\n" for line in lines)

    def count(self, history: str) -> None:
        self._comparisons[history] += 1

    def allow(self, history: str, rule: str) -> None:
        self._allowed[rule].add(history)

    def cut_short(self, history: str, reason: str) -> None:
        with self._lock:
            self._cut_short[reason].add(history)

    def reject(self, history: str, difference: Difference) -> None:
        with self._lock:
            histories = self.unexpected[difference.subject]
            if history not in histories and len(histories) < EXAMPLES:
                print(f"{history}: " + "\n".join(line[:400] for line in str(difference).splitlines()), flush=True)
            histories.add(history)

    def summary(self) -> str:
        lines = [f"{sum(self._comparisons.values())} comparisons in {len(self._comparisons)} histories, of which:"]
        lines += [f"{len(histories):5} allowed: {rule}" for rule, histories in self._allowed.items()]
        lines += [f"{len(histories):5} cut short: {reason}" for reason, histories in self._cut_short.items()]
        for subject, histories in self.unexpected.items():
            lines.append(f"{len(histories):5} NOT ALLOWED: {subject}, in {' '.join(sorted(histories)[:8])}")
        return "\n".join(lines)
