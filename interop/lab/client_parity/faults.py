"""The faults. Each starts the workloads of a trial, and disturbs them. The trial is judged afterwards."""

from __future__ import annotations

from collections.abc import Callable

from ..process import Failure
from .brokers import INTERNAL_TOPICS, SEVERABLE, Layout
from .trial import BY_KEY, Trial
from .verdict import number_of
from .wire import Partition
from .workloads import ASSIGNED_WITH_GROUP, IDEMPOTENT, Kind

# For faults that no error reveals. The others keep the default of five minutes, so that a missing refresh is a stall.
FREQUENT_METADATA = {"metadata.max.age.ms": "1000"}
# For faults in which requests get no response.
SHORT_REQUESTS = {"request.timeout.ms": "8000"}


def leader_moves(trial: Trial) -> None:
    """The old leaders stay up: first as followers, then without a replica."""
    trial.begin([[1, 2], [2, 3], [3, 1]])
    for step, layout in (("an election", [[2, 1], [3, 2], [1, 3]]), ("a reassignment", [[3], [1], [2]])):
        with trial.disturbance(step):
            trial.brokers.move(trial.topic, layout)
        trial.advance(step)


def offline_partition(trial: Trial) -> None:
    """One partition has no leader. The others must keep their speed, and a new consumer must read them."""
    trial.begin([[1], [2], [3]])
    brokers, healthy = trial.brokers, trial.partitions()[:2]
    bursting = trial.add_producer(Kind("small-batches", {"acks": "all", "batch.size": "1"}))
    trial.advance("the start")
    with trial.disturbance("the partition's return"):
        brokers.stop(3)
        brokers.await_leaders(trial.topic, [1, 2, -1])
        trial.add_consumer(Kind("started-in-outage", {}))
        # Open transactions wait for the offline partition, and hold back read_committed consumers.
        trial.advance("the outage", healthy, transactions=False)
        # A producer that sleeps for retry.backoff.ms after each batch needs longer than the trial waits.
        trial.send(bursting, healthy[:1] * 900)
        trial.await_producers("a burst in the outage", bursting, healthy)
        brokers.await_leaders(trial.topic, [1, 2, -1])
        brokers.start(3)
        brokers.await_leaders(trial.topic, [1, 2, 3])
    trial.advance("the partition's return")


def unclean_election(trial: Trial) -> None:
    """Both logs lose their tails. When the consumers return, one log is longer than before, and the other shorter."""
    trial.begin([[2, 3], [2, 3]])
    brokers, (longer, shorter) = trial.brokers, trial.partitions()
    # A transaction that loses only its marker would hang, with either client.
    trial.settle("the start")
    brokers.stop(3)
    first = trial.route([longer, shorter])
    trial.advance("the follower's stop")
    old = trial.settle("the follower's stop")
    trial.excuses.destroyed.update(range(first, trial.next_number))

    restarted = [it for it in trial.consumers if it.kind is ASSIGNED_WITH_GROUP]
    paused = [it for it in trial.consumers if it not in restarted]
    trial.close_member(restarted, "")
    for consumer in paused:
        consumer.tell("pause")
    trial.wait("a pause", paused, lambda it: all(history.is_paused for history in it.histories()))
    with trial.disturbance("the election"):
        brokers.stop(2)
        brokers.await_leaders(trial.topic, [-1, -1])
        brokers.start(3)
        brokers.elect("UNCLEAN", trial.topic, [3, 3])
        if any(number_of(record) >= first for it in old for record in brokers.log(it).committed):
            raise Failure("the election has not truncated the logs")
        trial.send([it for it in trial.producers if it.kind.name == "acks-all"], [longer] * old[longer].end)
        trial.route([longer])
        trial.await_producers("the election", trial.producers, [longer])
        if brokers.log(longer).end <= old[longer].end:
            raise Failure(f"{longer} has not grown past its old end")
        for consumer in paused:
            consumer.tell("resume")
        for consumer in restarted:
            trial.start_member(consumer, "")
        trial.advance("the election", [longer])
        trial.route([longer, shorter])
    brokers.start(2)
    trial.advance("the old leader's return")


def stale_broker(trial: Trial) -> None:
    """A broker misses the loss of a partition, and still calls itself the leader. It remains the true leader of another."""
    trial.begin([[SEVERABLE], [1], [SEVERABLE]], FREQUENT_METADATA | SHORT_REQUESTS)
    brokers, layout = trial.brokers, [[2], [1], [SEVERABLE]]
    brokers.reassign(trial.topic, [[SEVERABLE, 2], [1], [SEVERABLE]])
    with brokers.severed():
        with trial.disturbance("the move"):
            brokers.reassign(trial.topic, layout)
        # Each client refreshes its metadata several times, from any broker.
        for _ in range(5):
            trial.advance("stale metadata")
        if brokers.describe(trial.topic, SEVERABLE)[0].leader != SEVERABLE:
            raise Failure(f"the metadata of broker {SEVERABLE} is not stale")
    brokers.await_layout(trial.topic, layout)
    trial.advance("the broker's return")


