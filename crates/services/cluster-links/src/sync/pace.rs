//! The time between the rounds of an idle link.
//!
//! Kafka cannot be asked for changes, so each round reads all metadata and offsets of the source. While no record arrives and no
//! group commits, rounds are spread out in proportion to their size. Watching for activity needs only this cluster.

use std::{
    hash::{DefaultHasher, Hash as _, Hasher as _},
    sync::Arc,
    time::Duration,
};

use ottla_client::{ClusterMetadata, Isolation, TopicPartition, admin::OffsetQuery};
use ottla_types::Saturate;

use crate::{View, service::Context};

/// The size of a round that causes no longer pause.
const FREE_BYTES: usize = 8000;
const IDLE_BYTES_PER_SECOND: usize = 900;
/// The longest pause, as a multiple of `sync.interval.ms`.
const MAX_INTERVALS: u32 = 24;
/// The rounds without activity after which a link is idle. Groups commit some time after their last record.
const QUIET_ROUNDS: u32 = 2;

/// The approximate size of the settings of one topic or group.
pub(super) const SETTINGS_BYTES: usize = 1400;
/// The approximate size of a question about one partition, or of one ACL.
pub(super) const ENTRY_BYTES: usize = 45;

/// The approximate size of the response that had `metadata`.
pub(super) fn size_of(metadata: &ClusterMetadata) -> usize {
    let topics = metadata.topics.iter().map(|(name, topic)| {
        let partitions = topic.partitions.iter();
        let sizes = partitions.map(|it| 18 + 4 * (it.replicas.len() + it.isr.len()));
        26 + name.len() + sizes.sum::<usize>()
    });
    topics.sum()
}

/// The recent activity of a link.
#[derive(Default)]
pub(super) struct Pace {
    quiet_rounds: u32,
    /// The last result of [`fingerprint`].
    seen: Option<u64>,
    /// The approximate size of the last round.
    pub(super) bytes: usize,
}

impl Pace {
    pub(super) const fn wake(&mut self) {
        self.quiet_rounds = 0;
    }

    pub(super) const fn count_round(&mut self) {
        self.quiet_rounds = self.quiet_rounds.saturating_add(1);
    }

    pub(super) const fn is_idle(&self) -> bool {
        self.quiet_rounds >= QUIET_ROUNDS
    }

    fn idle_pause(&self, interval: Duration) -> Duration {
        let seconds = self.bytes.saturating_sub(FREE_BYTES) / IDLE_BYTES_PER_SECOND;
        Duration::from_secs(seconds.saturate()).clamp(interval, interval * MAX_INTERVALS)
    }

    /// Whether a round is due, when the last one has ended `elapsed` ago. It is called once in each interval.
    pub(super) async fn is_due(
        &mut self,
        context: &Context<'_>,
        view: &View,
        elapsed: Duration,
    ) -> bool {
        let pause = self.idle_pause(context.settings.interval);
        let now = match pause > context.settings.interval {
            true => fingerprint(context, view).await,
            false => None,
        };
        if std::mem::replace(&mut self.seen, now) != now || now.is_none() {
            self.wake();
        }
        !self.is_idle() || elapsed >= pause
    }
}

/// A number that changes with this cluster's topics, and with the states and ends of the link's copies; `None` if they cannot be
/// read. The link then counts as active, and its round reports the cause.
async fn fingerprint(context: &Context<'_>, view: &View) -> Option<u64> {
    let (mut hasher, mut elsewhere) = (DefaultHasher::new(), Vec::new());
    view.ids.hash(&mut hasher);
    for (name, topic) in &view.closed {
        if topic
            .copy_of
            .as_ref()
            .is_some_and(|it| it.link == context.name)
        {
            topic.state.name().hash(&mut hasher);
            for replica in topic.led.values() {
                replica.position().map(|it| it.end).hash(&mut hasher);
            }
            elsewhere.extend((topic.led.len() < topic.partitions).then(|| Arc::clone(name)));
        }
    }
    if elsewhere.is_empty() {
        return Some(hasher.finish());
    }
    let metadata = context.target.describe_partitions(&elsewhere).await.ok()?;
    let queries = Vec::from_iter(metadata.topics.iter().flat_map(|(name, topic)| {
        let led = (topic.partitions.iter()).filter(|it| it.leader >= 0 && it.leader != view.broker);
        led.map(|it| {
            (
                TopicPartition::new(Arc::clone(name), it.index),
                OffsetQuery::Latest,
            )
        })
    }));
    let ends = context
        .target
        .partition_offsets(&queries, Isolation::ReadUncommitted);
    for end in ends.await.into_values() {
        end.ok()?.map(|it| it.offset).hash(&mut hasher);
    }
    Some(hasher.finish())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_large_rounds_are_spread_out_and_never_beyond_a_limit() {
        let pause = |bytes| {
            Pace {
                bytes,
                ..Pace::default()
            }
            .idle_pause(Duration::from_secs(5))
            .as_secs()
        };
        assert_eq!([0, 12_000, 80_000, usize::MAX].map(pause), [5, 5, 80, 120]);
    }
}
