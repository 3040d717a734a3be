//! Measures the CPU time of one metadata change on a node with 1,000 and with 10,000 topics.
//!
//! The node runs in this process, as broker and controller, so that its CPU clock can be read exactly. Each change is
//! followed by the heartbeat of a consumer group, whose coordinator keeps its own view of the topics.
#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "figures are its output"
)]

use std::{
    error::Error,
    ops::Range,
    path::{Path, PathBuf},
    process::ExitCode,
    sync::Arc,
    time::Duration,
};

use ottla_benches::{
    args::Args,
    client::{Client, version},
};
use ottla_broker::{Broker, Options};
use ottla_config::Sources;
use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, CreatePartitionsRequest,
    CreatePartitionsResponse, CreateTopicsRequest, CreateTopicsResponse, DeleteTopicsRequest,
    DeleteTopicsResponse, FindCoordinatorRequest, FindCoordinatorResponse,
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
    create_partitions_request::CreatePartitionsTopic,
    create_topics_request::{CreatableTopic, CreatableTopicConfig},
    incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig},
};
use ottla_types::ErrorCode;
use rustix::time::{ClockId, clock_gettime};

const USAGE: &str = "many-topics [--few 1000] [--many 10000] [--changes 100] [--dir DIR]";
const GROUP: &str = "group";
const TIMEOUT_MS: i32 = 30_000;
/// Topics per request while the node is filled.
const BATCH: u32 = 200;

type Outcome<T = ()> = Result<T, Box<dyn Error>>;
/// Changes the topic with this number.
type Change = fn(&mut Client, u32) -> Outcome;

const CHANGES: [(&str, Change); 4] = [
    ("create a topic", |client, topic| {
        create(client, topic..topic + 1)
    }),
    ("add a partition", add_partition),
    ("change a setting", configure),
    ("delete a topic", delete),
];

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}\nusage: {USAGE}");
            ExitCode::FAILURE
        }
    }
}

fn run() -> Outcome {
    let mut args = Args::from_process()?;
    let few: u32 = args.value("few")?.unwrap_or(1_000);
    let many: u32 = args.value("many")?.unwrap_or(10_000);
    let changes: u32 = args.value("changes")?.unwrap_or(100);
    let parent = args
        .text("dir")
        .map_or_else(std::env::temp_dir, PathBuf::from);
    args.finish()?;
    let with_few = measure(&parent, few, changes)?;
    let with_many = measure(&parent, many, changes)?;
    println!(
        "{:<18}{few:>7} topics{many:>7} topics   ratio",
        "median CPU time"
    );
    for (((what, _), few), many) in CHANGES.iter().zip(with_few).zip(with_many) {
        let ratio = many.div_duration_f64(few);
        println!("{what:<18}{few:>14.2?}{many:>14.2?}{ratio:>8.2}");
    }
    Ok(())
}

/// The median CPU time of each of [`CHANGES`].
fn measure(parent: &Path, topics: u32, changes: u32) -> Outcome<Vec<Duration>> {
    let directory = tempfile::TempDir::with_prefix_in("ottla-topics-", parent)?;
    let listeners = "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0";
    let sources = Sources {
        overrides: [("listeners".to_owned(), listeners.to_owned())].into(),
        default_log_dir: directory.path().display().to_string(),
        ..Sources::default()
    };
    let broker = Broker::start(Options {
        config: sources.load()?.config,
        cluster_id: None,
        loggers: Arc::default(),
    })?;
    let (_, address) = broker.addresses().first().ok_or("no listener")?;
    let mut client = Client::connect(*address)?;
    for batch in 0..topics.div_ceil(BATCH) {
        create(&mut client, batch * BATCH..topics.min((batch + 1) * BATCH))?;
    }
    let mut member_epoch = join_group(&mut client)?;
    let cpu_time = || Duration::try_from(clock_gettime(ClockId::ProcessCPUTime));
    let mut medians = Vec::new();
    for (_, change) in CHANGES {
        let mut times = Vec::new();
        for topic in topics..topics + changes {
            let before = cpu_time()?;
            change(&mut client, topic)?;
            member_epoch =
                heartbeat(&mut client, member_epoch)?.map_err(|code| code.to_string())?;
            times.push(cpu_time()? - before);
        }
        times.sort_unstable();
        medians.push(*times.get(times.len() / 2).ok_or("--changes cannot be 0")?);
    }
    broker.stop()?;
    Ok(medians)
}

