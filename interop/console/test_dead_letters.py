"""Dead letters of share groups: the group's settings, the list of letters, and sending them back."""

from __future__ import annotations

import json
import re
from collections.abc import Callable

import pytest
from harness import Cluster, Console, confirm, confirm_outdated, eventually, overflows
from playwright.sync_api import Page, expect
from staged_clients import AWKWARD, reload_until

Screenshot = Callable[[Page, str], None]
ENABLED = "errors.deadletterqueue.group.enable=true"


@pytest.fixture(scope="module")
def letters_console(start_cluster: Callable[..., Cluster], start_console: Callable[..., Console]) -> Console:
    """The console of two nodes with TLS, SCRAM and ACLs, so that letters pass between secured brokers."""
    cluster = start_cluster(2, secure=True)
    cluster.run("features", "upgrade", "--feature", "share.version=2")
    return start_console(cluster)


def configure(cluster: Cluster, group: str, *settings: str) -> None:
    entity = ["--entity-type", "groups", "--entity-name", group]
    cluster.run("configs", "--alter", *entity, "--add-config", ",".join(settings))


def reject(cluster: Cluster, group: str, topic: str, *values: str) -> None:
    """Writes records with the header `trace`, and lets the group reject them."""
    lines = "".join(f"trace:{value}\t{value}\n" for value in values)
    cluster.run("console-producer", "--topic", topic, "--reader-property", "parse.headers=true", stdin=lines)
    count = str(len(values))
    cluster.run("console-share-consumer", "--topic", topic, "--group", group, "--reject", "--max-messages", count)


def records(page: Page, topic: str) -> list[tuple[str, int]]:
    """The value and the number of headers of each record."""
    response = page.request.get(f"/topics/{topic}/records/export/file?from=beginning")
    assert response.ok, response.text()
    return [(it["value"], len(it["headers"])) for it in map(json.loads, response.body().splitlines())]


def delete_records(cluster: Cluster, topic: str, before: int) -> None:
    path = cluster.directory / "offsets.json"
    path.write_text(json.dumps({"version": 1, "partitions": [{"topic": topic, "partition": 0, "offset": before}]}))
    cluster.run("delete-records", "--offset-json-file", str(path))


def preview_all(page: Page, topic: str) -> None:
    page.goto(f"/topics/{topic}/records/dead-letters")
    page.get_by_role("link", name="Send all back").click()
    page.get_by_role("button", name="Preview").click()


def test_letters_are_listed_and_sent_back(
    letters_console: Console, visit: Callable[..., Page], screenshot: Screenshot
) -> None:
    cluster, page = letters_console.cluster, visit(letters_console, "admin")
    cluster.run("topics", "--create", "--topic", "jobs", "--replica-assignment", "1")
    configure(cluster, "workers", "share.auto.offset.reset=earliest", "errors.deadletterqueue.topic.name=dlq.jobs")
    reject(cluster, "workers", "jobs", "lost")
    page.goto("/groups/workers")
    expect(page.locator("#dead-letters")).to_contain_text("No letters are written. The topic does not exist.")
    screenshot(page, "group-dead-letters")

    cluster.run("topics", "--create", "--topic", "dlq.jobs", "--replica-assignment", "2", "--config", ENABLED)
    page.get_by_role("link", name="Show the letters").click()
    rows = page.locator("#letters tbody tr")
    reload_until(page, rows)
    configure(cluster, "workers", "errors.deadletterqueue.copy.record.enable=true")
    reject(cluster, "workers", "jobs", "copied")
    reload_until(page, rows, 2)
    configure(cluster, "workers", "errors.deadletterqueue.copy.record.enable=false")
    reject(cluster, "workers", "jobs", "original")
    reload_until(page, rows, 3)
    cells = ["jobs", "0", "1", "workers", "1", "Offset rejected by client.", "Yes"]
    assert rows.nth(1).locator("td").all_inner_texts()[1:8] == cells
    screenshot(page, "dead-letters")

    # The records go after the preview, so the confirmation must not send something else.
    preview_all(page, "dlq.jobs")
    expect(page.locator("#confirm")).to_have_text("Send 3 records")
    delete_records(cluster, "jobs", 2)
    assert "the records have changed" in confirm_outdated(page)
    preview = page.locator("#confirmation")
    expect(preview).to_contain_text("Every group that reads the destination gets these records again")
    expect(preview).to_contain_text("Left out: 1 letter without a copy")
    expect(preview.locator("tbody td:last-child")).to_have_text(["Copy, no headers", "Original record"])
    screenshot(page, "dead-letters-preview")
    assert "Sent 2 records" in confirm(page)
    assert records(page, "jobs") == [("original", 1), ("copied", 0), ("original", 1)]


