"""Eight workers with slow jobs go through elections, restarts and dropped connections. No job may take effect after a later one of its key."""

from __future__ import annotations

import json
import random
import time
from contextlib import ExitStack, closing

from ..default_cluster import IDS, PATIENCE_S
from ..probes import Broker
from ..process import Failure
from ..proxy import Proxy
from . import history
from .stage import LIBRARIES, Stage, producer

FAULTS, WORKERS, KEYS, BACKLOG = 20, 8, 30, 60
# The share of the jobs that take a second.
SLOW_RATE = 0.05


def run(stage: Stage, seed: int) -> str:
    chance = random.Random(seed)
    keys: list[str] = []

    def events() -> list[history.Event]:
        return history.read(stage.history("workers"))

    with ExitStack() as stack:
        proxies = [stack.enter_context(closing(it)) for it in advertise_proxies(stage)]
        stage.create_topic("jobs")
        stage.create_group("workers", "ottla.share.ordering=key", "share.delivery.count.limit=25")
        for number in range(WORKERS):
            stage.join(f"{LIBRARIES[number % 2]}-{number}", "jobs", "workers", 0, chance.getrandbits(32), SLOW_RATE)
        with producer(stage.python, stage.cluster.bootstrap, "jobs") as send:

            def work(is_enough: int) -> bool:
                done = len(history.accepted(events()))
                if more := [f"key-{chance.randrange(KEYS)}" for _ in range(len(keys), done + BACKLOG)]:
                    keys.extend(more)
                    send(more)
                return done >= is_enough

            stage.wait(lambda: not work(1 << 62) and {it.member for it in events()} == set(stage.clients), "all workers have jobs")
            longest = 0.0
            for number in range(FAULTS):
                start = time.monotonic()
                cause_fault(stage, proxies, number)
                goal = len(history.accepted(events())) + BACKLOG
                stage.wait(lambda: work(goal), "the workers go on")  # noqa: B023
                longest = max(longest, time.monotonic() - start)
        stage.wait_until_finished("workers", "jobs")
    if late := history.late_effects(events()):
        raise Failure(f"{len(late)} jobs in {stage.history('workers')} took effect after a later one, the first in {late[0]}")
    if missing := set(range(len(keys))) - history.accepted(events()):
        raise Failure(f"{len(missing)} jobs never ran, the first at offset {min(missing)}")
    return f"{len(keys)} jobs took effect in order through {FAULTS} faults; the longest round took {longest:.0f} s"


def advertise_proxies(stage: Stage) -> list[Proxy]:
    """Restarts the nodes so that all connections to their brokers pass through proxies."""
    proxies = []
    for id in IDS:
        stage.cluster.stop(id)
    for id, place in stage.cluster.places.items():
        proxies.append(Proxy(int(place.broker.rpartition(":")[2])))
        with stage.cluster.properties(id).open("a") as file:
            print(f"advertised.listeners=PLAINTEXT://127.0.0.1:{proxies[-1].port}", file=file)
        stage.cluster.start(id)
    stage.cluster.wait_until_whole(PATIENCE_S)
    return proxies


def cause_fault(stage: Stage, proxies: list[Proxy], number: int) -> None:
    cluster = stage.cluster
    leader = cluster.ask(IDS[0], Broker.metadata).partitions["jobs", 0].leader
    if number % 3 == 0:
        proxies[IDS.index(leader)].cut()
        proxies[IDS.index(leader)].heal()
    elif number % 3 == 1:
        cluster.stop(leader)
        cluster.start(leader)
        cluster.wait_until_whole(PATIENCE_S)
    else:
        # The restart has moved the leadership away from the preferred replica.
        plan = stage.work / "election.json"
        plan.write_text(json.dumps({"partitions": [{"topic": "jobs", "partition": 0}]}))
        stage.tool("leader-election", "--election-type", "preferred", "--path-to-json-file", str(plan))
