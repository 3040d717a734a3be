"""The comparison of the replicas' files, including those of internal topics.

The metadata log is not compared.
"""

from __future__ import annotations

from collections.abc import Mapping

from . import batches
from .batches import Batch
from .context import Context, Partition
from .waiting import NotYet

COMPACTED = ("__consumer_offsets", "__transaction_state", "_schemas")


def check(context: Context) -> dict[Partition, range]:
    """Waits until the replicas of each partition are intact and equal. Returns the offsets that were compared."""
    compared: dict[Partition, range] = {}

    def attempt() -> None:
        replicas = context.in_sync_replicas()
        left = [partition for partition in replicas if partition not in compared]
        for partition, start, end in zip(left, context.offsets(left, "start"), context.offsets(left, "end")):
            offsets, settings = range(start, end), context.topic_settings.get(partition.topic, {})
            try:
                logs = {id: batches.read(context.cluster.nodes[id].data / str(partition), offsets) for id in replicas[partition]}
                compare(logs, offsets, is_tiered="remote.storage.enable" in settings,
                        is_compacted=partition.topic in COMPACTED or settings.get("cleanup.policy") == "compact")
            except (FileNotFoundError, NotYet) as error:
                raise NotYet(f"{partition}: {error}") from None
            compared[partition] = offsets

    context.timeline.eventually("equal replicas", attempt)
    return compared


def compare(logs: Mapping[int, list[Batch]], offsets: range, is_compacted: bool = False, is_tiered: bool = False) -> None:
    """Compacted replicas must have the same live values. Others must have no gap, and the same bytes at each offset."""
    for id, log in logs.items():
        for batch in log:
            if not batches.is_intact(batch.data):
                raise NotYet(f"node {id} has a damaged batch at offset {batch.base_offset}, at byte {batch.position} of {batch.file}")
    if is_compacted:
        (first, expected), *others = ((id, batches.live_values(log)) for id, log in logs.items())
        for id, values in others:
            for key, _ in expected.items() ^ values.items():
                raise NotYet(f"the key {key!r} is {expected.get(key)!r} on node {first}, and {values.get(key)!r} on node {id}")
        return
    seen: dict[int, tuple[int, bytes]] = {}
    for id, log in logs.items():
        local_start = log[0].base_offset if log else offsets.stop
        next_offset = local_start if is_tiered else min(local_start, offsets.start)
        for batch in log:
            if batch.base_offset != next_offset:
                raise NotYet(f"node {id} has offset {batch.base_offset} where {next_offset} belongs")
            first, data = seen.setdefault(batch.base_offset, (id, batch.data))
            if data != batch.data:
                raise NotYet(f"nodes {first} and {id} differ at offset {batch.base_offset}")
            next_offset = batch.last_offset + 1
        if next_offset < offsets.stop:
            raise NotYet(f"node {id} ends at offset {next_offset} instead of {offsets.stop}")
