"""Threads that register, delete and resolve schemas on all nodes."""

from __future__ import annotations

import random
import threading
import traceback
from collections.abc import Callable
from typing import Any

from . import rest
from .history import History, Version, schema
from .rest import Exchange

WRITERS_PER_NODE = 2
SHARED_SUBJECTS = 3
# The longest pause between two requests of a thread.
THINK_S = 0.05
# The number of requests of each kind that wait for a paused node.
QUEUED = 4


class Caller:
    """One thread's requests to one node. No request is repeated."""

    def __init__(self, history: History, node: int, address: str, name: str, seed: int) -> None:
        self._history, self._node, self._address, self._name = history, node, address, name
        self.random, self._serial = random.Random(f"{seed} {name}"), 0

    def change(self) -> None:
        changes = [self.register_distinct, self._register_identical, self._delete_version, self._purge]
        self.random.choices(changes, [10, 8, 1, 1])[0]()

    def register_distinct(self) -> None:
        self._register(self._subject(), self._label())

    def resolve_newest(self) -> None:
        self._resolve(self._history.lasting[-1])

    def resolve(self) -> None:
        """Asks mostly for the newest id, which a node is least likely to know."""
        self._resolve(self._history.lasting[-1] if self.random.random() < 0.8 else self.random.choice(self._history.lasting))

    def _resolve(self, version: Version) -> None:
        exchange = self._call("GET", f"/schemas/ids/{version.id}")
        if not exchange.is_unavailable:
            self._history.resolved(version, exchange)
            self._history.count("resolved")

    def _register_identical(self) -> None:
        # All threads derive the same label, until the history has grown.
        self._register(self._subject(), f"identical-{len(self._history.lasting) // 8}")

    def _register(self, subject: str, label: str, is_temporary: bool = False) -> Version | None:
        self._history.attempted(subject, label)
        exchange = self._call("POST", f"/subjects/{subject}/versions", {"schemaType": "JSON", "schema": schema(label)})
        if not self._is_acknowledged(exchange):
            return None
        version = Version(subject, exchange.body["version"], exchange.body["id"], label)
        self._history.registered(self._node, version, is_temporary)
        return version

    def _delete_version(self) -> None:
        version = self.random.choice(self._history.lasting[-20:])
        self._history.deletions.setdefault(version, False)
        exchange = self._call("DELETE", version.path)
        # Another thread may have deleted it.
        if exchange.status != 404 and self._is_acknowledged(exchange):
            self._history.deletions[version] = True

    def _purge(self) -> None:
        """Removes a new schema, whose id is probably the highest one."""
        label = self._label()
        path = f"/subjects/temporary-{label}"
        version = self._register(f"temporary-{label}", label, is_temporary=True)
        if version and all(self._is_acknowledged(self._call("DELETE", it)) for it in (path, f"{path}?permanent=true")):
            self._history.purged.append(version)

    def _subject(self) -> str:
        return f"shared-{self.random.randrange(SHARED_SUBJECTS)}" if self.random.random() < 0.6 else f"own-{self._name}"

    def _label(self) -> str:
        self._serial += 1
        return f"{self._name}-{self._serial}"

    def _call(self, method: str, path: str, body: Any = None) -> Exchange:
        exchange = rest.call(self._address, method, path, body)
        self._history.note(f"node {self._node}: {exchange}")
        if exchange.status >= 500:
            self._history.count("server errors")
        return exchange

    def _is_acknowledged(self, exchange: Exchange) -> bool:
        if exchange.status != 200 and not exchange.is_unavailable:
            self._history.violated(f"a valid request was refused: {exchange}")
        return exchange.status == 200


class Load:
    def __init__(self, history: History, addresses: dict[int, str], seed: int) -> None:
        self._history, self._addresses, self._seed = history, addresses, seed
        self._stop = threading.Event()
        self._threads: list[threading.Thread] = []

    def start(self) -> None:
        """The first registrations race to create the topic. All other requests need an acknowledged version."""
        for node in self._addresses:
            for _ in range(WRITERS_PER_NODE):
                self._spawn(node, lambda caller: self._repeat(caller, caller.change))
            self._spawn(node, lambda caller: self._repeat(caller, caller.resolve))

    def queue(self, node: int) -> None:
        """Sends requests to a paused node, which finds them while its state is still stale."""
        for _ in range(QUEUED):
            self._spawn(node, Caller.resolve_newest)
            self._spawn(node, Caller.register_distinct)

    def close(self) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join()

    def _repeat(self, caller: Caller, step: Callable[[], None]) -> None:
        while not self._stop.wait(caller.random.uniform(0, THINK_S)):
            if self._history.lasting:
                step()
            else:
                caller.register_distinct()

    def _spawn(self, node: int, work: Callable[[Caller], None]) -> None:
        caller = Caller(self._history, node, self._addresses[node], f"t{len(self._threads)}", self._seed)

        def run() -> None:
            try:
                work(caller)
            except Exception:  # noqa: BLE001
                self._history.violated(f"a thread has ended: {traceback.format_exc()}")

        self._threads.append(threading.Thread(target=run, daemon=True))
        self._threads[-1].start()
