//! The end offsets of partitions that are not being fetched from their leaders, so that their lag keeps growing while
//! they are stopped or the target is unavailable.

use std::{
    collections::BTreeMap,
    convert::Infallible,
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use ottla_client::{Admin, Connector, Isolation, TopicPartition, admin::OffsetQuery};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use crate::{context::Context, status::PartitionStatus};

const INTERVAL: Duration = Duration::from_secs(2);

/// The time for which a partition without a leader delays the results of the others.
const PATIENCE: Duration = Duration::from_secs(5);

/// A client whose calls give up after [`PATIENCE`].
pub(super) fn impatient(connector: &Connector) -> Admin {
    let mut connector = connector.clone();
    connector.config.api_timeout = connector.config.api_timeout.min(PATIENCE);
    Admin::new(connector)
}

/// The status of a partition whose end offset is kept up to date.
#[derive(Debug)]
pub(super) struct Watched {
    pub(super) status: PartitionStatus,
    /// Whether a fetch has reported the end since the last interval.
    is_fresh: AtomicBool,
}

impl Watched {
    /// Takes in the high watermark in a Fetch response of the leader.
    pub(super) fn fetched(&self, end: i64) {
        self.is_fresh.store(true, Ordering::Relaxed);
        self.status.set_end(end, Instant::now());
    }
}

/// The partitions that this process copies.
#[derive(Debug, Default)]
pub(super) struct Ends(Mutex<BTreeMap<TopicPartition, Weak<Watched>>>);

impl Ends {
    /// Lists `partition` in the flow's status until the result is dropped.
    pub(super) fn watch(&self, context: &Context, partition: &TopicPartition) -> Arc<Watched> {
        let watched = Arc::new(Watched {
            status: context
                .status
                .partition(&partition.topic, partition.partition.0),
            is_fresh: AtomicBool::new(true),
        });
        self.0
            .lock()
            .insert(partition.clone(), Arc::downgrade(&watched));
        watched
    }

    pub(super) async fn run(&self, context: &Context) -> Infallible {
        let source = &context.flow.source;
        let admin = impatient(&source.consumer.connector);
        let mut retry = context.retry(format!("Reading the end offsets of {}", source.alias));
        loop {
            sleep(INTERVAL).await;
            let (queries, mut failure) = (self.stale(), None);
            let asked_at = Instant::now();
            for (partition, end) in admin
                .partition_offsets(&queries, Isolation::ReadUncommitted)
                .await
            {
                let watched = self.0.lock().get(&partition).and_then(Weak::upgrade);
                match (
                    watched.filter(|it| !it.is_fresh.load(Ordering::Relaxed)),
                    end,
                ) {
                    (Some(watched), Ok(Some(end))) => watched.status.set_end(end.offset, asked_at),
                    (Some(watched), Err(error)) => {
                        watched.status.set_stale();
                        failure = Some(format!("{partition}: {error}"));
                    }
                    _ => {}
                }
            }
            match failure {
                // A longer pause would let the ends of the other partitions become stale.
                Some(failure) => {
                    retry.report(&failure);
                }
                None => retry.succeeded(),
            }
        }
    }

    fn stale(&self) -> Vec<(TopicPartition, OffsetQuery)> {
        let mut stale = Vec::new();
        self.0.lock().retain(|partition, watched| {
            let Some(watched) = watched.upgrade() else {
                return false;
            };
            if !watched.is_fresh.swap(false, Ordering::Relaxed) {
                stale.push((partition.clone(), OffsetQuery::Latest));
            }
            true
        });
        stale
    }
}
