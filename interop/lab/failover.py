"""Three ottla nodes, each with a replica of every partition, are killed, paused, cut off and restarted under load.

Two producers and two groups, each with the Java client and with librdkafka, note what they do and are told. The checker
of the simulation judges that, with what the replicas hold in the end.
"""

import os
import re
import shutil
import signal
import sys
import time
from contextlib import contextmanager

from . import process
from .apache import HERE
from .cluster import Cluster
from .process import Failure, Skipped
from .streams import CLIENTS, Streams

TOPIC, PARTITIONS = "stream", 6
ROLLING_RESTARTS = 20
# For how long a node is paused, cut off, or has a bad disk: longer than the others wait for it.
TROUBLE_S = 15
DISK_MIB = 512


def run(apache, ottla, work, table):
    with table.row("failover", "killed, paused, cut off, full and slow disks") as shown:
        with Trial(apache, ottla, work / "trouble") as trial:
            trial.trouble()
        trial.judge(shown)
    with table.row("failover", f"{ROLLING_RESTARTS} rolling restarts") as shown:
        with Trial(apache, ottla, work / "restarts") as trial:
            for _ in range(ROLLING_RESTARTS):
                for node in trial.cluster.nodes.values():
                    node.stop()
                    node.start()
                    trial.wait_in_sync()
        if trial.refused:
            raise Failure(f"{len(trial.refused)} records were refused, the first: {trial.refused[0]}")
        trial.judge(shown)


class Trial:
    """A cluster with clients at work, and what became of it."""

    def __init__(self, apache, ottla, work):
        if ottla is None:
            raise Skipped("only for Ottla")
        self._ottla, self._work = ottla, work
        members = [("ottla", "broker,controller")] * 3
        self.cluster = Cluster(apache, ottla, work, members, replicas=3, settings=["min.insync.replicas=2"], severable=True)
        self._small, self._slow = SmallDisk(self.cluster.nodes[2]), SlowDisk(self.cluster.nodes[3], work)
        self._streams = Streams(apache, self.cluster.brokers, TOPIC, PARTITIONS, work)
        self._producers, self._groups = [], {}

    def __enter__(self):
        self._small.mount()
        self.cluster.__enter__()
        self.cluster.create(TOPIC, replicas=3)
        for client in CLIENTS:
            self._producers.append(self._streams.send(client))
            self._groups[client] = [self._streams.follow(client, number) for number in (1, 2)]
        self._settle()
        return self

    def __exit__(self, error, *_):
        try:
            if error is None:
                self._end()
        finally:
            self.cluster.__exit__(error, *_)
            self._small.unmount()

    def _end(self):
        """Ends the producers, lets the groups read everything, and stops all."""
        for notes in self._producers:
            self._streams.end(notes)
        self.acked = sum(notes.count("acknowledged") for notes in self._producers)
        self.refused = [fields for notes in self._producers for fields in notes.all("failed")]
        for name, members in self._groups.items():
            found = lambda: {value for notes in members for *_, value in notes.all("read")}
            process.wait_until(lambda: len(found()) >= self.acked, 60, f"{name} has read {self.acked} records", every_s=1)
            for notes in members:
                self._streams.end(notes)
        self.wait_in_sync()
        for node in self.cluster.nodes.values():
            node.stop()
        self._note_replicas()

    def trouble(self):
        nodes = self.cluster.nodes
        for whom in (self._leader, self.cluster.leader, self._coordinator):
            node = nodes[whom()]
            node.kill()
            self._wait_for_progress()
            node.start()
            self._settle()
        for whom in (self._leader, self.cluster.leader):
            node = nodes[whom()]
            os.kill(node.pid, signal.SIGSTOP)
            time.sleep(TROUBLE_S)
            os.kill(node.pid, signal.SIGCONT)
            self._settle()
        for whom in (self._leader, self.cluster.leader):
            id = whom()
            self.cluster.cut(id)
            time.sleep(TROUBLE_S)
            self.cluster.heal(id)
            self._settle()
        for disk in (self._small, self._slow):
            with disk.bad():
                time.sleep(TROUBLE_S)
            self._settle()

    def _settle(self):
        self.wait_in_sync()
        self._wait_for_progress()

    def wait_in_sync(self):
        """Until no partition lacks a replica."""
        broker = ",".join(self.cluster.brokers)
        argv = [self._ottla, "topics", "--bootstrap-server", broker, "--describe", "--under-replicated-partitions"]
        process.wait_until(lambda: not process.run(argv, 30).strip(), 60, "every replica is in sync")

    def _wait_for_progress(self):
        """Until both producers had another record acknowledged, and both groups have committed."""
        before = {notes: notes.count("acknowledged") for notes in self._producers}
        for notes, count in before.items():
            process.wait_until(lambda: notes.count("acknowledged") > count, 60, f"{notes.path.stem} goes on")
        for name, members in self._groups.items():
            committed = lambda: sum(notes.count("committed") for notes in members)
            until = committed()
            process.wait_until(lambda: committed() > until, 60, f"group {name} goes on")

    def _leader(self):
        """The node that leads the first partition."""
        described = self.cluster.tool("kafka-topics", "--describe", "--topic", TOPIC)
        return int(re.search(r"Partition: 0\s+Leader: (\d+)", described)[1])

    def _coordinator(self):
        """The node that coordinates the first group."""
        described = self.cluster.tool("kafka-consumer-groups", "--describe", "--state", "--group", "java")
        return int(re.search(r"\((\d+)\)", described)[1])

    def _note_replicas(self):
        """Writes down what each replica holds, and what the groups had to read."""
        with (self._work / "replicas.notes").open("w") as out:
            note = lambda *fields: print(0, *fields, sep="\t", file=out)
            for partition in range(PARTITIONS):
                for name in self._groups:
                    note("subscribe", name, partition)
                for id, node in self.cluster.nodes.items():
                    files = sorted(self._small.seen_from_here(node.data / f"{TOPIC}-{partition}").glob("*.log"))
                    argv = [self._ottla, "dump-log", "--print-data-log", "--files", ",".join(map(str, files))]
                    for line in process.run(argv, 60).splitlines():
                        if found := re.match(r"\| offset: (\d+) .* payload: (.*)", line):
                            note("held", id, partition, *found.groups())

    def judge(self, shown):
        process.run([self._ottla.with_name("ottla-sim"), "--history", *sorted(self._work.glob("*.notes"))], 120)
        shown.append(f"{self.acked} records were acknowledged, are on every replica, and were read by both groups")


