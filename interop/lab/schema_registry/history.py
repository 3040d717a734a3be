"""What the registry has acknowledged, and the checks against it.

I1  An id, and a version of a subject, is acknowledged for one schema only.
I2  A schema keeps its id.
I3  No node denies an id that was acknowledged before the request began.
I4  At the end, every node has all acknowledged ids, versions and deletions.

A temporary schema is deleted permanently, so I3 does not apply to it. Its id must still not be used again.
"""

from __future__ import annotations

import json
import threading
import time
from collections import Counter
from dataclasses import dataclass
from typing import TextIO

from . import rest
from .rest import Exchange


def schema(label: str) -> str:
    """A JSON Schema as the registry prints it. All of them are compatible with each other."""
    return json.dumps({"type": "object", "description": label}, separators=(",", ":"))


@dataclass(frozen=True)
class Version:
    """An acknowledged registration."""

    subject: str
    number: int
    id: int
    label: str

    @property
    def path(self) -> str:
        return f"/subjects/{self.subject}/versions/{self.number}"


class History:
    """Shared by all threads."""

    def __init__(self, log: TextIO) -> None:
        self._log, self._lock = log, threading.RLock()
        self._by_id: dict[int, Version] = {}
        self._by_label: dict[str, Version] = {}
        self._by_path: dict[str, Version] = {}
        self._attempts: Counter[tuple[str, str]] = Counter()
        # The versions that are not temporary, in the order of their acknowledgements.
        self.lasting: list[Version] = []
        # The versions whose soft deletion was requested, and whether it was acknowledged.
        self.deletions: dict[Version, bool] = {}
        self.purged: list[Version] = []
        # The number of new ids that each node has acknowledged.
        self.new_ids: Counter[int] = Counter()
        self.counts: Counter[str] = Counter()
        self.violations: list[str] = []

    def note(self, text: str) -> None:
        now = time.time()
        with self._lock:
            self._log.write(f"{time.strftime('%H:%M:%S', time.gmtime(now))}.{int(now % 1 * 1000):03} {text}\n")

    def count(self, what: str) -> None:
        with self._lock:
            self.counts[what] += 1

    def violated(self, text: str) -> None:
        self.note(f"VIOLATION: {text}")
        self.violations.append(text)

    def attempted(self, subject: str, label: str) -> None:
        with self._lock:
            self._attempts[subject, label] += 1

    def registered(self, node: int, version: Version, is_temporary: bool) -> None:
        """Checks I1 and I2."""
        with self._lock:
            if version.id not in self._by_id:
                self.new_ids[node] += 1
            else:
                self.counts["repeated"] += 1
            if version.path not in self._by_path and not is_temporary:
                self.lasting.append(version)
            earlier = {
                self._by_id.setdefault(version.id, version),
                self._by_label.setdefault(version.label, version),
                self._by_path.setdefault(version.path, version),
            }
            for other in earlier:
                if (other.id, other.label) != (version.id, version.label):
                    self.violated(f"node {node} acknowledged {version}, after {other}")

    def resolved(self, version: Version, exchange: Exchange) -> None:
        """Checks the answer to a request for the version's id (I3)."""
        if exchange.status != 200 or exchange.body.get("schema") != schema(version.label):
            self.violated(f"{version} was acknowledged, but {exchange}")

    def check_node(self, address: str) -> None:
        """Checks I4, after all requests have ended."""
        for version in {it.id: it for it in self.lasting}.values():
            self.resolved(version, rest.get(address, f"/schemas/ids/{version.id}"))
        for version in self.lasting:
            if not self._is_kept(version, exchange := rest.get(address, f"{version.path}?deleted=true")):
                self.violated(f"{version} was acknowledged (deletion: {self.deletions.get(version)}), but {exchange}")
        for version in self.purged:
            if (exchange := rest.get(address, f"/schemas/ids/{version.id}")).status != 404:
                self.violated(f"{version} was deleted permanently, but {exchange}")

    def _is_kept(self, version: Version, exchange: Exchange) -> bool:
        if exchange.status == 404:
            # Registering a schema again removes its soft-deleted version.
            return version in self.deletions and self._attempts[version.subject, version.label] > 1
        if exchange.status != 200 or (exchange.body.get("id"), exchange.body.get("schema")) != (version.id, schema(version.label)):
            return False
        # A deletion without an acknowledgement may have taken effect.
        return version in self.deletions if exchange.body.get("deleted") else not self.deletions.get(version)
