"""The Records tab: browse, search, live tail, produce, resend and export."""

from __future__ import annotations

import csv
import io
import json
import re
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any
from urllib.parse import quote

from harness import (
    PATIENCE,
    Cluster,
    Console,
    confirm,
    eventually,
    overflows,
    post,
    run,
)
from playwright.sync_api import Locator, Page, expect

Screenshot = Callable[[Page, str], None]
MARKUP = "<img src=x onerror=alert(1)></textarea><b id=injected>&amp;"


def cells(page: Page, part: str) -> Locator:
    """One part of each row in the list, such as `key`."""
    return page.locator(f"#records tbody [data-part={part}]")


def exported(page: Page, topic: str, query: str = "from=beginning") -> list[dict[str, Any]]:
    response = page.request.get(f"/topics/{topic}/records/export/file?{query}")
    assert response.ok, response.text()
    return [json.loads(line) for line in response.body().splitlines()]


def write(page: Page, topic: str, **fields: str) -> None:
    """Writes a record with the request of the produce form."""
    if not page.url.startswith("http"):
        page.goto(f"/topics/{topic}/records/produce")
    response = post(page, f"/topics/{topic}/records/produce", **fields)
    assert response.status == 303, response.text()


def follow(page: Page, name: str) -> None:
    with page.expect_navigation():
        page.get_by_role("link", name=name, exact=True).click()


def submit(page: Page, name: str) -> None:
    with page.expect_navigation():
        page.get_by_role("button", name=name, exact=True).click()


def test_the_newest_records_come_first_and_pages_go_both_ways(
    page: Page, cluster: Cluster, screenshot: Screenshot
) -> None:
    groups = cluster.run("groups", "--list")
    page.goto("/topics/orders/records?limit=120")
    pages = [cells(page, "key").all_inner_texts()]
    times = cells(page, "time").all_inner_texts()
    assert times == sorted(times, reverse=True)
    expect(page.get_by_role("link", name="Newer")).to_have_count(0)
    for _ in range(2):
        follow(page, "Older")
        pages.append(cells(page, "key").all_inner_texts())
    expect(page.get_by_role("link", name="Older")).to_have_count(0)
    assert sorted(key for keys in pages for key in keys) == sorted(f"order-{n}" for n in range(300))
    follow(page, "Newer")
    assert cells(page, "key").all_inner_texts() == pages[1]

    page.goto("/topics/orders/records?limit=12")
    screenshot(page, "records")
    page.set_viewport_size({"width": 390, "height": 800})
    assert not overflows(page)
    assert cluster.run("groups", "--list") == groups


def test_the_command_line_reads_the_same_records(page: Page, cluster: Cluster) -> None:
    page.goto("/topics/orders/records?partition=1&from=offset&offset=5&limit=3")
    expect(cells(page, "offset")).to_have_text(["5", "6", "7"])
    command = (page.locator(".commands code").text_content() or "").replace("ottla", cluster.ottla, 1)
    keys = [line.split("\t")[0] for line in run(["bash", "-c", command]).splitlines()]
    assert keys == cells(page, "key").all_inner_texts()


def test_a_record_is_found_by_key_text_or_field(page: Page, screenshot: Screenshot) -> None:
    page.goto("/topics/orders/records")
    page.get_by_label("Search", exact=True).fill("ORDER-27")
    submit(page, "Apply")
    expect(page.locator("#status")).to_have_text("Search complete")
    expect(page.locator("#counts")).to_contain_text("11 matches in 300 of 300 offsets")
    screenshot(page, "records-search")
    for query in ("kind=exact-key&q=order-27", "kind=json&q=id%3D27", "kind=regex&q=%5Eorder-27%24"):
        page.goto(f"/topics/orders/records?{query}")
        expect(page.locator("#status")).to_have_text("Search complete")
        expect(cells(page, "key")).to_have_text(["order-27"])
    cells(page, "offset").click()
    expect(page.locator("#value")).to_have_text('{ "id": 27, "total": 89 }')

    page.goto("/topics/orders/records?kind=regex&q=(")
    expect(page.locator(".field-error")).to_contain_text("unclosed group")


