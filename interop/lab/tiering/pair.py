"""One broker of Apache Kafka and one of Ottla share a bucket. Each check runs in both directions."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from ..process import Failure
from . import catalogue
from .admin import (
    EARLIEST,
    EARLIEST_LOCAL,
    LATEST,
    LATEST_TIERED,
    MAX_TIMESTAMP,
    SPECIAL,
    Admin,
    Found,
)
from .cluster import APACHE, METADATA_PARTITIONS, OTTLA, Cluster, wait
from .directory import Directory
from .workload import Workload

KINDS = (APACHE, OTTLA)
THEIRS, OURS = 1, 2
# The replicas of both partitions, with the leader first.
STRAIGHT, SWAPPED = [[THEIRS, OURS], [OURS, THEIRS]], [[OURS, THEIRS], [THEIRS, OURS]]
PARTITIONS = (0, 1)
# Stands for the leader's own epoch in an answer about the log's end, since the two servers lead in different ones.
CURRENT_EPOCH = -100


class Pair:
    def __init__(self, cluster: Cluster, bucket: Directory, starts_after_uploaded: bool) -> None:
        """`starts_after_uploaded` is the brokers' `follower.fetch.last.tiered.offset.enable`."""
        self._cluster, self._bucket, self._starts_after_uploaded = cluster, bucket, starts_after_uploaded

    def checks(self) -> dict[str, Callable[[], str]]:
        return {"leader changes": self.leader_changes, "ListOffsets": self.list_offsets, "expiry": self.expiry,
                "Ottla follows": lambda: self.follower(OURS, THEIRS), "Apache follows": lambda: self.follower(THEIRS, OURS)}

    def leader_changes(self) -> str:
        """Leaders change during transactions. Then each server reads all, from segments of both."""
        load = self._create("changes", STRAIGHT)
        with load.writing():
            for layout in (SWAPPED, STRAIGHT, SWAPPED):
                self._cluster.arrange(load.topic, layout)
                load.wait_for_progress()
                load.wait_until_remote()
        for layout in (STRAIGHT, SWAPPED):
            self._cluster.arrange(load.topic, layout)
            load.wait_until_remote()
            result = load.check(load.read())
        self._cluster.audit(OURS)
        load.check_uploads_stay()
        segments = [self._bucket.segments(load.topic, index) for index in PARTITIONS]
        for some in segments:
            offsets = [{offset for it in some if it.broker == id for offset in range(it.start, it.end + 1)} for id in (THEIRS, OURS)]
            if offsets[0] <= offsets[1] or offsets[1] <= offsets[0]:
                raise Failure(f"the segments of one broker suffice to read a partition: {some}")
            if wrong := [it for it in some if {it.is_compressed, it.is_encrypted} != {self._bucket.is_transformed}]:
                raise Failure(f"a manifest does not match the settings: {wrong[0]}")
        return f"from each server, {result}, in {sum(map(len, segments))} segments of both; {load.aborted()} aborted records were skipped"

    def list_offsets(self) -> str:
        """Both servers give the same answers as leaders of the same partitions."""
        load = self._create("offsets", STRAIGHT)
        with load.writing():
            self._cluster.arrange(load.topic, SWAPPED)
            load.wait_for_progress()
        load.wait_until_remote()
        times = sorted({line[3] for line in load.read().client.lines() if len(line) > 2})
        searches = [0, *times[:: len(times) // 8 + 1], times[-1] + 3_600_000]
        self._wait_for_empty_replicas(load)
        count = self._compare_offsets(load, searches, "with all records in the bucket")

        self._cluster.configure(load.topic, {"local.retention.ms": "-2", "internal.segment.bytes": str(1 << 30)})
        with load.writing():
            pass
        searches += [max(line[3] for line in load.read().client.lines() if len(line) > 2)]
        count += self._compare_offsets(load, searches, "with local records")

        starts = self._delete_records(load)
        count += self._compare_offsets(load, searches, f"after DeleteRecords before {starts}")

        local_starts = load.offsets(EARLIEST_LOCAL)
        self._cluster.configure(load.topic, {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        self._wait_for_no_objects(load)
        count += self._compare_offsets(load, searches, "with tiering turned off")
        load.check(load.read(), local_starts, is_remote=False)
        return f"{count} answers agree: with and without local records, after DeleteRecords, and with tiering turned off"

    def expiry(self) -> str:
        """Each server deletes what the other has uploaded, for each reason."""
        load, doomed = self._create("expiry", STRAIGHT), self._create("deleted", STRAIGHT)
        with load.writing(), doomed.writing():
            load.wait_for_progress(80)
        for it in (load, doomed):
            it.wait_until_remote()
            self._wait_for_empty_replicas(it)
            self._cluster.arrange(it.topic, SWAPPED)
        # Ottla deletes the objects of a deleted topic as the leader of their metadata partition, and would get ahead of Apache Kafka.
        self._cluster.arrange(catalogue.TOPIC, [[THEIRS, OURS]] * METADATA_PARTITIONS)

        starts = self._delete_records(load)
        load.check(load.read(), starts)

        segments = [self._bucket.segments(load.topic, index) for index in PARTITIONS]
        limit = min(sum(it.size for it in some) for some in segments) // 2
        # A segment goes if the later ones alone reach the limit.
        starts = [max(it.start for at, it in enumerate(some) if sum(later.size for later in some[at:]) >= limit) for some in segments]
        self._cluster.configure(load.topic, {"retention.bytes": str(limit)})
        self._wait_for_deletion(load, starts)
        load.check(load.read(), starts)

        self._cluster.configure(load.topic, {"retention.ms": "3000"})
        self._wait_for_no_objects(load)
        if load.offsets(EARLIEST) != load.offsets(LATEST):
            raise Failure(f"all objects have expired, but the logs start at {load.offsets(EARLIEST)} and end at {load.offsets(LATEST)}")

        self._cluster.ask(lambda admin: admin.delete_topic(doomed.topic))
        wait(lambda: not self._bucket.files(doomed.topic, 1), f"Apache Kafka deletes the objects of {doomed.topic}-1")
        self._cluster.arrange(catalogue.TOPIC, [[OURS, THEIRS]] * METADATA_PARTITIONS)
        self._wait_for_no_objects(doomed)
        counts = [sum(self._count_deletions(it.topic, index, *STRAIGHT[index]) for it in (load, doomed)) for index in PARTITIONS]
        return (f"after DeleteRecords, by size, by time, and with their topic, Ottla has deleted {counts[0]} segments of Apache Kafka, "
                f"and Apache Kafka {counts[1]} of Ottla")

    def follower(self, follower: int, leader: int) -> str:
        """A new follower skips uploaded records, and then leads. Ottla's starts within transactions.

        Apache Kafka 4.3.1 would forget those, whichever server leads, and later return their aborted records as committed.
        """
        load = self._create(f"follower-{follower}", [[leader]])
        with load.writing():
            pass
        with load.writing(has_transactions=follower == OURS and self._cluster.ottla is not None):
            load.wait_until_remote()
            # From here on all segments stay, so that the follower's first one shows where it has started.
            self._cluster.configure(load.topic, {"local.retention.ms": "-2"})
            load.wait_for_progress()
            (uploaded,) = load.offsets(LATEST)
            wait(lambda: load.offsets(LATEST_TIERED)[0] >= uploaded, "segments are both local and remote")
            (local_start,) = load.offsets(EARLIEST_LOCAL)
            self._cluster.arrange(load.topic, [[leader, follower]])
            first = self._cluster.first_segment(follower, load.topic, 0)
            result = f"it starts at {first}, and the leader's local log at {local_start}"
            if first < local_start or (first > uploaded) != self._starts_after_uploaded:
                raise Failure(f"{result}; offset {uploaded} was uploaded")
            self._cluster.arrange(load.topic, [[follower]])
            load.wait_for_progress()
        return f"{result}; with it as the leader, {load.check(load.read())}"

    def _create(self, topic: str, layout: list[list[int]]) -> Workload:
        self._cluster.create(topic, layout)
        return Workload(self._cluster, topic, len(layout))

    def _delete_records(self, load: Workload) -> list[int]:
        """Moves each log start into the second remote segment, and waits until the first one is gone."""
        starts = [sorted({it.start for it in self._bucket.segments(load.topic, index)})[1] + 1 for index in PARTITIONS]
        for index, start in enumerate(starts):
            self._cluster.ask(partial(Admin.delete_records, topic=load.topic, index=index, before=start), (load.topic, index))
        self._wait_for_deletion(load, starts)
        return starts

    def _wait_for_deletion(self, load: Workload, starts: list[int]) -> None:
        def is_deleted(index: int) -> bool:
            segments = self._bucket.segments(load.topic, index)
            # The name of an object begins with the start offset of its segment.
            first = min(int(path.name.split("-")[0]) for path in self._bucket.files(load.topic, index))
            return all(it.end >= starts[index] for it in segments) and first == segments[0].start

        wait(lambda: all(map(is_deleted, PARTITIONS)), f"the objects of {load.topic} before {starts} are deleted")

    def _count_deletions(self, topic: str, index: int, uploader: int, deleter: int) -> int:
        """Checks in `__remote_log_metadata` which broker has uploaded the segments of an emptied partition, and which has deleted them."""

        def segments(state: int, broker: int) -> set[bytes]:
            updates = catalogue.updates(self._cluster.data(OURS), topic, index)
            return {it.segment for it in updates if (it.state, it.broker) == (state, broker)}

        uploaded = segments(catalogue.COPY_FINISHED, uploader)
        # Ottla records a topic's retention by repeating COPY_FINISHED for the last segment, which is not an upload.
        if not uploaded or segments(catalogue.COPY_FINISHED, deleter) - uploaded or uploaded & segments(catalogue.DELETE_STARTED, uploader):
            raise Failure(f"broker {uploader} must be the only one to upload segments of {topic}-{index}, and delete none of them")
        wait(lambda: uploaded <= segments(catalogue.DELETE_FINISHED, deleter), f"broker {deleter} records the deletions in {topic}-{index}")
        return len(uploaded)

    def _wait_for_no_objects(self, load: Workload) -> None:
        wait(lambda: not any(self._bucket.files(load.topic, index) for index in PARTITIONS), f"all objects of {load.topic} are deleted")

    def _wait_for_empty_replicas(self, load: Workload) -> None:
        ends = load.offsets(LATEST)
        wait(lambda: all(self._cluster.first_segment(id, load.topic, index) == ends[index] for id in (THEIRS, OURS) for index in PARTITIONS),
             f"no replica of {load.topic} has local records")

    def _compare_offsets(self, load: Workload, searches: list[int], when: str) -> int:
        """Returns the number of answers. A new leader may need a moment to learn what is uploaded."""
        answers: dict[int, dict[tuple[int, int, bool], Found]] = {}
        tiered = load.offsets(LATEST_TIERED)
        for leader, follower in ((OURS, THEIRS), (THEIRS, OURS)):
            self._cluster.arrange(load.topic, [[leader, follower]] * 2)
            wait(lambda: load.offsets(LATEST_TIERED) == tiered, f"{when}, broker {leader} reports {tiered} as the last uploaded offsets")
            answers[leader] = {(index, timestamp, is_committed): self._list_offset(load.topic, index, timestamp, is_committed)
                               for index in PARTITIONS for timestamp in [*SPECIAL, *searches] for is_committed in (False, True)}
        differences = []
        for (index, timestamp, is_committed), ours in answers[OURS].items():
            theirs = answers[THEIRS][index, timestamp, is_committed]
            if timestamp == MAX_TIMESTAMP and ours.timestamp > theirs.timestamp:
                # Apache Kafka looks for the largest timestamp only in local segments. Its search must confirm Ottla's answer.
                theirs = self._list_offset(load.topic, index, ours.timestamp, is_committed)
            if ours != theirs:
                differences.append(f"{timestamp} in partition {index}, read_committed={is_committed}: Ottla {ours}, Apache Kafka {theirs}")
        if differences:
            raise Failure(f"{when}, {len(differences)} answers differ:\n      " + "\n      ".join(differences))
        return len(answers[OURS])

    def _list_offset(self, topic: str, index: int, timestamp: int, is_committed: bool) -> Found:
        found = self._cluster.ask(lambda admin: admin.list_offset(topic, index, timestamp, is_committed), (topic, index))
        is_at_end = found.offset == self._cluster.offset(topic, index, LATEST)
        is_current = is_at_end and found.leader_epoch == self._cluster.state(topic, index).leader_epoch
        return found._replace(leader_epoch=CURRENT_EPOCH) if is_current else found
