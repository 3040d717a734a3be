"""Three brokers, and changes to them. Each change returns only when the brokers show it, so a fault cannot fail to happen.

Node 1 is also the only controller, and is never disturbed. It coordinates all groups and transactions, unless a fault moves them.
"""

from __future__ import annotations

import os
import re
import signal
import socket
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Any

from .. import process
from ..administrator import Agent
from ..apache import Apache
from ..cluster import Cluster
from ..process import Failure
from ..proxy import Proxy
from . import wire
from .wire import Log, Partition, State, Unavailable

# The replicas of each partition, the leader first.
Layout = list[list[int]]

TIMEOUT_S = 120
# The broker that can be cut off from the controller.
SEVERABLE = 3
INTERNAL_TOPICS = ("__consumer_offsets", "__transaction_state")
SETTINGS = [
    "auto.create.topics.enable=false",
    "auto.leader.rebalance.enable=false",
    "log.cleaner.enable=false",
    # A broker that is slow or cut off is not fenced, so clients keep asking it for metadata.
    "broker.session.timeout.ms=900000",
    "ottla.broker.disconnect.grace.ms=-1",
    "broker.heartbeat.interval.ms=500",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "group.consumer.session.timeout.ms=20000",
    "group.consumer.min.session.timeout.ms=20000",
    "group.consumer.heartbeat.interval.ms=500",
    "group.consumer.min.heartbeat.interval.ms=500",
]


class Switch(Proxy):
    """Forwards the connections of the broker SEVERABLE to a port of their own. A node's client ids end with its node id."""

    def __init__(self, target: int, detour: int) -> None:
        self._detour = detour
        super().__init__(target)

    def _target_for(self, client: socket.socket) -> int:
        request = wire.Reader(client.recv(256, socket.MSG_PEEK))
        _size_key_version_correlation = request.take(12)
        return self._detour if request.string().endswith(str(SEVERABLE)) else self._target


