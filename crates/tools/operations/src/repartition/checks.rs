//! The conditions on the cluster and the topic that a repartition needs. They are checked before anything is read.

use std::collections::BTreeMap;

use ottla_client::{
    AlterConfig, ClientError, ConfigResource, ErrorCode,
    admin::{acls::AclOperation, partitions::LogDir},
    relay::{Context as _, Failure},
};
use ottla_types::{
    Saturate, cluster_mirror,
    extensions::{client_ids, names::EVENT_STREAM},
    repartition::{COPY, Role, STATE, WORK_TOPICS, is_work_topic},
    system_topics::{OWNER, RESTORE_IN_PROGRESS, SystemTopic},
    text::{Quoted, abridged, joined},
};

use super::{
    Result, Tool, require,
    topics::{Settings, Topic},
};
use crate::{clients::Listing, deleted::DeletionPolicy};

/// The shortest time for which the original must be kept. The swap itself needs the copy to be kept for a moment.
const MIN_KEPT_MS: i64 = 60_000;

/// The facts about a topic that may be repartitioned.
#[derive(Debug)]
pub(super) struct Facts {
    pub(super) topic: Topic,
    pub(super) settings: Settings,
    pub(super) replicas: usize,
    /// The time for which the original can be undeleted after the swap.
    pub(super) kept_ms: i64,
    pub(super) clients: Listing,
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

    /// Lets the controller refuse a waiting topic or a target. Only it knows all waiting topics.
    async fn check_unpaired(&self, name: &str, settings: &Settings) -> Result<()> {
        if settings.role().is_some() {
            return Ok(());
        }
        let hold = vec![AlterConfig::set(STATE, Role::Copying.to_string())];
        let change = BTreeMap::from([(ConfigResource::topic(name), hold)]);
        let results = self.admin.submit_configs(&change, true).await.into_values();
        // Later checks have better words for other errors, such as those of Apache Kafka.
        let mut errors = results.filter_map(std::result::Result::err);
        let refusal = errors.find(|it| it.code() == Some(ErrorCode::POLICY_VIOLATION));
        refusal.map_or(Ok(()), |it| Err(Failure::of(it)))
    }

