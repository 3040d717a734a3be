"""The timeline of a run, and waits that end as soon as any part of it has failed."""

from __future__ import annotations

import time
from collections.abc import Callable
from pathlib import Path

from ..process import Failure

# For an unoptimized build on a machine that is busy with other work.
PATIENCE_S = 180


class NotYet(Failure):
    """A state that is a failure only if it lasts."""


class Timeline:
    def __init__(self, path: Path) -> None:
        self.path = path
        # Each one raises Failure if something has gone wrong in the background.
        self.guards: list[Callable[[], None]] = []
        path.touch()

    def note(self, event: str) -> None:
        with self.path.open("a") as file:
            print(time.strftime("%H:%M:%S"), event, file=file)

    def sleep(self, seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while (left := deadline - time.monotonic()) > 0:
            for guard in self.guards:
                guard()
            time.sleep(min(left, 0.5))

    def eventually[T](self, what: str, attempt: Callable[[], T], timeout_s: float = PATIENCE_S) -> T:
        """Repeats an attempt, with growing pauses, while it raises NotYet."""
        started, is_noted = time.monotonic(), False
        while True:
            try:
                return attempt()
            except NotYet as state:
                waited = time.monotonic() - started
                if waited > timeout_s:
                    raise Failure(f"waited {waited:.0f} s for {what}: {state}") from None
                if waited > 30 and not is_noted:
                    self.note(f"    still waiting for {what}: {' '.join(str(state).split())[:300]}")
                    is_noted = True
                self.sleep(min(0.3 + waited / 5, 5))
