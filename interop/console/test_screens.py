"""Advice and layouts that have to stay true and readable."""

from __future__ import annotations

from collections.abc import Callable

from harness import Cluster, Console, confirm, eventually
from playwright.sync_api import Page, expect
from staged_clients import reload_until, shown_commands
from test_forms import LONG

Screenshot = Callable[[Page, str], None]
Visit = Callable[..., Page]

#: The cells whose text reaches beyond them.
OVERLAPS = """() => [...document.querySelectorAll("td.num")].filter((cell) => {
    const text = document.createRange();
    text.selectNodeContents(cell);
    const [inner, outer] = [text.getBoundingClientRect(), cell.getBoundingClientRect()];
    return inner.width > 0 && (inner.right > outer.right + 1 || inner.left < outer.left - 1);
}).map((cell) => cell.textContent)"""


def test_draining_one_of_three_brokers(
    start_cluster: Callable[..., Cluster], start_console: Callable[..., Console], visit: Visit, screenshot: Screenshot
) -> None:
    cluster = start_cluster(3)
    page = visit(start_console(cluster))
    for topic in ("ledger", LONG):
        cluster.create_topic(topic, 3, "min.insync.replicas=2")
    page.goto("/reassignments/plan?drain=3")
    for words in (f"--topics {LONG},ledger --replication-factor 2", "new topics with more than 2 replicas are refused", "min.insync.replicas"):
        expect(page.get_by_role("alert")).to_contain_text(words)
    screenshot(page, "drain-advice")
    page.get_by_role("link", name="Plan the lower replication factor").click()
    expect(page.locator("main")).to_contain_text("will fail while any of its replicas is down")
    confirm(page)
    reload_until(page, page.locator("#run .badge", has_text="Done"))
    page.goto("/reassignments/plan?drain=3")
    expect(page.locator("main")).to_contain_text("new topics with more than 2 replicas are refused")
    confirm(page)
    reload_until(page, page.locator("#run .badge", has_text="Done"))
    page.goto("/brokers")
    row = page.locator("#brokers tr", has_text="Broker 3")
    reload_until(page, row.get_by_text("Drained"))
    expect(row.locator("td").nth(5)).to_have_text("–")
    screenshot(page, "drained")


def test_a_partly_unknown_lag_stays_in_its_column(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    cluster.create_topic(LONG, 3)
    cluster.run("producer-perf-test", "--topic", LONG, "--num-records", "12000", "--record-size", "10", "--throughput", "-1")
    cluster.produce(LONG, [(f"key-{n}", "v") for n in range(30)])
    cluster.commit(LONG, f"{LONG}:0", 0)
    for name, path in (("overview", "/"), ("groups", "/groups"), ("topics", "/topics"), ("consumers", f"/topics/{LONG}/consumers")):
        page.goto(path)
        expect(page.locator("td", has_text="2 partitions unknown").first).to_be_visible()
        screenshot(page, f"unknown-{name}")
        assert page.evaluate(OVERLAPS) == [], path

    cluster.run("topics", "--delete", "--topic", LONG)
    page.goto(f"/deleted-topics?q={LONG}")
    page.get_by_role("button", name="Undelete").click()
    shown_commands(page)
    screenshot(page, "undelete-long")
    expect(page.locator("#confirmation .table-wrap")).not_to_contain_class("stacked")


def test_missing_rights_take_one_note(visit: Visit, secure_console: Console, screenshot: Screenshot) -> None:
    page = visit(secure_console, "alice")
    page.goto("/")
    screenshot(page, "overview-restricted")
    eventually(lambda: "Your ACLs do not allow these checks" in page.locator("#health").inner_text())
    assert page.locator("main").inner_text().count("Cluster authorization failed") <= 1
