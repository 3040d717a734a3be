"""The contents of topics, their settings, and the deletion of unused ones."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable

import pytest
from harness import Cluster, Console, confirm, eventually, post, preview
from playwright.sync_api import Page, expect
from raw_records import write
from staged_clients import reload_until, running, shown_commands

Screenshot = Callable[[Page, str], None]


def test_records_retention_and_cleanup(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    cluster.create_topic("kept-keys", 1, "cleanup.policy=compact")
    cluster.create_topic("kept-purged", 1, "retention.bytes=1073741824")
    for topic in ("kept-keys", "kept-purged"):
        cluster.produce(topic, [("k", "v")] * 9)
    page.goto("/topics")
    screenshot(page, "topic-list")
    assert post(page, "/topics/kept-purged/purge", before="4", phrase="kept-purged").status == 303
    page.goto("/topics?q=kept-&sort=records")
    expect(page.locator("#topics tbody tr")).to_contain_text(["delete 7 days or 1 GiB 5", "compact No limit up to 9"])

    page.goto("/topics/kept-purged")
    expect(page.locator("[data-figure=records]")).to_have_text("5")
    expect(page.locator("[data-figure=retention]")).to_have_text("7 days or 1 GiB")
    screenshot(page, "topic-summary")
    cluster.run("topics", "--delete", "--topic", "kept-purged")
    expect(page.locator("#topic-problem")).to_contain_text("Could not load")
    expect(page.locator("[data-figure=records]")).to_have_text("Unknown")


def test_forbidden_settings_are_unknown(visit: Callable[..., Page], secure_console: Console) -> None:
    page = visit(secure_console, "alice")
    page.goto("/topics?q=public-news")
    expect(page.locator("#topics tbody tr")).to_contain_text("Unknown Unknown 10")
    assert {page.request.get(f"/topics/secret-{name}/summary").status for name in ("salaries", "absent")} == {404}


def test_settings_have_choices_and_descriptions(page: Page, screenshot: Screenshot) -> None:
    page.goto("/topics/orders/settings?edit=cleanup.policy&q=compact")
    expect(page.locator("#edit option")).to_have_text(["compact", "delete", "compact,delete", "(empty)"])
    expect(page.locator("#edit select")).to_have_value("delete")
    expect(page.locator("#settings")).to_contain_text("How long tombstones are retained")
    screenshot(page, "settings-choices")


def test_idle_topics_are_deleted_together(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    for topic in ("stale.a", "stale.b", "stale-new"):
        cluster.create_topic(topic, 1, "retention.ms=-1")
        assert write(cluster, topic, age_s=10 * 86_400) == 0
    # A topic that was just written is in use, however old its records are.
    page.goto("/unused?q=stale")
    expect(page.get_by_role("heading", name="Nothing unused was found")).to_be_visible()
    assert "stale" not in cluster.run("topics", "--list", "--unused", "7d")
    page.goto("/unused?q=stale.&days=0")
    reload_until(page, page.locator("#unused tbody tr"), 2)
    page.get_by_label("Select all").click()
    expect(page.locator("#unused tbody :checked")).to_have_count(2)
    screenshot(page, "unused-idle")
    page.get_by_role("button", name="Delete selected").click()
    expect(page.locator("#confirmation")).to_contain_text(re.compile("Not checked.*jobs that run less often"))
    screenshot(page, "unused-delete")
    assert shlex.split(shown_commands(page)[0])[-1] == r"stale\.a|stale\.b"
    confirm(page, "delete 2 topics")
    eventually(lambda: [name for name in cluster.topics() if name.startswith("stale")] == ["stale-new"])


@pytest.mark.parametrize("event", ["written", "created", "committed", "read", "followed"])
def test_use_since_the_listing_stops_a_deletion(page: Page, cluster: Cluster, event: str) -> None:
    topic = f"revived-{event}"
    cluster.create_topic(topic, 1, "retention.ms=-1")
    assert write(cluster, topic, age_s=10 * 86_400) == 0
    page.goto(f"/unused?q={topic}&days=0")
    reload_until(page, page.get_by_label(f"Select {topic}"))
    listed = page.get_by_label(f"Select {topic}").input_value()
    assert post(page, "/unused/delete", days="0", topic=listed, phrase="wrong").status == 400

    def check_refusal(reason: str) -> None:
        eventually(lambda: reason in preview(page, "/unused/delete", days="0", topic=listed).text())
        assert post(page, "/unused/delete", days="0", topic=listed, phrase=topic).status == 400

    if event == "written":
        cluster.produce(topic, [("k", "v")])
        check_refusal("was written to")
    elif event == "created":
        cluster.run("topics", "--delete", "--topic", topic)
        cluster.create_topic(topic)
        check_refusal("created again")
    elif event == "committed":
        cluster.run("consumer-groups", "--group", topic, "--topic", topic, "--reset-offsets", "--to-earliest", "--new-group", "--execute")
        check_refusal("offsets changed")
    elif event == "read":
        with running(cluster, "console-consumer", "--topic", topic, "--group", topic):
            check_refusal("is read by a group")
    else:
        with running(cluster, "console-consumer", "--topic", topic, "--partition", "0"):
            check_refusal("was used since it was listed")
    assert topic in cluster.topics()
