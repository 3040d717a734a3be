"""The archive in a clean root, with the commands of Apache Kafka's quickstart, and `cargo install`."""

from __future__ import annotations

import os
from pathlib import Path

from .. import process
from ..releases import REPOSITORY
from .checks import STARTED, Client, expect
from .machines import Network, Session, User, Volume, require

SCRIPTS = ["bin/kafka-{}.sh"]


def unpack(network: Network, base: Path, archive: Path) -> Session:
    """An ordinary user's shell in the unpacked archive."""
    machine = network.machine("laptop", [base], [Volume(archive, "/tmp/ottla.tgz", True)])
    machine.login().run("useradd", "--uid", "1000", "--create-home", "reader")
    home = machine.login(User(1000, 1000, directory="/home/reader"))
    home.run("sh", "-ec", "mkdir 'my kafka'; tar -xzf /tmp/ottla.tgz -C 'my kafka' --strip-components 1")
    return machine.login(User(1000, 1000, {"HOME": "/home/reader"}, "/home/reader/my kafka"))


def quickstart(shell: Session) -> str:
    id = shell.run("bin/kafka-storage.sh", "random-uuid").strip()
    shell.run("bin/kafka-storage.sh", "format", "--standalone", "-t", id, "-c", "config/server.properties")
    server = shell.start("bin/kafka-server-start.sh", "config/server.properties")
    server.wait_for(STARTED)
    client = Client(shell, SCRIPTS)
    client.round_trip("quickstart-events")
    client.tool("console-producer", "--topic", "samples", "--command-config", "config/producer.properties", stdin="one\n")
    read = client.tool("console-consumer", "--topic", "samples", "--command-config", "config/consumer.properties", "--max-messages", "1")
    expect(read == "one\n", "the sample client properties work")
    # The machine has its own process ids, so this finds no other server.
    shell.run("bin/kafka-server-stop.sh")
    server.wait()

    shell.run("sh", "bin/kafka-server-start.sh", "-daemon", "config/server.properties")
    client.check_records("quickstart-events")
    expect(client.cluster_id() == id, "the cluster has the id that it was formatted with")
    expect(STARTED in shell.run("cat", "logs/kafkaServer.out"), "-daemon logs to logs/kafkaServer.out")
    shell.run("ls", "monitoring/alerts.yml", "monitoring/dashboard.json")
    expect("Apache License" in shell.run("cat", "LICENSE"), "the archive has the licence")
    expect("\ntokio " in shell.run("cat", "THIRD-PARTY-NOTICES"), "the notices list the crates")
    return "formatted, started, produced, consumed, stopped, and restarted with -daemon"


def separate_roles(shell: Session) -> str:
    id = shell.run("bin/kafka-storage.sh", "random-uuid").strip()
    for role, options in (("controller", ["--standalone"]), ("broker", [])):
        shell.run("bin/kafka-storage.sh", "format", *options, "-t", id, "-c", f"config/{role}.properties")
        shell.start("bin/kafka-server-start.sh", f"config/{role}.properties").wait_for(STARTED)
    Client(shell, SCRIPTS).round_trip()
    return "produced and consumed"


def kafka_3(shell: Session) -> str:
    id = shell.run("bin/kafka-storage.sh", "random-uuid").strip()
    shell.run("bin/kafka-storage.sh", "format", "-t", id, "-c", "config/kraft/server.properties")
    shell.start("bin/kafka-server-start.sh", "config/kraft/server.properties").wait_for(STARTED)
    Client(shell, SCRIPTS).round_trip()
    return "produced and consumed"


def cargo_install(network: Network, base: Path, root: Path | None) -> str:
    """Installs the checkout's last commit into `root`, by default a temporary directory."""
    require("cargo", "git")
    root = root or network.work / "installed"
    commit = process.run(["git", "-C", REPOSITORY, "rev-parse", "HEAD"], 60).strip()
    environment = dict(os.environ)
    if target := environment.get("CARGO_TARGET_DIR"):
        environment["CARGO_TARGET_DIR"] = str(REPOSITORY / target)
    install = ["cargo", "install", "--locked", "--force", "--git", REPOSITORY.as_uri(), "--rev", commit, "--root", root, "ottla"]
    process.run(install, 7200, env=environment, cwd=network.work)

    machine = network.machine("laptop", [base], [Volume(root / "bin/ottla", "/usr/local/bin/ottla", True)])
    machine.login().run("useradd", "--uid", "1000", "--create-home", "reader")
    shell = machine.login(User(1000, 1000, {"HOME": "/home/reader"}))
    server = shell.start("ottla", "server-start")
    server.wait_for(STARTED)
    Client(shell, ["ottla", "{}"]).round_trip()
    server.stop()
    return f"commit {commit[:7]} was installed, started, produced to and consumed from"
