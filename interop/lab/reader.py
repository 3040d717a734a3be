"""The read-only reader of ottla-storage against a consumer, on the directories of both servers.

Generated histories have transactions, compaction and DeleteRecords. The reader runs beside the writers, on an idle server, and
after a kill or a stop.
"""

from __future__ import annotations

import hashlib
import json
import random
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from subprocess import Popen

from . import clients, process
from .apache import Apache
from .process import Failure, Skipped
from .rust_client import build_examples
from .servers import ApacheNode, Node, OttlaNode
from .table import Table

PROGRAM = Path(__file__).resolve().parents[1] / "python" / "confluent_kafka_history.py"
TOPICS = ("plain", "compacted", "both")
SETTINGS = ["log.cleaner.backoff.ms=100", "log.cleaner.dedupe.buffer.size=2097152", "log.retention.check.interval.ms=500",
            "log.initial.task.delay.ms=100", "log.segment.delete.delay.ms=100", "transaction.state.log.num.partitions=1",
            "offsets.topic.num.partitions=1"]
ENDINGS = ("kill while writing", "kill", "kill while writing", "stop")

Lines = dict[str, list[str]]


def run(apache: Apache, ottla: Path | None, work: Path, seed: int, table: Table) -> None:
    for server in ("ottla", "apache"):
        with table.row("reader", server) as shown:
            if server == "ottla" and ottla is None:
                raise Skipped("no --ottla")
            home = work / server
            node = OttlaNode(ottla, home, SETTINGS) if server == "ottla" else ApacheNode(apache, home, SETTINGS)
            shown.append(Trial(node, clients.librdkafka(apache.cache), build_examples()["read_partitions"]).run(seed))


def offset_of(line: str) -> int:
    return int(line.partition(" ")[0])


class Trial:
    """One server, with the counts of what was checked."""

    def __init__(self, node: Node, python: list[Path], example: str) -> None:
        self.node = node
        self.client = [*python, PROGRAM, node.bootstrap]
        self.example = example
        self.compared = 0
        self.beside = 0
        self.seen: set[str] = set()

    def run(self, seed: int) -> str:
        choose = random.Random(seed)
        self.node.start(120)
        process.run([*self.client, "create"], 120)
        # This waits until the server has created the directories.
        self.consume(committed=True)
        for ending in ENDINGS:
            with self.writing(choose.randrange(10**6), 400) as writer:
                process.wait_until(lambda: self.read_beside(writer), 300, "the writer ends")
            self.compare_running()
            if ending == "kill while writing":
                goal = self.read("plain", committed=False)[1] + choose.randint(20, 200)
                with self.writing(choose.randrange(10**6), 10**6):
                    process.wait_until(lambda goal=goal: self.read("plain", committed=False)[1] > goal, 300, "the log grows")
                    self.node.kill()
            elif ending == "kill":
                self.node.kill()
            else:
                self.node.stop()
            self.compare_stopped(is_settled=ending != "kill while writing")
        self.node.stop()
        if missing := {"aborted", "compacted", "deleted", "open"} - self.seen:
            raise Failure(f"the histories of seed {seed} have no records that are {', '.join(sorted(missing))}")
        return f"{self.compared} records compared, {self.beside} reads beside writers, no file changed"

    @contextmanager
    def writing(self, seed: int, steps: int) -> Iterator[Popen[bytes]]:
        with (self.node.home / "writer.log").open("ab") as log:
            writer = process.start([*self.client, "write", str(seed), str(steps)], stdout=log, stderr=log)
        try:
            yield writer
        finally:
            process.end(writer)

    def read_beside(self, writer: Popen[bytes]) -> bool:
        """Reads each topic once, which must not fail. Returns whether the writer has ended."""
        for topic in TOPICS:
            self.read(topic, committed=True)
            self.beside += 1
        if writer.poll():
            raise Failure(f"the writer has failed{process.last_lines((self.node.home / 'writer.log').read_bytes())}")
        return writer.poll() is not None

    def read(self, topic: str, committed: bool) -> tuple[int, int, list[str]]:
        """The start offset, the end offset and the records."""
        options = [] if committed else ["--uncommitted"]
        heading, *lines = process.run([self.example, *options, self.node.data / f"{topic}-0"], 60).splitlines()
        start, end = map(int, heading.rpartition(" ")[2].split(".."))
        return start, end, lines

    def consume(self, committed: bool) -> Lines:
        level = "read_committed" if committed else "read_uncommitted"
        lines: Lines = json.loads(process.run([*self.client, "read", level], 120))
        return lines

    def compare_running(self) -> None:
        """A comparison counts once the consumer gets the same records before and after it, since the cleaner may still be working."""
        def attempt() -> bool:
            before = self.consume(committed=True)
            read = {topic: self.read(topic, committed=True)[2] for topic in TOPICS}
            if self.consume(committed=True) != before:
                return False
            for topic in TOPICS:
                self.compare(f"{topic} beside the server", read[topic], before[topic])
            return True

        process.wait_until(attempt, 120, "the topics stop changing")

    def compare_stopped(self, is_settled: bool) -> None:
        """Reads the files, and then starts the server without its cleaner for the consumer."""
        files = self.fingerprint()
        read = {(topic, committed): self.read(topic, committed) for topic in TOPICS for committed in (True, False)}
        if self.fingerprint() != files:
            raise Failure("the reader has changed a file")
        settings = self.node.properties.read_text()
        self.node.properties.write_text(settings + "log.cleaner.enable=false\n")
        self.node.start(120)
        for committed in (True, False):
            for topic, consumed in self.consume(committed).items():
                _, end, lines = read[topic, committed]
                # The restarted coordinator finishes a transaction that was ending, which lets the consumer read further.
                if committed and not is_settled:
                    consumed = [it for it in consumed if offset_of(it) < end]
                self.compare(f"{topic} of the stopped server", lines, consumed)
        self.note_cases(read)
        self.node.stop()
        self.node.properties.write_text(settings)
        self.node.start(120)

    def note_cases(self, read: dict[tuple[str, bool], tuple[int, int, list[str]]]) -> None:
        for topic in TOPICS:
            start, stable, committed = read[topic, True]
            _, end, everything = read[topic, False]
            cases = {
                "aborted": len(committed) < sum(offset_of(it) < stable for it in everything),
                "compacted": topic == "compacted" and len(everything) < end // 2,
                "deleted": start > 0,
                "open": stable < end,
            }
            self.seen.update(name for name, is_seen in cases.items() if is_seen)

    def compare(self, what: str, read: list[str], consumed: list[str]) -> None:
        if read != consumed:
            extra, lacking = (sorted(set(one) - set(other), key=offset_of)[:3] for one, other in ((read, consumed), (consumed, read)))
            raise Failure(f"{what}: the reader has {len(read)} records and the consumer {len(consumed)}; more: {extra}; fewer: {lacking}")
        self.compared += len(read)

    def fingerprint(self) -> dict[Path, tuple[int, bytes]]:
        """The time of the last change and the content of everything in the log directory."""
        def content(path: Path) -> bytes:
            return hashlib.sha256(path.read_bytes()).digest() if path.is_file() else b""

        return {path: (path.stat().st_ctime_ns, content(path)) for path in [self.node.data, *self.node.data.rglob("*")]}
