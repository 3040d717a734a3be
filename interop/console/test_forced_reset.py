"""Offset resets under a running consumer, and the partitions of a default reset."""

from __future__ import annotations

import re
import signal
from collections.abc import Callable

from harness import Cluster, confirm, eventually, submit_form
from playwright.sync_api import Page, expect
from staged_clients import reload_until, running, shown_commands
from test_groups import offsets, preview_reset, stage


def test_a_forced_shift_sets_the_previewed_offsets(page: Page, cluster: Cluster, screenshot: Callable[[Page, str], None]) -> None:
    stage(cluster, "live")
    settings = ("group.protocol=classic", "heartbeat.interval.ms=200", "auto.commit.interval.ms=200")
    options = [word for setting in settings for word in ("--command-property", setting)]
    with running(cluster, "console-consumer", "--topic", "live", "--group", "live", *options):
        eventually(lambda: offsets(cluster, "live") == {0: 20})
        preview_reset(page, "live", "Shift", shift="-10")
        expect(page.get_by_role("alert")).to_contain_text("1 active member")
        screenshot(page, "reset-running")
        page.get_by_role("button", name="Preview with Force").click()
        expect(page.locator("#confirmation tbody td")).to_have_text(["live-0", "20", "10", "Rewinds 10"])
        assert re.search("live,0,10.*--force", shown_commands(page)[0])
        screenshot(page, "reset-forced")
        cluster.produce("live", [("late", "after the preview")] * 7)
        eventually(lambda: offsets(cluster, "live") == {0: 27})
        assert "All members followed. Former offsets: 27 in live-0. New offsets: 10 in live-0." in confirm(page)


def test_a_member_that_does_not_follow_is_no_success(page: Page, cluster: Cluster) -> None:
    stage(cluster, "frozen")
    options = ["--command-property", "group.protocol=consumer"]
    with running(cluster, "console-consumer", "--topic", "frozen", "--group", "frozen", *options) as consumer:
        page.goto("/groups/frozen")
        reload_until(page, page.locator("#rows").get_by_role("link", name="console-consumer"))
        consumer.send_signal(signal.SIGSTOP)
        try:
            submit_form(page, "/groups/frozen/reset", to="earliest", force="yes")
            assert "have not followed yet" in confirm(page)
            expect(page.locator("#receipt")).to_have_class("notice warn")
        finally:
            consumer.send_signal(signal.SIGCONT)


def test_a_default_reset_covers_partitions_without_a_commit(page: Page, cluster: Cluster) -> None:
    cluster.create_topic("sparse", 3)
    cluster.commit("sparse", "sparse:1", 0)
    preview_reset(page, "sparse", "Earliest")
    confirm(page)
    assert offsets(cluster, "sparse") == {0: 0, 1: 0, 2: 0}
