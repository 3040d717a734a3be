"""Writes logs, damages them on a running, a stopped and a killed node, and reads them with librdkafka.

The consumer has `check.crcs=false`, so only the broker can detect the damage. No log is damaged before the high watermark checkpoint
has its end. `damage.log` lists the damage of a run.
"""

from __future__ import annotations

import importlib
import itertools
import json
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from random import Random
from subprocess import Popen
from typing import Any

from .. import process
from ..apache import Apache
from ..default_cluster import IDS, PATIENCE_S, Cluster, Place
from ..matrix import install
from ..probes import Broker
from ..process import Failure
from ..soak import batches
from ..table import Table
from . import consumer, harm
from .case import Case

VICTIM = 1
# The time for each step of the recovery from damage.
RECOVERY_S = 60
SETTINGS = [
    "ottla.scrub.interval.ms=-1", "replica.high.watermark.checkpoint.interval.ms=1000", "log.cleaner.backoff.ms=500",
    "log.initial.task.delay.ms=0", "log.cleaner.min.cleanable.ratio=0", f"log.cleaner.dedupe.buffer.size={4 << 20}",
    "log.index.interval.bytes=512", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
]


def run(apache: Apache, ottla: Path, work: Path, seed: int, table: Table) -> None:
    sys.path.insert(0, str(install.python_libraries()))
    kafka = importlib.import_module("confluent_kafka")
    places = {id: Place(f"127.0.0.1:{process.free_port()}", f"127.0.0.1:{process.free_port()}", "", work / f"data-{id}") for id in IDS}
    with table.row("damage", "cluster") as shown, closing(Cluster(apache, ottla, work, places, SETTINGS)) as cluster:
        cluster.create()
        drill = Drill(cluster, ottla, kafka, seed)
        ends = {"running": None, "stopped": cluster.stop, "killed": cluster.kill}
        rounds = {state: drill.create(state) for state in ends}
        try:
            # The clean stop syncs this half of each log, so that the journal cannot restore it after the kill.
            drill.write([*itertools.chain(*rounds.values())])
            for state, cases in rounds.items():
                drill.write(cases)
                drill.damage(cases, ends[state])
                with table.row("damage", f"{state} node") as found:
                    found.append(drill.check(cases))
        except kafka.KafkaException as error:
            raise Failure(f"librdkafka reports {error}") from None
        shown.append(f"no node has ended by itself with seed {seed}")


