//! The membership of this process in the flow's group, and the tasks of the slots that it owns.
//!
//! The group has the id of MirrorMaker 2's Connect group. Their protocols differ, so the coordinator admits only one
//! of the two programs at a time.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_client::{ClientError, ConsumerConfig, ErrorCode, relay::SlotMember};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, timeout_at},
};

use super::{SLOTS, Shared, peers, slot};
use crate::{config::Flow, stop::Stop};

/// The longest delay between the response to a heartbeat and the reaction to it.
const POLL: Duration = Duration::from_millis(100);

/// The time in which a slot has to commit when it is given up. After that, its next owner aborts its transaction.
const HANDOVER: Duration = Duration::from_secs(5);

/// The task of a slot, which is aborted when this value is dropped.
struct Running {
    stop: watch::Sender<bool>,
    task: JoinSet<()>,
}

/// Runs the slots that the group assigns until the stop is requested, then leaves the group.
pub(super) async fn run(shared: &Arc<Shared>, is_leader: &watch::Sender<bool>) {
    let context = &shared.context;
    let (flow, worker) = (&context.flow, &context.flow.worker);
    let mut retry = context.retry(format!(
        "Joining the group {} on {}",
        worker.group_id,
        flow.target()
    ));
    let Some(mut member) = context
        .stop
        .or(retry.until_ok(|| async { member_of(flow) }))
        .await
    else {
        return;
    };
    let mut running = BTreeMap::new();
    let mut complain_at = Instant::now() + worker.session_timeout * 2;
    while let Some(result) = context.stop.or(member.poll(POLL)).await {
        let (lease, owned) = (member.session_end(), member.owned());
        shared
            .lease
            .send_if_modified(|it| std::mem::replace(it, lease) != lease);
        let leads = owned.contains(&0);
        is_leader.send_if_modified(|it| std::mem::replace(it, leads) != leads);
        if !running.keys().eq(owned) {
            adopt(shared, &mut running, owned).await;
            tracing::info!(
                "[{flow}] This process owns {} of {SLOTS} slots",
                owned.len()
            );
        }
        let now = Instant::now();
        if let Err(error) = result {
            context.stop.or(retry.failed(&explain(&error))).await;
            complain_at = Instant::now() + worker.session_timeout * 2;
        } else if let Some(end) = lease.filter(|end| *end > now) {
            retry.succeeded();
            complain_at = end + worker.session_timeout;
        } else if now >= complain_at {
            retry.report("the group's coordinator does not respond, or a rebalance does not end");
            complain_at = now + worker.session_timeout;
        }
    }
    is_leader.send_replace(false);
    adopt(shared, &mut running, &BTreeSet::new()).await;
    member.leave().await;
}

fn member_of(flow: &Flow) -> Result<SlotMember, ClientError> {
    let worker = &flow.worker;
    let config = ConsumerConfig {
        group_id: Some(worker.group_id.clone()),
        session_timeout: worker.session_timeout,
        heartbeat_interval: worker.heartbeat_interval,
        max_poll_interval: worker.rebalance_timeout,
        ..ConsumerConfig::default()
    };
    // Tools that describe the group expect a topic that exists.
    SlotMember::new(
        peers::connector(flow),
        config,
        &worker.positions.name,
        SLOTS,
    )
}

fn explain(error: &ClientError) -> String {
    if error.code() == Some(ErrorCode::INCONSISTENT_GROUP_PROTOCOL) {
        return "MirrorMaker 2 or another program is using the group. Copying starts when it has stopped.".to_owned();
    }
    error.to_string()
}

/// Ends the slots that are not `owned`, then starts the new ones.
async fn adopt(shared: &Arc<Shared>, running: &mut BTreeMap<i32, Running>, owned: &BTreeSet<i32>) {
    let flow = &shared.context.flow;
    let revoked: Vec<_> = running
        .extract_if(.., |slot, _| !owned.contains(slot))
        .collect();
    for (_, slot) in &revoked {
        slot.stop.send_replace(true);
    }
    let deadline = Instant::now() + HANDOVER.min(flow.worker.rebalance_timeout / 2);
    let mut late = 0;
    for (index, mut slot) in revoked {
        match timeout_at(deadline, slot.task.join_next()).await {
            Ok(Some(Err(error))) => tracing::error!("[{flow}] Slot {index} has failed: {error}"),
            Ok(_) => {}
            Err(_) => late += 1,
        }
        slot.task.shutdown().await;
    }
    if late > 0 {
        tracing::warn!(
            "[{flow}] {late} slots were released while a write of records or offset syncs was pending. No record is lost: \
             copying continues at the stored positions."
        );
    }
    for index in owned {
        running.entry(*index).or_insert_with(|| {
            let (stop, stopped) = Stop::channel();
            let mut task = JoinSet::new();
            task.spawn(slot::run(Arc::clone(shared), *index, stopped));
            Running { stop, task }
        });
    }
    shared.slots.lock().clone_from(owned);
    shared.context.status.set_slots(running.len());
}
