"""Upgrades a cluster by upgrading.md and the rolling restart of operations.md, and restores its backups into new clusters."""

from __future__ import annotations

import copy
import json
import shutil
import time
from contextlib import ExitStack, closing
from pathlib import Path

from .. import process, releases
from ..apache import Apache
from ..default_cluster import IDS, PATIENCE_S
from ..table import Table
from ..tiering.stores import Minio
from ..upgrade import RELEASE
from . import contents
from .contents import PAUSED, Contents
from .load import ORDERS, TIERED, Load
from .nodes import Cluster

NAME = "upgrade-features"


def run(apache: Apache, ottla: Path, work: Path, table: Table) -> None:
    restores: list[tuple[str, Minio, list[str], Contents]] = []
    with ExitStack() as stores:
        with table.row(NAME, f"from {RELEASE}, node by node") as shown:
            old = releases.binary(apache.cache, RELEASE)
            live, copied = Minio(apache.cache, work / "bucket"), Minio(apache.cache, work / "bucket-copy")
            stores.callback(live.kill)
            stores.callback(copied.kill)
            live.start()
            with Cluster(apache, old, work / "source", live).created() as cluster:
                before = _fill(cluster)
                old_point = _await_restore_point(ottla, cluster)
                with live.paused():
                    shutil.copytree(live.home / "data", copied.home / "data")
                copied.start()
                restores.append(("old backup, copied bucket", copied, [], before))

                after = copy.deepcopy(before)
                _upgrade(cluster, ottla, after)
                shown += [after.check(cluster), f"{sum(it.topic in TIERED for it in after.records)} of the records were only in the bucket"]
                new_point = _await_restore_point(ottla, cluster)
                cluster.tool("backup", "verify", "--server-config", cluster.properties(1))
                cluster.tool("tiering", "audit", "--verify-data", "--server-config", cluster.properties(1))
                cluster.await_health()
                restores.append(("old backup, live bucket", live, ["--backup", old_point], before))
                restores.append(("new backup, live bucket", live, ["--backup", new_point], after))
        for number, (name, store, options, wanted) in enumerate(restores, 1):
            with table.row(NAME, name) as shown, Cluster(apache, ottla, work / f"target-{number}", store).created() as target:
                shown.append(_restore(target, options, copy.deepcopy(wanted)))


def _fill(cluster: Cluster) -> Contents:
    contents.create_users(cluster)
    contents.create_topics_and_rules(cluster)
    held = Contents()
    ids = [held.register(cluster, id) for id in IDS]
    with closing(Load(cluster, "before", ids[0])) as load:
        load.await_progress()
        held.add_load(cluster, load)
    cluster.tool("consumer-groups", "--reset-offsets", "--group", PAUSED, "--topic", ORDERS, "--to-offset=7", "--execute")
    held.groups[PAUSED], held.rules = contents.group_offsets(cluster, PAUSED), contents.rules(cluster)
    _await_only_remote(cluster, held)
    return held


def _upgrade(cluster: Cluster, ottla: Path, held: Contents) -> None:
    """Replaces the nodes under load. Every mix of releases must register and serve schemas, and enforce the ACLs."""
    cluster.install(ottla)
    with closing(Load(cluster, "during", min(held.schemas))) as load:
        load.await_progress()
        for id in IDS:
            cluster.tool("check", cluster.properties(id))
        leader = cluster.await_health()["voters"]["leader"]
        for id in sorted(IDS, key=lambda id: id == leader):
            cluster.await_health("--can-stop", str(id))
            cluster.stop(id)
            load.await_progress()
            cluster.start(id)
            cluster.await_listener(id)
            cluster.await_health("--in-sync", str(id))
            cluster.tool("leader-election", "--election-type=preferred", "--all-topic-partitions")
            load.await_progress()
            for node in IDS:
                held.register(cluster, node)
            held.check_schemas(cluster)
            contents.check_refusals(cluster)
        held.add_load(cluster, load)
    _await_only_remote(cluster, held)


def _restore(target: Cluster, options: list[str], wanted: Contents) -> str:
    """Follows "A lost cluster" in backup.md. The application must then go on from its offsets, with a new schema."""
    contents.create_users(target)
    target.tool("restore", "--server-config", target.properties(1), *options, "--execute")
    verdict = wanted.check(target)
    with closing(Load(target, "after", wanted.register(target, IDS[0]))) as load:
        load.await_progress()
        load.finish()
    target.tool("restore", "--enable-retention", "--execute")
    target.await_health()
    return verdict


def _await_only_remote(cluster: Cluster, held: Contents) -> None:
    """Waits until the leaders of the tiered topics have no records on their disks, and notes the log ends."""

    def is_remote() -> bool:
        starts, held.log_ends = contents.log_offsets(cluster, "earliest-local"), contents.log_offsets(cluster, "latest")
        return all(starts[partition] == end for partition, end in held.log_ends.items() if partition[0] in TIERED)

    process.wait_until(is_remote, PATIENCE_S, "the tiered records are only in the bucket", 1)


def _await_restore_point(ottla: Path, cluster: Cluster) -> str:
    """The name of a restore point that begins after now."""
    now = time.time() * 1000

    def find() -> list[str]:
        listed = json.loads(process.run([ottla, "backup", "list", "--server-config", cluster.properties(1), "--output=json"], PATIENCE_S))
        return [it["name"] for it in listed["restorePoints"] if it["timeMs"] > now]

    return process.wait_until(find, PATIENCE_S, "a restore point is written", 1)[0]
