#!/usr/bin/env python3
"""Delays one operation of a node with strace, and measures whether throughput grows with the threads.

It takes one or two minutes for each server and number of threads, and needs neither an idle machine nor an optimized build.
"""

from __future__ import annotations

import argparse
import re
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process
from lab.apache import cache_folder
from lab.bench import callers, clusters, command, delays, load
from lab.bench.callers import Caller, until_accepted
from lab.bench.clusters import KAFKA, SYNCED, ShippedApache
from lab.bench.report import NAMES, number, row
from lab.default_cluster import PATIENCE_S
from lab.servers import ApacheNode, OttlaNode

PARTITIONS, CLIENTS_PER_COORDINATOR = 16, 4
THREAD_SETTINGS = ("num.io.threads", "num.network.threads", "group.coordinator.threads", "log.cleaner.threads")
SETTINGS = (f"offsets.topic.num.partitions={PARTITIONS}", f"transaction.state.log.num.partitions={PARTITIONS}",
            "offsets.commit.timeout.ms=60000", "log.cleaner.backoff.ms=100")
# The compaction of a log also syncs and renames several files, so its delay must be longer to dominate.
COMPACTION_DELAYS, SEGMENT_MS = 20, 1000


class Trial:
    """A node with a number of threads. Each measurement returns operations per second."""

    def __init__(self, options: argparse.Namespace, server: str, threads: int, resources: ExitStack) -> None:
        self._options, self._server, self._resources = options, server, resources
        home = Path(resources.enter_context(tempfile.TemporaryDirectory(prefix="ottla-bench-")))
        resources.callback(process.end_all)
        self._certificate, settings = clusters.set_up_tls(home)
        settings += [*SETTINGS, *(f"{it}={threads}" for it in THREAD_SETTINGS), *options.set]
        node = ApacheNode(ShippedApache(cache_folder()), home, settings) if server == KAFKA else OttlaNode(options.ottla, home, settings)
        self._node, self._tls_port = node, process.free_port()
        node.properties.write_text(re.sub(r"listeners=.*", rf"\g<0>,SSL://127.0.0.1:{self._tls_port}", node.properties.read_text()))
        if isinstance(node, OttlaNode):
            delays.start_with_processors(node, threads)
        else:
            node.start(PATIENCE_S)
        self._admin = self._connect(node.bootstrap)

    def appends(self) -> float:
        return self._load(self._topic("appends", {}), "--batch 4096", delays.WRITES)

    def syncs(self, topic: str = "syncs") -> float:
        return self._load(self._topic(topic, {"flush.messages": "1"}), "--batch 4096", delays.SYNCS)

    def commits(self) -> float:
        """Apache Kafka syncs before its response only with `flush.messages=1`."""
        if self._server == KAFKA:
            return self.syncs("commits")
        topic, line, journal = self._topic("commits", {}), "--batch 4096 --acks all", self._node.data / "ottla.journal"
        if "ottla.journal.bytes=0" in self._options.set:
            return self._load(topic, line, delays.SYNCS)
        process.wait_until(lambda: self._generate(topic, line, 1) and journal.exists(), PATIENCE_S, "the node has created its journal")
        return self._load(topic, line, f"{delays.WRITES},{delays.SYNCS}", [journal])

    def fetches(self) -> float:
        topic = self._topic("fetches", {})
        self._generate(topic, "--fetch 65536 --fill-mib 8", 1)
        return self._load(topic, "--fetch 65536 --fill-mib 0", delays.READS)

    def tls(self) -> float:
        """Encryption makes no system call, but both servers encrypt on the thread that then writes to the socket."""
        topic, clients = self._topic("tls", {}), [self._connect(f"127.0.0.1:{self._tls_port}") for _ in range(PARTITIONS)]
        for client in clients:
            client.connect_with_tls(self._certificate)
        sockets = (line.split() for table in Path("/proc/net").glob("tcp*") for line in table.read_text().splitlines())
        accepted = [f"socket:[{it[9]}]" for it in sockets if it[1].endswith(f":{self._tls_port:04X}")]
        return self._call([partial(it.high_watermark, topic, index) for index, it in enumerate(clients)], delays.SENDS, lambda: accepted)

    def groups(self) -> float:
        until_accepted(partial(self._admin.find_coordinator, False))
        return self._coordinate("__consumer_offsets", partial(Caller.commit_offset, topic=self._topic("groups", {})))

    def transactions(self) -> float:
        until_accepted(partial(self._admin.find_coordinator, True))
        return self._coordinate("__transaction_state", Caller.init_producer_id)

    def compaction(self) -> float:
        """Each log has two records with one key in a closed segment, so that its compaction writes once."""
        topic, checkpoint = self._topic("compaction", {}), self._node.data / "cleaner-offset-checkpoint"
        self._write_to_each(topic)
        cleaned = [f"{it}.cleaned" for it in self._segments(topic)]
        self._admin.configure(topic, {"segment.ms": str(SEGMENT_MS)})
        time.sleep(2 * SEGMENT_MS / 1000)
        self._write_to_each(topic)

        def are_compacted() -> bool:
            return checkpoint.exists() and len(re.findall(rf"{topic} \d+ [1-9]", checkpoint.read_text())) == PARTITIONS

        delay_ms = COMPACTION_DELAYS * self._options.delay_ms
        with delays.delayed(self._node.pid, delays.WRITES, delay_ms, cleaned):
            self._admin.configure(topic, {"cleanup.policy": "compact"})
            start = time.monotonic()
            process.wait_until(are_compacted, PATIENCE_S + PARTITIONS * delay_ms / 1000, "all logs are compacted")
            return PARTITIONS / (time.monotonic() - start)

    def _connect(self, address: str) -> Caller:
        return self._resources.enter_context(closing(Caller(address, PATIENCE_S)))

    def _topic(self, topic: str, settings: dict[str, str]) -> str:
        until_accepted(partial(self._admin.create_topic, topic, [[1]] * PARTITIONS, settings))
        self._write_to_each(topic)
        return topic

    def _write_to_each(self, topic: str) -> None:
        for index in range(PARTITIONS):
            until_accepted(partial(self._admin.produce, topic, index, "value"))

    def _segments(self, topic: str) -> list[Path]:
        return list(self._node.data.glob(f"{topic}-*/*.log"))

    def _generate(self, topic: str, line: str, seconds: float) -> float:
        line = f"--server {self._node.bootstrap} --topic {topic} --partitions {PARTITIONS} --connections {PARTITIONS} {line}"
        return load.run(self._options.tools / "load", line, 1, seconds).requests

    def _load(self, topic: str, line: str, system_calls: str, files: Sequence[Path] = ()) -> float:
        with delays.delayed(self._node.pid, system_calls, self._options.delay_ms, files or self._segments(topic)):
            return self._generate(topic, line, self._options.seconds)

    def _coordinate(self, topic: str, request: Callable[[Caller, str], None]) -> float:
        # Consecutive last characters give consecutive hashes, and so the same number of clients for each coordinator.
        keys = [f"{client}-{chr(ord('a') + index)}" for client in range(CLIENTS_PER_COORDINATOR) for index in range(PARTITIONS)]
        return self._call([partial(request, self._connect(self._node.bootstrap), it) for it in keys], delays.WRITES, lambda: self._segments(topic))

    def _call(self, calls: Sequence[Callable[[], object]], system_calls: str, files: Callable[[], Sequence[Path | str]]) -> float:
        for call in calls:
            until_accepted(call)
        with delays.delayed(self._node.pid, system_calls, self._options.delay_ms, files()):
            return callers.rate(calls, self._options.seconds)


