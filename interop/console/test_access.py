"""Logins, ACLs, read-only mode and the options of `ottla console`."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest
from harness import Cluster, Console, eventually, log_in, post
from playwright.sync_api import Page, expect

TABS = ("partitions", "consumers", "producers", "settings", "manage")


def changes(topic: str) -> dict[str, dict[str, str]]:
    """The path and the fields of each change to topics and brokers."""
    return {
        "/create-topic": {"name": f"{topic}-2"},
        f"/topics/{topic}/settings": {"name": "retention.ms", "value": "1"},
        f"/topics/{topic}/add-partitions": {"partitions": "9"},
        f"/topics/{topic}/purge": {"phrase": topic},
        f"/topics/{topic}/delete": {"phrase": topic},
        "/brokers/1": {"name": "log.retention.ms", "value": "1"},
    }


def state(cluster: Cluster, topic: str) -> tuple[str, ...]:
    return (
        cluster.run("topics", "--list", "--topic", f"{topic}.*"),
        cluster.run("configs", "--describe", "--entity-type", "topics", "--entity-name", topic),
        cluster.run("configs", "--describe", "--entity-type", "brokers", "--entity-name", "1"),
        cluster.run("get-offsets", "--topic", topic, "--time", "earliest"),
    )


def test_a_shared_link_survives_the_login(
    visit: Callable[..., Page], secure_console: Console, screenshot: Callable[[Page, str], None]
) -> None:
    page = visit(secure_console)
    page.goto("/topics?q=news")
    log_in(page, "alice", "wrong")
    expect(page.get_by_role("alert")).to_have_text("The cluster did not accept these credentials.")
    screenshot(page, "login")
    log_in(page, "alice", secure_console.cluster.passwords["alice"])
    expect(page).to_have_url(re.compile(r"/topics\?q=news$"))

    (cookie,) = page.context.cookies()
    assert (cookie["httpOnly"], cookie["sameSite"]) == (True, "Lax")
    page.get_by_role("button", name="Log out").click()
    expect(page.get_by_role("heading", name="Log in")).to_be_visible()
    assert page.request.get("/topics", headers={"cookie": f"{cookie['name']}={cookie['value']}"}).status == 401


def test_a_restricted_user_sees_and_changes_nothing_forbidden(
    visit: Callable[..., Page], secure_console: Console, screenshot: Callable[[Page, str], None]
) -> None:
    cluster = secure_console.cluster
    admin = visit(secure_console, "admin")
    expect(admin.locator("#throughput svg")).to_have_count(2)
    for path in ["/", "/topics", *(f"/topics/secret-salaries/{tab}" for tab in TABS)]:
        assert "secret-salaries" in admin.request.get(path).text()
    assert str(cluster.directory) in admin.request.get("/brokers/1").text()

    alice = visit(secure_console, "alice")
    expect(alice.locator("#largest")).to_contain_text("public-news")
    expect(alice.locator("#quorum")).to_contain_text("Your ACLs do not allow")
    expect(alice.get_by_text("Bytes in")).to_have_count(0)
    screenshot(alice, "overview-restricted")
    lists = ["/", "/topics", "/topics?show=internal", "/unused?days=0", "/unused?show=groups", "/brokers", "/brokers/1", "/clients"]
    for path in [*lists, *(f"/topics/public-news/{tab}" for tab in TABS)]:
        response = alice.request.get(path)
        assert response.status == 200, path
        assert not re.search(f"secret-|__consumer_offsets|{re.escape(str(cluster.directory))}", response.text()), path
    for topic in ("secret-salaries", "secret-absent"):
        assert {alice.request.get(f"/topics/{topic}/{tab}").status for tab in TABS} == {403}
    assert alice.request.get("/metrics/cluster").status == 404

    for topic in ("public-news", "secret-salaries"):
        before = state(cluster, topic)
        for path, fields in changes(topic).items():
            assert post(alice, path, **fields).status == 403, path
        assert state(cluster, topic) == before


def test_revoked_credentials_end_the_session(visit: Callable[..., Page], secure_console: Console) -> None:
    cluster = secure_console.cluster
    cluster.add_user("leaver")
    page = visit(secure_console, "leaver")
    user = ["--entity-type", "users", "--entity-name", "leaver"]
    cluster.run("configs", "--alter", *user, "--delete-config", "SCRAM-SHA-512")
    eventually(lambda: post(page, "/create-topic", name="parting-gift").status == 401)
    page.goto("/topics")
    expect(page.get_by_role("heading", name="Log in")).to_be_visible()


def test_failed_logins_are_limited(visit: Callable[..., Page], secure_console: Console) -> None:
    page = visit(secure_console)
    page.goto("/login")
    form = {"csrf": page.locator("[name=csrf]").input_value(), "mechanism": "SCRAM-SHA-512"}
    form |= {"user": "nobody", "password": "guess"}
    assert page.request.post("/login", form={**form}).status == 401
    eventually(lambda: page.request.post("/login", form={**form}).status == 429)


def test_read_only_mode_hides_and_refuses_changes(visit: Callable[..., Page], read_only_console: Console) -> None:
    page = visit(read_only_console)
    for path in ("/", "/topics", "/unused", "/deleted-topics", "/brokers/1", "/topics/orders/settings?edit=retention.ms"):
        page.goto(path)
        expect(page.get_by_text("Read-only", exact=True)).to_be_visible()
        expect(page.locator("form[method=post]")).to_have_count(0)
        expect(page.get_by_role("link", name=re.compile("^(Create topic|Manage|Edit )"))).to_have_count(0)
    before = state(read_only_console.cluster, "payments")
    for path, fields in changes("payments").items():
        assert post(page, path, **fields).status == 403, path
    assert state(read_only_console.cluster, "payments") == before


def test_the_command_serves_https_and_metrics(
    pytestconfig: pytest.Config,
    visit: Callable[..., Page],
    start_console: Callable[..., Console],
    secure_cluster: Cluster,
    console: Console,
) -> None:
    if pytestconfig.getoption("console"):
        pytest.skip("the example has fewer options than `ottla console`")
    assert 'consumergroup="billing"' in visit(console).request.get("/metrics/cluster").text()

    secured = start_console(secure_cluster, "--tls-certificate", str(secure_cluster.directory / "node-1.pem"))
    assert secured.url.startswith("https:")
    page = visit(secured, "alice", ignore_https_errors=True)
    assert [cookie["secure"] for cookie in page.context.cookies()] == [True]

    lent = start_console(secure_cluster, "--use-file-credentials")
    assert "secret-salaries" in visit(lent).request.get("/topics").text()
