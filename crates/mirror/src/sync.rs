//! The jobs of a flow other than copying records.
//!
//! | Job | Runs in | Writes |
//! |---|---|---|
//! | [`topics`] | every process | remote topics and partitions, if the process owns slot 0 |
//! | [`settings`], [`acls`] | the owner of slot 0 | settings and ACLs of remote topics |
//! | [`retention`] | the owner of slot 0 | nothing: it warns of copies that expire sooner than their sources |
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

use std::sync::Arc;

use ottla_client::Admin;
use tokio::sync::{Notify, watch};

pub(crate) use self::mirrored::{MirroredTopic, MirroredTopics};
use crate::context::Context;

/// The values that the jobs of an enabled flow share.
#[derive(Debug)]
struct Shared {
    context: Context,
    source: Admin,
    target: Admin,
    topics: watch::Sender<MirroredTopics>,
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

/// Runs the jobs of a flow until the stop request, and publishes the topics to copy in `topics`.
///
/// `is_owner` says whether this process owns slot 0; a flow that is not
/// enabled has no slots, and ignores it.
pub(crate) async fn run(
    context: Context,
    topics: watch::Sender<MirroredTopics>,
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
        topics,
        skipped: skipped::Skipped::default(),
    };
    let discovery = topics::run(&shared, is_owner.clone());
    stop.or(async { tokio::join!(discovery, run_while_owner(&shared, is_owner)) })
        .await;
}

async fn run_while_owner(shared: &Shared, mut is_owner: watch::Receiver<bool>) {
    while is_owner.wait_for(|is_owner| *is_owner).await.is_ok() {
        let (translated, to_commit) = watch::channel(Arc::default());
        let settings_synced = Notify::new();
        let jobs = async {
            tokio::join!(
                heartbeats::run(&shared.context, &shared.target),
                settings::run(shared, &settings_synced),
                retention::run(shared, &settings_synced),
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
