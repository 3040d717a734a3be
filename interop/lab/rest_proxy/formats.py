"""The scenario rest-formats: records go between HTTP and other clients unchanged, and keys get the partitions of Java's producer."""

from __future__ import annotations

import base64
import random
import subprocess
from contextlib import ExitStack
from pathlib import Path

from .. import clients, process, servers
from ..apache import HERE, Apache
from ..process import Failure
from ..table import Table
from .client import Client, free_address, start_node

NAME = "rest-formats"
RECORDS, KEYS, PARTITIONS = 500, 2000, 13


def run(apache: Apache, ottla: Path | None, work: Path, seed: int, table: Table) -> None:
    with table.row(NAME, "a node's proxy") as shown, ExitStack() as stack:
        node, proxy, registry = start_node(ottla, work / "node")
        stack.callback(node.stop)
        shown.extend(_check(apache, node.bootstrap, proxy, registry, work, seed))
    with table.row(NAME, "rest-proxy for Apache Kafka") as shown, ExitStack() as stack:
        kafka = servers.ApacheNode(apache, work / "apache", ["offsets.topic.num.partitions=1"])
        stack.enter_context(process.lowered_on_exit(kafka))
        proxy, registry = free_address(), free_address()
        log = stack.enter_context((work / "services.log").open("w"))
        for command in (["schema-registry", "--listen", registry], ["rest-proxy", "--listen", proxy, "--schema-registry", f"http://{registry}"]):
            argv = [ottla, *command, "--bootstrap-server", kafka.bootstrap]
            stack.callback(process.end, process.start(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log))
        process.wait_until(Client(proxy).is_ready, 60, "the proxy answers")
        shown.extend(_check(apache, kafka.bootstrap, proxy, registry, work, seed))


def _check(apache: Apache, bootstrap: str, proxy: str, registry: str, work: Path, seed: int) -> list[str]:
    program = [*clients.registry_python(apache.cache), HERE / "python" / "confluent_kafka_rest.py"]
    compared = process.run([*program, bootstrap, f"http://{proxy}", f"http://{registry}", work, seed, RECORDS], 300)
    return [compared.strip(), _compare_partitions(apache, bootstrap, Client(proxy), work, seed)]


def _compare_partitions(apache: Apache, bootstrap: str, client: Client, work: Path, seed: int) -> str:
    chance = random.Random(seed)
    keys = sorted({"".join(chance.choices("abcXYZ019-_ /é日😀", k=chance.randint(1, 40))) for _ in range(KEYS)})
    for topic in ("by-java", "by-http"):
        create = ["--create", "--topic", topic, "--partitions", str(PARTITIONS)]
        process.run(apache.tool("kafka-topics", "--bootstrap-server", bootstrap, *create), 60)
    lines = work / "keys.txt"
    lines.write_text("".join(f"{key}\tvalue\n" for key in keys), encoding="utf-8")
    with lines.open("rb") as stdin:
        produce = ["--bootstrap-server", bootstrap, "--topic", "by-java", "--property", "parse.key=true"]
        process.run(apache.tool("kafka-console-producer", *produce), 120, stdin=stdin)
    encoded = [base64.b64encode(key.encode()).decode() for key in keys]
    results = client.call("POST", "/topics/by-http", {"records": [{"key": it} for it in encoded]}, "binary")["offsets"]
    ours = {key: result["partition"] for key, result in zip(encoded, results)}
    javas = {it["key"]: index for index in range(PARTITIONS) for it in client.call("GET", f"/topics/by-java/partitions/{index}/records")}
    if ours != javas:
        raise Failure(f"{len(ours.items() ^ javas.items())} partitions of {len(keys)} keys differ from those of Java's producer")
    return f"{len(keys)} keys have the partitions of Java's producer"
