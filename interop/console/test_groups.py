"""Groups: lag, members, diagnosis, offset resets and deletion."""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import ExitStack
from urllib.parse import quote

from harness import Cluster, Console, confirm, overflows, post
from playwright.sync_api import Page, expect
from staged_clients import (
    AWKWARD,
    reload_until,
    run_shown,
    running,
    shown_commands,
    streams_member,
    words_of,
)

Screenshot = Callable[[Page, str], None]


def offsets(cluster: Cluster, group: str) -> dict[int, int]:
    """The committed offsets of a group that reads one topic, according to the tool."""
    rows = (line.split() for line in cluster.run("consumer-groups", "--describe", "--group", group).splitlines())
    return {int(row[2]): int(row[3]) for row in rows if row[:1] == [group] and row[3].isdigit()}


def stage(cluster: Cluster, name: str, partitions: int = 1, records: int = 20) -> None:
    """Creates a topic with records, and a group of the same name at offset 5."""
    cluster.create_topic(name, partitions)
    cluster.produce(name, ((f"key-{n}", f"value {n}") for n in range(records)))
    cluster.commit(name, name, 5)


def preview_reset(page: Page, group: str, target: str, **fields: str) -> None:
    page.goto(f"/groups/{group}/reset")
    page.get_by_role("radio", name=target, exact=True).check()
    for name, value in fields.items():
        page.locator(f"input[name='{name}']").fill(value)
    page.get_by_role("button", name="Preview").click()


