"""The figures and the form of a waiting topic."""

from __future__ import annotations

from collections.abc import Callable

from harness import Cluster, overflows
from playwright.sync_api import Page, expect


def test_the_form_sets_a_time_and_the_summary_shows_what_waits(page: Page, cluster: Cluster, screenshot: Callable[[Page, str], None]) -> None:
    target = "reminders" + "_with_a_long_name" * 7
    cluster.create_topic(target, 2)
    cluster.run("topics", "--create", "--topic", "reminders-later", "--deliver-to", target)
    page.goto("/topics/reminders-later/records/produce")
    page.get_by_label("Value", exact=True).fill("call ann")
    for delay, error in [("", "Enter a delay or a time."), ("30", "is not a delay"), ("40d", "is beyond")]:
        page.get_by_label("Deliver in").fill(delay)
        page.get_by_role("button", name="Produce").click()
        expect(page.locator("label", has_text="Deliver in")).to_contain_text(error)
        expect(page.get_by_label("Value", exact=True)).to_have_value("call ann")
    screenshot(page, "delivery-form")
    page.get_by_label("Deliver in").fill("2 h")
    page.get_by_role("button", name="Produce").click()
    expect(page.locator("main")).to_contain_text(f"It goes to {target} when it is due.")
    for figure, text in {"deliversTo": target, "waiting": "1", "nextDue": "UTC", "lateness": "none"}.items():
        expect(page.locator(f"[data-figure={figure}]")).to_contain_text(text)
    screenshot(page, "delivery-summary")
    page.set_viewport_size({"width": 375, "height": 800})
    assert not overflows(page)
    expect(page.locator("[data-figure=deliversTo]")).to_have_css("font-size", "13px")
    page.goto("/topics/reminders-later/records/produce")
    assert not overflows(page)

    page.goto(f"/topics/{target}/records/produce")
    expect(page.get_by_label("Deliver in")).to_have_count(0)
