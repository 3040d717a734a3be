"""Three libraries write numbered records of 1,000 keys, and a user with few rights changes the partition counts of their topics."""

from __future__ import annotations

import base64
import json
import re
import urllib.request
from collections import defaultdict
from collections.abc import Callable, Collection
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

from . import clients, process
from .apache import HERE, Apache
from .credentials import Login, jaas
from .default_cluster import IDS, PATIENCE_S, Cluster, Place
from .matrix import install
from .process import Failure, Skipped
from .soak.agents import JAVA, LIBRDKAFKA, Agent, Client, ClientError
from .soak.history import Record, Row
from .table import Table

NAME = "repartition"
SARAMA = "sarama"
PARTITIONERS = {JAVA: "murmur2", LIBRDKAFKA: "consistent", SARAMA: "fnv1a"}
# The counts that each library's topics get, one after the other. All begin with 6.
PATHS = [(12, 4, 1), (4,), (1,)]
KEYS = [f"key-{number}" for number in range(1000)]
# The share of each partition that a group has consumed.
GROUPS: dict[str, Callable[[int], float]] = {"done": lambda _: 1, "new": lambda _: 0, "half": lambda _: 0.5, "skewed": lambda it: it % 3 / 2}
# The header of a record with the schema 1, which is an Avro int. Twice a small number is its encoding.
FRAME = "\0\0\0\0\1"
SETTINGS = ["default.replication.factor=3", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=3",
            "transaction.state.log.num.partitions=1", "log.cleaner.backoff.ms=500", "auto.create.topics.enable=false",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS;User:admin",
            "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT",
            "listener.name.login.sasl.enabled.mechanisms=PLAIN",
            "listener.name.login.plain.sasl.jaas.config=" + jaas("PLAIN", user_admin="admin", user_operator="operator", user_tenant="tenant"),
            "ottla.backup.enable=true", "ottla.backup.all.topics=true", "ottla.backup.interval.ms=5000"]


def run(apache: Apache, ottla: Path | None, work: Path, table: Table) -> None:
    if ottla is None:
        raise Skipped("needs the ottla binary")
    with ExitStack() as stack:
        site = Site(stack, apache, ottla, work)
        topics = [Topic(site, library, path) for library in PARTITIONERS for path in PATHS]
        steps: dict[str, Callable[[], str]] = {"first records": partial(_prepare, site, topics)}
        steps |= {it.name: it.follow_path for it in topics}
        steps |= {"restore": partial(_restore, site, topics[0]), "Apache after": partial(_open_with_apache, site, topics)}
        for name, step in steps.items():
            with table.row(NAME, name) as shown:
                shown.append(step())
            if not shown:
                return


class Site:
    """A cluster with ACLs, a registry and the backup, and its clients."""

    def __init__(self, stack: ExitStack, apache: Apache, ottla: Path, work: Path) -> None:
        self.ottla, self.work, self.registry = ottla, work, _free_address()
        places, logins = {}, [_free_address() for _ in IDS]
        for id, login in zip(IDS, logins):
            broker, controller = _free_address(), _free_address()
            own = [f"listeners=PLAINTEXT://{broker},CONTROLLER://{controller},LOGIN://{login}", f"advertised.listeners=PLAINTEXT://{broker},LOGIN://{login}",
                   f"ottla.schema.registry.listener={self.registry if id == 1 else ''}"]
            places[id] = Place(broker, controller, "", work / f"data-{id}", settings=own)
        self.login = ",".join(logins)
        (work / "bucket").mkdir(parents=True)
        (work / "clients").mkdir()
        self.cluster = stack.enter_context(closing(Cluster(apache, ottla, work, places, [*SETTINGS, f"ottla.tiering.url=file://{work}/bucket"])))
        programs = {
            JAVA: apache.program("soak-agent", options=["-XX:TieredStopAtLevel=1"]),
            LIBRDKAFKA: [*clients.librdkafka(apache.cache), HERE / "python" / "confluent_kafka_soak.py"],
        }
        self._agents = {name: stack.enter_context(closing(Agent(name, argv, work))) for name, argv in programs.items()}

    def client(self, library: str, kind: str, settings: dict[str, object], topic: str = "") -> Client:
        return Client(self._agents[library], kind, Login(self.cluster.bootstrap), settings, topic)

    def tool(self, line: str, user: str = "", codes: Collection[int] = (0,)) -> str:
        connection: list[object] = ["--bootstrap-server", self.login if user else self.cluster.bootstrap]
        if user:
            connection += ["--command-config", Login(self.login, "PLAIN", user, user).write_properties(self.work / f"{user}.properties")]
        output = process.run([self.ottla, *line.split(), *connection], PATIENCE_S, codes=codes)
        with (self.work / "tools.log").open("a") as log:
            print(f"$ ottla {line}\n{output}", file=log)
        return output

    def read(self, topic: str, partitions: int) -> list[Row]:
        with closing(self.client(JAVA, "admin", {})) as admin, closing(self.client(JAVA, "consumer", {"fetch.max.wait.ms": 10})) as reader:
            ends = admin.call("offsets", partitions=[(topic, it) for it in range(partitions)], at="end")
            return sorted(Row(*row) for row in reader.call("read", topic=topic, ends=list(enumerate(ends))))


