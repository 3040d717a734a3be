"""The rounds of a run: writes, a restart or a reassignment, compaction and retention, with comparisons after each.

All histories go through these phases together, so that they share the servers and the waiting.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ..apache import Apache
from . import admin
from .admin import Layout, Settings
from .history import History
from .report import Report
from .servers import Servers
from .topic import KINDS, NO_CLEANUP, Topic

# The event of each round, by the number of nodes.
EVENTS = {
    1: [None, "SIGTERM", None, "SIGKILL", None, None],
    3: [None, "reassignment", "SIGTERM", "SIGKILL", "reassignment", None],
}
STEPS, STEPS_DURING_EVENT = 16, 4
THREADS = 20
# Compaction stores a marker's time as its distance from the delete horizon. That takes three bytes from 8.2 s to 17 minutes.
MARKER_AGE_S = 8.3


def run(apache: Apache, binary: Path, home: Path, seeds: range, nodes: int, report: Report) -> None:
    began = time.monotonic()
    pool = ThreadPoolExecutor(THREADS)
    try:
        servers = list(pool.map(lambda name: Servers(name, apache, binary, home, nodes), ("ottla", "apache")))
        scenario = Scenario(pool, servers, report)
        for number, event in enumerate(EVENTS[nodes], 1):
            scenario.replace_histories(seeds, number)
            scenario.play_round(event)
            print(f"round {number} ended after {time.monotonic() - began:.0f} s; {len(scenario.live())} histories go on", flush=True)
    finally:
        # The threads end when the caller ends the servers.
        pool.shutdown(wait=False, cancel_futures=True)


class Scenario:
    def __init__(self, pool: ThreadPoolExecutor, servers: list[Servers], report: Report) -> None:
        self._pool, self._servers, self._report = pool, servers, report
        self._histories: dict[tuple[int, int], History] = {}
        self._last_write = 0.0

    def live(self) -> list[History]:
        return [history for history in self._histories.values() if not history.has_ended]

    def replace_histories(self, seeds: range, round_number: int) -> None:
        """Begins a history for each seed and kind that has none. The topic of an ended one stays for inspection."""
        ottla, apache = (servers.side for servers in self._servers)
        new = {
            (seed, kind): History(f"s{seed}-k{kind}-r{round_number}", kind, ottla, apache, self._report)
            for seed in seeds
            for kind in range(len(KINDS))
            if (seed, kind) not in self._histories or self._histories[seed, kind].has_ended
        }
        list(self._pool.map(lambda history: history.run(History.create), new.values()))
        self._histories.update(new)

    def play_round(self, event: str | None) -> None:
        self._configure(Topic.change_settings)
        self._write(STEPS)
        self._compare_logs("writes")
        if event == "reassignment":
            self._reassign()
        elif event:
            self._restart(event)
        if event:
            self._compare_logs(event)
            self._each(History.compare_reads)
        time.sleep(max(self._last_write + MARKER_AGE_S - time.monotonic(), 0))
        self._clean("compaction", Topic.compaction, lambda servers: servers.sentinels.await_compaction())
        self._clean("retention", Topic.retention, lambda servers: servers.sentinels.await_retention())
        self._each(History.compare_reads)

    def _write(self, steps: int) -> None:
        self._each(lambda history: history.write(steps))
        self._last_write = time.monotonic()

    def _restart(self, signal: str) -> None:
        """With three nodes, leaders and coordinators move, and the stopped node misses some writes."""
        is_replicated, kills = len(self._servers[0].side.nodes) > 1, signal == "SIGKILL"
        node = (3 if kills else 2) if is_replicated else 1
        for history in self.live():
            history.pair.note(f"{signal} for node {node}")
            history.pair.past.was_killed |= kills
        self._both(lambda servers: servers.stop(node, kills, self._layout()))
        if is_replicated:
            self._each(History.compare_state)
            self._write(STEPS_DURING_EVENT)
        self._both(lambda servers: servers.start(node, self._layout()))
        if is_replicated:
            self._each(lambda history: history.prefer_leader(node))
            self._apply_layout()

    def _reassign(self) -> None:
        self._each(History.drop_replica)
        self._apply_layout()
        self._each(History.compare_state)
        self._write(STEPS_DURING_EVENT)
        self._compare_logs("writes")
        self._each(History.add_replica)
        self._apply_layout()

    def _apply_layout(self) -> None:
        self._both(lambda servers: admin.reassign(servers.client, self._layout()))

    def _clean(self, name: str, settings: Callable[[Topic], Settings], wait: Callable[[Servers], None]) -> None:
        changed = self._configure(settings)
        self._both(wait)
        self._both(lambda servers: servers.sentinels.configure(dict.fromkeys(changed, NO_CLEANUP)))
        self._compare_logs(name)

    def _configure(self, choose: Callable[[Topic], Settings]) -> list[str]:
        """Returns the topics whose settings have changed."""
        changes = {}
        for history in self.live():
            if settings := choose(history.topic):
                history.pair.note(f"set {settings}")
                changes[history.topic.name] = settings
        self._both(lambda servers: servers.sentinels.configure(changes))
        return list(changes)

    def _compare_logs(self, after: str) -> None:
        self._both(lambda servers: servers.settle(self._layout()))
        self._each(lambda history: history.compare_logs(after))

    def _layout(self) -> Layout:
        return {history.topic.name: history.topic.replicas for history in self.live()}

    def _each(self, action: Callable[[History], None]) -> None:
        list(self._pool.map(lambda history: history.run(action), self.live()))

    def _both(self, action: Callable[[Servers], None]) -> None:
        list(self._pool.map(action, self._servers))