    /// Checks that `topic` can get `count` partitions.
    pub(super) async fn check(&self, topic: Topic, count: u32) -> Result<Facts> {
        let settings = self.settings(&topic.name).await?;
        check_kind(&topic.name, &settings)?;
        self.check_rights().await?;
        self.check_unpaired(&topic.name, &settings).await?;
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
        let probe = self.new_copy(&format!("{WORK_TOPICS}{COPY}probe"), count, &facts);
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

    /// The clients of applications. Only the releases that can repartition list them, so this checks the brokers too.
    pub(super) async fn clients(&self) -> Result<Listing> {
        const NEED: &str =
            "A repartition needs all registered brokers to be running, with this release of Ottla.";
        let mut listing = match Listing::load(self.admin).await {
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
        (listing.clients).retain(|it| it.identity.client_id != client_ids::RESTORE);
        Ok(listing)
    }

    /// The reason to wait for clients that read the topic. A consumer without a membership keeps its old positions, and
    /// may commit them over the translated ones. An event stream of the REST proxy notices the swap.
    pub(super) fn wait_for_readers(&self, clients: &Listing) -> Option<String> {
        let topic = &*self.names.topic;
        let readers = clients
            .of_topic(topic)
            .filter(|it| it.reads.contains_key(topic) && it.identity.library != EVENT_STREAM);
        let readers = Vec::from_iter(readers.map(|it| &it.identity));
        (!readers.is_empty() && !self.options.allows_readers).then(|| {
            format!(
                "These clients read the topic, and would skip or repeat records: {}. Stop them, or add --allow-readers to --finish.",
                abridged(readers, 10)
            )
        })
    }

    /// The reason to wait for producers that would not notice that the sealed topic refuses their records.
    pub(super) fn wait_for_writers(&self, clients: &Listing) -> Option<String> {
        let topic = &*self.names.topic;
        let writers = clients.of_topic(topic).filter(|client| {
            let mut connections = client.connections.iter();
            (client.has_more_topics || client.writes.contains_key(topic))
                && connections.any(|(_, it)| it.writes_without_acks)
        });
        let writers = Vec::from_iter(writers.map(|it| &it.identity));
        (!writers.is_empty()).then(|| {
            format!(
                "These clients write the topic with acks=0, and would lose records without an error: {}. Stop them.",
                abridged(writers, 10)
            )
        })
    }

    /// The size of the largest replica of each partition of `topic`, if the brokers have it.
    pub(super) async fn sizes(&self, topic: &Topic) -> Result<BTreeMap<i32, u64>> {
        let mut sizes = BTreeMap::new();
        for (_, directories) in self.directories().await? {
            let logs = directories.into_iter().flat_map(|it| it.replicas);
            for log in logs.filter(|it| it.partition.topic == topic.name) {
                let size = sizes.entry(log.partition.partition.0).or_default();
                *size = u64::max(*size, log.size.saturate());
            }
        }
        Ok(sizes)
    }

    async fn directories(&self) -> Result<Vec<(i32, Vec<LogDir>)>> {
        let brokers = self.admin.brokers().await.context("list the brokers")?;
        let brokers = Vec::from_iter(brokers.iter().map(|it| it.id));
        let answers = self.admin.describe_log_dirs(&brokers).await.into_iter();
        let each = answers.map(|(broker, it)| {
            Ok((
                broker,
                it.context(format_args!("describe the disks of broker {broker}"))?,
            ))
        });
        each.collect()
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

    /// The reason why the brokers have no room for `bytes` more of a copy with `count` partitions, if they have none.
    pub(super) async fn lack_of_space(
        &self,
        facts: &Facts,
        count: u32,
        bytes: u64,
    ) -> Result<Option<String>> {
        let brokers = self.directories().await?;
        let (count, replicas): (u64, u64) = (count.into(), facts.replicas.saturate());
        let hosted = (count * replicas).div_ceil(brokers.len().max(1).saturate());
        let needed: i64 = (bytes / count * hosted.min(count)).saturate();
        let mut lacks = brokers.iter().filter_map(|(broker, directories)| {
            let logs = directories.iter().flat_map(|it| &it.replicas);
            let original = logs.filter(|it| it.partition.topic == facts.topic.name);
            let sizes = directories.iter().filter_map(|it| it.total_bytes.zip(it.usable_bytes));
            // Directories with about the same sizes are on one volume.
            let volumes = BTreeMap::from_iter(sizes.map(|it| ((it.0, it.1 >> 24), it)));
            let space = volumes.values().fold((0, 0), |sum, it| (sum.0 + it.0, sum.1 + it.1));
            let lack = shortage(space, needed, original.map(|it| it.size).sum())?;
            Some(format!(
                "Broker {broker} needs {} MiB more disk space. With the copy, its disks would be over 80% full, where it \
                 erases deleted topics early, so the original could not be undeleted.",
                (lack >> 20) + 1
            ))
        });
        Ok(lacks.next())
    }
}

/// The bytes that volumes with these total and usable sizes lack, to take `needed` more and still keep a deleted topic of
/// `kept` bytes. Above 80%, a broker keeps deleted topics only in a hundredth of its usable space.
fn shortage(space: (i64, i64), needed: i64, kept: i64) -> Option<i64> {
    let (total, usable) = space;
    let wanted = (total / 5).min(kept.saturating_mul(100));
    Some(needed.saturating_add(wanted) - usable).filter(|it| *it > 0)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_copy_must_leave_room_to_keep_the_original() {
        assert_eq!(shortage((1000, 500), 300, 300), None);
        assert_eq!(shortage((1000, 490), 300, 300), Some(10));
        assert_eq!(shortage((1000, 101), 1, 1), None);
        assert_eq!(shortage((1000, 101), 2, 2), Some(101));
    }
}
