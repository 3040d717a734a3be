"""The loads of `ottla consume`, `ottla search` and `ottla produce`, beside kcat."""

from __future__ import annotations

from functools import cache
from pathlib import Path

from .commands import consume, kcat_consume, reading, save, writing
from .data import ABSENT_TEXT, DOCUMENTS, ORDERS, QUERY, DataSet, files, stored
from .load import Load, Peer, Run, Sample
from .stage import Argv, Stage


def search(stage: Stage, binary: Path, topic: str, *options: str) -> Argv:
    return (binary, "search", topic, "-b", stage.site.node.bootstrap, "--quiet", *options)


def produce(stage: Stage, binary: Path, topic: str, *options: str) -> Argv:
    return (binary, "produce", topic, "-b", stage.site.node.bootstrap, *options)


def text_search(data: DataSet) -> Run:
    return lambda stage, binary: reading(stage, search(stage, binary, stored(stage, data), "--text", ABSENT_TEXT), 0)


def json_search(data: DataSet) -> Run:
    return lambda stage, binary: reading(stage, search(stage, binary, stored(stage, data), "--json", QUERY), files(stage, data).matches)


def full_search(data: DataSet) -> Run:
    return lambda stage, binary: reading(stage, search(stage, binary, stored(stage, data)), stage.count(data.large))


def plain_consumer(data: DataSet) -> Run:
    return lambda stage, binary: reading(stage, consume(stage.site, binary, stored(stage, data)), files(stage, data).lines)


def producer(data: DataSet, *options: str, with_keys: bool = False) -> Run:
    def run(stage: Stage, binary: Path) -> Sample:
        source = files(stage, data)
        return writing(stage, lambda topic: produce(stage, binary, topic, *options), source.keyed if with_keys else source.values, source.lines)

    return run


def kcat_writer(data: DataSet, *options: str, with_keys: bool = False) -> Run:
    def run(stage: Stage, _: Path) -> Sample:
        source = files(stage, data)
        argv = stage.kcat(stage.site.node, "-P", "-X", "acks=all", *options)
        return writing(stage, lambda topic: (*argv, "-t", topic), source.keyed if with_keys else source.values, source.lines)

    return run


def kcat_reader(data: DataSet, as_json: bool) -> Peer:
    def run(stage: Stage, _: Path) -> Sample:
        lines = files(stage, data).lines
        argv = kcat_consume(stage, stage.site, stored(stage, data), lines.count)
        return reading(stage, (*argv, "-J"), lines.count) if as_json else reading(stage, argv, lines)

    return Peer("`kcat -J`" if as_json else "kcat", run)


@cache
def _exported(stage: Stage, data: DataSet) -> Path:
    return save(consume(stage.site, stage.ottla, stored(stage, data), "--output", "json"), stage.work / f"{data.name}.export")


def _loads(data: DataSet) -> list[Load]:
    def load(name: str, run: Run, peer: Peer, target: float | None = None) -> Load:
        return Load(name=f"{data.name}/{name}", large=data.large, unit="records", run=run, peer=peer, target=target)

    def consume_json(stage: Stage, binary: Path) -> Sample:
        return reading(stage, consume(stage.site, binary, stored(stage, data), "--output", "json"), stage.count(data.large))

    def produce_json(stage: Stage, binary: Path) -> Sample:
        return writing(stage, lambda topic: produce(stage, binary, topic, "--input", "json"), _exported(stage, data), files(stage, data).lines)

    keyed = ["--key-separator", "\t", "--compression-codec", data.codec, *(f"--header={it.replace('=', ':', 1)}" for it in data.headers)]
    return [
        load("consume", plain_consumer(data), kcat_reader(data, as_json=False)),
        load("consume-json", consume_json, kcat_reader(data, as_json=True), target=0.4),
        load("search-text", text_search(data), kcat_reader(data, as_json=False)),
        load("search-json", json_search(data), Peer("`search --text`", text_search(data)), target=2),
        load("search-all", full_search(data), kcat_reader(data, as_json=True), target=0.4),
        load("produce", producer(data), Peer("kcat", kcat_writer(data)), target=0.7),
        load("produce-keys", producer(data, *keyed, with_keys=True),
             Peer("kcat", kcat_writer(data, *data.kcat_options(with_keys=True), with_keys=True))),
        load("produce-zstd", producer(data, "--compression-codec", "zstd"), Peer("kcat", kcat_writer(data, "-z", "zstd")), target=0.7),
        load("produce-json", produce_json, Peer("kcat, plain lines", kcat_writer(data)), target=1.5),
    ]


LOADS = [*_loads(ORDERS), *_loads(DOCUMENTS)]
