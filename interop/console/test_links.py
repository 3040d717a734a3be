"""The page of links, and the pages of copies and sealed topics."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from harness import Cluster, Console, overflows
from playwright.sync_api import Page, expect
from staged_clients import reload_until
from test_records import MARKUP, Screenshot


def mirrors(target: Cluster, *arguments: str) -> str:
    return target.run("cluster-mirrors", "--mirror", "dr", *arguments)


def link(source: Cluster, target: Cluster, directory: Path) -> None:
    file = directory / "link.properties"
    file.write_text(f"bootstrap.servers={source.bootstrap}\nsync.interval.ms=200\ntopics.exclude=_.*\n")
    mirrors(target, "--create", "--mirror-config", str(file))


def expect_link(page: Page, state: str, lag: str) -> None:
    expect(page.locator("[data-part=link-state], [data-part=link-lag]")).to_have_text([state, lag])


def test_a_link_shows_its_state_and_its_copies_offer_no_refused_action(
    start_cluster: Callable[..., Cluster],
    start_console: Callable[..., Console],
    visit: Callable[..., Page],
    tmp_path: Path,
    screenshot: Screenshot,
) -> None:
    source, target = start_cluster(1), start_cluster(1)
    for topic in ("audit", "moved", "orders", "payments"):
        source.create_topic(topic)
    source.produce("orders", [("k", "v")] * 5)
    link(source, target, tmp_path)
    page = visit(start_console(target))
    page.goto("/mirrors")
    expect(page.locator(".link tbody tr")).to_have_count(4)
    expect_link(page, "Caught up", "0")
    expect(page.locator("[data-part=link-verdict]")).to_contain_text("Ready to switch")
    page.goto("/")
    expect(page.locator("#mirrors")).to_contain_text("Link dr")
    screenshot(page, "links-overview")

    mirrors(target, "--promote", "--topics", "moved", "--execute")
    page.goto("/unused?days=0")
    reload_until(page, page.locator("main td.name a"))
    expect(page.locator("main td.name a")).to_have_text(["moved"])
    page.goto("/topics")
    expect(page.locator("#topics tr", has_text="orders")).to_contain_text("copy")
    page.goto("/topics/orders/records")
    expect(page.locator("#topic-problem")).to_contain_text("a link's copy")
    expect(page.locator("[data-figure=retention]")).to_have_text("As the source")
    expect(page.get_by_role("link", name="Produce", exact=True)).to_have_count(0)
    page.goto("/topics/orders/manage")
    expect(page.locator("main form button")).to_have_text(["Change replication factor…", "Delete topic…"])
    screenshot(page, "links-manage")
    page.get_by_role("button", name="Delete topic…").click()
    expect(page.locator("main")).to_contain_text("reports it as failed")
    page.goto("/topics/moved/records")
    expect(page.get_by_role("link", name="Produce", exact=True)).to_be_visible()

    old = visit(start_console(source))
    old.goto("/mirrors")
    old.locator("#sealed").get_by_role("link", name="moved").click()
    expect(old.locator("#topic-problem")).to_contain_text("sealed")
    expect(old.get_by_role("link", name="Produce", exact=True)).to_have_count(0)

    page.goto("/mirrors")
    mirrors(target, "--pause", "--topics", "payments")
    expect_link(page, "Paused", "unknown")
    source.run("topics", "--delete", "--topic", "audit")
    expect_link(page, "Failed", "unknown")
    expect(page.locator("[data-part=link-verdict]")).to_contain_text("Not ready to switch")
    expect(page.locator(".link td .badge")).to_have_text(["Failed", "Paused", "Caught up", "Stopped"])
    screenshot(page, "links")
    page.set_viewport_size({"width": 390, "height": 800})
    assert not overflows(page)
    source.control("down")
    expect(page.locator(".link tr", has_text="orders").locator("td.num")).to_have_text("unknown")


def test_links_are_shown_as_text_and_under_the_visitors_rights(
    start_cluster: Callable[..., Cluster], start_console: Callable[..., Console], visit: Callable[..., Page], tmp_path: Path
) -> None:
    source, target = start_cluster(1), start_cluster(1, secure=True)
    for topic in ("public", "secret"):
        source.create_topic(topic)
    link(source, target, tmp_path)
    for user in ("observer", "stranger"):
        target.add_user(user)
    target.allow("observer", "Describe", "--cluster", "--topic", "public")
    console = start_console(target)

    page = visit(console, "admin")
    page.goto("/mirrors")
    expect(page.locator(".link td a")).to_have_text(["public", "secret"])
    source.produce("public", [("k", "v")])
    source.run("console-consumer", "--topic", "public", "--group", MARKUP, "--from-beginning", "--max-messages", "1")
    expect(page.locator("[data-part=link-groups]")).to_contain_text(MARKUP)
    expect(page.locator("#injected, main img")).to_have_count(0)

    page = visit(console, "observer")
    page.goto("/mirrors")
    expect(page.locator(".link td a")).to_have_text(["public"])
    expect(page.locator(".link")).not_to_contain_text(MARKUP)
    page = visit(console, "stranger")
    page.goto("/mirrors")
    expect(page.locator("#mirrors")).to_contain_text("Your ACLs do not allow you to see the state of links")
    expect(page.locator(".link")).to_have_count(0)
