"""The scenario registry-faults: three nodes take concurrent registrations while they are killed and paused."""

from __future__ import annotations

import random
import signal
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path

from .. import process
from ..apache import Apache
from ..default_cluster import IDS, PATIENCE_S, Cluster, Place
from ..probes import Broker
from ..process import Failure, Skipped
from ..table import Table
from .history import History
from .load import Load

NAME, TOPIC = "registry-faults", "_schemas"
DURATION_S = 60
# Longer than the default of broker.session.timeout.ms.
PAUSE_S = 11
# The new ids that each running node must acknowledge during a fault, and after it.
PROGRESS = 10
FAULTS = [("kill", "leader"), ("kill", "controller"), ("kill", "follower"), ("kill", "all"), ("pause", "leader"), ("pause", "controller")]


def run(apache: Apache, ottla: Path | None, work: Path, seed: int, table: Table) -> None:
    with table.row(NAME, f"seed {seed}") as shown, ExitStack() as stack:
        if ottla is None:
            raise Skipped("needs the ottla binary")
        registries = {id: _free_address() for id in IDS}
        places = {
            id: Place(_free_address(), _free_address(), "", work / f"data-{id}", settings=[f"ottla.schema.registry.listener={address}"])
            for id, address in registries.items()
        }
        cluster = Cluster(apache, ottla, work, places)
        history = History(stack.enter_context((work / "requests.log").open("w")))
        load = stack.enter_context(closing(Load(history, registries, seed)))
        # The nodes end before the load, so that after a failure no request waits for a paused node.
        stack.enter_context(closing(cluster)).create()
        load.start()
        faults = Trial(cluster, history, load, seed).run()
        load.close()
        with ThreadPoolExecutor() as pool:
            list(pool.map(history.check_node, registries.values()))
        _check(cluster, history)
        shown.append(f"{faults} faults; {_summary(history)}")


def _free_address() -> str:
    return f"127.0.0.1:{process.free_port()}"


def _check(cluster: Cluster, history: History) -> None:
    cluster.check_running()
    if found := history.violations:
        raise Failure(f"{len(found)} violations in requests.log, first{process.last_lines(chr(10).join(found[:6]))}")


def _summary(history: History) -> str:
    counts = {
        "ids": sum(history.new_ids.values()),
        "registrations of a known schema": history.counts["repeated"],
        "soft deletions": sum(history.deletions.values()),
        "permanent deletions": len(history.purged),
        "look-ups under load": history.counts["resolved"],
    }
    text = ", ".join(f"{count} {what}" for what, count in counts.items())
    if not all(counts.values()):
        raise Failure(f"a kind of request never succeeded: {text}")
    return f"{text}; {history.counts['server errors']} answers with status 5xx"


class Trial:
    """The faults, one at a time."""

    def __init__(self, cluster: Cluster, history: History, load: Load, seed: int) -> None:
        self._cluster, self._history, self._load, self._random = cluster, history, load, random.Random(seed)

    def run(self) -> int:
        """Causes every fault once, and further ones until the time is over. Returns their number."""
        end = time.monotonic() + DURATION_S
        plan = self._random.sample(FAULTS, len(FAULTS))
        count = 0
        self._recover("the start")
        while count < len(plan) or time.monotonic() < end:
            kind, role = plan[count % len(plan)]
            nodes = self._nodes(role)
            fault = f"the {kind} of {role} {nodes}"
            self._history.note(f"FAULT: {fault}")
            if kind == "kill":
                self._kill(nodes, fault)
            else:
                self._pause(nodes[0], fault)
            self._history.note(f"HEALED: {fault}")
            self._recover(fault)
            count += 1
        return count

    def _nodes(self, role: str) -> list[int]:
        """The leader and the followers are those of the registry's topic."""
        if role == "all":
            return list(IDS)
        if role == "controller":
            return [process.wait_until(lambda: max(self._cluster.quorum().leader, 0), PATIENCE_S, "a controller is active")]
        leader = process.wait_until(lambda: max(self._leader(), 0), PATIENCE_S, f"{TOPIC} has a leader")
        return [leader if role == "leader" else self._random.choice([id for id in IDS if id != leader])]

    def _leader(self) -> int:
        return self._cluster.ask(IDS[0], Broker.metadata).partitions[TOPIC, 0].leader

    def _kill(self, nodes: list[int], fault: str) -> None:
        for id in nodes:
            self._cluster.kill(id)
        time.sleep(self._random.uniform(0, 3))
        self._wait_for_progress([id for id in IDS if id not in nodes], f"during {fault}")
        for id in nodes:
            self._cluster.start(id)

    def _pause(self, node: int, fault: str) -> None:
        self._cluster.send_signal(node, signal.SIGSTOP)
        time.sleep(PAUSE_S)
        self._wait_for_progress([id for id in IDS if id != node], f"during {fault}")
        self._load.queue(node)
        time.sleep(0.2)
        self._cluster.send_signal(node, signal.SIGCONT)

    def _recover(self, fault: str) -> None:
        self._wait_for_progress(IDS, f"after {fault}")
        self._cluster.wait_until_whole(PATIENCE_S)

    def _wait_for_progress(self, nodes: Sequence[int], when: str) -> None:
        before = {id: self._history.new_ids[id] for id in nodes}

        def has_progressed() -> bool:
            _check(self._cluster, self._history)
            return all(self._history.new_ids[id] >= count + PROGRESS for id, count in before.items())

        process.wait_until(has_progressed, 60, f"each of the nodes {list(nodes)} registers {PROGRESS} schemas {when}")
