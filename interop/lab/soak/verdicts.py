"""Checks that `ottla health` does not say "Healthy" while a client makes no progress."""

from __future__ import annotations

import threading
import time
import traceback
from collections.abc import Mapping

from ..process import Failure
from .context import Context
from .load import Load
from .waiting import NotYet

STALL_S = 30
# The length of a stall from which the verdict is asked for.
WATCHED_S = 10


class Stalls:
    """The time for which each client has had work, and has completed none."""

    def __init__(self) -> None:
        self._since: dict[str, tuple[int, float]] = {}

    def update(self, now: float, progress: Mapping[str, int]) -> None:
        known = self._since
        self._since = {name: known[name] if name in known and known[name][0] == done else (done, now) for name, done in progress.items()}

    def began_before(self, moment: float) -> list[str]:
        return sorted(name for name, (_, since) in self._since.items() if since <= moment)

    def restart(self) -> None:
        self._since = {}


class Verdicts:
    def __init__(self, context: Context, load: Load) -> None:
        self._context, self._load = context, load
        self._stalls, self._closed = Stalls(), threading.Event()
        self._failure: str | None = None
        # The verdicts that were not "Healthy" during a stall of STALL_S.
        self.confirmed = 0
        self.has_faults = False
        threading.Thread(target=self._run, name="verdicts", daemon=True).start()

    def guard(self) -> None:
        if self._failure:
            raise Failure(self._failure)

    def close(self) -> None:
        self._closed.set()

    def _run(self) -> None:
        had_faults = False
        while not self._failure and not self._closed.wait(1):
            if had_faults and not self.has_faults:
                self._stalls.restart()
            had_faults = self.has_faults
            try:
                self._step(had_faults)
            except NotYet as error:
                self._failure = f"ottla health gives no verdict: {error}"
            except Exception:  # noqa: BLE001 - the main thread reports it
                self._failure = traceback.format_exc()

    def _step(self, had_faults: bool) -> None:
        asked = time.monotonic()
        self._stalls.update(asked, self._load.progress())
        if not self._stalls.began_before(asked - WATCHED_S):
            return
        headline = "Healthy." if self._context.inject == "false-health" else self._context.cluster.health().partition("\n")[0]
        self._stalls.update(time.monotonic(), self._load.progress())
        stalled = ", ".join(self._stalls.began_before(asked - STALL_S))
        if not headline.startswith("Healthy"):
            if stalled:
                self.confirmed += 1
                self._context.timeline.note(f"    stalled: {stalled}. {headline}")
            # A client needs its own timeouts to notice that the cluster has recovered.
            if not self.has_faults:
                self._stalls.restart()
        elif stalled and had_faults == self.has_faults:
            self._failure = f"false-health: the verdict is Healthy after {STALL_S} s without progress of {stalled}"