def test_a_json_search_says_what_it_understood_and_left_out(
    page: Page, cluster: Cluster, screenshot: Screenshot
) -> None:
    cluster.create_topic("records-json")
    orders = [(f"k{n}", json.dumps({"id": 2**53 + n, "items": [{"sku": "AB"[n % 2]}]})) for n in range(4)]
    cluster.produce("records-json", [("text", "not JSON"), *orders, ("text", "nor this")])
    search = "/topics/records-json/records?kind=json&limit=1&q="
    page.goto(search + quote(f"items[0].sku=B $[?@.id>{2**53}]"))
    page.get_by_role("button", name="Continue").click()
    expect(page.locator("#status")).to_have_text("Search ended, but some records were not searched")
    expect(cells(page, "key")).to_have_text(["k3", "k1"])
    expect(page.locator("#problems")).to_have_text("2 records could not be examined: the value is not JSON.")
    screenshot(page, "records-json-search")
    command = (page.locator(".commands code").text_content() or "").replace("ottla", cluster.ottla, 1)
    lines = run(["bash", "-c", command + "; test $? = 3"]).splitlines()
    assert [json.loads(line)["key"] for line in lines] == ["k3", "k1"]
    assert "2 records could not be examined" in exported(page, "records-json", "kind=json&q=id>1")[-1]["incomplete"]

    page.goto(search + quote("item.sku=A or B"))
    expect(page.locator("#reading")).to_contain_text('item.sku = "A or B"')
    expect(page.locator("#problems")).to_contain_text("No record that was searched has the field item.sku.")
    expect(page.locator("#verdict")).to_have_text("No match among the records that were searched")
    page.goto(search + quote("id in (1, 2)"))
    expect(page.locator(".field-error")).to_contain_text("is not a condition")


def test_a_search_is_cancelled_and_continued_without_gaps(page: Page) -> None:
    page.route("**/records/search?*", lambda route: None)
    page.goto("/topics/orders/records?q=order-1&limit=60")
    page.get_by_role("button", name="Cancel").click()
    expect(page.locator("#status")).to_have_text("Cancelled")
    page.unroute("**/records/search?*")
    page.get_by_role("button", name="Continue").click()
    expect(page.locator("#status")).to_have_text("More records match")
    expect(cells(page, "key")).to_have_count(60)
    page.get_by_role("button", name="Continue").click()
    expect(page.locator("#status")).to_have_text("Search complete")
    expected = sorted(f"order-{n}" for n in range(300) if str(n).startswith("1"))
    assert sorted(cells(page, "key").all_inner_texts()) == expected


def test_a_record_is_found_by_time_and_deleted_records_are_explained(
    page: Page, cluster: Cluster, tmp_path: Path
) -> None:
    cluster.create_topic("records-times")
    for value in ("early", "wanted", "late"):
        cluster.produce("records-times", [("k", value)])
    page.goto("/topics/records-times/records")
    time = cells(page, "time").nth(1).inner_text()
    page.get_by_label("Start at").select_option("time")
    page.get_by_label("Time (UTC)").fill(time)
    submit(page, "Apply")
    expect(cells(page, "value")).to_have_text(["wanted", "late"])
    page.get_by_label("Start at").select_option("beginning")
    page.get_by_label("Until (UTC)").fill(time)
    submit(page, "Apply")
    expect(cells(page, "value")).to_have_text(["early"])

    offsets = tmp_path / "offsets.json"
    offsets.write_text(json.dumps({"partitions": [{"topic": "records-times", "partition": 0, "offset": 2}]}))
    cluster.run("delete-records", "--offset-json-file", str(offsets))
    page.goto("/topics/records-times/records?from=offset&offset=0")
    expect(cells(page, "value")).to_have_text(["late"])
    for path, reason in (("0/1", "now starts at offset 2"), ("0/3", "not been written"), ("1/0", "partitions 0 to 0")):
        response = page.request.get(f"/topics/records-times/records/{path}")
        assert response.status == 404 and reason in response.text()


def test_aborted_records_appear_only_on_request(page: Page, cluster: Cluster) -> None:
    cluster.create_topic("records-transactions")
    cluster.produce("records-transactions", [("plain", "before")])
    options = ["--topic", "records-transactions", "--record-size", "5", "--num-records", "9999", "--throughput", "5"]
    options += ["--transactional-id", "records-writer", "--transaction-duration-ms", "600000"]
    with subprocess.Popen(cluster.command("producer-perf-test", *options), stdout=subprocess.DEVNULL) as producer:
        try:
            eventually(lambda: len(exported(page, "records-transactions", "isolation=all")) > 1)
        finally:
            producer.kill()
    page.goto("/topics/records-transactions/records")
    expect(page.locator("#problems")).to_contain_text("An open transaction hides")
    search = subprocess.run(cluster.command("search", "records-transactions"), capture_output=True, check=False)
    assert search.returncode == 3 and b"An open transaction hides" in search.stderr
    page.goto("/topics/records-transactions/records?q=absent")
    expect(page.locator("#problems")).to_contain_text("An open transaction hides")
    page.goto("/topics/records-transactions/records")
    cluster.run("transactions", "forceTerminateTransaction", "--transactionalId", "records-writer")
    cluster.produce("records-transactions", [("plain", "after")])
    eventually(lambda: [it["value"] for it in exported(page, "records-transactions")] == ["before", "after"])
    page.get_by_text("More filters", exact=True).click()
    with page.expect_navigation():
        page.get_by_label("Transactions").select_option("all")
    expect(page.get_by_label("Transactions")).to_be_visible()
    badges = cells(page, "badge").all_text_contents()
    assert (badges[0], set(badges[1:-1]), badges[-1]) == ("", {"Aborted"}, "")


