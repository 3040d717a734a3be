"""Runs the faults one after the other, with a row in the table for each.

A row reports whether the waits meet the target of 3 s, but a wait fails it only if Ottla's writes do not resume within 60 s.
Each cluster's folder has the times of the fault in `events.log`, and all verdicts in `health.log`.
"""

from __future__ import annotations

import math
import time
from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import ExitStack, closing
from pathlib import Path

from ..apache import Apache
from ..client_parity import wire
from ..default_cluster import IDS, LAYOUT, PATIENCE_S, Cluster
from ..probes import Broker
from ..process import Failure, Skipped, wait_until
from ..table import Table
from . import hosts
from .faults import FAULTS, Stage
from .verdicts import HEALTHY, Verdicts
from .writers import Ack, Prober, Producer, Writer, producer_command

NAME = "single-faults"
PARTITIONS = range(len(LAYOUT))
# The time after which writes count as not resumed.
LIMIT_S = 60
TARGET_S = 3
# Writes must flow for this long before a fault starts, and again before it is healed.
STEADY_S = 2


def run(apache: Apache, ottla: Path | None, server: str, work: Path, faults: list[str], producers: list[str], table: Table) -> None:
    """`producers` are measured in addition to the prober, and to ottla-client if there is a binary."""
    try:
        hosts.require()
        # Nothing can be downloaded inside the namespaces.
        if server == "apache":
            apache.fetch()
        names = dict.fromkeys(["ottla-client", *producers])
        commands = {name: producer_command(name, apache, ottla) for name in names if ottla or name != "ottla-client"}
    except Skipped as reason:
        table.add(NAME, "all faults", 0, skipped=str(reason))
        return
    with ExitStack() as stack:
        stage: Stage | None = None
        for name in faults:
            is_reusable = False
            with table.row(NAME, name) as shown:
                if stage is None:
                    lab = hosts.Hosts(stack, work / name)
                    cluster = Cluster(apache, ottla if server == "ottla" else None, work / name, lab.places)
                    stack.enter_context(closing(cluster)).create()
                    stage = Stage(lab, cluster, 0, 0)
                shown += Trial(name, stage, server, ottla).run(commands)
                # Ottla would treat a node with several faults as flapping. Apache Kafka is slow to start.
                is_reusable = server == "apache"
            if not is_reusable:
                stack.close()
                stage = None


