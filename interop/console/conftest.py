"""Fixtures for the browser tests of the console. `run.py` installs what they need and runs them.

    pytest interop/console --ottla target/debug/ottla [--console target/debug/examples/serve] [--screenshots DIR]

The clusters are shared by all tests: a test that changes something creates its own topics and groups.
"""

from __future__ import annotations

import json
import os
import shutil
import signal
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from harness import PATIENCE, Cluster, Console, Visitor, log_in
from playwright.sync_api import Browser, Locator, Page, expect, sync_playwright

expect.set_options(timeout=PATIENCE * 1000)


def pytest_addoption(parser: pytest.Parser) -> None:
    debug_build = Path(__file__).resolve().parents[2] / "target/debug/ottla"
    parser.addoption("--ottla", default=os.environ.get("OTTLA", str(debug_build)), help="the binary")
    parser.addoption("--console", default=os.environ.get("OTTLA_CONSOLE"), help="the example `serve`, as the console")
    parser.addoption("--screenshots", default=os.environ.get("OTTLA_SCREENSHOTS"), help="a directory for screenshots")


def pytest_configure() -> None:
    # The nodes run in sessions of their own, so only the fixtures can stop them.
    signal.signal(signal.SIGTERM, signal.default_int_handler)


class Servers(ExitStack):
    """Starts clusters and consoles, and stops them at its exit."""

    def __init__(self, config: pytest.Config, directories: pytest.TempPathFactory) -> None:
        super().__init__()
        self.config, self.directories = config, directories

    def cluster(self, nodes: int, secure: bool = False) -> Cluster:
        cluster = Cluster(self.config.getoption("ottla"), self.directories.mktemp("cluster") / "c", nodes, secure)
        self.callback(cluster.control, "down")
        cluster.up()
        return cluster

    def console(self, cluster: Cluster, *options: str) -> Console:
        example = self.config.getoption("console")
        command = [example] if example else [cluster.ottla, "console"]
        if cluster.secure and example:
            command += ["--login", "SCRAM-SHA-512", "--ca", str(cluster.directory / "ca.pem")]
        elif cluster.secure:
            command += ["--command-config", str(cluster.properties)]
        console = Console(command, cluster, *options)
        self.callback(console.stop)
        return console


@pytest.fixture(scope="session")
def shared_servers(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Servers]:
    with Servers(pytestconfig, tmp_path_factory) as servers:
        yield servers


@pytest.fixture(scope="module")
def own_servers(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Servers]:
    """The servers of one test file. They stop with it, since dozens of idle debug builds would starve later tests."""
    with Servers(pytestconfig, tmp_path_factory) as servers:
        yield servers


@pytest.fixture(scope="module")
def start_cluster(own_servers: Servers) -> Callable[..., Cluster]:
    """`start_cluster(nodes, secure=False)` starts an empty cluster, for tests that kill or drain nodes."""
    return own_servers.cluster


@pytest.fixture(scope="module")
def start_console(own_servers: Servers) -> Callable[..., Console]:
    """`start_console(cluster, *options)` starts a console, such as one with `--read-only`."""
    return own_servers.console


@pytest.fixture(scope="session")
def cluster(shared_servers: Servers) -> Cluster:
    """Three nodes without security.

    `orders` has 3 partitions and 300 JSON records with the keys `order-0` to `order-299`. The group `billing` has
    committed offset 10 in each partition, so its lag is 270. `payments` has 20 records, and `legacy-events` none.
    """
    cluster = shared_servers.cluster(3)
    cluster.create_topic("orders", 3, "retention.ms=259200000")
    cluster.create_topic("payments", 2)
    cluster.create_topic("legacy-events")
    cluster.produce("orders", ((f"order-{n}", json.dumps({"id": n, "total": n * 7 % 100})) for n in range(300)))
    cluster.produce("payments", ((f"payment-{n}", f"paid {n}") for n in range(20)))
    cluster.commit("billing", "orders", 10)
    return cluster


