"""The faults, and their seeded schedule.

The seed selects the faults, their nodes and their delays. The timing of the processes still varies between runs.
"""

from __future__ import annotations

import itertools
import os
import random
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from ..process import Failure
from . import batches, machine
from .context import Context, Partition
from .load import PREFIX, Load
from .nodes import IDS, VOTERS
from .undelete import DeletedTopic
from .verdicts import STALL_S, Verdicts

# A leak shows only in a process that lives long. So one node is not restarted in the later rounds of each cycle.
CYCLE_ROUNDS, SPARED_FROM = 50, 20
BROKER_SETTINGS = {
    "num.replica.fetchers": (1, 2),
    "log.cleaner.threads": (1, 2),
    "log.cleaner.backoff.ms": (1000, 3000),
    "log.index.interval.bytes": (256, 4096),
    "log.flush.interval.messages": (20, 1 << 62),
    "log.message.timestamp.type": ("CreateTime", "LogAppendTime"),
    "follower.fetch.last.tiered.offset.enable": ("true", "false"),
    "ottla.tiering.max.upload.delay.ms": (20000, 30000),
    "ottla.balance.throttle.bytes.per.second": (100_000, 50 << 20),
}


class Planned(NamedTuple):
    fault: str
    node: int

    def __str__(self) -> str:
        return self.fault if self.fault in ("blackout", "settings", "outage", "transaction-log", "undelete") else f"{self.fault} {self.node}"


class Round:
    """Two overlapping faults. Their end restores power, space and links and starts the processes, but repairs nothing."""

    def __init__(self, context: Context, load: Load, number: int, pair: Sequence[Planned], checked: Mapping[Partition, range]) -> None:
        self._context, self._load, self._pair, self._checked = context, load, pair, checked
        self._cluster, self._timeline = context.cluster, context.timeline
        self._random = random.Random(f"{context.seed} round {number}")
        self._impaired: set[int] = set()
        self._full: set[int] = set()
        self._damaged: set[tuple[Partition, int]] = set()
        self._has_silence = self._is_sync_off = self._refuses_transactions = False
        self._doomed = [DeletedTopic(context, 2 * number + at) for at, it in enumerate(pair) if it.fault == "undelete"]
        self._deleted: list[DeletedTopic] = []

    def run(self, verdicts: Verdicts) -> None:
        lead_s, gap_s, hold_s = self._random.uniform(3, 6), self._random.choice((0, 0, 1, 4)), self._random.choice((2, 5, 10, 20))
        stops_clients = any(FAULTS[it.fault].stops_clients for it in self._pair)
        for planned, delay_s in zip(self._pair, (lead_s, gap_s)):
            self._timeline.sleep(delay_s)
            self._timeline.note(f"  {planned}")
            FAULTS[planned.fault].begin(self, planned.node)
        verdicts.has_faults = True
        for _ in range(STALL_S + 15 if stops_clients else hold_s):
            self._timeline.sleep(1)
            # Retention and compaction free some space.
            for id in self._full:
                self._cluster.disks[id].fill()
        # Short faults stay short. The only intact copy of a batch may be on the impaired node.
        if hold_s >= 10 and len(self._impaired) == 1 and not self._damaged and not stops_clients:
            self._require_service()
        verdicts.has_faults = False
        self._end()
        for topic in self._deleted:
            topic.undelete()

    def kill(self, id: int) -> None:
        self._impaired.add(id)
        self._cluster.nodes[id].kill()

    def pause(self, id: int) -> None:
        self._impaired.add(id)
        self._cluster.nodes[id].pause()

    def silence(self, id: int) -> None:
        self._impaired.add(id)
        self._has_silence = True
        machine.silence(id, self._cluster.nodes[id].ports)

    def power_cut(self, id: int) -> None:
        self.silence(id)
        self._cut_power([id])

    def blackout(self, _: int) -> None:
        self._cut_power(IDS)

    def blackout_silent(self, id: int) -> None:
        # The other three are complete only if they were in sync, which a move under way or an overload can prevent.
        self._timeline.eventually("full ISRs", self._context.in_sync_replicas)
        self._cut_power(IDS)
        self._impaired.clear()
        self.silence(id)
        for other in set(IDS) - {id}:
            self._cluster.nodes[other].start()
        self._require_service()

    def full_disk(self, id: int) -> None:
        self._impaired.add(id)
        self._full.add(id)
        self._cluster.disks[id].fill()

    def damage(self, id: int) -> None:
        """Damages one of the node's replicas. Half of the time, each other replica is damaged too, in a different batch."""
        others = [other for other in IDS if other != id] if self._random.random() < 0.5 else []
        partitions = sorted(it for it in self._checked if it.topic.startswith(PREFIX))
        self._random.shuffle(partitions)
        for partition in partitions:
            if self._flip_bit(id, partition):
                for other in others:
                    self._flip_bit(other, partition)
                return
        raise Failure(f"node {id} has no batch to damage")

    def settings(self, _: int) -> None:
        changes = {key: str(self._random.choice(BROKER_SETTINGS[key])) for key in self._random.sample(list(BROKER_SETTINGS), 4)}
        # Without syncs, a power cut may lose acknowledged records.
        if not any(FAULTS[it.fault].drops_unsynced for it in self._pair):
            changes["ottla.acks.all.sync"], self._is_sync_off = "false", True
        self._timeline.note(f"    {changes}")
        self._context.configure("BROKER", "", changes)

    def outage(self, _: int) -> None:
        for id in self._random.sample(VOTERS, 2):
            self.pause(id)

    def transaction_log(self, _: int) -> None:
        """Stops transactions in a way that leaves all nodes, leaders and ISRs as they are."""
        self._refuses_transactions = True
        self._context.configure("TOPIC", "__transaction_state", {"max.message.bytes": "1"})

    def undelete(self, _: int) -> None:
        self._deleted.append(self._doomed.pop())
        self._deleted[-1].delete()

    def _cut_power(self, ids: Sequence[int]) -> None:
        # All stop first, so that no node sees the failure of its disk or of a peer.
        for id in ids:
            self.pause(id)
        for id in ids:
            self._cluster.disks[id].cut_power()
        for id in ids:
            self.kill(id)
            self._cluster.disks[id].restore_power()

    def _flip_bit(self, id: int, partition: Partition) -> bool:
        """Damages a batch that all replicas had at the last check, in its checksum or in the bytes that it covers."""
        with suppress(FileNotFoundError):
            log = batches.read(self._cluster.nodes[id].data / str(partition), self._checked[partition])
            if not (candidates := [it for it in log if (partition, it.base_offset) not in self._damaged]):
                return False
            batch = self._random.choice(candidates)
            at = self._random.randrange(batches.CRC_AT, len(batch.data))
            with batch.file.open("r+b") as file:
                # The cleaner may have replaced the file.
                if os.pread(file.fileno(), len(batch.data), batch.position) != batch.data:
                    return False
                os.pwrite(file.fileno(), bytes([batch.data[at] ^ 1 << self._random.randrange(8)]), batch.position + at)
                batches.drop_from_cache(file.fileno())
            self._damaged.add((partition, batch.base_offset))
            self._timeline.note(f"    node {id}: byte {at} of the batch at offset {batch.base_offset} in {partition}/{batch.file.name}")
            return True
        return False

    def _require_service(self) -> None:
        self._load.wait_for_progress(f"service without node {min(self._impaired)}")
        self._timeline.note("    the other three nodes serve")

    def _end(self) -> None:
        for id in self._full:
            self._cluster.disks[id].free()
        if self._has_silence:
            machine.end_silence()
        self._cluster.start()
        self._timeline.note("  the faults end")
        if self._refuses_transactions:
            self._context.configure("TOPIC", "__transaction_state", {"max.message.bytes": "1048588"})
        if self._is_sync_off:
            self._context.configure("BROKER", "", {"ottla.acks.all.sync": "true"})


