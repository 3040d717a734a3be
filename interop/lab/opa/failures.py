"""Gives the same generated sequence of good, slow and broken responses to the OPA plugin and to Ottla, and compares the decisions."""

from __future__ import annotations

import json
import socket
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from random import Random

from .. import servers
from ..apache import Apache
from ..plugins import PluginNode, Response, service
from ..process import Failure, Skipped
from ..table import Table

POM = Path(__file__).resolve().parent / "pom.xml"
METADATA, UNKNOWN_TOPIC, TOPIC_AUTHORIZATION_FAILED = 3, 3, 29
CACHE_S = 2
YES, NO = '{"result":true}', '{"result":false}'
GOOD = {"yes": Response(200, YES), "no": Response(200, NO)}
ODD = {
    "undefined": Response(200, "{}"),
    "conflict": Response(500, '{"code":"internal_error"}'),
    "proxy": Response(502, "Bad Gateway"),
    "page": Response(200, "<html>"),
    "missing": Response(404, "404 page not found"),
    "empty": Response(503),
    "blank": Response(503, "\n"),
    "trailing": Response(200, NO + " x"),
    "half": Response(200, NO[:9]),
    "cut": Response(200, NO, is_cut=True),
    "closed": Response(None),
    "large": Response(200, json.dumps({"result": False, "more": "x" * (2 << 20)})),
    "deep": Response(200, '{"result":false,"more":' + "[" * 200 + "]" * 200 + "}"),
    "slow": Response(200, NO, delay_s=1),
    "late": Response(200, NO, delay_s=8),
}


def may_describe(node: servers.Node, topic: str) -> bool:
    """Asks with version 4 of Metadata about a topic that does not exist."""
    host, port = node.bootstrap.rsplit(":", 1)
    name = struct.pack(">h", len(topic)) + topic.encode()
    request = struct.pack(">hhihi", METADATA, 4, 0, -1, 1) + name + b"\0"
    with socket.create_connection((host, int(port)), timeout=60) as connection, connection.makefile("rb") as reader:
        connection.sendall(struct.pack(">i", len(request)) + request)
        response = reader.read(int.from_bytes(reader.read(4), "big"))
    code = int.from_bytes(response.rpartition(name)[0][-2:], "big")
    if code not in (UNKNOWN_TOPIC, TOPIC_AUTHORIZATION_FAILED):
        raise Failure(f"{node.name} answered Metadata with error {code}")
    return code == UNKNOWN_TOPIC


class Script:
    def __init__(self) -> None:
        # The name of the response for each topic.
        self.kinds: dict[str, str] = {}

    def answer(self, _path: str, body: bytes) -> Response:
        name = json.loads(body)["input"]["action"]["resourcePattern"]["name"]
        return (GOOD | ODD)[self.kinds.get(name, "yes")]

    def compare(self, random: Random, nodes: list[PluginNode | servers.OttlaNode]) -> str:
        """Follows each odd response with good ones. After a quiet time, the same topics get other responses."""
        faults, decisions = [], []
        with ThreadPoolExecutor() as pool:
            for _ in range(2):
                kinds = [kind for odd in random.sample([*ODD], len(ODD)) for kind in (odd, *random.sample([*GOOD], len(GOOD)))]
                self.kinds = {f"t{number}": kind for number, kind in zip(random.sample(range(len(kinds)), len(kinds)), kinds)}
                for topic, kind in self.kinds.items():
                    of_apache, of_ottla = pool.map(may_describe, nodes, [topic] * 2)
                    decisions.append(of_apache)
                    if of_apache != of_ottla or (kind in GOOD and of_apache != (kind == "yes")):
                        faults.append(f"query {len(decisions)}, {kind}: the plugin allows: {of_apache}, Ottla allows: {of_ottla}")
                time.sleep(CACHE_S + 1)
        if faults:
            raise Failure(f"{len(faults)} decisions are wrong:\n" + "\n".join(faults[:10]))
        return f"{decisions.count(True)} allowed and {decisions.count(False)} denied by both"


def run(apache: Apache, ottla: Path | None, work: Path, seed: int, table: Table) -> None:
    random, script = Random(seed), Script()
    for allows in ("false", "true"):
        with table.row("opa-failures", f"allow.on.error={allows}") as shown, service(script.answer) as url, ExitStack() as stack:
            if ottla is None:
                raise Skipped("no --ottla to compare with")
            settings = [
                "authorizer.class.name=org.openpolicyagent.kafka.OpaAuthorizer",
                f"opa.authorizer.url={url}/allow",
                f"opa.authorizer.allow.on.error={allows}",
                f"opa.authorizer.cache.expire.after.seconds={CACHE_S}",
                # The blank keeps the client from being a super user.
                "super.users=User:admin; User:ANONYMOUS",
            ]
            nodes: list[PluginNode | servers.OttlaNode] = [PluginNode(apache, POM, work / f"apache-{allows}", settings),
                                                           servers.OttlaNode(ottla, work / f"ottla-{allows}", settings)]
            for node in nodes:
                node.start(timeout_s=180)
                stack.callback(node.kill)
            shown.append(script.compare(random, nodes))
