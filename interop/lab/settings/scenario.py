"""Gives each input to Kafka's readers and to Ottla's. Ottla must read the same, or refuse for a documented reason."""

from __future__ import annotations

import json
import os
import re
from collections import Counter
from pathlib import Path
from random import Random

from .. import process
from ..apache import Apache
from ..process import Failure
from ..table import Table
from . import inputs

ROOT = Path(__file__).resolve().parents[3]
COUNT = 1000
# Each of these inputs needs a JVM of its own.
JVM_COUNT = 100

# The pairs that a reader returned, or its error.
Result = dict[str, str] | str

ROWS = {
    "properties": "properties files",
    "edited.properties": "UTF-8 and UTF-16 files, against their ASCII form",
    "variables": "KAFKA_* variables",
    "entry": "sasl.jaas.config",
    "jaas": "JAAS files",
    "options": "JVM options",
}

# The refusals of inputs that Kafka reads, by a part of Ottla's message. docs/reference/differences.md lists them.
REFUSALS = {
    "it ends with a backslash": "a final backslash",
    "gives a setting another value": "two values for one key",
    "Value not specified for key 'null'": "a symbol or number as a name",
    "Expected the name of a section": "a symbol or number as a name",
    "in a JAAS file, not with #": "a symbol or number as a name",
    "byte order mark hides": "a byte order mark before a listener's section",
}

# The command line of bin/kafka-run-class.sh, as far as it has options.
LAUNCH = "set -f; exec java " + " ".join(f"${name}" for name in inputs.SHELL_VARIABLES) + ' "$@"'


def run(apache: Apache, work: Path, seed: int, table: Table) -> None:
    kafka: dict[str, Result] = {}
    ottla: dict[str, Result] = {}
    with table.row("settings", "both readers run") as shown:
        for folder in ("kafka", "ottla", "scratch"):
            (work / folder).mkdir(parents=True)
        random = Random(seed)
        write_inputs(random, work)
        command = apache.program("read-settings", work / "kafka", work / "scratch", options=["-Dfile.encoding=UTF-8"])
        output = process.run(command, 600) + launch_jvms(random, work, command[command.index("-cp") + 1])
        kafka, ottla = parse(output), parse(process.run([build_reader(), work / "ottla"], 120))
        shown.append(f"{len(ottla)} inputs of seed {seed}")
    for kind, title in ROWS.items() if ottla else ():
        with table.row("settings", title) as shown:
            names = sorted(name for name in ottla if name.partition(".")[2] == kind)
            shown.append(compare(names, kafka, ottla, work))


def write_inputs(random: Random, work: Path) -> None:
    def write(name: str, content: bytes, for_kafka: bytes | None = None) -> None:
        (work / "ottla" / name).write_bytes(content)
        (work / "kafka" / name).write_bytes(content if for_kafka is None else for_kafka)

    for index in range(COUNT):
        write(f"{index}.properties", inputs.properties(random, "éü").encode("latin-1"))
        text = "a=b\n" + inputs.properties(random, ("xé", "x데"))
        escaped = re.sub("[é데]", lambda match: f"\\u{ord(match[0]):04x}", text)
        write(f"{index}.edited.properties", text.encode(random.choice(("utf-8", "utf-8-sig", "utf-16"))), escaped.encode())
        write(f"{index}.variables", environment(inputs.variables(random)))
        for kind, text in (("entry", inputs.jaas_entry(random)), ("jaas", inputs.jaas_file(random))):
            # Only Ottla skips a leading byte order mark.
            write(f"{index}.{kind}", text.encode(), text.removeprefix("\ufeff").encode())


def launch_jvms(random: Random, work: Path, class_path: str) -> str:
    output = ""
    for index in range(JVM_COUNT):
        name = f"{index}.options"
        variables = inputs.jvm_options(random, work / "scratch" / name)
        (work / "ottla" / name).write_bytes(environment(variables))
        argv = ["bash", "-c", LAUNCH, "java", "-Xint", "-cp", class_path.split(os.pathsep)[0], "SettingReaders", name]
        printed = process.run(argv, 60, env={"PATH": os.environ["PATH"], **variables}, codes=(0, 1))
        output += printed if printed.startswith(name) else f"{name} error {b'The JVM does not start'.hex()}\n"
    return output


def environment(variables: dict[str, str]) -> bytes:
    return "\0".join(f"{name}={text}" for name, text in variables.items()).encode()


def build_reader() -> str:
    cargo = os.environ.get("CARGO", "cargo")
    argv = [cargo, "build", "--workspace", "--example", "read_sources", "--message-format", "json"]
    messages = map(json.loads, process.run(argv, 1200, cwd=ROOT).splitlines())
    return next(str(message["executable"]) for message in messages if message.get("executable"))


def parse(output: str) -> dict[str, Result]:
    def text(digits: str) -> str:
        return bytes.fromhex(digits).decode()

    results: dict[str, Result] = {}
    for name, outcome, *rest in map(str.split, output.splitlines()):
        pairs = (pair.partition("=") for pair in rest)
        results[name] = {text(key): text(value) for key, _, value in pairs} if outcome == "ok" else text(rest[0])
    return results


def verdict(kafka: Result, ottla: Result) -> str | None:
    """The class of an accepted outcome, or None."""
    if isinstance(ottla, str):
        if isinstance(kafka, str):
            return "refused by both"
        return next((f"refused by Ottla for {kind}" for words, kind in REFUSALS.items() if words in ottla), None)
    # The variable that the image happens to write last can leave an empty key.
    return "read alike" if not isinstance(kafka, str) and {"": "", **kafka} == {"": "", **ottla} else None


def compare(names: list[str], kafka: dict[str, Result], ottla: dict[str, Result], work: Path) -> str:
    counts: Counter[str] = Counter()
    wrong = []
    for name in names:
        content = (work / "ottla" / name).read_bytes()
        outcome = verdict(kafka[name], ottla[name])
        if outcome is None:
            wrong.append(f"\n  {name}: {content!r}\n    Kafka: {kafka[name]!r}\n    Ottla: {ottla[name]!r}")
        else:
            counts[outcome] += 1
    if wrong:
        raise Failure(f"{len(wrong)} of {len(names)} inputs differ" + "".join(sorted(wrong, key=len)[:5]))
    if counts["read alike"] * 4 < len(names):
        raise Failure(f"too few inputs are valid: {dict(counts)}")
    return ", ".join(f"{count} {outcome}" for outcome, count in counts.most_common())
