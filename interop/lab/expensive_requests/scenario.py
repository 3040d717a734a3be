"""Three Ottla nodes, of which the active controller gets expensive requests on more connections than it has workers."""

from __future__ import annotations

import http.client
import itertools
import json
import math
import os
import socket
import struct
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from .. import process
from ..apache import Apache
from ..client_parity.wire import Unavailable
from ..default_cluster import IDS, PATIENCE_S, Cluster, Place
from ..probes import Broker
from ..process import Failure, Skipped
from ..saturation import changes
from ..table import Table
from . import requests
from .requests import Request

NAME, ORDINARY = "expensive-requests", "ordinary"
# Twice the number of a node's workers.
CONNECTIONS = 2 * (max(os.cpu_count() or 1, 4) + 8)
# Each connection sends requests for this time. The measurement goes on until the last one has ended.
LOAD_S = 3
UNANSWERED_S, TARGET_MS = 10, 100
# ListTransactions and the heartbeats of groups, whose responses have an error code after the throttle time.
WITH_TOP_ERROR = (66, 68, 76, 88)
SETTINGS = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
    "group.streams.initial.rebalance.delay.ms=0",
]


def run(apache: Apache, ottla: Path | None, work: Path, table: Table) -> None:
    if ottla is None:
        raise Skipped("needs the ottla binary")
    registries = {id: _free_address() for id in IDS}
    places = {
        id: Place(_free_address(), _free_address(), "", work / f"data-{id}", settings=[f"ottla.schema.registry.listener={registries[id]}"])
        for id in IDS
    }
    with closing(Cluster(apache, ottla, work, places, SETTINGS)) as cluster:
        target = None
        with table.row(NAME, "no load") as shown:
            cluster.create()
            leader = cluster.quorum().leader
            target = Target(cluster, leader, registries[leader])
            shown.append(target.measure(None))
        if target is None:
            return
        for kind, build in requests.KINDS.items():
            with table.row(NAME, kind) as shown:
                request = build(next(target.groups))
                cluster.wait_until_whole(PATIENCE_S)
                before = cluster.quorum()
                shown.append(target.measure(request))
                after = cluster.quorum()
                if after.epoch != before.epoch:
                    raise Failure(f"the quorum's epoch rose from {before.epoch} to {after.epoch}")
                records = changes(cluster, ottla, after.leader, range(before.high_watermark, after.high_watermark))
                if faults := [it for it in records if "BROKER" in it or "PARTITION_CHANGE" in it]:
                    raise Failure(f"a broker, a leader or an ISR has changed: {faults[0]}")
                continue
            # After a failure, the node may no longer lead the partitions and groups of the other kinds.
            break