@pytest.fixture(scope="session")
def secure_cluster(shared_servers: Servers) -> Cluster:
    """One node with TLS, SCRAM and ACLs.

    `admin` may do everything. `alice` may read the topics and groups whose names begin with `public-`, and nothing
    else. The groups `public-readers` and `secret-auditors` read `public-news` and `secret-salaries`, of 10 records.
    """
    cluster = shared_servers.cluster(1, secure=True)
    cluster.add_user("alice")
    cluster.allow("alice", "Read", "--topic", "public-", "--group", "public-", "--resource-pattern-type", "prefixed")
    for topic, group in (("public-news", "public-readers"), ("secret-salaries", "secret-auditors")):
        cluster.create_topic(topic)
        cluster.produce(topic, ((f"key-{n}", f"{topic} {n}") for n in range(10)))
        cluster.commit(group, topic, 3)
    return cluster


@pytest.fixture(scope="session")
def console(shared_servers: Servers, cluster: Cluster) -> Console:
    return shared_servers.console(cluster)


@pytest.fixture(scope="session")
def read_only_console(shared_servers: Servers, cluster: Cluster) -> Console:
    return shared_servers.console(cluster, "--read-only")


@pytest.fixture(scope="session")
def secure_console(shared_servers: Servers, secure_cluster: Cluster) -> Console:
    return shared_servers.console(secure_cluster)


@pytest.fixture(scope="session")
def browser() -> Iterator[Browser]:
    chromium = os.environ.get("CHROMIUM") or shutil.which("chromium")
    assert chromium, "chromium is not installed"
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium)
        yield browser
        browser.close()


@pytest.fixture
def visit(browser: Browser) -> Iterator[Callable[..., Page]]:
    """`visit(console, user=None, **context_options)` opens a page in a new profile, and logs in as `user`.

    URLs are relative to the console. The test fails after a CSP violation, a script error or a request to another host.
    """
    visitors: list[Visitor] = []

    def open_page(console: Console, user: str | None = None, **options: Any) -> Page:
        visitors.append(Visitor(browser, console, **options))
        page = visitors[-1].page
        if user:
            page.goto("/login")
            log_in(page, user, console.cluster.passwords[user])
            expect(page.get_by_role("button", name="Log out")).to_be_visible()
        return page

    yield open_page
    for visitor in visitors:
        visitor.context.close()
    assert [fault for visitor in visitors for fault in visitor.faults] == []


@pytest.fixture(autouse=True)
def act_after_load(monkeypatch: pytest.MonkeyPatch) -> None:
    """Lets each action wait for the page's scripts. Playwright acts as soon as the element exists."""

    def after_load(action: Callable[..., Any]) -> Callable[..., Any]:
        def act(locator: Locator, *arguments: Any, **options: Any) -> Any:
            locator.wait_for(state="attached")
            locator.page.wait_for_load_state()
            return action(locator, *arguments, **options)

        return act

    for name in ("check", "click", "fill", "press", "select_option", "uncheck"):
        monkeypatch.setattr(Locator, name, after_load(getattr(Locator, name)))


@pytest.fixture
def page(visit: Callable[..., Page], console: Console) -> Page:
    """A blank page for the console of `cluster`."""
    return visit(console)


@pytest.fixture
def screenshot(pytestconfig: pytest.Config) -> Callable[[Page, str], None]:
    """`screenshot(page, name)` saves the page in light, in dark and at 390 px, if `--screenshots` is given."""

    def save(page: Page, name: str) -> None:
        directory, size = pytestconfig.getoption("screenshots"), page.viewport_size
        if not directory or not size:
            return
        page.screenshot(path=f"{directory}/{name}.png", full_page=True)
        page.emulate_media(color_scheme="dark")
        page.screenshot(path=f"{directory}/{name}-dark.png", full_page=True)
        page.emulate_media(color_scheme="light")
        page.set_viewport_size({"width": 390, "height": 800})
        page.screenshot(path=f"{directory}/{name}-narrow.png", full_page=True)
        page.set_viewport_size(size)

    return save
