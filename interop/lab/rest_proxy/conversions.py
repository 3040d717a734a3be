"""The scenario rest-conversions: generated JSON gets the bytes of Java's libraries, and survives each pair of interfaces."""

from __future__ import annotations

import base64
import ctypes
import json
from collections import Counter
from contextlib import ExitStack, suppress
from decimal import Decimal
from pathlib import Path
from random import Random
from typing import Any

from ..avro_compatibility.scenario import ask, fetch
from ..process import Failure
from ..table import Table
from .client import free_address, start_node
from .interfaces import Digits, Site, load, succeed
from .samples import Family, Generator, Sample

HERE = Path(__file__).resolve().parent
NAME = "rest-conversions"
SCHEMAS = {"json": 2, "jsonschema": 2, "avro": 30, "protobuf": 30}
SAMPLES = 25
# The schemas of each format, and the records of each, that go through all pairs of interfaces.
TRAVELLING_SCHEMAS, TRAVELLING_RECORDS = 6, 6
SAME, REFUSED = "with the same bytes", "refused by Ottla"
MAP_ORDER = "an Avro value keeps the order of its maps"
SPELLING = "a JSON value keeps the spelling of its numbers and strings"


def run(ottla: Path | None, cache: Path, work: Path, seed: int, table: Table) -> None:
    generator = Generator(Random(seed))
    families = {f"{format}-{index}": generator.family(format, SAMPLES) for format, count in SCHEMAS.items() for index in range(count)}
    with ExitStack() as stack:
        site = None
        with table.row(NAME, f"Java's libraries, seed {seed}") as shown:
            console = free_address()
            node, proxy, registry = start_node(ottla, work / "node", [f"ottla.admin.listener={console}"])
            stack.callback(node.stop)
            assert ottla is not None
            site = Site(ottla, node.bootstrap, proxy, registry, console)
            shown.append(_compare(site, families, fetch(cache, HERE / "pom.xml"), work))
        if site is not None:
            with table.row(NAME, "round trips") as shown:
                names = [f"{format}-{index}" for format in ("avro", "protobuf", "jsonschema") for index in range(TRAVELLING_SCHEMAS)]
                count = sum(_travel(site, name, families[name]) for name in names if name in families)
                shown.append(f"{count} records are written again with the same bytes")


def _payload(family: Family, stored: bytes) -> bytes:
    """The data without the schema's id."""
    return stored[{"json": 0, "protobuf": 6}.get(family.format, 5):]


def _compare(site: Site, families: dict[str, Family], jars: Path, work: Path) -> str:
    cases: list[tuple[Family, Sample, dict[str, bytes | None], Any]] = []
    questions = []
    for name, family in families.items():
        results: list[dict[str, bytes | None]] = [{} for _ in family.samples]
        printed: list[Any] = [None] * len(results)
        for part in ("key", "value"):
            topic = f"{name}-{part}s"
            is_accepted = [_is_accepted(site.post(topic, family, part, it.text)) for it in family.samples]
            stored = iter(site.stored(topic, part) if any(is_accepted) else [])
            for result, accepted in zip(results, is_accepted):
                result[part] = _payload(family, next(stored)) if accepted else None
        schema = family.schema
        if family.format == "protobuf":
            values = iter(site.records(topic, "format=protobuf"))
            printed = [next(values)["value"] if it else None for it in is_accepted]
            schema = json.loads(succeed(site.registry, "GET", f"/subjects/{topic}-value/versions/1?format=serialized"))["schema"]
        questions += [{"format": family.format, "schema": schema, "json": it.text} for it in family.samples]
        cases += [(family, *it) for it in zip(family.samples, results, printed)]
    path = work / "questions.jsonl"
    path.write_text("".join(json.dumps(it) + "\n" for it in questions))
    answers = ask(["java", "-XX:TieredStopAtLevel=1", "-Xmx512m", "-cp", f"{jars}/*", str(HERE / "Conversions.java")], path)
    counts: Counter[str] = Counter()
    wrong = []
    for (family, sample, result, value), java in zip(cases, answers, strict=True):
        verdicts = [_judge(family, sample, part, data, java) for part, data in result.items()]
        if value is not None and verdicts[1] == SAME and _comparable(value) != _comparable(load(java["json"])):
            verdicts.append(None)
        counts.update(it for it in verdicts if it)
        if None in verdicts:
            wrong.append(f"\n  {family.schema}\n    {sample.text}\n    Java:  {java}\n    Ottla: {result} {value}")
    if wrong or counts[SAME] < counts.total() / 2:
        raise Failure(f"{len(wrong)} of {len(cases)} texts differ without a reason; {dict(counts)}" + "".join(sorted(wrong, key=len)[:4]))
    return ", ".join(f"{count} {kind}" for kind, count in counts.most_common())


def _is_accepted(answer: tuple[int, str]) -> bool:
    status, text = answer
    if status == 200 and json.loads(text)["offsets"][0]["error"] is None:
        return True
    if json.loads(text).get("error_code") != 42203:
        raise Failure(f"a record was neither written nor called invalid: {status} {text}")
    return False


def _judge(family: Family, sample: Sample, part: str, data: bytes | None, java: dict[str, Any]) -> str | None:
    """The kind of the result, or `None` for a difference without a reason."""
    expected = None if "error" in java else base64.b64decode(java["bytes"])
    if data is None:
        return "refused by both" if expected is None else REFUSED
    if data == expected:
        return SAME
    if part == "value" and family.format.startswith("json"):
        return SPELLING if json.loads(data, parse_float=Decimal) == json.loads(sample.text, parse_float=Decimal) else None
    if part == "value" and family.format == "avro" and '"map"' in family.schema and sorted(data) == sorted(expected or b""):
        return MAP_ORDER
    return min(sample.reasons, default=None)


def _comparable(value: Any) -> Any:
    """`value` with numbers in place of their digits. Those with a point have single precision, since the bytes have been compared."""
    if isinstance(value, dict):
        return {name: _comparable(it) for name, it in value.items()}
    if isinstance(value, list):
        return [_comparable(it) for it in value]
    if isinstance(value, Digits):
        with suppress(ValueError):
            return int(value)
        return ctypes.c_float(float(value)).value
    return value


def _travel(site: Site, name: str, family: Family) -> int:
    """Writes what each interface prints with each of the others, and returns the number of records."""
    topic = f"{name}-values"
    original = site.stored(topic, "value")[:TRAVELLING_RECORDS]
    end, count = len(site.stored(topic, "value")), 0
    for reader, texts in site.printed(topic, family.format).items():
        for write in (site.write_with_proxy, site.write_with_webhook, site.write_with_tool, site.write_with_console):
            write(topic, family, texts[:TRAVELLING_RECORDS])
            copies = site.stored(topic, "value", end + count)
            count += len(copies)
            # The spelling of a string in a JSON record does not survive this test's own parser.
            same = [json.loads(it[5:], parse_float=Decimal) if family.format == "jsonschema" else it for it in original + copies]
            if same[:len(original)] != same[len(original):]:
                raise Failure(f"{write.__name__} changes the output of {reader}: {family.schema}\n{texts[:TRAVELLING_RECORDS]}\n{original}\n{copies}")
    return count
