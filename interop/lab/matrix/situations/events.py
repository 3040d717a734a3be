"""Events in a cluster. The application must see no error, writing must go on, and each acknowledged record must arrive in order."""

from __future__ import annotations

import errno
import json
import math
import os
import re
import signal
import time
from pathlib import Path

from ...client_parity import wire
from ...process import Failure
from ...servers import OttlaNode
from ..broker import Broker, eventually
from ..driver import wait_at_most
from ..traffic import SPREAD, Cluster, Event

# Fast failover replaces a paused node, where Apache Kafka waits. These clients have the same faults in its failovers.
FAILOVER = {"kafka-go": {"producer-errors", "consumer-errors"}, "platformatic": {"producer-errors", "consumer-ends"}}
# kafka-go's default is acks=0, and a replaced leader drops such writes.
FAILOVER_WITH_DEFAULT_ACKS = FAILOVER | {"kafka-go": FAILOVER["kafka-go"] | {"missing"}}


@Event()
def rolling_restart(cluster: Cluster) -> None:
    for broker in cluster.brokers:
        broker.stop()
        time.sleep(2)
        broker.start()
        cluster.await_in_sync()
        time.sleep(2)


@Event()
def kill_9(cluster: Cluster) -> None:
    """Kills the active controller, which also leads partitions and coordinates groups, for longer than its session."""
    broker = cluster.controller()
    broker.kill()
    time.sleep(12)
    broker.start()
    cluster.await_in_sync()


def pause(cluster: Cluster, broker: Broker, seconds: float) -> None:
    os.kill(broker.node.pid, signal.SIGSTOP)
    time.sleep(seconds)
    os.kill(broker.node.pid, signal.SIGCONT)
    time.sleep(3)
    cluster.await_in_sync()


@Event(accepted=FAILOVER)
def pause_5_s(cluster: Cluster) -> None:
    controller = cluster.controller()
    for broker in (controller, cluster.brokers[cluster.brokers.index(controller) - 1]):
        pause(cluster, broker, 5)


@Event(job={"default_acks": True}, accepted=FAILOVER_WITH_DEFAULT_ACKS)
def pause_default_acks(cluster: Cluster) -> None:
    """The default is acks=1 in sarama, @platformatic/kafka, aiokafka and Java 2.8."""
    pause_5_s(cluster)


@Event(layout=[[1, 2], [2, 3], [3, 1]], settings={"min_insync_replicas": 1}, job={"default_acks": True}, accepted=FAILOVER_WITH_DEFAULT_ACKS)
def pause_1_s(cluster: Cluster) -> None:
    """The pause is usually too short for a failover, but the leader doubts its role before it answers acks=1."""
    for broker in cluster.brokers:
        pause(cluster, broker, 1.2)


@Event()
def coordinator_move(cluster: Cluster) -> None:
    states = wire.describe(cluster.first.address, "__consumer_offsets")
    cluster.move(["__consumer_offsets"], [state.replicas[1:] + state.replicas[:1] for state in states])
    time.sleep(7)


@Event(layout=[[1, 2], [1, 2], [1, 3]])
def reassignment(cluster: Cluster) -> None:
    """The partitions of one leader are spread over all three."""
    cluster.move(list(cluster.topics.values()), [[3, 2], [2, 3], [1, 2]])


@Event()
def same_leader_new_epoch(cluster: Cluster) -> None:
    """Removing a follower raises the leader epoch, while writes, fetches and commits wait at a leader that stays."""
    offsets = [state.replicas for state in wire.describe(cluster.first.address, "__consumer_offsets")]
    for count in (2, 3) * 3:
        cluster.move(list(cluster.topics.values()), [replicas[:count] for replicas in SPREAD])
        cluster.move(["__consumer_offsets"], [replicas[:count] for replicas in offsets])
        time.sleep(1)


@Event()
def partition_growth(cluster: Cluster) -> None:
    """Producers and consumers find new partitions minutes apart, so records need not arrive."""
    cluster.first.tool("topics", "--alter", "--topic", "|".join(cluster.topics.values()), "--partitions", 5)
    time.sleep(7)
    cluster.checked_since = math.inf


@Event(layout=(), job={"auto_create": True})
def auto_created(_cluster: Cluster) -> None:
    """The first write is the event."""


@Event()
def recreated(cluster: Cluster) -> None:
    """Only later records must arrive, since a consumer's old position may hide the first ones."""
    for topic in cluster.topics.values():
        cluster.first.tool("topics", "--delete", "--topic", topic)
        cluster.first.create(topic, SPREAD)
    time.sleep(15)
    cluster.checked_since = time.monotonic()


