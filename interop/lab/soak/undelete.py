"""A topic that is deleted during the faults of a round, and undeleted after them."""

from __future__ import annotations

import json

from ..process import Failure
from .agents import JAVA, ClientError
from .context import Context
from .history import Record, Row
from .load import PREFIX
from .waiting import NotYet

PARTITIONS = 3


class DeletedTopic:
    def __init__(self, context: Context, number: int) -> None:
        """Creates the topic, with records and a group's offsets."""
        self._context, self._name = context, f"{PREFIX}undelete-{number}"
        self._written: list[Row] = []
        context.create(self._name, PARTITIONS, {})
        self._write()
        self._tool("consumer-groups", "--reset-offsets", "--group", self._name, "--topic", self._name, "--to-offset", "2", "--new-group", "--execute")

    def delete(self) -> None:
        """Deletes the topic right after a write, whose records may be only in the journals."""
        self._write()
        self._delete()

    def undelete(self) -> None:
        """Brings the topic back, checks it, and deletes it again."""
        self._tool("topics", "--undelete", "--topic", self._name, "--execute")
        self._write()
        if differing := set(self._written) ^ set(self._context.read(self._name, PARTITIONS)):
            raise Failure(f"the undeleted {self._name} differs in {len(differing)} records, such as {min(differing)}")
        described = self._tool("consumer-groups", "--describe", "--group", self._name)
        offsets = [line.split()[3] for line in described.splitlines() if line.startswith(self._name)]
        if offsets != ["2"] * PARTITIONS:
            raise Failure(f"the group of the undeleted {self._name} has the offsets {offsets}")
        self._delete()

    def _write(self) -> None:
        records = [Record(index % PARTITIONS, None, str(len(self._written) + index)) for index in range(10 * PARTITIONS)]
        producer = self._context.client(JAVA, "producer", {})
        offsets = producer.call("send", topic=self._name, records=records)
        producer.close()
        self._written += [Row(it.partition, offset, it.key, it.value) for it, offset in zip(records, offsets)]

    def _delete(self) -> None:
        def attempt() -> None:
            try:
                self._context.admin.call("delete", topic=self._name)
            except ClientError as error:
                if "UnknownTopicOrPartitionException" not in str(error):
                    raise

        self._context.timeline.eventually(f"the deletion of {self._name}", attempt)

    def _tool(self, *args: str) -> str:
        return self._context.timeline.eventually(" ".join(args), lambda: self._context.cluster.tool(*args))


def purge_all(context: Context) -> None:
    """Erases the deleted topics, so that the check for growth finds every copy that stays."""

    def attempt() -> None:
        topics = json.loads(context.cluster.tool("topics", "--list-deleted", "--output", "json"))["topics"]
        for topic in topics:
            context.cluster.tool("topics", "--purge", "--topic", f"{topic['name']}:{topic['id']}")
        if topics:
            raise NotYet(f"{len(topics)} deleted topics were still listed")

    context.timeline.eventually("the purge of deleted topics", attempt)
