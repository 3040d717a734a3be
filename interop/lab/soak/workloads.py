"""The workloads of the brokers' features, and the list of all workloads.

To add a feature, write a subclass of `Workload` with its settings and its `evidence`, and list it here. `Tiering` is a short example.
"""

from __future__ import annotations

import base64
import dataclasses
import http.client
import json
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress

from ..process import Failure
from .agents import JAVA, LIBRDKAFKA, Client, ClientError
from .client_workloads import Copier, JavaGroup, LibrdkafkaGroup, Shares, Transactions
from .history import Record, Row, check_compacted
from .load import Workload
from .nodes import IDS
from .waiting import NotYet


class Compaction(Workload):
    """Updates a moving window of keys. A key that leaves the window is never written again, so a revival stays visible."""

    name = "compaction"
    # Tombstones expire sooner than most faults end.
    topic_settings: Mapping[str, str] = {
        "cleanup.policy": "compact", "segment.ms": "3000", "delete.retention.ms": "2000", "min.cleanable.dirty.ratio": "0.01",
    }

    def prepare(self) -> None:
        self._written: list[Row] = []
        self._removed: set[Row] = set()
        self._oldest = 0

    def write(self) -> None:
        records = [Record(0, f"key-{self._oldest + ahead}", self.new_value()) for ahead in (self.random.randrange(20), 20)]
        if self._oldest % 10:
            records.append(Record(0, f"key-{self._oldest}", None))
        self._oldest += 1
        self._written += [Row(0, offset, it.key, it.value) for it, offset in zip(records, self.send(records))]

    def check(self) -> None:
        rows = self.read()
        self.check_rows(rows)
        self._removed = set(self._written).difference(rows)

    def check_rows(self, rows: Sequence[Row]) -> None:
        check_compacted(self.topic, self._written, rows)

    def evidence(self) -> dict[str, int]:
        return {"records cleaned": len(self._removed), "tombstones expired": sum(row.value is None for row in self._removed)}


class Deletion(Workload):
    """An acknowledged DeleteRecords must stay in force."""

    name = "deletion"
    interval_s = 2.0
    _requested = _confirmed = 0

    def write(self) -> None:
        super().write()
        # The next deletion would hide a start that has moved back.
        self._check_start()
        self._requested = max(0, self.acknowledged - 3)
        self.context.admin.call("delete_records", topic=self.topic, partition=0, offset=self._requested)
        self._confirmed = self._requested

    def check(self) -> None:
        self.context.timeline.eventually(f"the start of {self.topic}", self._check_start)
        super().check()

    def check_rows(self, rows: Sequence[Row]) -> None:
        self.history.check_log(rows, deleted_below=self._requested)

    def evidence(self) -> dict[str, int]:
        return {"records deleted": self._confirmed}

    def _check_start(self) -> None:
        # A former leader may answer for a moment after its pause.
        for _ in range(4):
            if (start := self.offset("start")) >= self._confirmed:
                return
            self.context.timeline.sleep(2)
        raise Failure(f"undone deletion: {self.topic}-0 starts at {start}, after DeleteRecords was acknowledged for {self._confirmed}")


class Validation(Workload):
    """Avro strings must be accepted, and truncated ones refused."""

    name = "validation"
    interval_s = 2.0
    topic_settings: Mapping[str, str] = {"ottla.value.schema.data.validation": "true"}
    _refused = 0

    def prepare(self) -> None:
        self._prefix = self.context.timeline.eventually("the schema's registration", self._register).to_bytes(5, "big").decode("latin-1")
        self._invalid = self.context.client(JAVA, "producer", {"enable.idempotence": "false"})

    def new_value(self) -> str:
        text = super().new_value()
        return self._prefix + chr(2 * len(text)) + text

    def write(self) -> None:
        super().write()
        _require_refusal("InvalidRecordException", self._invalid, "send", topic=self.topic, records=[Record(0, None, self.new_value()[:-1])])
        self._refused += 1

    def evidence(self) -> dict[str, int]:
        return {"valid records": self.acknowledged, "invalid records refused": self._refused}

    def _register(self) -> int:
        cluster = self.context.cluster
        login = base64.b64encode(f"{cluster.admin.user}:{cluster.admin.password}".encode()).decode()
        headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json"}
        port, tls = cluster.nodes[1].ports.registry, cluster.authority.client_context()
        try:
            with closing(http.client.HTTPSConnection("127.0.0.1", port, timeout=30, context=tls)) as connection:
                connection.request("POST", f"/subjects/{self.topic}-value/versions", json.dumps({"schema": '"string"'}), headers)
                answer = json.load(connection.getresponse())
        except (OSError, http.client.HTTPException) as error:
            raise NotYet(repr(error)) from None
        if "id" not in answer:
            raise NotYet(str(answer))
        return answer["id"]


