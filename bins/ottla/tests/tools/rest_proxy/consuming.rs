//! Reading by offset, by events and with instances, also when responses are lost.

use std::io::Read as _;

use ottla_client::{ClientConfig, ProduceRecord, Producer, ProducerConfig, TransactionConfig};
use ottla_test_wait as wait;
use ottla_types::text::utc;
use serde_json::{Value, json};

use super::{
    http::{Reply, Site, each},
    start,
};
use crate::server::{Server, tool::run};

/// Produces the JSON values 0 to 2, then something that is not JSON, then 4.
fn fill(site: &Site, topic: &str) {
    let values = ["MA==", "MQ==", "Mg==", "eA==", "NA=="].map(|it| json!({"value": it}));
    site.format("binary").ok(
        &format!("POST /topics/{topic}"),
        &json!({"records": values}).to_string(),
    );
}

/// The offsets in the next response of an instance. It waits for a record.
fn read(site: &Site, instance: &str, parameters: &str) -> Value {
    each(
        &site.ok(
            &format!("GET {instance}/records?timeout=60000{parameters}"),
            "",
        ),
        "offset",
    )
}

fn create(site: &Site, group: &str, name: &str, settings: &str) -> String {
    let body = format!(r#"{{"name":"{name}","auto.offset.reset":"earliest"{settings}}}"#);
    site.ok(&format!("POST /consumers/{group}"), &body);
    format!("/consumers/{group}/instances/{name}")
}

fn committed(site: &Site, instance: &str) -> Value {
    let found = site.ok(
        &format!("GET {instance}/offsets"),
        r#"{"partitions":[{"topic":"t","partition":0}]}"#,
    );
    found["offsets"][0]["offset"].clone()
}

#[test]
fn no_reader_skips_a_record() {
    let (server, site) = start(&[]);
    fill(&site, "t");
    check_ranges(&site);
    check_events(&site);
    check_undecodable_record(&site);
    check_lost_response(&site, "explicit", r#","auto.commit.enable":"false""#);
    check_lost_response(&site.with("Connection: close"), "automatic", "");
    check_explicit_commits(&site.with("X-Forwarded-For: 192.0.2.1"));
    check_rebalance(&site);
    check_latest(&site);
    check_recreated_topic(&server, &site);
}

#[test]
fn aborted_records_are_returned_only_on_request() {
    let (server, site) = start(&[
        "transaction.state.log.replication.factor=1",
        "transaction.state.log.min.isr=1",
    ]);
    run(
        server.address(),
        "topics --bootstrap-server {B} --create --topic t",
    )
    .ok();
    wait::block_on(async {
        let (client, id) = (
            ClientConfig::new(server.address()).unwrap(),
            TransactionConfig::new("id"),
        );
        let producer = Producer::transactional(client, ProducerConfig::default(), id).unwrap();
        producer.init_transactions().await.unwrap();
        for commits in [false, true] {
            producer.begin_transaction().unwrap();
            let record = ProduceRecord {
                topic: "t",
                ..ProduceRecord::default()
            };
            producer.send(&record).await.unwrap().wait().await.unwrap();
            match commits {
                true => producer.commit_transaction().await.unwrap(),
                false => producer.abort_transaction().await.unwrap(),
            }
        }
    });
    for (group, parameter, setting, first) in [
        ("default", "", "", 2),
        (
            "all",
            "&isolation_level=read_uncommitted",
            r#","isolation.level":"read_uncommitted""#,
            0,
        ),
    ] {
        let range = format!("GET /topics/t/partitions/0/records?offset=0&timeout=60000{parameter}");
        let records = wait::retry(|| {
            site.ok(&range, "")
                .get(0)
                .cloned()
                .ok_or_else(|| "no record".to_owned())
        });
        assert_eq!(records["offset"], first);
        let mut events = site.open(
            &format!("GET /topics/t/events?from=earliest{parameter}"),
            "",
        );
        let event = std::iter::from_fn(|| events.until("\n\n")).find(|it| it.starts_with("data: "));
        assert!(event.unwrap().contains(&format!(r#""offset":{first}"#)));
        let instance = create(&site, group, "a", setting);
        site.ok(
            &format!("POST {instance}/subscription"),
            r#"{"topics":["t"]}"#,
        );
        assert_eq!(read(&site, &instance, "")[0], first);
    }
}

fn check_ranges(site: &Site) {
    let range = |parameters: &str| {
        let reply = site.open(
            &format!("GET /topics/t/partitions/0/records?{parameters}"),
            "",
        );
        let next = reply.header("ottla-next-offset").unwrap().to_owned();
        format!("{} {next}", each(&reply.text().parse().unwrap(), "offset"))
    };
    assert_eq!(range("offset=1&count=2"), "[1,2] 3");
    assert_eq!(range("max_bytes=1"), "[0] 1");
    assert_eq!(range("format=json"), "[0,1,2] 3");
    assert_eq!(range("offset=5&timeout=0"), "[] 5");
    assert_eq!(
        site.fails(
            42203,
            "GET /topics/t/partitions/0/records?offset=3&format=json",
            ""
        )["offset"],
        3
    );
    let outside = site.fails(41601, "GET /topics/t/partitions/0/records?offset=6", "");
    assert!(
        outside
            .to_string()
            .contains("begins at offset 0, and ends at 5")
    );
    let reply = site.open("GET /topics/t/partitions/0/records", "");
    let id = reply.header("ottla-topic-id").unwrap();
    assert_eq!(range(&format!("count=1&topic_id={id}")), "[0] 1");
    site.fails(
        40903,
        "GET /topics/t/partitions/0/records?topic_id=other",
        "",
    );
    site.fails(400, "GET /topics/t/partitions/0/records?ofset=1", "");
}

fn check_events(site: &Site) {
    let field = |event: &str, name: &str| {
        event
            .lines()
            .find_map(|it| it.strip_prefix(name))
            .unwrap_or_default()
            .to_owned()
    };
    let next = |events: &mut Reply| {
        std::iter::from_fn(|| events.until("\n\n")).find(|it| !it.contains("event: position"))
    };
    let request = "GET /topics/t/events?format=json&from=earliest";
    let first = next(&mut site.open(request, "")).unwrap();
    let mut resumed = site
        .with(&format!("Last-Event-ID: {}", field(&first, "id: ")))
        .open(request, "");
    let rest = std::iter::from_fn(|| next(&mut resumed)).map(|it| {
        let data: Value = field(&it, "data: ").parse().unwrap();
        format!("{}{}", field(&it, "event: "), data["offset"])
    });
    assert_eq!(Vec::from_iter(rest), ["1", "2", "failure3"]);

    fill(site, "other");
    let start = site
        .open("GET /topics/other/events", "")
        .until("\n\n")
        .unwrap();
    // Firefox forgets the id of an event without data.
    assert_eq!(field(&start, "data: "), "{}");
    let resuming = site.with(&format!("Last-Event-ID: {}", field(&start, "id: ")));
    fill(site, "other");
    assert!(
        next(&mut resuming.open("GET /topics/other/events", ""))
            .unwrap()
            .contains(r#""offset":5"#)
    );
    resuming.fails(40903, request, "");

    let records = site.ok("GET /topics/other/partitions/0/records?offset=5", "");
    let time = records[0]["timestamp"].as_i64().unwrap();
    let first_since = |time| {
        let request = format!("GET /topics/other/events?from={}", utc(time));
        let event = next(&mut site.open(&request, "")).unwrap();
        field(&event, "data: ").parse::<Value>().unwrap()
    };
    assert_eq!(first_since(0)["offset"], 0);
    assert_eq!(first_since(time)["timestamp"], time);
    site.fails(400, "GET /topics/other/events?from=1799415631", "");
}

fn check_undecodable_record(site: &Site) {
    let instance = create(site, "json", "a", r#","format":"json""#);
    site.fails(40903, &format!("GET {instance}/records"), "");
    site.ok(
        &format!("POST {instance}/assignments"),
        r#"{"partitions":[{"topic":"t","partition":0}]}"#,
    );
    assert_eq!(read(site, &instance, ""), json!([0, 1, 2]));
    for _ in 0..2 {
        assert_eq!(
            site.fails(42203, &format!("GET {instance}/records"), "")["offset"],
            3
        );
    }
    site.ok(&format!("POST {instance}/offsets"), "");
    assert_eq!(committed(site, &instance), 3);
    site.ok(
        &format!("POST {instance}/positions"),
        r#"{"offsets":[{"topic":"t","partition":0,"offset":4}]}"#,
    );
    assert_eq!(read(site, &instance, ""), json!([4]));
}

fn check_lost_response(site: &Site, group: &str, settings: &str) {
    let instance = create(site, group, "a", settings);
    site.ok(
        &format!("POST {instance}/subscription"),
        r#"{"topics":["t"]}"#,
    );
    assert_eq!(read(site, &instance, "&max_bytes=2"), json!([0, 1]));
    // Closing a socket with unread bytes resets the connection. The proxy may learn of it after a quick next request, so this
    // repeats the loss until it does.
    wait::until("a lost response is repeated", || {
        site.ok(
            &format!("POST {instance}/positions"),
            r#"{"offsets":[{"topic":"t","partition":0,"offset":2}]}"#,
        );
        site.send(
            &format!("GET {instance}/records?timeout=60000&max_bytes=1"),
            "",
        )
        .read_exact(&mut [0])
        .unwrap();
        read(site, &instance, "&max_bytes=1") == json!([2])
    });
    site.ok(&format!("DELETE {instance}"), "");
    site.fails(40403, &format!("GET {instance}/records"), "");
    let expected = if settings.is_empty() {
        json!(3)
    } else {
        Value::Null
    };
    assert_eq!(committed(site, &create(site, group, "a", "")), expected);
}

fn check_rebalance(site: &Site) {
    let instances = [
        ("a", r#"{"topics":["t"]}"#),
        ("b", r#"{"topic_pattern":"o(?!ld)[\\w-.]{1,249}"}"#),
    ]
    .map(|(name, subscription)| {
        let instance = create(site, "shared", name, "");
        site.ok(&format!("POST {instance}/subscription"), subscription);
        instance
    });
    // The second member gets its partition although nobody reads from the first.
    assert_eq!(read(site, &instances[1], "&max_bytes=1"), json!([0]));
    assert_eq!(
        site.ok(&format!("GET {}/subscription", instances[1]), ""),
        json!({"topics": ["other"]})
    );
    site.fails(40902, "POST /consumers/shared", r#"{"name":"a"}"#);
    for (body, name) in [
        (r#"{"id":null,"name":"c"}"#, "c"),
        (r#"{"id":"d","name":"e","requestWaitMs":1}"#, "d"),
    ] {
        assert_eq!(site.ok("POST /consumers/shared", body)["instance_id"], name);
    }
    site.fails(42204, "POST /consumers/shared", r#"{"max.poll.records":1}"#);
}

/// An instance with explicit commits that has subscribed to `topic`.
fn subscriber(site: &Site, group: &str, name: &str, reset: &str, topic: &str) -> String {
    let settings = json!({"name": name, "auto.offset.reset": reset, "auto.commit.enable": false, "topic.metadata.refresh.interval.ms": 0});
    site.ok(&format!("POST /consumers/{group}"), &settings.to_string());
    let instance = format!("/consumers/{group}/instances/{name}");
    let subscription = json!({"topics": [topic]}).to_string();
    site.ok(&format!("POST {instance}/subscription"), &subscription);
    instance
}

fn offset_in(topic: &str, offset: i64) -> String {
    json!({"offsets": [{"topic": topic, "partition": 0, "offset": offset}]}).to_string()
}

/// A load balancer may read a response completely and then drop it, so the proxy cannot tell these reads from lost ones.
fn check_explicit_commits(site: &Site) {
    let instance = subscriber(site, "partial", "a", "earliest", "t");
    let commit = |body: &str| site.ok(&format!("POST {instance}/offsets"), body);
    for _ in 0..10 {
        assert_eq!(read(site, &instance, "&max_bytes=3"), json!([0, 1, 2]));
    }
    commit(&offset_in("t", 0));
    assert_eq!(read(site, &instance, "&max_bytes=3"), json!([1, 2, 3]));
    assert_eq!(read(site, &instance, "&max_bytes=1"), json!([1]));
    commit("");
    assert_eq!(committed(site, &instance), 2);
    assert_eq!(read(site, &instance, "&max_bytes=2"), json!([2, 3]));
    commit(&offset_in("t", 3));
    assert_eq!(read(site, &instance, ""), json!([4]));
}

#[test]
fn a_commit_counts_although_the_group_has_rebalanced_since_its_read() {
    let (_server, site) = start(&["num.partitions=2"]);
    let write = |partition| {
        site.format("json").ok(
            "POST /topics/t",
            &json!({"records": [{"partition": partition, "value": 1}]}).to_string(),
        )
    };
    let assigned = |instance: &str| {
        site.ok(&format!("GET {instance}/assignments"), "")["partitions"]
            .as_array()
            .unwrap()
            .len()
    };
    for partition in [0, 0, 1, 1] {
        write(partition);
    }
    let instances = ["a", "b"].map(|name| subscriber(&site, "g", name, "earliest", "t"));
    wait::until("each instance has a partition", || {
        instances.iter().all(|it| assigned(it) == 1)
    });
    // Both have looked up their positions before this commit of an earlier owner arrives.
    let offsets =
        [0, 1].map(|partition| json!({"topic": "t", "partition": partition, "offset": 1}));
    site.ok(
        &format!("POST {}/offsets", instances[0]),
        &json!({"offsets": offsets}).to_string(),
    );
    for partition in [0, 1] {
        write(partition);
    }
    for instance in &instances {
        // The instance has read nothing, so this must not undo the commit.
        site.ok(&format!("POST {instance}/offsets"), "");
        assert_eq!(read(&site, instance, ""), json!([2]));
    }
}

fn check_latest(site: &Site) {
    let early = subscriber(site, "early", "a", "latest", "late");
    fill(site, "late");
    assert_eq!(read(site, &early, "&max_bytes=1"), json!([0]));

    // A rebalance before the first commit keeps the start.
    let first = subscriber(site, "latest", "a", "latest", "late");
    fill(site, "late");
    assert_eq!(read(site, &first, "&max_bytes=1"), json!([5]));
    let second = subscriber(site, "latest", "b", "latest", "late");
    site.ok(&format!("DELETE {first}"), "");
    assert_eq!(read(site, &second, "&max_bytes=1"), json!([5]));
}

fn check_recreated_topic(server: &Server, site: &Site) {
    let instance = subscriber(site, "recreated", "a", "earliest", "other");
    assert_eq!(read(site, &instance, "&max_bytes=1"), json!([0]));
    let topics = "topics --bootstrap-server {B} --topic other";
    for action in ["--delete", "--create"] {
        run(server.address(), &format!("{topics} {action}")).ok();
    }
    wait::until("the commit is refused for the new topic", || {
        let reply = site.open(&format!("POST {instance}/offsets"), &offset_in("other", 0));
        assert_ne!(reply.status, 200);
        reply.status == 409
    });
}