class Drill:
    def __init__(self, cluster: Cluster, ottla: Path, kafka: Any, seed: int) -> None:
        self._cluster, self._ottla, self._kafka, self._seed, self._random = cluster, ottla, kafka, seed, Random(seed)
        self._data = cluster.places[VICTIM].data

    def create(self, state: str) -> list[Case]:
        cases = []
        for kind, replicas, number in itertools.product(("plain", "compacted", "transactional"), (1, 3), range(3)):
            is_transactional = kind == "transactional" or (kind == "compacted" and self._random.randrange(2) == 0)
            case = Case(f"{state}-{kind}-r{replicas}-{'abc'[number]}", replicas, kind == "compacted", is_transactional, number == 0)
            settings = {"cleanup.policy": "compact" if case.is_compacted else "delete", "min.insync.replicas": str(min(replicas, 2)),
                        "internal.segment.bytes": str(500_000 if case.is_large else 4096)}
            self._cluster.ask(VICTIM, partial(Broker.create_topic, topic=case.topic, layout=[list(IDS[:replicas])], settings=settings))
            cases.append(case)
        return cases

    def write(self, cases: list[Case]) -> None:
        """Appends twelve batches to each log. In a transactional one, committed and aborted transactions overlap."""
        plain, random = self._producer({}), self._random
        pair = [self._producer({"transactional.id": name}) for name in ("one", "other")]
        for producer in pair:
            producer.init_transactions(PATIENCE_S)
        for _ in range(3):
            committer = random.choice(pair)
            for producer in pair:
                producer.begin_transaction()
            large_turn = random.randrange(4)
            for turn, producer in enumerate(pair * 2):
                for case in cases:
                    # Reads of more than 192 KiB use sendfile.
                    size = 52_000 if case.is_large and turn == large_turn else 150
                    writer = producer if case.is_transactional else plain
                    # Compaction removes whole batches, and parts of others.
                    shared_keys = random.choice((0, 2, 4)) if size == 150 else 0
                    for number in range(4):
                        key = bytes([number]) if number < shared_keys else random.randbytes(8)
                        self._send(writer, case, key, size, commits=writer is plain or writer is committer)
                if plain.flush(PATIENCE_S) or producer.flush(PATIENCE_S):
                    raise Failure(f"writes to undamaged partitions are not acknowledged within {PATIENCE_S} s")
            for producer in pair:
                (producer.commit_transaction if producer is committer else producer.abort_transaction)(PATIENCE_S)

    def damage(self, cases: list[Case], end: Callable[[int], None] | None) -> None:
        for case in cases:
            process.wait_until(partial(self._is_settled, case), PATIENCE_S, f"{case.topic} is replicated, cleaned and checkpointed")
        if end:
            end(VICTIM)
        for case, (action, target) in zip(cases, self._random.sample(harm.HARMS, len(cases))):
            case.log = self._log(case)
            path, case.damage = harm.apply(action, target, case.log, Random(f"{self._seed} {case.topic}"))
            case.may_be_refused = harm.may_be_refused(path)
            with (self._cluster.home / "damage.log").open("a") as file:
                print(time.strftime("%H:%M:%S"), case.topic, case.damage, file=file)
        if end:
            self._cluster.start(VICTIM)

    def check(self, cases: list[Case]) -> str:
        led = self._elect(cases)
        self._write_new(cases)
        self._read(cases)
        # A leader hands over when it finds damage, so only a second consumer reads the repaired replica.
        led_again = self._elect(cases)
        self._read(cases)
        if failed := [f"\n      {it.topic}: {it.damage}: {it.failure}; listed losses: {list(it.lost)}" for it in cases if it.failure]:
            raise Failure(f"{len(failed)} of {len(cases)} cases with seed {self._seed}{''.join(failed)}")
        return (f"{len(cases)} cases, {sum(bool(it.lost) for it in cases)} with a listed loss, "
                f"{sum(it.new_offset is None for it in cases)} offline; the damaged broker led {led}, and then {led_again}")

    def _is_settled(self, case: Case) -> bool:
        def checkpoint(name: str) -> int:
            path = self._data / f"{name}-offset-checkpoint"
            lines = path.read_text().splitlines() if path.exists() else []
            return next((int(it.split()[2]) for it in lines if it.startswith(f"{case.topic} ")), 0)

        try:
            log = self._log(case)
        except FileNotFoundError:
            return False
        last_batches = {it.data[batches.PRODUCER_ID]: it for it in log if it.attributes & batches.TRANSACTIONAL}
        return (all(it.attributes & batches.CONTROL for it in last_batches.values())
                and checkpoint("replication") > max(log[-1].last_offset, *case.committed)
                and (not case.is_compacted or checkpoint("cleaner") >= int(log[-1].file.stem))
                and len(self._cluster.ask(VICTIM, Broker.metadata).partitions[case.topic, 0].isr) == case.replicas)

    def _elect(self, cases: list[Case]) -> int:
        """Makes the damaged broker the leader, and returns the number of partitions that it leads."""
        led: set[str] = set()

        def is_waiting(case: Case) -> bool:
            return not (case.topic in led or case.may_be_refused or case.failure)

        def elect() -> None:
            self._tool("leader-election", "--election-type", "preferred", "--all-topic-partitions", codes=(0, 1))
            led.update(topic for (topic, _), it in self._cluster.ask(VICTIM, Broker.metadata).partitions.items() if it.leader == VICTIM)

        self._repeat(elect, lambda: any(map(is_waiting, cases)))
        for case in filter(is_waiting, cases):
            case.fail("the damaged broker does not lead again")
        return sum(it.topic in led for it in cases)

    def _write_new(self, cases: list[Case]) -> None:
        def is_waiting(case: Case) -> bool:
            return case.new_offset is None and not case.failure and not (case.may_be_refused and case.replicas == 1)

        producer = self._producer({})
        for case in cases:
            self._send(producer, case, b"new", 10, commits=True)
        self._repeat(lambda: producer.flush(5), lambda: any(map(is_waiting, cases)))
        for case in filter(is_waiting, cases):
            case.fail("a new record is not acknowledged")

    def _read(self, cases: list[Case]) -> None:
        consumers: dict[Case, tuple[Popen[bytes], Path]] = {}

        def poll() -> None:
            for case, (running, output) in consumers.items():
                case.received.clear()
                for line in output.read_text().split("\n")[:-1]:
                    case.receive(json.loads(line))
                if running.poll() is not None:
                    case.fail(f"the consumer ends with code {running.returncode}; see consumers.log")
            if self._note_losses(cases, [it for report in self._health()["scrub"] for it in report.get("losses", ())]):
                self._note_losses(cases, self._health("--acknowledge-losses")["acknowledged"])

        program = ["env", f"PYTHONPATH={install.python_libraries()}", sys.executable, consumer.__file__, self._cluster.bootstrap]
        with ExitStack() as stack, (self._cluster.home / "consumers.log").open("a") as log:
            for case in cases:
                size = 1 << 20 if case.is_large else self._random.choice((1, 2000, 1 << 20))
                if not case.failure:
                    output = self._cluster.home / f"{case.topic}.jsonl"
                    running = process.start([*program, case.topic, size], stdout=stack.enter_context(output.open("w")), stderr=log)
                    stack.callback(process.end, running)
                    consumers[case] = running, output
            self._repeat(poll, lambda: any(it.is_reading() for it in cases))
        for case in cases:
            case.judge()

    @staticmethod
    def _note_losses(cases: list[Case], losses: list[dict[str, Any]]) -> bool:
        """Returns whether a consumer waits in a partition with one of these losses. A loss without an end excuses no offset."""
        pairs = [(case, it) for case in cases for it in losses if it["topic"] == case.topic]
        for case, it in pairs:
            case.lost.add(range(it["firstOffset"], 0 if it["lastOffset"] is None else it["lastOffset"] + 1))
        return any(case.is_reading() for case, _ in pairs)

    def _repeat(self, step: Callable[[], object], is_needed: Callable[[], bool]) -> None:
        deadline = time.monotonic() + RECOVERY_S
        while True:
            step()
            self._cluster.check_running()
            if not is_needed() or time.monotonic() > deadline:
                return
            time.sleep(0.5)

    def _log(self, case: Case) -> list[batches.Batch]:
        return batches.read(self._data / f"{case.topic}-0", range(sys.maxsize))

    def _producer(self, settings: dict[str, str]) -> Any:
        # Only a flush ends a batch.
        shared = {"bootstrap.servers": self._cluster.bootstrap, "log_level": 0, "enable.idempotence": True, "linger.ms": 10_000}
        return self._kafka.Producer(shared | settings)

    def _send(self, producer: Any, case: Case, key: bytes, size: int, commits: bool) -> None:
        value = (b"committed " if commits else b"aborted ") + self._random.randbytes(size)
        producer.produce(case.topic, value, key, partition=0, on_delivery=partial(case.acknowledged, commits))

    def _health(self, *options: str) -> Any:
        return json.loads(self._tool("health", "--output", "json", *options, codes=(0,) if options else (0, 1, 3, 4)))

    def _tool(self, name: str, *options: str, codes: tuple[int, ...]) -> str:
        return process.run([self._ottla, name, "--bootstrap-server", self._cluster.bootstrap, *options], PATIENCE_S, codes=codes)
