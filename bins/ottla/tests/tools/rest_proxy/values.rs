//! Decimals, times and keys are stored as they were meant, or refused.

use serde_json::{Value, json};

use super::{
    http::{Site, each},
    start,
};

const PAYMENT: &str = r#"{"type":"record","name":"Payment","fields":[
    {"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}},
    {"name":"at","type":["null",{"type":"long","logicalType":"timestamp-millis"}],"default":null}]}"#;

#[test]
fn a_value_is_stored_as_it_was_meant_or_refused() {
    let (_server, site) = start(&["num.partitions=6"]);
    check_decimals(&site.format("avro"));
    check_keys(&site);
    let cluster = &site.ok("GET /v3/clusters", "")["data"][0]["cluster_id"];
    let request = format!(
        "POST /v3/clusters/{}/topics/times/records",
        cluster.as_str().unwrap()
    );
    assert_eq!(
        site.ok(&request, r#"{"timestamp":1577934245}"#)["timestamp"],
        "2020-01-02T03:04:05Z"
    );
}

fn check_decimals(site: &Site) {
    let body = |value: &str| {
        format!(
            r#"{{"value_schema":{},"records":[{{"value":{value}}}]}}"#,
            json!(PAYMENT)
        )
    };
    let amount = |amount: &str| body(&format!(r#"{{"amount":{amount}}}"#));
    let produce = "POST /topics/payments/partitions/0";
    for quoted in [r#""19.9""#, r#""20""#, r#""1,299.00""#] {
        let refusal = site.fails(42203, produce, &amount(quoted));
        assert!(
            refusal["message"].to_string().contains("notation=readable"),
            "{refusal}"
        );
    }
    site.ok(
        produce,
        &body(r#"{"amount":12345678901234.56,"at":"2027-01-15T14:30:00Z"}"#),
    );
    site.ok(&format!("{produce}?notation=readable"), &amount(r#""20""#));
    site.ok(&format!("{produce}?notation=standard"), &amount(r#""20""#));
    site.fails(400, &format!("{produce}?notation=digits"), &amount("1"));

    let read = |query: &str| {
        site.open(
            &format!("GET /topics/payments/partitions/0/records?format=avro{query}"),
            "",
        )
        .text()
    };
    let readable = each(&read("&notation=readable").parse().unwrap(), "value");
    assert_eq!(
        each(&readable, "amount"),
        json!(["12345678901234.56", "20.00", "128.48"])
    );
    let plain = read("&notation=plain");
    assert!(
        plain.contains(r#"{"amount":12345678901234.56,"at":"2027-01-15T14:30:00Z"}"#),
        "{plain}"
    );
    // The bytes of 128.48 are the characters "20". The proxy marks them, and so takes its own output.
    assert!(read("").contains(r#""amount":"\u00320""#));
    site.ok(produce, &amount(r#""\u00320""#));
    assert!(read("&offset=3&notation=plain").contains(r#""amount":128.48"#));
}

fn check_keys(site: &Site) {
    let schema = r#"syntax = "proto3"; message Series { map<string, string> labels = 1; }"#;
    let record = json!({"key": {"labels": {"host": "a", "region": "", "zone": "c", "core": "0"}}});
    let body = json!({"key_schema": schema, "records": vec![record; 40]});
    let offsets = &site
        .format("protobuf")
        .ok("POST /topics/series", &body.to_string())["offsets"];
    let partition = &offsets[0]["partition"];
    assert_eq!(
        each(offsets, "partition"),
        Value::from(vec![partition.clone(); 40])
    );

    let written = site
        .format("json")
        .ok("POST /topics/names", r#"{"records":[{"key":["😀",1.10]}]}"#);
    let partition = &written["offsets"][0]["partition"];
    let text = site
        .open(
            &format!("GET /topics/names/partitions/{partition}/records?format=json"),
            "",
        )
        .text();
    assert!(text.contains(r#""key":["\uD83D\uDE00",1.1]"#), "{text}");
}
