"""The clusters, consoles and browser pages of the tests. `conftest.py` makes fixtures of them."""

from __future__ import annotations

import random
import re
import socket
import subprocess
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from html.parser import HTMLParser
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from playwright.sync_api import APIResponse, Browser, ConsoleMessage, Page, Route

#: The limit of each wait, in seconds. Nothing takes this long unless it has failed.
PATIENCE = 60


def eventually[T](check: Callable[[], T]) -> T:
    """Repeats `check` until it returns a true value without an AssertionError."""
    deadline = time.monotonic() + PATIENCE
    while True:
        try:
            result = check()
            assert result, "the condition did not become true"
            return result
        except AssertionError:
            if time.monotonic() > deadline:
                raise
        time.sleep(0.2)


def free_ports(nodes: int) -> int:
    """The first port of a cluster. `ottla cluster up` also needs the ports 100 above it."""
    while True:
        first = random.randrange(12_000, 30_000)
        try:
            with ExitStack() as stack:
                for port in (first + block + node for block in (0, 100) for node in range(nodes)):
                    stack.enter_context(socket.socket()).bind(("127.0.0.1", port))
            return first
        except OSError:
            continue


class Cluster:
    """A cluster of `ottla cluster up`. In a secured one, the tools run as the super user `admin`."""

    def __init__(self, ottla: str, directory: Path, nodes: int, secure: bool = False) -> None:
        self.ottla, self.directory, self.nodes, self.secure = ottla, directory, nodes, secure
        self.port = free_ports(nodes)
        self.bootstrap = f"localhost:{self.port}"
        self.properties = directory / "client.properties"
        self.passwords: dict[str, str] = {}

    def up(self) -> None:
        secure = ["--secure"] if self.secure else []
        self.control("up", "--nodes", str(self.nodes), "--port", str(self.port), *secure)
        if self.secure:
            self.passwords["admin"] = re.findall(r'password="(.*?)"', self.properties.read_text())[0]

    def control(self, *arguments: str) -> None:
        """Runs `ottla cluster ...`, such as `control("kill", "2")`."""
        run([self.ottla, "cluster", *arguments, "--dir", str(self.directory)])

    def command(self, tool: str, *arguments: str) -> list[str]:
        """The command line of a tool for this cluster."""
        login = ["--command-config", str(self.properties)] if self.secure else []
        return [self.ottla, tool, "--bootstrap-server", self.bootstrap, *login, *arguments]

    def run(self, tool: str, *arguments: str, stdin: str = "") -> str:
        """Runs a tool, and returns its output."""
        return run(self.command(tool, *arguments), stdin)

    def topics(self) -> list[str]:
        return self.run("topics", "--list").split()

    def create_topic(self, name: str, partitions: int = 1, *settings: str) -> None:
        """Creates a topic with a replica on each node. `settings` are `key=value`."""
        options = [word for setting in settings for word in ("--config", setting)]
        size = ["--partitions", str(partitions), "--replication-factor", str(self.nodes)]
        self.run("topics", "--create", "--topic", name, *size, *options)

    def produce(self, topic: str, records: Iterable[tuple[str, str]]) -> None:
        """Writes keys and values, which hold no tabs or line breaks."""
        lines = "".join(f"{key}\t{value}\n" for key, value in records)
        self.run("console-producer", "--topic", topic, "--create-topic", "--reader-property", "parse.key=true", stdin=lines)

    def commit(self, group: str, topic: str, offset: int) -> None:
        """Commits `offset` in each partition of `topic`, or in those of `topic:0,1`."""
        reset = ["--reset-offsets", "--topic", topic, "--to-offset", str(offset), "--new-group", "--execute"]
        self.run("consumer-groups", "--group", group, *reset)

    def recreate_topic(self, name: str, partitions: int = 1) -> None:
        self.run("topics", "--delete", "--topic", name)
        self.create_topic(name, partitions)

    def add_user(self, name: str) -> None:
        """Creates a SCRAM user without rights."""
        self.passwords[name] = f"{name}-secret"
        credential = f"SCRAM-SHA-512=[password={self.passwords[name]}]"
        self.run("configs", "--alter", "--entity-type", "users", "--entity-name", name, "--add-config", credential)

    def allow(self, user: str, operation: str, *resource: str) -> None:
        self.run("acls", "--add", "--allow-principal", f"User:{user}", "--operation", operation, *resource)


def run(command: Sequence[str], stdin: str = "") -> str:
    result = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert result.returncode == 0, f"{command} failed:\n{result.stdout}{result.stderr}"
    return result.stdout


