"""Writes and reads through a node's REST proxy, beside kcat with the same records."""

from __future__ import annotations

import itertools
from collections.abc import Callable
from functools import cache
from pathlib import Path

from ...schema_registry.rest import call
from ..http_load import request
from .commands import kcat_consume, reading
from .data import FEW_ORDERS, SOME_ORDERS, DataSet, files, send
from .load import Load, Peer, Run, Sample, expect, timed
from .requests import requesting
from .schemas import AVRO
from .stage import ServingSite, Stage

BATCH_RECORDS = 500
READ_RECORDS = 1000
SINGLE_CONNECTIONS = 128
BATCH_CONNECTIONS = 8
READ_CONNECTIONS = 2
ACKNOWLEDGED = b'"error_code":null'


def _post(stage: Stage, site: ServingSite, topic: str, data: DataSet, format: str, batch: int) -> Sample:
    schema = b""
    if format == "avro":
        registered = call(site.registry, "POST", f"/subjects/{topic}-value/versions", {"schema": AVRO.schema})
        expect(f"the status of {registered}", registered.status, 200)
        schema = b'"value_schema_id":%d,' % registered.body["id"]
    records = [b'{"value":%s}' % it for it in files(stage, data).values.read_bytes().splitlines()]
    requests = [request("POST", f"/topics/{topic}", b'{%s"records":[%s]}' % (schema, b",".join(it)), f"application/vnd.kafka.{format}.v2+json")
                for it in itertools.batched(records, batch)]
    return requesting(site, site.proxy, requests, SINGLE_CONNECTIONS if batch == 1 else BATCH_CONNECTIONS, ACKNOWLEDGED, len(records))


def _writer(data: DataSet, write: Callable[[Stage, ServingSite, str], Sample]) -> Run:
    def run(stage: Stage, binary: Path) -> Sample:
        site = stage.site_of(binary)
        with stage.topic(site) as topic:
            sample = write(stage, site, topic)
            expect("the written records", site.records(topic), stage.count(data.large))
        return sample

    return run


def _proxy_writer(data: DataSet, format: str, batch: int) -> Run:
    return _writer(data, lambda stage, site, topic: _post(stage, site, topic, data, format, batch))


def _kcat_writer(data: DataSet, batch: int) -> Run:
    def write(stage: Stage, site: ServingSite, topic: str) -> Sample:
        source = files(stage, data).values
        return timed(lambda: send(stage, site.node, topic, source, "-X", f"batch.num.messages={batch}"), [site.node.pid])

    return _writer(data, write)


@cache
def _stored(stage: Stage, binary: Path, format: str) -> str:
    """The name of a topic with one partition that holds the orders in that format."""
    site = stage.site_of(binary)
    topic = stage.unique(format)
    site.create(topic, partitions=1)
    _post(stage, site, topic, SOME_ORDERS, format, BATCH_RECORDS)
    return topic


def _proxy_reader(format: str) -> Run:
    def run(stage: Stage, binary: Path) -> Sample:
        site = stage.site_of(binary)
        count = stage.count(SOME_ORDERS.large)
        path = f"/topics/{_stored(stage, binary, format)}/partitions/0/records?format={format}"
        requests = [request("GET", f"{path}&offset={it}&count={min(READ_RECORDS, count - it)}") for it in range(0, count, READ_RECORDS)]
        return requesting(site, site.proxy, requests, READ_CONNECTIONS, b'"customer"', count)

    return run


def _kcat_reader(stage: Stage, binary: Path) -> Sample:
    site = stage.site_of(binary)
    count = stage.count(SOME_ORDERS.large)
    return reading(stage, kcat_consume(stage, site, _stored(stage, binary, "json"), count, "-J"), count, [site.node.pid])


def _load(name: str, data: DataSet, run: Run, peer: Peer) -> Load:
    return Load(name=f"rest/{name}", large=data.large, unit="records", run=run, peer=peer)


_write_batches = _proxy_writer(SOME_ORDERS, "json", BATCH_RECORDS)
LOADS = [
    _load("write-single", FEW_ORDERS, _proxy_writer(FEW_ORDERS, "json", 1), Peer("kcat, batches of 1", _kcat_writer(FEW_ORDERS, 1))),
    _load("write-batches", SOME_ORDERS, _write_batches, Peer(f"kcat, batches of {BATCH_RECORDS}", _kcat_writer(SOME_ORDERS, BATCH_RECORDS))),
    _load("write-avro", SOME_ORDERS, _proxy_writer(SOME_ORDERS, "avro", BATCH_RECORDS), Peer("the same as JSON", _write_batches)),
    _load("read", SOME_ORDERS, _proxy_reader("json"), Peer("`kcat -J`", _kcat_reader)),
    _load("read-avro", SOME_ORDERS, _proxy_reader("avro"), Peer("the same as JSON", _proxy_reader("json"))),
]