@Event(size=2000)
def quotas(cluster: Cluster) -> None:
    """First the consumers are throttled, and then the producers too."""
    alter = ["--alter", "--user-defaults", "--client-defaults"]
    for limit in ("consumer_byte_rate=1500", "producer_byte_rate=2500"):
        cluster.first.tool("configs", *alter, "--add-config", limit)
        time.sleep(10)
    cluster.first.tool("configs", *alter, "--delete-config", "consumer_byte_rate,producer_byte_rate")


@Event(job={"user": "app"})
def reauthentication(_cluster: Cluster) -> None:
    """Each session expires twice."""
    time.sleep(20)


# The library that each client names in its ApiVersions request. The others name none.
LIBRARIES = {
    "sarama": "sarama",
    "franz-go": "kgo",
    "platformatic": "platformatic-kafka",
    "kafka-python": "kafka-python",
    "confluent-kafka": "confluent-kafka-python",
    "java-2.8": "apache-kafka-java",
}


@Event(job={"user": "app"}, broker_settings={"connections.max.reauth.ms": "0"}, like="reauthentication")
def listed_clients(cluster: Cluster) -> None:
    """`ottla clients` names the user, the library, the topic and the group of each producer and consumer."""

    def faults() -> list[str]:
        rows = json.loads(cluster.first.tool("clients", "--user", "app", "--output", "json"))["clients"]
        found = []
        for client, topic in cluster.topics.items():
            for use in ("writes", "reads", "groups"):
                own = [row for row in rows if topic in [it if use == "groups" else it["topic"] for it in row[use]]]
                seen = {(row["user"], row["listener"], row["library"], bool(re.match(r"v?\d+\.\d", row["version"] or ""))) for row in own}
                if seen != {("User:app", "SASL", LIBRARIES.get(client), client in LIBRARIES)}:
                    found.append(f"{client} {use}: {[(row['user'], row['library'], row['version']) for row in own]}")
        return found

    wait_at_most(20, lambda: not faults())
    if wrong := faults():
        raise Failure("; ".join(wrong))


def require_replicas(cluster: Cluster, count: int) -> None:
    cluster.first.tool("configs", "--alter", "--broker-defaults", "--add-config", f"min.insync.replicas={count}")


def refuse_writes(cluster: Cluster) -> None:
    cluster.first.configure("__consumer_offsets", min_insync_replicas=2)
    require_replicas(cluster, 3)
    cluster.brokers[2].stop()


@Event(layout=[[1, 2, 3]], job={"idempotent": True}, first_sizes=[20_000] * 5, prepare=refuse_writes, awaits_traffic=False)
def first_batch_refused(cluster: Cluster) -> None:
    """An idempotent producer's first batch gets NOT_ENOUGH_REPLICAS. Ottla keeps the later ones from overtaking it."""
    require_replicas(cluster, 2)


@Event(layout=[[1, 2, 3]], settings={"max_message_bytes": 100_000}, job={"idempotent": True}, first_sizes=[200_000] + [20_000] * 4, refused=["0"])
def first_batch_too_large(_cluster: Cluster) -> None:
    """An idempotent producer's first batch is refused for good, with later ones in flight."""


def use_small_disk(cluster: Cluster) -> None:
    """Restarts node 3 on a tmpfs that only it sees."""
    broker = cluster.brokers[2]
    assert isinstance(broker.node, OttlaNode)
    broker.stop()
    script = 'mv "$0" "$0.old" && mkdir "$0" && mount -t tmpfs -o size=256m tmpfs "$0" && cp -a "$0.old/." "$0" && exec "$@"'
    broker.node.run_through(["unshare", "-rm", "sh", "-c", script, broker.node.data])
    broker.start()
    cluster.await_in_sync()
    cluster.move(list(cluster.topics.values()), SPREAD)


@Event(size=5000, prepare=use_small_disk, like="kill-9")
def disk_full(cluster: Cluster) -> None:
    """Ottla's replicas hand over leadership, where Apache Kafka's process would exit."""
    node = cluster.brokers[2].node
    ballast = Path(f"/proc/{node.pid}/root{node.data}/ballast")
    try:
        ballast.write_bytes(bytes(256 << 20))
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise
    eventually("node 3 hands over", lambda: all(wire.describe(cluster.first.address, topic)[2].leader != 3 for topic in cluster.topics.values()))
    time.sleep(3)
    ballast.unlink()
    cluster.await_in_sync()