class Topic:
    """A compacted topic that one library writes to."""

    def __init__(self, site: Site, library: str, path: tuple[int, ...]) -> None:
        self._site, self._library, self._path = site, library, path
        self.name, self.partitions, self._next = "-".join(["t", library, *map(str, path)]), 6, 0

    def fill(self) -> None:
        """Writes two numbers of each key, and stops compaction once it has removed a first one."""
        validation = " --config confluent.value.schema.validation=true" if self._library != SARAMA else ""
        self._site.tool(f"topics create {self.name} --partitions 6 --config cleanup.policy=compact --config max.compaction.lag.ms=100{validation}")
        request = urllib.request.Request(f"http://{self._site.registry}/subjects/{self.name}-value/versions", json.dumps({"schema": '"int"'}).encode(),
                                         {"Content-Type": "application/json", "Authorization": "Basic " + base64.b64encode(b"admin:admin").decode()})
        urllib.request.urlopen(request, timeout=PATIENCE_S).close()
        self._write()
        self._write()

        def is_compacted() -> bool:
            # Only an append closes the active segment, and only a closed segment is compacted.
            self._abort()
            return len(self.read()) < 2 * len(KEYS)

        process.wait_until(is_compacted, PATIENCE_S, f"{self.name} is compacted")
        self._site.tool(f"topics set {self.name} max.compaction.lag.ms=30d min.compaction.lag.ms=7d")

    def follow_path(self) -> str:
        return "; ".join(self._change(count) for count in self._path)

    def read(self) -> list[Row]:
        """The records. Each key's numbers must be in one partition, in order and without a gap up to the newest."""
        rows = self._site.read(self.name, self.partitions)
        histories = defaultdict(list)
        for row in rows:
            histories[row.key].append((row.partition, self._number(row)))
        for key in KEYS:
            history = histories[key]
            if not history or history != [(history[0][0], it) for it in range(self._next - len(history), self._next)]:
                raise Failure(f"{key} of {self.name} has the partitions and numbers {history}")
        return rows

    def _change(self, count: int) -> str:
        site, command = self._site, f"topics repartition {self.name}"
        self._abort()
        if f"Partitioner: {PARTITIONERS[self._library]}" not in site.tool(f"{command} --partitions {count} --execute", "operator"):
            raise Failure("the plan has another partitioner")
        if "__ottla_repartition" in site.tool("topics list", "tenant"):
            raise Failure("a user with rights on all topics sees the copy")
        self._write()
        self._abort()
        before = self.read()
        consumed = {group: self._commit(f"{self.name}-{group}", before, share) for group, share in GROUPS.items()}
        plan = site.tool(f"{command} --finish --allow-repeats", "operator")
        planned = {group: int(found) for group, found in re.findall(rf"^{self.name}-(\w+) +stopped +\d+ +(\d+)", plan, re.MULTILINE)}
        site.tool(f"{command} --finish --execute" + (" --allow-repeats" if any(planned.values()) else ""), "operator")
        is_multiple, self.partitions = count % self.partitions == 0, count
        after = self.read()
        if _contents(after) != _contents(before):
            raise Failure(f"{self.name} has other records than before")
        repeated = {group: self._repeats(f"{self.name}-{group}", after, consumed[group]) for group in GROUPS}
        if repeated != planned or repeated["done"] or repeated["new"] or is_multiple and any(repeated.values()):
            raise Failure(f"the groups repeat {repeated}, and the plan said {planned}")
        self._require_refusals(before)
        self._write()
        self.read()
        return f"to {count}: {len(after)} records, {sum(repeated.values())} repeats"

    def _write(self) -> None:
        """Writes the next number of each key, to the partition that the library chooses."""
        if self._library == SARAMA:
            job = f"mode=produce bootstrap={self._site.cluster.bootstrap} topic={self.name}\n" + "".join(f"{key}={self._next}\n" for key in KEYS)
            (file := self._site.work / f"{self.name}.job").write_text(f"{job}\n")
            with file.open() as lines:
                output = process.run(install.command(SARAMA), PATIENCE_S, stdin=lines)
            if output.count('"acked"') != len(KEYS):
                raise Failure(f"Sarama has failed{process.last_lines(output.encode())}")
        else:
            with closing(self._site.client(self._library, "producer", {"compression.type": "lz4"})) as producer:
                producer.call("send", topic=self.name, records=[Record(-1, key, FRAME + chr(2 * self._next)) for key in KEYS])
        self._next += 1

    def _number(self, row: Row) -> int:
        value = row.value or ""
        return value.count("x") if self._library == SARAMA else ord(value[-1]) // 2

    def _abort(self) -> None:
        keys = {row.partition: row.key for row in self.read()}
        with closing(self._site.client(JAVA, "producer", {"transactional.id": self.name})) as producer:
            producer.call("begin")
            producer.call("send", topic=self.name, records=[Record(partition, key, FRAME + "~") for partition, key in keys.items()])
            producer.call("abort")

    def _require_refusals(self, before: list[Row]) -> None:
        """A key in its former partition is refused if it has moved, and so is a value without a schema."""
        homes = {row.key: row.partition for row in self.read()}
        moved = [Record(row.partition, row.key, FRAME + "~") for row in before if homes[row.key] != row.partition < self.partitions]
        cases = {"The key belongs in": moved[:1], "has no schema id": [Record(homes[KEYS[0]], KEYS[0], "text")] if self._library != SARAMA else []}
        for reason, records in cases.items():
            with closing(self._site.client(JAVA, "producer", {})) as producer:
                try:
                    if records and producer.call("send", topic=self.name, records=records):
                        raise Failure(f"{self.name} has accepted {records}")
                except ClientError as error:
                    if reason not in str(error):
                        raise

    def _commit(self, group: str, rows: list[Row], share: Callable[[int], float]) -> set[tuple[object, object]]:
        """Gives `group` a position, and returns the records before it."""
        consumed, lines = [], []
        for partition in range(self.partitions):
            own = [row for row in rows if row.partition == partition]
            read = own[:int(len(own) * share(partition))]
            consumed += read
            lines.append(f"{self.name},{partition},{read[-1].offset + 1 if read else 0}\n")
        (file := self._site.work / f"{group}.csv").write_text("".join(lines))
        self._site.tool(f"consumer-groups --reset-offsets --group {group} --from-file {file} --execute")
        return _contents(consumed)

    def _repeats(self, group: str, rows: list[Row], consumed: set[tuple[object, object]]) -> int:
        """Reads in `group` to the end, without a commit. Returns the number of records that it had consumed before."""
        described = [line.split() for line in self._site.tool(f"kafka-consumer-groups.sh --describe --group {group}").splitlines()]
        offsets = {int(it[2]): int(it[3]) for it in described if it[:2] == [group, self.name]}
        ahead = {row for row in rows if row.offset >= offsets[row.partition]}
        if group.endswith("skewed"):
            seen: set[Row] = set()
            with closing(self._site.client(JAVA, "consumer", {"group.id": group}, self.name)) as consumer:

                def has_read_all() -> bool:
                    seen.update(Row(*it) for it in consumer.call("poll"))
                    return seen >= ahead

                process.wait_until(has_read_all, PATIENCE_S, f"{group} has read the rest")
            ahead = seen
        if skipped := _contents(rows) - consumed - _contents(ahead):
            raise Failure(f"{group} skips {len(skipped)} records")
        return len(_contents(ahead) & consumed)


