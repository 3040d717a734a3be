"""The Java client and librdkafka copy a topic in transactions, through the example proxy of ottla-protocol.

Each client has a proxy of its own. That proxy's log shows that the client has not connected to the brokers directly.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from . import process
from .apache import Apache
from .cluster import Cluster
from .exactly_once import committed
from .process import Failure
from .rust_client import build_examples
from .streams import CLIENTS, Streams
from .table import Table

LINES = [f"line-{number:04}" for number in range(1000)]
# The APIs of a group member that copies in transactions.
APIS = {"Metadata", "FindCoordinator", "JoinGroup", "SyncGroup", "Fetch", "InitProducerId", "Produce", "TxnOffsetCommit", "EndTxn"}


def run(apache: Apache, ottla: Path | None, server: str, work: Path, example: Path | None, table: Table) -> None:
    with table.row("proxy-example", f"groups and transactions on two nodes of {server}") as shown:
        example = example or Path(build_examples()["logging_proxy"])
        with Cluster(apache, ottla, work, [(server, "broker,controller"), (server, "broker")], settings=[]) as cluster:
            for topic in ("source", *CLIENTS):
                cluster.create(topic)
            with cluster.producing("source", LINES):
                pass
            for client in CLIENTS:
                log = work / f"{client}-proxy.log"
                with proxy(example, cluster.brokers[0], log) as address:
                    copy(cluster, Streams(apache, [address], "source", 6, work), client)
                shown.append(f"{client}: {check_log(log)} responses")


@contextmanager
def proxy(example: Path, broker: str, log: Path) -> Iterator[str]:
    """Runs the proxy, and gives its address."""
    with log.open("wb") as out, log.with_suffix(".err").open("wb") as err:
        running = process.start([example, "127.0.0.1:0", broker], stdout=out, stderr=err)
    try:
        yield process.wait_until(lambda: re.match(r"Listening on (\S+)\n", log.read_text()), 30, "the proxy listens")[1]
    finally:
        process.end(running)


def copy(cluster: Cluster, streams: Streams, client: str) -> None:
    notes = streams.copy(client)
    process.wait_until(lambda: notes.count("committed"), 120, f"{client} commits a transaction")
    found = committed(cluster, client)
    streams.end(notes)
    if found != LINES:
        raise Failure(f"{client} has copied {len(found)} of {len(LINES)} lines, {len(set(found))} different ones")


def check_log(log: Path) -> int:
    """Returns the number of responses that the proxy has carried."""
    # A client may close a connection while a response is under way.
    lines = log.with_suffix(".err").read_text().splitlines()
    if errors := [line for line in lines if not re.search("Broken pipe|Connection reset", line)]:
        raise Failure(f"{log.stem} reports: {errors[0]}")
    answered = re.findall(r" <- #\S+ (\w+) v", log.read_text())
    if missing := APIS - set(answered):
        raise Failure(f"{log.stem} has not carried {', '.join(sorted(missing))}")
    return len(answered)
