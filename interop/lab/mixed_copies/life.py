"""The life of one node: generated writes and deletions, with a copy of its data directory at each of six moments."""

from __future__ import annotations

import json
import os
import shutil
import signal
import time
from collections import defaultdict
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from random import Random

from . import files
from .node import GROUP, GROUP_KEY, REQUEST_MS, WRITER, Broker, Refused, Servers

TOPICS = ["compacted", "plain", "recreated", "transactional", "trimmed"]
MOMENTS = 6
# The moments that follow a clean stop. The others are like snapshots of a running node's volume.
STOPPED = (2, 5)
# Segments and intervals are short, so that the files differ from moment to moment.
SETTINGS = [
    "log.roll.ms=700",
    "log.cleaner.backoff.ms=300",
    "log.cleaner.min.cleanable.ratio=0.01",
    "log.initial.task.delay.ms=0",
    "log.retention.check.interval.ms=500",
    "log.segment.delete.delay.ms=300",
    "replica.high.watermark.checkpoint.interval.ms=300",
    "log.flush.offset.checkpoint.interval.ms=500",
    "log.flush.start.offset.checkpoint.interval.ms=500",
]


@dataclass(frozen=True)
class Life:
    author: str
    seed: int
    home: Path
    aborted: frozenset[str]
    # The values that were aborted, or that the user deleted at some time.
    unwanted: frozenset[str]

    def moment(self, number: int) -> Path:
        return self.home / str(number)


def obtain(servers: Servers, author: str, seed: int, moments: Path, work: Path) -> Life:
    """The life that is saved in `moments`. If there is none, a node in `work` lives it first."""
    home = moments / f"{author}-{seed}"
    summary = home / "life.json"
    if not summary.exists():
        shutil.rmtree(home, ignore_errors=True)
        with closing(servers.node(author, work / f"life-{author}-{seed}", SETTINGS)) as broker:
            servers.format(broker.node)
            writer = _Writer(broker, Random(seed))
            writer.live(home)
        summary.write_text(json.dumps({"unwanted": sorted(writer.deleted | writer.aborted), "aborted": sorted(writer.aborted)}))
    saved = json.loads(summary.read_text())
    return Life(author, seed, home, frozenset(saved["aborted"]), frozenset(saved["unwanted"]))


class _Writer:
    def __init__(self, broker: Broker, random: Random) -> None:
        self._broker, self._random = broker, random
        self._written: dict[str, list[str]] = defaultdict(list)
        self._count = self._producer = self._epoch = self._sequence = 0
        self.aborted: set[str] = set()
        self.deleted: set[str] = set()

    def live(self, home: Path) -> None:
        broker, random = self._broker, self._random
        recreation = random.randrange(1, 5)
        for moment in range(MOMENTS):
            if not broker.node.is_running:
                broker.start()
                for topic in TOPICS if moment == 0 else ():
                    self._create(topic)
                broker.retry(self._init_transactions)
            if moment == recreation:
                self._ask("DeleteTopics", 1, topicNames=["recreated"], timeoutMs=REQUEST_MS)
                self.deleted.update(self._written["recreated"])
                self._create("recreated")
            for _ in range(random.randint(2, 4)):
                self._write()
                time.sleep(random.choice([0.1, 0.5, 0.9]))
            if random.random() < 0.5:
                before = len(self._written["trimmed"]) // 2
                self._ask("DeleteRecords", 1, topics=[{"name": "trimmed", "partitions": [{"offset": before}]}], timeoutMs=REQUEST_MS)
                self.deleted.update(self._written["trimmed"][:before])
            time.sleep(0.8)
            self._save(home / str(moment), moment in STOPPED)

    def _save(self, target: Path, stops: bool) -> None:
        node = self._broker.node
        if stops:
            node.stop()
            files.copy(node.data, target)
            return
        os.kill(node.pid, signal.SIGSTOP)
        time.sleep(0.1)
        files.copy(node.data, target)
        os.kill(node.pid, signal.SIGCONT)

    def _write(self) -> None:
        broker, random = self._broker, self._random
        for topic in "plain", "recreated", "trimmed":
            broker.retry(partial(broker.produce, topic, self._values(topic, [""] * random.randint(1, 6))))
        keys = [f"k{self._count}", *random.sample("abcdef", 3)]
        broker.retry(partial(broker.produce, "compacted", self._values("compacted", keys), keys))
        self._transact(self._values("transactional", [""] * 2), commits=random.random() >= 0.3)
        topics = [{"name": "plain", "partitions": [{"committedOffset": len(self._written["plain"])}]}]
        broker.retry(partial(broker.ask_coordinator, GROUP_KEY, "OffsetCommit", 2, groupId=GROUP, topics=topics))

    def _init_transactions(self) -> None:
        response = self._broker.init_transactions()
        self._producer, self._epoch, self._sequence = response["producerId"], response["producerEpoch"], 0

    def _transact(self, values: list[str], commits: bool) -> None:
        self._ask(
            "AddPartitionsToTxn",
            3,
            v3AndBelowTransactionalId=WRITER,
            v3AndBelowProducerId=self._producer,
            v3AndBelowProducerEpoch=self._epoch,
            v3AndBelowTopics=[{"name": "transactional", "partitions": [0]}],
        )
        self._broker.retry(partial(self._broker.produce, "transactional", values, writer=(self._producer, self._epoch, self._sequence)))
        self._sequence += len(values)
        self._ask("EndTxn", 3, transactionalId=WRITER, producerId=self._producer, producerEpoch=self._epoch, committed=commits)
        if not commits:
            self.aborted.update(values)

    def _create(self, topic: str) -> None:
        configs = [{"name": "cleanup.policy", "value": "compact"}] if topic == "compacted" else []
        self._ask("CreateTopics", 2, topics=[{"name": topic, "numPartitions": 1, "replicationFactor": 1, "configs": configs}])
        # The broker may still serve the deleted topic of that name, which is not empty.
        self._broker.retry(partial(self._check_empty, topic))

    def _check_empty(self, topic: str) -> None:
        if self._broker.offset(topic):
            raise Refused(f"{topic} is not empty")

    def _values(self, topic: str, keys: list[str]) -> list[str]:
        values = [f"<{topic}:{number}:{key}>" for number, key in enumerate(keys, self._count)]
        self._count += len(values)
        self._written[topic] += values
        return values

    def _ask(self, api: str, version: int, **body: object) -> None:
        self._broker.retry(partial(self._broker.ask, api, version, **body))
