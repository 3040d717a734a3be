"""The base class of workloads, and the threads that run them."""

from __future__ import annotations

import itertools
import random
import threading
import traceback
from collections import Counter
from collections.abc import Callable, Mapping, Sequence

from ..process import Failure
from .agents import JAVA, ClientError
from .context import Context, Partition
from .history import History, Outcome, Record, Row
from .waiting import NotYet, Timeline

# The ACLs allow the application's user only topics, groups and transactional ids with this prefix.
PREFIX = "soak-"


class Workload:
    """A feature under load. By default, an idempotent producer writes to a topic, which must keep each record once."""

    name: str
    library = JAVA
    partitions = 1
    interval_s = 1.0
    # Whether the link copies the topic.
    is_linked = True
    node_settings: Mapping[str, str] = {}
    topic_settings: Mapping[str, str] = {}
    producer_settings: Mapping[str, object] = {}

    def __init__(self, context: Context) -> None:
        self.context, self.topic = context, PREFIX + self.name
        self.history = History(self.topic)
        self.random = random.Random(f"{context.seed} {self.name}")
        self.producer = context.client(self.library, "producer", dict(self.producer_settings))
        self.numbers = itertools.count()
        self.acknowledged = 0
        context.create(self.topic, self.partitions, dict(self.topic_settings))
        self.prepare()

    def prepare(self) -> None:
        """Runs once, after the topic is created."""

    def write(self) -> None:
        """One step of the load. NotYet, which includes ClientError, means that the step has made no progress."""
        records = self.new_records()
        self.history.add(records, Outcome.ACKNOWLEDGED, self.send(records))

    def consume(self) -> None:
        """One step of a second thread, which also runs during the checks."""

    def consumed(self) -> int | None:
        """The number of records that `consume` has got, or None if it has got all."""
        return None

    def check(self) -> None:
        """Runs after each round, on the recovered cluster, while `write` is paused."""
        self.check_rows(self.read())

    def check_rows(self, rows: Sequence[Row]) -> None:
        """Checks a complete read of the topic, or of its copy."""
        self.history.check_log(rows)

    def evidence(self) -> dict[str, int]:
        """Counts that prove that the feature was active. None may be zero at the end of the run."""
        raise NotImplementedError

    def new_records(self) -> list[Record]:
        return [Record(index % self.partitions, None, self.new_value()) for index in range(2 * self.partitions)]

    def new_value(self) -> str:
        return f"{next(self.numbers)}-{self.random.randbytes(self.random.randrange(4, 24)).hex()}"

    def send(self, records: Sequence[Record]) -> list[int]:
        try:
            offsets = self.producer.call("send", topic=self.topic, records=records)
        except ClientError as error:
            raise Failure(f"an idempotent producer has given up: {error}") from None
        self.acknowledged += len(records)
        return offsets

    def read(self) -> list[Row]:
        return self.context.read(self.topic, self.partitions)

    def offset(self, at: str) -> int:
        return self.context.offsets([Partition(self.topic, 0)], at)[0]


class Load:
    def __init__(self, workloads: Sequence[Workload], timeline: Timeline) -> None:
        self._workloads, self._timeline = workloads, timeline
        self._lock, self._closed = threading.Lock(), threading.Event()
        self._is_paused = False
        self._writing: set[str] = set()
        self._steps: Counter[str] = Counter()
        self._last_errors: dict[str, str] = {}
        self._failures: list[str] = []
        for workload in workloads:
            for step in (self._write, type(workload).consume):
                threading.Thread(target=self._repeat, args=(step, workload), name=workload.name, daemon=True).start()

    def wait_for_progress(self, what: str) -> None:
        """Waits until each workload has completed a step that began after this call."""
        with self._lock:
            before = self._steps + Counter(self._writing)
        self._wait(what, lambda name: self._steps[name] <= before[name])

    def progress(self) -> dict[str, int]:
        """The completed steps of each client that has more to do."""
        with self._lock:
            writers = {it.name: self._steps[it.name] for it in self._workloads if not self._is_paused or it.name in self._writing}
        return writers | {f"{it.name} (consumer)": count for it in self._workloads if (count := it.consumed()) is not None}

    def pause(self) -> None:
        with self._lock:
            self._is_paused = True
        self._wait("the writes under way", lambda name: name in self._writing)

    def resume(self) -> None:
        self._is_paused = False

    def guard(self) -> None:
        if self._failures:
            raise Failure(self._failures[0])

    def close(self) -> None:
        self._closed.set()

    def _wait(self, what: str, is_stalled: Callable[[str], bool]) -> None:
        def attempt() -> None:
            if stalled := [it.name for it in self._workloads if is_stalled(it.name)]:
                raise NotYet("stalled workloads:" + "".join(f"\n  {name}: {self._last_errors.get(name, 'no answer')}" for name in stalled))

        self._timeline.eventually(what, attempt)

    def _write(self, workload: Workload) -> None:
        with self._lock:
            if self._is_paused:
                return
            self._writing.add(workload.name)
        try:
            workload.write()
            with self._lock:
                self._steps[workload.name] += 1
            self._last_errors.pop(workload.name, None)
        finally:
            with self._lock:
                self._writing.remove(workload.name)

    def _repeat(self, step: Callable[[Workload], None], workload: Workload) -> None:
        # The jitter keeps the workloads from writing in lockstep.
        while not self._failures and not self._closed.wait(workload.interval_s * random.uniform(0.5, 1.5)):
            try:
                step(workload)
            except NotYet as error:
                self._last_errors[workload.name] = str(error)
            except Failure as failure:
                self._failures.append(str(failure))
            except Exception:  # noqa: BLE001 - the main thread reports it
                self._failures.append(traceback.format_exc())
