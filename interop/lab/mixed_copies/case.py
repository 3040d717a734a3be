"""Starts the servers on a mixture, and compares their verdicts."""

from __future__ import annotations

import base64
import re
import time
import uuid
from collections import Counter
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from ..process import Failure
from . import files
from .life import TOPICS
from .mixtures import Mixture
from .node import APACHE, GROUP, GROUP_KEY, OTTLA, Broker, Refused, Servers

# Compaction waits, so that it removes nothing.
SETTINGS = ["log.cleaner.min.compaction.lag.ms=86400000"]
# The time until everything must serve. Apache Kafka gets more, since a verdict that is due to a slow JVM would excuse Ottla.
SERVE_S = {OTTLA: 12, APACHE: 30}
NEW_VALUE = "<new:0:>"
BROKER_RESOURCE, LOSS = 4, "ottla.loss."


@dataclass
class Outcome:
    """What one server made of a mixture."""

    wanted: int
    read: int = 0
    # The details of each verdict and its subject, which is a topic, a coordinator or "node".
    verdicts: dict[tuple[str, str], str] = field(default_factory=dict)
    losses: set[str] = field(default_factory=set)

    def __str__(self) -> str:
        verdicts = (f"{verdict} {subject} ({detail})" for (verdict, subject), detail in self.verdicts.items())
        return ", ".join([f"read {self.read} of {self.wanted}", *verdicts])


@dataclass(frozen=True)
class Result:
    mixture: Mixture
    ottla: Outcome
    apache: Outcome | None
    seconds: float

    @property
    def faults(self) -> list[str]:
        """The verdicts that only Ottla got, and a loss that it must not record."""
        excused = self.apache.verdicts if self.apache else {}
        worse = [" ".join(it) for it in self.ottla.verdicts if it not in excused]
        return worse + ["false loss"] * bool(self.ottla.losses and self.mixture.forbids_losses)

    def __str__(self) -> str:
        parts = [
            f"{'FAILED' if self.faults else 'passed'} {self.mixture.name} {self.mixture.recipe} [{self.mixture.description}] {self.seconds:.0f} s",
            *([f"worse: {', '.join(self.faults)}"] if self.faults else []),
            f"ottla: {self.ottla}",
            f"losses: {', '.join(sorted(self.ottla.losses)) or 'none'}",
            f"apache: {self.apache or 'not started'}",
        ]
        return " | ".join(parts)


def observe(servers: Servers, name: str, mixture: Mixture, home: Path) -> Outcome:
    """Runs one server on its own copy of the mixture. Its data and its log stay in `home`."""
    with closing(servers.node(name, home, SETTINGS)) as broker:
        mixture.build(broker.node.data)
        wanted = _wanted(broker.node.data) - mixture.life.unwanted
        outcome = Outcome(len(wanted))
        try:
            broker.start()
        except Failure as failure:
            outcome.verdicts["no-start", "node"] = _last_complaint(broker) or str(failure).splitlines()[0]
            return outcome
        blocked = _probe(broker)
        time.sleep(1)
        read: set[str] = set()
        for topic in TOPICS:
            values, problem = broker.read(topic)
            read |= values
            if problem or (topic != "compacted" and NEW_VALUE not in values):
                blocked.setdefault(topic, problem or "a new record is not readable")
        # A read may set off a repair, which may withdraw a loss or record another.
        for pause_s in 0, 4:
            time.sleep(pause_s)
            try:
                outcome.losses |= _losses(broker)
            except Refused as refusal:
                blocked["node"] = str(refusal)
    left = files.values_in(broker.node.data)
    outcome.read = len(read & wanted)
    outcome.verdicts = {("blocked", subject): problem for subject, problem in blocked.items()}
    hidden = (wanted & left) - read
    for verdict, values in ("hidden", hidden), ("destroyed", wanted - left), ("revived", read & mixture.forbidden):
        outcome.verdicts.update({(verdict, topic): str(count) for topic, count in sorted(Counter(map(files.topic_of, values)).items())})
    return outcome


def _wanted(data: Path) -> set[str]:
    """The values in the segments, except those that a later one with the same key replaces."""
    stored = sorted(files.values_in(data, "*-0/*.log"), key=lambda it: int(it.split(":")[1]))
    return set({it.split(":")[2] if files.topic_of(it) == "compacted" else it: it for it in stored}.values())


def _probe(broker: Broker) -> dict[str, str]:
    """The topics and coordinators that do not serve, with the reason. No topic is created, since older metadata may lack one."""
    offsets = [{"name": "plain", "partitionIndexes": [0]}]
    probes: dict[str, Callable[[], object]] = {
        **{topic: partial(broker.produce, topic, [NEW_VALUE]) for topic in TOPICS if topic != "compacted"},
        "compacted": partial(broker.offset, "compacted"),
        "groups": partial(broker.ask_coordinator, GROUP_KEY, "OffsetFetch", 1, groupId=GROUP, topics=offsets),
        "transactions": broker.init_transactions,
    }
    blocked, deadline = {}, time.monotonic() + SERVE_S[broker.node.name]
    for subject, probe in probes.items():
        try:
            broker.retry(probe, max(deadline - time.monotonic(), 1))
        except Refused as refusal:
            blocked[subject] = str(refusal)
    return blocked


def _losses(broker: Broker) -> set[str]:
    """The losses in the cluster's settings, each as `TOPIC START..END CAUSE`."""
    (result,) = broker.ask("DescribeConfigs", 1, resources=[{"resourceType": BROKER_RESOURCE, "configurationKeys": None}])["results"]
    names = {base64.urlsafe_b64encode(uuid.UUID(it["topicId"]).bytes).decode().rstrip("="): it["name"] for it in broker.metadata()["topics"]}
    keys = [it["name"].removeprefix(LOSS).split(".") for it in result["configs"] if it["name"].startswith(LOSS)]
    return {f"{names.get(topic, topic)} {start}..{end} {cause}" for topic, _partition, start, end, _epoch, cause, *_ in keys}


def _last_complaint(broker: Broker) -> str:
    """The last error in the log of a node that did not start. Raises `Failure` if the mixture is not the cause."""
    log = broker.node.log.read_text(errors="replace")
    if "Address already in use" in log:
        raise Failure(f"another process took a port of the node in {broker.node.home}")
    lines = [line for line in log.splitlines() if re.search("ERROR|error:|Exception", line)]
    return lines[-1].split("] ", 1)[-1].replace(str(broker.node.data), "DIR")[:300] if lines else ""
