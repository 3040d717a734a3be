"""The pages and the tools agree on generated topics with transactions, late records and groups that have moved on."""

from __future__ import annotations

import json
import random
import re
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Literal
from urllib.parse import urlencode

import pytest
from harness import Cluster, Console, confirm, eventually, run, submit_form
from playwright.sync_api import Page, expect
from raw_records import Record, append, now_ms
from staged_clients import reload_until, run_shown, running
from test_records import cells, follow

TOPICS, PARTITIONS = ("first", "second"), 2
#: The records are from the day after this time.
START_MS = (now_ms() // 1000 - 2 * 86_400) * 1000
Outcome = Literal["commit", "abort"] | None


@dataclass(frozen=True)
class Written:
    partition: int
    offset: int
    record: Record
    is_aborted: bool


@dataclass
class Model:
    console: Console
    records: dict[str, list[Written]]
    ends: dict[tuple[str, int], int]

    def lag(self, topic: str, partition: int, committed: int) -> int:
        waiting = (it.offset for it in self.records[topic] if it.partition == partition and not it.is_aborted and it.offset >= committed)
        end = self.ends[topic, partition]
        return end - min(waiting, default=end)


@pytest.fixture(scope="module")
def model(start_cluster: Callable[..., Cluster], start_console: Callable[..., Console]) -> Model:
    cluster, rng = start_cluster(1), random.Random(1)
    model = Model(start_console(cluster), {topic: [] for topic in TOPICS}, {})
    outcomes: list[Outcome] = ["commit", "commit", "abort", None]
    for topic in TOPICS:
        cluster.create_topic(topic, PARTITIONS)
        for partition in range(PARTITIONS):
            end = 0
            for batch in range(8):
                outcome = rng.choice(outcomes) if batch < 7 else "commit"
                times = [START_MS + (batch * 10_000 + rng.randrange(-20_000 * (rng.random() < 0.4), 10_000)) * 1000 for _ in range(rng.randint(1, 4))]
                records = [Record(f"key-{rng.randrange(4)}", f"{rng.choice(['red', 'blue'])} {partition} {end + n}", it) for n, it in enumerate(times)]
                append(cluster, topic, records, outcome, partition)
                model.records[topic] += [Written(partition, end + n, it, outcome == "abort") for n, it in enumerate(records)]
                end += len(records) + bool(outcome)
            model.ends[topic, partition] = end
    # A leader counts a backlog that has arrived within the last minute from the committed offset, without reading the log.
    cluster.control("restart", "1")
    return model


def commit(cluster: Cluster, group: str, offsets: dict[tuple[str, int], int]) -> None:
    rows = "".join(f"{topic},{partition},{offset}\n" for (topic, partition), offset in offsets.items())
    cluster.run("consumer-groups", "--group", group, "--reset-offsets", "--from-file", "/dev/stdin", "--new-group", "--execute", stdin=rows)


def number(text: str) -> int:
    """The lag in a cell, in which a dash stands for none."""
    return int(text.replace("–", "0"))


def column(page: Page, table: str, heading: str) -> dict[str, int]:
    """The numbers in a column, by the first cell of each row."""
    headings = [it.strip() for it in page.locator(f"{table} thead th").all_text_contents()]
    rows = [[it.strip() for it in row.locator("td").all_text_contents()] for row in page.locator(f"{table} tbody tr").all()]
    return {row[0].split()[0]: number(row[headings.index(heading)]) for row in rows}


def test_every_page_and_tool_has_the_same_lag(model: Model, visit: Callable[..., Page], screenshot: Callable[[Page, str], None]) -> None:
    cluster, page, rng = model.console.cluster, visit(model.console), random.Random(2)
    positions = {f"group-{n}": {place: rng.randint(0, end) for place, end in model.ends.items()} for n in range(3)}
    # Each partition ends with a marker.
    positions["finished"] = {place: end - 1 for place, end in model.ends.items()}
    positions["moved-on"] = {(topic, partition): 0 if topic == "first" else end for (topic, partition), end in model.ends.items()}
    for group, offsets in positions.items():
        commit(cluster, group, offsets)
    lags = {
        group: {topic: sum(model.lag(topic, it, offsets[topic, it]) for it in range(PARTITIONS)) for topic in TOPICS}
        for group, offsets in positions.items()
    }
    lags["moved-on"]["first"] = 0
    totals = {group: sum(it.values()) for group, it in lags.items()}
    assert totals["finished"] == totals["moved-on"] == 0 < min(totals[f"group-{n}"] for n in range(3))
    with ExitStack() as members:
        members.enter_context(running(cluster, "console-consumer", "--topic", "second", "--group", "moved-on"))
        page.goto("/groups/moved-on")
        reload_until(page, page.locator("#rows").get_by_role("link", name="console-consumer"), PARTITIONS)
        page.goto("/")
        screenshot(page, "overview-lags")
        assert column(page, "#lagging", "Lag") == totals
        assert list(column(page, "#lagging", "Lag").values()) == sorted(totals.values(), reverse=True)
        expect(page.locator(".tile", has_text="Total lag").locator("strong")).to_have_text(str(sum(totals.values())))
        page.goto("/groups")
        assert column(page, "#groups", "Lag") == totals
        page.goto("/unused?show=groups")
        assert column(page, "#unused", "Lag") == {group: it for group, it in totals.items() if group != "moved-on"}
        page.goto("/topics")
        assert column(page, "#topics", "Largest lag") == {topic: max(it[topic] for it in lags.values()) for topic in TOPICS}
        for topic in TOPICS:
            page.goto(f"/topics/{topic}/consumers")
            assert column(page, "#consumers", "Lag") == {group: it[topic] for group, it in lags.items()}
        top = json.loads(cluster.run("top", "--once", "--output", "json"))
        assert {it["groupId"]: it["lag"] for it in top["groups"]} == totals
        for group, total in totals.items():
            page.goto(f"/groups/{group}")
            expect(page.locator("#lag")).to_have_text(str(total))
            rows = [it.split() for it in cluster.run("consumer-groups", "--describe", "--group", group).splitlines()]
            assert sum(int(it[5]) for it in rows if it[:1] == [group] and it[5].isdigit()) == total
            ottla, tool, *connection = cluster.command("why")
            said = re.search(r"is (\d+) records? behind|has no lag", run([ottla, tool, "lag", group, "--interval-ms", "0", *connection]))
            assert said and int(said[1] or 0) == total
            submit_form(page, f"/groups/{group}/delete-offsets", topic="first")
            assert sum(column(page, "#confirmation", "Lag").values()) == lags[group]["first"]


def clock(time_ms: int) -> str:
    return datetime.fromtimestamp(time_ms / 1000, UTC).strftime("%Y-%m-%d %H:%M:%S")


def places(lines: str) -> list[tuple[int, int]]:
    records: list[dict[str, Any]] = [json.loads(it) for it in lines.splitlines()]
    return [(it["partition"], it["offset"]) for it in records]


@pytest.mark.parametrize("seed", range(10))
def test_a_selection_has_the_same_records_everywhere(model: Model, visit: Callable[..., Page], seed: int) -> None:
    cluster, page, rng = model.console.cluster, visit(model.console), random.Random(seed)
    written = model.records["first"]
    times = sorted(it.record.time_ms for it in written)
    since, until = rng.choice([None, *times[: len(times) // 3]] if seed else [None]), rng.choice([None, *times[-len(times) // 3 :]])
    text, partition, has_aborted = rng.choice(["", "", "red"]), rng.choice([None, None, 1]), rng.random() < 0.3
    fields = {"q": text, "partition": partition, "isolation": has_aborted and "all", "until": until and clock(until)}
    fields |= {"from": "time", "time": clock(since)} if since else {}
    query = urlencode({name: value for name, value in fields.items() if value})
    expected = sorted(
        (it.partition, it.offset)
        for it in written
        if (since or 0) <= it.record.time_ms < (until or now_ms())
        and text in it.record.value
        and partition in (None, it.partition)
        and (has_aborted or not it.is_aborted)
    )
    assert expected

    page.goto(f"/topics/first/records?{query}" + "&limit=7" * (not text))
    listed = []
    while True:
        if text:
            expect(page.locator("#status")).to_have_text("Search complete")
        listed += [(int(a), int(b)) for a, b in zip(cells(page, "partition").all_inner_texts(), cells(page, "offset").all_inner_texts(), strict=True)]
        if not page.locator("a[rel=next]").count():
            break
        follow(page, page.locator("a[rel=next]").inner_text())
    assert sorted(listed) == expected
    if since or until or text:
        assert sorted(places(run_shown(cluster, page.locator(".commands code").text_content() or ""))) == expected

    page.goto(f"/topics/first/records?{query}")
    follow(page, "Export")
    command = page.locator("main .command code").inner_text()
    with page.expect_download() as download:
        page.get_by_role("button", name="Download").click()
    exported = download.value.path().read_text()
    assert exported == run_shown(cluster, command)
    # Each partition is in the order of its offsets.
    assert sorted(places(exported), key=lambda it: it[0]) == expected

    cluster.create_topic(f"copy-{seed}")
    page.goto(f"/topics/first/records?{query}")
    follow(page, "Send again")
    page.get_by_label("Name of the topic").fill(f"copy-{seed}")
    page.get_by_role("button", name="Preview").click()
    confirm(page)
    copies = [json.loads(it)["value"].split()[1:] for it in cluster.run("search", f"copy-{seed}").splitlines()]
    assert [(int(a), int(b)) for a, b in copies] == places(exported)


def test_an_export_takes_the_search_as_typed(model: Model, visit: Callable[..., Page], screenshot: Callable[[Page, str], None]) -> None:
    page = visit(model.console)
    page.goto("/topics/second/records")
    page.get_by_label("Search", exact=True).fill("blue")
    page.get_by_label("Until").fill("yesterday")
    page.get_by_role("link", name="Export").click()
    expect(page.locator("label:has([name=until]) [role=alert]")).to_contain_text("Enter a time")
    expect(page.get_by_label("Search").first).to_have_value("blue")
    screenshot(page, "records-refused")
    page.get_by_label("Until").fill("1 h")
    follow(page, "Export")
    expect(page.locator("main")).to_contain_text(re.compile("from the beginning until just before .* UTC that match “blue”"))
    screenshot(page, "records-export-until")


def test_a_late_start_time_is_the_reason_for_no_records(model: Model, visit: Callable[..., Page], screenshot: Callable[[Page, str], None]) -> None:
    page = visit(model.console)
    page.goto("/topics/second/records?from=time&time=1h")
    expect(page.locator("#nothing")).to_contain_text("timestamp within the chosen times")
    screenshot(page, "records-times")


def test_a_paused_tail_goes_on_at_the_start_of_a_new_topic(model: Model, visit: Callable[..., Page]) -> None:
    cluster, page = model.console.cluster, visit(model.console)
    cluster.create_topic("reborn")
    cluster.produce("reborn", [("k", f"old {n}") for n in range(3)])
    page.goto("/topics/reborn/records?limit=1")
    older = page.locator("a[rel=next]").get_attribute("href") or ""
    page.goto("/topics/reborn/records/live")
    expect(cells(page, "value")).to_have_count(3)
    page.get_by_role("button", name="Pause").click()
    cluster.recreate_topic("reborn")
    cluster.produce("reborn", [("k", f"new {n}") for n in range(5)])
    page.get_by_role("button", name="Resume").click()
    expect(cells(page, "value")).to_have_text([f"new {n}" for n in range(4, -1, -1)] + ["old 2", "old 1", "old 0"])
    expect(page.locator("#records .gap")).to_contain_text("created again")
    eventually(lambda: page.request.get(older).status == 409)
