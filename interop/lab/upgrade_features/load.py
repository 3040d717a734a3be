"""The application's producers and consumers, which log in as an ordinary user."""

from __future__ import annotations

import json
import subprocess
from collections import Counter
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

from .. import clients, process
from ..apache import HERE, cache_folder
from ..default_cluster import PATIENCE_S
from ..process import Failure
from ..servers import Node
from .nodes import MECHANISM, Cluster, password

APPLICATION = "shop"
# Both are tiered. The first validates its values, and the second is written in transactions.
TIERED = ORDERS, PAYMENTS = "orders", "payments"
COMPACTED = "customers"
TOPICS = (*TIERED, COMPACTED)
# A compacted topic whose keys are overwritten, unlike those of COMPACTED.
UPDATED = "balances"
# A single node has no security.
Target = Cluster | Node


class Record(NamedTuple):
    topic: str
    partition: int
    offset: int
    timestamp: int
    key: str
    value_hash: str


class Client:
    """A run of python/confluent_kafka_upgrade.py."""

    def __init__(self, cluster: Target, name: str, command: str, *arguments: str) -> None:
        self._output = cluster.home / f"{name}-{command}.jsonl"
        self._errors = self._output.with_suffix(".log")
        with self._output.open("wb") as out, self._errors.open("wb") as errors:
            self._process = process.start(_argv(cluster, command, arguments), stdin=subprocess.PIPE, stdout=out, stderr=errors)

    def records(self) -> list[Record]:
        self._check_exit()
        return _parse(self._output.read_text())

    def await_progress(self) -> None:
        """Waits for about 50 more records."""
        wanted = self._output.stat().st_size + 5_000

        def has_progressed() -> bool:
            self._check_exit()
            return self._output.stat().st_size > wanted

        process.wait_until(has_progressed, PATIENCE_S, f"{self._output.stem} goes on")

    def finish(self) -> list[Record]:
        try:
            self._process.communicate(timeout=PATIENCE_S)
        except subprocess.TimeoutExpired:
            raise Failure(f"{self._output.stem} did not end within {PATIENCE_S} s") from None
        return self.records()

    def close(self) -> None:
        process.end(self._process)

    def _check_exit(self) -> None:
        if code := self._process.poll():
            raise Failure(f"{self._output.stem} ended with code {code}{process.last_lines(self._errors.read_bytes())}")


class Load:
    """Two idempotent producers, a transactional one, and a group that continues where the previous load has ended."""

    def __init__(self, cluster: Cluster, name: str, schema_id: int) -> None:
        self._writers = [Client(cluster, name, "write", str(schema_id), ORDERS, COMPACTED), Client(cluster, name, "transact", str(schema_id), PAYMENTS)]
        self.updater = Client(cluster, name, "update", UPDATED)
        self._member = Client(cluster, name, "follow", APPLICATION, *TOPICS)

    def await_progress(self) -> None:
        for client in (*self._writers, self.updater, self._member):
            client.await_progress()

    def finish(self) -> list[Record]:
        """Returns the acknowledged records of TOPICS. The group must have read these and no others, though a rebalance may repeat some."""
        written = [record for writer in self._writers for record in writer.finish()]
        process.wait_until(lambda: set(self._member.records()) >= set(written), PATIENCE_S, "the group has read all records", 1)
        check_equal("the group", set(self._member.finish()), written)
        return written

    def close(self) -> None:
        for client in (*self._writers, self.updater, self._member):
            client.close()


def read(cluster: Target, topics: Sequence[str]) -> list[Record]:
    return _parse(process.run(_argv(cluster, "read", topics), PATIENCE_S))


def check_equal(what: str, found: Iterable[object], wanted: Iterable[object]) -> None:
    has, needs = Counter(found), Counter(wanted)
    missing, extra = list(needs - has), list(has - needs)
    if missing or extra:
        raise Failure(f"{what}: {len(missing)} of {len(needs)} are missing {missing[:2]}, and {len(extra)} are unexpected {extra[:2]}")


def _argv(cluster: Target, command: str, arguments: Sequence[str]) -> list[str | Path]:
    settings = {"bootstrap.servers": cluster.bootstrap, "reconnect.backoff.max.ms": 1000}
    if isinstance(cluster, Cluster):
        settings |= {"security.protocol": "SASL_SSL", "ssl.ca.location": cluster.authority.certificate,
                     "sasl.mechanism": MECHANISM, "sasl.username": APPLICATION, "sasl.password": password(APPLICATION)}
    return [*clients.librdkafka(cache_folder()), HERE / "python" / "confluent_kafka_upgrade.py", command, json.dumps(settings), *arguments]


def _parse(text: str) -> list[Record]:
    return [Record(*json.loads(line)) for line in text.split("\n")[:-1]]
