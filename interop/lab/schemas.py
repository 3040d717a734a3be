"""Extracts Apache Kafka's message schemas from its jars."""

from __future__ import annotations

import re
import shutil
import zipfile
from pathlib import Path

from .apache import Apache

FOLDER = Path(__file__).resolve().parents[2] / "target" / "kafka-schemas"
# The jar that holds the schemas of each folder of crates/protocol/schema.
JARS = {
    "api": "kafka-clients",
    "group": "kafka-group-coordinator",
    "metadata": "kafka-metadata",
    "raft": "kafka-raft",
    "share": "kafka-share-coordinator",
    "storage": "kafka-storage",
    "streams": "kafka-streams",
    "transaction": "kafka-transaction-coordinator",
}
# A comment, or a string in group 1. A string may contain the marks of a comment.
COMMENT = re.compile(r'("(?:\\.|[^"\\])*")|//[^\n]*|/\*.*?\*/', re.DOTALL)


def extract(apache: Apache) -> Path:
    """Writes the schemas as plain JSON, without their comments, to a folder such as `FOLDER`/4.3. Returns that folder."""
    libs = apache.fetch()
    folder = FOLDER / libs.parent.name.removeprefix("apache-kafka-").rsplit(".", 1)[0]
    if folder.exists():
        shutil.rmtree(folder)
    for family, name in JARS.items():
        (path,) = libs.glob(f"{name}-[0-9]*.jar")
        (folder / family).mkdir(parents=True)
        with zipfile.ZipFile(path) as jar:
            for entry in jar.namelist():
                if entry.endswith(".json"):
                    text = COMMENT.sub(r"\1", jar.read(entry).decode())
                    (folder / family / Path(entry).name).write_text(text, encoding="utf-8")
    return folder