class Security(Workload):
    """A write that an ACL denies must always be refused, and so must a wrong password."""

    name = "security"
    interval_s = 3.0
    _writes = _logins = 0

    def prepare(self) -> None:
        cluster = self.context.cluster
        acl = ["--add", "--deny-principal", f"User:{cluster.application.user}", "--operation", "Write", "--topic", self.topic]
        self.context.timeline.eventually("the ACL", lambda: cluster.tool("acls", *acl))
        self._wrong = Client(self.context.agents[JAVA], "admin", dataclasses.replace(cluster.application, password="wrong"), {})

    def write(self) -> None:
        _require_refusal("TopicAuthorizationException", self.producer, "send", topic=self.topic, records=self.new_records()[:1])
        self._writes += 1

    def check(self) -> None:
        super().check()
        with closing(self._wrong):
            self.context.timeline.eventually("a refused login", lambda: _require_refusal("SaslAuthenticationException", self._wrong, "describe"))
        self._logins += 1

    def evidence(self) -> dict[str, int]:
        return {"writes denied": self._writes, "logins refused": self._logins}


class Tiering(Workload):
    """Most records are only in the bucket when they are checked."""

    name = "tiering"
    library = LIBRDKAFKA
    topic_settings: Mapping[str, str] = {"remote.storage.enable": "true", "local.retention.ms": "10000", "segment.ms": "15000"}
    _remote = 0

    def check(self) -> None:
        self._remote = self.context.timeline.eventually("the local log start", lambda: self.offset("local-start"))
        super().check()

    def evidence(self) -> dict[str, int]:
        uploads = list(self.context.cluster.bucket.glob(f"{self.topic}-*/*/*.log"))
        return {"segments uploaded": len(uploads), "records read from the bucket": self._remote}


class Backup(Workload):
    """Backups of a compacted topic must be usable for the plan of a restore. The health check covers their age."""

    name = "backup"
    interval_s = 3.0
    node_settings: Mapping[str, str] = {"ottla.backup.enable": "true"}
    topic_settings: Mapping[str, str] = {"cleanup.policy": "compact"}

    def prepare(self) -> None:
        self._states: set[str] = set()
        self._plans = 0

    def new_records(self) -> list[Record]:
        return [Record(0, self.new_value(), self.new_value())]

    def check(self) -> None:
        super().check()
        self.context.timeline.eventually("a usable backup", self._plan)
        self._states.update(path.name for path in self.context.cluster.bucket.glob("ottla/backup/**/states/*"))

    def evidence(self) -> dict[str, int]:
        return {"backups written": len(self._states), "restores planned": self._plans}

    def _plan(self) -> None:
        cluster = self.context.cluster
        plan = cluster.tool("restore", "--bucket", cluster.bucket.as_uri(), "--topic", self.topic, "--as", "restored")
        if "Partition 0: offsets 0-" not in plan:
            raise NotYet(plan)
        self._plans += 1


class Balancing(Workload):
    """Takes all of a topic's replicas off one broker, and does so again whenever the balancer has responded."""

    name = "balancing"
    partitions = 8
    interval_s = 3.0
    node_settings: Mapping[str, str] = {"ottla.balance.mode": "on", "ottla.balance.skew.delay.ms": "10000", "ottla.balance.join.delay.ms": "10000"}
    _moves_at_skew = -1
    _is_skew_due = True

    def write(self) -> None:
        super().write()
        if self._is_skew_due:
            replicas = self.random.sample(IDS, 3)
            for partition in range(self.partitions):
                self.context.admin.call("reassign", topic=self.topic, partition=partition, replicas=replicas)
            self._is_skew_due, self._moves_at_skew = False, self._moves()

    def check(self) -> None:
        super().check()
        self._is_skew_due = self._moves() > self._moves_at_skew

    def evidence(self) -> dict[str, int]:
        return {"automatic moves": self._moves()}

    def _moves(self) -> int:
        return self.context.cluster.count_in_logs("Automatic balancing: Moved")


class Churn(Workload):
    """Deletes and creates a topic once a round, often while one of its replicas is away."""

    name = "churn"
    is_linked = False
    interval_s = 2.0
    _deleted = _steps_left = 0

    def write(self) -> None:
        self._steps_left -= 1
        if self._steps_left == 0:
            with suppress(ClientError):
                self.context.admin.call("delete", topic=self.topic)
                self._deleted += 1

    def check(self) -> None:
        self.context.create(self.topic, self.partitions, {})
        self._steps_left = self.random.randint(3, 6)

    def evidence(self) -> dict[str, int]:
        return {"topics deleted": self._deleted}


def _require_refusal(expected: str, client: Client, call: str, **arguments: object) -> None:
    try:
        client.call(call, **arguments)
    except ClientError as error:
        if expected not in str(error):
            raise
    else:
        raise Failure(f"{call} {arguments} has succeeded instead of failing with {expected}")


WORKLOADS: list[type[Workload]] = [
    Security, Churn, JavaGroup, LibrdkafkaGroup, Transactions, Copier, Shares, Compaction, Deletion, Validation, Tiering, Backup, Balancing,
]
