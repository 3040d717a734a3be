"""Writes and reads records with a schema through each interface: the proxy, the tools and the console. JSON stays text throughout."""

from __future__ import annotations

import base64
import http.client
import json
import re
import tempfile
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from .. import process
from ..process import Failure
from .client import TIMEOUT_S
from .samples import Family, array, members


class Digits(str):
    """A number as it was written."""


def load(text: str) -> Any:
    return json.loads(text, parse_int=Digits, parse_float=Digits)


def dump(value: Any) -> str:
    if isinstance(value, dict):
        return members((name, dump(it)) for name, it in value.items())
    if isinstance(value, list):
        return array(map(dump, value))
    return value if isinstance(value, Digits) else json.dumps(value)


def send(address: str, method: str, path: str, body: str | None = None, **headers: str) -> tuple[int, str]:
    with closing(http.client.HTTPConnection(address, timeout=TIMEOUT_S)) as connection:
        connection.request(method, path, body and body.encode(), {name.replace("_", "-"): it for name, it in headers.items()})
        response = connection.getresponse()
        return response.status, response.read().decode()


def succeed(address: str, method: str, path: str, body: str | None = None, **headers: str) -> str:
    status, text = send(address, method, path, body, **headers)
    if status >= 400:
        raise Failure(f"{method} {path} with {body!s:.600}: {status} {text[-600:]}")
    return text


@dataclass(frozen=True)
class Site:
    ottla: Path
    bootstrap: str
    proxy: str
    registry: str
    console: str

    def post(self, topic: str, family: Family, part: str, text: str, query: str = "") -> tuple[int, str]:
        """Produces one key or value with version 2."""
        schema = [] if family.format == "json" else [(f"{part}_schema", json.dumps(family.schema))]
        body = members([*schema, ("records", array([members([(part, text)])]))])
        return send(self.proxy, "POST", f"/topics/{topic}{query}", body, Content_Type=f"application/vnd.kafka.{family.format}.v2+json")

    def records(self, topic: str, query: str) -> list[Any]:
        records: list[Any] = load(succeed(self.proxy, "GET", f"/topics/{topic}/partitions/0/records?{query}"))
        return records

    def stored(self, topic: str, part: str, first: int = 0) -> list[bytes]:
        return [base64.b64decode(it[part]) for it in self.records(topic, f"offset={first}")]

    def printed(self, topic: str, format: str) -> dict[str, list[str]]:
        """The values of a topic, as each interface prints them."""
        tool = ["-b", self.bootstrap, "--schema-registry", f"http://{self.registry}", "--decode"]
        exports = {
            "consume": process.run([self.ottla, "consume", topic, *tool, "--until-end", "--output", "json"], TIMEOUT_S),
            "search, plain": process.run([self.ottla, "search", topic, *tool, "--quiet", "--notation", "plain"], TIMEOUT_S),
            "console": succeed(self.console, "GET", f"/topics/{topic}/records/export/file?from=beginning"),
        }
        printed = {name: [dump(load(it)["decodedValue"]["data"]) for it in lines.split("\n") if it] for name, lines in exports.items()}
        return printed | {"proxy": [dump(it["value"]) for it in self.records(topic, f"format={format}&notation=readable")]}

    def write_with_proxy(self, topic: str, family: Family, texts: Sequence[str]) -> None:
        for text in texts:
            if (answer := self.post(topic, family, "value", text, "?notation=readable"))[0] != 200:
                raise Failure(f"{text}: {answer}")

    def write_with_webhook(self, topic: str, _: Family, texts: Sequence[str]) -> None:
        for text in texts:
            succeed(self.proxy, "POST", f"/topics/{topic}/webhook", text)

    def write_with_tool(self, topic: str, _: Family, texts: Sequence[str]) -> None:
        with tempfile.TemporaryFile() as lines:
            lines.write("".join(f"{it}\n" for it in texts).encode())
            lines.seek(0)
            argv = [self.ottla, "produce", topic, "-b", self.bootstrap, "--schema-registry", f"http://{self.registry}", "--value-format", "schema"]
            process.run(argv, TIMEOUT_S, stdin=lines)

    def write_with_console(self, topic: str, _: Family, texts: Sequence[str]) -> None:
        path = f"/topics/{topic}/records/produce"
        token, = re.findall(r'<meta name="csrf" content="([^"]*)"', succeed(self.console, "GET", path))
        for text in texts:
            form = urlencode({"csrf": token, "confirmed": "yes", "value_encoding": "schema", "value": text})
            succeed(self.console, "POST", path, form, Content_Type="application/x-www-form-urlencoded", Origin=f"http://{self.console}")
