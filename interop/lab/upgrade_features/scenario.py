"""Upgrades a cluster by the changelog and the rolling restart of operations.md, and restores its backups into new clusters."""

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
from . import contents, losses
from .contents import PAUSED, Contents
from .links import LINKED, Peer
from .load import ORDERS, TIERED, Client, Load, Record
from .nodes import Cluster

NAME = "upgrade-features"
# The old release deletes this topic, and the new one undeletes it. Its group has the same name.
DELETED = "returns"


def run(apache: Apache, ottla: Path, work: Path, table: Table) -> None:
    restores: list[tuple[str, Minio, list[str], Contents]] = []
    with ExitStack() as stores:
        with table.row(NAME, f"from {RELEASE}, node by node") as shown:
            old = releases.binary(apache.cache, RELEASE)
            live, copied = Minio(apache.cache, work / "bucket"), Minio(apache.cache, work / "bucket-copy")
            stores.callback(live.kill)
            stores.callback(copied.kill)
            live.start()
            cluster = Cluster(apache, old, work / "source", live)
            with cluster.created(), process.lowered_on_exit(Peer(old, work / "peer", cluster)) as peer:
                before = _fill(cluster, peer)
                deleted_records, deleted_offsets = _fill_and_delete(cluster)
                old_point = _await_restore_point(ottla, cluster)
                with live.paused():
                    shutil.copytree(live.home / "data", copied.home / "data")
                copied.start()
                restores.append(("old backup, copied bucket", copied, [], before))

                after = copy.deepcopy(before)
                losses.inflict(cluster)
                _upgrade(cluster, peer, ottla, after)
                shown.append(losses.acknowledge(cluster))
                cluster.tool("cluster-links", "--link", LINKED, "--verify")
                cluster.tool("topics", "--undelete", "--topic", DELETED, "--keep-retention", "--execute")
                after.records += deleted_records
                after.groups[DELETED] = deleted_offsets
                shown += [after.check(cluster), f"{sum(it.topic in TIERED for it in after.records)} of the records were only in the bucket"]
                shown.append(f"{sum(it.topic == LINKED for it in after.records)} came through a link, and {len(deleted_records)} were undeleted")
                new_point = _await_restore_point(ottla, cluster)
                cluster.tool("backup", "verify", "--server-config", cluster.properties(1))
                cluster.tool("tiering", "audit", "--verify-data", "--server-config", cluster.properties(1))
                cluster.await_health()
                restores.append(("old backup, live bucket", live, ["--backup", old_point], before))
                restores.append(("new backup, live bucket", live, ["--backup", new_point], after))
        for number, (name, store, options, wanted) in enumerate(restores, 1):
            with table.row(NAME, name) as shown, Cluster(apache, ottla, work / f"target-{number}", store).created() as target:
                shown.append(_restore(target, options, copy.deepcopy(wanted)))


def _fill(cluster: Cluster, peer: Peer) -> Contents:
    contents.create_users(cluster)
    contents.create_topics_and_rules(cluster)
    peer.link()
    held = Contents()
    ids = [held.register(cluster, id) for id in IDS]
    with closing(Load(cluster, "before", ids[0])) as load, closing(peer.writer("before")) as linked:
        load.await_progress()
        peer.await_copy(linked)
        contents.compact(cluster, load.updater)
        held.add_load(cluster, load)
        peer.finish(linked, held)
    cluster.tool("kafka-consumer-groups.sh", "--reset-offsets", "--group", PAUSED, "--topic", ORDERS, "--to-offset=7", "--execute")
    held.groups[PAUSED], held.rules = contents.group_offsets(cluster, PAUSED), contents.rules(cluster)
    _await_only_remote(cluster, held)
    return held


def _fill_and_delete(cluster: Cluster) -> tuple[list[Record], list[str]]:
    """Returns the records and the group offsets that DELETED had."""
    cluster.tool("topics", "--create", "--topic", DELETED, f"--partitions={contents.PARTITIONS}", "--replication-factor=3")
    with closing(Client(cluster, DELETED, "write", "0", DELETED)) as writer:
        writer.await_progress()
        records = writer.finish()
    cluster.tool("kafka-consumer-groups.sh", "--reset-offsets", "--group", DELETED, "--topic", DELETED, "--to-offset=7", "--execute")
    offsets = contents.group_offsets(cluster, DELETED)
    cluster.tool("topics", "--delete", "--topic", DELETED)
    return records, offsets


def _upgrade(cluster: Cluster, peer: Peer, ottla: Path, held: Contents) -> None:
    """Replaces the nodes under load. Every mix of releases must continue the link, compact, serve schemas, enforce the ACLs and report the loss."""
    cluster.install(ottla)
    with closing(Load(cluster, "during", min(held.schemas))) as load, closing(peer.writer("during")) as linked:
        load.await_progress()
        for id in IDS:
            cluster.tool("check", cluster.properties(id))
        leader = json.loads(cluster.attempt("health", "--output=json").stdout)["voters"]["leader"]
        for id in sorted(IDS, key=lambda id: id == leader):
            cluster.await_health("--can-stop", str(id))
            cluster.stop(id)
            load.await_progress()
            cluster.start(id)
            cluster.await_listener(id)
            cluster.await_health("--in-sync", str(id))
            cluster.tool("leader-election", "--election-type=preferred", "--all-topic-partitions")
            load.await_progress()
            peer.await_copy(linked)
            contents.compact(cluster, load.updater)
            for node in IDS:
                held.register(cluster, node)
            held.check_schemas(cluster)
            contents.check_refusals(cluster)
            losses.await_report(cluster)
        held.add_load(cluster, load)
        peer.finish(linked, held)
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
    """The name of an unmarked restore point that begins after now."""
    now = time.time() * 1000

    def find() -> list[str]:
        listed = json.loads(process.run([ottla, "backup", "list", "--server-config", cluster.properties(1), "--output=json"], PATIENCE_S))
        return [it["name"] for it in listed["restorePoints"] if it["timeMs"] > now and not it["marks"]]

    return process.wait_until(find, PATIENCE_S, "a restore point is written", 1)[0]
