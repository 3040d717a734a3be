"""Names the faults in what a client has delivered, and decides which of them count against Ottla.

A fault fails the run, unless its cell has one of these results:

    as on Apache Kafka   apache.tsv has the same kinds of fault for Apache Kafka. A situation that only Ottla has
                         names the most similar one.
    documented           The fault follows from a documented difference, such as fast failover during a short pause.
    varying              kafka-go or @platformatic/kafka has reported an error in an event, but one of up to five runs was free of it.
                         To compare the rates, run both servers with `--repeat 5`.
"""

from __future__ import annotations

import csv
from collections.abc import Collection
from itertools import pairwise
from pathlib import Path

from .driver import Driver, Record

RECORDED = Path(__file__).resolve().parent / "apache.tsv"
# Each kind of fault in a cell, with an example.
Faults = dict[str, str]
# These clients pass some retriable errors on, depending on the request that an event happens to hit.
VARYING_CLIENTS = ("kafka-go", "platformatic")
VARYING_FAULTS = {"producer-errors", "consumer-errors", "consumer-ends"}


def complaints(role: str, driver: Driver, refused: Collection[str] = ()) -> Faults:
    """The errors that have reached the application, other than those of records that the broker must refuse."""
    if fatal := driver.having("fatal"):
        return {f"{role}-ends": fatal[0]["fatal"]}
    if errors := [event["error"] for event in driver.having("error") if event.get("failed") not in refused]:
        return {f"{role}-errors": f"{len(errors)}, first {errors[0]}"}
    return {}


def of_reader(reader: Driver, expected: list[Record], optional: Collection[int]) -> Faults:
    """The reader must have delivered exactly these records, once and in order."""
    faults, delivered = complaints("consumer", reader), reader.records()
    offsets, known = [record.offset for record in delivered], {record.offset: record for record in expected}
    if jumps := [(before, after) for before, after in pairwise(offsets) if after <= before]:
        faults["repeats"] = f"{len(jumps)} jumps back, first from {jumps[0][0]} to {jumps[0][1]}"
    if (missing := known.keys() - {*offsets, *optional}) and "consumer-ends" not in faults:
        faults["missing"] = f"{len(missing)} of {len(known)}, first at offset {min(missing)}"
    if extra := [record for record in delivered if record.offset not in known]:
        faults["extra"] = f"{len(extra)}, first {extra[0].name!r} at offset {extra[0].offset}"
    if changed := [record for record in delivered if known.get(record.offset, record) != record]:
        faults["changed"] = f"{changed[0]} instead of {known[changed[0].offset]}"
    return faults


def of_delivery(producer: Driver, consumer: Driver, since: float) -> Faults:
    """Each record that was acknowledged after `since` must arrive, the first time in the order of its partition."""
    faults, arrived = complaints("consumer", consumer), set()
    latest: dict[int, int] = {}
    for event in consumer.having("offset"):
        if (number := int(event["name"])) not in arrived:
            if number < latest.get(event["partition"], -1):
                faults["reordered"] = f"record {number} after {latest[event['partition']]}"
            arrived.add(number)
            latest[event["partition"]] = number
    acked = {int(event["acked"]) for event in producer.having("acked") if event["at"] > since}
    if (missing := acked - arrived) and "consumer-ends" not in faults:
        faults["missing"] = f"{len(missing)} of {len(acked)}, first record {min(missing)}"
    return faults


def describe(faults: Faults) -> str:
    return "; ".join(f"{kind}: {' '.join(example.split())[:240]}" for kind, example in faults.items())


def _load() -> dict[tuple[str, str], dict[str, str]]:
    with RECORDED.open(newline="") as file:
        return {(row["situation"], row["client"]): row for row in csv.DictReader(file, delimiter="\t")}


def on_apache(situation: str, client: str) -> set[str]:
    """The kinds of fault that were recorded on Apache Kafka. A cell without a recording excuses nothing."""
    return set(_load().get((situation, client), {}).get("faults", "").split()) - {"none"}


def record(situation: str, client: str, runs: list[Faults]) -> None:
    """Replaces a cell of the recording."""
    faults = {kind: example for run in runs for kind, example in run.items()}
    rows = _load()
    rows[situation, client] = cell = {
        "situation": situation,
        "client": client,
        "faulty runs": f"{sum(map(bool, runs))}/{len(runs)}",
        "faults": " ".join(sorted(faults)) or "none",
        "example": describe(faults) or "-",
    }
    with RECORDED.open("w", newline="") as file:
        writer = csv.DictWriter(file, list(cell), delimiter="\t", lineterminator="\n")
        writer.writeheader()
        writer.writerows(rows[key] for key in sorted(rows))
