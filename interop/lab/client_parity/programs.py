"""The workload programs: java/ParityWorkload.java, and the example parity_workload of ottla-client.

Each line of input and output starts with the name of a producer or consumer. The commands are:

    producer KEY=VALUE...             starts a producer with these properties
    send TOPIC PARTITION|key NUMBER   sends a record with the key NUMBER and the value NAME:NUMBER
    consumer KEY=VALUE...             starts a consumer
    assign TOPIC:PARTITION...         sets its partitions, and lets it poll
    subscribe TOPIC...                sets its topics, and lets it poll
    pause, resume                     stops and continues polling
    close                             closes the producer or consumer

The events are:

    acked NUMBER                      a record is written, or its transaction committed
    failed NUMBER ERROR               the producer has given up a record
    aborted ERROR                     a transaction has failed, and is repeated
    read TOPIC:PARTITION OFFSET VALUE
    owns TOPIC:PARTITION...           the consumer's partitions have changed
    error ERROR                       any other call has failed
    paused, closed
"""

from __future__ import annotations

import signal
import subprocess
import threading
from collections import defaultdict
from dataclasses import dataclass, field
from pathlib import Path

from .. import process
from ..process import Failure
from .wire import Record


@dataclass
class History:
    """The events of one producer or consumer, over all its restarts."""

    acked: set[int] = field(default_factory=set)
    failed: dict[int, str] = field(default_factory=dict)
    aborts: list[str] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)
    # By TOPIC:PARTITION, in the order of reading.
    read: dict[str, list[Record]] = field(default_factory=lambda: defaultdict(list))
    owned: list[str] = field(default_factory=list)
    is_paused: bool = False
    is_closed: bool = False

    def add(self, event: str, details: str) -> None:
        if event == "read":
            partition, offset, value = details.split()
            self.read[partition].append(Record(int(offset), value))
        elif event == "acked":
            self.acked.add(int(details))
        elif event == "failed":
            number, _, error = details.partition(" ")
            self.failed[int(number)] = error
        elif event == "aborted":
            self.aborts.append(details)
        elif event == "error":
            self.errors.append(details)
        elif event == "owns":
            self.owned = details.split()
        elif event == "paused":
            self.is_paused = True
        elif event == "closed":
            self.is_closed, self.owned = True, []
        else:
            raise Failure(f"unknown event `{event} {details}`")


class Program:
    """The process that runs all producers and consumers of one client. Its events and log are appended to files in `work`."""

    def __init__(self, client: str, argv: list[str], work: Path) -> None:
        self.client, self._argv = client, argv
        self._events, self._log = work / f"{client}.events", work / f"{client}.log"
        self._lock = threading.Lock()
        self._start()

    def _start(self) -> None:
        self.histories: dict[str, History] = defaultdict(History)
        with self._events.open("ab") as events, self._log.open("ab") as log:
            self._parsed = events.tell()
            self._process = process.start(self._argv, stdin=subprocess.PIPE, stdout=events, stderr=log, bufsize=0)

    def close(self) -> None:
        process.end(self._process, signal.SIGKILL)

    def restart(self) -> None:
        self.close()
        self._start()

    def tell(self, *lines: str) -> None:
        with self._lock:
            try:
                self._process.stdin.write("".join(f"{line}\n" for line in lines).encode())
            except BrokenPipeError:
                raise self._ended() from None

    def update(self) -> None:
        """Adds the new events to the histories."""
        if self._process.poll() is not None:
            raise self._ended()
        with self._events.open("rb") as events:
            events.seek(self._parsed)
            *lines, _incomplete = events.read().split(b"\n")
        for line in lines:
            self._parsed += len(line) + 1
            name, event, details = line.decode().split(" ", 2)
            self.histories[name].add(event, details)

    def _ended(self) -> Failure:
        return Failure(f"the {self.client} program has ended{process.last_lines(self._log.read_bytes())}")
