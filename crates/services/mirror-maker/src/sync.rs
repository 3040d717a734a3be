//! The jobs of a flow other than copying records.
//!
//! | Job | Runs in | Writes |
//! |---|---|---|
//! | [`topics`] | every process | remote topics and partitions, if the process owns slot 0 |
//! | [`retention`] | every process | the retention settings of remote topics that would keep less than their sources |
//! | [`settings`], [`acls`] | the owner of slot 0 | settings and ACLs of remote topics |
//! | [`heartbeats`] | the owner of slot 0; every process if the flow is not enabled | heartbeats |
//! | [`checkpoints`], [`group_offsets`] | the owner of slot 0 | checkpoints, and offsets of groups on the target |
//!
//! The jobs are independent: one that fails is reported and retried, and the others go on. They are not fenced, so two
//! processes may run one for a moment after a takeover. Each job compares with what the target holds, which corrects a
//! late write in the next round.

mod acls;
mod checkpoints;
mod failures;
mod group_offsets;
mod heartbeats;
pub(crate) mod internal;
mod log;
mod loops;
mod mirrored;
mod ownership;
mod remote;
mod retention;
mod schedule;
mod settings;
mod skipped;
mod topics;
mod translate;

use std::{collections::BTreeSet, sync::Arc};

use ottla_client::Admin;
use parking_lot::Mutex;
use tokio::sync::watch;

pub(crate) use self::mirrored::{Hazard, MirroredTopic, MirroredTopics};
use crate::context::Context;

/// The values that the jobs of an enabled flow share.
#[derive(Debug)]
struct Shared {
    context: Context,
    source: Admin,
    target: Admin,
    /// The result of discovery.
    topics: watch::Sender<MirroredTopics>,
    /// The source topics whose remote topics this process has created, until their retention is right.
    created: Mutex<BTreeSet<Arc<str>>>,
    skipped: skipped::Skipped,
}

impl Shared {
    /// The mirrored topics, as soon as there are any.
    async fn mirrored(&self) -> MirroredTopics {
        let mut topics = self.topics.subscribe();
        // `self` holds the sender, so this cannot fail.
        drop(topics.wait_for(|topics| !topics.is_empty()).await);
        Arc::clone(&topics.borrow())
    }
}

/// Runs the jobs of a flow until the stop request, and publishes the topics to copy in `to_copy`.
///
/// `is_owner` says whether this process owns slot 0; a flow that is not
/// enabled has no slots, and ignores it.
pub(crate) async fn run(
    context: Context,
    to_copy: watch::Sender<MirroredTopics>,
    is_owner: watch::Receiver<bool>,
) {
    let stop = context.stop.clone();
    let target = Admin::new(context.flow.target.admin.clone());
    if !context.flow.enabled {
        stop.or(heartbeats::run(&context, &target)).await;
        return;
    }
    let shared = Shared {
        source: Admin::new(context.flow.source.admin.clone()),
        target,
        context,
        topics: watch::Sender::default(),
        created: Mutex::default(),
        skipped: skipped::Skipped::default(),
    };
    let discovery = topics::run(&shared, is_owner.clone());
    let retention = retention::run(&shared, &to_copy);
    stop.or(async { tokio::join!(discovery, retention, run_while_owner(&shared, is_owner)) })
        .await;
}

async fn run_while_owner(shared: &Shared, mut is_owner: watch::Receiver<bool>) {
    while is_owner.wait_for(|is_owner| *is_owner).await.is_ok() {
        let (translated, to_commit) = watch::channel(Arc::default());
        let jobs = async {
            tokio::join!(
                heartbeats::run(&shared.context, &shared.target),
                settings::run(shared),
                acls::run(shared),
                internal::claim_existing(shared),
                checkpoints::run(shared, translated),
                group_offsets::run(shared, to_commit),
            );
        };
        let lost = async { drop(is_owner.wait_for(|is_owner| !*is_owner).await) };
        tokio::select! {
            () = jobs => {}
            () = lost => {}
        }
        if is_owner.has_changed().is_err() {
            return;
        }
    }
}