@contextmanager
def started(apache: Apache, ottla: Path | None, server: str, work: Path) -> Iterator[Brokers]:
    members = [(server, "broker,controller"), (server, "broker"), (server, "broker")]
    cluster = Cluster(apache, ottla, work, members, settings=SETTINGS)
    with ExitStack() as stack:
        controller = int(cluster.controllers[1].split(":")[1])
        proxy = stack.enter_context(closing(Proxy(controller)))
        switch = stack.enter_context(closing(Switch(controller, proxy.port)))
        for node in cluster.nodes.values():
            # Brokers learn the controller's address from its responses, so all nodes must know it by the same one.
            addresses = r"^((?:controller.quorum.voters=1@|advertised.listeners=.*CONTROLLER://)127.0.0.1):\d+"
            node.properties.write_text(re.sub(addresses, rf"\1:{switch.port}", node.properties.read_text(), flags=re.MULTILINE))
            node.environment = {"JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}
        operator = stack.enter_context(closing(Agent(apache, work / "operator.log", "parity-operator", cluster.brokers[0])))
        brokers = Brokers(stack.enter_context(cluster), proxy, operator)
        brokers.create("all-brokers", [[1], [2], [3]])
        for topic in INTERNAL_TOPICS:
            brokers.create(topic, [[1]])
        yield brokers


class Brokers:
    def __init__(self, cluster: Cluster, proxy: Proxy, operator: Agent) -> None:
        self._nodes, self._proxy, self._operator = cluster.nodes, proxy, operator
        self._addresses = dict(enumerate(cluster.brokers, 1))
        self.bootstrap = ",".join(cluster.brokers)
        # The brokers that run and follow the controller.
        self._current = set(self._nodes)

    def describe(self, topic: str, broker: int = 1) -> list[State]:
        return _retry(lambda: wire.describe(self._addresses[broker], topic))

    def partitions(self, topic: str) -> list[Partition]:
        return [Partition(topic, index) for index in range(len(self.describe(topic)))]

    def log(self, partition: Partition) -> Log:
        def read() -> Log:
            leader = self.describe(partition.topic)[partition.number].leader
            if leader < 0:
                raise Unavailable(f"{partition} has no leader")
            return wire.read_log(self._addresses[leader], partition)

        return _retry(read)

    def committed(self, group: str) -> dict[str, int]:
        return self._insist("committed", group)

    def static_members(self, group: str) -> dict[str, str]:
        return self._insist("members", group)

    def create(self, topic: str, layout: Layout) -> str:
        """Creates a topic, and returns its id."""
        topic_id = self._insist("create", topic, *_words(layout))
        self.await_layout(topic, layout)
        return topic_id

    def delete(self, topic: str) -> None:
        self._operator.do("delete", topic)
        self.await_layout(topic, [])

    def grow(self, topic: str, added: Layout) -> None:
        layout = [state.replicas for state in self.describe(topic)] + added
        self._operator.do("grow", topic, len(layout), *_words(added))
        self.await_layout(topic, layout)

    def move(self, topic: str, layout: Layout) -> None:
        """Gives every partition other replicas and another leader."""
        if any(state.leader == replicas[0] for state, replicas in zip(self.describe(topic), layout)):
            raise Failure(f"a leader of {topic} would not move")
        _retry(lambda: wire.reassign(self._addresses[1], topic, layout))
        self._await(topic, f"has the replicas {layout}", lambda states: _is_complete(states, layout))
        self.elect("PREFERRED", topic, [replicas[0] for replicas in layout])

    def reassign(self, topic: str, layout: Layout) -> None:
        """Changes the replicas. A leader that is no longer among them is replaced."""
        _retry(lambda: wire.reassign(self._addresses[1], topic, layout))
        self.await_layout(topic, layout)

    def elect(self, kind: str, topic: str, leaders: list[int]) -> None:
        def is_elected() -> bool:
            states = zip(self.partitions(topic), self.describe(topic), leaders)
            wrong = [partition for partition, state, leader in states if state.leader != leader]
            # The election is refused until the broker is unfenced.
            return not wrong or "error" not in self._operator.attempt("elect", kind, *wrong)

        process.wait_until(is_elected, TIMEOUT_S, f"{kind} election for {topic}", every_s=0.3)
        self.await_leaders(topic, leaders)

    def await_layout(self, topic: str, layout: Layout) -> None:
        self._await(topic, f"has the replicas {layout}", lambda states: _is_complete(states, layout))
        self.await_leaders(topic, [replicas[0] for replicas in layout])

    def await_leaders(self, topic: str, leaders: list[int]) -> None:
        self._await(topic, f"has the leaders {leaders}", lambda states: [state.leader for state in states] == leaders)

    def await_coordinator(self, node: int) -> None:
        def has_moved() -> bool:
            return _retry(lambda: wire.coordinators(self._addresses[1], "any")) == (node, node)

        process.wait_until(has_moved, TIMEOUT_S, f"broker {node} coordinates groups and transactions")

    def stop(self, node: int) -> None:
        self._current.remove(node)
        self._nodes[node].stop(TIMEOUT_S)

    def start(self, node: int) -> None:
        if self._nodes[node].name == "apache":
            # Apache Kafka's controller refuses a new process until the old one's session has expired, also after a clean stop.
            self._operator.do("unregister", node)
        self._nodes[node].start(TIMEOUT_S)
        self._current.add(node)

    @contextmanager
    def severed(self) -> Iterator[None]:
        """Cuts the broker SEVERABLE off from the controller. Clients and the other brokers still reach it."""
        self._proxy.cut()
        self._current.remove(SEVERABLE)
        try:
            yield
        finally:
            self._proxy.heal()
            self._current.add(SEVERABLE)

    @contextmanager
    def frozen(self) -> Iterator[None]:
        """Pauses the process of the broker SEVERABLE. Its connections stay open, and new ones are accepted."""
        pid = self._nodes[SEVERABLE].pid
        os.kill(pid, signal.SIGSTOP)
        self._current.remove(SEVERABLE)
        try:
            yield
        finally:
            os.kill(pid, signal.SIGCONT)
            self._current.add(SEVERABLE)

    def restore(self) -> None:
        """Starts the brokers that a fault has left stopped."""
        for node in self._nodes.keys() - self._current:
            self.start(node)

    def _await(self, topic: str, what: str, holds: Callable[[list[State]], bool]) -> None:
        for node in sorted(self._current):

            def is_shown(node: int = node) -> bool:
                return holds(self.describe(topic, node))

            process.wait_until(is_shown, TIMEOUT_S, f"{topic} {what} on broker {node}")

    def _insist(self, *command: object) -> Any:
        """The result of a command that is refused while a broker or coordinator starts."""

        def attempt() -> Any:
            answer = self._operator.attempt(*command)
            if "error" in answer:
                raise Unavailable(f"`{command[0]}` has failed: {answer['error']}")
            return answer["result"]

        return _retry(attempt)


def _is_complete(states: list[State], layout: Layout) -> bool:
    return [state.replicas for state in states] == layout and all(set(state.isr) == set(state.replicas) for state in states)


def _words(layout: Layout) -> list[str]:
    return [",".join(map(str, replicas)) for replicas in layout]


def _retry[T](call: Callable[[], T]) -> T:
    errors: list[Unavailable] = []

    def attempt() -> list[T]:
        try:
            return [call()]
        except Unavailable as error:
            errors.append(error)
            return []

    try:
        return process.wait_until(attempt, TIMEOUT_S, "an answer", every_s=0.2)[0]
    except Failure as failure:
        raise Failure(f"{failure}: {errors[-1]}" if errors else str(failure)) from None
