"""The usual source is cut off under load, and the application moves with `--stop`. The command must name all that is lost."""

from __future__ import annotations

import re
from contextlib import ExitStack, closing
from pathlib import Path

from .. import process
from ..apache import Apache
from ..mirroring.sides import Java, Topic
from ..process import Failure
from ..table import Table
from .application import OWN_OFFSETS, READ, SHARE_GROUP, Application, Place
from .kafka_streams import REPARTITION, wait_for_purge
from .link import LIGHT_PAUSE_S, STEP, TIMEOUT_S, Link, load, require_equal
from .service import BALLAST, BALLAST_RECORD_BYTES, BALLAST_RECORDS, BROKERS, Service

# A topic with a transaction that begins before the cut, and commits after it.
UNDECIDED = "undecided"


def run(apache: Apache, ottla: Path, work: Path, table: Table) -> None:
    with table.row("link-disaster", "--stop without the source") as shown, ExitStack() as running:
        java = running.enter_context(closing(Java(apache, work)))
        service = Service(apache, java, work, running)
        service.start()
        application = Application(apache, java, ottla, service, work, running)
        link = service.link(ottla, application.node.bootstrap)
        application.fill()
        application.target.create_user()
        link.create()
        _lose_source(service, application, link)
        printed = Printed(link.do("--stop", "--execute", "--accept-loss"))
        lost = _lost_records(application, printed)
        shown.append(f"all {len(lost)} lost records lie in the printed ranges")
        application.rewind(printed.ends)
        shown.append(_check_consumers(application, printed))
        shown.append(_check_streams(application, printed, lost))
        shown.append(f"the source throttled {service.require_throttled('link')} fetches")


class Printed:
    """The offsets in the output of `--stop`, by partition."""

    def __init__(self, output: str) -> None:
        lines = re.findall(r"^(\S+): the copy ends at offset (\d+)\. Records from offset (\d+) on may be lost", output, re.MULTILINE)
        self.ends = {partition: int(end) for partition, end, _ in lines}
        self.lost_from = {partition: int(first) for partition, _, first in lines}

    def is_copied(self, place: Place) -> bool:
        if place.partition not in self.ends:
            raise Failure(f"--stop does not say where {place.partition} ends")
        return place.offset < self.ends[place.partition]

    def may_be_lost(self, place: Place) -> bool:
        return place.partition in self.lost_from and place.offset >= self.lost_from[place.partition]


def _lose_source(service: Service, application: Application, link: Link) -> None:
    """Cuts the source off while all clients run and the link is behind. Producers and consumers go on there for a while."""
    source, target = application.source, application.target
    source.operator.create(Topic(UNDECIDED, 1), BROKERS)
    source.application.do("write-plain", UNDECIDED, STEP, "none")
    application.streams.start(source.application, "source-state")
    with load(source.application, application.topics, LIGHT_PAUSE_S):
        wait_for_purge(source.operator)
        source.application.do("begin", UNDECIDED, STEP)
        link.catch_up(source.operator)
        groups = set(source.operator.do("groups"))
        process.wait_until(lambda: groups <= set(target.operator.do("groups")), TIMEOUT_S, f"the target has the groups {groups}", 1)
        # The quota now holds the link back, so that one group gets ahead of the copies. The others have a backlog.
        source.operator.do("write-large", BALLAST, 3 * BALLAST_RECORDS, BALLAST_RECORD_BYTES)
        for protocol in application.protocols:
            application.join(source, protocol, 0 if protocol == "classic" else 500)
        service.cut_off()
        application.streams.close()
    source.application.do("end")
    application.write(source, 2 * STEP)
    source.wait_for_markers()
    application.consume(source, 500)


def _lost_records(application: Application, printed: Printed) -> set[str]:
    """The committed records that only the source has."""
    source, target = application.source.operator, application.target.operator
    names = list(source.do("topics"))
    theirs, ours = (set(side.do("dump", "read_committed", *names)) for side in (source, target))
    if beyond := [row for row in ours if not printed.is_copied(Place.of(row))]:
        raise Failure(f"the target has {Place.of(beyond[0])}, which is beyond the printed end")
    # Each side runs its own cleaner, so either may have removed a value that a copied one replaces.
    newest = {row.split("\t")[4]: Place.of(row) for row in sorted(ours, key=Place.of) if row.startswith("compacted\t")}
    lost = {row for row in theirs - ours
            if not (row.startswith("compacted\t") and newest.get(row.split("\t")[4], Place.of(row)) > Place.of(row))}
    places = sorted(map(Place.of, lost))
    if unnamed := [place for place in places if not printed.may_be_lost(place)]:
        raise Failure(f"{len(unnamed)} of {len(lost)} lost records are in no range that --stop has printed, such as {unnamed[0]}")
    for partition, first in ((f"{UNDECIDED}-0", STEP), ("none-0", printed.ends["none-0"])):
        if printed.lost_from[partition] != first:
            raise Failure(f"the printed range of {partition} begins at {printed.lost_from[partition]}, and the loss at {first}")
    if spared := {*READ, "input", UNDECIDED} - {place.partition.rpartition("-")[0] for place in places}:
        raise Failure(f"the cut has lost no record of {sorted(spared)}")
    return lost


def _check_consumers(application: Application, printed: Printed) -> str:
    expected = set(application.continue_on_target())
    for reader, at_source in application.source.received.items():
        # From the printed ends on, the same offsets hold other records.
        before, after = {it for it in at_source if it in expected and printed.is_copied(it)}, set(application.target.received[reader])
        require_equal(f"the records of {reader}", list(before | after), list(expected))
        # A share group without offsets would start at the end. Its start offsets can trail its acknowledgements.
        if before <= after and reader != SHARE_GROUP:
            raise Failure(f"{reader} has started from the beginning")
    if all(map(printed.is_copied, application.source.received[OWN_OFFSETS])):
        raise Failure(f"{OWN_OFFSETS} had no need to rewind")
    return f"{len(application.source.received)} consumers skipped none of the target's {len(expected)} records"


def _check_streams(application: Application, printed: Printed, lost: set[str]) -> str:
    """Each input must have a result on the target or among the lost records, and each new input exactly one."""
    target = application.target.operator
    inputs = target.do("dump", "read_committed", "input")
    excused = set(_numbers([row for row in lost if row.startswith(("output\t", f"{REPARTITION}\t"))]))
    wanted = set(_numbers(inputs))

    def results() -> list[str]:
        return _numbers(target.do("dump", "read_committed", "output"))

    process.wait_until(lambda: wanted - excused <= set(results()), TIMEOUT_S, "Streams has a result for each input", 2)
    application.streams.stop()
    new, found = set(_numbers([row for row in inputs if not printed.is_copied(Place.of(row))])), results()
    require_equal("the results of the new inputs", [number for number in found if number in new], list(new))
    return f"of {len(wanted)} numbered inputs of Streams, {len(wanted - set(found))} have their result only among the lost records"


def _numbers(rows: list[str]) -> list[str]:
    """The header with which java/Numbered.java numbers most records. Streams passes it on to the results."""
    return [headers for headers in (row.split("\t")[5] for row in rows) if headers.startswith("n=")]
