"""Runs the mirror and the everyday tools against the usual source of links, since they all share one client."""

from __future__ import annotations

import re
import subprocess
import time
from collections.abc import Sequence
from contextlib import ExitStack, closing
from pathlib import Path

from .. import process, servers
from ..apache import Apache
from ..mirroring import checks
from ..mirroring.manual import matches
from ..mirroring.mirrors import Mirror, write_file
from ..mirroring.sides import Java, Side, Topic
from ..process import Failure
from ..table import Table
from .clusters import SETTINGS, read_properties
from .link import STEP, TIMEOUT_S
from .service import BALLAST, BALLAST_RECORD_BYTES, BALLAST_RECORDS, BROKERS, Service

NAME = "managed-source"
# The rights that docs/reference/mirror-maker.md lists for the source.
MIRROR_ACLS = (
    *((operation, "TOPIC", "PREFIXED", name) for name in ("orders", BALLAST) for operation in ("READ", "DESCRIBE_CONFIGS")),
    *((operation, "TOPIC", "LITERAL", "heartbeats") for operation in ("CREATE", "WRITE", "READ", "DESCRIBE_CONFIGS")),
    *((operation, "TOPIC", "LITERAL", "mm2-offset-syncs.target.internal") for operation in ("CREATE", "WRITE", "READ", "ALTER_CONFIGS")),
    ("DESCRIBE", "GROUP", "LITERAL", "*"),
    ("DESCRIBE", "CLUSTER", "LITERAL", "kafka-cluster"),
)
# A tenant owns the names with its prefix, and may describe the cluster.
TENANT_ACLS = (("ALL", "TOPIC", "PREFIXED", "shop"), ("ALL", "GROUP", "PREFIXED", "shop"), ("DESCRIBE", "CLUSTER", "LITERAL", "kafka-cluster"))
COUNT = BALLAST_RECORDS
LINES = [f"line-{number:03}-".ljust(BALLAST_RECORD_BYTES, "x") for number in range(COUNT)]
# Each command with a part of its output, where `...` stands for any text. With `None`, it must print all of LINES.
COMMANDS = (
    ("topics --create --topic shop --partitions 3", "Created topic shop."),
    ("configs --alter --group shop-queue --add-config share.auto.offset.reset=earliest", "Completed"),
    ("configs --alter --topic shop --add-config retention.ms=86400000", "Completed"),
    ("console-producer --topic shop --reader-property parse.key=true", ""),
    ("topics --describe --topic shop", "PartitionCount: 3 ReplicationFactor: 3"),
    ("configs --describe --topic shop", "retention.ms=86400000"),
    ("get-offsets --topic shop --time earliest", "shop:0:0 shop:1:0 shop:2:0"),
    (f"console-consumer --topic shop --group shop-old --from-beginning --max-messages {COUNT}", None),
    (f"console-consumer --topic shop --group shop-new --from-beginning --max-messages {COUNT} --command-property group.protocol=consumer",
     None),
    (f"console-share-consumer --topic shop --group shop-queue --max-messages {COUNT}", None),
    ("search shop --text line-", None),
    ("groups --list", "shop-queue Share"),
    ("consumer-groups --reset-offsets --group shop-old --topic shop --to-offset 1 --new-group --execute", "shop-old shop 2 1"),
    ("consumer-groups --describe --group shop-old", "shop-old shop 2 1"),
    ("share-groups --describe --group shop-queue", "shop-queue shop 2"),
    ("why lag shop-old", f"{COUNT - 3} records behind"),
    ("top --once", f"shop-old ... Classic Empty 0 {COUNT - 3} ... Groups that this user may not describe are left out."),
    ("acls --list --topic shop --resource-pattern-type match", "User:tenant"),
    ("log-dirs --describe --topic-list shop", "shop-2"),
    ("health --verbose", "This user may not describe ... 3 of 3 brokers running"),
    ("topics --delete --topic shop", ""),
)
# The verdict is "unknown", because the tenant does not see all topics.
EXIT_CODES = {"health --verbose": 1}
# These commands and the mirror's checks give up on a broker within seconds, which a login can take on a busy machine.
IMPATIENT = ("why", "top", "health")
TIMED_OUT = re.compile("[Tt]imed out|no response in")


