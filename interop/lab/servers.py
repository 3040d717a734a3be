"""The broker under test: Ottla, Apache Kafka, or one that somebody else started."""

import base64
import os
import signal
import socket
import struct
import uuid

from . import process
from .process import Failure

PROPERTIES = """\
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:{controller_port}
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller_port}
advertised.listeners=PLAINTEXT://127.0.0.1:{port}
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
inter.broker.listener.name=PLAINTEXT
log.dirs={data}
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
group.initial.rebalance.delay.ms=0
"""


class Node:
    """One combined node on loopback whose files lie in one folder; both servers read the same node-1.properties."""

    name: str

    def __init__(self, home, settings=()):
        self.home = home
        self.data = home / "data-1"
        self.properties = home / "node-1.properties"
        self.log = home / "node-1.log"
        # Additional environment variables, and the ssl.SSLContext of a client if the first listener has TLS.
        self.environment, self.tls = {}, None
        self._process = None
        home.mkdir(parents=True, exist_ok=True)
        if not self.properties.exists():
            text = PROPERTIES.format(port=process.free_port(), controller_port=process.free_port(), data=self.data)
            self.properties.write_text(text + "".join(f"{line}\n" for line in settings))

    @property
    def bootstrap(self):
        for line in self.properties.read_text().splitlines():
            if line.startswith("advertised.listeners="):
                return line.split("://", 1)[1].split(",")[0]
        raise Failure(f"{self.properties} has no advertised.listeners")

    @property
    def pid(self):
        return self._process.pid

    @property
    def is_running(self):
        return self._process is not None and self._process.poll() is None

    def start(self, timeout_s=60):
        if not (self.data / "meta.properties").exists():
            self.format()
        with self.log.open("ab") as log:
            env = os.environ | self.environment
            self._process = process.start(self.argv(), stdin=process.subprocess.DEVNULL, stdout=log, stderr=log, env=env)
        process.wait_until(self._answers, timeout_s, f"{self.name} answers on {self.bootstrap}")

    def stop(self, timeout_s=60):
        """SIGTERM, which must end it with code 0 (143 for a JVM) in time."""
        ended, self._process = self._process, None
        if ended is None:
            return
        if process.end(ended, wait_s=timeout_s):
            raise Failure(f"{self.name} did not end within {timeout_s} s of SIGTERM{self._complaint()}")
        if ended.returncode not in (0, 143):
            raise Failure(f"{self.name} ended with code {ended.returncode} after SIGTERM{self._complaint()}")

    def kill(self):
        ended, self._process = self._process, None
        process.end(ended, signal.SIGKILL)

    def check_left_behind(self):
        """What a killed server leaves in its data directory beside what Apache Kafka knows."""

    def _answers(self):
        if self._process.poll() is not None:
            raise Failure(f"{self.name} ended with code {self._process.returncode}{self._complaint()}")
        return answers(self.bootstrap, self.tls)

    def _complaint(self):
        return process.last_lines(self.log.read_bytes())


class ApacheNode(Node):
    name = "apache"

    def __init__(self, apache, home, settings=(), format_options=()):
        super().__init__(home, settings)
        self._apache, self._format_options = apache, format_options

    def format(self):
        cluster = base64.urlsafe_b64encode(b"\x01" + uuid.uuid4().bytes[1:]).decode().rstrip("=")
        process.run(self._apache.tool("kafka-storage", "format", "-t", cluster, "-c", self.properties, *self._format_options), 60)

    def argv(self):
        return self._apache.server(self.properties)


class OttlaNode(Node):
    name = "ottla"

    def __init__(self, binary, home, settings=()):
        super().__init__(home, settings)
        self._binary = binary
        self._through = []

    def format(self):
        """Nothing: a node that is its own only voter formats an empty directory itself."""

    def run_through(self, argv):
        """Starts the node with this command in front from now on. It has to become the node, not to start it."""
        self._through = argv

    def configure(self, setting):
        with self.properties.open("a") as properties:
            properties.write(f"{setting}\n")

    def argv(self):
        has_admin = "ottla.admin.listener=" in self.properties.read_text()
        overrides = [] if has_admin else ["--override", "ottla.admin.listener="]
        return [*self._through, self._binary, "server-start", self.properties, *overrides]

    def check_left_behind(self):
        if not (self.data / "ottla.journal").exists():
            raise Failure("the killed ottla left no journal: nothing shows that the other one passes over it")


class Elsewhere:
    """A broker that was there before and stays: it is not restarted."""

    name = "elsewhere"

    def __init__(self, bootstrap):
        self.bootstrap = bootstrap

    def start(self):
        if not answers(self.bootstrap):
            raise Failure(f"nobody answers on {self.bootstrap}")

    def stop(self):
        """Not ours to stop."""


def answers(bootstrap, tls=None):
    """Whether a broker answers ApiVersions (key 18, version 0) at HOST:PORT."""
    host, port = bootstrap.rsplit(":", 1)
    request = struct.pack(">hhih", 18, 0, 1, -1)
    try:
        plain = socket.create_connection((host, int(port)), timeout=2)
        with tls.wrap_socket(plain, server_hostname=host) if tls else plain as connection:
            connection.sendall(struct.pack(">i", len(request)) + request)
            return len(connection.recv(4)) == 4
    except OSError:
        return False
