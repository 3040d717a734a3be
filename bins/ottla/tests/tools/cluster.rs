//! `metadata-quorum`, `features`, `transactions` and `metadata-shell`, and the admin client for controllers.

use std::{fs, path::Path, process::Stdio, time::Duration};

use ottla_client::{
    Admin, AlterConfig, AlterConfigKind, ClientConfig, ConfigResource, ErrorCode,
    admin::transactions::{AbortSpec, HangingSearch},
};
use ottla_protocol::Records;
use ottla_protocol::messages::{
    AddPartitionsToTxnRequest, ProduceRequest, ProduceResponse,
    add_partitions_to_txn_request::AddPartitionsToTxnTopic,
    produce_request::{PartitionProduceData, TopicProduceData},
};
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_types::{ProducerEpoch, ProducerId, WallMs};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::{runtime::Builder, time::timeout};

use crate::{
    health::verdict,
    server::{
        Server,
        process::Process,
        tool::{command, finish, run},
    },
};

/// Runs `future` to its end. A console needs the client's futures to be `Send`.
fn block_on<T>(future: impl Future<Output = T> + Send) -> T {
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async { timeout(Duration::from_mins(2), future).await.unwrap() })
}

/// Starts a node that is only a controller, in a dynamic quorum. Returns it with the path of its configuration.
fn start_controller(
    directory: &Path,
    id: usize,
    addresses: &[String],
    role: &str,
) -> (Process, String) {
    let config = format!("{}/{id}.properties", directory.display());
    let settings = [
        "process.roles=controller".to_owned(),
        format!("node.id={id}"),
        format!("listeners=CONTROLLER://{}", addresses[id]),
        "controller.listener.names=CONTROLLER".to_owned(),
        format!(
            "controller.quorum.bootstrap.servers={}",
            addresses.join(",")
        ),
        format!("log.dirs={}/{id}", directory.display()),
    ];
    fs::write(&config, settings.join("\n")).unwrap();
    run(
        "",
        &format!("storage format -t q1Sh-9_ISia_zwGINzRvyQ -c {config} {role}"),
    )
    .ok();
    let mut server = command(
        "",
        &format!("server-start {config} --override ottla.admin.listener="),
    );
    server.stdout(Stdio::null()).stderr(Stdio::null());
    (Process::spawn(&mut server), config)
}

#[test]
fn a_controller_replaces_the_leader_of_a_dynamic_quorum() {
    let directory = TempDir::new().unwrap();
    let addresses = [(); 2].map(|()| crate::server::free_address().to_string());
    let _first = start_controller(directory.path(), 0, &addresses, "--standalone");
    let (_second, config) =
        start_controller(directory.path(), 1, &addresses, "--no-initial-controllers");
    let quorum = |line: &str| {
        run(
            &addresses[0],
            &format!("metadata-quorum --bootstrap-controller {{B}} {line}"),
        )
    };
    let admin = || Admin::for_controllers(ClientConfig::new(&addresses[0]).unwrap());

    block_on(async {
        let admin = admin();
        loop {
            let quorum = admin.describe_quorum().await.unwrap();
            let nodes = admin.describe_cluster(false).await.unwrap().nodes;
            if nodes.len() == 2 && quorum.observers.iter().any(|it| quorum.lag(it) == 0) {
                break;
            }
        }
    });
    let add = format!("--command-config {config} add-controller");
    assert!(quorum(&add).ok().starts_with("Added controller 1 with"));
    let again = quorum(&add);
    assert!(again.err.contains("already"), "{again:?}");
    let status = quorum("describe --status --output json").json();
    assert_eq!(status["leaderId"], 0);
    let voters = status["currentVoters"].as_array().unwrap();
    let voter = |id| voters.iter().find(|it| it["id"] == json!(id)).unwrap();
    assert_eq!(
        voter(1)["endpoints"],
        json!([format!("CONTROLLER://{}", addresses[1])])
    );

    let directory_id = voter(0)["directoryId"].as_str().unwrap();
    quorum(&format!(
        "remove-controller -i 0 --controller-directory-id={directory_id}"
    ))
    .ok();

    // The bootstrap address is that of the former leader.
    block_on(async {
        let admin = admin();
        let defaults = ConfigResource {
            kind: 4,
            name: String::new(),
        };
        let change = AlterConfig {
            name: "log.retention.ms".into(),
            kind: AlterConfigKind::Set,
            value: Some("86400000".into()),
        };
        admin.alter_configs(&defaults, &[change]).await.unwrap();
        let quorum = admin.describe_quorum().await.unwrap();
        assert_eq!((quorum.leader.id, quorum.voters.len()), (1, 1));
        let described = admin.describe_configs(&[defaults]).await.unwrap();
        assert!(
            described[0]
                .1
                .iter()
                .any(|it| it.name == "log.retention.ms")
        );
        let features = admin.describe_features(Some(0)).await.unwrap();
        assert_eq!(features.levels["kraft.version"].finalized, 1);
        let refused = admin.list_topics().await.unwrap_err();
        assert_eq!(refused.code(), Some(ErrorCode::UNSUPPORTED_ENDPOINT_TYPE));
    });
}