def test_lag_of_a_group_and_its_cause(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    """Things 1 and 21."""
    page.goto("/groups")
    row = page.get_by_role("row").filter(has=page.get_by_role("link", name="billing", exact=True))
    age = re.compile(r"^[\d.]+ (ms|s|min|h)$")
    status = re.compile("^(OK|UNKNOWN|STOP)")  # It depends on the age of the shared cluster.
    expect(row.get_by_role("cell")).to_have_text(["billing", status, "270", age, "Empty", "Classic", "0", "orders"])
    row.get_by_role("link", name="billing").click()
    expect(page.locator("#lag")).to_have_text("270")
    assert sum(map(int, page.locator("#rows tbody td:nth-child(3)").all_inner_texts())) == 270
    expect(page.locator("#group-status")).to_have_text(status)
    expect(page.locator("[data-cause=no-members]")).to_be_hidden()
    page.locator("#diagnosis summary").click()
    expect(page.locator("[data-cause=no-members]")).to_be_visible()
    assert (
        words_of(page.locator(".diagnosis"))
        == run_shown(cluster, f"ottla why lag billing --bootstrap-server {cluster.bootstrap}").split()
    )
    reload_until(page, page.locator("#lag-chart polyline"))
    screenshot(page, "group")
    watched = page.request.get("/groups/billing/why")
    assert watched.ok and 'data-cause="no-members"' in watched.text()
    page.set_viewport_size({"width": 390, "height": 800})
    assert not overflows(page)
    assert page.request.get("/groups/nobody").status == 404


def test_members_of_every_kind_of_group(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    """Thing 8."""
    cluster.create_topic("clicks", 4)
    with ExitStack() as members:
        for group, client, protocol in (
            ("kind-consumer", AWKWARD, "consumer"),
            ("kind-classic", "left", "classic"),
            ("kind-classic", "right", "classic"),
        ):
            options = ["--command-property", f"client.id={client}", "--command-property", f"group.protocol={protocol}"]
            if protocol == "classic":
                options += ["--command-property", "heartbeat.interval.ms=200"]
            members.enter_context(running(cluster, "console-consumer", "--topic", "clicks", "--group", group, *options))
        members.enter_context(running(cluster, "console-share-consumer", "--topic", "clicks", "--group", "kind-share"))
        members.enter_context(streams_member(cluster, "kind-streams", "clicks"))
        page.goto("/groups/kind-streams?view=members")
        expect(page.locator("#summary")).to_contain_text("Streams")

        page.goto("/groups/kind-classic")
        for client in ("left", "right"):
            reload_until(page, page.locator("#rows").get_by_role("link", name=client), 2)
        page.get_by_role("link", name="Members").click()
        expect(page.locator("#rows tbody tr")).to_have_count(2)
        screenshot(page, "group-members")

        page.goto("/groups/kind-consumer")
        holder = page.locator("#rows").get_by_role("link", name=AWKWARD)
        reload_until(page, holder, 4)
        holder.first.click()
        expect(page.locator("#rows tbody tr")).to_contain_text([AWKWARD])
        expect(page.locator("#rows tbody td").last).to_have_text("clicks 0–3")
        expect(page.locator("main img")).to_have_count(0)

        page.goto("/groups?q=kind-&sort=name")
        kinds = page.locator("#groups tbody td:nth-child(6)")
        reload_until(page, kinds, 4)
        expect(kinds).to_have_text(["Classic", "Consumer", "Share", "Streams"])
        screenshot(page, "groups")
        page.get_by_label("Kind").select_option("Share")
        expect(kinds).to_have_text(["Share"])

        page.goto("/groups/kind-consumer/reset")
        expect(page.locator("#activity")).to_contain_text("1 active member")
        page.get_by_role("button", name="Preview").click()
        expect(page.get_by_role("alert")).to_contain_text("Stop the consumers first")
        expect(page.locator("#confirm")).to_have_count(0)
        refused = post(page, "/groups/kind-consumer/delete", phrase="kind-consumer")
        assert refused.status == 422 and "Stop the consumers first" in refused.text()

    cluster.produce("clicks", ((f"key-{n}", "click") for n in range(8)))
    preview_reset(page, "kind-streams", "Offset", topic="clicks", offset="0")
    [command] = shown_commands(page)
    confirm(page)
    expect(page.locator("#lag")).to_have_text("8")
    assert "streams-groups" in command and "clicks" in run_shown(cluster, command)

    page.goto("/groups/kind-share/reset?topic=clicks")
    reload_until(page, page.get_by_text("The group is empty"))
    page.get_by_role("button", name="Preview").click()
    assert "ottla share-groups" in confirm(page)
    reload_until(page, page.locator("#lag", has_text="8"))
    page.get_by_role("button", name="Delete offsets").click()
    assert "Deleted the offsets of kind-share" in confirm(page)


def test_each_reset_does_what_its_command_does(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    """Thing 14."""
    stage(cluster, "replay", partitions=2, records=40)
    ends = {
        int(it.split(":")[1]): int(it.split(":")[2]) for it in cluster.run("get-offsets", "--topic", "replay").split()
    }
    cases: list[tuple[str, dict[str, str], dict[int, int]]] = [
        ("Earliest", {}, {0: 0, 1: 0}),
        ("Latest", {"topic": "replay", "partition": "1"}, {0: 5, 1: ends[1]}),
        ("Time", {"time": "2001-02-03T04:05"}, {0: 0, 1: 0}),
        ("Shift", {"shift": "-2"}, {0: 3, 1: 3}),
        ("Per partition", {"at:replay:0": "7", "at:replay:1": str(ends[1])}, {0: 7, 1: ends[1]}),
    ]
    for target, fields, expected in cases:
        preview_reset(page, "replay", target, **fields)
        [command] = shown_commands(page)
        assert offsets(cluster, "replay") == {0: 5, 1: 5}
        if target == "Per partition":
            screenshot(page, "reset-preview")
        confirm(page)
        assert offsets(cluster, "replay") == expected, target
        cluster.commit("replay", "replay", 5)
        run_shown(cluster, command)
        assert offsets(cluster, "replay") == expected, command
        cluster.commit("replay", "replay", 5)
    bad: list[dict[str, str]] = [
        {"to": "shift", "shift": "x"},
        {"to": "latest", "topic": "replay", "partition": "9"},
    ]
    for fields in bad:
        assert post(page, "/groups/replay/reset", **fields).status == 400, fields
    beyond: list[dict[str, str]] = [
        {"to": "each", "at:replay:1": "999"},
        {"to": "offset", "offset": "999"},
        {"to": "shift", "shift": "994"},
    ]
    for fields in beyond:
        refused = post(page, "/groups/replay/reset", **fields)
        assert refused.status == 400 and "999 is beyond the end" in refused.text(), fields
    assert offsets(cluster, "replay") == {0: 5, 1: 5}


def test_a_reset_applies_exactly_its_preview(page: Page, cluster: Cluster) -> None:
    stage(cluster, "growing")
    preview_reset(page, "growing", "Latest")
    shown_commands(page)
    cluster.produce("growing", [("late", "not seen in the preview")])
    confirm(page)
    assert offsets(cluster, "growing") == {0: 20}

    preview_reset(page, "growing", "Shift", shift="-1")
    shown_commands(page)
    cluster.commit("growing", "growing", 10)
    page.locator("#confirm").click()
    expect(page.get_by_role("alert")).to_contain_text("Nothing was changed")
    assert offsets(cluster, "growing") == {0: 10}
    confirm(page)
    assert offsets(cluster, "growing") == {0: 9}


def test_skipping_a_poisonous_record(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    """Thing 15."""
    stage(cluster, "poisoned")
    page.goto("/groups/poisoned")
    page.get_by_role("link", name="Next record").click()
    expect(page.locator("main")).to_contain_text("value 5")
    expect(page.locator("main")).not_to_contain_text("value 4")
    page.go_back()
    page.get_by_role("button", name="Skip it").click()
    screenshot(page, "skip")
    expect(page.locator("#confirmation tbody td")).to_have_text(["poisoned-0", "5", "6", "Skips 1"])
    confirm(page)
    assert offsets(cluster, "poisoned") == {0: 6}

    page.get_by_role("button", name="Delete offsets").click()
    confirm(page)
    page.goto("/groups/poisoned")
    expect(page.get_by_role("heading", name=re.compile("No partitions|Not found"))).to_be_visible()


def test_awkward_group_names_are_text_with_working_links(page: Page, cluster: Cluster) -> None:
    cluster.create_topic("names")
    for name in (AWKWARD, ".."):
        cluster.commit(name, "names", 0)
        page.goto(f"/groups?q={quote(name, safe='')}")
        page.get_by_role("link", name=name, exact=True).click()
        expect(page.locator("h1")).to_have_text(name)
        expect(page.locator("main img")).to_have_count(0)
        page.get_by_role("link", name="Reset offsets").click()
        page.get_by_role("button", name="Preview").click()
        assert name in run_shown(cluster, *shown_commands(page))
        confirm(page)
        page.get_by_role("button", name="Delete group").click()
        assert f"Deleted the group {name}." in confirm(page, name)
        assert name not in cluster.run("consumer-groups", "--list").splitlines()


def test_read_only_mode_offers_no_change(visit: Callable[..., Page], read_only_console: Console) -> None:
    page = visit(read_only_console)
    for path in ("groups/billing", "groups/billing/reset", "reassignments/move?topic=orders", "security/users/edit"):
        response = page.goto(f"/{path}")
        assert response and response.ok
        expect(page.locator("main form[method=post] button")).to_have_count(0)
    assert post(page, "/groups/billing/delete", phrase="billing").status == 403


def test_a_restricted_user_sees_and_changes_only_what_acls_allow(
    visit: Callable[..., Page], secure_console: Console, secure_cluster: Cluster
) -> None:
    # The super user's visit leaves a history of the secret group.
    admin = visit(secure_console, "admin")
    admin.goto("/groups/secret-auditors")
    expect(admin.locator("#lag")).to_have_text("7")
    secure_cluster.commit("public-mixed", "public-news", 4)
    secure_cluster.commit("public-mixed", "secret-salaries", 1)
    admin.goto("/groups/public-mixed")
    expect(admin.locator("#lag")).to_have_text("15")

    alice = visit(secure_console, "alice")
    alice.goto("/groups")
    expect(alice.get_by_role("link", name="public-readers")).to_be_visible()
    assert "secret" not in alice.content()
    alice.goto("/groups/public-mixed")
    reload_until(alice, alice.locator("#lag-chart polyline"))
    assert "secret" not in alice.content()
    assert set(alice.locator("#lag-chart svg").evaluate("it => JSON.parse(it.dataset.readings).map(it => it[2])")) == {
        "6"
    }

    for path in ("", "/why", "/reset"):
        response = alice.request.get(f"/groups/secret-auditors{path}")
        assert response.status == 403 and "salaries" not in response.text()
    plan = {"to": "earliest", "topic": "secret-salaries", "plan": "secret-salaries:0:3:0"}
    assert post(alice, "/groups/secret-auditors/reset", **plan).status == 403
    assert post(alice, "/groups/public-mixed/reset", **plan).status == 403
    assert post(alice, "/groups/secret-auditors/delete", phrase="secret-auditors").status == 403
    assert post(alice, "/groups/secret-auditors/delete-offsets", topic="secret-salaries").status == 403
    assert post(alice, "/groups/public-readers/delete", phrase="public-readers").status == 403
    assert post(alice, "/groups/public-readers/delete-offsets", topic="public-news").status == 403
    assert offsets(secure_cluster, "secret-auditors") == offsets(secure_cluster, "public-readers") == {0: 3}
