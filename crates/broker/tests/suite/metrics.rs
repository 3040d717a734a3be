//! The metrics of running nodes, compared with known workloads.

pub(crate) mod samples;

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
    time::Duration,
};

use ottla_broker::{Broker, Builder, EmbeddedCluster, Topic};
use ottla_metrics::catalog;
use ottla_protocol::{
    Request, encode_request,
    messages::{
        AlterClientQuotasRequest, ApiVersionsRequest, RequestHeader,
        alter_client_quotas_request::{EntityData, EntryData, OpData},
    },
};
use ottla_testkit::{batch, fetch_request, produce_request};
use ottla_types::WallMs;

use self::samples::Samples;

const HOSTILE: &str = "a\"} 1\nforged{x=\"\\ é";

struct Client(TcpStream);

impl Client {
    fn of(cluster: &EmbeddedCluster, node: i32) -> Self {
        let stream = TcpStream::connect(cluster.address(node).unwrap()).unwrap();
        stream
            .set_read_timeout(Some(Duration::from_secs(60)))
            .unwrap();
        Self(stream)
    }

    /// Sends `count` copies of a request with one write.
    fn send(&mut self, count: usize, version: i16, request: &impl Request) {
        let header = RequestHeader {
            client_id: Some(HOSTILE.into()),
            ..RequestHeader::default()
        };
        let frame = encode_request(version, &header, request).unwrap();
        self.0
            .write_all(&frame.to_vec().unwrap().repeat(count))
            .unwrap();
    }

    fn call(&mut self, count: usize, version: i16, request: &impl Request) {
        self.send(count, version, request);
        for _ in 0..count {
            let mut length = [0; 4];
            self.0.read_exact(&mut length).unwrap();
            let mut frame = vec![0; u32::from_be_bytes(length).try_into().unwrap()];
            self.0.read_exact(&mut frame).unwrap();
        }
    }

    /// Sets quotas for all client ids, too high to throttle.
    fn set_quotas(&mut self) {
        let keys = [
            "producer_byte_rate",
            "consumer_byte_rate",
            "request_percentage",
        ];
        let ops = keys.map(|key| OpData {
            key: key.into(),
            value: 1e9,
            ..OpData::default()
        });
        let entity = EntityData {
            entity_type: "client-id".into(),
            entity_name: None,
            ..EntityData::default()
        };
        let request = AlterClientQuotasRequest {
            entries: vec![EntryData {
                entity: vec![entity],
                ops: ops.into(),
                ..EntryData::default()
            }],
            ..AlterClientQuotasRequest::default()
        };
        self.call(1, 1, &request);
    }
}

/// The records of these tests have old timestamps.
fn builder() -> Builder {
    Broker::builder().set("log.retention.ms", -1)
}

fn three_records() -> [(i32, Vec<u8>); 1] {
    [(0, batch(WallMs(1), &["a", "bb", "ccc"], None))]
}

#[test]
fn counters_equal_the_workload() {
    let topic = Topic::new("t", 2).set("max.message.bytes", 1000);
    let cluster = builder()
        .set("ottla.journal.bytes", 0)
        .topic_with(topic)
        .start()
        .unwrap();
    let (broker, mut client) = (cluster.node(1).unwrap(), Client::of(&cluster, 1));
    let (small, large) = (
        three_records(),
        [(1, batch(WallMs(1), &[&"x".repeat(2000)], None))],
    );
    client.send(5, 12, &produce_request(0, "t", &small));
    client.call(40, 12, &produce_request(1, "t", &small));
    client.call(5, 11, &produce_request(-1, "t", &small));
    client.call(2, 12, &produce_request(1, "t", &large));
    client.call(1, 12, &produce_request(1, "missing", &small));
    client.call(1, 12, &fetch_request("t", 0, 0));
    client.call(1, 12, &fetch_request("t", 0, 999));

    let requests = "kafka_network_requestmetrics_requests_total";
    let fetches = [("request", "FetchConsumer"), ("version", "12")];
    let samples = Samples::when(broker, |it| it.get(requests, &fetches) == Some(2.0));
    let bytes = 50.0 * small[0].1.len() as f64;
    for (name, expected) in [
        ("messagesin_total", 150.0),
        ("messagesinpersec", 150.0),
        ("bytesin_total", bytes),
        ("bytesout_total", bytes),
        ("bytesrejected_total", 2.0 * large[0].1.len() as f64),
        ("totalproducerequests_total", 52.0),
        ("totalfetchrequests_total", 2.0),
    ] {
        let name = format!("kafka_server_brokertopicmetrics_{name}");
        assert_eq!(
            samples.get(&name, &[("topic", "t")]),
            Some(expected),
            "{name}"
        );
        assert_eq!(samples.get(&name, &[]), Some(expected), "{name}");
    }
    assert_eq!(
        samples.sum("kafka_server_brokertopicmetrics_failedproducerequests_total"),
        0.0
    );
    for (request, error, expected) in [
        ("Produce", "NONE", 45.0),
        ("Produce", "MESSAGE_TOO_LARGE", 2.0),
        ("Produce", "UNKNOWN_TOPIC_OR_PARTITION", 1.0),
        ("Fetch", "OFFSET_OUT_OF_RANGE", 1.0),
    ] {
        let labels = [("request", request), ("error", error)];
        assert_eq!(
            samples.get("kafka_network_requestmetrics_errors_total", &labels),
            Some(expected),
            "{error}"
        );
    }
    let produces =
        |it: &Samples, version| it.get(requests, &[("request", "Produce"), ("version", version)]);
    let samples = Samples::when(broker, |it| produces(it, "12") == Some(48.0));
    assert_eq!(produces(&samples, "11"), Some(5.0));
    let median = [("request", "Produce"), ("quantile", "0.50")];
    assert!(samples.get("kafka_network_requestmetrics_totaltimems", &median) > Some(0.0));
    let partition = [("topic", "t"), ("partition", "0")];
    assert_eq!(
        samples.get("kafka_log_log_logendoffset", &partition),
        Some(150.0)
    );
    assert_eq!(samples.get("kafka_log_log_size", &partition), Some(bytes));
    let syncs = [("operation", "sync"), ("file", "segment")];
    assert!(samples.get("ottla_disk_operation_duration_seconds_count", &syncs) >= Some(1.0));
    cluster.stop().unwrap();
}

