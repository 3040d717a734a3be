//! The state of a cluster from which a plan is computed.

use std::{collections::BTreeMap, sync::Arc};

use ottla_types::{Saturate, TopicPartition};

use crate::{Admin, ClientError, admin::partitions::LogDir};

/// The brokers of a cluster and the places of its replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Layout {
    /// The brokers that are running, by node id.
    pub brokers: BTreeMap<i32, BrokerLayout>,
    /// The partitions of all topics.
    pub partitions: BTreeMap<TopicPartition, PartitionLayout>,
}

/// A running broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct BrokerLayout {
    /// Its rack.
    pub rack: Option<String>,
    /// Whether all its log directories are cordoned or offline, so that it takes no new replica.
    pub is_closed: bool,
    /// Free bytes in its other log directories, if it reports them.
    pub free_bytes: Option<u64>,
}

/// The replicas of a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct PartitionLayout {
    /// Node ids of its brokers, the preferred leader first. During a reassignment, its target.
    pub replicas: Vec<i32>,
    /// The leader, if there is one.
    pub leader: Option<i32>,
    /// Size of its largest replica in bytes.
    pub size: u64,
    /// During a reassignment, the brokers that will lose their replica. No plan changes such a
    /// partition.
    pub removing: Option<Vec<i32>>,
}

impl Admin {
    /// The brokers, and the places and sizes of all replicas.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`], and the first of [`Admin::describe_log_dirs`].
    pub async fn layout(&self) -> Result<Layout, ClientError> {
        let ongoing = self.list_partition_reassignments().await?;
        let metadata = self.describe_all_partitions().await?;
        let mut layout = Layout::default();
        for (name, topic) in &metadata.topics {
            ClientError::check(topic.error, None)?;
            for partition in &topic.partitions {
                let key = TopicPartition::new(Arc::clone(name), partition.index);
                let ongoing = ongoing.get(&key);
                let state = PartitionLayout {
                    replicas: ongoing.map_or_else(|| partition.replicas.clone(), |it| it.target()),
                    leader: (partition.leader >= 0).then_some(partition.leader),
                    size: 0,
                    removing: ongoing.map(|it| it.removing.clone()),
                };
                layout.partitions.insert(key, state);
            }
        }
        let ids: Vec<_> = metadata.brokers.keys().copied().collect();
        for (id, directories) in self.describe_log_dirs(&ids).await {
            let rack = metadata.brokers.get(&id).and_then(|it| it.rack.clone());
            layout.add_broker(id, rack, &directories?);
        }
        Ok(layout)
    }
}

impl Layout {
    fn add_broker(&mut self, id: i32, rack: Option<String>, directories: &[LogDir]) {
        for log in directories.iter().flat_map(|directory| &directory.replicas) {
            if let Some(partition) = self.partitions.get_mut(&log.partition) {
                partition.size = partition.size.max(log.size.saturate());
            }
        }
        let open = directories.iter();
        let open: Vec<_> = open
            .filter(|it| it.error.is_none() && !it.is_cordoned)
            .collect();
        let free = open.iter().try_fold(0_u64, |sum, directory| {
            Some(sum.saturating_add(directory.usable_bytes?.saturate()))
        });
        let broker = BrokerLayout {
            rack,
            is_closed: open.is_empty(),
            free_bytes: free,
        };
        self.brokers.insert(id, broker);
    }
}