class Target:
    """The node under load, with the topics, the schema and the ACLs that the requests need."""

    def __init__(self, cluster: Cluster, id: int, registry: str) -> None:
        self._id, self._address, self._registry = id, cluster.places[id].broker, registry
        layout = [[id, *(other for other in IDS if other != id)]] * requests.PARTITIONS

        def create(topic: str, replicas: list[list[int]], settings: dict[str, str]) -> None:
            cluster.ask(id, lambda broker: broker.create_topic(topic, replicas, settings))

        for topic in (ORDINARY, requests.PLAIN, requests.SEARCHED):
            create(topic, layout, {})
        create(requests.RECOMPRESSED, layout, {"compression.type": "zstd"})
        create(requests.VALIDATED, layout, {"ottla.value.schema.data.validation": "true"})
        schema = json.dumps({"schemaType": "JSON", "schema": json.dumps(requests.SCHEMA)})
        if json.loads(self._http(f"/subjects/{requests.VALIDATED}-value/versions", schema))["id"] != requests.SCHEMA_ID:
            raise Failure("the schema has an unexpected id")
        create(requests.WIDE, layout[:1] * requests.WIDE_PARTITIONS, {})
        with self._connect(PATIENCE_S) as connection:
            _call(connection, requests.create_acls())
            _call(connection, requests.produce(requests.SEARCHED, requests.largest_batch()))
            if not cluster.ask(id, lambda broker: broker.high_watermark(requests.SEARCHED, 0)):
                raise Failure("the largest batch was refused")
            self.groups = self._own_groups()
            self._commit = requests.commit(next(self.groups), ORDINARY)
            process.wait_until(lambda: _call(connection, self._commit).endswith(b"\0\0"), PATIENCE_S, "offsets can be committed")

    def measure(self, request: Request | None) -> str:
        """Runs the load beside ordinary clients, and describes their latency."""
        is_over, end = threading.Event(), time.monotonic() + LOAD_S
        with closing(Broker(self._address, UNANSWERED_S)) as producer, ThreadPoolExecutor(CONNECTIONS + 3) as pool:
            clients: dict[str, Callable[[], object]] = {
                "produce": lambda: producer.produce(ORDINARY, 0, "value"),
                "connect and commit": self._connect_and_commit,
                "HTTP": lambda: self._http("/schemas/types"),
            }
            probes = {name: pool.submit(_p99_ms, name, client, is_over) for name, client in clients.items()}
            try:
                answered = sum(pool.map(lambda _: self._load(request, end), range(CONNECTIONS))) if request else 0
                time.sleep(max(0, end - time.monotonic()))
            finally:
                is_over.set()
            p99 = {name: probe.result() for name, probe in probes.items()}
        if request and not answered:
            raise Failure("no expensive request was answered")
        verdict = "" if max(p99.values()) < TARGET_MS else f" (above the target of {TARGET_MS} ms)"
        return f"{answered} answered; p99 of others: " + ", ".join(f"{name} {ms:.0f} ms" for name, ms in p99.items()) + verdict

    def _load(self, request: Request, end: float) -> int:
        """The number of answers. The broker closes the connection of a request that gets no turn."""
        answered = 0
        try:
            with self._connect(PATIENCE_S) as connection:
                while time.monotonic() < end:
                    error = int.from_bytes(_call(connection, request)[9:11], "big")
                    if error and request.key in WITH_TOP_ERROR:
                        raise Failure(f"the expensive request has the error {error}")
                    answered += 1
        except ConnectionError:
            return answered
        except TimeoutError:
            raise Failure(f"an expensive request has not ended within {PATIENCE_S} s") from None
        return answered

    def _connect_and_commit(self) -> None:
        with self._connect(UNANSWERED_S) as connection:
            if error := int.from_bytes(_call(connection, self._commit)[-2:], "big"):
                raise Unavailable(f"OffsetCommit has the error {error}")

    def _own_groups(self) -> Iterator[str]:
        """The ids of unused groups that this node coordinates."""
        return (group for number in itertools.count() if self._coordinates(group := f"group-{number}"))

    def _coordinates(self, group: str) -> bool:
        def find() -> int:
            with self._connect(PATIENCE_S) as connection:
                error, id = struct.unpack_from(">hi", _call(connection, Request(10, 0, requests.string(group))), 4)
            return 0 if error else id

        return process.wait_until(find, PATIENCE_S, f"{group} has a coordinator") == self._id

    def _connect(self, timeout_s: float) -> socket.socket:
        host, port = self._address.rsplit(":", 1)
        return socket.create_connection((host, int(port)), timeout_s)

    def _http(self, path: str, body: str | None = None) -> bytes:
        with closing(http.client.HTTPConnection(self._registry, timeout=PATIENCE_S if body else UNANSWERED_S)) as connection:
            connection.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
            response = connection.getresponse()
            if response.status != 200:
                raise Failure(f"{path} has the status {response.status}: {response.read()!r}")
            return response.read()


def _p99_ms(name: str, client: Callable[[], object], is_over: threading.Event) -> float:
    times: list[float] = []
    while not (times and is_over.wait(0.01)):
        began = time.monotonic()
        try:
            client()
        except (OSError, Unavailable) as error:
            raise Failure(f"an ordinary client was not served ({name}): {error}") from None
        times.append(time.monotonic() - began)
    return 1000 * sorted(times)[math.ceil(0.99 * len(times)) - 1]


def _call(connection: socket.socket, request: Request) -> bytes:
    """The response, with its header."""
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.sendall(struct.pack(">ihhih", 10 + len(request.body), request.key, request.version, 1, -1))
    connection.sendall(request.body)
    with connection.makefile("rb") as stream:
        size = int.from_bytes(stream.read(4), "big")
        response = stream.read(size)
    if not size or len(response) < size:
        raise ConnectionResetError("the broker has closed the connection")
    return response


def _free_address() -> str:
    return f"127.0.0.1:{process.free_port()}"
