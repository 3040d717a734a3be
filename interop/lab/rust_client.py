"""The examples of ottla-client on three nodes of either server, while nodes and processors are killed.

Two groups of two processors copy a topic in transactions, and two members of a share group read it. Apache's tools write the
input and read the copies.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from . import process
from .apache import Apache
from .cluster import Cluster
from .process import Failure
from .table import Table

ROOT = Path(__file__).resolve().parent.parent.parent
PROTOCOLS = ("classic", "consumer")
SOURCE = "source"
PARTITIONS = 6
STALL_S = 22
SETTINGS = [
    "min.insync.replicas=2",
    "broker.session.timeout.ms=6000",
    "broker.heartbeat.interval.ms=1000",
    *(
        f"group.{kind}.{setting}"
        for kind in ("consumer", "share")
        for setting in (
            "session.timeout.ms=10000",
            "min.session.timeout.ms=10000",
            "heartbeat.interval.ms=1000",
            "min.heartbeat.interval.ms=1000",
        )
    ),
]


class Program:
    """An example that appends its output to a file, over all its restarts."""

    def __init__(self, argv: list[str], output: Path) -> None:
        self._argv, self._output = argv, output
        self.exits = 0
        self._process = self._start()

    def _start(self) -> subprocess.Popen[bytes]:
        with self._output.open("ab") as out, self._output.with_suffix(".err").open("ab") as err:
            return process.start(self._argv, stdin=subprocess.DEVNULL, stdout=out, stderr=err)

    def lines(self) -> list[str]:
        """The complete lines so far. Restarts the program if a fatal error has ended it, as a supervisor would."""
        if self._process.poll() is not None:
            self.exits += 1
            self.restart()
        return self._output.read_text().split("\n")[:-1]

    def send(self, how: signal.Signals) -> None:
        self._process.send_signal(how)

    def kill(self) -> None:
        process.end(self._process, signal.SIGKILL)

    def restart(self) -> None:
        self.kill()
        self._process = self._start()


def run(apache: Apache, ottla: Path | None, server: str, work: Path, table: Table) -> None:
    with table.row("rust-client", f"nodes of {server} and processors are killed") as shown:
        examples = build_examples()
        members = [(server, "broker,controller")] * 3
        with Cluster(apache, ottla, work, members, replicas=3, settings=SETTINGS) as cluster:
            shown.append(exercise(cluster, examples, work))


def build_examples() -> dict[str, str]:
    """The paths of the examples, by name."""
    cargo = os.environ.get("CARGO", "cargo")
    argv = [cargo, "build", "--workspace", "--examples", "--message-format", "json"]
    messages = map(json.loads, process.run(argv, 1200, cwd=ROOT).splitlines())
    return {message["target"]["name"]: message["executable"] for message in messages if message.get("executable")}


def exercise(cluster: Cluster, examples: dict[str, str], work: Path) -> str:
    for topic in (SOURCE, *PROTOCOLS):
        cluster.create(topic, replicas=3)
    cluster.tool("kafka-configs", "--alter", "--group", "workers", "--add-config", "share.auto.offset.reset=earliest")
    brokers = ",".join(cluster.brokers)

    def processor(protocol: str, version: str) -> Program:
        name = f"{protocol}-{version}"
        argv = [examples["exactly_once"], brokers, SOURCE, protocol, protocol, name, protocol, version]
        return Program(argv, work / f"{name}.out")

    groups = {protocol: [processor(protocol, version) for version in "12"] for protocol in PROTOCOLS}
    workers = [Program([examples["share_worker"], brokers, SOURCE, "workers"], work / f"worker-{n}.out") for n in "12"]
    with feeding(cluster, work / "producer.err") as sent:
        for turn, node in enumerate(cluster.nodes.values()):
            wait_for_progress(groups)
            wait_in_sync(cluster)
            node.kill()
            if turn == 0:
                stall([group[1] for group in groups.values()])
            else:
                for group in groups.values():
                    group[turn - 1].restart()
            wait_for_progress(groups)
            node.start(timeout_s=180)

    for protocol, group in groups.items():
        check_copy(cluster, protocol, group, sent)
    process.wait_until(lambda: set(received(workers)) == set(sent), 120, "the share group gets every line", every_s=1)
    again = len(received(workers)) - len(sent)
    programs = [*workers, *(program for group in groups.values() for program in group)]
    for program in programs:
        program.kill()
    if any(worker.exits for worker in workers):
        raise Failure("a member of the share group has ended with an error")
    exits = sum(program.exits for program in programs)
    return (
        f"{len(sent)} lines were copied once under each group protocol ({exits} restarts after fatal errors), "
        f"and all reached the share group ({again} of them again)"
    )


@contextmanager
def feeding(cluster: Cluster, log: Path) -> Iterator[list[str]]:
    """Writes numbered lines to all partitions during the block. The producer retries until each is written."""
    args = ["--bootstrap-server", ",".join(cluster.brokers), "--topic", SOURCE, "--reader-property", "parse.key=true"]
    args += ["--message-send-max-retries", "1000000", "--request-timeout-ms", "30000"]
    with log.open("wb") as err:
        argv = cluster.apache.tool("kafka-console-producer", *args)
        producer = process.start(argv, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=err, bufsize=0)
    sent: list[str] = []
    ended = threading.Event()

    def feed() -> None:
        while not ended.wait(0.04):
            line = f"line-{len(sent):07}"
            producer.stdin.write(f"{len(sent)}\t{line}\n".encode())
            sent.append(line)

    thread = threading.Thread(target=feed, daemon=True)
    thread.start()
    try:
        yield sent
        ended.set()
        thread.join()
        producer.communicate(timeout=180)
    finally:
        ended.set()
        process.end(producer, signal.SIGKILL)
    if producer.returncode != 0 or b"] ERROR " in log.read_bytes():
        raise Failure(f"the producer has failed{process.last_lines(log.read_bytes())}")


def stall(programs: list[Program]) -> None:
    """Stops programs for longer than their sessions last. They continue with partitions that are no longer theirs."""
    for program in programs:
        program.send(signal.SIGSTOP)
    time.sleep(STALL_S)
    for program in programs:
        program.send(signal.SIGCONT)


def wait_for_progress(groups: dict[str, list[Program]]) -> None:
    """Until each group has committed records of several more transactions, from partitions of every node."""
    for name, group in groups.items():
        seen = [len(program.lines()) for program in group]

        def has_advanced(group: list[Program] = group, seen: list[int] = seen) -> bool:
            lines = [line for program, count in zip(group, seen) for line in program.lines()[count:]]
            return len(lines) >= 20 and len({line.split()[1] for line in lines}) == PARTITIONS

        process.wait_until(has_advanced, 180, f"the group {name} goes on", every_s=0.5)


def wait_in_sync(cluster: Cluster) -> None:
    """Until no partition lacks a replica, so that another node may fail."""
    args = ["--describe", "--under-replicated-partitions"]
    process.wait_until(lambda: not cluster.tool("kafka-topics", *args).strip(), 180, "all replicas are in sync", every_s=5)


def check_copy(cluster: Cluster, topic: str, group: list[Program], sent: list[str]) -> None:
    """Reads the committed records of a copy, until none has come for a while."""
    for program in group:
        program.lines()
    args = ["--topic", topic, "--from-beginning", "--isolation-level", "read_committed", "--timeout-ms", "20000"]
    found = sorted(cluster.tool("kafka-console-consumer", *args, timeout_s=180).split())
    expected = sorted(line.upper() for line in sent)
    if found != expected:
        missing, extra = len(set(expected) - set(found)), len(found) - len(set(found))
        raise Failure(f"{topic} has {len(found)} of {len(sent)} lines: {missing} are missing, {extra} are there twice")


def received(workers: list[Program]) -> list[str]:
    return [line.split()[0] for worker in workers for line in worker.lines()]
