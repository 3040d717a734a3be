"""Checks that all kinds of installation share."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from ..process import Failure
from .machines import Shell

STARTED = "Kafka Server started"
LINES = [f"record {number}" for number in range(100)]


def expect(holds: object, what: str) -> None:
    if not holds:
        raise Failure(f"expected that {what}")


@dataclass(frozen=True)
class Client:
    shell: Shell
    # The command of a tool, with {} for its name.
    pattern: Sequence[str]
    bootstrap: str = "localhost:9092"
    options: Sequence[str] = ()

    def tool(self, name: str, *args: str, stdin: str = "") -> str:
        program = [word.replace("{}", name) for word in self.pattern]
        return self.shell.run(*program, *args, "--bootstrap-server", self.bootstrap, *self.options, stdin=stdin)

    def round_trip(self, topic: str = "events", replicas: int = 1) -> None:
        self.tool("topics", "--create", "--topic", topic, "--partitions", "3", "--replication-factor", str(replicas))
        self.tool("console-producer", "--topic", topic, stdin="".join(f"{line}\n" for line in LINES))
        self.check_records(topic)

    def check_records(self, topic: str = "events") -> None:
        """Reads the records of `round_trip` in a new group."""
        limits = ["--max-messages", str(len(LINES)), "--timeout-ms", "60000"]
        found = self.tool("console-consumer", "--topic", topic, "--from-beginning", *limits).splitlines()
        expect(sorted(found) == sorted(LINES), f"{topic} has its {len(LINES)} records, but {len(found)} came back")

    def cluster_id(self) -> str:
        return self.tool("cluster", "cluster-id").split()[-1]
