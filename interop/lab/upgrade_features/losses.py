"""A loss that the old release records, and that is acknowledged only after the upgrade."""

from __future__ import annotations

from .. import process
from ..default_cluster import IDS, PATIENCE_S
from ..process import Failure
from .nodes import Cluster

TOPIC, RECORDS, LOST = "invoices", 4, 1
# Two records do not fit in one segment, so every replica has one segment for each.
SEGMENT_BYTES, RECORD_BYTES = 1 << 20, 600_000


def inflict(cluster: Cluster) -> None:
    """Deletes the same segment file on all nodes."""
    cluster.tool("topics", "--create", "--topic", TOPIC, "--partitions=1", "--replication-factor=3", f"--config=segment.bytes={SEGMENT_BYTES}",
                 "--config=min.insync.replicas=3")
    for number in range(RECORDS):
        if (result := cluster.attempt("console-producer", "--topic", TOPIC, stdin=str(number) * RECORD_BYTES)).returncode:
            raise Failure(f"record {number} of {TOPIC} is not written: {result.stderr}")
    cluster.tool("configs", "--alter", "--topic", TOPIC, "--delete-config", "min.insync.replicas")
    for id in IDS:
        cluster.stop(id)
    for id in IDS:
        (cluster.places[id].data / f"{TOPIC}-0" / f"{LOST:020}.log").unlink()
        cluster.start(id)
    for id in IDS:
        cluster.await_listener(id)
    await_report(cluster)


def await_report(cluster: Cluster) -> None:
    def is_reported() -> bool:
        result = cluster.attempt("health")
        return result.returncode != 0 and f"{TOPIC}-0 has lost offset {LOST} " in result.stdout

    process.wait_until(is_reported, PATIENCE_S, f"health reports the loss in {TOPIC}", 1)


def acknowledge(cluster: Cluster) -> str:
    """Consumers must get all other records before the acknowledgement and after it. Removes the topic."""
    _check_records(cluster)
    cluster.tool("health", "--acknowledge-losses")
    cluster.await_health()
    _check_records(cluster)
    cluster.tool("topics", "--delete", "--topic", TOPIC)
    return "every mix of releases reported the unacknowledged loss"


def _check_records(cluster: Cluster) -> None:
    values = cluster.tool("consume", TOPIC, "--until-end").split()
    if values != [str(it) * RECORD_BYTES for it in range(RECORDS) if it != LOST]:
        raise Failure(f"{TOPIC} has the records {[it[:1] for it in values]}")
