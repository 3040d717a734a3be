"""One node of either server, and the requests that lives and cases send to it. Each topic has one partition."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path

from recordings.wire import Closed, Connection

from .. import process
from ..apache import Apache
from ..process import Failure
from ..servers import ApacheNode, Node, OttlaNode
from ..twin import batches
from ..twin.client import EARLIEST, LATEST, Message, error_codes

OTTLA, APACHE = "ottla", "apache"
CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg"
GROUP, WRITER = "group", "writer"
GROUP_KEY, TRANSACTION_KEY, READ_COMMITTED = 0, 1, 1
START_S, REQUEST_S, REQUEST_MS = 60, 20, 10_000
SETTINGS = ["offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", f"log.cleaner.dedupe.buffer.size={4 << 20}"]
# These JVMs live for seconds, so most of their processor time goes into the start.
JVM_OPTIONS = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote"
# More JVMs that start at once would starve the other nodes, whose verdicts have time limits.
_jvm_starts = threading.Semaphore(4)


class Refused(Failure):
    """A request got an error, or no response."""


@dataclass(frozen=True)
class Servers:
    apache: Apache
    binary: Path

    def node(self, name: str, home: Path, settings: Sequence[str]) -> Broker:
        if name == OTTLA:
            return Broker(OttlaNode(self.binary, home, [*SETTINGS, *settings]))
        node = ApacheNode(self.apache, home, [*SETTINGS, *settings])
        node.environment = {"JAVA_TOOL_OPTIONS": JVM_OPTIONS}
        return Broker(node)

    def format(self, node: Node) -> None:
        tool = [self.binary, "storage"] if node.name == OTTLA else self.apache.tool("kafka-storage")
        process.run([*tool, "format", "-t", CLUSTER_ID, "-c", node.properties], 120)


class Broker:
    """Each request has its own connection, and raises `Refused` unless it succeeds."""

    def __init__(self, node: Node) -> None:
        self.node = node

    def start(self) -> None:
        """Raises `Failure` if the node exits, or is not an active broker in time."""
        if self.node.name == APACHE:
            with _jvm_starts:
                deadline = time.monotonic() + START_S
                self.node.start(START_S)
        else:
            deadline = time.monotonic() + START_S
            self.node.start(START_S)
        self.retry(self._check_active, deadline - time.monotonic())

    def close(self) -> None:
        if self.node.is_running:
            self.node.kill()

    def retry(self, step: Callable[[], object], seconds: float = 90) -> None:
        """Repeats a step until it is not refused, the time is up, or the node has exited."""
        deadline = time.monotonic() + seconds
        while self.node.is_running and time.monotonic() < deadline:
            with suppress(Refused):
                step()
                return
            time.sleep(0.2)
        step()

    def ask(self, api: str, version: int, **body: object) -> Message:
        response = self.ask_unchecked(api, version, **body)
        if error := next(filter(None, error_codes(response)), None):
            raise Refused(f"{api} has the error {error}")
        return response

    def ask_unchecked(self, api: str, version: int, **body: object) -> Message:
        if not self.node.is_running:
            raise Refused("the node has exited")
        try:
            with closing(Connection(self.node.bootstrap, "mixed-copies", REQUEST_S)) as connection:
                return connection.call(api, body, version)
        except (Closed, OSError) as error:
            raise Refused(f"{api} got no response: {error!r}") from None

    def metadata(self) -> Message:
        """Names no topic, so that none is created."""
        return self.ask_unchecked("Metadata", 12, topics=None, allowAutoTopicCreation=False)

    def produce(self, topic: str, values: Sequence[str], keys: Sequence[str] = (), writer: tuple[int, int, int] | None = None) -> None:
        """Writes one batch. `writer` has the producer id, epoch and sequence of a transaction."""
        now = int(time.time() * 1000)
        records = [batches.Record(now, keys[index].encode() if keys else None, value.encode()) for index, value in enumerate(values)]
        batch = batches.build(records, batches.TRANSACTIONAL, *writer) if writer else batches.build(records)
        data = [{"name": topic, "partitionData": [{"records": batch}]}]
        self.ask("Produce", 7, transactionalId=WRITER if writer else None, acks=-1, timeoutMs=REQUEST_MS, topicData=data)

    def offset(self, topic: str, which: int = LATEST, isolation: int = 0) -> int:
        topics = [{"name": topic, "partitions": [{"timestamp": which}]}]
        return self.ask("ListOffsets", 2, replicaId=-1, isolationLevel=isolation, topics=topics)["topics"][0]["partitions"][0]["offset"]

    def read(self, topic: str) -> tuple[set[str], str | None]:
        """The values that a `read_committed` consumer gets, and what stopped it before the end."""
        values: set[str] = set()
        try:
            at, end = self.offset(topic, EARLIEST), self.offset(topic, LATEST, READ_COMMITTED)
        except Refused as refusal:
            return values, str(refusal)
        while at < end:
            topics = [{"topic": topic, "partitions": [{"fetchOffset": at, "partitionMaxBytes": 4 << 20}]}]
            try:
                response = self.ask("Fetch", 4, maxWaitMs=100, minBytes=1, isolationLevel=READ_COMMITTED, topics=topics)
                part = response["responses"][0]["partitions"][0]
                found = list(batches.parse(part["records"] or b"", {}))
            except Failure as failure:
                return values, f"{failure} at offset {at} of {end}"
            aborted = [(str(it["producerId"]), it["firstOffset"]) for it in part["abortedTransactions"] or ()]
            skipped, before = set(batches.skipped(found, aborted)), at
            for batch in found:
                if not batch.attributes & batches.CONTROL:
                    values.update(it.value.decode() for offset, it in batch.records.items() if it.value and offset >= at and offset not in skipped)
                at = max(at, batch.last + 1)
            if at == before:
                return values, f"no progress at offset {at} of {end}"
        return values, None

    def ask_coordinator(self, key_type: int, api: str, version: int, **body: object) -> Message:
        # The search creates the coordinator's topic.
        self.ask_unchecked("FindCoordinator", 1, key=GROUP if key_type == GROUP_KEY else WRITER, keyType=key_type)
        return self.ask(api, version, **body)

    def init_transactions(self) -> Message:
        return self.ask_coordinator(TRANSACTION_KEY, "InitProducerId", 1, transactionalId=WRITER, transactionTimeoutMs=60_000)

    def _check_active(self) -> None:
        metadata = self.metadata()
        if metadata["clusterId"] != CLUSTER_ID or not metadata["brokers"]:
            raise Refused("the broker is not active")