#[test]
fn clients_names_stay_label_values_and_leave_with_them() {
    let cluster = builder()
        .set("quota.window.num", 1000)
        .topic("t", 1)
        .start()
        .unwrap();
    let (broker, mut client) = (cluster.node(1).unwrap(), Client::of(&cluster, 1));
    let greeting = ApiVersionsRequest {
        client_software_name: HOSTILE.into(),
        client_software_version: "1.0".into(),
        ..ApiVersionsRequest::default()
    };
    client.call(1, 3, &greeting);
    client.set_quotas();
    client.call(1, 12, &produce_request(1, "t", &three_records()));
    let mut waiting = fetch_request("t", 0, 3);
    waiting.max_wait_ms = 600_000;
    client.send(2, 12, &waiting);

    let purgatory = "kafka_server_delayedoperationpurgatory_purgatorysize";
    let parked = |it: &Samples| it.get(purgatory, &[("delayedOperation", "Fetch")]);
    let queued = |it: &Samples| it.sum("kafka_network_requestchannel_requestqueuesize");
    let samples = Samples::when(broker, |it| parked(it) == Some(1.0) && queued(it) == 1.0);
    assert!(samples.get("kafka_server_produce_byte_rate", &[("client_id", HOSTILE)]) > Some(0.0));
    let software = [
        ("listener", "PLAINTEXT"),
        ("network_processor", "0"),
        ("client_software_name", HOSTILE),
        ("client_software_version", "1.0"),
    ];
    let connections =
        |it: &Samples| it.get("kafka_server_socketservermetrics_connections", &software);
    assert_eq!(connections(&samples), Some(1.0));

    Client::of(&cluster, 1).call(1, 12, &produce_request(1, "t", &three_records()));
    drop(client);
    // The three gauges fall one after another while the connection closes.
    Samples::when(broker, |it| {
        connections(it).is_none() && queued(it) == 0.0 && parked(it) == Some(0.0)
    });
    cluster.stop().unwrap();
}

#[test]
fn the_journal_reports_its_commits() {
    let cluster = builder()
        .set("ottla.journal.bytes", 1 << 20)
        .topic("t", 1)
        .start()
        .unwrap();
    let (broker, mut client) = (cluster.node(1).unwrap(), Client::of(&cluster, 1));
    let batches = three_records();
    let request = produce_request(-1, "t", &batches);
    client.call(1, 12, &request);
    Samples::when(broker, |it| it.sum("ottla_journal_ready") == 1.0);
    for _ in 0..3 {
        client.call(1, 12, &request);
    }
    let samples = Samples::when(broker, |it| {
        it.sum("ottla_journal_commit_partitions_total") >= 3.0
    });
    assert!(samples.sum("ottla_journal_commit_duration_seconds_count") >= 3.0);
    assert_eq!(
        samples.sum("ottla_journal_written_bytes_total"),
        3.0 * 4096.0
    );
    assert_eq!(samples.sum("ottla_journal_used_bytes"), 3.0 * 4096.0);
    let writes = [
        ("operation", "write_durably"),
        ("file", "journal"),
        ("le", "+Inf"),
    ];
    assert!(samples.get("ottla_disk_operation_duration_seconds_bucket", &writes) >= Some(3.0));
    cluster.stop().unwrap();
}

