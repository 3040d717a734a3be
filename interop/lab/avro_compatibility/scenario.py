"""Gives each pair of schemas to Avro for Java and to Ottla. Texts, refusals, findings and decoded values must be the same."""

from __future__ import annotations

import base64
import ctypes
import hashlib
import json
import os
import re
import shutil
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from random import Random
from typing import Any

from .. import process
from ..process import Failure, Skipped
from ..table import Table
from . import schemas, values

HERE = Path(__file__).resolve().parent
NAME = "avro-compatibility"
# Java refuses some of the schemas, so more pairs are generated than must be compared.
GENERATED, COMPARED = 5400, 5000
# The schemas that only Ottla may accept, by a part of Java's message.
JAVA_FAILURES = {
    "Can't set a property to null": "an integer of more than 64 bits as a property",
    "Schema fields not set yet": "an object as the default of an enclosing record",
    "Undefined schema": "the name of an enclosing record without a namespace",
}
FINDING = re.compile(r"\{errorType:'(\w+)', description:'.*?path '(.*?)'.*', additionalInfo:'(.*)'\}")

Object = dict[str, Any]
# The kind of a case, for the counts, and the results of Java and of Ottla.
Outcome = tuple[str, Any, Any]
Aspect = Callable[[Object, Object, Object], Iterator[Outcome]]


def run(cache: Path, work: Path, seed: int, table: Table) -> None:
    cases: list[tuple[Object, Object, Object]] = []
    with table.row(NAME, "both libraries run") as shown:
        java = ["java", "-XX:TieredStopAtLevel=1", "-Xmx512m", "-cp", f"{fetch(cache)}/*", str(HERE / "AvroAnswers.java")]
        random = Random(seed)
        questions = [question(random) for _ in range(GENERATED)]
        work.mkdir(parents=True)
        path = work / "questions.jsonl"
        path.write_text("".join(json.dumps(entry) + "\n" for entry in questions))
        cases = list(zip(questions, ask(java, path), ask([build_example()], path)))
        compared = sum("findings" in first and "findings" in second for _, first, second in cases)
        if compared < COMPARED:
            raise Failure(f"only {compared} of {GENERATED} pairs were compared")
        shown.append(f"{compared} pairs of seed {seed}")
    aspects: dict[str, Aspect] = {"refusals": refusals, "printed texts": texts, "findings": findings, "data": data}
    for title, aspect in aspects.items() if cases else ():
        with table.row(NAME, title) as shown:
            shown.append(compare(cases, aspect))


def question(random: Random) -> Object:
    generator = schemas.Generator(random)
    first = generator.schema(3, ("record",) * 6 + ("union", "array", "map", "enum"))
    new, old = random.sample((first, generator.changed(first)), 2)
    # A reference is a type without inner types that the change has left alone.
    kept = [node for node in schemas.reachable(old) if node["type"] in ("enum", "fixed")]
    shared = [node for node in schemas.reachable(new) if node["type"] in ("enum", "fixed") and node in kept]
    known: set[str] = set()
    imports = [schemas.text(random, node, known) for node in shared if random.random() < 0.3]
    encoded = []
    for _ in range(3):
        with suppress(values.Endless):
            encoded.append(base64.b64encode(values.value(random, new)).decode())
    return {
        "schema": schemas.text(random, new, set(known)),
        "old": schemas.text(random, old, set(known)),
        "imports": imports,
        # Confluent's serializers differ from Avro's for the schema `bytes`.
        "data": encoded if new["type"] != "bytes" else [],
    }


def refusals(_: Object, java: Object, ottla: Object) -> Iterator[Outcome]:
    def verdict(answer: Object) -> str:
        return "refused" if "error" in answer else "refused as a new schema" if answer["invalid"] else "valid"

    message = java.get("error") or java["invalid"] or ""
    reason = next((reason for words, reason in JAVA_FAILURES.items() if words in message), None)
    if reason is not None and "error" not in ottla and verdict(java) != verdict(ottla):
        yield f"refused by Java for {reason}", None, None
    else:
        yield verdict(java), verdict(java), verdict(ottla)


def texts(_: Object, java: Object, ottla: Object) -> Iterator[Outcome]:
    if "text" in java and "text" in ottla:
        yield "stored", java["text"], ottla["text"]
        yield "resolved", java["resolved"], ottla["resolved"]


def findings(_: Object, java: Object, ottla: Object) -> Iterator[Outcome]:
    if "findings" in java and "findings" in ottla:
        parts = [list(match.groups()) if match else ["AMBIGUOUS"] for match in map(FINDING.fullmatch, ottla["findings"])]
        yield java["findings"][0][0] if java["findings"] else "compatible", java["findings"], parts


def single(value: object) -> object:
    """`value` with single precision, since Java widens a float and Ottla shows its shortest digits. The encoding checks all bits."""
    if isinstance(value, dict):
        return {key: single(member) for key, member in value.items()}
    if isinstance(value, list):
        return [single(item) for item in value]
    return ctypes.c_float(value).value if isinstance(value, float) else value


def data(asked: Object, java: Object, ottla: Object) -> Iterator[Outcome]:
    # Java shows the bytes of a decimal, and Ottla its digits.
    if "decimal" in json.dumps(asked):
        return
    for encoded, first, second in zip(asked["data"], java.get("data", ()), ottla.get("data", ())):
        yield "encoded again", encoded, second.get("encoded", second)
        if "json" in first:
            yield "decoded", single(json.loads(first["json"])[0]), single(second.get("json", second))
        else:
            # Java cannot build a grammar for a record that contains itself, even in a branch that the value does not take.
            yield "beyond Java's stack", first["error"], "java.lang.StackOverflowError"


def compare(cases: list[tuple[Object, Object, Object]], aspect: Aspect) -> str:
    counts: Counter[str] = Counter()
    wrong = []
    for case in cases:
        for kind, java, ottla in aspect(*case):
            counts[kind] += 1
            if java != ottla:
                wrong.append(f"\n  {json.dumps(case[0])}\n    Java:  {java!r}\n    Ottla: {ottla!r}")
    if wrong:
        raise Failure(f"{len(wrong)} of {sum(counts.values())} results differ" + "".join(sorted(wrong, key=len)[:5]))
    return ", ".join(f"{count} {kind}" for kind, count in counts.most_common())


def ask(argv: list[str], questions: Path) -> list[Object]:
    with questions.open() as stdin:
        return [json.loads(line) for line in process.run(argv, 600, stdin=stdin).split("\n") if line]


def fetch(cache: Path, pom: Path = HERE / "pom.xml") -> Path:
    """The folder with the jars of Avro, and of the other libraries in `pom`."""
    for tool in ("java", "javac", "mvn"):
        if shutil.which(tool) is None:
            raise Skipped(f"no {tool} on the PATH")
    home = cache / f"avro-{hashlib.sha256(pom.read_bytes()).hexdigest()[:16]}"
    if not (home / "complete").exists():
        try:
            process.run(["mvn", "-B", "-q", "-f", pom, "dependency:copy-dependencies", f"-DoutputDirectory={home}"], 600)
        except Failure as failure:
            raise Skipped(f"Avro for Java could not be fetched: {failure}") from None
        (home / "complete").touch()
    return home


def build_example() -> str:
    argv = [os.environ.get("CARGO", "cargo"), "build", "--workspace", "--example", "avro_answers", "--message-format", "json"]
    messages = map(json.loads, process.run(argv, 1200, cwd=HERE).splitlines())
    return next(str(message["executable"]) for message in messages if message.get("executable"))
