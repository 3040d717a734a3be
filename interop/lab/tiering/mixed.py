"""The scenario tiered-mixed: Apache Kafka with Aiven's plugin and Ottla in one cluster, with one directory as their bucket."""

from __future__ import annotations

from pathlib import Path

from ..apache import Apache
from ..table import Table
from .cluster import APACHE, OTTLA, TIERED, Cluster
from .directory import Directory
from .pair import KINDS, OURS, THEIRS, Pair
from .workload import Workload

NAME = "tiered-mixed"
LAYOUT = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]


def run(apache: Apache, ottla: Path | None, work: Path, table: Table) -> None:
    """Without `ottla`, all nodes are Apache Kafka's, which checks the scenario itself."""
    for variant, is_transformed in (("plain", False), ("encrypted", True)):
        run_pair(apache, ottla, work / variant, variant, is_transformed, table)
    with table.row(NAME, "to Ottla and back") as shown:
        shown.append(replace(apache, ottla, work / "replaced"))


def run_pair(apache: Apache, ottla: Path | None, work: Path, variant: str, is_transformed: bool, table: Table) -> None:
    with table.row(NAME, f"{variant}: cluster") as shown:
        bucket = Directory(apache.cache, work, is_transformed)
        cluster = Cluster(apache, ottla, work, KINDS, [f"follower.fetch.last.tiered.offset.enable={str(is_transformed).lower()}"], voters=[OURS])
        has_url = ottla is not None and not is_transformed
        cluster.add_settings(THEIRS, bucket.settings)
        cluster.add_settings(OURS, [f"ottla.tiering.url={bucket.url}"] if has_url else bucket.settings)
        with cluster.started():
            for name, check in Pair(cluster, bucket, is_transformed).checks().items():
                with table.row(NAME, f"{variant}: {name}") as found:
                    found.append(check())
            for id in cluster.kinds:
                cluster.stop(id)
        shown.append("Ottla needs only the URL of the plugin's bucket" if has_url else "both servers start and stop with the same settings")


def replace(apache: Apache, ottla: Path | None, work: Path) -> str:
    """Replaces three nodes of Apache Kafka one by one, and back. After each step all nodes lead, upload, and serve a consumer."""
    bucket = Directory(apache.cache, work, is_transformed=True)
    with Cluster(apache, ottla, work, [APACHE] * 3, bucket.settings).started() as cluster:
        cluster.create("history", LAYOUT)
        load, readings = Workload(cluster, "history", len(LAYOUT)), []
        with load.writing():
            load.wait_until_remote()
            for kind in (OTTLA, APACHE):
                for id in cluster.kinds:
                    _replace_node(load, id, kind)
                    cluster.arrange(load.topic, LAYOUT)
                    load.wait_for_progress()
                    load.wait_until_remote()
                    readings.append(load.read())
        for reading in readings:
            load.check(reading, is_whole=False)
        load.wait_until_remote()
        cluster.audit(1)
        load.check_uploads_stay()
        return f"the history was complete after each of {len(readings)} replacements; at the end {load.check(load.read())}"


def _replace_node(load: Workload, id: int, kind: str) -> None:
    """Ottla finds that the records that it has missed are only in the bucket. For Apache Kafka they stay local.

    A follower of Apache Kafka 4.3.1 that continues after remote segments forgets open transactions, also in a cluster without Ottla.
    """
    cluster = load.cluster
    is_apache = kind == APACHE or cluster.ottla is None
    if is_apache:
        cluster.configure(load.topic, {"local.retention.ms": "-2"})
    cluster.stop(id)
    load.wait_for_progress()
    if not is_apache:
        load.wait_until_remote()
    cluster.kinds[id] = kind
    cluster.start(id)
    cluster.wait_in_sync()
    cluster.configure(load.topic, {"local.retention.ms": TIERED["local.retention.ms"]})
