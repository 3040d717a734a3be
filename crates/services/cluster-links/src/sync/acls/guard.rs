//! Takes rights away without waiting for a round, which may be slow or fail.
//!
//! Two loops run side by side: one lists the source's ACLs, and one applies them. They never widen access, so they need no fresh
//! view of the source's topics and groups.

use std::{collections::BTreeSet, sync::Arc};

use ottla_client::{Admin, admin::acls::Acl};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, sleep_until};
use tracing::debug;

use super::{apply, facts, list, open, plan::Names};
use crate::{
    Context as _, Failure, View,
    copy::other_cluster,
    service::{Context, TICK},
    sync::RETRY_INTERVAL,
};

/// The state that the rounds share with the loops.
#[derive(Default)]
pub(crate) struct Guard {
    /// Held while the target's ACLs are compared and changed, but never during a request to the source.
    pub(super) turn: tokio::sync::Mutex<()>,
    pub(super) known: Mutex<Known>,
}

#[derive(Default)]
pub(super) struct Known {
    /// The source's ACLs; `None` before the first answer, and without an authorizer.
    pub(super) source: Option<BTreeSet<Acl>>,
    asked_at: Option<Instant>,
    /// The number of changes of `source`.
    version: u64,
    /// The topics that the last round was about to create.
    pub(super) new: Names,
    pub(super) orphaned: Names,
    pub(super) source_groups: Names,
    failure: Option<Failure>,
}

impl Guard {
    /// A number that changes when a round has new facts about ACLs to consider.
    pub(crate) fn version(&self) -> u64 {
        self.known.lock().version
    }

    /// The number of the source's ACLs.
    pub(crate) fn count(&self) -> usize {
        self.known.lock().source.as_ref().map_or(0, BTreeSet::len)
    }

    /// The reason why the last attempt to take rights away has failed.
    pub(crate) fn failure(&self) -> Option<Failure> {
        self.known.lock().failure.clone()
    }

    /// Keeps the newer of two answers, so that a slow one cannot bring back a revoked right.
    pub(super) fn note_source(&self, acls: Option<BTreeSet<Acl>>, asked_at: Instant) {
        let mut known = self.known.lock();
        if known.asked_at.is_none_or(|it| it <= asked_at) {
            known.version += u64::from(known.source != acls);
            (known.source, known.asked_at) = (acls, Some(asked_at));
        }
    }

    /// Returns only if the link copies no ACLs.
    pub(crate) async fn run(&self, context: &Context<'_>) {
        if !context.settings.principals.items.is_empty() && context.link.cluster.is_some() {
            tokio::join!(self.watch_source(context), self.enforce(context));
        }
    }

    async fn watch_source(&self, context: &Context<'_>) {
        if context.link.is_paused {
            return;
        }
        // The margin lets a punctual round ask first.
        let (interval, mut client) = (context.settings.interval * 6 / 5, None);
        loop {
            sleep(interval).await;
            let due = || self.known.lock().asked_at.map(|it| it + interval);
            while let Some(time) = due().filter(|it| *it > Instant::now()) {
                sleep_until(time).await;
            }
            if view_if_needed(context).is_some()
                && let Err(failure) = self.ask_source(context, &mut client).await
            {
                // The rounds make the same requests, and report their failure.
                debug!(
                    "The link {} cannot watch the source's ACLs: {failure}",
                    context.name
                );
            }
        }
    }

    /// Keeps the client only after a success, so that the next one has the present secrets.
    async fn ask_source(
        &self,
        context: &Context<'_>,
        client: &mut Option<Admin>,
    ) -> Result<(), Failure> {
        let source = match client.take() {
            Some(source) => source,
            None => Admin::new(context.connect().await.map_err(Failure::new)?),
        };
        let asked_at = Instant::now();
        let acls = list(&source, "source").await?;
        if self.known.lock().source != acls {
            let metadata = source.describe_partitions(&[]).await;
            let found = metadata.context_at(&source, "reach the source")?.cluster_id;
            if found != context.link.cluster {
                let expected = context.link.cluster.as_deref().unwrap_or_default();
                return Err(Failure::new(other_cluster(
                    &found.unwrap_or_default(),
                    expected,
                )));
            }
        }
        self.note_source(acls, asked_at);
        *client = Some(source);
        Ok(())
    }

    async fn enforce(&self, context: &Context<'_>) {
        // The version of the last success.
        let mut applied = None;
        loop {
            sleep(TICK * 2).await;
            if !context.service.is_first() {
                // Another broker takes over, so these facts become outdated.
                (*self.known.lock(), applied) = (Known::default(), None);
                continue;
            }
            let version = self.version();
            if applied != Some(version) {
                let failure = self.restrict(context).await.err();
                applied = failure.is_none().then_some(version);
                self.known.lock().failure = failure;
                if applied.is_none() {
                    sleep(RETRY_INTERVAL).await;
                }
            }
        }
    }

    async fn restrict(&self, context: &Context<'_>) -> Result<(), Failure> {
        let _turn = self.turn.lock().await;
        let source = self.known.lock().source.clone();
        if source.is_none() && !context.store.read().acls().any(|it| it.0 == context.name) {
            return Ok(());
        }
        let Some(present) = list(context.target, "target").await? else {
            return Ok(());
        };
        // A change at the source that follows a switch must not reach the opened topics.
        context.store.refresh().await?;
        let Some(view) = view_if_needed(context) else {
            return Ok(());
        };
        let mut facts = facts(context, &view, &self.known.lock(), false);
        // Until the source answers, the copied ACLs stand in for its own.
        facts.source = source.unwrap_or_else(|| facts.owners.keys().cloned().collect());
        (facts.present, facts.only_restricts) = (present, true);
        facts.open = open::still_open(&facts);
        apply(context, &facts.plan(&context.settings)).await
    }
}

/// The broker's view, if it is this broker's turn and the link has a copy.
fn view_if_needed(context: &Context<'_>) -> Option<Arc<View>> {
    let view = context.service.host.view().filter(|it| it.is_first)?;
    let records = context.store.read();
    let has_copy = records
        .bindings()
        .any(|it| it.1.link == context.name && records.fork(&it.1.run).is_none());
    (has_copy && records.link(&context.name) == Some(&context.link)).then_some(view)
}
