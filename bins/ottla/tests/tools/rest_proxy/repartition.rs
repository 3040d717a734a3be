//! Producers and event streams of the proxy while their topic is repartitioned.

use std::collections::BTreeSet;

use ottla_client::{Acks, ClientConfig, ProduceRecord, Producer, ProducerConfig};
use ottla_test_wait as wait;
use serde_json::{Value, json};

use super::{http::Reply, start};
use crate::server::tool::{self, Ran, finish};

/// The name, the id and the data of the next event that is neither a heartbeat nor only a position.
fn next_event(events: &mut Reply) -> (String, String, Value) {
    let mut all = std::iter::from_fn(|| events.until("\n\n"));
    let event = all
        .find(|it| it.contains("data: ") && !it.contains("event: position"))
        .unwrap();
    let field = |name| {
        event
            .lines()
            .find_map(|it| it.strip_prefix(name))
            .unwrap_or_default()
            .to_owned()
    };
    (
        field("event: "),
        field("id: "),
        field("data: ").parse().unwrap(),
    )
}

#[test]
fn a_repartition_is_a_pause() {
    let (server, site) = start(&["offsets.topic.num.partitions=1"]);
    let run = |line: &str| -> Ran {
        tool::run(
            server.address(),
            &format!("{line} --bootstrap-server {{B}}"),
        )
    };
    let hook = |number: usize| format!("POST /topics/hooks/webhook?key=k{number}");
    run("topics create hooks").ok();
    site.ok(&hook(0), "0");
    let follow = "GET /topics/hooks/events?format=json&from=earliest";
    let mut connected = site.open(follow, "");
    let (_, old_id, _) = next_event(&mut connected);
    site.ok("GET /topics/hooks/partitions/0/records", "");
    run("topics repartition hooks --partitions 5 --partitioner consistent --execute").ok();

    let set_state = |state: &str| {
        run(&format!(
            "configs --alter --topic hooks --add-config ottla.repartition={state}"
        ))
        .ok()
    };
    let topics = run("topics --describe").ok();
    let copy = topics.lines().find(|it| it.contains("copy_")).unwrap();
    let mut words = copy.split_whitespace().skip_while(|it| *it != "TopicId:");
    set_state(&format!("sealed:{}", words.nth(1).unwrap()));
    wait::until("the topic is sealed", || {
        site.open(&hook(0), "0").status == 503
    });
    let refused = site
        .format("json")
        .ok("POST /topics/hooks", r#"{"records":[{"value":0}]}"#);
    assert_eq!(refused["offsets"][0]["error_code"], 50003);
    set_state("copying");
    wait::until("the topic is open", || {
        site.open(&hook(0), "0").status == 200
    });

    // Neither the finished read nor the open stream blocks the swap.
    wait::until("the swap is allowed", || {
        run("topics repartition hooks --finish --execute").code == Some(0)
    });
    for number in 1..20 {
        wait::until("the record is written", || {
            let status = site.open(&hook(number), &number.to_string()).status;
            assert!(matches!(status, 200 | 503), "{status}");
            status == 200
        });
    }
    let mut produce = tool::command(
        server.address(),
        "produce hooks --key-separator : --bootstrap-server {B}",
    );
    finish(
        &mut produce,
        &String::from_iter((20..40).map(|it| format!("k{it}:{it}\n"))),
    )
    .ok();
    let misplaced = (0..5).map(|partition| json!({"key": "k", "value": 0, "partition": partition}));
    let results = site.format("json").ok(
        "POST /topics/hooks",
        &json!({"records": Vec::from_iter(misplaced)}).to_string(),
    );
    assert_eq!(results.to_string().matches("50002").count(), 4, "{results}");

    let resumed = site
        .with(&format!("Last-Event-ID: {old_id}"))
        .open(follow, "");
    for mut events in [connected, resumed] {
        let mut values = BTreeSet::from([0]);
        let mut notices = 0;
        while values.len() < 40 {
            match next_event(&mut events) {
                (name, ..) if name == "repartition" => notices += 1,
                (name, _, data) => {
                    _ = values.insert(
                        data["value"]
                            .as_u64()
                            .unwrap_or_else(|| panic!("{name} {data}")),
                    )
                }
            }
        }
        assert_eq!(notices, 1);
    }
}

#[test]
fn a_stream_from_the_end_misses_no_record_whose_timestamp_lags_behind_the_clock() {
    let (server, site) = start(&["offsets.topic.num.partitions=1"]);
    let command = |line: &str| {
        tool::command(
            server.address(),
            &format!("{line} --bootstrap-server {{B}}"),
        )
    };
    let run = |line: &str, input: &str| finish(&mut command(line), input).ok();
    run("topics create t", "");
    run("produce t --key-separator : --timestamp 10m", "a:0\n");
    let follow = "GET /topics/t/events?format=json";
    let first = site.open(follow, "").until("\n\n").unwrap();
    let id = first
        .lines()
        .find_map(|it| it.strip_prefix("id: "))
        .unwrap();
    run("produce t --key-separator : --timestamp 5m", "a:1\n");
    run(
        "topics repartition t --partitions 2 --partitioner murmur2 --execute",
        "",
    );
    run("topics repartition t --finish --execute", "");
    run("produce t --key-separator :", "a:2\n");
    let mut events = site.with(&format!("Last-Event-ID: {id}")).open(follow, "");
    let values = std::iter::repeat_with(|| next_event(&mut events))
        .filter_map(|(.., data)| data["value"].as_u64());
    assert_eq!(Vec::from_iter(values.take_while(|it| *it != 2)), [0, 1]);
}

#[test]
fn a_producer_without_acknowledgements_blocks_the_swap() {
    let (server, _) = start(&["offsets.topic.num.partitions=1"]);
    let run = |line: &str| {
        tool::run(
            server.address(),
            &format!("{line} --bootstrap-server {{B}}"),
        )
    };
    run("topics create logs").ok();
    run("topics repartition logs --partitions 2 --partitioner murmur2 --execute").ok();
    wait::block_on(async {
        let config = ProducerConfig {
            acks: Acks::None,
            ..ProducerConfig::default()
        };
        let producer = Producer::new(ClientConfig::new(server.address()).unwrap(), config);
        let record = ProduceRecord {
            topic: "logs",
            ..ProduceRecord::default()
        };
        producer.send(&record).await.unwrap().wait().await.unwrap();
        run("consume logs --from-beginning --max-messages 1").ok();
        let refused = run("topics repartition logs --finish --execute --allow-readers");
        assert!(
            refused.code == Some(1) && refused.err.contains("with acks=0"),
            "{refused:?}"
        );
    });
}
