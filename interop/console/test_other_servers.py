"""The console with other logins, with the keyboard alone, and in front of Apache Kafka and another registry."""

from __future__ import annotations

import base64
import json
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from harness import Cluster, Console, confirm, eventually, log_in, post
from lab import process, servers
from lab.apache import Apache, cache_folder
from lab.kerberos import REALM, Kdc
from playwright.sync_api import Page, expect
from raw_records import Record, append, now_ms
from staged_clients import reload_until
from test_groups import offsets, stage
from test_records import cells, submit, write
from test_schemas import CITY, avro

Visit = Callable[..., Page]
SECURITY = "org.apache.kafka.common.security"


@contextmanager
def served(node: servers.Node, ottla: str) -> Iterator[Cluster]:
    """Runs a node of `lab`, and yields it as a cluster for the tools."""
    cluster = Cluster(ottla, node.home, 1)
    cluster.port, cluster.bootstrap = int(node.bootstrap.rpartition(":")[2]), node.bootstrap
    node.start()
    try:
        yield cluster
    finally:
        node.kill()


def sasl_node(ottla: str, home: Path, mechanism: str, *settings: str) -> tuple[servers.Node, str]:
    """A node with a further listener that needs a login, and the address of that."""
    node, address = servers.OttlaNode(Path(ottla), home), f"localhost:{process.free_port()}"
    lines = node.properties.read_text().splitlines()
    lines = [f"{it},LOGIN://{address}" if it.startswith(("listeners=", "advertised.listeners=")) else it for it in lines]
    lines = [f"{it},LOGIN:SASL_PLAINTEXT" if it.startswith("listener.security.protocol.map=") else it for it in lines]
    own = [f"listener.name.login.{mechanism.lower()}.{it}" for it in settings]
    node.properties.write_text("\n".join([*lines, f"sasl.enabled.mechanisms={mechanism}", "sasl.kerberos.service.name=kafka", *own]))
    return node, address


