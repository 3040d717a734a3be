#!/usr/bin/env python3
"""Starts one Apache Kafka node on loopback for the benchmarks, and leaves it running. The caller ends it by its process id."""

import argparse
import os
import shlex
import subprocess
import sys
from pathlib import Path

from lab import process
from lab.apache import TOOLS, Apache, cache_folder
from lab.servers import ApacheNode


class TunedApache(Apache):
    """Apache Kafka with the JVM options in the environment, as kafka-server-start.sh reads them."""

    def server(self, properties: Path) -> list[str]:
        options = shlex.split(f"{os.environ.get('KAFKA_HEAP_OPTS', '')} {os.environ.get('KAFKA_OPTS', '')}")
        return [*self._java(*options), TOOLS["kafka-server-start"], str(properties)]


def main() -> None:
    options = parse()
    home = options.dir.resolve()
    pid_file = home / "node-1.pid"
    if options.command == "pid":
        print(pid_file.read_text())
        return
    node = ApacheNode(TunedApache(cache_folder()), home)
    if options.command == "up":
        node.start()
        pid_file.write_text(str(node.pid))
        print(node.bootstrap)
    else:
        with node.log.open("ab") as log:
            started = process.start(node.argv(), stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        pid_file.write_text(str(started.pid))


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    up = commands.add_parser("up", help="download, format and start the node; print its address once it responds")
    up.add_argument("--dir", type=Path, required=True)
    for name, purpose in (("start", "start a stopped node again, without waiting"), ("pid", "print the node's process id")):
        command = commands.add_parser(name, help=purpose)
        command.add_argument("dir", type=Path)
        command.add_argument("node", choices=["1"], help="the node id")
    return parser.parse_args()


if __name__ == "__main__":
    try:
        main()
    except (process.Failure, process.Skipped, OSError, KeyboardInterrupt) as error:
        process.end_all()
        sys.exit(f"Apache Kafka: {str(error) or 'interrupted'}")
