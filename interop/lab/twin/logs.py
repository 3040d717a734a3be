"""Compares the segment files of each replica. This finds a difference in the step that causes it, and on followers too."""

from __future__ import annotations

from pathlib import Path

from . import batches
from .batches import Log
from .client import EARLIEST, Message, Side
from .pair import Pair
from .topic import Topic


def read(side: Side, node: int, topic: str) -> Log:
    return {int(file.stem): list(batches.parse(file.read_bytes(), side.transactional_ids)) for file in _files(side, node, topic)}


def active_segment(side: Side, topic: str) -> int:
    """The base offset of the leader's last segment."""
    return max((int(file.stem) for file in _files(side, side.leaders[topic], topic)), default=0)


def compare(pair: Pair, topic: Topic, after: str) -> None:
    pair.past.start = pair.apache.list_offset(topic.name, EARLIEST)["offset"]
    for node in topic.replicas:
        ottla, apache = pair.past.logs = read(pair.ottla.side, node, topic.name), read(pair.apache.side, node, topic.name)
        pair.require(f"log after {after}", {"node": node}, _shape(ottla), _shape(apache))
        for ours, theirs in zip(batches.flatten(ottla), batches.flatten(apache)):
            if ours != theirs or (ours.size != theirs.size and not ours.attributes & (batches.GZIP | batches.DELETE_HORIZON)):
                pair.require(f"batch after {after}", {"node": node, "batch": theirs}, vars(ours), vars(theirs))
            if ours.size != theirs.size and not topic.may_compress:
                pair.cut_short("the time of a compaction changed the size of a batch")
    pair.past.was_emptied = False


def _files(side: Side, node: int, topic: str) -> list[Path]:
    return sorted((side.nodes[node].data / f"{topic}-0").glob("*.log"))


def _shape(log: Log) -> Message:
    """The base offset and the number of records of each batch."""
    return {f"segment {base}": {batch.base: len(batch.records) for batch in segment} for base, segment in log.items()}