#[test]
fn a_cluster_serves_every_name_and_shows_a_stopped_node() {
    // With `__consumer_offsets`, there are two topics of three partitions.
    let builder = builder().nodes(3).set("quota.window.num", 1000);
    let mut cluster = builder.topic("t", 3).start().unwrap();
    let batches = three_records();
    let sum = |cluster: &EmbeddedCluster, name: &str| -> f64 {
        let nodes = (1..=3).filter_map(|id| cluster.node(id));
        nodes
            .map(|it| Samples::of(it).get(name, &[]).unwrap_or(0.0))
            .sum()
    };
    let wait_for = |cluster: &EmbeddedCluster, name: &str, expected: f64| {
        println!("waiting for {name} to be {expected}");
        Samples::when(cluster.node(1).unwrap(), |_| sum(cluster, name) == expected);
    };
    let mut clients = [1, 2, 3].map(|id| Client::of(&cluster, id));
    for client in &mut clients {
        client.set_quotas();
        // Only the leader accepts it.
        client.call(1, 12, &produce_request(-1, "t", &batches));
    }
    let bytes = batches[0].1.len() as f64;
    wait_for(
        &cluster,
        "kafka_server_brokertopicmetrics_replicationbytesin_total",
        2.0 * bytes,
    );
    assert!(
        sum(
            &cluster,
            "kafka_server_brokertopicmetrics_replicationbytesout_total"
        ) >= 2.0 * bytes
    );
    for (name, expected) in [
        ("server_brokertopicmetrics_messagesin_total", 3.0),
        ("server_brokertopicmetrics_bytesout_total", 0.0),
        ("server_replicamanager_partitioncount", 18.0),
        ("server_replicamanager_leadercount", 6.0),
        ("server_replicamanager_underreplicatedpartitions", 0.0),
        ("server_kafkaserver_brokerstate", 9.0),
        ("controller_kafkacontroller_activecontrollercount", 1.0),
        ("controller_kafkacontroller_activebrokercount", 3.0),
        ("controller_kafkacontroller_globaltopiccount", 2.0),
        ("controller_kafkacontroller_globalpartitioncount", 6.0),
    ] {
        wait_for(&cluster, &format!("kafka_{name}"), expected);
    }

    // Dead letters have series only for the groups that use them. The tests of tiered storage check its series.
    let others = [
        &catalog::process::SECTION,
        &catalog::cluster::SECTION,
        &catalog::dead_letters::SECTION,
        &catalog::tiering::SECTION,
    ];
    let sections = catalog::SECTIONS
        .iter()
        .filter(|it| others.iter().all(|other| other.title != it.title));
    let names = sections.flat_map(|it| it.metrics).flat_map(|it| it.names);
    let names: Vec<&str> = names
        .map(|it| it.name)
        .filter(|it| !it.starts_with("ottla_"))
        .collect();
    Samples::when(cluster.node(1).unwrap(), |_| {
        let all = [1, 2, 3].map(|id| {
            Client::of(&cluster, id).call(1, 12, &produce_request(1, "t", &batches));
            Client::of(&cluster, id).call(1, 12, &fetch_request("t", 0, 0));
            Samples::of(cluster.node(id).unwrap())
        });
        names
            .iter()
            .all(|name| all.iter().any(|it| it.0.contains_key(*name)))
    });

    cluster.stop_node(3).unwrap();
    for (name, expected) in [
        ("server_replicamanager_underreplicatedpartitions", 6.0),
        ("server_replicamanager_leadercount", 6.0),
        ("controller_kafkacontroller_fencedbrokercount", 1.0),
        ("controller_kafkacontroller_offlinepartitionscount", 0.0),
        (
            "controller_kafkacontroller_preferredreplicaimbalancecount",
            2.0,
        ),
    ] {
        wait_for(&cluster, &format!("kafka_{name}"), expected);
    }
}

#[test]
fn strays_count_until_they_are_removed() {
    let builder = builder().set("log.segment.delete.delay.ms", 1000);
    let mut cluster = builder.start().unwrap();
    let samples = Samples::of(cluster.node(1).unwrap());
    let log_dir = &samples.0["ottla_journal_ready"].keys().next().unwrap()["log_dir"];
    let stray = std::path::Path::new(log_dir).join(format!("t-0.{}-stray", "a".repeat(32)));
    cluster.stop_node(1).unwrap();
    std::fs::create_dir(&stray).unwrap();
    std::fs::write(stray.join("file"), [0; 123]).unwrap();
    cluster.start_node(1).unwrap();
    let strays = |it: &Samples| {
        ["count", "totalsize"]
            .map(|end| it.sum(&format!("kafka_server_replicamanager_straypartitions{end}")))
    };
    Samples::when(cluster.node(1).unwrap(), |it| strays(it) == [1.0, 123.0]);
    std::fs::remove_dir_all(stray).unwrap();
    Samples::when(cluster.node(1).unwrap(), |it| strays(it) == [0.0; 2]);
}
