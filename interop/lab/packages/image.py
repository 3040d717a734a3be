"""The image without Docker: a root with its layout, and containers that start as its Dockerfile says."""

from __future__ import annotations

import importlib
import json
import os
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ..apache import cache_folder
from ..process import Skipped, wait_until
from ..releases import REPOSITORY
from .checks import STARTED, Client
from .machines import PATIENCE_S, Network, Server, Session, User, Volume, minimal_debian

DOCKER = REPOSITORY / "packaging/docker"


def read_yaml(text: str) -> list[Any]:
    try:
        yaml = importlib.import_module("yaml")
    except ImportError:
        raise Skipped("this Python has no PyYAML") from None
    return [document for document in yaml.safe_load_all(text) if document]


def base_root() -> Path:
    """A Debian root with the packages that the Dockerfile installs."""
    (packages,) = re.findall(r"--no-install-recommends (.*) \\", (DOCKER / "Dockerfile").read_text())
    return minimal_debian(cache_folder(), packages.split())


class Image:
    def __init__(self, work: Path, archive: Path) -> None:
        base = base_root()
        with Network(work) as network:
            volumes = [Volume(DOCKER, "/media/docker", True), Volume(archive, "/media/ottla.tgz", True)]
            builder = network.machine("builder", [base], volumes)
            builder.login().run("/media/docker/layout.sh", "/media/ottla.tgz")
        self.layers = [builder.changes, base]
        self.binary = builder.changes / "opt/kafka/bin/ottla"
        last_stage = (DOCKER / "Dockerfile").read_text().rpartition("\nFROM ")[2]
        instructions = dict(re.findall(r"^(USER|CMD) (.*)", last_stage, re.MULTILINE))
        self.uid, self.gid = map(int, instructions["USER"].split(":"))
        self.command: list[str] = json.loads(instructions["CMD"])
        self.environment = dict(re.findall(r"^ENV (\w+)=(.*)", last_stage, re.MULTILINE))

    def volume(self, path: Path, target: str = "/var/lib/kafka/data") -> Volume:
        """A volume that has the owner of its mount point in the image, as Docker's named volumes do."""
        path.mkdir(exist_ok=True)
        point = Path(f"{self.layers[0]}{target}").stat()
        os.chown(path, point.st_uid, point.st_gid)
        return Volume(path, target)

    def host_client(self, network: Network, bootstrap: str, options: Sequence[str] = ()) -> Client:
        return Client(network, [str(self.binary), "{}"], bootstrap, options)


class Container:
    def __init__(self, network: Network, image: Image, name: str, environment: Mapping[str, str], volumes: Sequence[Volume] = (),
                 ports: Mapping[int, int] | None = None, aliases: Sequence[str] = (), read_only: bool = False) -> None:
        self._image = image
        self.machine = network.machine(name, image.layers, volumes, aliases, read_only)
        variables = {"HOME": "/home/appuser", "HOSTNAME": name, **image.environment, **environment}
        self.shell: Session = self.machine.login(User(image.uid, image.gid, variables))
        for port, target in (ports or {}).items():
            network.publish(port, self.machine, target)

    def start(self, *command: str) -> Server:
        self.server = self.shell.start(*(command or self._image.command))
        return self.server

    def wait_until_healthy(self, *check: str) -> None:
        wait_until(lambda: self.shell.succeeds(*check), PATIENCE_S, f"{self.machine.name} is healthy", 1)

    def client(self, bootstrap: str = "localhost:9092") -> Client:
        """The tools, as `docker exec` runs them."""
        return Client(self.shell, ["/opt/kafka/bin/kafka-{}.sh"], bootstrap)


def start_all(containers: Sequence[Container]) -> None:
    for server in [container.start() for container in containers]:
        server.wait_for(STARTED, stdout_only=True)


def compose_up(network: Network, image: Image, services: Mapping[str, Any], folder: Path) -> list[Container]:
    """Starts the services of a compose file in `folder`. Knows `environment`, `ports` and `volumes`, in their usual forms."""
    containers = []
    for name, service in services.items():
        volumes = []
        for source, target in (text.split(":") for text in service.get("volumes", [])):
            is_path = source.startswith((".", "/"))
            volumes.append(Volume(folder / source, target, True) if is_path else image.volume(network.work / source, target))
        ports = {int(text.split(":")[-2]): int(text.split(":")[-1]) for text in service.get("ports", [])}
        environment = {key: str(value) for key, value in service["environment"].items()}
        containers.append(Container(network, image, name, environment, volumes, ports))
    start_all(containers)
    return containers
