"""The producers and consumers that each client runs during every fault."""

from __future__ import annotations

from dataclasses import dataclass, field

from .programs import History, Program

RUST, JAVA = "rust", "java"
ASSIGNORS = "org.apache.kafka.clients.consumer"

# No record may expire while a slow machine restarts a broker.
PRODUCER = {"delivery.timeout.ms": "600000", "max.block.ms": "600000"}
# Fetches wait for their full 500 ms, which keeps the request rate low.
CONSUMER = {"auto.offset.reset": "earliest", "fetch.min.bytes": "20000"}


@dataclass(frozen=True)
class Kind:
    """A workload. In its properties, `{name}` stands for a name that is unique to the fault and the client."""

    name: str
    properties: dict[str, str]
    # The members of a group. Producers and assigned consumers have one, without a name.
    members: tuple[str, ...] = ("",)
    clients: tuple[str, ...] = (RUST, JAVA)

    @property
    def is_idempotent(self) -> bool:
        return self.properties.get("acks") == "all" and "enable.idempotence" not in self.properties

    @property
    def is_durable(self) -> bool:
        """Whether acknowledged records survive a change of the leader."""
        return self.properties.get("acks") == "all"

    @property
    def is_subscribed(self) -> bool:
        return len(self.members) > 1

    @property
    def has_group(self) -> bool:
        return "group.id" in self.properties

    @property
    def uses_transactions(self) -> bool:
        return "transactional.id" in self.properties or "isolation.level" in self.properties


_PLAIN = {"enable.idempotence": "false"}
_TRANSACTIONAL = {"acks": "all", "transactional.id": "{name}", "transaction.timeout.ms": "600000"}
IDEMPOTENT = Kind("idempotent", {"acks": "all"})
PRODUCERS = [
    Kind("acks-0", {"acks": "0"} | _PLAIN),
    Kind("acks-1", {"acks": "1"} | _PLAIN),
    Kind("acks-all", {"acks": "all"} | _PLAIN),
    # Idempotence is on by default, and a client has to turn it off for these two.
    Kind("acks-0-default", {"acks": "0"}),
    Kind("acks-1-default", {"acks": "1"}),
    IDEMPOTENT,
    Kind("transactions", _TRANSACTIONAL),
    Kind("transactions-v1", _TRANSACTIONAL | {"transaction.version": "1"}, clients=(RUST,)),
]

_GROUP = {"group.id": "{name}", "auto.commit.interval.ms": "1000"}
_CLASSIC = _GROUP | {"heartbeat.interval.ms": "500", "session.timeout.ms": "20000"}
_COMMITTED = {"isolation.level": "read_committed"}
_STRATEGY = "partition.assignment.strategy"
ASSIGNED_WITH_GROUP = Kind("assigned-with-group", _GROUP | _COMMITTED)
CONSUMERS = [
    Kind("assigned", {}),
    ASSIGNED_WITH_GROUP,
    Kind("classic-eager", _CLASSIC | {_STRATEGY: f"{ASSIGNORS}.RangeAssignor"}, ("a", "b")),
    Kind("classic-cooperative", _CLASSIC | _COMMITTED | {_STRATEGY: f"{ASSIGNORS}.CooperativeStickyAssignor"}, ("a", "b")),
    Kind("consumer-protocol", _GROUP | _COMMITTED | {"group.protocol": "consumer"}, ("a", "b")),
]


@dataclass(eq=False)
class Workload:
    """One kind of workload in one client."""

    fault: str
    kind: Kind
    program: Program
    # The numbers of the records that a producer was told to send.
    sent: list[int] = field(default_factory=list)
    # The step at which the workload has stopped making progress.
    stalled_at: str | None = None
    # The longest time that it has needed for a step of the fault.
    longest_wait_s: float = 0

    @property
    def name(self) -> str:
        return f"{self.fault}.{self.program.client}.{self.kind.name}"

    def member_name(self, member: str) -> str:
        return f"{self.name}.{member}" if member else self.name

    def history(self, member: str = "") -> History:
        return self.program.histories[self.member_name(member)]

    def histories(self) -> list[History]:
        return [self.history(member) for member in self.kind.members]

    def tell(self, command: str, member: str | None = None) -> None:
        """Gives a command to one member, or to all."""
        members = self.kind.members if member is None else (member,)
        self.program.tell(*(f"{self.member_name(member)} {command}" for member in members))

    def start(self, role: str, common: dict[str, str], member: str = "") -> None:
        properties = common | (PRODUCER if role == "producer" else CONSUMER) | self.kind.properties
        words = " ".join(f"{key}={value.format(name=self.name)}" for key, value in properties.items())
        self.history(member).is_closed = False
        self.tell(f"{role} {words}", member)
