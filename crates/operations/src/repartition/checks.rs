//! The conditions on the cluster and the topic that a repartition needs. They are checked before anything is read.

use std::collections::BTreeMap;

use ottla_client::{
    ClientError, ConfigResource, ErrorCode,
    admin::acls::AclOperation,
    relay::{Context as _, Failure},
};
use ottla_types::{
    Saturate, cluster_mirror,
    repartition::{COPY_SUFFIX, WORK_TOPICS, is_work_topic},
    system_topics::{OWNER, RESTORE_IN_PROGRESS, SystemTopic},
    text::{Quoted, joined},
};

use super::{
    Result, Tool, require,
    topics::{Settings, Topic},
};
use crate::{clients::Listing, deleted::DeletionPolicy};

/// The shortest time for which the original must be kept. The swap itself needs the copy to be kept for a moment.
const MIN_KEPT_MS: i64 = 60_000;
/// The space that must stay free, unless that is more than a twentieth of the volume.
const SPARE_BYTES: i64 = 1 << 30;

/// The facts about a topic that may be repartitioned.
#[derive(Debug)]
pub(super) struct Facts {
    pub(super) topic: Topic,
    pub(super) settings: Settings,
    pub(super) replicas: usize,
    /// The time for which the original can be undeleted after the swap.
    pub(super) kept_ms: i64,
    /// A sentence that names the topic's clients, if it has any.
    pub(super) clients: Option<String>,
}

