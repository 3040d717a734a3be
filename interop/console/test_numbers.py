"""Numbers stay whole at every width, and the pages of groups lead to what an operator needs."""

from __future__ import annotations

from collections.abc import Callable

from harness import Cluster, overflows
from playwright.sync_api import Page, expect

Screenshot = Callable[[Page, str], None]
PATHS = ("/", "/topics", "/topics/orders", "/groups", "/groups/billing", "/brokers", "/brokers/1", "/clients?show=all")

# Makes the figures large, and returns those that are then broken across lines or hidden by the edge of a box.
DAMAGED = r"""async () => {
    const walker = document.createTreeWalker(document.querySelector("main"), NodeFilter.SHOW_TEXT);
    const nodes = [];
    while (walker.nextNode()) if (walker.currentNode.parentElement.closest("td.num, .tile > strong, .topic-summary dd")) nodes.push(walker.currentNode);
    for (const node of nodes) if (/^[\d,]+$/.test(node.data.trim())) node.data = "123,456,789,012";
    dispatchEvent(new Event("resize"));
    const damaged = [];
    for (const node of nodes) {
        for (const found of node.data.matchAll(/\d[\d,.]*/g)) {
            const range = new Range();
            range.setStart(node, found.index);
            range.setEnd(node, found.index + found[0].length);
            const lines = [...range.getClientRects()];
            const box = node.parentElement.closest(".table-wrap, .tile, .topic-summary > div").getBoundingClientRect();
            if (lines.length > 1 || lines.some((it) => it.right > box.right + 1)) damaged.push(node.parentElement.outerHTML);
        }
    }
    return damaged;
}"""


def test_no_number_is_cut_off_or_broken(page: Page, screenshot: Screenshot) -> None:
    for path in PATHS:
        for width in (320, 390, 700, 1024, 1280):
            page.set_viewport_size({"width": width, "height": 800})
            page.goto(path)
            assert page.evaluate(DAMAGED) == [], (path, width)
            assert not overflows(page), (path, width)
        page.goto(path)
        screenshot(page, "numbers" + path.partition("?")[0].replace("/", "-"))


def test_a_queue_shows_its_order_and_its_retries(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    cluster.run("configs", "--alter", "--group", "ordered", "--add-config", "ottla.share.ordering=key,ottla.share.retry.backoff.ms=2000")
    cluster.run("share-groups", "--reset-offsets", "--group", "ordered", "--topic", "payments", "--to-latest", "--new-group", "--execute")
    page.goto("/groups/ordered")
    expect(page.locator("#queue dd")).to_contain_text(["same key", "doubled with each retry", "5"])
    screenshot(page, "queue")
    cluster.run("share-groups", "--delete", "--group", "ordered")
