//! The replication factor of topics for which no setting names one.

use ottla_config::BrokerConfig;
use ottla_types::Saturate;

use crate::{Image, state::Broker};

/// The number of replicas that such a topic gets in a cluster with enough brokers.
pub const USUAL_REPLICAS: usize = 3;

const DEFAULT_FACTOR: &str = "default.replication.factor";

impl Image {
    /// The registered brokers that may get new replicas, including those that are down.
    pub fn open_brokers(&self) -> impl Iterator<Item = &Broker> {
        let all = self.cluster().brokers();
        all.filter(|it| !it.is_cordoned() && !self.configs().is_drained(it.id))
    }

    /// The replication factor that fits the cluster: the number of [`Self::open_brokers`], from 1 to [`USUAL_REPLICAS`].
    #[must_use]
    pub fn fitting_factor(&self) -> i16 {
        let brokers = self.open_brokers().take(USUAL_REPLICAS);
        brokers.count().max(1).saturate()
    }

    /// The replication factor of a new topic that names none: `default.replication.factor` if it is set, or else the highest
    /// number up to [`Self::fitting_factor`] that the topic policy allows.
    #[must_use]
    pub fn default_factor(&self, config: &BrokerConfig, topic: &str) -> i16 {
        if config.sets(DEFAULT_FACTOR) {
            return i16::try_from(config.topics.default_replication_factor).unwrap_or(i16::MAX);
        }
        let (fitting, policy) = (self.fitting_factor(), config.topic_policy());
        let is_allowed = |it: &i16| policy.check_replication_factor(topic, (*it).into()).is_ok();
        (1..=fitting).rev().find(is_allowed).unwrap_or(fitting)
    }
}
