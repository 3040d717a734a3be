//! Refuses a feature while a node of the cluster lacks it.

use std::collections::BTreeSet;

use ottla_types::ErrorCode;

use super::Controller;
use crate::{Consent, Refusal, state::ConfigMap};

impl Controller {
    /// Checks that all registered brokers and voters have a feature.
    pub(super) fn check_support(
        &self,
        has_feature: fn(Consent) -> bool,
        feature: &str,
    ) -> Result<(), Refusal> {
        let cluster = self.image.cluster();
        let voters = self.reports.voters.iter();
        let voters = voters.filter_map(|id| Some((*id, cluster.controller(*id)?.incarnation_id)));
        let nodes = cluster
            .brokers()
            .map(|it| (it.id, it.incarnation_id))
            .chain(voters);
        let others = nodes.filter(|(_, it)| !has_feature(Consent::of(*it)));
        let others = BTreeSet::from_iter(others.map(|(id, _)| id));
        let others = Vec::from_iter(others.iter().map(ToString::to_string));
        let message = match others.as_slice() {
            [] => return Ok(()),
            [id] => format!(
                "Node {id} runs Apache Kafka or an Ottla without {feature}. Upgrade it, or unregister it if it is \
                 gone for good."
            ),
            ids => format!(
                "Nodes {} run Apache Kafka or an Ottla without {feature}. Upgrade them, or unregister those that are \
                 gone for good.",
                ids.join(", ")
            ),
        };
        Err(Refusal::new(ErrorCode::POLICY_VIOLATION, message))
    }

    /// Checks a change that turns on the retry backoff or the key order of a share group. Turning them off always works.
    pub(super) fn check_queue_support(
        &self,
        next: &ConfigMap,
        changed: &[&str],
    ) -> Result<(), Refusal> {
        for (key, off) in [
            ("ottla.share.retry.backoff.ms", "0"),
            ("ottla.share.ordering", "none"),
        ] {
            if changed.contains(&key) && next.get(key).is_some_and(|it| it.trim() != off) {
                self.check_support(Consent::serves_queues, key)?;
            }
        }
        Ok(())
    }
}
