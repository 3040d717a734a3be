//! The causes of lag in a share group with a retry backoff or key order.

use std::sync::Arc;

use ottla_client::{
    Admin, ClientError, Connection, Isolation,
    admin::{
        OffsetQuery,
        groups::{GroupKind, GroupLag},
    },
    internal::{Answers, LIST_OFFSETS, list_offsets_request},
};
use ottla_protocol::{
    broker::share_waits::{self, ShareWaits},
    messages::ListOffsetsResponse,
};
use ottla_types::{
    TopicPartition,
    text::{Quoted, counted},
};

use crate::why::diagnosis::{Cause, Diagnosis, Finding, Skipped};

/// The waiting records in each partition.
pub(super) type Waits = Vec<(TopicPartition, ShareWaits)>;

/// Asks the leaders of the partitions with lag which records wait.
pub(super) async fn waits(admin: &Admin, lag: &GroupLag, skipped: &mut Skipped) -> Waits {
    if lag.group.kind != GroupKind::Share || lag.group.members.is_empty() {
        return Waits::new();
    }
    let behind = lag
        .partitions
        .iter()
        .filter(|(_, it)| it.error.is_none() && it.lag != Some(0));
    let behind = behind
        .map(|(id, _)| (id.clone(), OffsetQuery::Earliest))
        .collect();
    let ask = |leader, batch| ask_leader(leader, batch, &lag.group.id);
    let answers = admin.ask_partition_leaders(LIST_OFFSETS, behind, ask).await;
    let waits = answers.into_iter();
    let waits = waits.map(|(id, it)| (id, skipped.note("Waiting records", it).unwrap_or_default()));
    waits.collect()
}

/// Adds the causes that `waits` show to the diagnosis.
pub(super) fn add_waits(lag: &GroupLag, waits: &Waits, diagnosis: &mut Diagnosis) {
    let findings = &mut diagnosis.findings;
    if !waits.is_empty() && waits.iter().all(|(_, it)| it.for_retry > 0) {
        // The consumers have nothing to do.
        findings.retain(|it| !matches!(it.cause, Cause::Stalled | Cause::NoCommits));
    }
    findings.splice(
        ..0,
        blocked_key(lag, waits).into_iter().chain(retries(waits)),
    );
}

async fn ask_leader(
    leader: Arc<Connection>,
    batch: Vec<(TopicPartition, OffsetQuery)>,
    group: &str,
) -> Result<Answers<ShareWaits>, ClientError> {
    let mut request = list_offsets_request(&batch, Isolation::ReadUncommitted, 0);
    request.unknown_tags = share_waits::ask(group);
    let (reply, mut answers) = (leader.call(&request).await?, Answers::new());
    let topics = reply.decode(|reader, version| {
        let mut found = Vec::new();
        for topic in ListOffsetsResponse::decode(reader, version)?.topics {
            for it in topic.partitions {
                let id = TopicPartition::new(&*topic.name, it.partition_index);
                found.push((id, it.error_code, ShareWaits::from_tags(&it.unknown_tags)?));
            }
        }
        Ok(found)
    })?;
    for (id, code, waits) in topics {
        answers.push((
            id,
            ClientError::check(code, None).map(|()| waits.unwrap_or_default()),
        ));
    }
    Ok(answers)
}

fn blocked_key(lag: &GroupLag, waits: &[(TopicPartition, ShareWaits)]) -> Option<Finding> {
    let blockers = waits
        .iter()
        .filter_map(|(id, it)| Some((id, it, it.blocker.as_ref()?)));
    let (id, of_partition, blocker) = blockers.max_by_key(|(.., it)| it.blocked)?;
    let holder = lag.group.members.iter().find(|it| it.id == blocker.member);
    let deliveries = counted(i64::from(blocker.delivery_count), "time");
    let state = match holder {
        Some(it) => format!(
            "It was delivered {deliveries}, and the client {} holds it.",
            Quoted(&it.client_id)
        ),
        None if blocker.delivery_count == 0 => "No member has fetched it yet.".to_owned(),
        None => format!("It was delivered {deliveries}."),
    };
    let is_crowding =
        of_partition.is_full && blocker.blocked.saturating_mul(2) > of_partition.for_key;
    let text = format!(
        "Offset {} of {id} blocks {} with the same key. {state} In all, key order holds back {}.{}",
        blocker.offset,
        counted(blocker.blocked, "later record"),
        counted(total(waits, |it| it.for_key), "record"),
        if is_crowding { FULL } else { "" }
    );
    Some(Finding::new(Cause::KeyBlocked, text).step(
        "Read the record",
        "console-consumer --topic {} --partition {} --offset {} --max-messages 1 --formatter-property print.key=true",
        &[&id.topic, &id.partition.to_string(), &blocker.offset.to_string()],
    ))
}

const FULL: &str = " The unfinished records have reached share.partition.max.record.locks, so new records must wait too.";

fn retries(waits: &[(TopicPartition, ShareWaits)]) -> Option<Finding> {
    let waiting = waits.iter().filter(|(_, it)| it.for_retry > 0);
    let (id, most) = waiting.max_by_key(|(_, it)| it.for_retry)?;
    let text = format!(
        "The retry backoff holds back {} that consumers have released, {} in {id}.{} The consumers' logs should say why.",
        counted(total(waits, |it| it.for_retry), "record"),
        most.for_retry,
        if most.is_full && most.for_key < most.for_retry {
            FULL
        } else {
            ""
        }
    );
    Some(Finding::new(Cause::RetryBackoff, text))
}

fn total(waits: &[(TopicPartition, ShareWaits)], count: fn(&ShareWaits) -> i64) -> i64 {
    waits
        .iter()
        .map(|(_, it)| count(it))
        .fold(0, i64::saturating_add)
}
