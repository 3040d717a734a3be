"""A transactional workload on one topic, and the comparison of what consumers read with what was committed."""

from __future__ import annotations

import json
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from .. import clients, process
from ..apache import HERE
from ..default_cluster import PATIENCE_S
from ..process import Failure
from . import catalogue
from .admin import EARLIEST, LATEST
from .cluster import Cluster, wait


class Client:
    """A run of python/confluent_kafka_tiered.py."""

    def __init__(self, cache: Path, output: Path, *args: str) -> None:
        self._output, self._errors = output, output.with_suffix(".log")
        argv = [*clients.librdkafka(cache), HERE / "python" / "confluent_kafka_tiered.py", *args]
        with output.open("wb") as out, self._errors.open("wb") as errors:
            self._process = process.start(argv, stdin=subprocess.PIPE, stdout=out, stderr=errors)

    def lines(self) -> list[Any]:
        if code := self._process.poll():
            raise Failure(f"{self._output.name} has ended with code {code}{process.last_lines(self._errors.read_bytes())}")
        return [json.loads(line) for line in self._output.read_text().split("\n")[:-1]]

    def finish(self) -> list[Any]:
        """Ends the standard input, and waits for the end of the program."""
        try:
            self._process.communicate(timeout=PATIENCE_S)
            return self.lines()
        except subprocess.TimeoutExpired:
            raise Failure(f"{self._output.name} has not ended within {PATIENCE_S} s{process.last_lines(self._errors.read_bytes())}") from None
        finally:
            self.kill()

    def kill(self) -> None:
        process.end(self._process, signal.SIGKILL)


class Reading(NamedTuple):
    """A consumer, and where each partition and its leader's segment files began when it started."""

    client: Client
    starts: list[int]
    local_starts: list[int]


class Workload:
    def __init__(self, cluster: Cluster, topic: str, partitions: int, record_bytes: int = 1000) -> None:
        self.cluster, self.topic, self.partitions, self._record_bytes = cluster, topic, partitions, record_bytes
        self._writers: list[Client] = []
        self._readers = 0

    def offsets(self, timestamp: int) -> list[int]:
        return [self.cluster.offset(self.topic, index, timestamp) for index in range(self.partitions)]

    @contextmanager
    def writing(self, has_transactions: bool = True) -> Iterator[None]:
        """Writes during the block. Afterwards no transaction is open."""
        name = f"{self.topic}-writer-{len(self._writers)}"
        command = "write" if has_transactions else "write-plain"
        self._writers.append(writer := self._client(name, command, name, str(self._record_bytes)))
        try:
            self.wait_for_progress()
            yield
            writer.finish()
        finally:
            writer.kill()
        wait(lambda: all(map(self._is_stable, range(self.partitions))), f"all transactions in {self.topic} have ended")

    def wait_for_progress(self, outcomes: int = 20) -> None:
        """Waits until the writer has ended that many more transactions and turns without one. Twenty take more than a segment."""
        writer = self._writers[-1]
        wanted = len(writer.lines()) + outcomes
        wait(lambda: len(writer.lines()) >= wanted, f"the writer of {self.topic} goes on")

    def wait_until_remote(self) -> None:
        self.cluster.wait_until_remote(self.topic, self.partitions)

    def start_reading(self) -> Reading:
        starts, leaders = self.offsets(EARLIEST), [self.cluster.state(self.topic, index).leader for index in range(self.partitions)]
        local_starts = [self.cluster.first_segment(id, self.topic, index) for index, id in enumerate(leaders)]
        self._readers += 1
        return Reading(self._client(f"{self.topic}-reader-{self._readers}", "read", *map(str, self.offsets(LATEST))), starts, local_starts)

    def read(self) -> Reading:
        reading = self.start_reading()
        reading.client.finish()
        return reading

    def check(self, reading: Reading, starts: list[int] | None = None, is_whole: bool = True, is_remote: bool = True) -> str:
        """Compares a consumer's records with the committed ones from `starts` on, by default from offset 0. No writer may be running.

        Unless `is_whole`, the consumer ran beside a writer, and need only have read beyond the local start. With `is_remote`, it must
        have read records of each partition that were not on the leader's disk; without, none.
        """
        if reading.starts != (starts := starts or [0] * self.partitions):
            raise Failure(f"the partitions of {self.topic} start at {reading.starts}, not at {starts}")
        lines, committed = reading.client.finish(), self._records("committed")
        ends = {line[0]: line[1] for line in lines if len(line) == 2}
        total, remote = 0, 0
        for index, start in enumerate(starts):
            found = [(line[1], line[2]) for line in lines if line[0] == index and len(line) > 2]
            wanted = sorted((offset, label) for partition, offset, label in committed
                            if partition == index and start <= offset and (is_whole or offset < max(ends[index], reading.local_starts[index])))
            if found != wanted:
                missing, extra = sorted(set(wanted) - set(found)), sorted(set(found) - set(wanted))
                raise Failure(f"the consumer of {self.topic}-{index} has read {len(found)} records instead of {len(wanted)}: "
                              f"{len(missing)} are missing {missing[:2]}, and {len(extra)} are not committed {extra[:2]}")
            count = sum(offset < reading.local_starts[index] for offset, _ in found)
            if bool(count) != is_remote:
                raise Failure(f"the consumer of {self.topic}-{index} has read {count} of {len(found)} records from the bucket")
            total, remote = total + len(found), remote + count
        return f"{total} committed records were read once, {remote} of them from the bucket"

    def check_uploads_stay(self) -> None:
        """No broker may have deleted an upload that has finished, however late. Nothing in the topic may have expired.

        Apache Kafka reads only the last finished of two equal segments, even after its deletion.
        """
        for index in range(self.partitions):
            updates = catalogue.updates(self.cluster.data(min(self.cluster.running)), self.topic, index)
            finished = {it.segment for it in updates if it.state == catalogue.COPY_FINISHED}
            if not finished:
                raise Failure(f"{catalogue.TOPIC} has no upload of {self.topic}-{index}")
            if deleters := [it.broker for it in updates if it.state == catalogue.DELETE_STARTED and it.segment in finished]:
                raise Failure(f"the brokers {deleters} have deleted uploads of {self.topic}-{index} that were running or finished")

    def aborted(self) -> int:
        return len(self._records("aborted"))

    def _records(self, outcome: str) -> list[Any]:
        records = [record for writer in self._writers for found, some in writer.lines() if found == outcome for record in some]
        if outcome == "committed" and (failed := [label for _, offset, label in records if offset is None]):
            raise Failure(f"{len(failed)} records of {self.topic} were not acknowledged, such as {failed[0]}")
        return records

    def _is_stable(self, index: int) -> bool:
        stable = self.cluster.ask(lambda admin: admin.list_offset(self.topic, index, LATEST, True), (self.topic, index))
        return stable.offset == self.cluster.offset(self.topic, index, LATEST)

    def _client(self, name: str, command: str, *args: str) -> Client:
        place = [self.cluster.bootstrap, self.topic, str(self.partitions)]
        return Client(self.cluster.apache.cache, self.cluster.home / f"{name}.jsonl", command, *place, *args)
