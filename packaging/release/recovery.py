#!/usr/bin/env python3
"""Produces to a node, kills it, and checks that it recovers every record.

The clients use TLS, SCRAM and all codecs, which have C or assembly code for each processor.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
RECORDS_PER_CODEC = 200
# The limit of each step, which allows for an unoptimized binary in an emulator.
SECONDS = 300


class Failure(Exception):
    """The binary has not passed."""


class Trial:
    """One topic in one data directory, and the records that it must have."""

    def __init__(self, command: list[str], work: Path) -> None:
        self.command = command
        self.work = work
        self.records: list[str] = []
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith(("KAFKA_", "OTTLA_"))}
        # A killed node leaves its temporary files.
        self.environment.update(OTTLA_PROFILE="", TMPDIR=str(work))

    @contextmanager
    def node(self) -> Iterator[list[str]]:
        """Starts the node, yields the options of its clients, and ends it with SIGKILL."""
        arguments = ["test-broker", "--secure", "--dir", str(self.work / "data"), "--topic", "events:1", "--timeout", str(SECONDS)]
        with subprocess.Popen([*self.command, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=self.environment) as process:
            try:
                line = process.stdout and process.stdout.readline()
                if not line:
                    raise Failure(f"the node has not started: exit status {process.wait(SECONDS)}")
                ready = json.loads(line)
                try:
                    yield ["--bootstrap-server", ready["bootstrap_servers"], "--command-config", ready["client_properties_file"]]
                except (Failure, subprocess.TimeoutExpired):
                    sys.stderr.write(Path(ready["log_file"]).read_text())
                    raise
            finally:
                process.kill()

    def tool(self, *arguments: str, text: str = "") -> str:
        done = subprocess.run([*self.command, *arguments, "--topic", "events"], input=text, capture_output=True, text=True,
                              env=self.environment, timeout=SECONDS, check=False)
        if done.returncode != 0:
            raise Failure(f"{arguments[0]}: exit status {done.returncode}\n{done.stderr}")
        return done.stdout

    def produce(self, connection: list[str], codec: str) -> None:
        records = [f"{len(self.records) + number} {codec * (number + 1)}" for number in range(RECORDS_PER_CODEC)]
        self.tool("console-producer", *connection, "--compression-codec", codec, "--request-timeout-ms", "60000", text="\n".join(records) + "\n")
        self.records += records

    def verify(self, connection: list[str]) -> None:
        count = len(self.records)
        end = self.tool("get-offsets", *connection).strip()
        if end != f"events:0:{count}":
            raise Failure(f"{count} records were produced, but the log ends at {end}")
        read = self.tool("console-consumer", *connection, "--from-beginning", "--max-messages", str(count))
        if read.splitlines() != self.records:
            raise Failure("the consumed records differ from the produced ones")

    def run(self) -> None:
        with self.node() as connection:
            for codec in CODECS:
                self.produce(connection, codec)
        with self.node() as connection:
            self.produce(connection, "none")
            self.verify(connection)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="OTTLA_RUNNER can name a command that runs the binary, such as an emulator.")
    parser.add_argument("binary")
    binary = parser.parse_args().binary
    with tempfile.TemporaryDirectory() as work:
        try:
            Trial([*os.environ.get("OTTLA_RUNNER", "").split(), binary], Path(work)).run()
        except (Failure, OSError, subprocess.TimeoutExpired) as error:
            sys.exit(f"{binary} has failed the recovery test: {error}")
    print(f"{binary} has recovered all records after SIGKILL")


if __name__ == "__main__":
    main()
