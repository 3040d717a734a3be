"""Schemas: decoded records, subjects, differences, drafts, and the rights on them."""

from __future__ import annotations

import base64
import json
import re
import socket
import urllib.request
from collections.abc import Callable
from typing import Any

import pytest
from harness import PATIENCE, Cluster, Console, confirm, eventually, overflows, post
from playwright.sync_api import Page, expect
from test_node_console import OwnConsole
from test_records import MARKUP, cells, follow, submit, write

Screenshot = Callable[[Page, str], None]

CITY = {"name": "city", "type": "string"}
SIZE = {"name": "size", "type": "int", "default": 1}
PROTOBUF = 'syntax = "proto3";\npackage shop;\n\nmessage Parcel {\n  string city = 1;\n}\nmessage Box {\n  int32 size = 1;\n}\n'
JSON_SCHEMA = json.dumps({"title": "Parcel", "type": "object", "properties": {"city": {"type": "string"}}})


def avro(*fields: dict[str, Any], doc: str = "A parcel") -> str:
    return json.dumps({"type": "record", "name": "Parcel", "namespace": "shop", "doc": doc, "fields": fields})


def registry_of(cluster: Cluster) -> str:
    """The address of the registry of node 1."""
    return str(re.findall(r"ottla.schema.registry.listener=(.+)", OwnConsole(cluster).file.read_text())[0])


