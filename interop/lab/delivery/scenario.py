"""Java, librdkafka and kafka-go write to a waiting topic, while three nodes are killed in turn."""

from __future__ import annotations

import json
import random
import subprocess
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from threading import Event
from typing import Any

from .. import clients, process
from ..apache import HERE, Apache
from ..cluster_file import expect, run_steps
from ..default_cluster import IDS, PATIENCE_S, Cluster, Place
from ..matrix.install import go_program
from ..process import Failure, Skipped
from ..table import Table
from .model import MAX_DELAY_MS, Author, judge

RECORDS, GROUP, KILLS = 100_000, 100, 20
TARGET, WAITING = "jobs", "jobs-later"
GROUPS = ("classic", "share")
JVM = ["-XX:TieredStopAtLevel=1"]
SETTINGS = [f"{topic}.num.partitions=3" for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")]


def now_ms() -> int:
    return time.time_ns() // 1_000_000


class Drill:
    def __init__(self, stack: ExitStack, apache: Apache, ottla: Path, work: Path, seed: int) -> None:
        self._stack, self._apache, self._ottla, self._work, self._random = stack, apache, ottla, work, random.Random(seed)
        places = {id: Place(f"127.0.0.1:{process.free_port()}", f"127.0.0.1:{process.free_port()}", "", work / f"data-{id}") for id in IDS}
        self._cluster = stack.enter_context(closing(Cluster(apache, ottla, work, places, SETTINGS)))
        self._authors = [Author("java", True, seed), Author("librdkafka", True, seed), Author("kafka-go", False, seed)]
        self._programs = [
            apache.program("write-delayed", options=JVM),
            [*clients.librdkafka(apache.cache), HERE / "python/confluent_kafka_delayed.py"],
            go_program("kafka-go-delayed"),
        ]
        self._kills, self._is_over = 0, Event()

    def _tool(self, *words: str, input: str = "") -> str:
        (self._work / "input").write_text(input)
        with (self._work / "input").open() as stdin:
            output: str = process.run([self._ottla, *words, "--bootstrap-server", self._cluster.bootstrap], PATIENCE_S, stdin=stdin)
        return output

    def _start(self, name: str, argv: Sequence[object], **streams: object) -> subprocess.Popen[bytes]:
        with (self._work / f"{name}.log").open("wb") as log:
            started: subprocess.Popen[bytes] = process.start(argv, stderr=log, **streams)
        self._stack.callback(process.end, started)
        return started

    def _status(self) -> dict[str, Any]:
        status: dict[str, Any] = json.loads(self._tool("topics", "describe", WAITING, "--output", "json"))[0]["delivery"]
        return status

    def _await_waiting(self, count: int) -> None:
        def is_reached() -> bool:
            return (status := self._status())["waiting"] == count and status["unknownPartitions"] == 0

        process.wait_until(is_reached, PATIENCE_S + MAX_DELAY_MS / 1000, f"{count} records wait", 1)

    def _write(self, author: Author, program: Sequence[object]) -> None:
        writer = self._start(author.name, [*program, self._cluster.bootstrap, WAITING], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert writer.stdin and writer.stdout
        share = RECORDS / len(self._authors)
        while len(author.records) < share and not self._is_over.is_set():
            # The records are spread over the kills.
            if self._is_over.wait(0.1) or len(author.records) >= share * (self._kills + 1) / KILLS:
                continue
            records, commits = author.group(GROUP, now_ms())
            writer.stdin.write("\n".join([*(it.line() for it in records), "commit" if commits else "abort", ""]).encode())
            writer.stdin.flush()
            if b"done\n" not in iter(writer.stdout.readline, b""):
                raise Failure(f"{author.name} has ended{process.last_lines((self._work / f'{author.name}.log').read_bytes())}")
            acknowledged_ms = now_ms() if commits else None
            for record in records:
                record.acknowledged_ms = acknowledged_ms

    def _received(self, group: str) -> list[tuple[str, int]]:
        """A group may get an offset again after a kill, as from any topic. Only its first arrival counts."""
        by_offset: dict[tuple[str, str], tuple[str, int]] = {}
        for line in (self._work / f"{group}.records").read_text().split("\n")[:-1]:
            if line.startswith("record "):
                _, partition, offset, value, arrival = line.split()
                by_offset.setdefault((partition, offset), (value, int(arrival)))
        return list(by_offset.values())

    def _committed(self) -> list[str]:
        return self._tool("consume", TARGET, "--from-beginning", "--until-end").split()

    def through_kills(self) -> str:
        self._cluster.create()
        self._cluster.create_topic(TARGET, {})
        self._tool("topics", "create", WAITING, "--deliver-to", TARGET, "--config", "delete.retention.ms=0")
        self._tool("configs", "--alter", "--group", "share", "--add-config", "share.auto.offset.reset=earliest")
        readers = []
        for group in GROUPS:
            with (self._work / f"{group}.records").open("wb") as records:
                argv = self._apache.program("read-delayed", self._cluster.bootstrap, TARGET, group, options=JVM)
                readers.append(self._start(group, argv, stdout=records))
        with ThreadPoolExecutor() as pool, ExitStack() as ending:
            ending.callback(self._is_over.set)
            writers = [pool.submit(self._write, *it) for it in zip(self._authors, self._programs, strict=True)]
            for self._kills in range(KILLS):
                self._kill_under_load(writers)
            for writer in writers:
                writer.result(PATIENCE_S)
        self._await_waiting(0)
        count = len(self._committed())
        process.wait_until(lambda: all(len(self._received(it)) >= count for it in GROUPS), PATIENCE_S, "both groups have all records", 1)
        for reader in readers:
            process.end(reader)
        return "; ".join(f"{group} group: {judge(self._authors, self._received(group))}" for group in GROUPS)

    def _kill_under_load(self, writers: Sequence[Any]) -> None:
        goal = RECORDS * (self._kills + self._random.uniform(0.2, 0.8)) / KILLS

        def is_reached() -> bool:
            for writer in writers:
                if writer.done():
                    writer.result()
            return sum(len(it.records) for it in self._authors) >= goal

        process.wait_until(is_reached, PATIENCE_S, "the writers go on")
        node = self._random.choice(IDS)
        self._cluster.kill(node)
        self._cluster.start(node)
        self._cluster.wait_until_whole(PATIENCE_S)

    def on_apache(self) -> str:
        before = self._committed()
        self._tool("produce", WAITING, "--key", "k", "--deliver-in", "1d", "--deliver-id", "a", input="tomorrow\n")
        self._cluster.switch_to(None)
        described = self._tool("topics", "describe", WAITING)
        expect("retention.ms=-1" in described and "ottla.delivery" not in described, f"only Kafka's settings in {described}")
        self._tool("produce", WAITING, "--header", "ottla.deliver.in:1ms", input="written-on-apache\n")
        expect("tomorrow" in self._tool("consume", WAITING, "--from-beginning", "--until-end").split(), "Apache Kafka has the waiting record")
        self._cluster.switch_to(self._ottla)
        self._tool("topics", "set", WAITING, f"ottla.delivery.target={TARGET}", "ottla.delivery.paused=false")
        process.wait_until(lambda: "written-on-apache" in self._committed(), PATIENCE_S, "the delivery continues", 1)
        self._await_waiting(1)
        expect(sorted(self._committed()) == sorted([*before, "written-on-apache"]), "no record is delivered again")
        return "Apache Kafka keeps the waiting records, and Ottla then continues without a repeat"


def run(apache: Apache, ottla: Path | None, work: Path, seed: int, table: Table) -> None:
    if ottla is None:
        raise Skipped("needs the ottla binary")
    with ExitStack() as stack:
        drill = Drill(stack, apache, ottla, work, seed)
        run_steps("delivery", {f"{KILLS} kills": drill.through_kills, "Apache Kafka and back": drill.on_apache}, table)
