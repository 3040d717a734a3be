//! The restrictions that other features put on the brokers of a plan: earlier drains, tiered storage, and internal
//! topics that do not exist yet.

use std::{collections::BTreeSet, sync::Arc};

use futures_util::future::join_all;
use ottla_client::{
    ClientError,
    internal::coordinator_topics::{OFFSETS, SHARE_STATE, TRANSACTIONS},
};
use ottla_types::{ErrorCode, system_topics::CoordinatorTopic, text::counted};

use super::{Balancer, Goal, Layout};
use crate::{
    text::named,
    tiering::{self},
};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Restrictions {
    /// The brokers that a drain has closed.
    pub(super) drained: BTreeSet<i32>,
    /// The topics with `remote.storage.enable`.
    pub(super) remote_topics: BTreeSet<Arc<str>>,
    /// The brokers that would refuse a replica of such a topic.
    pub(super) without_tiering: Vec<i32>,
    /// The internal topics that do not exist yet, with their replication factors.
    pub(super) uncreated: Vec<(CoordinatorTopic, usize)>,
}

impl Layout {
    /// The brokers that a plan for `goal` leaves out, because it may move tiered partitions.
    pub(super) fn unfit_brokers(&self, goal: &Goal) -> &[i32] {
        let Restrictions {
            remote_topics,
            without_tiering,
            ..
        } = &self.restrictions;
        let mut all = self.partitions.iter();
        match all.any(|(id, it)| remote_topics.contains(&id.topic) && goal.concerns(id, it)) {
            true => without_tiering,
            false => &[],
        }
    }

    /// The number of running brokers that take new replicas once `goal` is reached.
    pub(super) fn open_brokers(&self, goal: &Goal) -> usize {
        let emptied = goal.emptied();
        let all = self.brokers.iter();
        all.filter(|(id, it)| !it.is_closed && !emptied.contains(id))
            .count()
    }

    /// The warnings about the restrictions, for a plan for `goal`.
    pub(super) fn restriction_warnings(&self, goal: &Goal) -> Vec<String> {
        let drained = self.restrictions.drained.difference(&goal.drained);
        let drained =
            drained.filter(|id| self.brokers.contains_key(id) && !goal.excluded.contains(id));
        let mut warnings = Vec::from_iter(drained.map(|id| {
            format!("Broker {id} is drained, and gets no new replicas until you run `ottla drain {id} --undo`.")
        }));
        let unfit = self.unfit_brokers(goal);
        if !unfit.is_empty() {
            let brokers = named("broker", unfit);
            warnings.push(format!("The plan concerns tiered topics, so it puts no replicas on {brokers}, where tiered storage is off."));
        }
        let open = self.open_brokers(goal);
        for (topic, factor) in &self.restrictions.uncreated {
            if *factor > open && !goal.emptied().is_empty() {
                warnings.push(format!(
                    "{} need {}, which does not exist yet. With {}={factor}, it cannot be created on the remaining {}.",
                    topic.users, topic.name, topic.factor_key, counted(open, "broker")
                ));
            }
        }
        warnings
    }
}

impl Balancer<'_> {
    /// Completes the restrictions of a layout that has its brokers and topics.
    pub(super) async fn read_restrictions(self, layout: &mut Layout) -> Result<(), ClientError> {
        if !layout.restrictions.remote_topics.is_empty() {
            let requests = Vec::from_iter(
                layout
                    .brokers
                    .keys()
                    .map(|id| tiering::describe(self.admin, *id, &[])),
            );
            for (id, report) in layout.brokers.keys().zip(join_all(requests).await) {
                let is_off = report?.is_some_and(|it| !it.is_enabled);
                layout
                    .restrictions
                    .without_tiering
                    .extend(is_off.then_some(*id));
            }
        }
        match self.read_cluster_settings(layout).await {
            Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
                layout.lacks_settings = true;
                Ok(())
            }
            // A cluster without subscriptions has no marks.
            Err(ClientError::UnsupportedApi(_)) => Ok(()),
            result => result,
        }
    }

    async fn read_cluster_settings(self, layout: &mut Layout) -> Result<(), ClientError> {
        for topic in [OFFSETS, TRANSACTIONS, SHARE_STATE] {
            let exists = layout.partitions.keys().any(|it| &*it.topic == topic.name);
            let may_exist = exists || !layout.with_hidden_replicas.is_empty();
            if !may_exist && let Some(&broker) = layout.brokers.keys().next() {
                let factor = self.admin.factor_of(topic, broker).await?;
                layout
                    .restrictions
                    .uncreated
                    .extend(factor.map(|it| (topic, it)));
            }
        }
        layout.restrictions.drained = self.admin.drained_brokers().await?;
        for (id, broker) in &mut layout.brokers {
            broker.is_closed |= layout.restrictions.drained.contains(id);
        }
        Ok(())
    }
}
