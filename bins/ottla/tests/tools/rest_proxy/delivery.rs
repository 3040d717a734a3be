//! The parameters for waiting topics.

use super::start;
use crate::server::tool::run;

#[test]
fn each_path_sets_the_time_and_refuses_it_for_an_ordinary_topic() {
    let (server, site) = start(&[]);
    let tool = |line: &str| {
        run(
            server.address(),
            &format!("{line} --bootstrap-server {{B}}"),
        )
        .ok()
    };
    tool("topics create jobs");
    tool("topics create later --deliver-to jobs");
    let cluster = site.ok("GET /v3/clusters", "")["data"][0]["cluster_id"].take();
    let v3 = format!(
        "POST /v3/clusters/{}/topics/later/records",
        cluster.as_str().unwrap()
    );
    let (v2, json) = (
        site.format("json"),
        site.with("Content-Type: application/json"),
    );
    v2.ok(
        "POST /topics/later?deliver_in=1d&deliver_id=x",
        r#"{"records":[{"value":0}]}"#,
    );
    v2.ok(
        "POST /topics/later?deliver_id=x",
        r#"{"records":[{"value":null}]}"#,
    );
    v2.ok(
        "POST /topics/later?deliver_at=2020-01-01T01:00:00+01:00",
        r#"{"records":[{"value":1}]}"#,
    );
    json.ok(
        &format!("{v3}?deliver_in=0s"),
        r#"{"value":{"type":"JSON","data":2}}"#,
    );
    site.ok("POST /topics/later/webhook?deliver_in=1ms", "3");
    for path in [
        "later/webhook",
        "later/webhook?deliver_in=30",
        "later/webhook?deliver_in=99d",
        "jobs/webhook?deliver_in=1s",
        "new/webhook?deliver_in=1s",
    ] {
        site.fails(422, &format!("POST /topics/{path}"), "4");
    }
    assert_eq!(
        tool("consume jobs --from-beginning --max-messages 3"),
        "1\n2\n3\n"
    );
    ottla_test_wait::until("no record waits", || {
        tool("topics describe later").contains("Waiting: 0")
    });
}
