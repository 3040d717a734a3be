//! A procedure that writes to a topic, deletes it, creates its name again, and undeletes it.
//!
//! The undelete accepts no loss, and must return every acknowledged record at its offset (V5). If a full disk erases the chosen
//! copy after the plan was made, the operator follows the broker's advice, and deletes and undeletes the topic again. The controller
//! can then vouch for no copy, so the operator accepts a loss, but the records must still return.

use std::time::Duration;

use ottla_metadata::deleted;
use ottla_protocol::{
    broker::deleted_topics::{Action, Undelete},
    messages::{FetchResponse, ProduceResponse},
};
use ottla_types::{BrokerId, ErrorCode, PartitionIndex, TopicId};

use super::{RECOVERY_TIMEOUT, stop};
use crate::{
    batch, fetch_request, produce_request, records_of, undelete,
    world::{Phase, clients::PRODUCE, layout::place_of, requests, tasks::Client},
};

pub(super) async fn delete_and_undelete(client: &Client) {
    let name = format!("deleted-{}", client.now().0);
    let brokers = client.shuffled(client.assignable_brokers());
    let replicas = Vec::from_iter(brokers.iter().take(3).map(|it| it.0));
    if replicas.len() < 2
        || client
            .change(&requests::create_topic(&name, &[&replicas], &[]))
            .await
            .is_err()
    {
        return;
    }
    let Some(id) = client.world().image.topics().id_of(&name) else {
        return;
    };
    let mut acknowledged = Vec::new();
    write(client, id, &name, &mut acknowledged).await;
    let absent = client
        .choose(replicas.iter().copied())
        .filter(|_| client.one_in(2));
    if let Some(absent) = absent {
        stop(client, BrokerId(absent)).await;
    }
    write(client, id, &name, &mut acknowledged).await;
    let is_deleted = client
        .change(&requests::delete_topic_by_id(id))
        .await
        .is_ok();
    let mut new_name = name.clone();
    if is_deleted && client.one_in(2) {
        new_name += "-back";
        _ = client
            .change(&requests::create_topic(&name, &[&replicas], &[]))
            .await;
    }
    if is_deleted && client.one_in(2) {
        try_undelete(client, id, &new_name, false).await;
    }
    if let Some(absent) = absent {
        client.world().switch_on(place_of(absent));
    }
    if is_deleted {
        finish(client, id, &new_name, &acknowledged).await;
    }
}

fn leader(client: &Client, id: TopicId) -> Option<BrokerId> {
    client
        .world()
        .image
        .topics()
        .partition(id, PartitionIndex(0))?
        .leader
}

async fn write(client: &Client, id: TopicId, name: &str, acknowledged: &mut Vec<(i64, String)>) {
    for _ in 0..3 {
        client.pause(300).await;
        let value = client.now().0.to_string();
        let batches = [(0, batch(client.world().wall_time(), &[&value], None))];
        if let Some(leader) = leader(client, id)
            && let Ok(response) = client
                .call(leader, PRODUCE, &produce_request(-1, name, &batches))
                .await
        {
            let response = response.read(ProduceResponse::decode);
            let outcome = &response.responses[0].partition_responses[0];
            acknowledged.extend(
                outcome
                    .error_code
                    .is_none()
                    .then_some((outcome.base_offset, value)),
            );
        }
    }
}

async fn change(client: &Client, id: TopicId, action: Action) -> Result<(), ErrorCode> {
    let change = requests::Change {
        version: undelete::VERSION,
        request: undelete::change(id, action),
        outcome: |response| undelete::outcome(response).error,
    };
    client.change(&change).await
}

/// Tries the undelete with the copies of the brokers that answer.
async fn try_undelete(client: &Client, id: TopicId, name: &str, accepts_loss: bool) {
    let mut copies = Vec::new();
    for broker in client.nodes(|is_broker, _| is_broker) {
        if let Ok(response) = client
            .call(broker, undelete::VERSION, &undelete::question(id))
            .await
        {
            copies.extend(
                undelete::topics(&response)
                    .into_iter()
                    .flat_map(|it| it.copies),
            );
        }
    }
    let terms = Undelete {
        name: name.to_owned(),
        copies,
        accept_loss: Vec::from_iter(accepts_loss.then_some(PartitionIndex(0))),
        validate_only: false,
    };
    _ = change(client, id, Action::Undelete(terms)).await;
}

fn has_lost_copy(client: &Client, name: &str) -> bool {
    let world = client.world();
    let mut nodes = world.machines.iter().filter_map(|it| it.node.as_ref());
    nodes.any(|it| it.has_lost_copy(name))
}

/// Repeats the steps until the topic is open, and its leader has returned the `acknowledged` records.
async fn finish(client: &Client, id: TopicId, name: &str, acknowledged: &[(i64, String)]) {
    let mut deadline = client.now() + RECOVERY_TIMEOUT * 2;
    let mut is_repeated = false;
    while client.now() < deadline {
        if client.phase() == Phase::Trouble {
            deadline = client.now() + RECOVERY_TIMEOUT * 2;
        }
        if deleted::is_kept(&client.world().image, id) {
            try_undelete(client, id, name, is_repeated).await;
        } else if !is_repeated
            && client.now() + RECOVERY_TIMEOUT > deadline
            && has_lost_copy(client, name)
        {
            // All brokers are back by now, so the plan sees every copy.
            is_repeated = client
                .change(&requests::delete_topic_by_id(id))
                .await
                .is_ok();
        } else if has_records(client, id, name, acknowledged).await
            && change(client, id, Action::Open).await.is_ok()
        {
            return client.count("undeleted topics");
        }
        client.sleep(Duration::from_millis(300)).await;
    }
    // Without any acknowledged record, the replicas may never have been created.
    assert!(
        acknowledged.is_empty(),
        "V5: the undelete of {name} does not return {acknowledged:?}"
    );
}

async fn has_records(
    client: &Client,
    id: TopicId,
    name: &str,
    acknowledged: &[(i64, String)],
) -> bool {
    let mut found = Vec::new();
    while !acknowledged.iter().all(|it| found.contains(it)) {
        let request = fetch_request(name, 0, found.last().map_or(0, |(offset, _)| offset + 1));
        let Some(leader) = leader(client, id) else {
            return false;
        };
        let Ok(response) = client.call(leader, 12, &request).await else {
            return false;
        };
        let records = records_of(&response.read(FetchResponse::decode).responses[0].partitions[0]);
        if records.is_empty() {
            return false;
        }
        found.extend(records);
    }
    true
}