class Console:
    """A console process for a cluster, at `url`."""

    def __init__(self, command: Sequence[str], cluster: Cluster, *options: str) -> None:
        self.cluster = cluster
        addresses = ["--bootstrap-server", cluster.bootstrap, "--listen", "127.0.0.1:0"]
        self.process = subprocess.Popen([*command, *addresses, *options], stdout=subprocess.PIPE, text=True)
        assert self.process.stdout
        line = self.process.stdout.readline()
        found = re.search(r"https?://[^/\s]+", line)
        if not found:
            self.stop()
            raise AssertionError(f"the console printed no URL: {line!r}")
        self.url = found.group()

    def stop(self) -> None:
        self.process.terminate()
        self.process.communicate(timeout=PATIENCE)


class Visitor:
    """A browser profile of its own. `faults` lists CSP violations, script errors and requests to other hosts."""

    def __init__(self, browser: Browser, console: Console, **options: Any) -> None:
        self.faults: list[str] = []
        options.setdefault("viewport", {"width": 1280, "height": 860})
        self.context = browser.new_context(base_url=console.url, **options)
        self.context.set_default_timeout(PATIENCE * 1000)
        self.context.route(re.compile(f"^(?!{re.escape(console.url)}/)"), self.refuse)
        self.context.on("console", self.note)
        self.context.on("weberror", lambda error: self.faults.append(f"script error: {error.error}"))
        self.page = self.context.new_page()

    def refuse(self, route: Route) -> None:
        self.faults.append(f"request to another host: {route.request.url}")
        route.abort()

    def note(self, message: ConsoleMessage) -> None:
        # Tests provoke error pages, but every asset must load.
        is_page = message.text.startswith("Failed to load resource") and "/assets/" not in message.location["url"]
        if message.type == "error" and not is_page:
            self.faults.append(f"{message.text} ({message.location['url']})")


def log_in(page: Page, user: str, password: str) -> None:
    """Fills and submits the login form that `page` shows."""
    page.get_by_label("User name").fill(user)
    page.get_by_label("Password").fill(password)
    with page.expect_navigation():
        page.get_by_role("button", name="Log in").click()


class Confirmation(HTMLParser):
    """The hidden fields of the form that confirms a preview."""

    def __init__(self, html: str) -> None:
        super().__init__()
        self.fields: list[tuple[str, str]] = []
        self.is_inside = False
        self.feed(html)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        attributes = {name: value or "" for name, value in attrs}
        if tag == "form":
            self.is_inside = attributes.get("id") == "confirmation"
        elif tag == "input" and self.is_inside and attributes.get("type") == "hidden":
            self.fields.append((attributes["name"], attributes["value"]))


def preview(page: Page, path: str, **fields: str) -> APIResponse:
    """Posts the fields of a form without its page, with the session and the CSRF token of the console's `page`."""
    token = page.locator("meta[name=csrf]").get_attribute("content") or ""
    return page.request.post(path, form={"csrf": token, **fields}, max_redirects=0)


def post_confirmation(page: Page, path: str, previewed: APIResponse, phrase: str = "") -> APIResponse:
    body = urlencode([*Confirmation(previewed.text()).fields, ("phrase", phrase)])
    return page.request.post(path, data=body, headers={"content-type": "application/x-www-form-urlencoded"}, max_redirects=0)


def post(page: Page, path: str, **fields: str) -> APIResponse:
    """Like `preview`, and confirms the preview if there is one."""
    answer = preview(page, path, **fields)
    return post_confirmation(page, path, answer, fields.get("phrase", "")) if 'id="confirm"' in answer.text() else answer


def submit_form(page: Page, path: str, **fields: str) -> None:
    """Lets the browser post `fields` from `page`, as a form of that page would."""
    script = """([action, fields]) => {
        const form = Object.assign(document.createElement("form"), { method: "post", action });
        const csrf = document.querySelector("meta[name=csrf]").content;
        for (const [name, value] of Object.entries({ csrf, ...fields }))
            form.append(Object.assign(document.createElement("input"), { type: "hidden", name, value }));
        document.body.append(form);
        HTMLFormElement.prototype.submit.call(form);
    }"""
    with page.expect_navigation():
        page.evaluate(script, [path, fields])


def confirm(page: Page, phrase: str | None = None) -> str:
    """Confirms the preview that `page` shows, and returns the text of the result, with its command line."""
    if phrase is not None:
        page.locator("input[name=phrase]").fill(phrase)
    with page.expect_navigation():
        page.locator("#confirm").click()
    result = page.locator("#receipt, [role=alert]").first
    assert result.get_attribute("id") == "receipt", result.inner_text()
    return result.inner_text()


def confirm_outdated(page: Page, phrase: str | None = None) -> str:
    """Confirms a preview whose subject has changed, and returns the error, which must come in place of a result."""
    if phrase is not None:
        page.locator("input[name=phrase]").fill(phrase)
    with page.expect_navigation():
        page.locator("#confirm").click()
    result = page.locator("#receipt, [role=alert]").first
    assert result.get_attribute("id") != "receipt", result.inner_text()
    return result.inner_text()


def overflows(page: Page) -> bool:
    """Whether the page is wider than its window."""
    return bool(page.evaluate("document.documentElement.scrollWidth > innerWidth"))
