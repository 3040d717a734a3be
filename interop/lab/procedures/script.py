"""Reads the scripts, and fills them with the commands of the manual."""

from __future__ import annotations

import re
import textwrap
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from ..mirroring import manual
from ..process import Failure

SCRIPTS = sorted(Path(__file__).with_name("scripts").glob("*.txt"))
# The pages with procedures, by their names in the scripts.
PAGES = {it.name: it for it in sorted(manual.DOCS.glob("operate/*.md"))}
PAGES["reference/tiered-storage.md"] = manual.DOCS / "reference/tiered-storage.md"
# The commands of this section need several hosts, so the scenario `cluster-init` runs them in place of a script.
ON_THREE_HOSTS = "production.md: A secured cluster"
HEADING_OR_BLOCK = re.compile(r"^##+ ([^\n]+)|^ *```(\w*)\n(.*?)^ *```", re.MULTILINE | re.DOTALL)
NO_COMMANDS = ("properties", "json", "yaml", "text")


class Command(NamedTuple):
    # Such as "disks.md: Replace a disk", or "disks.md" before the first subheading.
    section: str
    text: str


@dataclass
class Step:
    place: str
    line: str
    is_repeated: bool
    quoted: list[Command] = field(default_factory=list)
    output: str = "..."


def commands(pages: dict[str, Path] = PAGES) -> list[Command]:
    """The commands in the code blocks of all pages, without their comments."""
    found = []
    for name, page in pages.items():
        section = name
        for heading, kind, block in HEADING_OR_BLOCK.findall(page.read_text()):
            if heading:
                section = f"{name}: {heading}"
            elif kind in ("sh", "console"):
                lines = (re.sub(r"(^| )# .*", "", line).strip() for line, _, _ in manual.steps(kind, textwrap.dedent(block)))
                found += [Command(section, line) for line in lines if line]
            elif kind not in NO_COMMANDS:
                raise Failure(f"{section} has a block of the unknown kind {kind!r}; commands belong in `sh` blocks")
    return found


def read(script: Path, known: list[Command]) -> list[Step]:
    steps: list[Step] = []
    section = ""
    for number, line in enumerate(script.read_text().splitlines(), 1):
        mark, _, rest = line.partition(" ")
        if mark == "@":
            section = rest
        elif mark in ("$", "?"):
            step = Step(f"{script.name}:{number}", rest, mark == "?")
            for words in re.findall(r"{{(.+?)}}", rest):
                containing = {it for it in known if it.section == section and words in it.text}
                chosen = {it for it in containing if it.text.endswith(words)} or containing
                if len(chosen) != 1:
                    raise Failure(f"{step.place}: {words!r} must select one command of {section!r}, but selects {len(chosen)}")
                step.quoted.append(chosen.pop())
                step.line = step.line.replace("{{" + words + "}}", step.quoted[-1].text)
            steps.append(step)
        elif line and mark != "#":
            steps[-1].output += f"{line}..."
    return steps


def never_run(scripts: list[Path], known: list[Command]) -> list[Command]:
    quoted = {command for script in scripts for step in read(script, known) for command in step.quoted}
    return [it for it in known if it not in quoted and it.section != ON_THREE_HOSTS]
