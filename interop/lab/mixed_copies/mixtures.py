"""The recipes that make one data directory from the moments of a life.

    snapshot          One moment.
    two-pass          Copied once or twice while the node runs, and again after a clean stop, without deleting anything.
    live-copy         One pass over a running node: some entries are from one moment, and the others from the next.
    unpacked-over     A backup is unpacked over the directory of the stopped node.
    older-partition   The directory of one partition is replaced with that of a backup.
    older-metadata    The directory of the metadata log is replaced with that of a backup.
"""

from __future__ import annotations

import itertools
import shutil
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from random import Random

from . import files
from .life import MOMENTS, STOPPED, TOPICS, Life
from .node import OTTLA

# The recipe of each case number, in a cycle.
RECIPES = ["two-pass", "live-copy", "unpacked-over", "older-partition", "live-copy", "two-pass", "older-metadata", "snapshot"]
# A life counts as exhausted after this many known mixtures in a row.
MAX_REPEATS = 500


@dataclass(frozen=True)
class Mixture:
    life: Life
    recipe: str
    # The moments in the order of copying, each with the entries that it gives.
    layers: tuple[tuple[int, tuple[str, ...]], ...]
    number: int = field(compare=False)
    description: str = field(compare=False)

    @property
    def name(self) -> str:
        return f"{self.life.author}-{self.life.seed}-{self.number}"

    @property
    def forbids_losses(self) -> bool:
        """Whether Ottla wrote the files, and none of its records is missing."""
        return self.life.author == OTTLA and self.recipe in ("two-pass", "snapshot")

    @property
    def forbidden(self) -> frozenset[str]:
        """The values that no consumer may get. Only a copy that ends with the last moment knows of all deletions."""
        return self.life.unwanted if self.recipe == "two-pass" and self.layers[-1][0] == MOMENTS - 1 else self.life.aborted

    def build(self, target: Path) -> None:
        for moment, names in self.layers:
            files.copy(self.life.moment(moment), target, names)


def choose(life: Life, number: int, recipe: str | None) -> Mixture:
    recipe, random = recipe or RECIPES[number % len(RECIPES)], Random(f"{life.seed}/{number}")

    def whole(*moments: int) -> Mixture:
        return Mixture(life, recipe, tuple((it, (".",)) for it in moments), number, "+".join(map(str, moments)))

    def entries(moment: int) -> list[str]:
        return sorted(path.name for path in life.moment(moment).iterdir())

    old = min(random.sample(range(MOMENTS), 2))
    if recipe == "snapshot":
        return whole(old)
    if recipe == "two-pass":
        new = random.choice(STOPPED)
        return whole(*sorted(random.sample([it for it in range(new) if it not in STOPPED], random.randint(1, 2))), new)
    if recipe == "unpacked-over":
        new = random.choice(STOPPED)
        return whole(new, random.randrange(new))
    if recipe == "live-copy":
        # One pass over a running node, in the order of the names or of the file system.
        old = random.choice([0, 3])
        names = entries(old)
        if random.random() < 0.5:
            random.shuffle(names)
        count = random.randrange(1, len(names))
        layers = ((old, tuple(sorted(names[:count]))), (old + 1, tuple(sorted(names[count:]))))
        return Mixture(life, recipe, layers, number, f"{count} entries of {old}, {len(names) - count} of {old + 1}")
    name = "__cluster_metadata-0" if recipe == "older-metadata" else random.choice([*TOPICS, "__consumer_offsets"]) + "-0"
    new = random.choice(STOPPED)
    old = random.randrange(new)
    layers = ((new, tuple(it for it in entries(new) if it != name)), (old, (name,)))
    return Mixture(life, recipe, layers, number, f"{new} with {name} of {old}")


def distinct(lives: list[Life], first: int, recipe: str | None, scratch: Path) -> Iterator[Mixture]:
    """The mixtures of the lives in turn, from case `first` on."""
    for row in itertools.zip_longest(*(_distinct_of(life, first, recipe, scratch) for life in lives)):
        yield from filter(None, row)


def _distinct_of(life: Life, first: int, recipe: str | None, scratch: Path) -> Iterator[Mixture]:
    """Skips a mixture if an earlier one has the same files and checks."""
    chosen: set[Mixture] = set()
    built: set[tuple[bytes, bool, frozenset[str]]] = set()
    number = newest = first
    while number - newest < MAX_REPEATS:
        mixture, number = choose(life, number, recipe), number + 1
        if mixture in chosen:
            continue
        chosen.add(mixture)
        mixture.build(scratch)
        identity = files.digest(scratch), mixture.forbids_losses, mixture.forbidden
        shutil.rmtree(scratch)
        if identity not in built:
            built.add(identity)
            newest = number
            yield mixture
