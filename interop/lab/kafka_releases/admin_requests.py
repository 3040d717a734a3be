"""Requests about the cluster, ACLs and settings that are new or changed in Kafka 4.4."""

from __future__ import annotations

import gzip
import struct
import time
from contextlib import closing
from itertools import product
from random import Random

from recordings.wire import crc32c, uvarint

from .target import CLUSTER_ID, Answers, Json, Target, connect, pick

TOPIC, BROKER, GROUP = 2, 4, 32
ALLOW, DENY = 3, 2
SOFTWARE = {"clientSoftwareName": "interop", "clientSoftwareVersion": "1"}


def formatted(target: Target, _: Random) -> Answers:
    answer = target.call("ApiVersions", SOFTWARE)
    for field in ("finalizedFeatures", "supportedFeatures"):
        yield field, sorted(answer[field], key=lambda feature: feature["name"])
    yield "SCRAM users", target.call("DescribeUserScramCredentials", {"users": None})["results"]


def api_versions(target: Target, _: Random) -> Answers:
    for listener, cluster, node in product(("broker", "controller"), (None, CLUSTER_ID, "other", ""), (-1, 1, 2, -2)):
        with closing(connect(getattr(target, listener))) as connection:
            answer = connection.call("ApiVersions", {**SOFTWARE, "clusterId": cluster, "nodeId": node}, 5)
        changed = [api for api in answer["apiKeys"] if api["apiKey"] in (18, 28, 42, 88, 89, 93, 94)]
        yield f"{listener} {cluster} {node}", (answer["errorCode"], sorted(changed, key=lambda api: api["apiKey"]))


def unregister_controller(target: Target, _: Random) -> Answers:
    for node in (1, 2, -1):
        yield f"controller {node}", target.call("UnregisterController", {"controllerId": node})
    with closing(connect(target.users).plain("alice", "secret")) as alice:
        yield "without the right", pick(alice.call("UnregisterController", {"controllerId": 2}), "errorCode")


def _acl(topic: str, host: str, permission: int = ALLOW) -> Json:
    resource = {"resourceType": TOPIC, "resourceName": topic, "resourcePatternType": 3}
    return {**resource, "principal": "User:alice", "host": host, "operation": 2, "permissionType": permission}


def _some_range(random: Random) -> str:
    """An address range, or a text that is close to one. No text is a host name, which Java would look up."""
    if random.random() < 0.5:
        octets = random.choices(["0", "1", "10", "007", "255", "256", "0001", "", "x"], [9, 9, 9, 3, 9, 1, 1, 1, 1], k=5)
        address = ".".join(octets[: random.choices([3, 4, 5], [1, 12, 1])[0]])
        return address + "/" + random.choice(["0", "8", "08", "24", "31", "32", "33", "100", "", "+8", "-1", "8/8"])
    groups = random.choices(["0", "1", "db8", "FFFF", "00001", "10000", "g"], [9, 9, 9, 9, 2, 1, 1], k=random.randint(0, 6))
    address = random.choice(["2001:{}::", "2001::{}", "2001:0:{}", "::{}", "[2001::{}]", "2001::{}%1", "::{}:1.2.3.4"])
    length = random.choice(["0", "32", "64", "064", "+64", "128", "129", "-1", "", "x"])
    return address.format(":".join(groups)) + "/" + length


def acl_hosts(target: Target, random: Random) -> Answers:
    hosts = ["", "*", "10.0.0.1", "/", "::ffff:1.2.3.4/120", *(_some_range(random) for _ in range(1500))]
    results = target.call("CreateAcls", {"creations": [_acl("hosts", host) for host in hosts]})["results"]
    for host, result in zip(hosts, results):
        yield repr(host), (result["errorCode"], result["errorMessage"] or "")


