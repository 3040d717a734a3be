"""The generated settings and records of one topic."""

from __future__ import annotations

from random import Random

from . import clock
from .admin import Settings
from .batches import Record
from .clock import DAY, HOUR, START

# What begins a topic's segments, and its first cleanup policy. Each seed has one topic of each entry at a time.
KINDS = [
    ("size", "delete"),
    ("size", "compact"),
    ("size", "compact"),
    ("size", "compact,delete"),
    ("size", ""),
    ("time", "delete"),
    ("time", "compact"),
    ("time", "compact"),
    ("time", "compact,delete"),
    ("idle", "compact"),
]
PRODUCER_EXPIRATION_MS = 20 * DAY
# The records of an idle topic are older than `segment.ms` and `producer.id.expiration.ms`.
FIRST_TIMESTAMP = {"size": START - 12 * DAY, "time": START + 3 * DAY, "idle": START - 40 * DAY}
SEGMENT_MS = {"size": 30 * DAY, "time": 4 * HOUR, "idle": 7 * DAY}
SEGMENT_BYTES = (400, 700, 1500)
# Compaction and retention run only between the writes, so that they find the same logs on both servers.
NO_CLEANUP: Settings = {"min.cleanable.dirty.ratio": 1, "retention.ms": -1, "retention.bytes": -1}


class Topic:
    def __init__(self, name: str, kind: int, random: Random, nodes: int) -> None:
        self.name, self._random = name, random
        self.rolls_by, policy = KINDS[kind]
        # The two compressors give different sizes. Sizes decide what a follower fetches at once, and so where its segments begin.
        self.may_compress = self.rolls_by == "time" and nodes == 1
        self.replicas = random.sample(range(1, nodes + 1), nodes)
        self.time = FIRST_TIMESTAMP[self.rolls_by]
        self.timestamps = [self.time]
        self._keys = random.choice([3, 8, 30])
        self._has_odd_timestamps = random.random() < 0.3
        self.settings = {
            **NO_CLEANUP,
            "cleanup.policy": policy,
            "segment.ms": SEGMENT_MS[self.rolls_by],
            "delete.retention.ms": random.choice([0, 0, DAY]),
            "index.interval.bytes": random.choice([1, 150, 4096]),
            "segment.index.bytes": 4096,
        }
        if self.rolls_by == "size":
            self.settings["internal.segment.bytes"] = random.choice(SEGMENT_BYTES)
            # Apache Kafka's followers stop for good when an index gets full in the middle of a response.
            self.settings["segment.index.bytes"] = random.choice([96 if nodes == 1 else 4096, 4096, 4096, 4096])

    def records(self, may_lack_timestamp: bool = False) -> list[Record]:
        """The records of the next batch. Some have no key, which a compacted topic refuses."""
        random, records = self._random, []
        for index in range(random.choice([1, 1, 2, 3, 5])):
            self.time += random.choice([0, 1, 1000, HOUR, HOUR])
            timestamps = [self.time] * 6 + [self.time - 2 * HOUR]
            if self._has_odd_timestamps:
                timestamps += [self.time + 9 * HOUR, -1 if may_lack_timestamp or index else self.time]
            key = None if random.random() < 0.015 else b"k%d" % random.randrange(self._keys)
            value = None if random.random() < 0.2 else b"v" * random.choice([0, 5, 40])
            records.append(Record(random.choice(timestamps), key, value))
        self.timestamps += [record.timestamp for record in records if record.timestamp >= 0]
        return records

    def change_settings(self) -> Settings:
        choices: dict[str, list[object]] = {
            "cleanup.policy": ["compact", "delete", "compact,delete", ""],
            "delete.retention.ms": [0, DAY],
            "min.compaction.lag.ms": [0, self._some_age()],
            "message.timestamp.before.max.ms": [clock.age_limit(self.time - HOUR), 1 << 62],
        }
        if self.may_compress:
            choices["compression.type"] = ["gzip", "uncompressed", "producer"]
        else:
            choices["max.message.bytes"] = [200, 100_000]
        if self.rolls_by == "size":
            choices |= {"message.timestamp.type": ["LogAppendTime", "CreateTime"], "internal.segment.bytes": [*SEGMENT_BYTES]}
        changes = {name: self._random.choice(values) for name, values in choices.items() if self._random.random() < 0.08}
        self.settings.update(changes)
        return changes

    def compaction(self) -> Settings:
        """The settings for one pass of the cleaner."""
        return {"min.cleanable.dirty.ratio": 0} if self._random.random() < 0.8 else {}

    def retention(self) -> Settings:
        """The settings for one retention check."""
        size = 0 if self.may_compress else self._random.choice([0, 500, 1500, 3000])
        return self._random.choice([{}, {}, {}, {"retention.ms": self._some_age()}, {"retention.bytes": size}])

    def _some_age(self) -> int:
        return clock.age_limit(self._random.choice(self.timestamps))