def test_a_topic_is_watched_live(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    cluster.create_topic("records-live", 2)
    page.goto("/topics/records-live/records")
    expect(page.get_by_role("heading", name="No records")).to_be_visible()
    follow(page, "Live tail")
    expect(page.get_by_role("heading", name="Waiting for records")).to_be_visible()
    cluster.produce("records-live", [("a", "first")])
    expect(cells(page, "value")).to_have_text(["first"])
    page.get_by_role("button", name="Pause").click()
    cluster.produce("records-live", [("a", "second")])
    expect(page.locator("#status")).to_have_text("Paused")
    expect(cells(page, "value")).to_have_text(["first"])
    page.get_by_role("button", name="Resume").click()
    expect(cells(page, "value")).to_have_text(["second", "first"])
    screenshot(page, "records-live")

    for burst in range(3):
        page.get_by_role("button", name="Pause").click()
        cluster.produce("records-live", (("a", f"burst {burst}.{n}") for n in range(250)))
        page.get_by_role("button", name="Resume").click()
        expect(cells(page, "value").first).to_have_text(f"burst {burst}.249")
    expect(page.locator("#records tbody tr")).to_have_count(500)
    expect(page.locator(".gap").first).to_contain_text("50 offsets left out")


def test_a_record_is_produced_and_sent_again(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    cluster.create_topic("records-new", 2)
    cluster.create_topic("records-copies")
    page.goto("/topics/records-new/records")
    follow(page, "Produce")
    page.get_by_label("Key", exact=True).fill("it's")
    page.get_by_label("Value", exact=True).fill('{"price":1.10,"id":12345678901234567890123}')
    page.get_by_label("Headers").fill("trace=abc\nflag")
    screenshot(page, "records-produce")
    submit(page, "Produce")
    expect(page.locator("#value")).to_have_text('{ "price": 1.10, "id": 12345678901234567890123 }')
    screenshot(page, "records-record")
    run(["bash", "-c", page.locator("#receipt code").inner_text().replace("ottla", cluster.ottla, 1)])

    follow(page, "Edit and send")
    page.get_by_label("Encoding of the value").select_option("null")
    submit(page, "Produce")
    expect(page.locator("#value .remark")).to_have_text("null")
    first, by_command, tombstone = exported(page, "records-new")
    assert first["headers"] == [{"key": "trace", "value": "abc"}, {"key": "flag", "value": None}]
    assert all(first[part] == by_command[part] for part in ("partition", "key", "value", "headers"))
    assert (tombstone["key"], tombstone["value"], tombstone["headers"]) == ("it's", None, first["headers"])

    binary = {"key_encoding": "hex", "value": "ff 00 0d 0a", "value_encoding": "hex", "headers": r"n=\xfe"}
    write(page, "records-new", partition=str(1 - first["partition"]), **binary)
    page.goto(f"/topics/records-new/records/{1 - first['partition']}/0")
    follow(page, "Send again")
    page.get_by_label("Name of the topic").fill("records-copies")
    submit(page, "Preview")
    assert "Sent 1 record" in confirm(page)
    (copy,) = exported(page, "records-copies")
    assert (copy["key"], copy["value"]) == ("", {"base64": "/wANCg=="})
    assert copy["headers"] == [{"key": "n", "value": {"base64": "/g=="}}]


def test_bad_input_writes_nothing_and_creates_no_topic(page: Page, cluster: Cluster) -> None:
    page.goto("/topics/legacy-events/records/produce")
    path = "/topics/legacy-events/records/produce"
    bad: list[dict[str, str]] = [{"value_encoding": "hex"}, {"partition": "1"}, {"headers": "a=\\"}]
    bad += [{"key": "a\r\n"}, {"headers": "source: web"}]
    for fields in bad:
        assert post(page, path, value="text", **fields).status == 400
    assert post(page, path, topic="records-missing").status == 404
    assert page.request.get("/topics/records-missing/records").status == 404
    assert "records-missing" not in cluster.topics()
    assert exported(page, "legacy-events") == []


def test_dead_letters_are_sent_back(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    cluster.create_topic("records-jobs", 3)
    cluster.create_topic("records-dlq")
    spring = "kafka_dlt-original-topic=records-jobs\nkafka_dlt-original-partition=\\x00\\x00\\x00\\x02\ntrace=1"
    write(page, "records-dlq", key="a", value="retry spring", headers=spring + "\nkafka_dlt-exception-message=Timeout")
    for name in ("connect", "streams"):
        headers = f"__{name}.errors.topic=records-jobs\n__{name}.errors.partition=1"
        write(page, "records-dlq", value=f"retry {name}", headers=headers)
    write(page, "records-dlq", value="retry without origin")
    write(page, "records-dlq", value="poison", headers=spring)

    page.goto("/topics/records-dlq/records/0/0")
    expect(page.locator("#origin")).to_contain_text("A Spring dead letter from records-jobs: Timeout")
    screenshot(page, "records-dead-letter")
    page.goto("/topics/records-dlq/records")
    screenshot(page, "records-dead-letters")
    expect(page.get_by_role("link", name="Send them back")).to_be_visible()
    page.goto("/topics/records-dlq/records?q=retry")
    follow(page, "Send again")
    page.get_by_label("The original topic").check()
    page.get_by_label("Remove the dead letter headers").check()
    screenshot(page, "records-resend")
    submit(page, "Preview")
    expect(page.locator("#confirmation")).to_contain_text("Left out: 1 record without")
    screenshot(page, "records-resend-preview")
    assert exported(page, "records-jobs") == []
    write(page, "records-dlq", value="retry that came after the preview", headers=spring)
    assert "Sent 3 records" in confirm(page)
    jobs = sorted((it["partition"], it["value"], len(it["headers"])) for it in exported(page, "records-jobs"))
    assert jobs == [(1, "retry connect", 0), (1, "retry streams", 0), (2, "retry spring", 1)]


def test_a_resend_that_fails_halfway_continues_with_the_rest(page: Page, cluster: Cluster) -> None:
    cluster.create_topic("records-source")
    cluster.create_topic("records-small", 1, "max.message.bytes=1000")
    cluster.create_topic("records-large")
    cluster.produce("records-source", [("a", "small"), ("b", "x" * 40_000), ("c", "last")])
    page.goto("/topics/records-source/records/resend?topic=records-small")
    submit(page, "Preview")
    submit(page, "Send 3 records")
    expect(page.locator(".notice.bad")).to_contain_text("1 of 3 records were sent. Stopped at record 0:1")
    page.get_by_label("Name of the topic").fill("records-large")
    submit(page, "Preview")
    confirm(page)
    keys = [[it["key"] for it in exported(page, topic)] for topic in ("records-small", "records-large")]
    assert keys == [["a"], ["b", "c"]]
    expect(cells(page, "value").last).to_contain_text("40,000 bytes in all")
    assert page.request.get("/topics/records-large/records/0/0/value").body() == b"x" * 40_000


def test_skipping_a_record_leads_to_the_offset_reset(page: Page, screenshot: Screenshot) -> None:
    page.goto("/topics/orders/records/2/10")
    follow(page, "Skip this record")
    row = page.get_by_role("row").filter(has=page.get_by_role("link", name="billing", exact=True))
    expect(row).to_contain_text("The next waiting record")
    screenshot(page, "records-skip")
    row.get_by_role("button", name="Skip").click()
    expect(page.locator("#confirmation tbody td")).to_have_text(["orders-2", "10", "11", "Skips 1"])


def test_records_are_exported_and_a_short_file_says_so(page: Page, cluster: Cluster, screenshot: Screenshot) -> None:
    page.goto("/topics/orders/records")
    follow(page, "Export")
    expect(page.locator("main")).to_contain_text("Records from the beginning.")
    screenshot(page, "records-export")
    page.get_by_label("Most records").fill("200")
    with page.expect_download(timeout=PATIENCE * 1000) as download:
        page.get_by_role("button", name="Download").click()
    assert download.value.suggested_filename == "orders.jsonl"
    *records, last = map(json.loads, download.value.path().read_bytes().splitlines())
    assert len(records) == 200 and "requested number" in last["incomplete"]
    records += exported(page, "orders", last["continue"].split("?")[1])
    assert sorted(it["key"] for it in records) == sorted(f"order-{n}" for n in range(300))

    cluster.create_topic("records-sheet")
    cluster.produce("records-sheet", [("@key", '=SUM(1,"2")'), ("k", "v")])
    text = page.request.get("/topics/records-sheet/records/export/file?from=beginning&format=csv&count=1").body()
    row, last = csv.DictReader(io.StringIO(text.decode("utf-8-sig")))
    assert (row["key"], row["value"], last["partition"]) == ("'@key", '\'=SUM(1,"2")', "INCOMPLETE")


def test_markup_stays_text_in_every_view(page: Page, cluster: Cluster) -> None:
    cluster.create_topic("records-markup")
    headers = f"__connect.errors.topic=orders\n__connect.errors.exception.message={MARKUP}\n<b id=injected>"
    write(page, "records-markup", key=MARKUP, value=json.dumps([MARKUP])[:-2] + '\u202e"]', headers=headers)
    base = "/topics/records-markup/records"
    for path in ("", "?view=json", "?q=<b id=injected>", "/live", "/live?view=json", "/0/0", "/0/0?view=text"):
        page.goto(base + path)
        for part in ("key", "value", "headers"):
            expect(page.locator(f"#{part}") if "/0/0" in path else cells(page, part)).to_contain_text(MARKUP)
        expect(page.locator("main .escape")).to_have_text(r"\u{202e}")
        expect(page.locator("#injected, main img")).to_have_count(0)
    for path in ("/0/0?view=hex", "/export?q=<b id=injected>", "/resend?q=<b id=injected>&topic=\"><b id=injected>"):
        page.goto(base + path)
        expect(page.locator("#injected, main img")).to_have_count(0)
    page.goto(f"{base}/produce?partition=0&offset=0")
    expect(page.get_by_label("Key", exact=True)).to_have_value(MARKUP)
    download = page.request.get(f"{base}/0/0/key")
    assert download.headers["content-type"] == "application/octet-stream"
    assert download.headers["content-disposition"] == 'attachment; filename="records-markup.0-0.key.bin"'


def test_a_read_only_console_offers_and_makes_no_change(visit: Callable[..., Page], read_only_console: Console) -> None:
    page = visit(read_only_console)
    for path in ("", "/0/0"):
        page.goto(f"/topics/payments/records{path}")
        expect(page.locator("main")).to_contain_text("paid")
        expect(page.locator("main").get_by_role("link", name=re.compile("^Produce$|Send|Edit|Skip"))).to_have_count(0)
    for path in ("produce", "resend"):
        assert post(page, f"/topics/payments/records/{path}").status == 403


def test_a_restricted_user_gets_only_what_the_acls_allow(
    visit: Callable[..., Page], secure_console: Console, secure_cluster: Cluster
) -> None:
    secure_cluster.create_topic("records-described")
    secure_cluster.produce("records-described", [("key", "confidential")])
    secure_cluster.add_user("rita")
    secure_cluster.allow("rita", "Read", "--topic", "public-news")
    secure_cluster.allow("rita", "Describe", "--topic", "records-described")
    admin, rita = visit(secure_console, "admin"), visit(secure_console, "rita")
    assert len(exported(admin, "secret-salaries")) == len(exported(rita, "public-news")) == 10

    reads = ["", "/0/0", "/0/0/key", "/0/0/value", "/search?q=e", "/live/next", "/export/file"]
    for topic in ("secret-salaries", "records-described"):
        for path in [*reads, "/produce?partition=0&offset=0"]:
            response = rita.request.get(f"/topics/{topic}/records{path}")
            assert response.status == 403, (topic, path)
            assert not re.search(r"confidential|salaries \d", response.text())
    rita.goto("/topics/records-described/records")
    expect(rita.locator(".notice.denied")).to_contain_text("Your ACLs do not allow you to see the records")
    rita.goto("/topics/records-described/records/live")
    expect(rita.locator("#status")).to_have_text("Stopped")

    copy = {"from_offsets": "0", "to_offsets": "1", "count": "1", "topic": "public-news"}
    for topic in ("public-news", "secret-salaries", "records-described"):
        assert post(rita, f"/topics/{topic}/records/produce", value="forbidden").status == 403
        assert post(rita, f"/topics/{topic}/records/resend", **copy).status == 403
        assert len(exported(admin, topic)) == (1 if topic == "records-described" else 10)