impl Tool<'_> {
    pub(super) fn check_name(&self) -> Result<()> {
        let name = &self.names.topic;
        let is_legal = |it: char| it.is_ascii_alphanumeric() || "._-".contains(it);
        require(
            (1..250).contains(&name.len()) && name.chars().all(is_legal),
            || {
                format!(
                    "{} is not the name of a topic. A repartition takes one name, and no pattern.",
                    Quoted(name)
                )
            },
        )?;
        require(!is_work_topic(name), || {
            format!(
                "{name} belongs to the repartition of another topic. `ottla health` names that topic."
            )
        })
    }

    /// Checks that `topic` can get `count` partitions.
    pub(super) async fn check(&self, topic: Topic, count: u32) -> Result<Facts> {
        let settings = self.settings(&topic.name).await?;
        check_kind(&topic.name, &settings)?;
        self.check_rights().await?;
        let clients = self.clients().await?;
        let kept_ms = self.check_deletion().await?;
        require(!self.is_closed(&topic).await?, || {
            format!(
                "The undelete of {} has not finished. Run it again first.",
                topic.name
            )
        })?;
        let facts = Facts {
            replicas: self.replication_factor().await?,
            topic,
            settings,
            kept_ms,
            clients,
        };
        // The controller checks its policy, the placement, and that no node runs Apache Kafka.
        let probe = self.new_copy(&format!("{WORK_TOPICS}probe{COPY_SUFFIX}"), count, &facts);
        let validated = self.admin.validate_topic(&probe).await;
        validated.context("create the copy").map(|_| facts)
    }

    async fn check_rights(&self) -> Result<()> {
        let topic = &self.names.topic;
        let wanted = [
            AclOperation::READ,
            AclOperation::DELETE,
            AclOperation::ALTER_CONFIGS,
        ];
        let missing = self.admin.missing_rights(topic, &wanted).await;
        let missing = missing.context("read your rights")?;
        require(missing.is_empty(), || {
            format!(
                "You lack these rights on the topic {topic}: {}.",
                joined(&missing)
            )
        })
    }

    /// Names the topic's clients. Only the releases that can repartition list their clients, so this checks the brokers too.
    async fn clients(&self) -> Result<Option<String>> {
        const NEED: &str =
            "A repartition needs all registered brokers to be running, with this release of Ottla.";
        let listing = match Listing::load(self.admin).await {
            Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => {
                return Err(Failure::new(format!(
                    "The brokers run Apache Kafka or an older Ottla. {NEED}"
                )));
            }
            listing => listing.context("list the clients")?,
        };
        require(listing.unanswered.is_empty(), || {
            format!("{} {NEED}", listing.unanswered.join(" "))
        })?;
        Ok(listing.users_of(&self.names.topic))
    }

    /// Checks that the topics can be deleted, and the original undeleted. Returns the time for which it can.
    async fn check_deletion(&self) -> Result<i64> {
        const ACTION: &str = "read the settings of the brokers";
        let (names, admin) = (&self.names, self.admin);
        let policy = DeletionPolicy::load(admin).await.context(ACTION)?;
        require(policy.unanswered.is_empty(), || policy.unanswered.join(" "))?;
        let mut all = [&names.topic, &names.copy, &names.journal].into_iter();
        if let Some(refusal) = all.find_map(|it| policy.refusal(it)) {
            return Err(Failure::new(format!(
                "A repartition deletes topics, but {refusal}"
            )));
        }
        let brokers = admin.brokers().await.context(ACTION)?;
        let brokers = Vec::from_iter(brokers.iter().map(|it| ConfigResource::broker(it.id)));
        for entries in admin
            .describe_config_keys(&brokers, &["delete.topic.enable"])
            .await
        {
            let entries = entries.context(ACTION)?;
            require(
                entries
                    .iter()
                    .all(|it| it.value.as_deref() != Some("false")),
                || "A repartition deletes topics, but delete.topic.enable is false.".to_owned(),
            )?;
        }
        let topic = [names.topic.to_string()];
        let kept_ms = policy.retention_ms(admin, &topic).await.context(ACTION)?;
        require(kept_ms >= MIN_KEPT_MS, || {
            format!(
                "The original could not be undeleted after the swap, since the cluster keeps deleted topics for {kept_ms} ms. \
                 Set ottla.deleted.topic.retention.ms to at least {MIN_KEPT_MS}, with Ottla on all controllers."
            )
        })
        .map(|()| kept_ms)
    }

    /// The most replicas that a partition has, without those that a reassignment is removing.
    async fn replication_factor(&self) -> Result<usize> {
        const ACTION: &str = "read the replicas of the topic";
        let topic = &self.names.topic;
        let moves = self.admin.reassignments().await.context(ACTION)?;
        let metadata = self.admin.describe_partitions(std::slice::from_ref(topic));
        let metadata = metadata.await.context(ACTION)?;
        let partitions = metadata.topics.values().flat_map(|it| &it.partitions);
        let counts = partitions.map(|it| {
            let moved = moves.get(&(Clone::clone(topic), it.index));
            (it.replicas.len()).saturating_sub(moved.map_or(0, |it| it.removing.len()))
        });
        let unknown = ClientError::api(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        counts.max().ok_or(unknown).context(ACTION)
    }

    /// The reason why the brokers have no room for `bytes` more of a copy with `count` partitions, if they have none. A
    /// full disk stops producers, and erases deleted topics such as the original.
    pub(super) async fn lack_of_space(
        &self,
        facts: &Facts,
        count: u32,
        bytes: u64,
    ) -> Result<Option<String>> {
        let brokers = self.admin.brokers().await.context("list the brokers")?;
        let brokers = Vec::from_iter(brokers.iter().map(|it| it.id));
        let (count, replicas): (u64, u64) = (count.into(), facts.replicas.saturate());
        let hosted = (count * replicas).div_ceil(brokers.len().max(1).saturate());
        let needed: i64 = (bytes / count * hosted.min(count)).saturate();
        for (broker, directories) in self.admin.describe_log_dirs(&brokers).await {
            let directories =
                directories.context(format_args!("read the free space of broker {broker}"))?;
            // Directories with the same sizes are on one volume.
            let sizes = directories.iter().filter(|it| it.error.is_none());
            let volumes = sizes.filter_map(|it| {
                Some(((it.total_bytes?, it.usable_bytes? >> 24), it.usable_bytes?))
            });
            let volumes = BTreeMap::from_iter(volumes);
            let room = volumes
                .iter()
                .map(|(sizes, free)| free - SPARE_BYTES.min(sizes.0 / 20));
            let room: i64 = room.sum();
            if room < needed {
                return Ok(Some(format!(
                    "Broker {broker} lacks {} MiB of disk space for its part of the copy and a reserve.",
                    ((needed - room) >> 20) + 1
                )));
            }
        }
        Ok(None)
    }
}

/// Refuses the topics whose offsets or partitions something else depends on.
fn check_kind(name: &str, settings: &Settings) -> Result<()> {
    let link = settings.get(cluster_mirror::STATE);
    let reason = if SystemTopic::of(name, settings.get(OWNER))
        .or_else(|| SystemTopic::named(name))
        .is_some()
    {
        "is a system topic"
    } else if settings.is_on("remote.storage.enable") {
        "is tiered, and its remote segments cannot change their partition or name"
    } else if link.is_some_and(|it| it != "open") {
        "is a link's copy of another cluster's topic, or sealed by a promote"
    } else if settings.is_on(RESTORE_IN_PROGRESS) {
        "is being restored"
    } else if settings.is_on("errors.deadletterqueue.group.enable") {
        "takes the dead letters of share groups, whose partitions do not follow their keys"
    } else {
        return Ok(());
    };
    Err(Failure::new(format!(
        "{name} cannot be repartitioned, since it {reason}."
    )))
}
