"""A group's offsets: committed, fetched and deleted, with and without a member."""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from random import Random

from .client import OFFSETS, Client, Message, error_codes
from .clock import DAY
from .errors import OFFSET_METADATA_TOO_LARGE
from .pair import Pair
from .servers import SHARED_PARTITIONS, SHARED_TOPIC

# One character more than `offset.metadata.max.bytes` allows.
LONG_METADATA = "m" * 4097


class Group:
    def __init__(self, pair: Pair, topic: str, random: Random) -> None:
        self.name = f"readers-of-{topic}"
        self._pair, self._topic, self._random = pair, topic, random
        # The last partition of each topic does not exist.
        self._partitions = {topic: [0, 1], SHARED_TOPIC: list(range(SHARED_PARTITIONS + 1))}
        # The id of the only member on each side, while there is one.
        self._members: dict[str, str] = {}
        self._generation = -1

    def step(self) -> None:
        weights: dict[Callable[[], None], int] = {
            lambda: self.commit("OffsetCommit", self._random.randint(2, 10), lambda _: {}): 10,
            self._delete_offsets: 3,
            self._delete: 1,
            self._leave if self._members else self._join: 2,
        }
        self._random.choices(list(weights), list(weights.values()))[0]()
        self._fetch(self._random.randint(1, 10), self._some_partitions(), self._random.random() < 0.5)

    def commit(self, api: str, version: int, producer: Callable[[Client], Message]) -> None:
        """Sends OffsetCommit, or TxnOffsetCommit with the fields that identify a producer."""
        offsets = {topic: [self._some_offset(index) for index in indexes] for topic, indexes in self._some_partitions().items()}
        generation, member = self._random.choice([(self._generation, None)] * 12 + [(self._generation + 1, None), (-1, ""), (1, "unknown")])

        def ask(client: Client) -> Message:
            request = producer(client) | {
                "groupId": self.name,
                "generationId": generation,
                "generationIdOrMemberEpoch": generation,
                "memberId": self._members.get(client.side.name, "") if member is None else member,
                "topics": [client.named(topic) | {"partitions": partitions} for topic, partitions in offsets.items()],
            }
            return self._by_partition(client, client.ask(OFFSETS, api, version, **request))

        shown = {topic: {it["partitionIndex"]: it["committedOffset"] for it in partitions} for topic, partitions in offsets.items()}
        summary = {"version": version, "generation": generation, "member": member, **producer(self._pair.apache), **shown}
        codes = set(error_codes(self._pair.change(api, summary, ask)))
        if OFFSET_METADATA_TOO_LARGE in codes and 0 not in codes:
            # Apache Kafka shows a group that is only in its memory once the coordinator has committed another write.
            self._commit_as(f"bystander-of-{self._topic}", SHARED_TOPIC)
            self._pair.change("group after oversized metadata", {}, self._describe)

    def compare(self) -> None:
        """Compares all offsets, and the group's state."""
        self._fetch(self._random.randint(2, 10), None, self._random.random() < 0.5)
        self._fetch(self._random.randint(7, 10), self._partitions, True)
        self._pair.change("DescribeGroups", {}, self._describe)

    @contextmanager
    def awaiting_topic_deletion(self) -> Iterator[None]:
        """Waits after the block until the coordinator has seen the deletion of the topic. Another group's offset shows that."""
        witness = f"witness-of-{self._topic}"

        def is_deleted(client: Client) -> bool:
            return not client.ask(OFFSETS, "OffsetFetch", 7, groupId=witness, topics=None)["topics"]

        self._commit_as(witness, self._topic)
        yield
        self._pair.both(lambda client: client.wait_until(f"the offsets of {self._topic} are deleted", is_deleted, client))

    def _commit_as(self, group: str, topic: str) -> None:
        topics = [{"name": topic, "partitions": [{"committedOffset": 1}]}]
        self._pair.change("OffsetCommit", {"group": group}, lambda it: it.ask(OFFSETS, "OffsetCommit", 8, groupId=group, topics=topics))

    def _describe(self, client: Client) -> Message:
        (group,) = client.ask(OFFSETS, "DescribeGroups", 6, groups=[self.name])["groups"]
        return {"error": group["errorCode"], "state": group["groupState"], "type": group["protocolType"], "size": len(group["members"])}

    def _fetch(self, version: int, wanted: dict[str, list[int]] | None, is_stable: bool) -> None:
        def ask(client: Client) -> Message:
            topics = wanted and [client.named(topic) | {"partitionIndexes": indexes} for topic, indexes in wanted.items()]
            group = {"groupId": self.name, "topics": topics}
            response = client.ask(OFFSETS, "OffsetFetch", version, requireStable=is_stable, groups=[group], **group)
            return self._by_partition(client, response["groups"][0] if "groups" in response else response)

        self._pair.change("OffsetFetch", {"version": version, "partitions": wanted, "stable": is_stable}, ask)

    def _delete_offsets(self) -> None:
        wanted = self._some_partitions()
        topics = [{"name": topic, "partitions": [{"partitionIndex": index} for index in indexes]} for topic, indexes in wanted.items()]

        def ask(client: Client) -> Message:
            return self._by_partition(client, client.ask(OFFSETS, "OffsetDelete", 0, groupId=self.name, topics=topics))

        self._pair.change("OffsetDelete", wanted, ask)

    def _delete(self) -> None:
        self._pair.change("DeleteGroups", {}, lambda client: client.ask(OFFSETS, "DeleteGroups", 2, groupsNames=[self.name]))

    def _join(self) -> None:
        # Version 0 of a consumer's subscription, with one topic and no user data.
        subscription = struct.pack(">hih", 0, 1, len(self._topic)) + self._topic.encode() + struct.pack(">i", -1)
        protocol = {"protocolType": "consumer", "protocols": [{"name": "range", "metadata": subscription}]}

        def ask(client: Client) -> Message:
            joined = client.ask(OFFSETS, "JoinGroup", 3, groupId=self.name, sessionTimeoutMs=DAY, rebalanceTimeoutMs=DAY, **protocol)
            member = self._members[client.side.name] = joined["memberId"]
            synced = client.ask(OFFSETS, "SyncGroup", 3, groupId=self.name, generationId=joined["generationId"], memberId=member)
            return {"errors": list(error_codes([joined, synced])), "generation": joined["generationId"]}

        self._generation = self._pair.change("JoinGroup and SyncGroup", {}, ask)["generation"]

    def _leave(self) -> None:
        def ask(client: Client) -> Message:
            return client.ask(OFFSETS, "LeaveGroup", 2, groupId=self.name, memberId=self._members.pop(client.side.name))

        self._pair.change("LeaveGroup", {}, ask)
        self._generation = -1

    def _some_partitions(self) -> dict[str, list[int]]:
        chosen = {topic: [index for index in indexes if self._random.random() < 0.5] for topic, indexes in self._partitions.items()}
        return {topic: indexes for topic, indexes in chosen.items() if indexes} or {self._topic: [0]}

    def _some_offset(self, partition: int) -> Message:
        return {
            "partitionIndex": partition,
            "committedOffset": self._random.randrange(-2, 100),
            "committedLeaderEpoch": self._random.choice([-1, 0, 7]),
            "committedMetadata": self._random.choice([None, "", "note", "Größe"] * 3 + [LONG_METADATA]),
        }

    def _by_partition(self, client: Client, response: Message) -> Message:
        """A response without its order, which means nothing, and with names for topic ids."""
        names = {client.side.topic_ids[topic]: topic for topic in self._partitions}
        result: Message = {"error": response.get("errorCode")}
        for topic in response["topics"]:
            name = topic.get("name") or names.get(topic["topicId"], "an earlier topic")
            for partition in topic["partitions"]:
                result.setdefault(f"{name}:{partition.pop('partitionIndex')}", []).append(partition)
        return result
