"""The overview, brokers and topics. A number in a test's name is its rank among the thirty most common tasks."""

from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Callable
from functools import partial
from pathlib import Path

from harness import (
    PATIENCE,
    Cluster,
    Console,
    confirm,
    eventually,
    overflows,
    post,
    run,
)
from playwright.sync_api import Locator, Page, expect

Screenshot = Callable[[Page, str], None]


def row(page: Page, table: str, name: str) -> Locator:
    return page.locator(f"#{table} tbody tr").filter(has=page.get_by_text(name, exact=True))


def test_1_lag_is_on_the_first_two_pages(page: Page, screenshot: Screenshot) -> None:
    page.goto("/topics")
    expect(row(page, "topics", "orders")).to_contain_text("billing")
    expect(row(page, "topics", "orders").locator("td").last).to_have_text(re.compile(r"^[\d,]+$"))
    screenshot(page, "topics")
    page.goto("/")
    expect(row(page, "lagging", "billing").locator("td").last).to_have_text("270")
    expect(page.locator("#throughput svg")).to_have_count(2)
    screenshot(page, "overview")


def test_the_overview_has_room_for_a_lag_that_is_partly_unknown(page: Page) -> None:
    page.goto("/")
    overflow = """table => {
        const cells = table.querySelector("tbody tr").cells;
        cells[3].textContent = "at least 1.8 h";
        cells[4].innerHTML = "at least 12,345,678<small>; 11 partitions unknown</small>";
        dispatchEvent(new Event("resize"));
        return table.scrollWidth - table.clientWidth;
    }"""
    for width in (390, 1100, 1280, 1440, 1920):
        page.set_viewport_size({"width": width, "height": 800})
        assert page.locator("#lagging .table-wrap").evaluate(overflow) == 0, width


def test_5_find_a_topic_with_the_keyboard(page: Page) -> None:
    page.goto("/")
    page.keyboard.press("Tab")
    expect(page.get_by_role("link", name="Skip to content")).to_be_focused()
    page.keyboard.press("?")
    expect(page.get_by_role("dialog")).to_be_visible()
    page.keyboard.press("Escape")
    with page.expect_navigation():
        page.keyboard.type("gt")
    page.keyboard.type("/ACY-EV")
    expect(page.locator("#topics td:first-child a")).to_have_text(["legacy-events"])
    expect(page).to_have_url(re.compile(r"/topics\?q=ACY-EV$"))
    page.keyboard.press("ArrowDown")
    page.keyboard.press("Enter")
    expect(page).to_have_url(re.compile("/topics/legacy-events/records"))


def test_6_health_names_a_dead_broker(
    start_cluster: Callable[..., Cluster],
    start_console: Callable[..., Console],
    visit: Callable[..., Page],
    screenshot: Screenshot,
) -> None:
    cluster = start_cluster(3)
    cluster.create_topic("fragile", 3)
    console = start_console(cluster)
    page = visit(console)
    page.goto("/")
    expect(page.locator("#health")).to_contain_text("Healthy")
    expect(page.locator("#quorum")).to_contain_text("Leader")
    cluster.control("kill", "3")
    expect(page.locator("#health > .diagnosis [data-cause=broker-down]")).to_contain_text(re.compile("roker 3"))
    expect(row(page, "brokers", "Broker 3")).to_contain_text("Down")
    screenshot(page, "overview-unhealthy")
    expect(page.locator("#health").get_by_role("link", name="Broker 3")).to_have_attribute("href", "/brokers/3")
    page.locator("#health").get_by_role("link", name="Unhealthy topics").click()
    expect(row(page, "topics", "fragile")).to_contain_text("3 under-replicated")

    cluster.control("down")
    page.goto("/")
    expect(page.get_by_role("heading", name="The cluster does not answer")).to_be_visible()
    screenshot(page, "unreachable")
    console.stop()


