//! The path that takes any body as a record.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use serde_json::json;

use super::{http::each, start};

#[test]
fn any_body_becomes_a_record() {
    let (_server, site) = start(&[]);
    let sender = site
        .with("Content-Type: application/x-www-form-urlencoded")
        .with("Accept: text/xml")
        .with("X-Delivery: d-1");
    let order = "{ \"order\": {\"id\": \"o-1\", \"total\": 1.10} }\n";
    let sent = [
        ("", "a=1&b=%zz"),
        ("?key=k%201", ""),
        ("?key_header=x-delivery&keep_headers=X-Delivery", "<a/>"),
        ("?key_field=order.id", order),
    ];
    for (offset, (query, body)) in sent.iter().enumerate() {
        let answer = sender.ok(&format!("POST /topics/hooks/webhook{query}"), body);
        assert_eq!(
            answer,
            json!({"topic": "hooks", "partition": 0, "offset": offset})
        );
    }
    for (code, query) in [
        (422, "key_field=order.number"),
        (422, "key_field=order"),
        (422, "key_header=x-other"),
        (400, "key=a&key_field=order.id"),
        (400, "keep_headers=authorization"),
        (400, "kye=a"),
        (400, "key=M%FCller"),
    ] {
        sender.fails(code, &format!("POST /topics/hooks/webhook?{query}"), order);
    }
    sender
        .with("Content-Encoding: gzip")
        .fails(415, "POST /topics/hooks/webhook", "");

    let records = site.ok("GET /topics/hooks/partitions/0/records?headers=true", "");
    let encode = |text: &str| BASE64_STANDARD.encode(text);
    assert_eq!(
        each(&records, "value"),
        json!(sent.map(|(_, body)| encode(body)))
    );
    assert_eq!(
        each(&records, "key"),
        json!([null, encode("k 1"), encode("d-1"), encode("o-1")])
    );
    assert_eq!(
        records[2]["headers"],
        json!([{"name": "X-Delivery", "value": encode("d-1")}])
    );
}

#[test]
fn the_schemas_of_the_topic_encode_the_key_and_the_body() {
    let (_server, site) = start(&[]);
    let schema = r#"{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}"#;
    let first = json!({"key_schema": "\"long\"", "value_schema": schema, "records": [{"key": 1, "value": 1}]});
    site.format("avro")
        .ok("POST /topics/amounts", &first.to_string());
    site.ok("POST /topics/amounts/webhook?key=42", r#""19.9""#);
    site.fails(42203, "POST /topics/amounts/webhook?key=x", "1");
    site.fails(42203, "POST /topics/amounts/webhook", "0.001");
    site.fails(400, "POST /topics/amounts/webhook", "amount=1");
    let records = site.ok(
        "GET /topics/amounts/partitions/0/records?offset=1&format=avro&notation=readable",
        "",
    );
    assert_eq!(
        [each(&records, "key"), each(&records, "value")],
        [json!([42]), json!(["19.90"])]
    );
}
