"""A run of the soak: the set-up, the rounds, and the checks after each round."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path

from .. import clients
from ..apache import HERE, Apache, cache_folder
from ..process import Failure, Skipped
from . import faults, machine, replicas, undelete
from .agents import JAVA, LIBRDKAFKA, Agent
from .context import Context, Partition
from .growth import Growth
from .link import Link
from .load import PREFIX, Load
from .nodes import IDS, Cluster
from .verdicts import Verdicts
from .waiting import NotYet, Timeline
from .workloads import WORKLOADS


@dataclass
class Options:
    binary: Path
    seed: int
    minutes: float
    faults: list[str]
    without: list[str]
    inject: str | None
    allow_skips: bool
    keep: bool


def run(options: Options, home: Path, timeline: Timeline) -> None:
    # The downloads come first, since the new network namespace has only loopback.
    programs = {
        JAVA: Apache(cache_folder()).program("soak-agent", options=["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]),
        LIBRDKAFKA: [*clients.librdkafka(cache_folder()), HERE / "python" / "confluent_kafka_soak.py"],
    }
    missing = machine.isolate(home, IDS)
    names = _possible_faults(options, missing)
    with ExitStack() as stack:
        cluster = Cluster(stack, options.binary, home, missing)
        agents = {name: stack.enter_context(closing(Agent(name, argv, home))) for name, argv in programs.items()}
        timeline.guards += [node.guard for node in cluster.nodes.values()] + [agent.guard for agent in agents.values()]
        Soak(stack, Context(cluster, agents, timeline, options.seed, options.inject), options.without).run(names, options.minutes)


def _possible_faults(options: Options, missing: Mapping[str, str]) -> list[str]:
    skipped = {name: missing[need] for name in options.faults for need in faults.FAULTS[name].needs if need in missing}
    for name, reason in skipped.items():
        print(f"skipped {name}: {reason}")
    names = [name for name in options.faults if name not in skipped]
    if not names:
        raise Skipped("this machine can stage none of the faults")
    if skipped and not options.allow_skips:
        raise Skipped("this machine cannot stage all faults; --allow-skips runs the others")
    return names


class Soak:
    def __init__(self, stack: ExitStack, context: Context, without: Collection[str]) -> None:
        self._context, self._timeline, cluster = context, context.timeline, context.cluster
        self._stack = stack
        chosen = [workload for workload in WORKLOADS if workload.name not in without]
        cluster.format({key: value for workload in chosen for key, value in workload.node_settings.items()})
        cluster.start()
        for id in IDS:
            self._wait_for_tool("health", "--in-sync", str(id), "--timeout-ms", "15000")
        self._wait_for_tool("acls", "--add", "--allow-principal", f"User:{cluster.application.user}", "--operation", "All",
                            "--resource-pattern-type", "prefixed", "--topic", PREFIX, "--group", PREFIX, "--transactional-id", PREFIX)
        self._workloads = [workload(context) for workload in chosen]
        self._link = None if "link" in without else Link(stack, context, self._workloads)
        self._load = stack.enter_context(closing(Load(self._workloads, self._timeline)))
        self._timeline.guards.append(self._load.guard)
        self._growth = Growth(context, is_enforced="growth" not in without)
        self._checked: dict[Partition, range] = {}

    def run(self, names: Sequence[str], minutes: float) -> None:
        """Runs rounds until the time is over and each fault has occurred."""
        started = time.monotonic()
        staged: Counter[str] = Counter()
        self._load.wait_for_progress("the first writes")
        print(f"before the faults: {self._check()}")
        verdicts = self._stack.enter_context(closing(Verdicts(self._context, self._load)))
        self._timeline.guards.append(verdicts.guard)
        for number, pair in enumerate(faults.schedule(self._context.seed, names), 1):
            self._timeline.note(f"round {number}")
            if self._link:
                self._link.begin_round(number)
            faults.Round(self._context, self._load, number, pair, self._checked).run(verdicts)
            staged.update(it.fault for it in pair)
            figures, elapsed = self._check(), (time.monotonic() - started) / 60
            print(f"{elapsed:5.1f} min, round {number}, {' + '.join(map(str, pair))}: {figures}")
            if elapsed >= minutes and set(staged) == set(names):
                break
        self._timeline.eventually("evidence of every feature", self._require_evidence)
        if "outage" in names and not verdicts.confirmed:
            raise Failure("no verdict was checked during a stall")
        totals: dict[str, Mapping[str, int]] = {"faults": staged, "health": {"verdicts during stalls": verdicts.confirmed}}
        if self._link:
            totals["link"] = self._link.evidence()
        for name, counts in {**{it.name: it.evidence() for it in self._workloads}, **totals}.items():
            print(f"{name:>13}: " + ", ".join(f"{count} {what}" for what, count in counts.items()))

    def _wait_for_tool(self, *args: str) -> None:
        self._timeline.eventually("the cluster's start", lambda: self._context.cluster.tool(*args))

    def _check(self) -> str:
        started = time.monotonic()
        self._timeline.eventually("full ISRs", self._context.in_sync_replicas)
        self._load.wait_for_progress("service on the whole cluster")
        recovery_s = time.monotonic() - started
        self._timeline.note("  all workloads are served")
        self._load.pause()
        self._checked = replicas.check(self._context)
        for workload in self._workloads:
            workload.check()
        if self._link:
            self._link.check()
        self._timeline.eventually("a healthy cluster", self._context.cluster.require_healthy)
        undelete.purge_all(self._context)
        usage = self._growth.check()
        self._load.guard()
        self._load.resume()
        return f"served in {recovery_s:.0f} s, {sum(it.acknowledged for it in self._workloads)} records; {usage}"

    def _require_evidence(self) -> None:
        if absent := [f"{it.name} has no {what}" for it in self._workloads for what, count in it.evidence().items() if count <= 0]:
            self._timeline.sleep(10)
            self._check()
            raise NotYet("; ".join(absent))