class Fault(NamedTuple):
    begin: Callable[[Round, int], None]
    # The capabilities of `machine.isolate`.
    needs: tuple[str, ...] = ()
    # The number of nodes whose processes end.
    restarts: int = 0
    drops_unsynced: bool = False
    # The lower rank of a pair begins first.
    rank: int = 0
    # Whether the round lasts until clients count as stalled.
    stops_clients: bool = False


FAULTS = {
    "kill": Fault(Round.kill, restarts=1),
    "pause": Fault(Round.pause),
    "silence": Fault(Round.silence, ("filter",)),
    "power-cut": Fault(Round.power_cut, ("disks", "filter"), restarts=1, drops_unsynced=True),
    "blackout": Fault(Round.blackout, ("disks",), restarts=len(IDS), drops_unsynced=True, rank=1),
    "blackout-silent": Fault(Round.blackout_silent, ("disks", "filter"), restarts=len(IDS), drops_unsynced=True, rank=-1),
    "damage": Fault(Round.damage),
    "full-disk": Fault(Round.full_disk, ("disks",)),
    "settings": Fault(Round.settings),
    "outage": Fault(Round.outage, rank=2, stops_clients=True),
    "transaction-log": Fault(Round.transaction_log, stops_clients=True),
    "undelete": Fault(Round.undelete),
}


def schedule(seed: int, names: Sequence[str]) -> Iterator[list[Planned]]:
    """Deals pairs from a shuffled deck, so that each fault occurs once before any repeats."""
    source = random.Random(seed)
    spared = source.choice(IDS)
    deck: list[str] = []
    for number in itertools.count():
        spares = number % CYCLE_ROUNDS >= SPARED_FROM
        allowed = [name for name in names if not spares or FAULTS[name].restarts <= 1] or list(names)
        pair: list[Planned] = []
        while len(pair) < 2:
            deck = [name for name in deck if name in allowed] or source.sample(allowed, len(allowed))
            name = deck.pop()
            pair.append(Planned(name, source.choice([id for id in IDS if not (spares and FAULTS[name].restarts and id == spared)])))
        # This fault needs a whole cluster, so it cannot follow itself.
        if all(it.fault == "blackout-silent" for it in pair):
            pair.pop()
        yield sorted(pair, key=lambda it: FAULTS[it.fault].rank)
