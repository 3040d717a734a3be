"""The outcomes of a run. They are written as they arrive, so that an interrupted run can be resumed."""

from __future__ import annotations

import threading
from collections.abc import Callable
from dataclasses import astuple, dataclass
from pathlib import Path

from .jars import TestClass

# The outcome of the row that says that all cases of a class have run. Its name is the class and "#"; its note lists the methods, unless all ran.
FINISHED = "finished"
# The outcomes that need no reason: a pass, and a case that starts no server or skips itself.
HARMLESS = ("pass", "no-server", "aborted", FINISHED)


@dataclass(frozen=True)
class Result:
    case: str
    outcome: str
    seconds: str = ""
    note: str = ""
    # The start of the SHA-256 of the binary, or "apache".
    build: str = ""


def class_of(case: str) -> str:
    return case.split("#")[0]


class Results:
    def __init__(self, folder: Path) -> None:
        self._file, self._retried_file = folder / "results.tsv", folder / "retried.tsv"
        self._lock = threading.Lock()
        self._rows = {row.case: row for row in _read(self._file)}
        self._rewrite()

    def add(self, row: Result) -> None:
        with self._lock, self._file.open("a", encoding="utf-8") as out:
            self._rows[row.case] = row
            out.write(_line(row))

    def all(self) -> list[Result]:
        with self._lock:
            return list(self._rows.values())

    def of_class(self, name: str) -> list[Result]:
        return [row for row in self.all() if class_of(row.case) == name and row.outcome != FINISHED]

    def finish(self, test: TestClass, build: str) -> None:
        self.add(Result(f"{test.name}#", FINISHED, note=",".join(test.methods) if test.is_partial else "", build=build))

    def is_finished(self, test: TestClass) -> bool:
        row = self._rows.get(f"{test.name}#")
        return row is not None and (not row.note or set(test.methods) <= set(row.note.split(",")))

    def forget(self, is_repeated: Callable[[Result], bool]) -> None:
        """Removes rows, so that their cases run again. The failures among them move to retried.tsv."""
        with self._lock, self._retried_file.open("a", encoding="utf-8") as out:
            for row in list(filter(is_repeated, self._rows.values())):
                if row.outcome not in HARMLESS:
                    out.write(_line(row))
                del self._rows[row.case]
            self._rewrite()

    def retried(self) -> list[Result]:
        return _read(self._retried_file)

    def _rewrite(self) -> None:
        partial = self._file.with_suffix(".new")
        partial.write_text("".join(map(_line, self._rows.values())), encoding="utf-8")
        partial.replace(self._file)


def _line(row: Result) -> str:
    return "\t".join(astuple(row)) + "\n"


def _read(file: Path) -> list[Result]:
    # The text after the last line break is a row that a kill has cut short.
    lines = file.read_text(encoding="utf-8", errors="replace").split("\n")[:-1] if file.exists() else []
    return [Result(*line.split("\t")) for line in lines]