/// Joins the consumer group, once its coordinator is loaded. Returns the member epoch.
fn join_group(client: &mut Client) -> Outcome<i32> {
    let request = FindCoordinatorRequest {
        coordinator_keys: vec![GROUP.into()],
        ..FindCoordinatorRequest::default()
    };
    loop {
        client.call(6, &request, |reader, version| {
            FindCoordinatorResponse::decode(reader, version).map(drop)
        })?;
        match heartbeat(client, 0)? {
            Err(code) if code.is_retriable() => {}
            joined => return Ok(joined.map_err(|code| code.to_string())?),
        }
    }
}

/// Returns the next member epoch.
fn heartbeat(client: &mut Client, member_epoch: i32) -> Outcome<Result<i32, ErrorCode>> {
    let request = ConsumerGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: "member".into(),
        member_epoch,
        rebalance_timeout_ms: TIMEOUT_MS,
        subscribed_topic_names: Some(vec![name(0).into()]),
        topic_partitions: (member_epoch == 0).then(Vec::new),
        ..ConsumerGroupHeartbeatRequest::default()
    };
    Ok(client.call(1, &request, |reader, version| {
        let response = ConsumerGroupHeartbeatResponse::decode(reader, version)?;
        Ok(match response.error_code {
            ErrorCode::NONE => Ok(response.member_epoch),
            code => Err(code),
        })
    })?)
}

/// A name with a period, for which the controller has to look for collisions.
fn name(topic: u32) -> String {
    format!("topic.{topic}")
}

fn check(codes: Vec<ErrorCode>) -> Outcome {
    match codes.into_iter().find(|code| !code.is_none()) {
        Some(code) => Err(format!("a change was refused: {code}").into()),
        None => Ok(()),
    }
}

fn create(client: &mut Client, topics: Range<u32>) -> Outcome {
    let topic = |topic| CreatableTopic {
        name: name(topic).into(),
        num_partitions: 1,
        replication_factor: 1,
        configs: vec![CreatableTopicConfig {
            name: "retention.ms".into(),
            value: Some("-1".into()),
            ..CreatableTopicConfig::default()
        }],
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest {
        topics: topics.map(topic).collect(),
        timeout_ms: TIMEOUT_MS,
        ..CreateTopicsRequest::default()
    };
    check(
        client.call(version::CREATE_TOPICS, &request, |reader, version| {
            let results = CreateTopicsResponse::decode(reader, version)?.topics;
            Ok(results.iter().map(|it| it.error_code).collect())
        })?,
    )
}

fn add_partition(client: &mut Client, topic: u32) -> Outcome {
    let request = CreatePartitionsRequest {
        topics: vec![CreatePartitionsTopic {
            name: name(topic).into(),
            count: 2,
            assignments: None,
            ..CreatePartitionsTopic::default()
        }],
        timeout_ms: TIMEOUT_MS,
        ..CreatePartitionsRequest::default()
    };
    check(client.call(3, &request, |reader, version| {
        let results = CreatePartitionsResponse::decode(reader, version)?.results;
        Ok(results.iter().map(|it| it.error_code).collect())
    })?)
}

fn configure(client: &mut Client, topic: u32) -> Outcome {
    let request = IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type: 2,
            resource_name: name(topic).into(),
            configs: vec![AlterableConfig {
                name: "retention.ms".into(),
                value: Some("3600000".into()),
                ..AlterableConfig::default()
            }],
            ..AlterConfigsResource::default()
        }],
        ..IncrementalAlterConfigsRequest::default()
    };
    check(client.call(1, &request, |reader, version| {
        let results = IncrementalAlterConfigsResponse::decode(reader, version)?.responses;
        Ok(results.iter().map(|it| it.error_code).collect())
    })?)
}

fn delete(client: &mut Client, topic: u32) -> Outcome {
    let request = DeleteTopicsRequest {
        topic_names: vec![name(topic).into()],
        timeout_ms: TIMEOUT_MS,
        ..DeleteTopicsRequest::default()
    };
    check(client.call(5, &request, |reader, version| {
        let results = DeleteTopicsResponse::decode(reader, version)?.responses;
        Ok(results.iter().map(|it| it.error_code).collect())
    })?)
}
