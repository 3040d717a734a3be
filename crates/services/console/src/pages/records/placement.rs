//! Chooses the partition for a record that is sent again.

use std::{collections::BTreeSet, time::Duration};

use axum::http::StatusCode;
use ottla_client::{TopicMetadata, protocol::broker::hash::key_hash};
use ottla_operations::records::{Budget, Direction, Record, Scan, Search, Topic};

use ottla_types::{Saturate, repartition::Partitioner};

use crate::error::{Error, Result};

const SAMPLE_BUDGET: Budget = Budget::new(200, 16 << 20, Duration::from_secs(2));
/// A partitioner counts as observed once the chance that it fits the newest keys by accident is below one in this.
const ODDS: usize = 1000;

/// The way in which a topic's producers place keys.
pub(super) struct Placement {
    /// The topic's metadata, with its recorded or observed partitioner.
    topic: TopicMetadata,
    /// The partitioners that agree with the partitions of all records that have stayed in their own.
    fitting: Vec<Partitioner>,
}

impl Placement {
    /// Adding partitions leaves no trace in a topic, so without a recorded partitioner this looks at the newest records.
    pub(super) async fn of(topic: &Topic) -> Result<Self> {
        let mut placement = Self {
            topic: topic.metadata().clone(),
            fitting: Partitioner::ALL.to_vec(),
        };
        if placement.topic.partitioner.is_none() && topic.partition_count() > 1 {
            placement.topic.partitioner = match newest(topic).await {
                Err(error) if error.status == StatusCode::FORBIDDEN => None,
                records => placement.observe(&records?),
            };
        }
        Ok(placement)
    }

    /// The only partitioner that explains the last record of each of the newest keys.
    fn observe(&self, newest: &[Record]) -> Option<Partitioner> {
        let mut candidates = Partitioner::ALL.to_vec();
        let mut keys = BTreeSet::new();
        let mut odds = 1_usize;
        for record in newest {
            let Some(key) = record.content.key.as_deref().filter(|it| keys.insert(*it)) else {
                continue;
            };
            candidates.retain(|it| fits(*it, key, record.partition, self.topic.partitions.len()));
            odds = odds.saturating_mul(self.topic.partitions.len());
            if let [only] = candidates[..]
                && odds >= ODDS
            {
                return Some(only);
            }
        }
        None
    }

    /// The partition for a copy of `record`. That is the one for its key if the partitioner is known. Otherwise the record's
    /// `home` in this topic comes first. Records without a key stay together, and so in order.
    pub(super) fn destination(&mut self, record: &Record, home: Option<i32>) -> i32 {
        let count = self.topic.partitions.len();
        let home = home.filter(|it| Saturate::<usize>::saturate(*it) < count);
        let key = record.content.key.as_deref();
        let by_key = key.and_then(|key| self.topic.partition_for_key(key));
        let by_key = by_key.map(Saturate::<i32>::saturate);
        if let (None, Some(key), Some(home)) = (self.topic.partitioner, key, home) {
            self.fitting.retain(|it| fits(*it, key, home, count));
        }
        let chosen = match self.topic.partitioner {
            Some(_) => by_key.or(home),
            None => home.or(by_key),
        };
        let source: usize = record.partition.saturate();
        chosen.unwrap_or_else(|| (source % count.max(1)).saturate())
    }

    /// Whether records stay in partitions to which no usual partitioner would send their keys.
    pub(super) const fn is_doubtful(&self) -> bool {
        self.fitting.is_empty()
    }
}

/// Whether `partitioner` sends `key` to `partition`, of `count`.
fn fits(partitioner: Partitioner, key: &[u8], partition: i32, count: usize) -> bool {
    key_hash(partitioner, Some(key)).is_none_or(|hash| {
        Saturate::<usize>::saturate(hash) % count == Saturate::<usize>::saturate(partition)
    })
}

async fn newest(topic: &Topic) -> Result<Vec<Record>> {
    let partitions = Vec::from_iter(topic.metadata().partitions.iter().map(|it| it.index));
    let resolved = Search::new(Direction::Backward)
        .resolve(topic, &partitions)
        .await;
    let scan = Scan::new(
        topic.clone(),
        resolved.map_err(Error::from)?.plan,
        SAMPLE_BUDGET,
    );
    Ok(scan.collect(SAMPLE_BUDGET.bytes.saturate()).await?.records)
}

#[cfg(test)]
mod tests {
    use ottla_client::{ErrorCode, PartitionMetadata, Uuid, partition_for_key};
    use ottla_operations::records::Content;

    use super::*;
    use crate::pages::records::sample;

    #[test]
    fn a_copy_returns_to_its_partition_or_follows_its_key() {
        let destination = |record: &Record, home, count| {
            let partition = |index| PartitionMetadata {
                index,
                error: ErrorCode::NONE,
                leader: 0,
                leader_epoch: 0,
                replicas: Vec::new(),
                isr: Vec::new(),
            };
            let topic = TopicMetadata {
                delays: None,
                error: ErrorCode::NONE,
                id: Uuid::ZERO,
                is_internal: false,
                partitions: (0..count).map(partition).collect(),
                partitioner: None,
            };
            Placement {
                topic,
                fitting: Vec::new(),
            }
            .destination(record, home)
        };
        let mut record = sample(Content::default());
        assert_eq!(destination(&record, Some(4), 5), 4);
        assert_eq!(destination(&record, Some(5), 5), 2);
        assert_eq!(destination(&record, None, 2), 0);
        record.content.key = Some("k".into());
        assert_eq!(
            Saturate::<usize>::saturate(destination(&record, None, 97)),
            partition_for_key(b"k", 97)
        );
    }
}
