"""The active controller hands over twenty times, under producers that report every failed request."""

from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from . import process
from .apache import Apache
from .credentials import Login
from .default_cluster import IDS, LAYOUT, PATIENCE_S, Cluster, Place
from .probes import Broker
from .process import Failure, Skipped
from .soak.agents import JAVA, Agent, Client
from .soak.history import Record
from .table import Table

TOPIC = "orders"
COUNT = 20


def run(apache: Apache, ottla: Path | None, work: Path, table: Table) -> None:
    if ottla is None:
        raise Skipped("needs the ottla binary")
    places = {id: Place(f"127.0.0.1:{process.free_port()}", f"127.0.0.1:{process.free_port()}", "", work / f"data-{id}") for id in IDS}
    program = apache.program("soak-agent", options=["-XX:TieredStopAtLevel=1"])
    with table.row("resignations", "under load") as shown, closing(Cluster(apache, ottla, work, places)) as cluster:
        (work / "clients").mkdir()
        cluster.create()
        cluster.create_topic(TOPIC, {})
        cluster.wait_until_whole(PATIENCE_S)
        with closing(Agent(JAVA, program, work)) as agent:
            shown.append(_resign_under_load(cluster, ottla, agent))


def _resign_under_load(cluster: Cluster, ottla: Path, agent: Agent) -> str:
    stop, sent = threading.Event(), list[int]()

    def load(acks: str) -> None:
        producer = Client(agent, "producer", Login(cluster.bootstrap), {"acks": acks, "retries": 0, "enable.idempotence": "false"})
        while not stop.wait(0.005):
            sent.append(len(producer.call("send", topic=TOPIC, records=[Record(it, None, "x" * 1000) for it in range(len(LAYOUT))])))

    before = cluster.ask(1, Broker.metadata)
    with ThreadPoolExecutor() as threads:
        loads = [threads.submit(load, acks) for acks in ("all", "1")]
        try:
            for number in range(COUNT):
                wanted = len(sent) + 10
                process.wait_until(lambda wanted=wanted: len(sent) >= wanted or any(it.done() for it in loads), PATIENCE_S, "records are written")  # type: ignore[misc]
                former = cluster.quorum().leader
                successor = former % len(IDS) + 1 if number % 2 else None
                options = ["--to", str(successor)] if successor else []
                process.run([ottla, "metadata-quorum", "--bootstrap-server", cluster.bootstrap, "resign", *options], PATIENCE_S)
                if (leader := cluster.quorum().leader) == former or successor not in (None, leader):
                    raise Failure(f"node {leader} leads after the resignation of node {former}")
        finally:
            stop.set()
        for it in loads:
            it.result()
    if cluster.ask(1, Broker.metadata) != before:
        raise Failure("a partition has changed its leader or its ISR")
    return f"{COUNT} resignations, {sum(sent)} records, no failed request"
