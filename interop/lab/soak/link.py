"""A second cluster of one node, which copies the workloads' topics over a link and is killed now and then."""

from __future__ import annotations

import dataclasses
import json
import random
import threading
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from functools import partial

from .. import process
from ..credentials import Login, write_properties
from ..process import Failure
from .agents import JAVA
from .context import Context, Partition, Reader
from .load import Workload
from .nodes import Node, Ports
from .waiting import PATIENCE_S, NotYet

CLUSTER_ID = "c29hay1vZi1vdHRsYS0wMg"
NODE_ID = 5
SETTINGS = {
    "node.id": str(NODE_ID),
    "process.roles": "broker,controller",
    "controller.listener.names": "CONTROLLER",
    "auto.create.topics.enable": "false",
    "offsets.topic.num.partitions": "2",
    "offsets.topic.replication.factor": "1",
    "log.cleaner.backoff.ms": "3000",
    "log.cleaner.dedupe.buffer.size": str(4 << 20),
    "config.providers": "file",
    "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
}


class Link:
    def __init__(self, stack: ExitStack, context: Context, workloads: Sequence[Workload]) -> None:
        """Starts the node, and creates the link. Closing `stack` ends the node."""
        self._context, self._timeline = context, context.timeline
        self._workloads = [it for it in workloads if it.is_linked]
        self._random = random.Random(f"{context.seed} link")
        self._counts: Counter[str] = Counter()
        source, ports = context.cluster, context.cluster.free_ports
        self._source_options = ("--source-config", str(source.tool_settings))
        self._node = Node(NODE_ID, source.binary, source.home, Ports(*(next(ports) for _ in Ports._fields)), None)
        self._address, controller = f"127.0.0.1:{self._node.ports.clients}", f"127.0.0.1:{self._node.ports.controller}"
        write_properties(self._node.properties, SETTINGS | {
            "listeners": f"PLAINTEXT://{self._address},CONTROLLER://{controller}",
            "controller.quorum.voters": f"{NODE_ID}@{controller}",
            "log.dirs": str(self._node.data),
            "ottla.admin.listener": f"127.0.0.1:{self._node.ports.admin}",
        })
        process.run([source.binary, "storage", "format", "-t", CLUSTER_ID, "-c", self._node.properties], PATIENCE_S)
        stack.callback(self._node.kill)
        self._node.start()
        self._timeline.guards.append(self._node.guard)
        self._closed = threading.Event()
        self._killer: threading.Thread | None = None
        stack.callback(self._join_killer)
        stack.callback(self._closed.set)
        self._reader = Reader(context.agents[JAVA], Login(self._address), Login(self._address), self._timeline)
        self._create()

    def begin_round(self, number: int) -> None:
        """In the first round and in half of the others, kills the node at some moment and starts it again."""
        if number == 1 or self._random.random() < 0.5:
            delays = (self._random.uniform(1, 12), self._random.choice((0, 1, 5)))
            self._killer = threading.Thread(target=self._kill, args=delays, name="link")
            self._killer.start()

    def check(self) -> None:
        """Compares the copies with their sources and with the producers' histories, while no workload writes."""
        self._join_killer()
        for workload in self._workloads:
            self._timeline.eventually(f"the copy of {workload.topic}", partial(self._require_complete, workload))
            rows = self._reader.read(workload.topic, workload.partitions)
            try:
                workload.check_rows(rows)
            except Failure as failure:
                raise Failure(f"in the link's copy, {failure}") from None
            self._counts["records compared"] += len(rows)
        self._timeline.eventually("equal copies", lambda: self._tool("--verify", *self._source_options))

    def evidence(self) -> Mapping[str, int]:
        return self._counts

    def _create(self) -> None:
        home, login = self._context.cluster.home, self._context.cluster.admin
        secret = write_properties(home / "link-secret.properties", {"password": login.password})
        file = dataclasses.replace(login, password=f"${{file:{secret}:password}}").write_properties(home / "link.properties")
        with file.open("a") as settings:
            topics = ",".join(it.topic for it in self._workloads)
            print(f"topics.include={topics}", "acls.include=", "request.timeout.ms=6000", sep="\n", file=settings)
        self._timeline.eventually("the link's creation", lambda: self._tool("--create", "--mirror-config", str(file)))

    def _kill(self, delay_s: float, down_s: float) -> None:
        if not self._closed.wait(delay_s):
            self._timeline.note(f"  kill the link's target for {down_s} s")
            self._node.kill()
            self._counts["kills"] += 1
            if not self._closed.wait(down_s):
                self._node.start()

    def _join_killer(self) -> None:
        if self._killer:
            self._killer.join()

    def _require_complete(self, workload: Workload) -> None:
        links = json.loads(self._tool("--describe", "--json", codes=(0, 1)).partition("\n")[0])["links"]
        status = next((it for link in links for it in link["topics"] if it["name"] == workload.topic), None)
        if status is None:
            raise NotYet("the link has no such topic")
        if status["state"] == "FAILED":
            # Tombstones that expire within a fault are the only cause that the soak gives.
            if status["problem"]["cause"] != "MissedDeletions" or "delete.retention.ms" not in workload.topic_settings:
                raise Failure(f"the copy of {workload.topic} has failed: {status['problem']['text']}")
            self._tool("--recover", "--topics", workload.topic, "--execute", *self._source_options)
            self._counts["recoveries from expired tombstones"] += 1
        ends = self._context.offsets([Partition(workload.topic, number) for number in range(workload.partitions)], "end")
        if status["lag"] != 0 or [it["end"] for it in status["partitions"]] != ends:
            raise NotYet(f"the source ends at {ends}, and the copy is {status}")

    def _tool(self, *args: str, codes: Sequence[int] = (0,)) -> str:
        argv = [self._context.cluster.binary, "cluster-mirrors", "--bootstrap-server", self._address, "--mirror", "soak", *args]
        try:
            return process.run(argv, PATIENCE_S, codes=codes)
        except Failure as failure:
            raise NotYet(str(failure)) from None
