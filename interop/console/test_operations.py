"""Reassignments, transactions, ACLs, users and quotas."""

from __future__ import annotations

import json
import re
from collections.abc import Callable

import pytest
from harness import Cluster, Console, confirm, eventually, log_in, overflows, post
from playwright.sync_api import Page, expect
from staged_clients import (
    AWKWARD,
    leave_hanging_transaction,
    reload_until,
    run_shown,
    running,
    shown_commands,
    words_of,
)

Screenshot = Callable[[Page, str], None]
Visit = Callable[..., Page]


@pytest.fixture(scope="module")
def movable(start_cluster: Callable[..., Cluster], start_console: Callable[..., Console]) -> Console:
    """The console of three secured nodes. `watcher` may describe the cluster and its settings; `nobody` has no rights."""
    cluster = start_cluster(3, secure=True)
    cluster.add_user("nobody")
    cluster.add_user("watcher")
    cluster.allow("watcher", "Describe", "--operation", "DescribeConfigs", "--cluster")
    cluster.run("topics", "--create", "--topic", "ledger", "--replica-assignment", "3:1")
    # At 1 KiB/s, this takes over an hour to copy.
    cluster.run(
        "producer-perf-test",
        "--topic",
        "ledger",
        "--num-records",
        "60",
        "--record-size",
        "100000",
        "--throughput",
        "-1",
    )
    return start_console(cluster)


def placement(cluster: Cluster, topic: str) -> tuple[str, str]:
    """The leader and the replicas of partition 0."""
    found = re.search(r"Leader: (\S+)\s+Replicas: (\S+)", cluster.run("topics", "--describe", "--topic", topic))
    assert found
    return found[1], found[2]


def is_moving(cluster: Cluster) -> bool:
    return "replicas:" in cluster.run("reassign-partitions", "--list")


def start_slow_drain(page: Page) -> None:
    page.goto("/reassignments")
    page.locator("#broker-3").get_by_role("link", name="Plan a drain").click()
    page.get_by_label("Throttle").fill("1")
    expect(page.locator("#confirm")).to_be_disabled()
    page.get_by_label("Unit").select_option("KiB/s")
    page.get_by_role("button", name="Update plan").click()
    expect(page.locator("#plan .command")).to_contain_text("--throttle 1024 --execute")


def test_a_drain_outlives_its_page_and_is_safe_from_other_users(
    visit: Visit, movable: Console, screenshot: Screenshot
) -> None:
    """Thing 29."""
    cluster, page = movable.cluster, visit(movable, "admin")
    watcher, nobody = visit(movable, "watcher"), visit(movable, "nobody")
    start_slow_drain(page)
    expect(page.locator("#planned-moves tbody td").first).to_have_text("ledger-0")
    screenshot(page, "plan")
    plan = page.locator("input[name=plan]").input_value()
    assert [post(it, "/reassignments/run/start", plan=plan).status for it in (watcher, nobody)] == [400, 403]
    assert not is_moving(cluster)
    confirm(page)
    page.goto("about:blank")
    eventually(lambda: is_moving(cluster))
    page.goto("/reassignments")
    reload_until(page, page.locator("#moves progress"))
    expect(page.get_by_role("button", name="Elect preferred leaders")).to_have_count(0)
    screenshot(page, "reassignments")

    nobody.goto("/reassignments")
    expect(nobody.locator(".notice.denied")).to_have_count(2)
    assert "ledger" not in nobody.content() and "Drain of" not in nobody.content()
    watcher.goto("/reassignments")
    expect(watcher.locator("#other-run")).to_contain_text("another session")
    expect(watcher.locator("#run")).to_have_count(0)
    for visitor in (watcher, nobody):
        assert post(visitor, "/reassignments/run/cancel", run="Drain of broker 3").status == 403
        assert post(visitor, "/reassignments/cancel", partitions="ledger-0").status == 403
        assert post(visitor, "/reassignments/move", topic="ledger", partition="0", replicas="1").status == 403
        assert post(visitor, "/reassignments/elect").status in (400, 403)
    page.reload()
    expect(page.locator("#run .badge")).to_have_text("Running")

    page.get_by_role("button", name="Cancel run").click()
    assert "reverted 1 move" in confirm(page)
    expect(page.locator("#run .badge")).to_have_text("Cancelled")
    eventually(lambda: placement(cluster, "ledger")[1] == "3,1")
    assert "throttled.replicas=0" not in cluster.run("configs", "--describe", "--topic", "ledger")


