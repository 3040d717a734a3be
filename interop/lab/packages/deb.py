"""The Debian package in a clean root. The test plays systemd: it reads the unit, and listens on the notify socket."""

from __future__ import annotations

import socket
from pathlib import Path

from .. import process
from ..process import Failure
from .checks import Client, expect
from .machines import PATIENCE_S, Machine, Network, Server, User, Volume, require

UNIT = "/lib/systemd/system/ottla.service"
PROPERTIES = "/etc/ottla/server.properties"
DATA = "/var/lib/ottla/data"


def life(network: Network, base: Path, package: Path) -> str:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as messages:
        path = network.work / "notify"
        messages.bind(str(path))
        messages.settimeout(PATIENCE_S)
        path.chmod(0o777)
        machine = network.machine("server", [base], [Volume(package, "/tmp/ottla.deb", True), Volume(path, "/run/notify")])
        root, service = machine.login(), Service(machine, messages)
        nobody = machine.login(User(65534, 65534))
        client = Client(nobody, ["/usr/lib/ottla/bin/kafka-{}.sh"])

        root.run("dpkg", "--install", "/tmp/ottla.deb")
        expect(root.run("dpkg", "--verify", "ottla") == "", "the files match their checksums")
        root.run("ls", "/usr/share/man/man1/ottla-server-start.1.gz", "/usr/share/doc/ottla/guide/install.md")
        root.run("ls", "/usr/share/ottla/monitoring/alerts.yml", "/usr/share/ottla/monitoring/dashboard.json")
        root.run("bash", "-ec", "source /usr/share/bash-completion/completions/ottla; complete -p ottla")
        expect(root.run("ls", "-A", "/var/lib/ottla") == "", "the installation formats nothing")
        root.run("sed", "-i", "s|^listeners=PLAINTEXT://localhost|listeners=PLAINTEXT://|", PROPERTIES)
        server = service.start()
        service.wait_for("READY=1")
        expect(not root.succeeds("ls", "/etc/ottla/first-start"), "only the first start may format the directories of a reachable node")
        client.round_trip()
        id = client.cluster_id()
        for private in ("/etc/ottla", DATA):
            expect(not nobody.succeeds("ls", private), f"other users cannot read {private}")

        root.run("sh", "-c", f"echo num.partitions=5 >>{PROPERTIES}")
        root.run("dpkg", "--install", "/tmp/ottla.deb")
        client.check_records()
        service.stop(server)
        files = ("sh", "-c", f"find {DATA} -type f | sort | xargs sha256sum")
        before = root.run(*files)
        root.run("dpkg", "--remove", "ottla")
        expect("num.partitions=5" in root.run("cat", PROPERTIES), "an upgrade and a removal keep the configuration")
        root.run("dpkg", "--purge", "ottla")
        expect(not root.succeeds("ls", "/etc/ottla"), "a purge removes the configuration")
        expect(before and root.run(*files) == before, "a purge keeps the data")

        root.run("dpkg", "--install", "/tmp/ottla.deb")
        server = service.start()
        service.wait_for("READY=1")
        client.check_records()
        expect(client.cluster_id() == id, "a later start does not format again")
        service.stop(server)
        join_cluster(machine, service)
    return "installed, started, produced, consumed, reinstalled, removed and purged with the data kept; systemd was notified"


def join_cluster(machine: Machine, service: Service) -> None:
    """A voter of a larger cluster does not format itself, and extends its start timeout while it waits for the others."""
    root = machine.login()
    settings = "log.dirs=/var/lib/ottla/other\ncontroller.quorum.voters=1@localhost:9093,2@localhost:9094,3@localhost:9095\n"
    root.run("sh", "-c", f"cat >>{PROPERTIES}", stdin=settings)
    server = service.start()
    expect("storage format" in service.wait_for("STATUS=Failed to start"), "the status says how to format")
    server.wait(1)
    id = root.run("ottla", "storage", "random-uuid").strip()
    root.run("runuser", "-u", "ottla", "--", "ottla", "storage", "format", "--cluster-id", id, "--config", PROPERTIES)
    service.start()
    for _ in range(2):
        service.wait_for("EXTEND_TIMEOUT_USEC=")


class Service:
    def __init__(self, machine: Machine, messages: socket.socket) -> None:
        self._machine, self._messages = machine, messages
        self._after_start = "true"

    def start(self) -> Server:
        root = self._machine.login()
        text = root.run("cat", UNIT)
        unit = _assignments(text)
        expect(unit["Type"] == "notify", "the unit waits for a notification")
        variables = _assignments(unit["Environment"])
        for line in text.splitlines():
            key, _, path = line.partition("=-")
            if key == "EnvironmentFile" and root.succeeds("test", "-e", path):
                variables |= _assignments(root.run("cat", path))
        self._after_start = unit["ExecStartPost"].lstrip("+")
        uid, gid = (int(root.run("id", option, unit["User"])) for option in ("-u", "-g"))
        user = User(uid, gid, variables | {"NOTIFY_SOCKET": "/run/notify"}, unit["WorkingDirectory"])
        return self._machine.login(user).start("sh", "-c", f"umask {unit['UMask']}; exec {unit['ExecStart']}")

    def stop(self, server: Server) -> None:
        server.stop()
        self.wait_for("STOPPING=1")

    def wait_for(self, text: str) -> str:
        """The next message with this text. Only extensions of the start timeout may precede it."""
        for _ in range(30):
            try:
                message = self._messages.recv(4096).decode()
            except TimeoutError:
                break
            if "READY=1" in message:
                self._machine.login().run("sh", "-c", self._after_start)
            if text in message:
                return message
            expect("EXTEND_TIMEOUT_USEC=" in message, f"{text} comes next, not {message!r}")
        raise Failure(f"the server did not send {text}")


def _assignments(text: str) -> dict[str, str]:
    return dict(line.partition("=")[::2] for line in text.splitlines() if "=" in line and not line.startswith("#"))


def verify_unit(work: Path, package: Path) -> str:
    require("systemd-analyze", "dpkg-deb")
    work.mkdir(parents=True)
    process.run(["dpkg-deb", "--extract", package, work], PATIENCE_S)
    # The check looks for the program on this machine.
    unit = work / "ottla.service"
    unit.write_text(Path(f"{work}{UNIT}").read_text().replace("ExecStart=", f"ExecStart={work}"))
    complaints = process.run(["sh", "-c", 'systemd-analyze verify --man=no "$0" 2>&1', unit], PATIENCE_S)
    expect("ottla.service" not in complaints, f"systemd has no complaints: {complaints}")
    return "no complaints"
