"""The mistakes that previews catch, and what the server does if they are confirmed."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path

import pytest
from harness import Cluster, Console, confirm, eventually, post, preview, run
from playwright.sync_api import Page, expect
from raw_records import write

Screenshot = Callable[[Page, str], None]


def previewed(page: Page, path: str, **fields: str) -> str:
    return preview(page, path, **fields).text()


def test_a_new_topic_shows_its_defaults(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    page.goto("/create-topic")
    page.locator("[name=name]").fill("by-default")
    page.get_by_role("button", name="Review").click()
    expect(page.locator("dt:text-is('Replication factor') + dd")).to_have_text("3, the cluster's default")
    expect(page.locator("#confirmation")).not_to_contain_text("With one replica")
    screenshot(page, "preview-create")
    assert "by-default" not in cluster.topics()
    assert "With one replica" in previewed(page, "/create-topic", name="x", **{"replication-factor": "1"})
    for fields in ({"name": "orders"}, {"name": "x", "replication-factor": "9"}, {"name": "x", "settings": "a=b"}):
        assert preview(page, "/create-topic", **fields).status == 422


def test_hidden_defaults_are_not_checked(visit: Callable[..., Page], secure_console: Console) -> None:
    secure_console.cluster.add_user("maker")
    secure_console.cluster.allow("maker", "Create", "--topic", "blind")
    page = visit(secure_console, "maker")
    eventually(lambda: "does not reveal its defaults" in previewed(page, "/create-topic", name="blind"))


@pytest.mark.parametrize(
    ("setting", "warning", "record", "error"),
    [
        ("min.insync.replicas=4", "Ottla counts it as 3", {}, 0),
        ("max.message.bytes=67", "Every write is refused", {}, 10),
        ("max.message.bytes=68", "more than 68 bytes", {}, 0),
        ("segment.bytes=1048576", "larger than a segment", {"size": 1_048_510}, 18),
        ("message.timestamp.before.max.ms=1000", "more than 1 s old", {"age_s": 600}, 32),
        ("message.timestamp.after.max.ms=0", "more than 0 ms ahead", {"age_s": -600}, 32),
        ("cleanup.policy=compact", "without a key", {}, 87),
    ],
)
def test_a_warning_is_true(
    page: Page, cluster: Cluster, setting: str, warning: str, record: dict[str, int], error: int
) -> None:
    name, value = setting.split("=")
    topic = f"{name}-{value}"
    page.goto("/create-topic")
    assert warning in previewed(page, "/create-topic", name=topic, settings=setting, **{"replication-factor": "3"})
    assert warning in previewed(page, "/topics/payments/settings", name=name, value=value)
    assert setting not in cluster.run("topics", "--describe", "--topic", "payments")
    cluster.create_topic(topic, 1, setting)
    eventually(lambda: write(cluster, topic, **record) == error)


def test_defaults_of_brokers_are_checked(
    start_cluster: Callable[..., Cluster], start_console: Callable[..., Console], visit: Callable[..., Page]
) -> None:
    cluster = start_cluster(1)
    page = visit(start_console(cluster))
    page.goto("/brokers/1")
    assert "Every write is refused" in previewed(page, "/brokers/1", name="message.max.bytes", value="10")
    cluster.run("configs", "--alter", "--broker-defaults", "--add-config", "log.cleanup.policy=compact")
    eventually(lambda: "without a key" in previewed(page, "/create-topic", name="heir"))


def test_refused_settings_have_no_edit_link(page: Page, screenshot: Screenshot) -> None:
    for path, name, value in [
        ("/topics/orders/settings", "remote.storage.enable", "true"),
        ("/brokers/1", "min.insync.replicas", "2"),
        ("/brokers/1", "sasl.login.refresh.window.factor", "much"),
        ("/brokers/1", "ssl.keystore.type", "PEM"),
        ("/brokers/1", "principal.builder.class", "a.B"),
        ("/brokers/1", "listeners", "PLAINTEXT://127.0.0.1:0"),
    ]:
        page.goto(f"{path}?q={name}&edit={name}")
        row = page.locator("#settings tr").filter(has=page.get_by_text(name, exact=True))
        expect(row.locator("em")).to_contain_text("only")
        expect(row.get_by_role("link").or_(page.locator("#edit"))).to_have_count(0)
        assert preview(page, path, name=name, value=value).status == 422, name
    screenshot(page, "settings-refused")


def test_a_wildcard_is_corrected(
    visit: Callable[..., Page], secure_console: Console, secure_cluster: Cluster, screenshot: Screenshot, tmp_path: Path
) -> None:
    page = visit(secure_console, "admin")
    page.goto("/security/acls/grant?role=consumer&principal=shopper&topic=shop.*&group=<b>till")
    page.get_by_role("button", name="Preview").click()
    expect(page.locator("#confirmation")).to_contain_text("matches no topic")
    screenshot(page, "preview-acl")
    page.get_by_role("button", name="Preview the correction").click()
    expect(page.locator("#confirmation")).to_contain_text("names that begin with shop.")
    assert re.search(r"--topic shop\. --resource-pattern-type prefixed.*'<b>till'\s*Copy", confirm(page), re.DOTALL)

    fields = {"role": "producer", "principal": "shopper", "topic": "shop"}
    # The form refuses a name. A range is valid, but this cluster's metadata version refuses it.
    for host, status in [("localhost", 400), ("127.0.0.1/32", 422)]:
        refused = post(page, "/security/acls/grant", **fields, host=host)
        assert (refused.status, "the host 127.0.0.1?" in refused.text()) == (status, True), host
    for slip in ({"topic": "shop.*"}, {"principal": "user:shopper"}, {"principal": "shopper\u200b"}):
        assert post(page, "/security/acls/grant", **fields | slip).status == 400, slip
    # Only Kafka's name of the tool adds such ACLs.
    script = tmp_path / "kafka-acls.sh"
    ottla, _, *options = secure_cluster.command("acls", "--add", "--allow-principal", "User:shopper", "--producer", "--topic", "shop.*")
    script.symlink_to(Path(ottla).resolve())
    run([str(script), *options])
    page.goto("/security?q=shopper")
    expect(page.get_by_text("matches no topic")).to_have_count(3)
