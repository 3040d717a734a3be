"""Forms keep what was typed, show an error beside its field, and read amounts as the pages print them."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest
from harness import Cluster, Console, confirm, eventually, overflows, post, preview
from playwright.sync_api import Page, expect
from staged_clients import reload_until, running
from test_groups import stage
from test_node_console import OwnConsole
from test_records import submit
from test_schemas import CITY, avro

Screenshot = Callable[[Page, str], None]
Visit = Callable[..., Page]
LONG = "a-name-that-is-long-enough-to-break-any-layout." * 4

#: The page, what is typed, the button, and the field with the error.
REFUSALS = {
    "create-retention": ("/create-topic", {"name": LONG, "partitions": "3", "retention.ms": "1 fortnight"}, "Review", "retention.ms"),
    "create-name": ("/create-topic", {"name": "orders", "retention.ms": "1 day", "settings": "segment.ms=1 h"}, "Review", "name"),
    "create-replicas": ("/create-topic", {"name": "wide", "replication-factor": "9"}, "Review", "replication-factor"),
    "setting": ("/topics/orders/settings?edit=segment.bytes", {"value": "1 KiB"}, "Review change", "value"),
    "purge": ("/topics/orders/manage", {"partition": "1", "before": "9999"}, "Purge records…", "before"),
    "reset-topic": ("/groups/billing/reset?to=time", {"topic": "ordres", "time": "2026-01-01 00:00:30"}, "Preview", "topic"),
    "reset-time": ("/groups/billing/reset?to=time", {"topic": "orders", "time": "noon"}, "Preview", "time"),
    "reset-each": ("/groups/billing/reset?to=each", {"at:orders:0": "3", "at:orders:1": "9,999"}, "Preview", "at:orders:1"),
    "quota": ("/security/quotas/edit", {"user": "bob", "producer_byte_rate": "fast"}, "Preview", "producer_byte_rate"),
    "quota-user": ("/security/quotas/edit", {"user": "User:bob", "producer_byte_rate": "2MB"}, "Preview", "user"),
    "grant": ("/security/acls/grant", {"principal": "bob", "topic": "orders", "host": "my laptop"}, "Preview", "host"),
    "produce-key": ("/topics/orders/records/produce", {"key": "k\n", "value": "kept"}, "Produce", "key"),
    "produce-header": ("/topics/orders/records/produce", {"value": "kept", "headers": "source: web"}, "Produce", "headers"),
    "resend": ("/topics/payments/records/resend", {"topic": "paiments"}, "Preview", "topic"),
    "move": ("/reassignments/move?topic=legacy-events", {"replicas": "1, 7"}, "Preview", "replicas"),
    "plan": ("/reassignments/plan", {"drain": "three", "topics": "orders"}, "Update plan", "drain"),
    "records": ("/topics/orders/records", {"q": "order", "until": "1700000000"}, "Apply", "until"),
    "clients": ("/clients", {"q": "shop", "older": "new"}, "Filter", "older"),
}


def check_refusal(page: Page, typed: dict[str, str], button: str, wrong: str) -> None:
    for name, value in typed.items():
        page.locator(f"main [name='{name}']:not([type=hidden])").fill(value)
    submit(page, button)
    for name, value in typed.items():
        expect(page.locator(f"main [name='{name}']:not([type=hidden])")).to_have_value("" if name in ("password", "repeated") else value)
    expect(page.get_by_role("alert").filter(has_text=re.compile("."))).to_have_count(1)
    expect(page.locator(f":is(.field, td):has([name='{wrong}']) > .field-error")).to_be_visible()


@pytest.mark.parametrize("case", REFUSALS)
def test_a_refused_form_returns_as_it_was_typed(page: Page, screenshot: Screenshot, case: str) -> None:
    path, typed, button, wrong = REFUSALS[case]
    page.goto(path)
    check_refusal(page, typed, button, wrong)
    screenshot(page, f"refused-{case}")
    page.set_viewport_size({"width": 390, "height": 800})
    eventually(lambda: not overflows(page))


def test_a_password_is_not_kept(page: Page, screenshot: Screenshot) -> None:
    page.goto("/security/users/edit")
    check_refusal(page, {"name": "jörg", "password": "s3cret", "repeated": "s3cret"}, "Create user", "name")
    assert "s3cret" not in page.content()
    screenshot(page, "refused-user")


def test_back_returns_to_each_step(start_cluster: Callable[..., Cluster], visit: Visit) -> None:
    page = visit(OwnConsole(start_cluster(1)))
    page.goto("/create-topic")
    page.locator("[name=name]").fill("typed")
    page.locator("[name='retention.ms']").fill("1 day")
    submit(page, "Review")
    expect(page.locator("#confirmation")).to_contain_text("86400000 (1 day)")
    page.go_back()
    expect(page.locator("[name=name]")).to_have_value("typed")
    expect(page.locator("[name='retention.ms']")).to_have_value("1 day")

    page.goto("/schemas/draft")
    check_refusal(page, {"subject": "typed-value ", "schema": avro(CITY)}, "Check", "subject")
    page.locator("[name=subject]").fill("typed-value")
    submit(page, "Check")
    submit(page, "Review and register")
    confirm(page)
    for heading in ("Register schema", "Draft", "Draft", "Draft"):
        page.go_back()
        expect(page.locator("h1")).to_have_text(heading)
    expect(page.locator("[name=schema]")).to_have_value(avro(CITY))
    page.goto("/schemas/register?answer=forgotten")
    expect(page.get_by_role("alert")).to_contain_text("has expired")


def test_a_held_preview_belongs_to_its_visitor(visit: Visit, secure_console: Console) -> None:
    admin, alice = visit(secure_console, "admin"), visit(secure_console, "alice")
    admin.goto("/topics/secret-salaries/records/resend")
    submit(admin, "Preview")
    expect(admin.locator("#confirmation")).to_contain_text("secret-salaries 0")
    alice.goto(admin.url)
    expect(alice.get_by_role("alert")).to_contain_text("has expired")


def test_amounts_are_read_as_they_are_printed(page: Page, cluster: Cluster) -> None:
    stage(cluster, "amounts")
    page.goto("/topics/amounts/settings")
    for name, typed, stored in [
        ("retention.ms", "1.5 days", "129600000"),
        ("retention.ms", "no limit", "-1"),
        ("max.message.bytes", "2MB", "2000000"),
        ("retention.bytes", "1 MiB", "1048576"),
    ]:
        assert post(page, "/topics/amounts/settings", name=name, value=typed).status == 303
        assert f"{name}={stored}" in cluster.run("topics", "--describe", "--topic", "amounts")
    assert "604800000 (7 days)" in preview(page, "/topics/amounts/settings", name="retention.ms", reset="yes").text()
    assert post(page, "/security/quotas/edit", producer_byte_rate="1 MiB/s", **{"client-id": "amounts"}).status == 303
    assert "producer_byte_rate=1048576" in cluster.run("configs", "--describe", "--client", "amounts")
    assert post(page, "/security/quotas/remove?client-id=amounts").status == 303


def test_the_filter_of_clients_keeps_the_search(page: Page, cluster: Cluster) -> None:
    with running(cluster, "console-consumer", "--topic", "payments", "--partition", "0", "--command-property", "client.id=till"):
        page.goto("/clients")
        page.get_by_label("Search clients").fill("till")
        page.get_by_label("Topic (exact name)").fill("payments")
        submit(page, "Filter")
        expect(page.get_by_label("Search clients")).to_have_value("till")
        reload_until(page, page.locator("#clients tbody tr"))
