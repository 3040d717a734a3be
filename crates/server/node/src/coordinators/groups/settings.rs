//! The state that all group coordinators of a node share: their settings, and the topics of the cluster.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
    time::Duration,
};

use arc_swap::ArcSwap;
use ottla_config::{BrokerConfig, ConfigMap, describe_group};
use ottla_groups::{
    Assignor, ConsumerGroupConfig, ConsumerGroupSettings, GroupConfig, MigrationPolicy,
    ShareGroupConfig, ShareGroupSettings, StreamsGroupConfig, StreamsGroupSettings, Topic, Topics,
    broker::OwnSettings,
};
use ottla_metadata::{
    Image, deleted,
    state::{Topic as TopicRecord, topic_changes},
};
use ottla_types::{BrokerId, Offset, Saturate, TopicId};
use parking_lot::Mutex;

/// The number of images whose deletions are remembered. A coordinator that is further behind reviews all its saved offsets.
const RECENT_IMAGES: usize = 64;

/// The settings of the group coordinators.
#[derive(Debug)]
pub(crate) struct GroupSettings {
    /// With the current settings of single groups.
    config: Mutex<GroupConfig>,
    /// The settings of groups without their own. Some are dynamic broker settings.
    defaults: ArcSwap<OwnSettings>,
    /// The published metadata image.
    image: Arc<ArcSwap<Image>>,
    topics: Mutex<KnownTopics>,
    /// The position of the last image that has deleted, undeleted or purged a topic.
    last_deletion_change: AtomicI64,
    /// The topics that recent images have deleted, undeleted or purged, by position, the newest first.
    recent_deletions: Mutex<VecDeque<(Offset, Vec<TopicId>)>>,
}

/// The topics of a metadata image. They are updated when a group needs them.
#[derive(Debug, Default)]
struct KnownTopics {
    image: Arc<Image>,
    topics: Arc<Topics>,
}

impl GroupSettings {
    pub(crate) fn new(config: &BrokerConfig, image: Arc<ArcSwap<Image>>) -> Self {
        Self {
            config: Mutex::new(group_config(config)),
            defaults: ArcSwap::from_pointee(own_settings(config, &ConfigMap::new())),
            image,
            topics: Mutex::default(),
            recent_deletions: Mutex::default(),
            last_deletion_change: AtomicI64::new(Offset::NONE.0),
        }
    }

    pub(super) fn config(&self) -> GroupConfig {
        self.config.lock().clone()
    }

    pub(super) fn defaults(&self) -> OwnSettings {
        **self.defaults.load()
    }

    /// Applies a changed broker configuration.
    pub(crate) fn reconfigure(&self, config: &BrokerConfig) {
        self.defaults
            .store(Arc::new(own_settings(config, &ConfigMap::new())));
    }

    /// Keeps the settings of a group for coordinators that are created later.
    pub(crate) fn set(&self, group: &Arc<str>, settings: Option<OwnSettings>) {
        let mut config = self.config.lock();
        match settings {
            Some(settings) => _ = config.overrides.insert(Arc::clone(group), settings),
            None => _ = config.overrides.remove(group),
        }
    }

    pub(super) fn image(&self) -> Arc<Image> {
        self.image.load_full()
    }

    /// Notes that `image` deletes, undeletes or purges `topics`. To be called before it is published.
    pub(crate) fn note_deletion_change(&self, image: &Image, topics: &[TopicId]) {
        let mut recent = self.recent_deletions.lock();
        recent.push_front((image.position().offset, topics.to_vec()));
        recent.truncate(RECENT_IMAGES);
        self.last_deletion_change
            .store(image.position().offset.0, Ordering::Release);
    }

    /// The topics that were deleted, undeleted or purged after `position`; `None` if it is too old.
    pub(super) fn deletion_changes_after(&self, position: Offset) -> Option<Vec<TopicId>> {
        let recent = self.recent_deletions.lock();
        let newer = recent.iter().take_while(|it| it.0 > position);
        (newer.clone().count() < RECENT_IMAGES)
            .then(|| newer.flat_map(|it| &it.1).copied().collect())
    }

    pub(super) fn last_deletion_change(&self) -> Offset {
        Offset(self.last_deletion_change.load(Ordering::Acquire))
    }

    /// The topics of the published image.
    pub(super) fn topics(&self) -> Arc<Topics> {
        let image = self.image.load_full();
        let mut known = self.topics.lock();
        if !Arc::ptr_eq(&known.image, &image) {
            known.follow(image);
        }
        Arc::clone(&known.topics)
    }
}

