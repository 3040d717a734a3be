"""The usual source of the scenarios: Apache Kafka under the conditions of a managed service in another region.

Proxies add 80 ms to each round trip, and the users of the link and the mirror have only the documented rights. A scenario fails
unless the brokers' logs show that the quota has throttled its remote user.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

from .. import process, servers
from ..apache import NEWEST, Apache
from ..cluster import Cluster
from ..credentials import Login, write_properties
from ..mirroring.sides import Java, Side, Topic
from ..process import Failure
from .clusters import (
    MECHANISM,
    SETTINGS,
    SMALL_JVM,
    START_S,
    Security,
    ZooKeeper,
    ZooKeeperBroker,
    configure,
    read_properties,
)
from .distance import Distance
from .link import Link

BROKERS = 3
# The bytes per second that each broker allows a remote user. Apache Kafka lets a burst of ten seconds' worth pass.
QUOTA = 40_000
# A topic with more than such a burst on each broker, so that each of its readers is throttled.
BALLAST, BALLAST_RECORDS, BALLAST_RECORD_BYTES = "ballast", 180, 10_000
BROKER_SETTINGS = (
    *SETTINGS,
    f"default.replication.factor={BROKERS}",
    "min.insync.replicas=2",
    "auto.create.topics.enable=false",
    "num.network.threads=1",
    "broker.session.timeout.ms=60000",
    # The share coordinator's periodic writes would look like changes that a link has made.
    "share.coordinator.cold.partition.snapshot.interval.ms=86400000",
    "share.coordinator.state.topic.prune.interval.ms=86400000",
)
# The operation, resource type, pattern type and name.
Acl = tuple[str, str, str, str]
# The rights that docs/reference/cluster-mirrors.md lists for the link's user, in the order in which a link needs them.
LINK_ACLS = (
    ("READ", "TOPIC", "LITERAL", "*"),
    ("DESCRIBE_CONFIGS", "TOPIC", "LITERAL", "*"),
    ("DESCRIBE", "CLUSTER", "LITERAL", "kafka-cluster"),
    ("DESCRIBE", "GROUP", "LITERAL", "*"),
    ("DESCRIBE_CONFIGS", "GROUP", "LITERAL", "*"),
)


class Service:
    """Three brokers with an authorizer.

    Remote users log in with TLS and SCRAM across a `Distance`, and have a quota. The application logs in nearby.
    Only the scenario's own checks use the plain listener, as a super user.
    """

    def __init__(self, apache: Apache, java: Java, work: Path, running: ExitStack, release: str = NEWEST) -> None:
        """Configures the brokers; releases before 4 get a ZooKeeper. Closing `running` ends them."""
        self._work, self.security = work, Security(work)
        self.has_zookeeper = int(release.partition(".")[0]) < 4
        self.nodes: list[servers.Node]
        if self.has_zookeeper:
            zookeeper = running.enter_context(closing(ZooKeeper(apache, release, work / "source")))
            self.nodes = [running.enter_context(closing(ZooKeeperBroker(zookeeper, number + 1, BROKERS, BROKER_SETTINGS)))
                          for number in range(BROKERS)]
        else:
            members = [("apache", "broker,controller"), *[("apache", "broker")] * (BROKERS - 1)]
            cluster = Cluster(Apache(apache.cache, release), None, work / "source", members, BROKERS, BROKER_SETTINGS)
            running.push(cluster)
            self.nodes = list(cluster.nodes.values())
        self._distances = []
        for node in self.nodes:
            node.environment["JAVA_TOOL_OPTIONS"] = f"{SMALL_JVM['JAVA_TOOL_OPTIONS']} -Dinterop.quota.log=DEBUG"
            port = process.free_port()
            self._distances.append(running.enter_context(closing(Distance(port))))
            self.security.secure(node)
            self.security.add_listener(node, "REMOTE", port, self._distances[-1].port)
        self.operator = Side(java, "source", self.nodes[0].bootstrap, work)

    def start(self, settings: dict[str, str] | None = None) -> None:
        """Starts the brokers with further settings."""
        for node in self.nodes:
            configure(node, settings or {})
        with ThreadPoolExecutor(BROKERS) as pool:
            list(pool.map(lambda node: node.start(START_S), self.nodes))
        process.wait_until(lambda: self.operator.do("brokers") == BROKERS, START_S, "all brokers have joined", 1)
        self._settle()

    def stop(self) -> None:
        for node in reversed(self.nodes):
            node.stop(START_S)

    def cut_off(self) -> None:
        """Remote users get no further response. The brokers and the application keep running."""
        for distance in self._distances:
            distance.silence()

    def move_leaders(self, topics: Iterable[str]) -> None:
        for topic in topics:
            self.operator.do("reassign", topic)
        self._settle()

    def write_ballast(self) -> None:
        self.operator.create(Topic(BALLAST, BROKERS), BROKERS)
        self.operator.do("write-large", BALLAST, BALLAST_RECORDS, BALLAST_RECORD_BYTES)

    def allow(self, user: str, acls: Iterable[Acl]) -> None:
        for acl in acls:
            self.operator.do("acl", "ALLOW", user, *acl)

    def nearby_user(self, user: str, acls: Iterable[Acl]) -> Login:
        login = self.security.login(self.nodes[0], user)
        self.operator.do("user", user, MECHANISM, login.password)
        self.allow(user, acls)
        return login

    def remote_user(self, user: str, acls: Iterable[Acl]) -> Login:
        for key in ("consumer_byte_rate", "producer_byte_rate"):
            self.operator.do("quota", "user", user, key, QUOTA)
        return replace(self.nearby_user(user, acls), bootstrap=",".join(f"127.0.0.1:{it.port}" for it in self._distances))

    def link(self, ottla: Path, target: str, acls: Iterable[Acl] = LINK_ACLS) -> Link:
        """A link of the user `link` that is not created yet. The target needs the config provider `file` for the password."""
        login = self.remote_user("link", acls)
        secret = write_properties(self._work / "secret.properties", {"password": login.password})
        file = replace(login, password=f"${{file:{secret}:password}}").write_properties(self._work / "reference.properties")
        link = Link(ottla, target, self._work, read_properties(file) | {"sync.interval.ms": "2000"})
        link.source_options = ["--source-config", login.write_properties(self._work / "source.properties")]
        return link

    def require_throttled(self, user: str, api: str = "Fetch") -> int:
        """The number of the user's requests that the brokers have logged as throttled. Fails if there is none."""
        line = re.compile(rf"Quota violated for sensor \({api}-{user}:", re.IGNORECASE)
        if not (count := sum(len(line.findall(node.log.read_text())) for node in self.nodes)):
            raise Failure(f"the source has throttled no {api} request of the user {user}")
        return count

    def _settle(self) -> None:
        process.wait_until(lambda: self.operator.do("settle"), START_S, "the preferred replicas lead", 1)
