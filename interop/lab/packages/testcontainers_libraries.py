"""The image, started with the variables, command and script that Testcontainers for Python and Node generate."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Sequence
from pathlib import Path

from .. import process
from ..apache import cache_folder
from ..credentials import CertificateAuthority, Login
from ..releases import REPOSITORY
from .image import Container, Image
from .machines import PATIENCE_S, Network, Volume, require
from .testcontainers import HOST, PUBLISHED

PYTHON_VERSION = "4.16.0"
NODE_VERSION = "12.2.0"
# Both libraries take the tag for a version of Confluent Platform.
IMAGE = "ottla:8.0.0"


def python(network: Network, image: Image, mode: str) -> str:
    # The library imports `packaging` without declaring it.
    packages = [f"testcontainers=={PYTHON_VERSION}", "packaging"]
    home = _install(f"pip-{PYTHON_VERSION}", [sys.executable, "-m", "pip", "install", *packages, "--target"])
    recorder = str(REPOSITORY / "interop/python/testcontainers_start.py")
    return _start(network, image, ["env", f"PYTHONPATH={home}", sys.executable, recorder, IMAGE, str(PUBLISHED), mode])


def node(network: Network, image: Image) -> str:
    return _start(network, image, _node_recorder())


def node_with_scram(network: Network, image: Image) -> str:
    ca = CertificateAuthority(network.work / "ca")
    settings = ca.server_settings("node")
    store = Path(settings["ssl.keystore.location"])
    store.chmod(0o644)
    login = Login(f"localhost:{PUBLISHED}", "SCRAM-SHA-512", "alice", "alice-secret", ca=ca.certificate)
    listener = {
        "port": 9096,
        "sasl": {"mechanism": login.mechanism, "user": {"name": login.user, "password": login.password}},
        "keystore": {"passphrase": settings["ssl.keystore.password"]},
    }
    return _start(network, image, [*_node_recorder(), json.dumps(listener)], [Volume(store, "/etc/kafka/secrets/server.keystore.pfx", True)],
                  ["--command-config", str(login.write_properties(network.work / "client.properties"))])


def _node_recorder() -> list[str]:
    require("node", "npm")
    home = _install(f"node-{NODE_VERSION}", ["npm", "install", "--ignore-scripts", "--no-audit", f"@testcontainers/kafka@{NODE_VERSION}", "--prefix"])
    return ["node", str(REPOSITORY / "interop/node/testcontainers_start.js"), f"{home}/node_modules/@testcontainers/kafka", IMAGE, str(PUBLISHED), HOST]


def _install(name: str, command: Sequence[str]) -> Path:
    """A cached directory, which `command` fills if it is new."""
    home = cache_folder() / f"testcontainers-{name}"
    if not (home / "complete").exists():
        process.run([*command, home], 600)
        (home / "complete").touch()
    return home


def _start(network: Network, image: Image, recorder: Sequence[str], volumes: Sequence[Volume] = (), options: Sequence[str] = ()) -> str:
    request = json.loads(network.run(*recorder))
    container = Container(network, image, HOST, request["environment"], volumes, {PUBLISHED: request["port"]})
    server = container.start(*request["command"])
    for path, text in request["files"].items():
        container.machine.login().write(path, text, "755")

    def is_ready() -> bool:
        server.check_running()
        if "awaited" in request:
            return bool(re.search(request["awaited"], server.output()))
        return all(container.shell.succeeds("nc", "-z", "localhost", str(port)) for port in request["exposed"])

    process.wait_until(is_ready, PATIENCE_S, "the library's wait ends", 0.5)
    image.host_client(network, f"localhost:{PUBLISHED}", options).round_trip()
    return "the library's wait ended; produced and consumed through a published port"
