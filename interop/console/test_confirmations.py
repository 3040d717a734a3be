"""For each kind of change, its subject is altered between the preview and the confirmation.

The changes with a test elsewhere are sending again (`test_dead_letters.py`), deleting unused topics (`test_topic_upkeep.py`), and
forced resets and skips of a later record (`test_forced_reset.py`, `test_skipping.py`). Producing has no preview.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass

import pytest
from harness import Cluster, Console, confirm, confirm_outdated, eventually, submit_form
from playwright.sync_api import Page, expect
from staged_clients import leave_hanging_transaction, run_shown, running, shown_commands
from test_groups import stage
from test_node_console import OwnConsole
from test_operations import is_moving
from test_schemas import CITY, SIZE, avro, register

Screenshot = Callable[[Page, str], None]
Visit = Callable[..., Page]


@pytest.fixture(scope="module")
def own(start_cluster: Callable[..., Cluster]) -> OwnConsole:
    return OwnConsole(start_cluster(1))


@pytest.fixture
def page(visit: Visit, own: OwnConsole) -> Page:
    page = visit(own)
    page.goto("/schemas")
    return page


@dataclass
class Case:
    """A change to a topic with 20 records, and to the group at offset 5 in it. In all texts, NAME stands for their name."""

    path: str
    fields: dict[str, str]
    #: The tools that run after the preview, separated by semicolons.
    alteration: str
    reason: str
    needs_name: bool = False


RECREATE = "topics --delete --topic NAME; topics --create --topic NAME"
REFILL = f"{RECREATE}; producer-perf-test --topic NAME --num-records 20 --record-size 1 --throughput -1"
COMMIT = "consumer-groups --group NAME --reset-offsets --topic NAME --to-offset 7 --execute"
SET = "configs --alter --topic NAME --add-config"
QUOTA = "configs --alter --client NAME --add-config"
RETENTION = {"name": "retention.ms", "value": "10 days"}
CASES = {
    "setting": Case("/topics/NAME/settings", RETENTION, f"{SET} retention.ms=-1", "“Now” has changed"),
    "setting-of-new-topic": Case("/topics/NAME/settings", RETENTION, RECREATE, "created again"),
    "setting-with-new-hazard": Case("/topics/NAME/settings", {"name": "segment.bytes", "value": "2 MiB"}, f"{SET} max.message.bytes=9000000", "consequences"),
    "broker-setting": Case("/brokers/1", {"name": "log.cleaner.backoff.ms", "value": "9 s"}, "configs --alter --broker 1 --add-config log.cleaner.backoff.ms=7000", "“Now”"),
    "creation": Case("/create-topic", {"name": "NAME-2"}, "topics --create --topic NAME-2", "already exists"),
    "partitions": Case("/topics/NAME/add-partitions", {"partitions": "5"}, "topics --alter --topic NAME --partitions 3", "“Partitions” has changed"),
    "partitions-of-new-topic": Case("/topics/NAME/add-partitions", {"partitions": "5"}, RECREATE, "created again"),
    "purge": Case("/topics/NAME/purge", {}, REFILL, "created again", needs_name=True),
    "deletion": Case("/topics/NAME/delete", {}, REFILL, "created again", needs_name=True),
    "deletion-with-new-reader": Case("/topics/NAME/delete", {}, COMMIT.replace("--group NAME", "--new-group --group NAME-2"), "“Read by”", needs_name=True),
    "reset": Case("/groups/NAME/reset", {"to": "latest"}, COMMIT, "the table has changed"),
    "reset-in-new-topic": Case("/groups/NAME/reset", {"to": "latest", "topic": "NAME"}, f"{REFILL}; {COMMIT.replace('7', '5 --new-group')}", "created again"),
    "skip": Case("/groups/NAME/skip", {"topic": "NAME", "partition": "0"}, COMMIT, "“Record” has changed"),
    "offsets": Case("/groups/NAME/delete-offsets", {"topic": "NAME"}, COMMIT, "the table has changed"),
    "group": Case("/groups/NAME/delete", {}, COMMIT, "the table has changed", needs_name=True),
    "resend": Case("/topics/NAME/records/resend", {"to": "topic", "topic": "NAME"}, REFILL, "the records have changed"),
    "move": Case("/reassignments/move", {"topic": "NAME", "partition": "0", "replicas": "1"}, RECREATE, "created again"),
    "quota": Case("/security/quotas/edit", {"client-id": "NAME", "producer_byte_rate": "1 MiB/s"}, f"{QUOTA} producer_byte_rate=5", "quotas have changed"),
}


@pytest.mark.parametrize("kind", CASES)
def test_an_altered_subject_is_not_changed(page: Page, own: OwnConsole, screenshot: Screenshot, kind: str) -> None:
    cluster, case = own.cluster, CASES[kind]
    stage(cluster, kind)
    submit_form(page, case.path.replace("NAME", kind), **{name: it.replace("NAME", kind) for name, it in case.fields.items()})
    expect(page.locator("#confirm")).to_be_visible()
    for command in case.alteration.replace("NAME", kind).split(";"):
        cluster.run(*command.split())

    def state() -> list[str]:
        tools = [f"topics --describe --topic {kind}", f"get-offsets --topic {kind} --time earliest", f"get-offsets --topic {kind}"]
        tools += ["consumer-groups --describe --all-groups", "configs --describe --entity-type clients", "configs --describe --broker 1"]
        return [cluster.run(*it.split()) for it in tools]

    before, phrase = state(), kind if case.needs_name else None
    assert case.reason in confirm_outdated(page, phrase)
    assert state() == before
    if kind == "setting":
        expect(page.locator("#confirmation")).to_contain_text("may delete records that they keep now")
        screenshot(page, "outdated")
    if kind != "creation":
        confirm(page, phrase)


def test_a_new_topic_is_previewed_again_if_the_default_retention_changes(page: Page, own: OwnConsole) -> None:
    submit_form(page, "/create-topic", name="short-lived")
    own.cluster.run("configs", "--alter", "--broker-defaults", "--add-config", "log.retention.ms=30d")
    assert "default retention" in confirm_outdated(page)
    own.cluster.run("configs", "--alter", "--broker-defaults", "--delete-config", "log.retention.ms")


def test_sending_again_in_steps_never_reaches_its_own_copies(page: Page, own: OwnConsole) -> None:
    stage(own.cluster, "steps", records=1200)
    submit_form(page, "/topics/steps/records/resend", to="topic", topic="steps")
    assert "More remain" in confirm(page)
    page.get_by_role("button", name="Preview").click()
    assert "More remain" not in confirm(page)
    assert own.cluster.run("get-offsets", "--topic", "steps").strip() == "steps:0:2400"


def test_a_copy_follows_its_key_after_partitions_were_added(page: Page, own: OwnConsole) -> None:
    records = [(f"key-{n}", "v") for n in range(12)]
    own.cluster.create_topic("grown")
    own.cluster.produce("grown", records)
    own.cluster.run("topics", "--alter", "--topic", "grown", "--partitions", "4")
    submit_form(page, "/topics/grown/records/resend", to="topic", topic="grown")
    expect(page.locator("#confirmation")).to_contain_text("Some records go to their former partitions")
    own.cluster.produce("grown", records)
    submit_form(page, "/topics/grown/records/resend", to="topic", topic="grown")
    cells = [row.locator("td").all_inner_texts() for row in page.locator("#confirmation tbody tr").all()]
    assert len({(key, destination) for _, key, _, destination in cells}) == len(records)


def test_a_preview_is_confirmed_only_once(page: Page, own: OwnConsole) -> None:
    stage(own.cluster, "once", records=6)
    submit_form(page, "/topics/once/records/resend", to="topic", topic="once")
    confirm(page)
    page.go_back()
    assert "confirmed before" in confirm_outdated(page)
    assert own.cluster.run("get-offsets", "--topic", "once").strip() == "once:0:12"


def test_removing_quotas(page: Page, own: OwnConsole) -> None:
    own.cluster.run(*QUOTA.replace("NAME", "thirsty").split(), "producer_byte_rate=5")
    submit_form(page, "/security/quotas/remove?client-id=thirsty")
    own.cluster.run(*QUOTA.replace("NAME", "thirsty").split(), "consumer_byte_rate=5")
    assert "quotas have changed" in confirm_outdated(page)
    assert "consumer_byte_rate is removed" in confirm(page)


def test_deleted_topics(page: Page, own: OwnConsole) -> None:
    cluster = own.cluster
    stage(cluster, "gone")
    cluster.run("topics", "--delete", "--topic", "gone")
    page.goto("/deleted-topics?q=gone")
    page.get_by_role("button", name="Undelete").click()
    shown_commands(page)
    cluster.create_topic("gone")
    reason = confirm_outdated(page)
    assert "choose another name under “Undelete as”" in reason and "--as" not in reason

    page.goto("/deleted-topics?q=gone")
    page.get_by_role("button", name="Purge").click()
    shown_commands(page)
    cluster.run("topics", "--undelete", "--topic", "gone", "--as", "back", "--execute")
    confirm_outdated(page, "gone")
    assert cluster.run("get-offsets", "--topic", "back").strip() == "back:0:20"

    submit_form(page, "/topics/back/enable-retention")
    run_shown(cluster, *shown_commands(page))
    cluster.run(*SET.replace("NAME", "back").split(), "retention.ms=-1")
    assert "Nothing was changed" in confirm_outdated(page)
    assert "retention.ms=-1" in cluster.run("topics", "--describe", "--topic", "back")


def test_schemas(page: Page, own: OwnConsole, screenshot: Screenshot) -> None:
    register(own.cluster, "shelf-value", avro(CITY))
    submit_form(page, "/schemas/register", subject="shelf-value", format="AVRO", schema=avro(CITY, doc="Mine"))
    register(own.cluster, "shelf-value", avro(CITY, SIZE))
    assert "“Changes” has changed" in confirm_outdated(page)

    page.goto("/schemas/subjects/shelf-value")
    screenshot(page, "subject")
    page.get_by_role("button", name="Delete subject").click()
    shown_commands(page)
    register(own.cluster, "shelf-value", avro(CITY, SIZE, doc="Third"))
    assert "“Versions” has changed" in confirm_outdated(page, "shelf-value")
    assert "with these versions: 1, 2, 3" in confirm(page, "shelf-value")
    assert page.request.get("/schemas/subjects/shelf-value").status == 404


def test_transactions(page: Page, own: OwnConsole) -> None:
    cluster = own.cluster
    cluster.create_topic("paying")
    load = ["producer-perf-test", "--topic", "paying", "--record-size", "1", "--transactional-id", "payer"]
    cluster.run(*load, "--num-records", "1", "--throughput", "-1")
    submit_form(page, "/transactions/ids/payer/terminate")
    expect(page.locator("#confirmation")).to_contain_text("No transaction is open")
    with running(cluster, *load, "--num-records", "9999", "--throughput", "5", "--transaction-duration-ms", "50000"):
        eventually(lambda: "Ongoing" in cluster.run("transactions", "describe", "--transactional-id", "payer"))
        assert "begun another transaction" in confirm_outdated(page)
        assert "Aborted its open transaction" in confirm(page)

    cluster.create_topic("hung")
    leave_hanging_transaction(cluster, "hung", producer_id=4711)
    submit_form(page, "/transactions/hanging/abort", topic="hung", partition="0", producer="4711", offset="0")
    run_shown(cluster, *shown_commands(page))
    assert "is not hanging" in confirm_outdated(page)


def test_users_and_acls(visit: Visit, secure_console: Console) -> None:
    cluster, page = secure_console.cluster, visit(secure_console, "admin")
    cluster.add_user("leaver")
    submit_form(page, "/security/users/delete?user=leaver")
    cluster.run("configs", "--alter", "--user", "leaver", "--add-config", "SCRAM-SHA-256=[password=another]")
    assert "“Credential” has changed" in confirm_outdated(page)
    page.goto("/security/users/edit?user=leaver")
    for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512"):
        cluster.run("configs", "--alter", "--user", "leaver", "--delete-config", mechanism)
    submit_form(page, "/security/users/edit?user=leaver", password="x", repeated="x")
    expect(page.get_by_role("alert")).to_contain_text("does not exist")

    # An ACL that somebody else has granted meanwhile is the one that the preview shows.
    submit_form(page, "/security/acls/grant", role="custom", principal="leaver", type="Topic", name="t", operation="Read", permission="Allow")
    run_shown(cluster, *shown_commands(page))
    assert "Allow Read on Topic: t" in confirm(page)
    page.get_by_role("button", name="Remove").click()
    run_shown(cluster, *shown_commands(page))
    assert "no longer exists" in confirm_outdated(page)


def test_reassignments(start_cluster: Callable[..., Cluster], start_console: Callable[..., Console], visit: Visit) -> None:
    cluster = start_cluster(3)
    page = visit(start_console(cluster))
    for topic in ("left", "right"):
        cluster.run("topics", "--create", "--topic", topic, "--replica-assignment", "3:1")
        cluster.run("producer-perf-test", "--topic", topic, "--num-records", "60", "--record-size", "100000", "--throughput", "-1")

    def reassign(topic: str, replicas: list[int], *options: str) -> None:
        file = json.dumps({"version": 1, "partitions": [{"topic": topic, "partition": 0, "replicas": replicas}]})
        cluster.run("reassign-partitions", "--reassignment-json-file", "/dev/stdin", *options, stdin=file)

    page.goto("/reassignments/plan?drain=3")
    reassign("left", [1, 3], "--execute")
    assert "replicas of left-0 have changed" in confirm_outdated(page)
    assert not is_moving(cluster)

    submit_form(page, "/reassignments/elect")
    reassign("right", [1, 3], "--execute")
    assert "the table has changed" in confirm_outdated(page)
    assert "Elected 2 preferred leaders" in confirm(page)

    submit_form(page, "/reassignments/move", topic="left", partition="0", replicas="3, 1")
    reassign("left", [1, 2], "--execute", "--throttle", "1024")
    assert "the consequences have changed" in confirm_outdated(page)
    submit_form(page, "/reassignments/cancel", all="yes")
    reassign("right", [1, 2], "--execute", "--additional", "--throttle", "1024")
    assert "the table has changed" in confirm_outdated(page)
    assert "Cancelled 2 moves" in confirm(page)
    eventually(lambda: not is_moving(cluster))

    def interrupt(*goal: str) -> None:
        with running(cluster, *goal, "--throttle", "1024", "--execute") as tool:
            eventually(lambda: is_moving(cluster))
            tool.kill()

    interrupt("drain", "3")
    previews = [page, visit(start_console(cluster))]
    previews[1].goto("/reassignments")
    for it, action in zip(previews, ("resume", "cancel"), strict=True):
        submit_form(it, f"/reassignments/run/{action}")
    cluster.run("drain", "3", "--cancel")
    interrupt("balance", "--topics", "left", "--replication-factor", "3")
    for it in previews:
        assert "another run has begun" in confirm_outdated(it)
    confirm(previews[1])

    cluster.run("topics", "--delete", "--topic", "left|right")
    cluster.run("drain", "3", "--execute")
    submit_form(page, "/reassignments/reopen", broker="3")
    run_shown(cluster, *shown_commands(page))
    assert "is not drained" in confirm_outdated(page)

    cluster.run("balance", "--auto", "on")
    submit_form(page, "/reassignments/automatic", mode="paused")
    cluster.run("balance", "--auto", "off")
    assert "“Now” has changed" in confirm_outdated(page)