/// Opens a transaction in both partitions of `orders`, but tells the coordinator only of partition 0.
async fn open_transaction(admin: &Admin) -> i64 {
    admin.force_terminate_transaction("billing").await.unwrap();
    let state = admin.describe_transaction("billing").await.unwrap();
    let node = admin.cluster().node(state.coordinator).await.unwrap();
    let add = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: "billing".into(),
        v3_and_below_producer_id: state.producer_id,
        v3_and_below_producer_epoch: state.producer_epoch,
        v3_and_below_topics: vec![AddPartitionsToTxnTopic {
            name: "orders".into(),
            partitions: vec![0],
            ..AddPartitionsToTxnTopic::default()
        }],
        ..AddPartitionsToTxnRequest::default()
    };
    node.call_at(3, &add).await.unwrap();
    let (id, epoch) = (
        ProducerId(state.producer_id),
        ProducerEpoch(state.producer_epoch),
    );
    let mut batch = BatchBuilder::new().producer(id, epoch, 0).transactional();
    let an_hour_ago = WallMs(admin.describe_quorum().await.unwrap().received_at_ms - 3_600_000);
    batch.append(&RecordDraft::new(an_hour_ago, None, Some(b"open")));
    let batch = batch.build().unwrap();
    let partitions = [0, 1].map(|index| PartitionProduceData {
        index,
        records: Some(Records::View(&batch)),
        ..PartitionProduceData::default()
    });
    let produce = ProduceRequest {
        transactional_id: Some("billing".into()),
        acks: -1,
        timeout_ms: 30_000,
        topic_data: vec![TopicProduceData {
            name: "orders".into(),
            partition_data: partitions.into(),
            ..TopicProduceData::default()
        }],
        ..ProduceRequest::default()
    };
    let reply = node.call_at(9, &produce).await.unwrap();
    for partition in
        &reply.decode(ProduceResponse::decode).unwrap().responses[0].partition_responses
    {
        assert_eq!(partition.error_code, ErrorCode::NONE);
    }
    state.producer_id
}

#[test]
fn only_the_transaction_that_no_coordinator_knows_hangs() {
    if ottla_test_wait::skip_without_free_disk() {
        return;
    }
    let settings = [
        "transaction.partition.verification.enable=false",
        "transaction.state.log.num.partitions=1",
    ];
    let server = Server::start_with(TempDir::new().unwrap(), &settings);
    let tool = |line: &str| {
        run(
            server.address(),
            &format!("transactions --bootstrap-server {{B}} {line}"),
        )
    };
    let json = |line: &str| tool(&format!("{line} --output json")).json();
    let config = ClientConfig::new(server.address()).unwrap();
    let admin = || Admin::new(config.clone());
    run(
        server.address(),
        "topics --bootstrap-server {B} --create --topic orders --partitions 2",
    )
    .ok();
    let producer = block_on(async { open_transaction(&admin()).await });

    assert_eq!(
        json("list")["transactions"][0]["transactionState"],
        "Ongoing"
    );
    assert_eq!(
        json("describe --transactional-id billing")["topicPartitions"],
        json!([{ "topic": "orders", "partition": 0 }])
    );
    let hanging = &json("find-hanging --broker-id 1")["hangingTransactions"];
    assert_eq!(hanging.as_array().unwrap().len(), 1);
    assert_eq!(
        (&hanging[0]["partition"], &hanging[0]["producerId"]),
        (&json!(1), &json!(producer))
    );
    let (_, health) = verdict(server.address(), "", "Degraded: 1 transaction hangs.");
    let abort = health["findings"][0]["steps"][0]["command"]
        .as_str()
        .unwrap();
    let patient = tool("find-hanging --topic orders --max-transaction-timeout 600");
    assert_eq!(patient.ok().lines().count(), 1);

    block_on(async {
        let admin = admin();
        let found = admin
            .find_hanging_transactions(&HangingSearch::default())
            .await
            .unwrap();
        let mut stale = AbortSpec::of(found[0].partition.clone(), &found[0].producer);
        stale.producer_epoch = -1;
        let refused = admin.abort_transaction(&stale).await.unwrap_err();
        assert_eq!(refused.code(), Some(ErrorCode::INVALID_PRODUCER_EPOCH));
    });
    let start = |partition: u8| {
        let producers = json(&format!(
            "describe-producers --topic orders --partition {partition}"
        ));
        producers["producers"][0]["currentTransactionStartOffset"].clone()
    };
    run("", abort.strip_prefix("ottla ").unwrap()).ok();
    verdict(server.address(), "", "Healthy.");
    assert_eq!([start(0), start(1)], [json!(0), Value::Null]);
    tool("forceTerminateTransaction --transactionalId billing").ok();
    assert_eq!(start(0), Value::Null);
}

#[test]
fn the_shell_shows_the_features_that_were_changed() {
    let server = Server::start_new();
    let features = |line: &str| {
        run(
            server.address(),
            &format!("features --bootstrap-server {{B}} {line}"),
        )
    };
    features("downgrade --feature transaction.version=1").ok();
    features("disable --feature group.version --dry-run").ok();
    assert_eq!(
        features("disable --feature group.version --output json").code,
        Some(1)
    );
    assert!(features("describe --output json").json()["epoch"].is_i64());

    let log = server
        .directory()
        .join("__cluster_metadata-0/00000000000000000000.log");
    let mut shell = command("", &format!("metadata-shell -s {}", log.display()));
    assert!(finish(&mut shell, "").err.contains("Unable to lock"));
    let _directory = server.stop();
    let out = finish(
        &mut shell,
        "cd image/features\r\n\r\ncat *_{group,transaction}.version\r\n",
    )
    .ok();
    assert!(out.ends_with(">> 1\n1\n>> "), "{out}");
}
