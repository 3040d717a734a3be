//! Both versions of producing, and the refusals of bad requests.

use std::io::Write as _;

use serde_json::{Value, json};

use super::{
    http::{Reply, Site, each},
    start,
};
use crate::server::tool::run;

#[test]
fn records_are_stored_as_they_were_sent_or_refused() {
    let (server, site) = start(&[
        "ottla.rest.proxy.max.body.bytes=5000",
        "ottla.rest.proxy.allowed.origins=https://app.example",
    ]);
    let create = "topics --bootstrap-server {B} --create --topic";
    run(
        server.address(),
        &format!("{create} keyed --partitions 7 --config max.message.bytes=1000"),
    )
    .ok();
    run(
        server.address(),
        &format!("{create} stamped --config message.timestamp.type=LogAppendTime"),
    )
    .ok();
    check_json(&site);
    check_schemas(&site);
    check_failed_records(&site);
    check_version_3(&site);
    check_refusals(&site);
}

fn check_json(site: &Site) {
    let value = "[123456789012345678901234567890,0.10000000000000000001,1e400]";
    let body = format!(
        r#"{{"records": [{{"key": "\u006b", "value": {}}}, {{"key": 1}}]}}"#,
        value.replace(',', " ,\n")
    );
    site.format("json").ok("POST /topics/exact", &body);
    let text = site
        .open("GET /topics/exact/partitions/0/records?format=json", "")
        .text();
    assert!(
        text.contains(&format!(r#""key":"k","value":{value},"#)),
        "{text}"
    );
    let stored = site.ok("GET /topics/exact/partitions/0/records", "");
    assert_eq!(
        (each(&stored, "key"), &stored[1]["value"]),
        (json!(["Imsi", "MQ=="]), &Value::Null)
    );
}

fn check_schemas(site: &Site) {
    for (format, schema, value, unfit) in [
        (
            "avro",
            r#"["null","long"]"#,
            json!({"long": i64::MAX}),
            json!({"long": 1.5}),
        ),
        (
            "jsonschema",
            r#"{"type":"integer"}"#,
            json!(u64::MAX),
            json!("x"),
        ),
        (
            "protobuf",
            r#"syntax = "proto3"; message A { int64 n = 1; }"#,
            json!({"n": i64::MIN.to_string()}),
            json!({"m": 1}),
        ),
    ] {
        let (site, produce) = (site.format(format), format!("POST /topics/{format}"));
        let body = json!({"value_schema": schema, "records": [{"value": value}]});
        let id = &site.ok(&produce, &body.to_string())["value_schema_id"];
        let body = json!({"value_schema_id": id, "records": [{"value": value}, {"value": unfit}]});
        site.fails(42203, &produce, &body.to_string());
        site.fails(42202, &produce, r#"{"records":[{"value":1}]}"#);
        let read = site.ok(
            &format!("GET /topics/{format}/partitions/0/records?format={format}"),
            "",
        );
        assert_eq!(each(&read, "value"), json!([value]));
    }
    // The third schema, with its field 1 and an unknown field 2.
    let unknown_field = r#"{"records":[{"value":"AAAAAAMACAEQBQ=="}]}"#;
    site.format("binary")
        .ok("POST /topics/protobuf", unknown_field);
    let error = site.fails(
        42203,
        "GET /topics/protobuf/partitions/0/records?format=protobuf&offset=1",
        "",
    );
    assert!(
        error["message"].to_string().contains("has no field 2"),
        "{error}"
    );
    site.format("avro").fails(
        40801,
        "POST /topics/avro",
        r#"{"value_schema":"\"string\"","records":[{"value":"a"}]}"#,
    );
}

fn check_failed_records(site: &Site) {
    // Java's producer puts the key `foobar` into this partition of seven.
    let partition = (-790_332_482 & i32::MAX) % 7;
    let body = json!({"records": [{"key": "Zm9vYmFy"}, {"partition": (partition + 1) % 7, "value": "AAAA".repeat(500)}]});
    let results = &site
        .format("binary")
        .ok("POST /topics/keyed", &body.to_string())["offsets"];
    assert_eq!(
        (each(results, "partition"), each(results, "error_code")),
        (json!([partition, null]), json!([null, 50002]))
    );
}

fn check_version_3(site: &Site) {
    let cluster = &site.ok("GET /v3/clusters", "")["data"][0]["cluster_id"];
    let produce = |topic: &str| {
        format!(
            "POST /v3/clusters/{}/topics/{topic}/records",
            cluster.as_str().unwrap()
        )
    };
    let record = r#"{"headers":[{"name":"h","value":"dg=="}],"value":{"type":"STRING","data":"}\""},"timestamp":"2020-01-02T03:04:05Z"}"#;
    assert_eq!(
        site.ok(&produce("v3"), record)["timestamp"],
        "2020-01-02T03:04:05Z"
    );
    assert_ne!(
        site.ok(&produce("stamped"), record)["timestamp"],
        "2020-01-02T03:04:05Z"
    );
    let read = &site.ok("GET /topics/v3/partitions/0/records?headers=true", "")[0];
    assert_eq!(
        [&read["value"], &read["headers"], &read["timestamp"]],
        [
            &json!("fSI="),
            &json!([{"name": "h", "value": "dg=="}]),
            &json!(1_577_934_245_000_i64)
        ]
    );
    let report = site.ok(&produce("avro"), r#"{"value":{"data":{"long":1}}}"#);
    assert_eq!(
        (&report["value"]["type"], &report["value"]["schema_version"]),
        (&json!("AVRO"), &json!(1))
    );

    let chunk = |text: &str| format!("{:x}\r\n{text}\r\n", text.len());
    let (start, end) = record.split_at(20);
    let mut stream = Reply::of(
        site.with("Transfer-Encoding: chunked")
            .send(&produce("v3"), &chunk(&format!("{record}{start}"))),
    );
    let next = |stream: &mut Reply| stream.until("\r\n").map(|it| it.parse::<Value>().unwrap());
    assert_eq!(next(&mut stream).unwrap()["offset"], 1);
    write!(
        stream.socket.get_mut(),
        "{}0\r\n\r\n",
        chunk(&format!(r#"{end} {{"partition_id":9}}{record} {{"#))
    )
    .unwrap();
    let reports = Value::from_iter(std::iter::from_fn(|| next(&mut stream)));
    assert_eq!(
        (each(&reports, "error_code"), each(&reports, "offset")),
        (json!([200, 40402, 200, 400]), json!([2, null, 3, null]))
    );

    let batch = site.ok(
        &format!("{}:batch", produce("v3")),
        r#"{"entries":[{"id":"a"},{"id":"b","partition_id":9}]}"#,
    );
    assert_eq!(
        [
            each(&batch["successes"], "id"),
            each(&batch["failures"], "id")
        ],
        [json!(["a"]), json!(["b"])]
    );
    site.fails(404, "POST /v3/clusters/other/topics/v3/records", record);
}

fn check_refusals(site: &Site) {
    let (json, produce, one) = (
        site.format("json"),
        "POST /topics/exact",
        r#"{"records":[{"value":1}]}"#,
    );
    json.with("Content-Length: 5001").fails(413, produce, "");
    json.with("Transfer-Encoding: chunked").fails(
        413,
        produce,
        &format!("1389\r\n{}", " ".repeat(5001)),
    );
    json.fails(422, produce, r#"{"records":[{"valeu":1}]}"#);
    json.fails(
        422,
        produce,
        r#"{"value_schema":"\"int\"","records":[{"value":1}]}"#,
    );
    json.fails(
        40402,
        produce,
        r#"{"records":[{"value":1},{"partition":1}]}"#,
    );
    site.format("binary").fails(400, produce, one);
    site.fails(415, produce, one);
    json.with("Origin: https://other.example")
        .fails(40301, produce, one);
    json.with("Host: rebound.example")
        .fails(40301, produce, one);
    assert_eq!(
        site.ok("GET /topics/exact/partitions/0/offsets", "")["end_offset"],
        2
    );
    let preflight = site
        .with("Origin: https://app.example")
        .open("OPTIONS /topics/exact", "");
    assert_eq!(
        preflight.header("access-control-allow-origin"),
        Some("https://app.example")
    );
}
