"""The console of a node: the protection of its own principals, and its log of changes."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest
from harness import Cluster, Console, confirm, eventually, post, preview
from playwright.sync_api import Page, expect

Screenshot = Callable[[Page, str], None]

DENY_ALL = {"role": "custom", "principal": "*", "type": "Cluster", "operation": "All", "permission": "Deny"}


class OwnConsole(Console):
    """The console on the admin listener of node 1."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.file = cluster, cluster.directory / "node-1.properties"
        self.url = "http://" + re.findall(r"ottla.admin.listener=(.+)", self.file.read_text())[0]

    def log(self) -> str:
        return self.file.with_suffix(".log").read_text()


@pytest.fixture
def own(start_cluster: Callable[..., Cluster]) -> OwnConsole:
    return OwnConsole(start_cluster(1, secure=True))


def test_the_nodes_user_needs_its_name(visit: Callable[..., Page], own: OwnConsole, screenshot: Screenshot) -> None:
    own.cluster.add_user("guest")
    assert "logs in to" not in visit(own, "guest").request.get("/security/users/edit?user=node").text()
    page = visit(own, "admin")
    page.goto("/security/users")
    marked = page.locator("#users tr", has_text="Inter-broker login")
    expect(marked).to_contain_text("node")
    screenshot(page, "node-users")
    assert post(page, "/security/users/delete?user=node").status == 400
    assert post(page, "/security/users/edit?user=node", password="x", repeated="x").status == 400
    assert post(page, "/security/users/delete?user=guest").status == 303

    marked.get_by_role("link", name="Change password").click()
    expect(page.locator("main")).to_contain_text("Node 1 logs in to the other brokers as node")
    screenshot(page, "node-password")
    for field in ("password", "repeated", "phrase"):
        page.locator(f"[name={field}]").fill("node")
    page.get_by_role("button", name="Change password").click()
    marked.get_by_role("button", name="Delete").click()
    expect(page.locator("#confirmation")).to_contain_text("replication and transactions stop")
    screenshot(page, "node-delete")
    confirm(page, "node")


def test_acls_that_lock_the_node_out(visit: Callable[..., Page], own: OwnConsole, screenshot: Screenshot) -> None:
    page = visit(own, "admin")
    assert "node 1 is not affected" in preview(page, "/security/acls/grant", **DENY_ALL).text()
    page.close()
    for user in ("node", "CN=ottla-node"):
        own.cluster.allow(user, "All", "--cluster")
    own.file.write_text(own.file.read_text().replace(";User:node;User:CN=ottla-node", ""))
    own.cluster.control("restart", "1")

    page = visit(own, "admin")
    refused = post(page, "/security/acls/grant", **DENY_ALL)
    assert (refused.status, "the controllers as User:CN=ottla-node" in refused.text()) == (400, True)
    page.goto("/security?principal=User:node")
    page.get_by_role("button", name="Remove").click()
    expect(page.locator("#confirmation")).to_contain_text("It loses ClusterAction")
    screenshot(page, "node-acl")
    confirm(page, "node")


def test_a_standalone_console_says_what_it_cannot_know(visit: Callable[..., Page], secure_console: Console) -> None:
    page = visit(secure_console, "admin")
    for response in (
        page.request.get("/security/users/edit?user=node"),
        preview(page, "/security/users/delete?user=node"),
        preview(page, "/security/acls/grant", **DENY_ALL),
    ):
        assert re.search("Not checked.*does not know", response.text())


def test_the_log_has_the_command_and_no_secret(visit: Callable[..., Page], own: OwnConsole) -> None:
    page, secret = visit(own, "admin"), "hunter2"
    user = {"name": "bob", "mechanism": "SCRAM-SHA-512", "password": secret, "repeated": secret}
    record = {"key": secret, "key_encoding": "text", "value": secret, "value_encoding": "text"}
    for path, fields in [
        ("/create-topic", {"name": "t"}),
        ("/topics/t/settings", {"name": "retention.ms", "value": "1d"}),
        ("/security/acls/grant", {"role": "producer", "principal": "bob", "topic": "t"}),
        ("/security/users/edit", user),
        ("/topics/t/records/produce", record),
    ]:
        assert post(page, path, **fields).status == 303, path
    page.goto("/topics/t/records/resend?to=topic&topic=t")
    page.locator("main form[method=post] button.primary").click()
    confirm(page)
    eventually(lambda: "Record: 0:0" in own.log())
    for line in (
        r'Change setting user=User:admin .*Now: 604800000.* command="ottla configs .*retention.ms=86400000"',
        r'Add ACLs .*Rule: Allow Write, Resource: Topic: t.* command="ottla acls .*--topic t"',
        r"Create user .*password=PASSWORD",
        r'Produce record .* command="ottla console-producer ',
    ):
        assert re.search(line, own.log()), line
    assert secret not in own.log()