def test_cancelling_a_move_of_another_tool(visit: Visit, movable: Console) -> None:
    """Thing 29."""
    cluster, page = movable.cluster, visit(movable, "admin")
    plan = json.dumps({"version": 1, "partitions": [{"topic": "ledger", "partition": 0, "replicas": [3, 2]}]})
    tool = ["reassign-partitions", "--reassignment-json-file", "/dev/stdin"]
    cluster.run(*tool, "--execute", "--throttle", "1024", stdin=plan)
    page.goto("/reassignments")
    page.locator("#moves").get_by_role("button", name="Cancel").click()
    [command] = shown_commands(page)
    assert "Cancelled 1 move" in confirm(page)
    assert not is_moving(cluster)
    run_shown(cluster, command.replace(" --preserve-throttles", ""))
    eventually(lambda: placement(cluster, "ledger")[1] == "3,1")


def test_runs_pass_between_the_console_and_the_tool(
    visit: Visit, movable: Console, start_console: Callable[..., Console]
) -> None:
    """Thing 29."""
    cluster, doomed = movable.cluster, start_console(movable.cluster)
    page = visit(doomed, "admin")
    start_slow_drain(page)
    confirm(page)
    eventually(lambda: is_moving(cluster))
    page.close()
    doomed.process.kill()
    assert "No replica is left on broker 3" in cluster.run("drain", "--resume", "--throttle", "1GiB")
    page = visit(movable, "admin")
    page.goto("/reassignments")
    expect(page.locator("#broker-3")).to_contain_text("Drained")
    page.get_by_role("button", name="Reopen").click()
    confirm(page)
    expect(page.locator("#broker-3")).not_to_contain_text("Drained")

    with running(cluster, "drain", "1", "--throttle", "1024", "--execute"):
        eventually(lambda: is_moving(cluster))
    page.goto("/reassignments")
    expect(page.locator("#other-run")).to_contain_text("Drain of broker 1")
    page.get_by_role("button", name="Resume").click()
    confirm(page)

    def is_done_once_unthrottled() -> bool:
        rates = ",".join(f"{side}.replication.throttled.rate={1 << 30}" for side in ("leader", "follower"))
        for broker in "123":
            cluster.run("configs", "--alter", "--broker", broker, "--add-config", rates)
        page.reload()
        return page.locator("#run .badge").inner_text() == "Done"

    eventually(is_done_once_unthrottled)
    assert sorted(placement(cluster, "ledger")[1].split(",")) == ["2", "3"]
    cluster.run("drain", "1", "--undo")


def test_moving_a_partition_electing_its_leader_and_balancing(visit: Visit, movable: Console) -> None:
    """Thing 29."""
    cluster, page = movable.cluster, visit(movable, "admin")
    cluster.run("topics", "--create", "--topic", "small", "--replica-assignment", "1:2,1:2,1:2")

    def preview_move(replicas: str) -> None:
        page.goto("/reassignments/move?topic=small&partition=0")
        reload_until(page, page.get_by_label("New replicas of partition 0"))
        page.get_by_label("New replicas of partition 0").fill(replicas)
        page.get_by_role("button", name="Preview").click()

    preview_move("1, 9")
    expect(page.get_by_role("alert")).to_contain_text("Broker 9 is not running")
    preview_move("2, 1")
    confirm(page)
    eventually(lambda: placement(cluster, "small") == ("1", "2,1"))
    elect = page.get_by_role("button", name="Elect preferred leaders")
    reload_until(page, elect)
    elect.click()
    assert "--all-topic-partitions" in confirm(page)
    eventually(lambda: placement(cluster, "small") == ("2", "2,1"))

    preview_move("1, 2")
    run_shown(cluster, *shown_commands(page))
    eventually(lambda: placement(cluster, "small")[1] == "1,2")

    page.goto("/reassignments/plan")
    reload_until(page, page.locator("#planned-moves"))
    confirm(page)
    reload_until(page, page.locator("#run .badge", has_text="Done"))
    eventually(lambda: "copies 0 replica" in (text := cluster.run("balance")) or "Nothing to move" in text)


