"""The directory, the nodes and the size of input that the loads share."""

from __future__ import annotations

import itertools
import shutil
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from ... import process
from ...apache import cache_folder
from ...console import Kcat
from ...rest_proxy.client import start_node
from ...servers import Node, OttlaNode

PARTITIONS = 6
SMALL_SHARE = 0.001
MIN_COUNT = 10
TIMEOUT_S = 600

type Argv = tuple[str | Path, ...]


@dataclass(frozen=True)
class Site:
    """A node, and the binary whose tools manage it."""

    binary: Path
    node: Node

    def tool(self, *arguments: str | Path) -> str:
        return process.run([self.binary, *arguments, "--bootstrap-server", self.node.bootstrap], TIMEOUT_S)

    def create(self, topic: str, partitions: int = PARTITIONS, settings: Sequence[str] = ()) -> None:
        self.tool("topics", "--create", "--topic", topic, "--partitions", str(partitions), *(f"--config={it}" for it in settings))

    def remove(self, topic: str) -> None:
        self.tool("topics", "--delete", "--topic", topic)
        if isinstance(self.node, OttlaNode):
            self.tool("topics", "--purge", "--topic", topic)

    def records(self, topic: str) -> int:
        """The sum of the topic's end offsets."""
        return sum(int(line.rpartition(":")[2]) for line in self.tool("get-offsets", "--topic", topic).splitlines())


@dataclass(frozen=True)
class ServingSite(Site):
    """A synced node of Ottla, with the addresses of its REST proxy and its registry."""

    proxy: str
    registry: str


class Stage:
    """The surroundings of the loads of one size. Inputs and nodes are made when a load first needs them."""

    def __init__(self, ottla: Path, share: float, work: Path, cleanup: ExitStack) -> None:
        self.ottla = ottla
        self.work = work
        self.cleanup = cleanup
        self._share = share
        self._sites: dict[Path, ServingSite] = {}
        self._numbers = itertools.count()

    def count(self, large: int) -> int:
        """The size of an input on this stage, given the size of the large input."""
        return max(MIN_COUNT, round(large * self._share))

    def unique(self, prefix: str) -> str:
        return f"{prefix}-{next(self._numbers)}"

    def new_path(self, prefix: str) -> Path:
        return self.work / self.unique(prefix)

    def site_of(self, binary: Path) -> ServingSite:
        if binary not in self._sites:
            node, proxy, registry = start_node(binary, self.new_path("node"))
            self.cleanup.callback(node.kill)
            self._sites[binary] = ServingSite(binary=binary, node=node, proxy=proxy, registry=registry)
        return self._sites[binary]

    @property
    def site(self) -> ServingSite:
        """The node that the tools of both builds use, so that they read the same records."""
        return self.site_of(self.ottla)

    @contextmanager
    def topic(self, site: Site, partitions: int = PARTITIONS, settings: Sequence[str] = ()) -> Iterator[str]:
        """A new topic, whose files are removed after a successful run."""
        name = self.unique("topic")
        site.create(name, partitions, settings)
        yield name
        site.remove(name)

    def kcat(self, node: Node, *arguments: str) -> Argv:
        return (*self._kcat, "-b", node.bootstrap, *arguments)

    @cached_property
    def _kcat(self) -> Argv:
        kcat = Kcat(cache_folder())
        kcat.prepare()
        return tuple(kcat.argv)


@contextmanager
def running(binary: Path, node: Node) -> Iterator[Site]:
    """Starts a node of its own for a load, and then kills it and removes its files."""
    try:
        node.start()
        yield Site(binary=binary, node=node)
    finally:
        if node.is_running:
            node.kill()
        shutil.rmtree(node.home)


@contextmanager
def opened(ottla: Path, share: float) -> Iterator[Stage]:
    with tempfile.TemporaryDirectory(prefix="ottla-bench-") as work, ExitStack() as cleanup:
        yield Stage(ottla, share, Path(work), cleanup)