OPERATIONS = ("appends", "syncs", "commits", "fetches", "tls", "groups", "transactions", "compaction")


def main() -> None:
    parser = command.parser(__doc__)
    parser.add_argument("--only", nargs="+", choices=OPERATIONS, default=OPERATIONS)
    parser.add_argument("--servers", nargs="+", choices=(SYNCED, KAFKA), default=[SYNCED, KAFKA], help="default: both")
    parser.add_argument("--threads", nargs="+", type=int, default=[2, 8], help="of each pool, and the processors that Ottla sees (default: 2 8)")
    parser.add_argument("--delay-ms", type=int, default=100, help="default %(default)s")
    parser.add_argument("--seconds", type=int, default=5, help="the duration of a run (default %(default)s)")
    parser.add_argument("--set", nargs="+", default=[], metavar="KEY=VALUE", help="settings of the nodes")
    options = parser.parse_args()
    if min(options.delay_ms, options.seconds, *options.threads) < 1 or max(options.threads) > delays.MAX_PROCESSORS:
        parser.error(f"--delay-ms and --seconds must be at least 1, and --threads from 1 to {delays.MAX_PROCESSORS}")
    print(command.set_up(options, 4), f"The delay is {options.delay_ms} ms, and {COMPACTION_DELAYS} times that for compaction.\n")
    names = [it for it in OPERATIONS if it in options.only]
    print(f"{row(['Operations/s', 'Threads', *names])}\n|---|---:|{'---:|' * len(names)}")
    for server in options.servers:
        for threads in options.threads:
            with ExitStack() as resources:
                trial = Trial(options, server, threads, resources)
                print(row([NAMES[server], str(threads), *(number(getattr(trial, name)()) for name in names)]), flush=True)


if __name__ == "__main__":
    command.run(main)
