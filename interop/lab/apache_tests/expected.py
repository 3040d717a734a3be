"""expected.tsv: the number of cases that pass in each class, and the reason for every other case."""

from __future__ import annotations

from collections import Counter
from dataclasses import astuple, dataclass, replace

from ..process import Failure
from .jars import FILES, TestClass
from .results import HARMLESS, Result, class_of

FILE = FILES / "expected.tsv"
HEADER = "test\tresult\tcases\tnote"
PASS = "pass"
# Each reason with its heading in the manual.
REASONS = {
    "deliberate": "Deliberate",
    "setting": "Added setting",
    "wording": "Message",
    "internals": "JVM objects",
    "race": "Race",
    "plugin": "Plugin",
    "version": "Version",
    "apache": "Fails on Kafka",
    "host": "Outside host",
}
# The reasons of cases that may pass by chance, as when a broker happens to get the producer id 0.
PASS_BY_CHANCE = ("deliberate", "race", "apache")


@dataclass(frozen=True)
class Entry:
    """A line of the file. With a reason, `test` is a case, a method or a class. With `pass`, it is a class, and the note has its module and release."""

    test: str
    result: str
    cases: int
    note: str


class Expected:
    def __init__(self, text: str) -> None:
        self.entries: list[Entry] = []
        for number, line in enumerate(text.splitlines(), 1):
            fields = line.split("\t")
            if line == HEADER:
                continue
            if len(fields) != 4 or fields[1] not in (PASS, *REASONS) or not fields[2].isdecimal() or not fields[3]:
                raise Failure(f"{FILE.name}:{number}: expected a test, one of {', '.join([PASS, *REASONS])}, a count and a note, separated by tabs")
            self.entries.append(Entry(fields[0], fields[1], int(fields[2]), fields[3]))
        self._passing = {entry.test: entry for entry in self.entries if entry.result == PASS}
        self._reasons = {entry.test: entry for entry in self.entries if entry.result != PASS}
        for (test, _), count in Counter((entry.test, entry.result == PASS) for entry in self.entries).items():
            if count > 1:
                raise Failure(f"{FILE.name} lists {test} twice")

    def excluded(self) -> list[str]:
        return [entry.test for entry in self._reasons.values() if entry.result == "host"]

    def classes(self) -> set[str]:
        return set(self._passing)

    def module_of(self, test: str) -> str:
        return self._passing[class_of(test)].note.split()[0]

    def reason(self, case: str) -> Entry | None:
        """The most specific entry that covers a case."""
        parts = case.split("#")
        names = ("#".join(parts[:length]) for length in range(len(parts), 0, -1))
        return next((self._reasons[name] for name in names if name in self._reasons), None)

    def is_surprise(self, row: Result) -> bool:
        """Whether a case has failed without a reason. No reason covers a panic, and two of them cover only the outcome of their name."""
        entry = self.reason(row.case)
        if row.outcome in HARMLESS:
            return False
        return entry is None or row.outcome == "crash" or (entry.result in ("wording", "setting") and row.outcome != entry.result)

    def passes(self, rows: list[Result]) -> int:
        return sum(row.outcome == PASS and self.reason(row.case) is None for row in rows)

    def missing_passes(self, test: TestClass, rows: list[Result]) -> str | None:
        """The complaint if cases of a whole class no longer run, no longer start a server, or have slipped under a reason."""
        if test.is_partial:
            return None
        if test.name not in self._passing:
            return f"{test.name} is not in {FILE.name}"
        for entry, count in self._covered(rows).items():
            if entry and count > entry.cases:
                return f"{entry.test}: its reason covers {count} cases, but {entry.cases} are expected"
        found, wanted = self.passes(rows), self._passing[test.name].cases
        return f"{test.name}: {found} cases pass, but {wanted} are expected" if found < wanted else None

    def _covered(self, rows: list[Result]) -> Counter[Entry | None]:
        return Counter(self.reason(row.case) for row in rows if row.outcome == PASS or row.outcome not in HARMLESS)

    def outdated(self, rows: list[Result]) -> list[Result]:
        """The cases that pass although their reason rules that out."""
        return [row for row in rows if row.outcome == PASS and (entry := self.reason(row.case)) and entry.result not in PASS_BY_CHANCE]

    def recounted(self, classes: dict[TestClass, list[Result]], known: set[str]) -> Expected:
        """The file with the counts of these whole classes, and without the classes that are not `known`."""
        names = {test.name for test in classes}
        entries = [entry for entry in self.entries if class_of(entry.test) in known - names]
        for test, rows in classes.items():
            entries.append(Entry(test.name, PASS, self.passes(rows), f"{test.module} {test.release}"))
            covered = self._covered(rows)
            for entry in self._reasons.values():
                if class_of(entry.test) != test.name:
                    continue
                # The cases of an excluded test are never listed, so its methods are counted.
                unseen = 1 if "#" in entry.test else len(test.methods)
                if cases := unseen if entry.result == "host" else covered[entry]:
                    entries.append(replace(entry, cases=cases))
        entries.sort(key=lambda entry: (entry.test.split("#"), entry.result != PASS))
        return Expected("\n".join("\t".join(map(str, astuple(entry))) for entry in entries))

    def text(self) -> str:
        return "\n".join([HEADER, *("\t".join(map(str, astuple(entry))) for entry in self.entries)]) + "\n"