impl KnownTopics {
    fn follow(&mut self, image: Arc<Image>) {
        let at = image.position().offset;
        let racks = racks(&image);
        let old = if racks == self::racks(&self.image) {
            std::mem::replace(&mut self.image, Arc::clone(&image))
        } else {
            // Every topic may have replicas in these racks.
            self.topics = Arc::default();
            self.image = Arc::clone(&image);
            Arc::default()
        };
        for id in deleted::changes(&old, &image) {
            let kept = deleted::note(&image, id).filter(|_| deleted::is_kept(&image, id));
            Arc::make_mut(&mut self.topics).set_kept(id, kept.map(|it| it.partitions));
        }
        let changes = topic_changes(&old, &image);
        if changes.removed.is_empty() && changes.changed.is_empty() {
            return;
        }
        let topics = Arc::make_mut(&mut self.topics);
        for topic in &changes.removed {
            topics.remove(at, &topic.name);
        }
        let changed = changes.changed.iter().map(|(topic, _)| (topic.id, topic));
        let changed: BTreeMap<_, _> = changed.collect();
        for topic in changed.values() {
            topics.insert(at, with_racks(topic, &racks));
        }
    }
}

fn racks(image: &Image) -> BTreeMap<BrokerId, String> {
    let brokers = image.cluster().brokers();
    brokers
        .filter_map(|broker| Some((broker.id, broker.rack.clone()?)))
        .collect()
}

fn with_racks(topic: &TopicRecord, racks: &BTreeMap<BrokerId, String>) -> Topic {
    let partitions = topic.partitions.indexes().map(|index| {
        let partition = topic.partition(index);
        let replicas = partition.iter().flat_map(|partition| &partition.replicas);
        replicas
            .filter_map(|id| racks.get(id))
            .collect::<Vec<&String>>()
    });
    let partitions: Vec<_> = partitions.collect();
    Topic::new(Arc::clone(&topic.name), topic.id, &partitions)
}

/// The effective settings of a group: its own overrides, and the node's values for the other keys.
pub(crate) fn own_settings(node: &BrokerConfig, overrides: &ConfigMap) -> OwnSettings {
    let number = |name: &str| {
        let described = describe_group(node, overrides, Some(&[name]));
        let value = described.into_iter().next().and_then(|it| it.value);
        value.and_then(|value| value.parse().ok()).unwrap_or(0_i32)
    };
    let duration = |name: &str| Duration::from_millis(number(name).saturate());
    OwnSettings {
        consumer: ConsumerGroupSettings {
            session_timeout: duration("consumer.session.timeout.ms"),
            heartbeat_interval_ms: number("consumer.heartbeat.interval.ms"),
            assignment_interval: duration("consumer.assignment.interval.ms"),
        },
        share: ShareGroupSettings {
            session_timeout: duration("share.session.timeout.ms"),
            heartbeat_interval_ms: number("share.heartbeat.interval.ms"),
            assignment_interval: duration("share.assignment.interval.ms"),
        },
        streams: StreamsGroupSettings {
            session_timeout: duration("streams.session.timeout.ms"),
            heartbeat_interval_ms: number("streams.heartbeat.interval.ms"),
            assignment_interval: duration("streams.assignment.interval.ms"),
            initial_rebalance_delay: duration("streams.initial.rebalance.delay.ms"),
            standby_replicas: number("streams.num.standby.replicas").saturate(),
        },
    }
}

fn group_config(config: &BrokerConfig) -> GroupConfig {
    let minutes = |minutes: i32| i64::from(minutes).saturating_mul(60_000);
    let millis = |ms: i64| Duration::from_millis(ms.saturate());
    let groups = &config.groups;
    let assignors = groups.consumer_assignors.iter();
    let assignors = assignors.filter_map(|name| {
        let class = name.strip_prefix("org.apache.kafka.coordinator.group.assignor.");
        let name = class
            .and_then(|class| class.strip_suffix("Assignor"))
            .unwrap_or(name);
        let mut known = [Assignor::Uniform, Assignor::Range].into_iter();
        known.find(|assignor| assignor.name().eq_ignore_ascii_case(name))
    });
    let migration = match &*groups.consumer_migration_policy.to_ascii_lowercase() {
        "upgrade" => MigrationPolicy::Upgrade,
        "downgrade" => MigrationPolicy::Downgrade,
        "disabled" => MigrationPolicy::Disabled,
        _ => MigrationPolicy::Bidirectional,
    };
    GroupConfig {
        min_session_timeout_ms: groups.min_session_timeout_ms,
        max_session_timeout_ms: groups.max_session_timeout_ms,
        max_size: groups.max_size.saturate(),
        initial_rebalance_delay_ms: groups.initial_rebalance_delay_ms,
        offset_metadata_max_size: config.offsets.metadata_max_bytes.saturate(),
        offsets_retention_ms: minutes(config.offsets.retention_minutes),
        offsets_retention_check_interval: millis(config.offsets.retention_check_interval_ms),
        offset_commit_timeout: millis(config.offsets.commit_timeout_ms.into()),
        defaults: own_settings(config, &ConfigMap::new()),
        consumer: ConsumerGroupConfig {
            max_size: groups.consumer_max_size.saturate(),
            assignors: assignors.collect(),
            migration,
            regex_refresh_interval: millis(groups.consumer_regex_refresh_interval_ms.into()),
        },
        share: ShareGroupConfig {
            max_size: groups.share_max_size.saturate(),
            initialize_retry_interval: millis(groups.share_initialize_retry_interval_ms.into()),
        },
        streams: StreamsGroupConfig {
            max_size: groups.streams_max_size.saturate(),
        },
        ..GroupConfig::default()
    }
}