def register(cluster: Cluster, subject: str, schema: str, kind: str = "AVRO") -> int:
    body = json.dumps({"schema": schema, "schemaType": kind}).encode()
    url = f"http://{registry_of(cluster)}/subjects/{subject}/versions"
    request = urllib.request.Request(url, body, {"Content-Type": "application/json"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE) as response:
        return int(json.load(response)["id"])


def raw_value(page: Page, topic: str, offset: int) -> bytes:
    return page.request.get(f"/topics/{topic}/records/0/{offset}/value").body()


@pytest.fixture(scope="module")
def own(start_cluster: Callable[..., Cluster]) -> OwnConsole:
    """A node's console. `parcels` and `archive` are empty, and `parcels-value` has two versions."""
    cluster = start_cluster(1)
    for topic in ("parcels", "archive"):
        cluster.create_topic(topic)
    register(cluster, "parcels-value", avro(CITY))
    register(cluster, "parcels-value", avro(CITY, SIZE, doc=MARKUP))
    register(cluster, "parcels-proto", PROTOBUF, "PROTOBUF")
    register(cluster, "parcels-json", JSON_SCHEMA, "JSON")
    return OwnConsole(cluster)


@pytest.fixture
def page(visit: Callable[..., Page], own: OwnConsole) -> Page:
    return visit(own)


def test_three_formats_are_written_read_and_searched(page: Page, own: OwnConsole, screenshot: Screenshot) -> None:
    own.cluster.create_topic("mixed")
    page.goto("/topics/mixed/records/produce")
    page.get_by_label("Encoding of the value").select_option("schema")
    page.locator("[name=value_subject]").fill("parcels-value")
    page.locator("#value").fill('{"city": 5}')
    submit(page, "Produce")
    expect(page.locator("#produce [role=alert]")).to_contain_text("city")
    screenshot(page, "schemas-produce")
    page.locator("#value").fill('{"city": "Oslo", "size": 3}')
    submit(page, "Produce")
    assert raw_value(page, "mixed", 0) == b"\0\0\0\0\2\x08Oslo\x06"

    def add(subject: str, value: dict[str, Any], **fields: str) -> None:
        write(page, "mixed", value=json.dumps(value), value_encoding="schema", value_subject=subject, **fields)

    add("parcels-proto", {"city": "Lima"}, value_id_place="header")
    add("parcels-proto", {"size": 7}, value_message="shop.Box")
    add("parcels-json", {"city": MARKUP})
    write(page, "mixed", value="00000003e702", value_encoding="hex")
    assert raw_value(page, "mixed", 1) == b"\n\4Lima"
    assert raw_value(page, "mixed", 2) == b"\0\0\0\0\3\2\2\x08\7"

    page.goto("/topics/mixed/records?from=beginning")
    values = [json.loads(text) for text in cells(page, "value").all_text_contents()[:4]]
    assert values == [{"city": "Oslo", "size": 3}, {"city": "Lima"}, {"size": 7}, {"city": MARKUP}]
    notes = ["shop.Parcel · Avro · id 2", "Protobuf · GUID", "shop.Box", "JSON Schema · id 4", "Not decoded"]
    expect(cells(page, "value_note")).to_contain_text(notes)
    screenshot(page, "schemas-records")
    page.goto("/topics/mixed/records?from=beginning&kind=json&q=size>2")
    expect(cells(page, "offset")).to_have_text(["0", "2"])
    assert "--decode" in page.content()
    screenshot(page, "schemas-search")
    follow(page, "shop.Parcel · Avro · id 2")
    expect(page.locator("h1")).to_have_text("parcels-value")

    page.goto("/topics/mixed/records/0/1")
    screenshot(page, "schemas-record")
    follow(page, "Edit and send")
    expect(page.locator("#value")).to_have_value(re.compile('"city": "Lima"'))
    submit(page, "Produce")
    assert raw_value(page, "mixed", 5) == raw_value(page, "mixed", 1)


def test_a_topic_with_a_subject_is_written_and_exported_as_json(page: Page, own: OwnConsole) -> None:
    page.goto("/topics/archive/records/produce")
    expect(page.get_by_label("Encoding of the value")).to_have_value("text")
    page.goto("/topics/parcels/records/produce")
    expect(page.get_by_label("Encoding of the value")).to_have_value("schema")
    expect(page.get_by_label("Encoding of the key")).to_have_value("text")

    own.cluster.create_topic("exported")
    write(page, "exported", value='{"size": 7}', value_encoding="schema", value_subject="parcels-json")
    export = "/topics/exported/records/export/file?from=beginning&format=csv"
    assert '"{""size"":7}","","null","schema"' in page.request.get(export).text()
    assert '"null","hex"' in page.request.get(f"{export}&view=hex").text()


def test_data_is_decoded_without_a_schema(visit: Callable[..., Page], console: Console) -> None:
    page, uuid = visit(console), "123e4567-e89b-12d3-a456-426614174000"
    console.cluster.create_topic("numbers")
    write(page, "numbers", key=uuid, key_encoding="uuid", value="-42", value_encoding="long")
    write(page, "numbers", value=base64.b64encode(b"\x08\x96\1\x12\4Oslo").decode(), value_encoding="base64")
    page.goto("/topics/numbers/records?from=beginning&view=long&keys=uuid")
    expect(cells(page, "key").first).to_have_text(uuid)
    expect(cells(page, "value").first).to_have_text("-42")
    expect(cells(page, "value_note").last).to_contain_text("Not decoded")
    page.goto("/topics/numbers/records/0/1")
    page.get_by_label("Read the value as").select_option("protobuf-fields")
    expect(page.locator("#value")).to_contain_text(re.compile(r'"1": 150,\s*"2": "Oslo"'))
    page.goto("/topics/__consumer_offsets/records?q=billing")
    expect(cells(page, "key").first).to_contain_text('"billing"')
    page.goto("/schemas")
    expect(page.locator("#no-registry")).to_be_visible()


def test_subjects_differences_and_topics(page: Page, screenshot: Screenshot) -> None:
    write(page, "archive", value='{"city":"Rome"}', value_encoding="schema", value_subject="parcels-value", value_version="1")
    page.goto("/schemas?q=parcels")
    expect(page.locator("#subjects tbody tr")).to_contain_text(["JSON Schema", "Protobuf", "Avro"])
    screenshot(page, "schemas")
    follow(page, "parcels-value")
    expect(page.locator("#schema")).to_contain_text(MARKUP)
    expect(page.locator("#facts")).to_contain_text("BACKWARD")
    screenshot(page, "schemas-subject")
    follow(page, "Compare with 1")
    expect(page.locator(".diff .added", has_text='"size"')).to_have_count(1)
    expect(page.locator(".diff .removed", has_text="A parcel")).to_have_count(1)
    expect(page.locator("#injected")).to_have_count(0)
    screenshot(page, "schemas-differences")
    page.get_by_label("From version").select_option("2")
    expect(page.locator("#differences")).to_contain_text("No differences")

    page.get_by_label("Subject").get_by_role("link", name="Topics").click()
    expect(page.locator("#by-name tbody .name")).to_have_text(["parcels"])
    expect(page.locator("#by-records tr", has_text="archive").locator("td")).to_have_text(["archive", "Value", "1", "1 of 1"])
    screenshot(page, "schemas-usage")
    page.goto("/topics/archive/schemas")
    expect(page.locator("#latest")).to_contain_text("parcels-value, version 1")
    expect(page.locator("#validation .badge")).to_have_text(["Off"] * 4)
    screenshot(page, "schemas-topic")
    page.set_viewport_size({"width": 390, "height": 800})
    assert not overflows(page)
    for path in ("subjects/none", "subjects/parcels-value?version=9", "ids/999"):
        assert page.request.get(f"/schemas/{path}").status == 404


def test_a_draft_is_checked_and_registered(page: Page, own: OwnConsole, screenshot: Screenshot) -> None:
    subject = "drafts%2Fa%20b"
    register(own.cluster, subject, avro(CITY))
    page.goto(f"/schemas/subjects/{subject}")
    follow(page, "New version")
    submit(page, "Check")
    expect(page.locator("#verdict")).to_contain_text("Registered already")
    for schema, verdict in [("{", "Invalid schema"), (avro(CITY, {"name": "size", "type": "int"}), "would refuse")]:
        page.locator("[name=schema]").fill(schema)
        submit(page, "Review and register")
        expect(page.locator("#verdict")).to_contain_text(verdict)
    expect(page.locator("#verdict")).to_contain_text("size")
    screenshot(page, "schemas-draft")
    page.locator("[name=schema]").fill(avro(CITY, SIZE))
    submit(page, "Review and register")
    screenshot(page, "schemas-register")
    assert "Registered schema" in confirm(page)
    expect(page.get_by_role("heading", name="Version 2")).to_be_visible()
    register(own.cluster, ":.other:twin", avro(CITY))
    assert "The subject is new" in post(page, "/schemas/check", subject="twin", format="AVRO", schema=avro(CITY)).text()


def test_an_external_registry_may_be_read_only_or_away(
    visit: Callable[..., Page], start_console: Callable[..., Console], page: Page, own: OwnConsole
) -> None:
    own.cluster.create_topic("outside")
    write(page, "outside", value='{"city":"Bern"}', value_encoding="schema", value_subject="parcels-proto")
    page = visit(start_console(own.cluster, "--read-only", "--schema-registry", f"http://{registry_of(own.cluster)}"))
    page.goto("/topics/outside/records")
    expect(cells(page, "value_note")).to_contain_text("shop.Parcel")
    draft = {"subject": "outside-value", "format": "AVRO", "schema": avro(CITY)}
    assert "The subject is new" in post(page, "/schemas/check", **draft).text()
    assert post(page, "/schemas/register", **draft).status == 403

    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        page = visit(start_console(own.cluster, "--schema-registry", f"http://127.0.0.1:{closed.getsockname()[1]}"))
        page.goto("/topics/outside/records")
        expect(cells(page, "value_note")).to_contain_text("Not decoded")
        assert page.request.get("/schemas").status == 503


def test_each_user_has_the_rights_of_the_acls(
    visit: Callable[..., Page], start_cluster: Callable[..., Cluster], own: OwnConsole
) -> None:
    """The node's own registry checks the rights. For an external one, the console does."""
    cluster = start_cluster(1, secure=True)
    secure = OwnConsole(cluster)
    cluster.add_user("alice")
    cluster.allow("alice", "Read", "--topic", "parcels")

    def check(secret: str, secret_id: int) -> None:
        page = visit(secure, "alice")
        page.goto("/schemas")
        expect(page.locator("#subjects tbody .name")).to_have_text(["parcels-value"])
        assert page.request.get("/schemas/subjects/parcels-value").status == 200
        for path in (f"subjects/{secret}", f"ids/{secret_id}", f"draft?subject={secret}"):
            assert page.request.get(f"/schemas/{path}").status == 403, path
        draft = {"subject": "parcels-value", "format": "AVRO", "schema": avro(CITY, doc="By Alice")}
        assert "Compatible." in post(page, "/schemas/check", **draft).text()
        assert post(page, "/schemas/register", **draft).status == 403
        assert post(page, "/schemas/check", **draft, references=f"Secret={secret}@1").status == 403
        page.close()

    page = visit(secure, "admin")
    for subject, schema in [("parcels-value", avro(CITY)), ("salaries-value", '"long"')]:
        assert post(page, "/schemas/register", subject=subject, format="AVRO", schema=schema).status == 303
    page.close()
    check("salaries-value", 2)

    with secure.file.open("a") as file:
        file.write(f"\nottla.console.schema.registry.url=http://{registry_of(own.cluster)}\n")
    cluster.control("restart", "1")
    eventually(lambda: visit(secure).request.get("/login").ok)
    check("parcels-proto", 3)
