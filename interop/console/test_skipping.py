"""Freeing a consumer that is stuck on a record."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from harness import Cluster, confirm, confirm_outdated, eventually, submit_form
from playwright.sync_api import Page, expect
from raw_records import Record, append, now_ms
from staged_clients import reload_until, run_shown, running, shown_commands
from test_groups import offsets, stage

Screenshot = Callable[[Page, str], None]


def fact(page: Page, label: str) -> str:
    return page.locator(f"#confirmation dt:text-is('{label}') + dd").inner_text()


def test_a_skip_passes_the_record_and_not_the_marker_before_it(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    cluster.create_topic("marked")
    for n in range(5):
        append(cluster, "marked", [Record("k", f"job {n}", now_ms())], "commit")
    cluster.commit("marked", "marked", 3)
    page.goto("/groups/marked")
    expect(page.get_by_role("link", name="Next record")).to_have_attribute("href", "/topics/marked/records?from=offset&partition=0&offset=4")
    screenshot(page, "group-stuck")
    page.get_by_role("button", name="Skip it").click()
    assert (fact(page, "Record"), fact(page, "Value")) == ("marked-0, offset 4", "job 2")
    [command] = shown_commands(page)
    assert "Former offsets: 3 in marked-0. New offsets: 5 in marked-0." in confirm(page)
    cluster.commit("marked", "marked", 3)
    run_shown(cluster, command)
    assert offsets(cluster, "marked") == {0: 5}

    # Only the last marker is left.
    cluster.commit("marked", "marked", 9)
    page.goto("/groups/marked")
    expect(page.locator("#lag")).to_have_text("0")
    expect(page.locator("#rows .row-actions :is(a, button)")).to_have_count(0)


def test_a_later_record_can_be_named(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    stage(cluster, "batched")
    cluster.commit("batched", "batched", 10)
    page.goto("/groups/batched")
    page.get_by_role("button", name="Skip it").click()
    assert fact(page, "Value") == "value 10"
    expect(page.locator("#confirmation")).to_contain_text("it may be stuck on a later record")
    page.get_by_label("Offset", exact=True).fill("17")
    page.get_by_role("button", name="Preview that record").click()
    expect(page.locator("#confirmation")).to_contain_text("also skips any records before this one")
    assert fact(page, "Value") == "value 17"
    screenshot(page, "skip-later")
    cluster.commit("batched", "batched", 19)
    assert "has passed this record already" in confirm_outdated(page)
    assert offsets(cluster, "batched") == {0: 19}


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_running_consumer_is_freed_before_its_first_commit(page: Page, cluster: Cluster, screenshot: Screenshot, protocol: str) -> None:
    name = f"never-{protocol}"
    cluster.create_topic(name, 2)
    for partition in range(2):
        append(cluster, name, [Record("k", f"job {partition}.{n}", now_ms()) for n in range(3)], partition=partition)
    settings = [f"group.protocol={protocol}", "enable.auto.commit=false"] + ["heartbeat.interval.ms=200"] * (protocol == "classic")
    options = [word for setting in settings for word in ("--command-property", setting)]
    with running(cluster, "console-consumer", "--topic", name, "--group", name, "--from-beginning", *options):
        page.goto(f"/groups/{name}")
        reload_until(page, page.get_by_role("button", name="Skip it"), 2)
        page.get_by_role("button", name="Skip it").first.click()
        assert fact(page, "Value") == "job 0.0"
        expect(page.locator("#confirm")).to_have_count(0)
        screenshot(page, f"skip-running-{protocol}")
        page.get_by_role("button", name="Preview with Force").click()
        assert "--force" in shown_commands(page)[0]
        screenshot(page, f"skip-forced-{protocol}")
        assert "All members followed." in confirm(page)
        # A member with an eager assignor also gives up the other partition, and must lose nothing there.
        eventually(lambda: offsets(cluster, name) == ({0: 1, 1: 0} if protocol == "classic" else {0: 1}))


def test_an_aborted_record_that_comes_first_can_be_skipped_alone(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    cluster.create_topic("poisoned")
    append(cluster, "poisoned", [Record("k", "poison", now_ms())], "abort")
    cluster.commit("poisoned", "poisoned", 0)
    page.goto("/groups/poisoned")
    submit_form(page, "/groups/poisoned/skip", topic="poisoned", partition="0")
    assert fact(page, "Value") == "poison"
    append(cluster, "poisoned", [Record("k", "good", now_ms())])
    submit_form(page, "/groups/poisoned/skip", topic="poisoned", partition="0")
    expect(page.locator("#confirmation")).to_contain_text("An aborted record comes first, at offset 0.")
    screenshot(page, "skip-aborted")
    page.get_by_role("button", name="Preview the aborted record").click()
    confirm(page)
    assert offsets(cluster, "poisoned") == {0: 1}
    page.go_back()
    assert "confirmed before" in confirm_outdated(page)
    assert offsets(cluster, "poisoned") == {0: 1}


def test_a_typed_offset_is_previewed_before_anything_is_skipped(page: Page, cluster: Cluster) -> None:
    stage(cluster, "typed", records=6)
    cluster.commit("typed", "typed", 2)
    page.goto("/groups/typed")
    page.get_by_role("button", name="Skip it").click()
    page.get_by_label("Offset").fill("1")
    expect(page.locator("#confirm")).to_be_disabled()
    page.get_by_role("button", name="Preview that record").click()
    expect(page.get_by_role("alert")).to_contain_text("It is at offset 2.")
    expect(page.get_by_label("Offset")).to_have_value("1")