def test_7_25_who_reads_and_writes_a_topic(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    group = "<img src=x onerror=alert(1)>/.."
    cluster.create_topic("watched", 2)
    cluster.produce("watched", [("k", "v")])
    options = ["--topic", "watched", "--group", group, "--command-property", "client.id=watcher"]
    with subprocess.Popen(cluster.command("console-consumer", *options), stdout=subprocess.DEVNULL) as consumer:
        try:
            eventually(lambda: "watcher" in page.request.get("/topics/watched/consumers").text())
            page.goto("/topics/watched/consumers")
            expect(row(page, "consumers", group)).to_contain_text(re.compile(r"watcher .* → 0, 1"))
            screenshot(page, "topic-consumers")
            page.get_by_role("link", name=group).click()
            expect(page.get_by_role("heading", level=1)).to_contain_text(group)
        finally:
            consumer.terminate()
    page.goto("/topics/watched/producers")
    expect(page.locator("#producers tbody tr")).to_have_count(1)
    screenshot(page, "topic-producers")


def test_13_17_18_28_create_and_configure_a_topic(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    page.goto("/topics")
    page.get_by_role("link", name="Create topic").click()
    page.locator("[name=name]").fill("made.here")
    page.locator("[name=partitions]").fill("2")
    page.get_by_label("Retention").fill("2d")
    screenshot(page, "topic-create")
    page.get_by_role("button", name="Review").click()
    assert "--create --topic made.here --partitions 2 --config retention.ms=172800000" in confirm(page)
    screenshot(page, "topic-partitions")

    page.get_by_role("link", name="Settings").click()
    first = page.locator("#settings tbody tr").first
    expect(first).to_contain_text(re.compile("retention.ms.*2 days.*This topic", re.DOTALL))
    page.get_by_role("link", name="Edit retention.ms").click()
    page.locator("[name=value]").fill("1h")
    screenshot(page, "topic-settings")
    page.get_by_role("button", name="Review change").click()
    expect(page.locator("#confirmation")).to_contain_text("may delete records")
    assert "--add-config retention.ms=3600000" in confirm(page)

    page.get_by_role("link", name="Manage").click()
    screenshot(page, "topic-manage")
    page.get_by_label("New total").fill("5")
    page.get_by_role("button", name="Add partitions").click()
    confirm(page)
    pattern = re.compile(r"PartitionCount: 5.*retention.ms=3600000\b")
    eventually(lambda: pattern.search(cluster.run("topics", "--describe", "--topic", "made.here")))

    assert post(page, "/topics/made.here/settings", name="retention.ms", reset="yes").status == 303
    eventually(lambda: "retention.ms" not in cluster.run("topics", "--describe", "--topic", "made.here"))
    refused = post(page, "/create-topic", name="made.here")
    assert (refused.status, "already exists" in refused.text()) == (422, True)
    assert post(page, "/create-topic", name="other", settings="retention.ms=soon").status == 400


def test_19_which_topics_take_the_disk(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    cluster.create_topic("bulky")
    cluster.produce("bulky", ((str(n), os.urandom(25_000).hex()) for n in range(100)))
    page.goto("/")
    page.get_by_role("link", name=re.compile("^On disk, all replicas")).click()
    expect(page.locator("#topics tbody tr").first).to_contain_text(re.compile("bulky.* MiB", re.DOTALL))
    page.goto("/brokers/1")
    expect(page.locator("#directories tbody tr")).to_contain_text(["Online"])
    expect(row(page, "settings", "log.dirs")).to_contain_text("Broker's file")
    screenshot(page, "broker")


def test_27_purge_and_delete_need_the_name(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    cluster.create_topic("doomed")
    cluster.produce("doomed", [("k", "v")] * 5)
    page.goto("/topics/doomed/manage")
    assert post(page, "/topics/doomed/delete", phrase="wrong").status == 400
    page.get_by_role("button", name="Purge records").click()
    expect(page.locator("#confirmation")).to_contain_text("Up to 5 records")
    screenshot(page, "topic-purge")
    cluster.produce("doomed", [("after", "the preview")])
    confirm(page, "doomed")
    assert cluster.run("get-offsets", "--topic", "doomed", "--time", "earliest").strip() == "doomed:0:5"

    page.get_by_role("link", name="Manage").click()
    page.get_by_role("button", name="Delete topic").click()
    confirm(page, "doomed")
    eventually(lambda: "doomed" not in cluster.topics())


def test_a_confirmation_does_not_apply_to_a_recreated_topic(page: Page, cluster: Cluster) -> None:
    cluster.create_topic("reborn")
    page.goto("/topics/reborn/manage")
    page.get_by_role("button", name="Delete topic").click()
    page.locator("input[name=phrase]").fill("reborn")
    cluster.run("topics", "--delete", "--topic", "reborn")
    cluster.create_topic("reborn", 2)
    for node in range(cluster.nodes):
        describe = [cluster.ottla, "topics", "--describe", "--bootstrap-server", f"localhost:{cluster.port + node}"]
        eventually(partial(lambda command: re.search("reborn.*PartitionCount: 2", run(command)), describe))
    page.locator("#confirm").click()
    expect(page.locator("main")).to_contain_text("deleted and created again")
    assert "reborn" in cluster.topics()


def test_the_shown_command_makes_the_same_change(page: Page, cluster: Cluster, tmp_path: Path) -> None:
    def run_preview(button: str) -> None:
        page.get_by_role("button", name=button).click()
        command = page.locator("#confirmation .command code").inner_text()
        path = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
        subprocess.run(["bash", "-c", command], env=path, check=True, timeout=PATIENCE)

    (tmp_path / "ottla").symlink_to(Path(cluster.ottla).resolve())
    for name in ("shell.a", "shell-a"):
        cluster.create_topic(name)
    cluster.produce("shell.a", [("k", "v")] * 3)
    page.goto("/topics/shell.a/settings?edit=cleanup.policy")
    page.locator("[name=value]").select_option("compact,delete")
    run_preview("Review change")
    eventually(lambda: "cleanup.policy=compact,delete" in cluster.run("topics", "--describe", "--topic", "shell.a"))
    page.goto("/topics/shell.a/manage")
    run_preview("Purge records")
    assert "shell.a:0:3" in cluster.run("get-offsets", "--topic", "shell.a", "--time", "earliest")
    page.goto("/topics/shell.a/manage")
    run_preview("Delete topic")
    eventually(lambda: [name for name in cluster.topics() if name.startswith("shell")] == ["shell-a"])


def test_30_unused_topics_and_groups(page: Page, screenshot: Screenshot) -> None:
    page.goto("/topics")
    page.get_by_role("link", name="Find unused").click()
    expect(row(page, "unused", "legacy-events")).to_have_count(0)
    page.goto("/unused?days=0")
    expect(row(page, "unused", "legacy-events")).to_contain_text("Never Never")
    screenshot(page, "unused")
    page.get_by_role("navigation", name="Kind").get_by_role("link", name="Groups").click()
    expect(row(page, "unused", "billing")).to_contain_text("orders")


def test_pages_fit_a_phone_and_keep_the_theme(visit: Callable[..., Page], console: Console) -> None:
    page = visit(console, viewport={"width": 390, "height": 800})
    page.goto("/")
    page.locator("#theme").click()
    tabs = [f"/topics/orders/{tab}" for tab in ("partitions", "consumers", "producers", "settings", "manage")]
    for path in ["/", "/brokers", "/brokers/1", "/topics", "/clients", "/unused", "/deleted-topics", "/create-topic", "/nowhere", *tabs]:
        page.goto(path)
        assert not overflows(page), path
    expect(page.locator("html")).to_have_css("color-scheme", "dark")