def run(apache: Apache, ottla: Path, work: Path, table: Table) -> None:
    with table.row(NAME, "the source") as summary, ExitStack() as running:
        java = running.enter_context(closing(Java(apache, work)))
        service = Service(apache, java, work, running)
        service.start()
        mirror, tenant = (service.remote_user(user, acls).write_properties(work / f"{user}.properties")
                          for user, acls in (("mirror", MIRROR_ACLS), ("tenant", TENANT_ACLS)))
        service.write_ballast()
        node = servers.OttlaNode(ottla, work / "target", SETTINGS)
        service.security.secure(node)
        with table.row(NAME, "the mirror") as shown, process.lowered_on_exit(node):
            login = [f"source.{key} = {value}" for key, value in read_properties(mirror).items()]
            ballast = Topic(BALLAST, BROKERS, written=BALLAST_RECORDS)
            shown.append(move_with_mirror(ottla, service.operator, Side(java, "target", node.bootstrap, work), login, [ballast]))
        with table.row(NAME, "the tools") as shown:
            _run_tools(ottla, tenant)
            shown.append(f"{len(COMMANDS)} commands")
        for user, api in (("mirror", "Fetch"), ("tenant", "Fetch"), ("tenant", "Produce")):
            summary.append(f"throttled {service.require_throttled(user, api)} {api} requests of the {user}")


def move_with_mirror(ottla: Path, source: Side, target: Side, settings: Sequence[str] = (), existing: Sequence[Topic] = ()) -> str:
    """Mirrors the `existing` topics, and a new one with transactions and a group. The mirror may warn only of timeouts."""
    work, orders = target.properties.parent, Topic("orders", 3, "lz4", transactional=True)
    topics = [orders, *existing]
    source.create(orders, source.do("brokers"))
    source.write(orders, 4 * STEP)
    flow = ["source->target.enabled = true", f"source->target.topics = {','.join(it.name for it in topics)}",
            "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
            f"offset-syncs.topic.replication.factor = {source.do('brokers')}", "heartbeats.topic.replication.factor = -1"]
    mirror = Mirror([ottla, "mirror-maker", write_file(work / "mm2.properties", [source, target], [*flow, *settings])], work / "mirror.log")

    def check_copies() -> None:
        if missing := {it.name for it in topics} - set(target.do("topics")):
            raise Failure(f"the target lacks {sorted(missing)}")
        for topic in topics:
            checks.check_copy(topic, *(side.read(topic.name, topic.partitions) for side in (source, target)))

    def check_group() -> int:
        if len(translated := target.committed("billing")) != orders.partitions:
            raise Failure(f"the group has the offsets {translated} on the target")
        return checks.repeated(orders.name, offsets, records, translated, target.read(orders.name, orders.partitions))

    try:
        mirror.eventually(check_copies)
        source.write(orders, 4 * STEP)
        mirror.eventually(check_copies)
        records = source.read(orders.name, orders.partitions)
        offsets = [partition[-10].offset for partition in records]
        source.do("commit", "billing", orders.name, *offsets)
        repeated = mirror.eventually(check_group)
        mirror.stop()
    finally:
        mirror.kill()
    # Earlier warnings are about settings in the file that only MirrorMaker 2 needs.
    log = mirror.log.read_text().split("MirrorMaker started", 1)[-1]
    if problems := [line for line in log.splitlines() if re.search(" (WARN|ERROR) ", line) and not TIMED_OUT.search(line)]:
        raise Failure(f"the mirror has logged {len(problems)} problem(s), first: {problems[0]}")
    return f"the mirror copied {sum(it.written for it in topics)} records once; a group skips none, and repeats {repeated}"


def _run_tools(ottla: Path, login: Path) -> None:
    failures = []
    for command, wanted in COMMANDS:
        deadline = time.monotonic() + (TIMEOUT_S if command.split()[0] in IMPATIENT else 0)
        while (failure := _run_tool(ottla, login, command, wanted)) and time.monotonic() < deadline:
            time.sleep(1)
        if failure:
            failures.append(failure)
    if failures:
        raise Failure("\n".join(failures))


def _run_tool(ottla: Path, login: Path, command: str, wanted: str | None) -> str | None:
    """Runs a command, keeps its output in tool.log, and returns what is wrong with it."""
    argv = [str(ottla), *command.split(), "--bootstrap-server", read_properties(login)["bootstrap.servers"], "--command-config", str(login)]
    records = "".join(f"{number}\t{line}\n" for number, line in enumerate(LINES))
    try:
        done = subprocess.run(argv, input=records, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    except subprocess.TimeoutExpired:
        return f"`{command}` did not end within {TIMEOUT_S} s"
    output = done.stdout + done.stderr
    with login.with_name("tool.log").open("a") as log:
        print(f"$ {command}{process.last_lines(output, 30)}\nexit code {done.returncode}", file=log)
    is_right = all(line in output for line in LINES) if wanted is None else matches(f"...{wanted}...", output)
    if is_right and done.returncode == EXIT_CODES.get(command, 0):
        return None
    return f"`{command}` ended with code {done.returncode}, and printed{process.last_lines(output)}"