class SmallDisk:
    """A file system in memory for the data of a node, which can be full. It is mounted where only that node sees it."""

    def __init__(self, node):
        self._node, self._holder = node, None

    def mount(self):
        if sys.platform != "linux" or shutil.which("nsenter") is None:
            raise Skipped("a small disk needs unshare and nsenter")
        data = self._node.data
        formatted = data.with_name("formatted")
        data.rename(formatted)
        data.mkdir()
        script = f'mount -t tmpfs -o size={DISK_MIB}m tmpfs "$1" && cp -a "$2/." "$1" && echo mounted && exec sleep infinity'
        argv = ["unshare", "--user", "--map-root-user", "--mount", "sh", "-c", script, "sh", data, formatted]
        self._holder = process.start(argv, stdin=process.subprocess.DEVNULL, stdout=process.subprocess.PIPE)
        if self._holder.stdout.readline() != b"mounted\n":
            raise Skipped("this system does not let its users mount a small disk")
        inside = ["nsenter", "--target", str(self._holder.pid), "--user", "--mount", "--preserve-credentials"]
        self._node.run_through(inside)

    def unmount(self):
        if self._holder is not None:
            process.end(self._holder)

    def seen_from_here(self, path):
        """Where a file that the node has is found from outside."""
        if path.is_relative_to(self._node.data):
            return type(path)(f"/proc/{self._holder.pid}/root{path}")
        return path

    @contextmanager
    def bad(self):
        filler = self.seen_from_here(self._node.data / "filler")
        with filler.open("wb", buffering=0) as out:
            try:
                while out.write(bytes(1 << 16)):
                    pass
            except OSError:
                # It is full.
                pass
        try:
            yield
        finally:
            filler.unlink()


class SlowDisk:
    """The disk of a node whose syncs can take a second longer."""

    def __init__(self, node, work):
        if shutil.which("cc") is None:
            raise Skipped("a slow disk needs a C compiler")
        self._sign, library = work / "disk-is-slow", work / "slow_disk.so"
        process.run(["cc", "-std=c23", "-shared", "-fPIC", "-o", library, HERE / "lab" / "slow_disk.c"], 60)
        # The journal's writes are durable by themselves: nothing could slow them down.
        node.configure("ottla.journal.bytes=0")
        node.run_through(["env", f"LD_PRELOAD={library}", f"SLOW_DISK={self._sign}"])

    @contextmanager
    def bad(self):
        self._sign.touch()
        try:
            yield
        finally:
            self._sign.unlink()