def coordinator_moves(trial: Trial) -> None:
    """The coordinators of groups and transactions move while the old broker stays up, and again when the new one stops."""
    trial.begin([[1], [2], [1]])
    brokers = trial.brokers
    for topic in INTERNAL_TOPICS:
        brokers.move(topic, [[3, 1]])
    brokers.await_coordinator(3)
    trial.advance("a move")
    trial.await_commits("a move", trial.settle("a move"))

    trial.route(trial.partitions())
    groups = [it for it in trial.consumers if it.kind.is_subscribed]
    trial.close_member(groups, "b")
    trial.wait("a member's leave", groups, lambda it: len(it.history("a").owned) == len(trial.partitions()))
    # The coordinator stops while these members join.
    for consumer in groups:
        trial.start_member(consumer, "b")
    with trial.disturbance("a failover"):
        brokers.stop(3)
        brokers.await_coordinator(1)
    for topic in INTERNAL_TOPICS:
        brokers.reassign(topic, [[1]])
    brokers.start(3)
    trial.await_groups()
    trial.advance("a failover")
    trial.await_commits("a failover", trial.settle("a failover"))


def frozen_broker(trial: Trial) -> None:
    """A leader and coordinator stops responding without closing its connections, and is replaced."""
    # With acks=0, only a periodic refresh reveals the new leader.
    trial.begin([[SEVERABLE, 2], [1, 2], [2, 1]], FREQUENT_METADATA | SHORT_REQUESTS)
    brokers, layout = trial.brokers, [[2], [1, 2], [2, 1]]
    for topic in INTERNAL_TOPICS:
        brokers.move(topic, [[SEVERABLE, 1]])
    trial.advance("the start")
    with brokers.frozen():
        with trial.disturbance("the move"):
            brokers.reassign(trial.topic, layout)
            for topic in INTERNAL_TOPICS:
                brokers.reassign(topic, [[1]])
        trial.advance("the move")
    brokers.await_layout(trial.topic, layout)
    trial.await_commits("the broker's return", trial.settle("the broker's return"))


def static_restarts(trial: Trial) -> None:
    """Each static member restarts, and so the leader of each classic group. Then the topic grows."""
    trial.begin([[1], [2]], FREQUENT_METADATA, static=True)
    groups = [it for it in trial.consumers if it.kind.is_subscribed]
    before = {it: trial.brokers.static_members(it.name) for it in groups}
    for member in ("a", "b", ""):
        consumers = groups if member else [it for it in trial.consumers if it.kind is ASSIGNED_WITH_GROUP]
        trial.close_member(consumers, member)
        for consumer in consumers:
            trial.start_member(consumer, member)
        trial.advance("a restart")
    trial.await_groups()
    for group in groups:
        after = trial.brokers.static_members(group.name)
        if not group.stalled_at and (after.keys() != {"a", "b"} or after.items() & before[group].items()):
            raise Failure(f"the static members of {group.name} were not replaced: {before[group]}, then {after}")
    _grow(trial, trial.topic)


def topics_grow(trial: Trial) -> None:
    """A topic grows that both members of a group read. Then two grow that one member reads, so that the leader lacks one."""
    trial.begin([[1], [2]], FREQUENT_METADATA, own_topics=True)
    for topic in trial.topics():
        _grow(trial, topic)


def _grow(trial: Trial, topic: str) -> None:
    trial.route([Partition(topic, BY_KEY)] * 6)
    trial.brokers.grow(topic, [[3]])
    trial.assign_all(trial.consumers)
    trial.advance(f"the growth of {topic}", trial.brokers.partitions(topic))


def recreated_larger(trial: Trial) -> None:
    """The topic is deleted and created again, with more partitions and other leaders."""
    _recreate(trial, [[1], [2]], [[2], [3], [1]])
    trial.assign_all(trial.consumers)
    trial.advance("new partitions")


def recreated_smaller(trial: Trial) -> None:
    """The topic is deleted and created again with fewer partitions. Assigned consumers keep the one that is gone."""
    _recreate(trial, [[1], [2], [3]], [[1], [3]])
    trial.advance("fewer partitions")


def _recreate(trial: Trial, old: Layout, new: Layout) -> None:
    old_id = trial.begin(old)
    brokers, lasting = trial.brokers, trial.partitions()[:2]
    # Long logs keep the old offsets beyond the ends of the new logs. A committed offset does not say which topic it is for.
    trial.send([it for it in trial.producers if it.kind is IDEMPOTENT], trial.partitions() * 400)
    trial.settle("the start")
    # A record for a partition that will not return can only expire, with either client. So the producers first have to notice
    # the new topic. Transaction version 1 sends no topic id, and notices only that a leader has changed.
    trial.route(lasting)
    with trial.disturbance("the new topic", lasting):
        brokers.delete(trial.topic)
        trial.excuses.destroyed.update(range(trial.next_number))
        if brokers.create(trial.topic, new) == old_id:
            raise Failure("the topic has kept its id")
    with trial.disturbance("the new topic's partitions"):
        trial.route([Partition(trial.topic, BY_KEY)] * 6)


FAULTS: dict[str, Callable[[Trial], None]] = {
    "leader-moves": leader_moves,
    "offline-partition": offline_partition,
    "unclean-election": unclean_election,
    "stale-broker": stale_broker,
    "coordinator-moves": coordinator_moves,
    "frozen-broker": frozen_broker,
    "static-restarts": static_restarts,
    "topics-grow": topics_grow,
    "recreated-larger": recreated_larger,
    "recreated-smaller": recreated_smaller,
}
