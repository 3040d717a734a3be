#!/usr/bin/env python3
"""Checks crates/broker/examples/server.rs, built with --no-default-features.

confluent-kafka produces and consumes in a group, across a restart. Both signals must stop the server cleanly, and it must refuse
settings that need a Cargo feature.
"""

from __future__ import annotations

import argparse
import shutil
import signal
import subprocess
import sys
import tempfile
from itertools import cycle
from pathlib import Path

from lab import clients, process
from lab.apache import Apache, cache_folder
from lab.process import Failure
from lab.table import Table

RECORDS = 1000
TIMEOUT_S = 120


class Server:
    """A single node on loopback ports. Its stops alternate between SIGTERM and SIGINT."""

    def __init__(self, executable: Path, home: Path, more_settings: str = "") -> None:
        home.mkdir()
        self.bootstrap, controller = (f"127.0.0.1:{process.free_port()}" for _ in range(2))
        self.data, self.log, properties = home / "data", home / "server.log", home / "server.properties"
        properties.write_text(f"""\
process.roles=broker,controller
node.id=1
controller.listener.names=CONTROLLER
controller.quorum.voters=1@{controller}
listeners=PLAINTEXT://{self.bootstrap},CONTROLLER://{controller}
log.dirs={home / "overridden"}
offsets.topic.replication.factor=1
group.initial.rebalance.delay.ms=0
{more_settings}
""")
        self.argv = [executable, properties, "--override", f"log.dirs={self.data}"]
        self.signals = cycle((signal.SIGTERM, signal.SIGINT))

    def launch(self) -> int | None:
        """Waits until the server listens or ends. Returns its exit code if it has ended."""
        with self.log.open("w") as log:
            self.child = process.start(self.argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        process.wait_until(lambda: self.child.poll() is not None or "Listening on" in self.log.read_text(), TIMEOUT_S, "the start")
        return self.child.poll()

    def start(self) -> None:
        if self.launch() is not None:
            raise self.failure("did not start")

    def stop(self) -> None:
        how = next(self.signals)
        process.end(self.child, how, TIMEOUT_S)
        if self.child.returncode != 0 or not (self.data / ".kafka_cleanshutdown").exists():
            raise self.failure(f"did not stop cleanly at {how.name}")

    def failure(self, what: str) -> Failure:
        return Failure(f"{what} (exit code {self.child.poll()}){process.last_lines(self.log.read_text())}")


def check(executable: Path, work: Path, table: Table) -> None:
    cache = cache_folder()
    chosen = [client for client in clients.all_clients(Apache(cache), cache) if client.name == "confluent-kafka"]
    clients.round_trips(chosen, Server(executable, work / "server"), work, RECORDS, table)
    for feature, setting in {
        "console": "ottla.admin.listener=127.0.0.1:0",
        "tiering": "remote.log.storage.system.enable=true",
        "tls": "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL",
    }.items():
        with table.row("refusal", feature):
            server = Server(executable, work / feature, setting)
            if server.launch() != 1 or f"the Cargo feature `{feature}`" not in server.log.read_text():
                raise server.failure(f"{setting} was not refused for its missing feature")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("executable", type=Path, help="the built example, such as target/debug/examples/server")
    executable = parser.parse_args().executable.resolve()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    work, table = Path(tempfile.mkdtemp(prefix="ottla-lean-")), Table()
    try:
        check(executable, work, table)
    finally:
        process.end_all()
    if not table.show():
        print(f"interop: everything is in {work}")
        return 1
    shutil.rmtree(work)
    return 0


if __name__ == "__main__":
    sys.exit(main())
