//! Measures the CPU time per share partition on a node with 1,000 and with 10,000 topics in one share group.
//!
//! The node runs in this thread, on a file system in memory.
#![expect(clippy::print_stdout, reason = "figures are its output")]

use std::{error::Error, sync::Arc, time::Duration};

use ottla_protocol::messages::{
    ShareFetchRequest, ShareFetchResponse, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
    share_fetch_request::{FetchPartition, FetchTopic},
};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{TestNode, config};
use ottla_types::TopicId;
use rustix::time::{ClockId, clock_gettime};

const FEW: u32 = 1_000;
const MANY: u32 = 10_000;
const LEADER_CHANGES: u32 = 200;

type Outcome<T> = Result<T, Box<dyn Error>>;

fn main() -> Outcome<()> {
    let (few, many) = (measure(FEW)?, measure(MANY)?);
    println!(
        "{:<18}{FEW:>7} topics{MANY:>7} topics   ratio",
        "mean CPU time"
    );
    for ((what, few), (_, many)) in few.into_iter().zip(many) {
        println!(
            "{what:<18}{few:>14.2?}{many:>14.2?}{:>8.2}",
            many.div_duration_f64(few)
        );
    }
    Ok(())
}

fn measure(topics: u32) -> Outcome<[(&'static str, Duration); 2]> {
    // The group's records name all its topics.
    let config = config(&[("message.max.bytes", "10000000")]);
    let mut node = TestNode::start(Arc::new(MemoryFileSystem::new()), config)?;
    let names: Vec<String> = (0..topics).map(|topic| format!("t{topic}")).collect();
    for name in &names {
        node.create_topic(name, 1, &[]);
    }
    node.find_coordinator("g");
    let cpu_time = || Duration::try_from(clock_gettime(ClockId::ProcessCPUTime));
    let start = cpu_time()?;
    let assigned = join(&mut node, &names)?;
    let joined = cpu_time()?;
    fetch(&mut node, assigned)?;
    let fetched = cpu_time()?;
    for topic in 0..LEADER_CHANGES {
        node.begin_leader_epoch(&format!("t{topic}"), 0);
    }
    Ok([
        ("initialize state", (joined - start) / topics),
        ("change a leader", (cpu_time()? - fetched) / LEADER_CHANGES),
    ])
}

/// Joins the group, and returns the topics once all are assigned.
fn join(node: &mut TestNode, names: &[String]) -> Outcome<Vec<TopicId>> {
    let mut request = ShareGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: "m".into(),
        subscribed_topic_names: Some(names.iter().map(Into::into).collect()),
        ..Default::default()
    };
    for _ in 0..20 {
        let response = node.ask(1, &request);
        let response = response.read(ShareGroupHeartbeatResponse::decode);
        request.member_epoch = response.member_epoch;
        let assigned = response.assignment.unwrap_or_default().topic_partitions;
        if assigned.len() == names.len() {
            return Ok(assigned.iter().map(|topic| topic.topic_id).collect());
        }
        node.advance(Duration::from_secs(1));
    }
    Err("the member was not assigned all topics".into())
}

/// Fetches from all topics, which loads their share partitions.
fn fetch(node: &mut TestNode, topics: Vec<TopicId>) -> Outcome<()> {
    let topic = |topic_id| FetchTopic {
        topic_id,
        partitions: vec![FetchPartition::default()],
        ..Default::default()
    };
    let request = ShareFetchRequest {
        group_id: Some("g".into()),
        member_id: Some("m".into()),
        max_records: 1,
        batch_size: 1,
        topics: topics.into_iter().map(topic).collect(),
        ..Default::default()
    };
    let token = node.put(1, &request);
    node.advance(Duration::from_secs(1));
    let response = node.response(token);
    let response = response.read(ShareFetchResponse::decode);
    let partitions = response
        .responses
        .iter()
        .flat_map(|topic| &topic.partitions);
    match partitions
        .map(|it| it.error_code)
        .chain([response.error_code])
        .find(|code| !code.is_none())
    {
        Some(code) => Err(format!("the fetch has failed: {code}").into()),
        None => Ok(()),
    }
}