@pytest.mark.parametrize("copies", ["false", "true"])
def test_a_letter_never_stands_for_a_record_of_the_repartitioned_topic(
    letters_console: Console, visit: Callable[..., Page], screenshot: Screenshot, copies: str
) -> None:
    cluster, page = letters_console.cluster, visit(letters_console, "admin")
    topic, letters = f"tasks-{copies}", f"dlq.tasks-{copies}"
    cluster.create_topic(topic)
    cluster.create_topic(letters, 1, ENABLED)
    settings = [f"errors.deadletterqueue.topic.name={letters}", f"errors.deadletterqueue.copy.record.enable={copies}"]
    configure(cluster, topic, "share.auto.offset.reset=earliest", *settings)
    consume = ["console-share-consumer", "--topic", topic, "--group", topic, "--max-messages"]
    cluster.produce(topic, [("alice", "FAILED")])
    cluster.run(*consume, "1", "--reject")
    cluster.produce(topic, [(f"customer-{n}", f"done-{n}") for n in range(19)])
    cluster.run(*consume, "19")
    page.goto(f"/topics/{letters}/records/dead-letters")
    reload_until(page, page.locator("#letters tbody tr"))
    cluster.run("topics", "--repartition", "--topic", topic, "--partitions", "4", "--partitioner", "murmur2", "--execute")
    finished = cluster.run("topics", "--repartition", "--topic", topic, "--finish", "--execute")

    page.locator("#letters").get_by_role("link", name=topic).first.click()
    expect(page.locator("#failure")).to_contain_text("a former topic of this name")
    preview_all(page, letters)
    if copies == "false":
        expect(page.get_by_role("alert")).to_contain_text("whose topic has been repartitioned")
        screenshot(page, "dead-letters-replaced")
        [former] = re.findall(rf"deleted topic ({topic}:[\w-]+)", finished)
        cluster.run("topics", "--undelete", "--topic", former, "--as", "tasks-former", "--execute")
        page.get_by_label("Former topic").fill("tasks-former")
        page.get_by_role("button", name="Preview").click()
    content = "Copy, no headers" if copies == "true" else "Original record"
    expect(page.locator("#confirmation tbody td")).to_have_text(["0:0", "alice", "FAILED", f"{topic}, partition 1", content])
    assert "Sent 1 record" in confirm(page)
    found = [json.loads(it) for it in cluster.run("search", topic, "--key", "alice").splitlines()]
    assert [(it["partition"], it["value"]) for it in found] == [(1, "FAILED")] * 2


def test_forged_letters_get_only_the_rights_of_the_visitor(
    letters_console: Console, visit: Callable[..., Page]
) -> None:
    cluster = letters_console.cluster
    cluster.add_user("bob")
    for topic, operation in (("dlq.forged", "Read"), ("salaries", "Write")):
        cluster.create_topic(topic)
        cluster.allow("bob", operation, "--topic", topic)
    cluster.produce("salaries", [("key", "secret")])
    names = {"topic": "salaries", "partition": "0", "offset": "0", "group": AWKWARD, "message": AWKWARD}
    line = ",".join(f"__dlq.errors.{name}:{value}" for name, value in names.items()) + "\tnull\n"
    properties = ["--reader-property", "parse.headers=true", "--reader-property", "null.marker=null"]
    cluster.run("console-producer", "--topic", "dlq.forged", *properties, stdin=line * 2)

    page = visit(letters_console, "bob")
    eventually(lambda: page.request.get("/topics/dlq.forged/records/dead-letters").ok)
    page.goto("/topics/dlq.forged/records")
    page.get_by_role("link", name="Show origins and causes").click()
    expect(page.locator("#letters tbody tr").first).to_contain_text(AWKWARD)
    assert not overflows(page)
    preview_all(page, "dlq.forged")
    expect(page.get_by_role("alert")).to_contain_text("Original records cannot be read from salaries")
    assert "secret" not in page.content()

    page = visit(letters_console, "admin")
    preview_all(page, "dlq.forged")
    expect(page.locator("#confirmation")).to_contain_text("Left out: 1 letter for a record that an earlier letter")
    expect(page.locator("#confirm")).to_have_text("Send 1 record")
