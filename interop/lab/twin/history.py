"""One topic with its producers and its group. Its requests depend on its name, and not on other histories."""

from __future__ import annotations

from collections.abc import Callable
from random import Random

from . import admin, logs, producers, reads
from .client import LATEST, TIMEOUT_MS, Client, Message, Side
from .groups import Group
from .pair import Diverged, Pair
from .producers import IdempotentProducer
from .report import Report
from .topic import Topic
from .transactions import TransactionalProducer

# No server assigns these ids during a run.
PRODUCER_IDS = (10**9, 10**9 + 1)


class History:
    def __init__(self, name: str, kind: int, ottla: Side, apache: Side, report: Report) -> None:
        random = self._random = Random(name)
        pair = self.pair = Pair(name, ottla, apache, report)
        topic = self.topic = Topic(name, kind, random, len(ottla.nodes))
        self.has_ended = False
        self._group = Group(pair, name, random)
        self._idempotent = [IdempotentProducer(pair, topic, random, producer_id) for producer_id in PRODUCER_IDS]
        ids = [f"{name}-{letter}" for letter in random.choice(["", "ab", "ab"])]
        self._transactional = [TransactionalProducer(pair, topic, random, self._group, it) for it in ids]

    def run(self, action: Callable[[History], None]) -> None:
        try:
            action(self)
        except Diverged:
            self.has_ended = True
        finally:
            self.pair.pause()

    def create(self) -> None:
        self.pair.note(f"create on {self.topic.replicas} with {self.topic.settings}")
        self.pair.both(lambda client: admin.create(client, self.topic.name, self.topic.replicas, self.topic.settings))

    def write(self, steps: int) -> None:
        random = self._random
        weights: dict[Callable[[], None], float] = {
            lambda: producers.send_plain(self.pair, self.topic, random): 25,
            lambda: random.choice(self._idempotent).step(): 25,
            self._group.step: 20,
            self._delete_records: 3,
            self._recreate: 0.6,
        }
        if self._transactional:
            weights[lambda: random.choice(self._transactional).step()] = 45
            weights[lambda: random.choice(self._transactional).time_out()] = 0.6
        for action in random.choices(list(weights), list(weights.values()), k=steps):
            action()

    def prefer_leader(self, node: int) -> None:
        """Plans that a restarted node leads, since only a leader shows the state that it has recovered."""
        self.topic.replicas.sort(key=lambda replica: replica != node)

    def drop_replica(self) -> None:
        """Plans a new order of the replicas. Sometimes one is left out, which may be the leader."""
        self.topic.replicas = self._random.sample(self.topic.replicas, self._random.choice([2, 3]))
        self.pair.note(f"reassign to {self.topic.replicas}")

    def add_replica(self) -> None:
        """Plans the return of a dropped replica, which then copies the log and may become the leader."""
        for node in self.pair.ottla.side.nodes.keys() - self.topic.replicas:
            self.topic.replicas.insert(self._random.randrange(2), node)
            self.pair.past.has_new_replica = True
            self.pair.note(f"reassign to {self.topic.replicas}")

    def compare_logs(self, after: str) -> None:
        logs.compare(self.pair, self.topic, after)

    def compare_state(self) -> None:
        """Compares what decides about the next writes."""
        self._group.compare()
        reads.compare_producers(self.pair, self.topic.name)

    def compare_reads(self) -> None:
        self.compare_state()
        reads.compare(self.pair, self.topic, self._random)

    def _delete_records(self) -> None:
        name = self.topic.name
        end = self.pair.apache.list_offset(name, LATEST)["offset"]
        offset = self._random.choice([self._random.randrange(max(end, 1))] * 14 + [LATEST, end + 50])

        def ask(client: Client) -> Message:
            topics = [{"name": name, "partitions": [{"offset": offset}]}]
            return client.ask(name, "DeleteRecords", 2, topics=topics, timeoutMs=TIMEOUT_MS)["topics"][0]["partitions"][0]

        if self.pair.change("DeleteRecords", {"offset": offset}, ask)["lowWatermark"] == end:
            self.pair.past.was_emptied = True

    def _recreate(self) -> None:
        """Deletes the topic and creates it again. One batch in flight meets the deleted topic, and the next may overtake its retry."""
        producer = self._idempotent[0]
        first, second = producer.in_flight()
        with self._group.awaiting_topic_deletion():
            self.pair.both(lambda client: admin.delete(client, [self.topic.name]))
        self._group.compare()
        producer.send("deleted topic", first)
        self.create()
        if self._random.random() < 0.15:
            producer.send("overtaking", second)
        producer.send("next", first)
        self._group.compare()
