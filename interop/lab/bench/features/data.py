"""The data sets, as files of JSON lines and as topics."""

from __future__ import annotations

import json
import random
import zlib
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

from ... import process
from ...servers import Node
from .load import expect
from .stage import TIMEOUT_S, Stage

QUERY = "customer.id=42"
ABSENT_TEXT = "no-such-text"
STATES = ("created", "paid", "packed", "shipped", "returned")
NAMES = ("Ada Byron", "Alan Turing", "Grace Hopper", "Edsger Dijkstra", "Barbara Liskov", "Ken Thompson")
ALPHABETS = ("abcdefghijklmnopqrstuvwxyz", "aeiounrstlhäöüßéčřž", "абвгдежзиклмнопрстуя", "的一是不了人我在有他这中大来上")
PUNCTUATION = (" ", " ", " ", " ", " ", " ", ", ", ". ", ".\n", "\t", ' "', '" ', "\\", " 🙂 ")


@dataclass(frozen=True)
class Record:
    key: str
    value: str
    matches_query: bool


@dataclass(frozen=True)
class DataSet:
    name: str
    large: int
    generate: Callable[[int], Iterator[Record]]
    # The remaining fields describe the stored topic, and the load that produces with keys.
    has_keys: bool = False
    codec: str = "none"
    headers: tuple[str, ...] = ()

    def kcat_options(self, with_keys: bool) -> list[str]:
        return [*(["-K", "\t"] if with_keys else []), "-z", self.codec, *(f"-H{it}" for it in self.headers)]


@dataclass(frozen=True)
class Lines:
    """The number of some lines, and a checksum that does not depend on their order."""

    count: int
    checksum: int

    @staticmethod
    def of(lines: Iterable[bytes]) -> Lines:
        checksums = list(map(zlib.crc32, lines))
        return Lines(count=len(checksums), checksum=sum(checksums))

    @staticmethod
    def in_file(path: Path) -> Lines:
        with path.open("rb") as file:
            return Lines.of(file)


@dataclass(frozen=True)
class Input:
    values: Path
    # Each line of this file has a key, a tab and the value.
    keyed: Path
    lines: Lines
    matches: int


def _customer(draw: random.Random, number: int) -> int:
    """A customer's id. The first record matches the query, so that even the smallest input has a match."""
    return draw.randrange(10_000) if number else 42


def _orders(count: int) -> Iterator[Record]:
    """Flat ASCII values of about 176 bytes."""
    draw = random.Random(0)
    for number in range(count):
        customer = _customer(draw, number)
        bits = draw.getrandbits(64)
        value = (f'{{"id":{number},"customer":{{"id":{customer},"name":"{NAMES[customer % len(NAMES)]}"}},"status":"{STATES[bits % len(STATES)]}",'
                 f'"total":{bits % 99_991 / 100},"items":[{{"sku":"SKU-{bits % 100_000:05}","quantity":{1 + bits % 9}}}],"trace":"order-trace-{bits:020}"}}')
        yield Record(key=f"customer-{customer}", value=value, matches_query=customer == 42)


def _documents(count: int) -> Iterator[Record]:
    """Values of 2 to 20 KB with text in four scripts, and many escapes. The queried member comes last."""
    draw = random.Random(1)
    vocabularies = [["".join(draw.choices(letters, k=draw.randint(2, 9))) for _ in range(2000)] for letters in ALPHABETS]

    def paragraph() -> str:
        words = "".join(word + draw.choice(PUNCTUATION) for word in draw.choices(draw.choice(vocabularies), k=50))
        return json.dumps({"text": words, "score": draw.random(), "tags": draw.choices(vocabularies[0], k=3), "draft": None}, ensure_ascii=False)

    paragraphs = [paragraph() for _ in range(5000)]
    for number in range(count):
        customer = _customer(draw, number)
        body = ", ".join(draw.choices(paragraphs, k=draw.randint(4, 25)))
        value = f'{{"id": {number}, "paragraphs": [{body}], "customer": {{"name": "Zo\\u00eb", "id": {customer}}}}}'
        yield Record(key=f"dokument/{draw.choice(vocabularies[1])}/{number}", value=value, matches_query=customer == 42)


ORDERS = DataSet(name="orders", large=2_000_000, generate=_orders)
DOCUMENTS = DataSet(name="documents", large=20_000, generate=_documents, has_keys=True, codec="lz4",
                    headers=("content-type=application/json", "author=Zoë Černá", "traceparent=00-4bf92f3577b34da6a3ce929d0e0e4736-01"))

# These shorter data sets are for loads with a slow peer, or with a limit on the number of records.
SOME_ORDERS = replace(ORDERS, name="some-orders", large=500_000)
FEW_ORDERS = replace(ORDERS, name="few-orders", large=100_000)


@cache
def files(stage: Stage, data: DataSet) -> Input:
    values_path = stage.work / f"{data.name}.values"
    keyed_path = stage.work / f"{data.name}.keyed"
    matches = 0
    with values_path.open("w", encoding="utf-8") as values, keyed_path.open("w", encoding="utf-8") as keyed:
        for record in data.generate(stage.count(data.large)):
            values.write(f"{record.value}\n")
            keyed.write(f"{record.key}\t{record.value}\n")
            matches += record.matches_query
    return Input(values=values_path, keyed=keyed_path, lines=Lines.in_file(values_path), matches=matches)


def send(stage: Stage, node: Node, topic: str, source: Path, *options: str) -> None:
    """Writes a file's lines with kcat, so that the batches do not depend on Ottla's producer."""
    with source.open("rb") as lines:
        process.run(stage.kcat(node, "-P", "-t", topic, "-X", "acks=all", "-X", "sticky.partitioning.linger.ms=0", *options), TIMEOUT_S, stdin=lines)


def fill(stage: Stage, node: Node, topic: str, data: DataSet) -> None:
    source = files(stage, data)
    send(stage, node, topic, source.keyed if data.has_keys else source.values, *data.kcat_options(data.has_keys))


@cache
def stored(stage: Stage, data: DataSet) -> str:
    """The name of a topic on the shared node that holds the data set."""
    stage.site.create(data.name)
    fill(stage, stage.site.node, data.name, data)
    expect("the stored records", stage.site.records(data.name), stage.count(data.large))
    return data.name