def test_an_oauth_token_logs_in_until_it_expires(pytestconfig: pytest.Config, tmp_path: Path, start_console: Callable[..., Console], visit: Visit) -> None:
    def token(lifetime_s: int) -> str:
        parts = ({"alg": "none"}, {"sub": "zoe", "exp": now_ms() // 1000 + lifetime_s})
        return "".join(base64.urlsafe_b64encode(json.dumps(it).encode()).decode().rstrip("=") + "." for it in parts)

    ottla = pytestconfig.getoption("ottla")
    handler = f"sasl.server.callback.handler.class={SECURITY}.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
    node, address = sasl_node(ottla, tmp_path, "OAUTHBEARER", f"sasl.jaas.config={SECURITY}.oauthbearer.OAuthBearerLoginModule required;", handler)
    with served(node, ottla) as cluster:
        cluster.bootstrap = address
        page = visit(start_console(cluster, "--login", "OAUTHBEARER"))
        page.goto("/create-topic")
        page.get_by_label("OAuth access token").fill(token(-60))
        submit(page, "Use token")
        expect(page.get_by_role("alert")).to_be_visible()
        page.get_by_label("OAuth access token").fill(token(15))
        submit(page, "Use token")
        expect(page.locator("h1")).to_have_text("Create topic")
        expect(page.locator(".account")).to_contain_text("zoe")
        assert post(page, "/create-topic", name="zoes").status == 303
        eventually(lambda: post(page, "/create-topic", name="!").status == 401)
        page.reload()
        expect(page.get_by_label("OAuth access token")).to_be_visible()


def test_kerberos_works_with_the_credentials_of_a_file(
    pytestconfig: pytest.Config, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, start_console: Callable[..., Console], visit: Visit
) -> None:
    def jaas(keytab: str, principal: str) -> str:
        options = f'useKeyTab=true storeKey=true keyTab="{keytab}" principal="{principal}@{REALM}"'
        return f"sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required {options};"

    try:
        kdc = Kdc(tmp_path / "kdc")
    except process.Skipped as reason:
        pytest.skip(str(reason))
    for name, value in kdc.environment.items():
        monkeypatch.setenv(name, value)
    ottla, file = pytestconfig.getoption("ottla"), tmp_path / "client.properties"
    node, address = sasl_node(ottla, tmp_path, "GSSAPI", jaas(kdc.add("kafka/localhost"), "kafka/localhost"))
    file.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI\nsasl.kerberos.service.name=kafka\n{jaas(kdc.add('ops'), 'ops')}")
    with kdc.running(), served(node, ottla) as cluster:
        cluster.bootstrap = address
        page = visit(start_console(cluster, "--command-config", str(file), "--use-file-credentials"))
        page.goto("/create-topic")
        assert post(page, "/create-topic", name="ticketed").status == 303
        write(page, "ticketed", value="by Kerberos")
        page.goto("/topics/ticketed/records")
        expect(cells(page, "value")).to_have_text(["by Kerberos"])


def test_an_ended_session_confirms_nothing_and_back_still_works(visit: Visit, secure_console: Console) -> None:
    cluster, page = secure_console.cluster, visit(secure_console, "admin")
    page.goto("/create-topic")
    page.locator("[name=name]").fill("too-late")
    submit(page, "Review")
    token = page.locator("meta[name=csrf]").get_attribute("content") or ""
    page.request.post("/logout", form={"csrf": token})
    submit(page, "Create topic")
    log_in(page, "admin", "wrong")
    log_in(page, "admin", cluster.passwords["admin"])
    assert "too-late" not in cluster.topics()
    for _ in range(4):
        page.go_back()
        expect(page.locator(".brand")).to_be_visible()


def test_a_record_is_skipped_with_the_keyboard_alone(page: Page, cluster: Cluster) -> None:
    def activate(name: str) -> None:
        page.wait_for_load_state()
        for _ in range(100):
            page.keyboard.press("Tab")
            if page.evaluate("document.activeElement.textContent.trim()") == name:
                assert page.evaluate("getComputedStyle(document.activeElement).outlineStyle") != "none"
                with page.expect_navigation():
                    page.keyboard.press("Enter")
                return
        raise AssertionError(f"Tab does not reach {name}")

    stage(cluster, "keyed")
    page.goto("/groups?q=keyed")
    for name in ("keyed", "Skip it", "Skip the record"):
        activate(name)
    expect(page.locator("#receipt")).to_contain_text("New offsets: 6 in keyed-0")


def test_apache_kafka(pytestconfig: pytest.Config, tmp_path: Path, start_console: Callable[..., Console], visit: Visit) -> None:
    with served(servers.ApacheNode(Apache(cache_folder()), tmp_path), pytestconfig.getoption("ottla")) as cluster:
        page = visit(start_console(cluster))
        page.goto("/create-topic")
        assert post(page, "/create-topic", name="java", **{"retention.ms": "1 day"}).status == 303
        for n in range(3):
            append(cluster, "java", [Record("k", f"job {n}", now_ms())], "commit")
        cluster.commit("readers", "java", 1)
        for path in ("", "brokers/1", "topics", "topics/java/consumers", "topics/java/settings", "groups", "transactions", "deleted-topics", "reassignments"):
            assert page.request.get(f"/{path}").ok, path
        page.goto("/topics/java/records?from=time&time=1h&until=now")
        expect(cells(page, "value")).to_have_text(["job 0", "job 1", "job 2"])

        # These brokers do not name the first waiting record, so the preview looks for it.
        page.goto("/groups/readers")
        page.get_by_role("button", name="Skip it").click()
        expect(page.locator("#confirmation")).to_contain_text("job 1")
        confirm(page)
        assert offsets(cluster, "readers") == {0: 3}
        cluster.commit("readers", "java", 5)
        page.get_by_role("button", name="Skip it").click()
        expect(page.get_by_role("alert")).to_contain_text("No record waits")


class Registry(BaseHTTPRequestHandler):
    """A registry with one subject, and only the oldest endpoints of Confluent's API."""

    def do_GET(self) -> None:
        entry = {"subject": "foreign-value", "version": 1, "id": 7, "schema": avro(CITY)}
        answers = {"/subjects": ["foreign-value"], "/subjects/foreign-value/versions": [1], "/schemas/ids/7": {"schema": avro(CITY)}}
        answers |= {f"/subjects/foreign-value/versions/{it}": entry for it in ("1", "latest")}
        answer = answers.get(self.path.partition("?")[0])
        body = json.dumps(answer or {"error_code": 404, "message": "HTTP 404 Not Found"}).encode()
        self.send_response(200 if answer else 404)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def test_another_registry(cluster: Cluster, start_console: Callable[..., Console], visit: Visit) -> None:
    with ThreadingHTTPServer(("127.0.0.1", 0), Registry) as registry:
        threading.Thread(target=registry.serve_forever, daemon=True).start()
        page = visit(start_console(cluster, "--schema-registry", f"http://127.0.0.1:{registry.server_port}"))
        cluster.create_topic("foreign")
        write(page, "foreign", value='{"city":"Bern"}', value_encoding="schema")
        page.goto("/topics/foreign/records")
        expect(cells(page, "value")).to_contain_text("Bern")
        page.goto("/schemas")
        reload_until(page, page.get_by_role("link", name="foreign-value"))
        page.get_by_role("link", name="foreign-value").click()
        expect(page.locator("#schema")).to_contain_text("Parcel")
        registry.shutdown()
