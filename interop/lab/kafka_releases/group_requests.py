"""Requests about groups that are new or changed in Kafka 4.4."""

from __future__ import annotations

from contextlib import closing
from itertools import product
from random import Random

from .. import process
from .admin_requests import GROUP
from .target import Answers, Json, Target, connect, pick

UNKNOWN_ID = "01010101-0101-0101-0101-010101010101"
FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID = 82, 111
STREAMS_GROUPS = 100
NO_TASKS: Json = {"activeTasks": [], "standbyTasks": [], "warmupTasks": []}


def join_streams(group: str, member: str, topic: str) -> Json:
    topology = {"epoch": 0, "subtopologies": [{"subtopologyId": "0", "sourceTopics": [topic]}]}
    member_fields = {"memberId": member, "memberEpoch": 0, "rebalanceTimeoutMs": 60_000, "processId": member}
    return {"groupId": group, **member_fields, "topology": topology, "clientTags": [], **NO_TASKS}


def streams(target: Target, random: Random) -> Answers:
    """Static and dynamic members join, leave and return. The group has one task, so that assignors have little choice."""
    target.create_topic("streamed")
    for number in range(0, STREAMS_GROUPS, 4):
        target.configure(GROUP, f"streams-{number}", "streams.rack.aware.assignment.tags", "zone")
        target.configure(GROUP, f"streams-{number}", "streams.task.offset.interval.ms", "20000")
    target.settle("streams")
    for number in range(STREAMS_GROUPS):
        yield from _streams_group(target, random, f"streams-{number}")
    update = {"groupId": "streams-0", "memberId": "m0"}
    yield "description", target.call("StreamsGroupTopologyDescriptionUpdate", update)
    with closing(connect(target.users).plain("alice", "secret")) as alice:
        yield "description without the right", pick(alice.call("StreamsGroupTopologyDescriptionUpdate", update), "errorCode")


def _streams_group(target: Target, random: Random, group: str) -> Answers:
    epochs: dict[str, int] = {}
    story: list[str] = []
    for _ in range(14):
        # A member keeps its instance id, which one other member has too.
        member, instance = random.choice([("m0", "a"), ("m1", "a"), ("m2", "b"), ("m3", "b"), ("m4", None), ("m5", None)])
        step = random.choice(["join", "beat", "beat", "pause", "leave"] if epochs.get(member, 0) > 0 else ["join", "join", "leave"])
        if step == "join" and instance and epochs.get(member, 0) > 0:
            # Apache Kafka refuses a static member that repeats its join; Ottla admits it.
            step = "beat"
        request: Json = {"groupId": group, "memberId": member, "rebalanceTimeoutMs": -1}
        if step == "join":
            request = join_streams(group, member, "streamed") | {"processId": instance or member}
            request["clientTags"] = [{"key": "zone", "value": "z"}] if instance == "a" else []
        elif step == "beat":
            request |= {"memberEpoch": epochs[member], "taskEndOffsets": [{"subtopologyId": "0", "partition": 0, "offset": len(story)}]}
        else:
            request["memberEpoch"] = -2 if step == "pause" else -1
        answer = target.call("StreamsGroupHeartbeat", request | {"instanceId": instance}, random.randint(0, 1))
        if not answer["errorCode"]:
            epochs[member] = answer["memberEpoch"]
        story.append(f"{member} {step}")
        fields = pick(answer, "errorCode", "memberEpoch", "taskOffsetIntervalMs", "acceptableRecoveryLag", "topologyDescriptionRequired")
        yield f"{group}: {', '.join(story)}", (fields, [status["statusCode"] for status in answer["status"] or []])
        if step in ("join", "beat") and answer["errorCode"] in (FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID):
            # Apache Kafka has now moved the holder's tasks to the refused member in its cache, and would revoke them.
            break
    request = {"groupIds": [group], "includeTopologyDescription": random.random() < 0.5}
    (described,) = target.call("StreamsGroupDescribe", request, 1)["groups"]
    members = [pick(member, "memberId", "instanceId", "memberEpoch", "taskEndOffsets") for member in described["members"]]
    fields = pick(described, "errorCode", "groupEpoch", "assignorName", "topologyDescription", "topologyDescriptionStatus")
    yield f"{group}: {', '.join(story)}, described", (fields, sorted(members, key=lambda member: member["memberId"]))


def _join_consumer(target: Target, group: str, member: str, topic: str) -> int:
    fields = {"rebalanceTimeoutMs": 60_000, "subscribedTopicNames": [topic], "topicPartitions": []}
    return int(target.call("ConsumerGroupHeartbeat", {"groupId": group, "memberId": member, **fields})["memberEpoch"])


def assignors(target: Target, _: Random) -> Answers:
    target.create_topic("assigned")
    epoch = _join_consumer(target, "assignors", "m", "assigned")
    for assignor in ("uniform", "range", "range", "uniform"):
        request = {"groupId": "assignors", "memberId": "m", "memberEpoch": epoch, "rebalanceTimeoutMs": -1, "serverAssignor": assignor}
        epoch = target.call("ConsumerGroupHeartbeat", request)["memberEpoch"]
        yield assignor, epoch


def transactional_offsets(target: Target, _: Random) -> Answers:
    topic_id = target.create_topic("committed")
    _join_consumer(target, "consumers", "m", "committed")
    target.call("StreamsGroupHeartbeat", join_streams("streamers", "m", "committed"))
    begin = {"transactionalId": "t", "transactionTimeoutMs": 600_000}
    process.wait_until(lambda: not target.call("InitProducerId", begin, 5)["errorCode"], 30, "the producer has an id")
    producer = pick(target.call("InitProducerId", begin, 5), "producerId", "producerEpoch")
    partitions = [{"partitionIndex": index, "committedOffset": 7} for index in (0, 1)]
    topics = [{"name": name, "topicId": id, "partitions": partitions} for name, id in (("committed", topic_id), ("gone", UNKNOWN_ID))]
    for version, group, member, epoch in product((5, 6), ("consumers", "streamers", "missing"), ("m", "x", ""), (9, 2, 1, -1)):
        member_fields = {"groupId": group, "memberId": member, "generationIdOrMemberEpoch": epoch}
        if group == "missing":
            member_fields["groupId"] = f"missing-{version}-{member}-{epoch}"
        answer = target.call("TxnOffsetCommit", {"transactionalId": "t", **producer, **member_fields, "topics": topics}, version)
        codes = [
            (topic.get("name", topic.get("topicId") == topic_id), partition["partitionIndex"], partition["errorCode"])
            for topic in answer["topics"]
            for partition in topic["partitions"]
        ]
        yield f"version {version}, {group}, member {member!r}, epoch {epoch}", sorted(codes)


def deletions(target: Target, _: Random) -> Answers:
    target.create_topic("deleted")
    _join_consumer(target, "occupied", "m", "deleted")
    for version in (2, 3):
        _join_consumer(target, "vacant", "m", "deleted")
        target.call("ConsumerGroupHeartbeat", {"groupId": "vacant", "memberId": "m", "memberEpoch": -1})
        results = target.call("DeleteGroups", {"groupsNames": ["occupied", "vacant", "absent"]}, version)["results"]
        yield f"version {version}", sorted(results, key=lambda result: result["groupId"])