def test_terminating_an_open_transaction(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    cluster.create_topic("transfers")
    load = ["--topic", "transfers", "--num-records", "100000", "--record-size", "10", "--throughput", "5"]
    transaction = ["--transactional-id", AWKWARD, "--transaction-duration-ms", "900000"]
    with running(
        cluster, "producer-perf-test", *load, *transaction, "--command-property", "transaction.timeout.ms=900000"
    ):
        page.goto("/transactions?state=open")
        link = page.get_by_role("link", name=AWKWARD)
        reload_until(page, link)
        screenshot(page, "transactions")
        link.click()
        expect(page.locator("h1")).to_have_text(AWKWARD)
        expect(page.locator("main img")).to_have_count(0)
        expect(page.locator("#state")).to_have_text("Ongoing")
        expect(page.get_by_role("link", name="transfers")).to_be_visible()
        assert "Ongoing" in run_shown(cluster, page.locator("#transaction .command code").inner_text())
        screenshot(page, "transaction")

        # A transaction that its coordinator knows cannot be aborted in one partition.
        producer = re.findall(r"Id (\d+)", page.locator("#transaction").inner_text())[0]
        fields = {"topic": "transfers", "partition": "0", "producer": producer, "offset": "0"}
        assert post(page, "/transactions/hanging/abort", **fields).status == 404
        page.get_by_role("button", name="Terminate").click()
        assert "forceTerminateTransaction" in confirm(page)
        assert "Ongoing" not in cluster.run("transactions", "describe", "--transactional-id", AWKWARD)
    assert post(page, "/transactions/ids/unknown/terminate").status == 404


def test_aborting_a_hanging_transaction(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    cluster.create_topic("stuck")
    leave_hanging_transaction(cluster, "stuck", producer_id=987654)
    page.goto("/transactions")
    page.get_by_role("link", name="Find hanging transactions").click()
    row = page.get_by_role("row").filter(has_text="stuck-0")
    expect(row).to_contain_text("987654")
    screenshot(page, "hanging")
    row.get_by_role("button", name="Abort").click()
    assert "abort --topic stuck --partition 0 --start-offset 0" in confirm(page)
    assert "987654" not in cluster.run("transactions", "find-hanging", "--topic", "stuck")


def test_a_cluster_without_an_authorizer_says_so(page: Page, screenshot: Screenshot) -> None:
    page.goto("/security")
    expect(page.get_by_role("heading", name="This cluster has no authorizer")).to_be_visible()
    expect(page.get_by_role("link", name="Grant access")).to_have_count(0)
    screenshot(page, "no-authorizer")
    page.goto("/security/check?principal=alice&operation=Read&name=orders")
    expect(page.locator(".diagnosis")).to_contain_text("denies nothing")


def test_granting_checking_and_removing_a_right(
    visit: Visit, secure_console: Console, secure_cluster: Cluster, screenshot: Screenshot
) -> None:
    """Things 21 and 22."""
    page, principal = visit(secure_console, "admin"), f"User:{AWKWARD}"
    page.goto("/security/check")
    page.get_by_label("Principal").fill(principal)
    page.get_by_label("Resource name").fill("invoices")
    page.get_by_role("button", name="Check").click()
    expect(page.locator("[data-cause=no-acl]")).to_be_visible()
    question = page.url
    printed = run_shown(secure_cluster, page.locator("#diagnosis .card-foot code").inner_text())
    assert words_of(page.locator(".diagnosis")) == printed.split()
    screenshot(page, "check-access")

    page.goto("/security")
    page.get_by_role("link", name="Grant access").click()
    page.get_by_label("Principal").fill(principal)
    page.get_by_role("radio", name="Consumer").check()
    page.locator("input[name=topic]").fill("invoices")
    page.locator("input[name=group]").fill("accounting")
    screenshot(page, "grant")
    page.get_by_role("button", name="Preview").click()
    commands = shown_commands(page)
    assert "Added 3 ACLs" in confirm(page)
    rows = page.locator("#acls tbody tr")
    reload_until(page, rows, 3)
    for command in commands:
        run_shown(secure_cluster, command)
    page.goto(question)
    expect(page.locator(".diagnosis")).to_contain_text("is allowed to READ")

    page.goto("/security")
    screenshot(page, "acls")
    page.get_by_role("link", name=principal).first.click()
    expect(rows).to_have_count(3)
    expect(page.locator("main img")).to_have_count(0)
    page.set_viewport_size({"width": 390, "height": 800})
    assert not overflows(page)
    page.get_by_label("Type of resource").select_option("Group")
    expect(rows).to_have_count(1)
    rows.get_by_role("button", name="Remove").click()
    confirm(page)
    eventually(lambda: secure_cluster.run("acls", "--list").count(principal) == 2)


def test_users_and_their_passwords(
    visit: Visit, secure_console: Console, secure_cluster: Cluster, screenshot: Screenshot
) -> None:
    page, name = visit(secure_console, "admin"), "<b>team/ops</b>"
    row = page.get_by_role("row").filter(has_text=name)

    def submit(password: str, repeated: str) -> None:
        page.locator("input[name=password]").fill(password)
        page.locator("input[name=repeated]").fill(repeated)
        with page.expect_navigation():
            page.locator("main button.primary").click()
        assert "hunter" not in page.content() + page.url

    def can_log_in(password: str) -> bool:
        other = visit(secure_console)
        other.goto("/login")
        log_in(other, name, password)
        return other.get_by_role("button", name="Log out").count() == 1

    page.goto("/security/users")
    page.get_by_role("link", name="Create user").click()
    page.locator("input[name=name]").fill(name)
    submit("hunter2", "hunter3")
    expect(page.get_by_role("alert")).to_contain_text("differ")
    screenshot(page, "user")
    submit("hunter2", "hunter2")
    expect(page.locator("#receipt")).to_contain_text("ottla users create")
    reload_until(page, row)
    screenshot(page, "users")
    assert can_log_in("hunter2")
    again = {"name": name, "mechanism": "SCRAM-SHA-512", "password": "x", "repeated": "x"}
    assert post(page, "/security/users/edit", **again).status == 400
    for mistyped, advice in (("User:bob", "type of a principal"), ("jörg", "never log in")):
        refused = post(page, "/security/users/edit", **{**again, "name": mistyped})
        assert refused.status == 400
        assert advice in refused.text()

    row.get_by_role("link", name="Change password").click()
    submit("hunter4", "hunter4")
    eventually(lambda: can_log_in("hunter4"))
    row.get_by_role("button", name="Delete").click()
    confirm(page)
    eventually(lambda: name not in secure_cluster.run("configs", "--describe", "--entity-type", "users"))


def test_setting_and_removing_quotas(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    """Thing 21."""

    def quotas() -> str:
        return cluster.run("configs", "--describe", "--entity-type", "users", "--entity-type", "clients")

    page.goto("/security/quotas")
    refused = post(page, "/security/quotas/edit", user="User:bob", producer_byte_rate="1")
    assert refused.status == 400
    assert "type of a principal" in refused.text()
    page.get_by_role("link", name="Set quotas").click()
    page.get_by_label("User: default").check()
    page.get_by_label("Client id", exact=True).fill(AWKWARD)
    page.get_by_label("Produce").fill("1048576")
    page.get_by_label("Request time").fill("50")
    screenshot(page, "quota")
    page.get_by_role("button", name="Preview").click()
    confirm(page)
    row = page.get_by_role("row").filter(has_text=AWKWARD)
    reload_until(page, row)
    expect(row).to_contain_text("1 MiB/s")
    screenshot(page, "quotas")
    eventually(lambda: "producer_byte_rate=1048576" in quotas())

    row.get_by_role("link", name="Edit").click()
    page.get_by_label("Produce").fill("")
    page.get_by_label("Fetch").fill("2048")
    page.get_by_role("button", name="Preview").click()
    run_shown(cluster, *shown_commands(page))
    page.goto("/security/quotas")
    reload_until(page, row.filter(has_text="2 KiB/s"))
    expect(row.locator("td.num")).to_have_text(["–", "2 KiB/s", "50%", "–", "–"])
    row.get_by_role("button", name="Remove").click()
    confirm(page)
    eventually(lambda: "byte_rate" not in quotas())


def test_a_restricted_user_gets_no_security_data_or_transactions(
    visit: Visit, secure_console: Console, secure_cluster: Cluster
) -> None:
    secure_cluster.run("transactions", "forceTerminateTransaction", "--transactionalId", "secret-payroll")
    secure_cluster.run("configs", "--alter", "--user", "secret-user", "--add-config", "producer_byte_rate=1024")
    alice = visit(secure_console, "alice")
    for path in ("", "/users", "/quotas", "/check?principal=alice&operation=Read&name=public-news"):
        alice.goto(f"/security{path}")
        expect(alice.locator(".notice.denied")).to_be_visible()
        expect(alice.locator("main table")).to_have_count(0)
    alice.goto("/transactions")
    expect(alice.get_by_role("heading", name="No transactions")).to_be_visible()
    assert alice.request.get("/transactions/ids/secret-payroll").status == 403
    assert alice.request.get("/security/quotas/edit?user=secret-user").status == 403

    own_acl = "type=2&pattern=4&operation=3&permission=3&name=public-&principal=User:alice&host=*"
    password = {"password": "x", "repeated": "x"}
    attempts: list[tuple[str, dict[str, str]]] = [
        ("/security/acls/grant", {"role": "consumer", "principal": "alice", "topic": "*", "group": "*"}),
        (f"/security/acls/remove?{own_acl}", {}),
        ("/security/users/edit", {"name": "eve", "mechanism": "SCRAM-SHA-512", **password}),
        ("/security/users/edit?user=admin", password),
        ("/security/users/delete?user=admin", {}),
        ("/security/quotas/edit", {"user": "admin", "producer_byte_rate": "1"}),
        ("/security/quotas/remove?user=secret-user", {}),
        ("/transactions/ids/secret-payroll/terminate", {}),
        ("/transactions/hanging/abort", {"topic": "secret-salaries", "partition": "0", "producer": "1", "offset": "0"}),
    ]
    before = secure_cluster.run("acls", "--list", "--principal", "User:alice")
    for path, fields in attempts:
        assert post(alice, path, **fields).status == 403, path
    assert secure_cluster.run("acls", "--list", "--principal", "User:alice") == before