def acl_matches(target: Target, random: Random) -> Answers:
    def address() -> str:
        return f"127.0.{random.randint(0, 3)}.{random.choice([0, 1, 2, 127, 128, 255]) | random.randint(0, 1)}"

    topics = [f"guarded-{number}" for number in range(30)]
    ranges = [(topic, f"{address()}/{random.choice([0, 8, 22, 23, 24, 25, 30, 31, 32])}") for topic in topics * 3]
    acls = [_acl(topic, host, random.choice([ALLOW, ALLOW, DENY])) for topic, host in ranges]
    target.call("CreateAcls", {"creations": [*acls, _acl(topics[0], "::/0", DENY)]})
    target.settle("acls")
    request = {"topics": [{"name": topic} for topic in topics], "allowAutoTopicCreation": False}
    for source in sorted({address() for _ in range(60)}):
        with closing(connect(target.users, source).plain("alice", "secret")) as alice:
            yield source, sorted((topic["name"], topic["errorCode"]) for topic in alice.call("Metadata", request)["topics"])


def settings(target: Target, _: Random) -> Answers:
    target.create_topic("configured")
    numbers = ["-2", "-1", "0", "1", "14999", "15000", "20", "21", "2147483639", "2147483640", "x"]
    topic_keys = ["max.decompressed.message.bytes", "remote.copy.lag.ms", "remote.copy.lag.bytes"]
    group_keys = ["streams.task.offset.interval.ms", "streams.num.warmup.replicas", "streams.acceptable.recovery.lag"]
    cases = [
        *product([(TOPIC, "configured")], topic_keys, numbers),
        *product([(BROKER, "")], topic_keys[:1], numbers),
        *product([(GROUP, "g")], group_keys, numbers),
        *product([(GROUP, "g")], ["streams.assignor.name"], ["sticky", "Sticky", "other", ""]),
        *product([(GROUP, "g")], ["streams.rack.aware.assignment.tags"], ["", "a", "a, b", "a,a", "a,,b"]),
        *product([(GROUP, "g")], [f"{kind}.assignor.offload.enable" for kind in ("consumer", "share", "streams")], ["false", "x"]),
    ]
    for (kind, name), key, value in cases:
        yield f"{key}={value} of type {kind}", target.configure(kind, name, key, value, validate_only=True)
    for kind, name in ((TOPIC, "configured"), (GROUP, "g")):
        resource = {"resourceType": kind, "resourceName": name, "configurationKeys": None}
        listed = target.call("DescribeConfigs", {"resources": [resource]})["results"][0]["configs"]
        # Apache Kafka also lists an internal key of a group if the broker's file has its synonym.
        values = {entry["name"]: entry["value"] for entry in listed if "offload" not in entry["name"]}
        yield f"number of settings of {name}", len(values)
        for key in sorted(values):
            if "lag" in key or "decompressed" in key or key.startswith(("streams.", "errors.")):
                yield key, (key, values[key])


def _batch(size: int, *, compressed: bool) -> bytes:
    """A batch with one record, whose value has `size` bytes."""
    record = b"\0\0\0\1" + uvarint(size << 1) + bytes(size) + b"\0"
    records = uvarint(len(record) << 1) + record
    now = int(time.time() * 1000)
    body = struct.pack(">hiqqqhii", int(compressed), 0, now, now, -1, -1, -1, 1) + (gzip.compress(records) if compressed else records)
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body


def limits(target: Target, _: Random) -> Answers:
    target.create_topic("limited", 1, {"max.decompressed.message.bytes": "1000"})
    for size, compressed in product((0, 992, 993, 994, 1000, 5000), (False, True)):
        partition = {"index": 0, "records": _batch(size, compressed=compressed)}
        request = {"acks": 1, "timeoutMs": 10_000, "topicData": [{"name": "limited", "partitionData": [partition]}]}
        answer = target.call("Produce", request, 12)["responses"][0]["partitionResponses"][0]
        yield f"{size} bytes, compressed: {compressed}", pick(answer, "errorCode", "errorMessage")
    target.create_topic("grown")
    for first, second in ((10_002, 0), (5_001, 5_002), (2, 3)):
        topics = [{"name": name, "count": count, "assignments": None} for name, count in (("limited", first), ("grown", second))]
        results = target.call("CreatePartitions", {"topics": topics, "timeoutMs": 10_000, "validateOnly": True})["results"]
        yield f"{first} and {second} partitions", sorted((it["name"], it["errorCode"], it["errorMessage"] or "") for it in results)