def _prepare(site: Site, topics: list[Topic]) -> str:
    site.cluster.create()
    for user, rights in [("operator", "--cluster --operation Alter --operation DescribeConfigs"), ("operator", "--group * --operation Describe"),
                         ("operator", "--topic t- --resource-pattern-type prefixed --operation Read --operation Delete --operation AlterConfigs"),
                         ("operator", "--group t- --resource-pattern-type prefixed --operation Read"), ("tenant", "--topic * --operation All")]:
        site.tool(f"acls --add --allow-principal User:{user} {rights}")
    with ThreadPoolExecutor(3) as threads:
        list(threads.map(Topic.fill, topics))
    return f"{len(topics)} compacted topics with {len(KEYS)} keys each"


def _restore(site: Site, topic: Topic) -> str:
    """The backup has the swapped topic, and no mark about the work topics."""
    expected = topic.read()
    command = f"restore --server-config {site.cluster.properties(1)} --topic {topic.name} --as restored --no-acls --execute"
    if "__ottla_repartition" in site.tool(command) or site.read("restored", topic.partitions) != expected:
        raise Failure("the restored topic differs")
    return f"{len(expected)} records of {topic.name} at their new offsets"


def _open_with_apache(site: Site, topics: list[Topic]) -> str:
    expected = [it.read() for it in topics]
    site.cluster.switch_to(None)
    if [it.read() for it in topics] != expected:
        raise Failure("Apache Kafka serves other records")
    return f"it serves the same {sum(map(len, expected))} records"


def _contents(rows: Collection[Row]) -> set[tuple[object, object]]:
    return {(row.key, row.value) for row in rows}


def _free_address() -> str:
    return f"127.0.0.1:{process.free_port()}"
