//! The node as delayed delivery sees it.

use std::{
    collections::BTreeSet,
    sync::{Arc, Weak},
    time::Duration,
};

use ottla_client::{
    Isolation,
    relay::{Context as _, Failure},
};
use ottla_config::{ConfigMap, TopicConfig, Writer};
use ottla_delivery::{Batches, Extent, Host, Identity, Replica, Terms};
use ottla_metadata::{
    Consent, Image, delivery,
    state::{ConfigKind, Topic},
};
use ottla_node::Partition;
use ottla_protocol::broker::delivery_status::Mode;
use ottla_types::{
    BrokerId, ErrorCode, Now, Offset, Saturate, TopicPartition, WallMs,
    cluster_mirror::{FAILOVER, LINK},
};
use parking_lot::Mutex;

use crate::{admin::Shared, threads::dispatch::Dispatch};

#[derive(Debug)]
pub(super) struct NodeHost {
    shared: Weak<Shared>,
    dispatch: Arc<Dispatch>,
    cached: Mutex<Waiting>,
}

/// An image, and its waiting topics.
#[derive(Clone, Debug, Default)]
struct Waiting {
    image: Arc<Image>,
    topics: Arc<[Arc<Topic>]>,
}

impl NodeHost {
    pub(super) fn new(shared: &Arc<Shared>, dispatch: &Dispatch) -> Self {
        Self {
            shared: Arc::downgrade(shared),
            dispatch: Arc::new(dispatch.clone()),
            cached: Mutex::default(),
        }
    }

    fn waiting_topics(&self) -> Waiting {
        let mut cached = self.cached.lock();
        let image = self.dispatch.node.image();
        // An idle cluster publishes new images too, which share these parts.
        if !std::ptr::eq(cached.image.topics(), image.topics())
            || !std::ptr::eq(cached.image.configs(), image.configs())
        {
            let names = delivery::targets(&image).into_values().flatten();
            cached.topics = names
                .filter_map(|it| image.topics().by_name(&it).cloned())
                .collect();
        }
        cached.image = image;
        cached.clone()
    }

    /// The waiting topics with a leader that cannot deliver, and those leaders.
    pub(super) fn unserved(&self) -> BTreeSet<(Arc<str>, BrokerId)> {
        let Waiting { image, topics } = self.waiting_topics();
        let mut unserved = BTreeSet::new();
        for topic in &*topics {
            let leaders = topic
                .partitions
                .values()
                .filter_map(|it| image.cluster().broker(it.leader?));
            let others = leaders.filter(|it| !Consent::of(it.incarnation_id).delivers());
            unserved.extend(others.map(|it| (Arc::clone(&topic.name), it.id)));
        }
        unserved
    }
}

impl Host for NodeHost {
    fn led(&self) -> Vec<Arc<dyn Replica>> {
        let Some(node) = self.shared.upgrade().and_then(|it| it.serving_node()) else {
            return Vec::new();
        };
        let mut led = Vec::<Arc<dyn Replica>>::new();
        for topic in &*self.waiting_topics().topics {
            for (index, _) in topic
                .partitions
                .iter()
                .filter(|(_, it)| it.leader == Some(node.node_id()))
            {
                if let Some(partition) = node.hosted_partition(topic.id, index)
                    && let Some(position) = partition.mirror_position()
                {
                    let identity = Identity {
                        topic_id: topic.id,
                        partition: TopicPartition::new(Arc::clone(&topic.name), index.0),
                        epoch: position.epoch.0,
                    };
                    let dispatch = Arc::clone(&self.dispatch);
                    led.push(Arc::new(Led {
                        identity,
                        partition,
                        dispatch,
                    }));
                }
            }
        }
        led
    }

    fn now(&self) -> Now {
        self.dispatch.clock.now()
    }

    fn max_transaction_timeout(&self) -> Duration {
        Duration::from_millis(
            self.dispatch
                .node
                .config()
                .transactions
                .max_timeout_ms
                .saturate(),
        )
    }
}

/// A partition that this broker has led in one epoch.
#[derive(Debug)]
struct Led {
    identity: Identity,
    partition: Arc<Partition>,
    dispatch: Arc<Dispatch>,
}

fn failure(code: ErrorCode) -> Failure {
    Failure::of(ottla_client::ClientError::api(code))
}

impl Replica for Led {
    fn identity(&self) -> &Identity {
        &self.identity
    }

    fn terms(&self) -> Option<Terms> {
        self.extent().ok()?;
        let image = self.dispatch.node.image();
        let config = self.partition.config();
        let topic = image.topics().by_id(self.identity.topic_id)?;
        let delays = delivery::delays(&image, &topic.name)?;
        let link = image.configs().value(ConfigKind::TOPIC, &topic.name, LINK);
        let failover = link.and_then(|it| it.strip_prefix(FAILOVER));
        Some(Terms {
            mode: if config.access().admit(Writer::Producer, |_| false).is_err() {
                Mode::Closed
            } else if delivery::is_topic_paused(&image, &topic.name) {
                Mode::Paused
            } else {
                Mode::Active
            },
            obstacle: delivery::mismatch(
                &image,
                &topic.name,
                topic.partitions.len(),
                &delays.target,
            ),
            failover_ms: failover.and_then(|it| it.parse().ok()),
            is_failover: failover.is_some(),
            delays,
        })
    }

    fn max_batch_bytes(&self) -> usize {
        let node = &self.dispatch.node;
        let image = self.dispatch.node.image();
        let target = delivery::delays(&image, &self.identity.partition.topic).map(|it| it.target);
        let own = target.and_then(|it| image.configs().topic(&it).cloned());
        // A target with an invalid setting gets each record alone.
        TopicConfig::resolve(&node.config(), own.as_deref().unwrap_or(&ConfigMap::new()))
            .map_or(0, |it| it.max_delivered_bytes())
    }

    fn extent(&self) -> Result<Extent, Failure> {
        let position = self.partition.mirror_position();
        let position = position.filter(|it| it.epoch.0 == self.identity.epoch);
        let position = position.ok_or_else(|| failure(ErrorCode::NOT_LEADER_OR_FOLLOWER))?;
        let [start, stable, committed, end] = position.offsets.map(|it| it.0);
        Ok(Extent {
            start,
            stable,
            committed,
            end,
        })
    }

    fn read(
        &self,
        offset: i64,
        max_bytes: usize,
        isolation: Isolation,
    ) -> Result<Batches, Failure> {
        let now = self.dispatch.clock.now();
        let is_committed = isolation == Isolation::ReadCommitted;
        let read = (self.partition).read_batches(now, Offset(offset), max_bytes, is_committed);
        let (list, next) = read
            .map_err(failure)
            .context(format_args!("read offset {offset}"))?;
        // A follower's log may be truncated, so only a read within the epoch counts.
        self.extent().map(|_| Batches { list, next: next.0 })
    }

    fn trim(&self, offset: i64, now_ms: i64) -> Result<(), Failure> {
        let kept_from = WallMs(now_ms.saturating_sub(self.partition.config().delete_retention_ms));
        let now = self.dispatch.clock.now();
        let mut out = Vec::new();
        let trimmed = (self.partition).trim_delivered(now, Offset(offset), kept_from, &mut out);
        self.dispatch.carry_out(out);
        trimmed
            .map_err(failure)
            .context("delete the delivered records")
    }
}
