"""The scenarios backup-drills and backup-upgrade: disasters under an exactly-once Streams counter.

The bucket's policy and lifecycle rules come from object-stores.md, and the commands of each repair from backup.md.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import time
from collections import Counter, defaultdict
from contextlib import closing
from pathlib import Path

from .. import process, releases
from ..apache import HERE, Apache
from ..default_cluster import IDS, PATIENCE_S, Cluster, Place
from ..process import Failure, Skipped
from ..table import Table
from ..upgrade import RELEASE
from .stores import BUCKET, PREFIX, Minio

GUIDE = HERE.parent / "docs" / "operate" / "backup.md"
STORES = HERE.parent / "docs" / "reference" / "object-stores.md"
# The names in the guide. The input is tiered, the output is plain, and the changelog is compacted.
INPUT, OUTPUT, GROUP = "orders", "counts", "counter"
SETTINGS = ["ottla.backup.enable=true", "ottla.backup.all.topics=true", "ottla.tiering.max.upload.delay.ms=10000",
            "auto.create.topics.enable=false", "log.retention.check.interval.ms=1000", "log.initial.task.delay.ms=0",
            "remote.log.manager.task.interval.ms=1000", "offsets.topic.num.partitions=6", "transaction.state.log.num.partitions=6",
            "rlmm.config.remote.log.metadata.topic.num.partitions=3"]
# On a busy machine, the last restore point before --until can be more than an interval old, which the plan reports.
LATE_ROUND = "MISSING: Changes between"
# The release that begins the backup of each scenario, unless it is the binary under test.
SCENARIOS = {"backup-drills": None, "backup-upgrade": RELEASE}


def run(name: str, apache: Apache, ottla: Path | None, work: Path, table: Table) -> None:
    with table.row(name, "cluster") as shown:
        if ottla is None:
            raise Skipped("it needs --ottla")
        first = releases.binary(apache.cache, release) if (release := SCENARIOS[name]) else ottla
        store = Minio(apache.cache, work / "store")
        try:
            store.start()
            store.restrict(*(it.replace("my-bucket", BUCKET).replace("my-cluster/", PREFIX) for it in _blocks(STORES, "An S3 bucket", "json")))
            with closing(Drills(apache, first, ottla, work, [*SETTINGS, *store.settings()])) as drills:
                drills.begin()
                disasters = [drills.upgrade] if release else [drills.deleted_topic, drills.bad_deploy, drills.short_retention]
                for disaster in (*disasters, drills.lost_disks):
                    with table.row(name, disaster.__name__.replace("_", " ")) as found:
                        drills.load()
                        found.append(drills.check(disaster()))
        finally:
            store.kill()
        if denied := [it.name for it in work.glob("*.log") if re.search("Access ?Denied", it.read_text())]:
            raise Failure(f"the policy has denied a request; see {denied[0]}")
        shown.append("three nodes with MinIO, under the guide's policy")


def _blocks(page: Path, heading: str, language: str) -> list[str]:
    """The code blocks under a heading of a page."""
    section = page.read_text().partition(f"### {heading}\n")[2].partition("\n##")[0]
    if not (blocks := re.findall(f"```{language}\n(.*?)```", section, re.DOTALL)):
        raise Failure(f"{page.name} has no {language} block under {heading!r}")
    return blocks


class Drills:
    """Each disaster returns the input values that must have survived it."""

    def __init__(self, apache: Apache, first: Path, ottla: Path, work: Path, settings: list[str]) -> None:
        """The nodes start with the binary `first`. The tools are those of `ottla`."""
        self._apache, self._ottla, self._work = apache, ottla, work
        places = {id: Place(_free_address(), _free_address(), "", work / f"data-{id}") for id in IDS}
        self._cluster = Cluster(apache, first, work, places, settings)
        shutil.copy(work / "node-1.properties", work / "server.properties")
        self._clients: dict[str, subprocess.Popen[bytes]] = {}
        # The input values at the last check.
        self._checked: set[str] = set()

    def begin(self) -> None:
        self._cluster.create()
        self._cluster.create_topic(INPUT, {"remote.storage.enable": "true", "local.retention.ms": "1000"})
        self._cluster.create_topic(OUTPUT, {})

    def close(self) -> None:
        self._kill_clients()
        self._cluster.close()

    def load(self) -> None:
        """Starts the producer and the counter, and waits until both are busy."""
        self._kill_clients()
        before = self._offsets(OUTPUT, "latest")
        self._start("count", INPUT, OUTPUT)
        self._start("feed", INPUT, str(before))
        process.wait_until(lambda: self._offsets(OUTPUT, "latest") > before + 1000, PATIENCE_S, "the counter writes", 1)

    def deleted_topic(self) -> set[str]:
        self._tool("topics", "--delete", "--topic", INPUT)
        self._stop_applications()
        self._follow("A deleted topic")
        return self._acknowledged()

    def short_retention(self) -> set[str]:
        saved = self._await_backup()
        before, end = int(time.time() * 1000), self._offsets(INPUT, "latest")
        self._tool("configs", "--alter", "--topic", INPUT, "--add-config", "retention.ms=1000,local.retention.ms=1000")
        process.wait_until(lambda: self._offsets(INPUT, "earliest") >= end, PATIENCE_S, "retention deletes the input", 1)
        self._await_backup()
        self._stop_applications()
        self._restore_copy(before, saved)
        self._follow("An application that must go back", LATE_ROUND, TIME=str(before))
        return saved

    def bad_deploy(self) -> set[str]:
        """The application goes back to a time before the deploy. The input since the fix must be in the export."""
        saved = self._await_backup()
        deployed = int(time.time() * 1000)
        self._await_backup()
        fixed = int(time.time() * 1000)
        earlier = self._await_backup()
        self._stop_applications()
        self._follow("Good records since a bad deploy", FIXED=str(fixed))
        exported = {json.loads(line)["value"] for line in (self._work / "good.jsonl").read_text().splitlines()}
        # One record may have been under way at the time of the fix.
        if not exported or len(self._acknowledged() - earlier - exported) > 1:
            raise Failure(f"the export has {len(exported)} of {len(self._acknowledged() - earlier)} records")
        self._follow("An application that must go back", LATE_ROUND, TIME=str(deployed))
        if later := exported & {value for _, value in self._read(INPUT)}:
            raise Failure(f"the restored input has {len(later)} records from after the deploy")
        return saved

    def upgrade(self) -> set[str]:
        """This version continues the backup of the release, and restores a point that the release has written."""
        saved = self._await_backup()
        before = int(time.time() * 1000)
        self._await_backup()
        self._stop_applications()
        self._cluster.switch_to(self._ottla)
        self._await_backup()
        self._tool("backup", "verify", "--server-config", str(self._work / "server.properties"))
        self._restore_copy(before, saved)
        return self._acknowledged()

    def lost_disks(self) -> set[str]:
        saved = self._await_backup()
        self._cluster.close()
        self._kill_clients()
        for id, place in self._cluster.places.items():
            shutil.rmtree(place.data)
            shutil.rmtree(self._cluster.metadata_directory(id))
        self._cluster.create()
        # The producer ran until the end, so segments may be newer than the last backup. The restore must report no other loss.
        self._follow("A lost cluster", "after this backup")
        return saved

    def check(self, saved: set[str]) -> str:
        """Runs the applications again. The counts of each key must then be 1, 2, 3 and so on, up to its number of input records."""
        self.load()
        process.end(self._clients.pop("feed"), signal.SIGKILL)
        records = self._read(INPUT)
        values = {value for _, value in records}
        if (lost := (saved | self._acknowledged()) - values) or len(values) != len(records):
            raise Failure(f"the input lacks {len(lost)} records, and repeats {len(records) - len(values)}")
        process.wait_until(lambda: len(self._read(OUTPUT)) >= len(records), PATIENCE_S, f"there are {len(records)} counts", 1)
        counts: dict[str, list[int]] = defaultdict(list)
        for key, count in self._read(OUTPUT):
            counts[key].append(int(count))
        for key, total in Counter(key for key, _ in records).items():
            if counts[key] != list(range(1, total + 1)):
                raise Failure(f"{key} has {total} input records, but {len(counts[key])} counts that end with {counts[key][-3:]}")
        self._follow("After a restore")
        self._checked = values
        return f"the counts agree with {len(records)} input records, which include all {len(saved)} that had to survive"

    def _restore_copy(self, before: int, saved: set[str]) -> None:
        self._follow("Lost or wrong records", LATE_ROUND, TIME=str(before))
        if lost := saved - {value for _, value in self._read(f"{INPUT}-copy")}:
            raise Failure(f"the copy lacks {len(lost)} records")

    def _follow(self, heading: str, allowed_loss: str = "", **variables: str) -> None:
        """Runs the first block of commands under a heading of the guide. Each must exit with 0, or with 3 for `allowed_loss`."""
        block = _blocks(GUIDE, heading, "sh")[0]
        script = f'ottla() {{ echo "\\$ ottla $*" >> guide.log; "$OTTLA" "$@" || {{ code=$?; [ $code = "${{ALLOWED_EXIT:-}}" ] || return $code; }}; }}\n{block}'
        environment = os.environ | variables | {"B": self._cluster.bootstrap, "OTTLA": str(self._ottla), "ALLOWED_EXIT": "3" if allowed_loss else ""}
        with (self._work / "guide.log").open("ab") as log:
            start = log.tell()
            process.run(["bash", "-ec", script], PATIENCE_S, stdout=log, env=environment, cwd=self._work)
        for line in (self._work / "guide.log").read_bytes()[start:].decode().splitlines():
            if re.search("(MISSING|DAMAGED|BLOCKED):", line) and not (allowed_loss and allowed_loss in line):
                raise Failure(f"the restore reports a loss: {line}")

    def _await_backup(self) -> set[str]:
        """Waits for an unmarked backup that begins after now, and returns the values that it must have."""
        saved, now = self._acknowledged(), time.time() * 1000

        def is_written() -> bool:
            listed = json.loads(self._tool("backup", "list", "--server-config", str(self._work / "server.properties"), "--output", "json"))
            return any(it["timeMs"] > now and not it["marks"] for it in listed["restorePoints"])

        process.wait_until(is_written, PATIENCE_S, "a backup is written", 1)
        return saved

    def _acknowledged(self) -> set[str]:
        lines = (self._work / "feed.notes").read_text().split("\n")[:-1]
        return self._checked | {line.rpartition("\t")[2] for line in lines}

    def _start(self, command: str, *arguments: str) -> None:
        argv = self._apache.program(command, self._cluster.bootstrap, *arguments, options=[f"-Djava.io.tmpdir={self._work}"])
        with (self._work / f"{command}.notes").open("wb") as out, (self._work / f"{command}.err").open("ab") as err:
            self._clients[command] = process.start(argv, stdin=subprocess.DEVNULL, stdout=out, stderr=err)

    def _kill_clients(self) -> None:
        while self._clients:
            process.end(self._clients.popitem()[1], signal.SIGKILL)

    def _stop_applications(self) -> None:
        self._kill_clients()
        state = ("kafka-consumer-groups.sh", "--describe", "--state", "--group", GROUP)
        process.wait_until(lambda: "Empty" in self._tool(*state), PATIENCE_S, "the group has no members", 1)

    def _tool(self, *arguments: str) -> str:
        return process.run([self._ottla, *arguments, "--bootstrap-server", self._cluster.bootstrap], PATIENCE_S)

    def _offsets(self, topic: str, which: str) -> int:
        """The sum over all partitions."""
        return sum(int(line.rpartition(":")[2]) for line in self._tool("kafka-get-offsets.sh", "--topic", topic, "--time", which).splitlines())

    def _read(self, topic: str) -> list[list[str]]:
        """The key and value of each committed record."""
        options = ["--from-beginning", "--isolation-level", "read_committed", "--timeout-ms", "10000", "--formatter-property", "print.key=true"]
        return [line.split("\t") for line in self._tool("console-consumer", "--topic", topic, *options).splitlines()]


def _free_address() -> str:
    return f"127.0.0.1:{process.free_port()}"