class Trial:
    """One fault on a new topic, from the first write to the comparison of the logs."""

    def __init__(self, name: str, stage: Stage, server: str, ottla: Path | None) -> None:
        self._topic, self._fault, self._stage, self._server = name, FAULTS[name], stage, server
        self._cluster = stage.cluster
        self._verdicts = Verdicts(ottla, stage.cluster, has_consoles=server == "ottla") if ottla else None
        self._writers: list[Writer] = []
        self._shown: list[str] = []
        self._problems: list[str] = []

    def run(self, commands: dict[str, list[object]]) -> list[str]:
        """Returns the measurements. A failure includes those that were made before it."""
        try:
            with ExitStack() as stack:
                self._cluster.create_topic(self._topic, {})
                prober = stack.enter_context(closing(Prober(self._cluster, self._topic)))
                self._writers.append(prober)
                for name, command in commands.items():
                    self._writers.append(stack.enter_context(closing(Producer(name, command, self._cluster, self._topic))))
                self._stage_fault(prober)
            self._compare_logs()
        except (Failure, wire.Unavailable) as failure:
            self._problems.append(str(failure))
        if self._problems:
            raise Failure("; ".join(self._problems + self._shown))
        return self._shown

    def _stage_fault(self, prober: Prober) -> None:
        self._require_flow("writes start")
        self._cluster.wait_until_whole(PATIENCE_S)
        victim, peer = self._fault.choose(self._cluster.quorum().leader)
        led = [index for index in PARTITIONS if prober.leader(index) == victim]
        if not led or len(led) == len(PARTITIONS):
            raise Failure(f"node {victim} leads {len(led)} partitions before the fault, so leaders have moved without one")
        stage = self._stage._replace(victim=victim, peer=peer)
        with self._fault.stage(stage):
            started = time.time()
            self._note(f"node {victim} fails, with node {peer} as its peer")
            if self._fault.is_survivable:
                self._wait_for_flow(LIMIT_S)
            self._check_health(victim, peer)
            healed = time.time()
        self._note("the fault is healed")
        if self._fault.is_survivable:
            self._report_waits(led, started, healed)
        self._cluster.wait_until_whole(LIMIT_S * 2)
        self._shown.append(f"in all ISRs {time.time() - healed:.1f} s after healing")
        self._require_flow("writes flow after healing")
        if self._fault.is_survivable:
            wait = max(ack.acknowledged_at - max(ack.sent_at, healed) for ack in prober.acks())
            self._shown.append(f"longest wait after healing {wait:.1f} s")
        if self._verdicts:
            self._verdicts.require(HEALTHY, victim, peer)

    def _check_health(self, victim: int, peer: int) -> None:
        if self._verdicts is None:
            self._shown.append("health skipped, for lack of --ottla")
            return
        try:
            self._shown.append(self._verdicts.require(self._fault.symptom, victim, peer, self._fault.is_survivable))
        except Failure as failure:
            self._problems.append(str(failure))

    def _note(self, event: str) -> None:
        """Records the time of an event, for those who read the nodes' logs."""
        now = time.time()
        with (self._cluster.home / "events.log").open("a") as log:
            log.write(f"[{time.strftime('%F %T', time.localtime(now))},{int(now % 1 * 1000):03}] {self._topic}: {event}\n")

    def _wait_for_flow(self, limit_s: float) -> bool:
        """Waits until each writer has had new records acknowledged on each partition for STEADY_S, without a long wait."""
        since = time.time()

        def flows(acks: list[Ack]) -> bool:
            slow = (ack.acknowledged_at for ack in acks if ack.acknowledged_at - ack.sent_at > STEADY_S / 2)
            steady_from = max(since, max(slow, default=since))
            return {ack.partition for ack in acks if ack.sent_at > steady_from + STEADY_S} == set(PARTITIONS)

        while not all(flows(writer.acks()) for writer in self._writers):
            self._cluster.check_running()
            if time.time() > since + limit_s:
                return False
            time.sleep(0.25)
        return True

    def _require_flow(self, what: str) -> None:
        if not self._wait_for_flow(PATIENCE_S):
            raise Failure(f"{what}: not within {PATIENCE_S} s")

    def _report_waits(self, led: Sequence[int], started: float, healed: float) -> None:
        prober, *producers = self._writers
        followed = [index for index in PARTITIONS if index not in led]
        waits = {"leads": longest_wait(prober.acks(), led, started, healed)}
        waits["follows"] = longest_wait(prober.acks(), followed, started, healed)
        is_on_target = max(waits.values()) <= TARGET_S
        waits |= {it.name: longest_wait(it.acks(), PARTITIONS, started, healed) for it in producers}
        texts = [f"{name} {f'{wait:.1f} s' if wait < math.inf else f'over {LIMIT_S} s'}" for name, wait in waits.items()]
        self._shown += [", ".join(texts), f"{'meets' if is_on_target else 'MISSES'} the target of {TARGET_S} s"]
        stalled = [name for name in ("leads", "follows", "ottla-client") if waits.get(name) == math.inf]
        if stalled and self._server == "ottla":
            self._problems.append(f"writes did not resume while the fault held ({', '.join(stalled)})")

    def _compare_logs(self) -> None:
        """Each acknowledged record must be at its offset. Those of an idempotent producer must be nowhere else."""
        logs = [wait_until(lambda index=index: self._read_log(index), LIMIT_S, f"partition {index} is read") for index in PARTITIONS]
        copies = Counter(value for log in logs for value in log.values())
        for writer in self._writers:
            acks = writer.acks()
            if lost := [ack for ack in acks if logs[ack.partition].get(ack.offset) != ack.value]:
                self._problems.append(f"{len(lost)} acknowledged records of {writer.name} are lost, such as {lost[0]}")
            if writer.is_idempotent and (repeated := [ack for ack in acks if copies[ack.value] > 1]):
                self._problems.append(f"{len(repeated)} records of {writer.name} were written twice, such as {repeated[0]}")
        self._shown.append(f"{sum(len(writer.acks()) for writer in self._writers)} acknowledged records checked")

    def _read_log(self, index: int) -> dict[int, str] | None:
        """The values of a partition by offset, or None while its leader changes."""
        leader = self._cluster.ask(IDS[0], Broker.metadata).partitions[self._topic, index].leader
        try:
            return dict(wire.read_log(self._cluster.places[leader].broker, wire.Partition(self._topic, index)).committed)
        except (KeyError, wire.Unavailable):
            return None


def longest_wait(acks: list[Ack], partitions: Iterable[int], started: float, healed: float) -> float:
    """The longest wait for an acknowledgement during a fault. It is infinite if a partition was stalled at its end."""
    during = [ack for ack in acks if ack.partition in partitions and started <= ack.acknowledged_at <= healed]
    if {ack.partition for ack in during if ack.acknowledged_at > max(healed - 2 * STEADY_S, started + 1)} != set(partitions):
        return math.inf
    return max(ack.acknowledged_at - ack.sent_at for ack in during)
