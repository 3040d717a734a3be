"""The health verdict, and the pages during outages."""

from __future__ import annotations

import re
import signal
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from harness import PATIENCE, Cluster, Console, eventually, free_ports, overflows, run
from playwright.sync_api import Locator, Page, expect
from staged_clients import running

Screenshot = Callable[[Page, str], None]

BROKERS, CONTROLLERS = (1, 2), (3, 4, 5)


class SplitCluster(Cluster):
    """Two brokers and three dedicated controllers, whose processes take signals."""

    def __init__(self, ottla: str, directory: Path) -> None:
        super().__init__(ottla, directory, len(BROKERS))
        self.port = free_ports(5)
        self.bootstrap = f"127.0.0.1:{self.port}"
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def address(self, node: int, block: int = 0) -> str:
        return f"127.0.0.1:{self.port + block + node - 1}"

    def up(self) -> None:
        for node in (*CONTROLLERS, *BROKERS):
            role, listener = ("broker", "PLAINTEXT") if node in BROKERS else ("controller", "CONTROLLER")
            settings = {
                "node.id": node,
                "process.roles": role,
                "listeners": f"{listener}://{self.address(node)}",
                "controller.listener.names": "CONTROLLER",
                "controller.quorum.voters": ",".join(f"{it}@{self.address(it)}" for it in CONTROLLERS),
                "log.dirs": self.directory / str(node),
                "offsets.topic.replication.factor": 2,
                "offsets.topic.num.partitions": 2,
                "ottla.admin.listener": self.address(node, 100),
            }
            file = self.directory / f"{node}.properties"
            file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
            run([self.ottla, "storage", "format", "--config", str(file), "--cluster-id", "q1Sh-9_ISia_zwGINzRvyQ"])
            with file.with_suffix(".log").open("w") as log:
                self.processes[node] = subprocess.Popen([self.ottla, "server-start", file], stdout=log, stderr=log)
        logs = [self.directory / f"{node}.log" for node in BROKERS]
        eventually(lambda: all("Kafka Server started" in log.read_text() for log in logs))

    def down(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait(PATIENCE)


class NodeConsole(Console):
    """The console on the admin listener of broker 1."""

    def __init__(self, cluster: SplitCluster) -> None:
        self.cluster, self.url = cluster, f"http://{cluster.address(1, 100)}"


@pytest.fixture
def split(pytestconfig: pytest.Config, tmp_path: Path) -> Iterator[SplitCluster]:
    cluster = SplitCluster(pytestconfig.getoption("ottla"), tmp_path)
    try:
        cluster.up()
        yield cluster
    finally:
        cluster.down()


def row(page: Page, table: str, name: str) -> Locator:
    first_cell = page.locator("td:first-child", has_text=re.compile(rf"^\s*{name}\s*$"))
    return page.locator(f"#{table} tbody tr").filter(has=first_cell)


def has_metric(page: Page, series: str) -> bool:
    return f"\n{series} 1\n" in page.request.get("/metrics/cluster").text()


def test_a_dead_voter_and_a_lost_quorum(split: SplitCluster, visit: Callable[..., Page], screenshot: Screenshot) -> None:
    split.create_topic("orders", 4)
    split.produce("orders", ((str(n), "value") for n in range(40)))
    # These ids have different coordinators.
    for group in ("a", "b"):
        split.commit(group, "orders", 0)
    page = visit(NodeConsole(split))
    page.goto("/")
    banner = page.locator("#health")
    expect(banner).to_contain_text("Healthy.")
    expect(page.locator("#age")).to_have_text(re.compile(r"Last updated \d+ s ago"))
    screenshot(page, "health-healthy")

    first, second = page.locator("#quorum tr:has-text('Follower') td:first-child").all_inner_texts()
    split.processes[int(first)].kill()
    expect(banner).to_contain_text("2 of 3 voters")
    expect(row(page, "quorum", first)).to_contain_text("No answer")
    expect(banner.get_by_role("link", name="Metadata quorum")).to_be_visible()
    eventually(lambda: has_metric(page, 'ottla_health_check{check="quorum",status="degraded"}'))
    screenshot(page, "health-dead-voter")

    # No controller is left to fence the paused broker.
    split.processes[int(second)].kill()
    split.processes[2].send_signal(signal.SIGSTOP)
    expect(banner).to_contain_text(re.compile("Failing: .*quorum"))
    expect(row(page, "brokers", "Broker 2")).to_contain_text("No answer")
    expect(row(page, "brokers", "Broker 1")).to_contain_text("Running")
    expect(page.locator("#quorum")).not_to_contain_text("No answer")
    expect(page.locator("#totals")).to_contain_text("1 of 2")
    expect(page.locator("#lagging")).to_contain_text("Could not load every group")
    expect(page.locator("#lagging")).not_to_contain_text("No consumer")
    eventually(lambda: has_metric(page, 'ottla_health_status{status="failing"}'))
    screenshot(page, "health-lost-quorum")

    page.goto("/groups")
    expect(page.locator("#groups")).to_contain_text("Broker 2 does not answer")
    # Without the quorum and its follower, a coordinator cannot confirm that it still leads, and so returns no offsets.
    badge = page.locator("#groups tbody tr .badge", has_text="Incomplete")
    expect(badge).to_have_attribute("title", re.compile("offsetFetch .* not the correct coordinator"))
    screenshot(page, "health-groups")
    page.goto("/topics?show=unhealthy")
    expect(page.locator("#topics tr", has_text="orders")).to_contain_text("2 offline")
    page.goto("/unused")
    expect(page.locator("#unused")).not_to_contain_text("Nothing unused")
    page.set_viewport_size({"width": 390, "height": 800})
    for path in ("/", "/brokers", "/brokers/2", "/topics/orders/partitions", "/reassignments", "/transactions"):
        page.goto(path)
        expect(page.locator(".health")).to_contain_text(re.compile("Failing: .*quorum"))
        assert not overflows(page), path


def test_a_page_turns_grey_when_its_node_hangs_or_dies(
    split: SplitCluster, visit: Callable[..., Page], screenshot: Screenshot
) -> None:
    page = visit(NodeConsole(split))
    page.goto("/")
    banner, notice = page.locator("#health"), page.locator("#stale")
    expect(banner).to_contain_text("Healthy.")

    def expect_grey() -> None:
        expect(notice).to_be_visible()
        expect(notice).to_contain_text(re.compile(r"last updated \d+ s ago.*does not answer"))
        expect(banner).to_have_css("filter", "grayscale(1)")

    split.processes[1].send_signal(signal.SIGSTOP)
    expect_grey()
    screenshot(page, "health-hung-node")
    split.processes[1].send_signal(signal.SIGCONT)
    expect(notice).to_be_hidden()
    expect(banner).to_have_css("filter", "none")
    split.processes[1].kill()
    expect_grey()


def test_lag_says_which_partitions_it_leaves_out(page: Page, cluster: Cluster) -> None:
    cluster.create_topic("backlog", 3)
    cluster.produce("backlog", ((str(n), "value") for n in range(30)))
    options = ["--topic", "backlog", "--group", "starter", "--command-property", "enable.auto.commit=false"]
    cluster.commit("starter", "backlog:0", 0)
    with running(cluster, "console-consumer", *options):
        for path, table, name in (("/groups", "groups", "starter"), ("/topics", "topics", "backlog")):
            page.goto(path)
            expect(row(page, table, name)).to_contain_text(re.compile(r"at least \d+; 2 partitions unknown"))


def test_checks_that_the_acls_forbid_do_not_pass(visit: Callable[..., Page], secure_console: Console) -> None:
    alice, admin = (visit(secure_console, user) for user in ("alice", "admin"))
    admin.goto("/")
    expect(admin.locator("#health")).to_contain_text("Healthy.")
    alice.goto("/")
    expect(alice.locator("#health")).to_contain_text("Unknown")
    expect(alice.locator("main")).not_to_contain_text("secret-")
