"""The list of deleted topics, their undelete and purge, and the preview of a deletion."""

from __future__ import annotations

from collections.abc import Callable

from harness import Cluster, Console, confirm, overflows, post
from playwright.sync_api import Page, expect

Screenshot = Callable[[Page, str], None]


def test_undelete_and_purge(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    cluster.create_topic("mistake", 1, "retention.ms=7200000")
    cluster.produce("mistake", [("k", "v")] * 9)
    cluster.commit("mistake-readers", "mistake", 4)
    page.goto("/topics/mistake/manage")
    page.get_by_role("button", name="Delete topic").click()
    expect(page.locator("#confirmation")).to_contain_text("The data stays on disk for")
    screenshot(page, "delete-preview")
    confirm(page, "mistake")
    cluster.create_topic("mistake")

    page.goto("/deleted-topics?q=mistake")
    expect(page.locator("#deleted .badge")).to_have_text("Kept")
    screenshot(page, "deleted-topics")
    assert not overflows(page)
    page.get_by_role("button", name="Undelete").click()
    expect(page.get_by_role("alert")).to_contain_text("never merged or overwritten")
    screenshot(page, "undelete-taken")
    page.goto("/deleted-topics?q=mistake")
    page.get_by_label("Name for mistake").fill("mended")
    page.get_by_role("button", name="Undelete").click()
    expect(page.locator("#confirmation")).to_contain_text("mistake-readers")
    screenshot(page, "undelete-preview")
    assert "retention is off" in confirm(page)
    expect(page.locator("#retention-held")).to_be_visible()
    screenshot(page, "undeleted")
    page.goto("/topics/mended/records")
    page.get_by_role("button", name="Enable retention").click()
    expect(page.locator("#confirmation")).to_contain_text("7200000")
    screenshot(page, "retention-preview")
    assert "Enabled the retention of mended" in confirm(page)
    expect(page.locator("[data-figure=retention]")).to_have_text("2 h")
    expect(page.locator("#retention-held")).to_have_count(0)
    assert "mended" in cluster.run("consumer-groups", "--describe", "--group", "mistake-readers")

    cluster.run("topics", "--delete", "--topic", "mended|mistake")
    cluster.run("consumer-groups", "--delete", "--group", "mistake-readers")
    page.goto("/deleted-topics?q=mended")
    page.get_by_role("button", name="Purge").click()
    assert "Purged mended" in confirm(page, "mended")
    expect(page.locator("#deleted")).not_to_contain_text("mended")


def test_held_retention_follows_the_rights(
    visit: Callable[..., Page], start_cluster: Callable[..., Cluster], start_console: Callable[..., Console]
) -> None:
    cluster = start_cluster(1, secure=True)
    cluster.add_user("alice")
    cluster.allow("alice", "Describe", "--cluster")
    cluster.allow("alice", "All", "--topic", "shown")
    cluster.create_topic("shown")
    cluster.create_topic("secret")
    cluster.run("topics", "--delete", "--topic", "s.*")
    cluster.run("topics", "--undelete", "--topic", "s.*", "--execute")
    page = visit(start_console(cluster), "alice")
    expect(page.locator("main")).to_contain_text("The retention of shown is still off")
    assert "secret" not in page.content()
    assert page.request.post("/topics/shown/enable-retention", form={"confirmed": "1"}).status == 403
    page.goto("/topics/shown/partitions")
    page.get_by_role("button", name="Enable retention").click()
    page.locator("#confirmation").get_by_role("button", name="Enable retention").click()
    expect(page.get_by_role("alert")).to_contain_text("ottla.restore.source")
    assert "retention.ms=-1" in cluster.run("topics", "--describe", "--topic", "shown")


def test_the_preview_follows_the_settings(
    visit: Callable[..., Page], start_cluster: Callable[..., Cluster], start_console: Callable[..., Console], screenshot: Screenshot
) -> None:
    cluster = start_cluster(1)
    settings = "ottla.deleted.topic.retention.ms=0,ottla.protected.topics.pattern=prod-.*"
    cluster.run("configs", "--alter", "--broker-defaults", "--add-config", settings)
    cluster.create_topic("prod-orders")
    cluster.create_topic("scratch")
    page = visit(start_console(cluster))
    page.goto("/topics/prod-orders/manage")
    expect(page.locator("main")).to_contain_text("prod-orders is protected")
    screenshot(page, "protected-topic")
    assert "is protected" in post(page, "/topics/prod-orders/delete", phrase="prod-orders").text()
    page.goto("/topics/scratch/manage")
    page.get_by_role("button", name="Delete topic").click()
    expect(page.locator("#confirmation")).to_contain_text("will be deleted for good")
