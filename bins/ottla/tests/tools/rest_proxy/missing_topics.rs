//! Requests for a topic that does not exist: a valid one creates it, and a refused one does not. Neither does it register a schema.

use serde_json::{Value, json};

use super::{
    http::{Site, each},
    start,
};

const STRING: &str = r#""string""#;

#[test]
fn only_a_request_that_writes_a_record_creates_its_topic() {
    let (_server, site) = start(&[
        "num.partitions=3",
        "message.max.bytes=1000",
        "log.cleanup.policy=compact",
    ]);
    let cluster = &site.ok("GET /v3/clusters", "")["data"][0]["cluster_id"];
    let path = |topic: &str| {
        format!(
            "POST /v3/clusters/{}/topics/{topic}/records",
            cluster.as_str().unwrap()
        )
    };
    let key = json!({"type": "STRING", "data": "k"});
    // The subject of the missing topic gets a schema through another topic.
    let value = json!({"type": "AVRO", "subject": "odrers-value", "schema": STRING, "data": "a"});
    site.ok(
        &path("orders"),
        &json!({"key": key, "value": value}).to_string(),
    );

    refuse_version_2(&site);
    refuse_version_3(&site, &path("odrers"), &key);

    let record = r#"{"records":[{"value":1,"partition":1},{"key":1,"partition":2}]}"#;
    let written = site.format("json").ok("POST /topics/v2", record);
    assert_eq!(written["offsets"][1]["partition"], 2);
    let batch = json!({"entries": [{"id": "a", "partition_id": 3}, {"id": "b", "key": key}]});
    let written = site.ok(&format!("{}:batch", path("batch")), &batch.to_string());
    assert_eq!(each(&written["successes"], "id"), json!(["b"]));
    let stream = format!(r#"{{"partition_id":3}} {}"#, json!({"key": key}));
    assert_eq!(codes(&site, &path("stream"), &stream), json!([40401, 200]));

    // Topics are created in the order of the requests, so one from a refused request would be listed by now.
    let topics = site.ok("GET /topics", "");
    let topics = topics.as_array().unwrap().iter().filter_map(Value::as_str);
    let topics = Vec::from_iter(topics.filter(|it| !it.starts_with('_')));
    assert_eq!(topics, ["batch", "orders", "stream", "v2"]);
}

#[test]
fn only_a_request_that_writes_a_record_registers_its_schemas() {
    let (_server, site) = start(&["message.max.bytes=1000", "log.cleanup.policy=compact"]);
    let cluster = &site.ok("GET /v3/clusters", "")["data"][0]["cluster_id"];
    let v3 = format!(
        "POST /v3/clusters/{}/topics/t/records",
        cluster.as_str().unwrap()
    );
    site.format("json")
        .ok("POST /topics/t", r#"{"records":[{"key":1}]}"#);
    let avro = |data: &Value| json!({"type": "AVRO", "schema": STRING, "data": data});
    let (text, large) = (json!("a"), json!("x".repeat(1000)));
    for (code, key, value, partition) in [
        (42203, &text, &json!(1), 0),
        (40402, &text, &text, 1),
        (413, &text, &large, 0),
        (422, &Value::Null, &text, 0),
    ] {
        let records = json!([{"key": key, "value": value, "partition": partition}]);
        let body = json!({"key_schema": STRING, "value_schema": STRING, "records": records});
        site.format("avro")
            .fails(code, "POST /topics/t", &body.to_string());
        let record = json!({"key": avro(key), "value": avro(value), "partition_id": partition});
        site.fails(code, &v3, &record.to_string());
    }
    // These schemas are incompatible with that of the refused requests.
    let number = json!({"type": "AVRO", "schema": r#""int""#, "data": 1});
    let written = site.ok(&v3, &json!({"key": number, "value": number}).to_string());
    assert_eq!(
        [
            &written["key"]["schema_version"],
            &written["value"]["schema_version"]
        ],
        [1, 1]
    );
}

fn refuse_version_2(site: &Site) {
    let keyed = |value: Value| json!([{"key": "k", "value": value}]);
    let avro = |schema: &str, value: Value| json!({"key_schema": STRING, "value_schema": schema, "records": keyed(value)});
    for (code, format, body) in [
        (
            40401,
            "json",
            json!({"records": [{"key": 1}, {"key": 1, "partition": 3}]}),
        ),
        (
            40401,
            "json",
            json!({"records": [{"key": 1, "partition": -1}]}),
        ),
        (
            413,
            "json",
            json!({"records": keyed("x".repeat(1000).into())}),
        ),
        (422, "json", json!({"records": [{"value": "no key"}]})),
        (400, "binary", json!({"records": keyed(1.into())})),
        (42203, "avro", avro(STRING, 1.into())),
        (42205, "avro", avro("{", 1.into())),
        (40801, "avro", avro(r#""int""#, 1.into())),
        (
            42205,
            "avro",
            json!({"key_schema_id": 99, "records": [{"key": 1}]}),
        ),
    ] {
        site.format(format)
            .fails(code, "POST /topics/odrers", &body.to_string());
    }
    site.format("json").fails(
        40401,
        "POST /topics/odrers/partitions/3",
        r#"{"records":[{"key":1}]}"#,
    );
}

fn refuse_version_3(site: &Site, path: &str, key: &Value) {
    let with_value = |value: Value| json!({"key": key, "value": value});
    for (code, mut record) in [
        (40401, json!({"key": key, "partition_id": 3})),
        (
            422,
            json!({"key": key, "timestamp": "2999-01-01T00:00:00Z"}),
        ),
        (422, json!({"value": key})),
        (
            413,
            with_value(json!({"type": "STRING", "data": "x".repeat(1000)})),
        ),
        (400, with_value(json!({"type": "BINARY", "data": "!"}))),
        (400, with_value(json!({"type": "JSON", "schema_id": 1}))),
        (
            400,
            json!({"key": key, "headers": [{"name": "h", "value": "!"}]}),
        ),
        (42203, with_value(json!({"data": 1}))),
        (
            42203,
            json!({"key": {"type": "AVRO", "schema": STRING, "data": 1}}),
        ),
        (
            40801,
            with_value(json!({"type": "AVRO", "schema": r#""int""#, "data": 1})),
        ),
        // No refused request has registered its key schema.
        (42205, json!({"key": {"data": "k"}})),
    ] {
        site.fails(code, path, &record.to_string());
        assert_eq!(
            codes(site, path, &format!("{record}{record}")),
            json!([code, code])
        );
        record["id"] = "a".into();
        let batch = site.ok(
            &format!("{path}:batch"),
            &json!({"entries": [record]}).to_string(),
        );
        assert_eq!(each(&batch["failures"], "error_code"), json!([code]));
    }
}

/// The codes in the reports of a stream of records.
fn codes(site: &Site, path: &str, body: &str) -> Value {
    let mut reply = site.open(path, body);
    let reports = std::iter::from_fn(|| reply.until("\r\n")).map(|it| it.parse::<Value>().unwrap());
    each(&reports.collect(), "error_code")
}
