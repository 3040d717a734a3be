//! The controller mutation quota (KIP-599), which counts created and deleted partitions.
//!
//! Only the active controller charges it, before it decides a request. Topics that it then refuses are refunded.

use std::{collections::BTreeMap, time::Duration};

use ottla_metadata::Image;
use ottla_types::{ErrorCode, Saturate};

use super::call::Call;
use crate::admission::Admitted;

/// The charges for the topics of one request.
#[derive(Debug, Default)]
pub(crate) struct Mutations {
    /// Whether topics are refused while the bucket is overdrawn. Otherwise the client is only throttled.
    is_strict: bool,
    has_refused: bool,
    /// Partitions by topic.
    charged: BTreeMap<String, f64>,
}

impl Mutations {
    /// Charges each topic, in order. Returns the topics that may go to the controller, and those that exceed the
    /// quota. `cost` gives the name of a topic and the number of its partitions that change, if any do.
    pub(crate) fn charge<T>(
        call: &Call<'_>,
        is_strict: bool,
        topics: Admitted<Vec<T>>,
        cost: impl Fn(&Image, &T) -> Option<(String, i32)>,
    ) -> (Self, Admitted<Vec<T>>, Vec<T>) {
        let mut mutations = Self {
            is_strict,
            ..Self::default()
        };
        if !call.charges_mutations() {
            return (mutations, topics, Vec::new());
        }
        let (image, mut refused) = (call.node.image(), Vec::new());
        let topics = topics.map(|mut topics| {
            refused.extend(topics.extract_if(.., |topic| {
                let Some((name, partitions)) = cost(&image, topic).filter(|it| it.1 > 0) else {
                    return false;
                };
                let is_charged = call.take_mutations(partitions.into(), is_strict);
                if is_charged {
                    *mutations.charged.entry(name).or_default() += f64::from(partitions);
                }
                !is_charged
            }));
            topics
        });
        mutations.has_refused = !refused.is_empty();
        (mutations, topics, refused)
    }

    /// Refunds the topics that have failed. Returns the throttle time, which is at least that of a relayed response.
    pub(crate) fn settle<'r>(
        mut self,
        call: &Call<'_>,
        relayed_ms: i32,
        results: impl Iterator<Item = (&'r str, ErrorCode)>,
    ) -> Duration {
        let is_throttled = self.has_refused || !self.is_strict && !self.charged.is_empty();
        // After a timeout, the change may still happen.
        let failed =
            results.filter(|(_, code)| !code.is_none() && *code != ErrorCode::REQUEST_TIMED_OUT);
        let refund: f64 = failed
            .filter_map(|(name, _)| self.charged.remove(name))
            .sum();
        let now = call.now.mono;
        let debt =
            call.node
                .quotas()
                .mutations
                .with(now, call.client(), |bucket, window, quota| {
                    bucket.take(now, quota, -refund);
                    bucket.throttle(now, window, quota)
                });
        let own = debt.filter(|_| is_throttled).unwrap_or_default();
        own.max(Duration::from_millis(relayed_ms.saturate()))
    }
}

impl Call<'_> {
    fn charges_mutations(&self) -> bool {
        self.node.quotas().is_any_set() && self.node.active_controller() == self.node.node_id()
    }

    /// Takes tokens from the client's bucket. Returns `false` instead if it is overdrawn and `is_strict`.
    fn take_mutations(&self, partitions: f64, is_strict: bool) -> bool {
        let now = self.now.mono;
        let taken =
            self.node
                .quotas()
                .mutations
                .with(now, self.client(), |bucket, window, quota| {
                    let may_take = !is_strict || bucket.throttle(now, window, quota).is_zero();
                    if may_take {
                        bucket.take(now, quota, partitions);
                    }
                    may_take
                });
        taken.unwrap_or(true)
    }

    /// Charges the automatic creation of a topic, unless it exceeds the quota. A controller on another node does the
    /// same for the CreateTopics request that it gets.
    pub(super) fn may_auto_create(&self, name: &str) -> bool {
        !self.charges_mutations()
            || self.node.auto_creations().is_pending(name)
            || self.take_mutations(self.node.config().topics.num_partitions.into(), true)
    }
}
