"""The connected clients, and the last use of a topic."""

from __future__ import annotations

from collections.abc import Callable

from harness import Cluster, Console, overflows
from playwright.sync_api import Page, expect
from staged_clients import reload_until, running

Screenshot = Callable[[Page, str], None]
CLIENT_ID = "<b>reports</b>"


def test_a_consumer_without_a_group_is_named(visit: Callable[..., Page], console: Console, cluster: Cluster, screenshot: Screenshot) -> None:
    page = visit(console)
    cluster.create_topic("followed")
    page.goto("/topics/followed")
    expect(page.locator("[data-figure=lastRead]")).to_have_text("Never")
    with running(cluster, "console-consumer", "--topic", "followed", "--partition", "0", "--command-property", f"client.id={CLIENT_ID}"):
        page.get_by_role("link", name="Connected clients").click()
        reload_until(page, page.locator("#clients tbody tr"))
        expect(page.locator("#clients tbody tr")).to_contain_text(["Reads followed"])
        screenshot(page, "clients")
        page.get_by_role("link", name=CLIENT_ID).click()
        expect(page.get_by_role("heading", level=1)).to_have_text(CLIENT_ID)
        expect(page.locator("#client")).to_contain_text("Fetch v")
        screenshot(page, "client")
        page.set_viewport_size({"width": 390, "height": 800})
        assert not overflows(page)
        page.goto("/topics/followed/manage")
        expect(page.locator("[data-figure=lastRead]")).not_to_have_text("Never")
        page.get_by_role("button", name="Delete topic").click()
        expect(page.locator("#confirmation")).to_contain_text(f'followed has 1 connected client: "{CLIENT_ID}"')
