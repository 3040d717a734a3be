"""A node of either server, administered with Ottla's tools."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from .. import process, servers
from ..apache import Apache, cache_folder
from ..client_parity import wire
from ..process import Failure
from ..soak.batches import RECORDS_AT, Batch, read

# Keys have underscores in place of dots, so that they can be keyword arguments.
Settings = dict[str, Any]


def properties(settings: Settings) -> list[str]:
    return [f"{key if '.' in key else key.replace('_', '.')}={value}" for key, value in settings.items()]


def eventually[T](what: str, condition: Callable[[], T], timeout_s: float = 90) -> T:
    """Waits for a true result, through errors of a node that is not ready and of files that are being replaced."""
    errors = []

    def attempt() -> T | None:
        try:
            return condition()
        except (Failure, wire.Unavailable, FileNotFoundError) as error:
            errors.append(error)
            return None

    try:
        return process.wait_until(attempt, timeout_s, what, every_s=0.3)
    except Failure as failure:
        raise Failure(f"{failure}; last error: {errors[-1] if errors else 'none'}") from None


class Broker:
    """Methods that take a topic refer to its partition 0."""

    def __init__(self, tools: Path, server: Path | None, home: Path, settings: Settings) -> None:
        """`server` is an Ottla binary, or None for Apache Kafka. An existing home keeps its data, ports and other settings."""
        self.tools, self.is_running = tools, False
        self.node = servers.OttlaNode(server, home) if server else servers.ApacheNode(Apache(cache_folder()), home)
        self.node.environment = {"NO_PROXY": "127.0.0.1"} if server else {"JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}
        lines = {line.split("=")[0]: line for line in [*self.node.properties.read_text().splitlines(), *properties(settings)]}
        self.node.properties.write_text("".join(f"{line}\n" for line in lines.values()))
        self.address: str = self.node.bootstrap

    def start(self) -> Broker:
        self.is_running = True
        self.node.start(timeout_s=240)
        return self

    def stop(self) -> None:
        self.is_running = False
        self.node.stop()

    def kill(self) -> None:
        if self.is_running:
            self.is_running = False
            self.node.kill()

    def await_coordinator(self) -> None:
        """Has the internal topics created, which would otherwise be a part of the first situation."""
        eventually("there are coordinators", lambda: min(wire.coordinators(self.address, "any")) > 0)
        eventually("the groups are loaded", lambda: self.tool("consumer-groups", "--list") is not None)

    def tool(self, name: str, *arguments: object, codes: Sequence[int] = (0,)) -> str:
        return process.run([self.tools, name, "--bootstrap-server", self.address, *arguments], 120, codes=codes)

    def create(self, topic: str, layout: Sequence[Sequence[int]] = ((1,),), /, **settings: Any) -> None:
        assignment = ",".join(":".join(map(str, replicas)) for replicas in layout)
        options = [word for line in properties(settings) for word in ("--config", line)]
        self.tool("topics", "--create", "--if-not-exists", "--topic", topic, "--replica-assignment", assignment, *options)
        eventually(f"{topic} has leaders", lambda: sum(state.leader > 0 for state in wire.describe(self.address, topic)) == len(layout))

    def configure(self, topic: str, **settings: Any) -> None:
        self.tool("configs", "--alter", "--topic", topic, "--add-config", ",".join(properties(settings)))

    def offset(self, topic: str, which: str = "latest") -> int:
        """-1 if there is none."""
        found = re.search(r":0:(\d+)", self.tool("get-offsets", "--topic", topic, "--time", which))
        return int(found[1]) if found else -1

    def delete_records(self, topic: str, offset: int) -> None:
        plan = self.node.home / "delete-records.json"
        plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": topic, "partition": 0, "offset": offset}]}))
        if "low_watermark" not in (output := self.tool("delete-records", "--offset-json-file", plan)):
            raise Failure(f"the records of {topic} were not deleted: {output}")

    def await_upload(self, topic: str) -> None:
        end = self.offset(topic)
        eventually(f"{topic} is uploaded", lambda: self.offset(topic, "latest-tiered") + 1 >= end)

    def scan_report(self) -> dict[str, Any]:
        """What `ottla health` says about the background scan of a single node."""
        return eventually("the node reports on its scan", lambda: json.loads(self.tool("health", "--output", "json", codes=range(6))).get("scrub"))[0]

    def segments(self, topic: str) -> list[Path]:
        return sorted((self.node.data / f"{topic}-0").glob("*.log"))

    def batches(self, topic: str) -> list[Batch]:
        """The batches in the files, since a Fetch may skip some."""
        return read(self.node.data / f"{topic}-0", range(1 << 62))

    def empty_batches(self, topic: str) -> list[Batch]:
        return [batch for batch in self.batches(topic) if len(batch.data) == RECORDS_AT]

    def stored_offsets(self, topic: str) -> set[int]:
        """The offsets of the records in the files. Needs uncompressed batches."""
        offsets = set()
        for batch in self.batches(topic):
            records = wire.Reader(batch.data[RECORDS_AT:])
            while records.left():
                record = wire.Reader(records.take(records.varint()))
                _attributes, _timestamp, delta = record.take(1), record.varint(), record.varint()
                offsets.add(batch.base_offset + delta)
        return offsets
