//! The state of all links, in the compacted topic `__ottla_mirrors`.

mod records;
mod unreadable;

use std::{ops::ControlFlow, sync::Arc, time::Duration};

use ottla_client::{
    Admin, ClientError, Connector, ConsumerConfig, Decompressor, ErrorCode, Notices,
    PartitionBatches,
    relay::{BatchFetcher, Retries, TailOptions, Tailed, TopicTail, produce_once},
};
use ottla_records::{BatchBuilder, Compression, RecordDraft, WallMs};
use ottla_types::{TopicId, cluster_mirror::STATE_TOPIC};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};

pub(crate) use self::records::{
    AclOwner, Action, Binding, Change, Claim, CopiedOffset, Fact, Fork, Key, Link, Records,
    Replacement, Value,
};
use crate::{Context as _, Failure};

/// The size above which changes are split into several batches.
const BATCH_BYTES: usize = 256 << 10;
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// The records that were read. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Shared(Arc<Mutex<(TopicId, Records)>>);

impl Shared {
    /// The guard must not be held across an `await`.
    pub(crate) fn read(&self) -> MappedMutexGuard<'_, Records> {
        MutexGuard::map(self.0.lock(), |it| &mut it.1)
    }
}

/// A reader and writer of the topic.
#[derive(Debug)]
pub(crate) struct Store {
    fetcher: BatchFetcher,
    admin: Admin,
    records: Shared,
    reading: tokio::sync::Mutex<()>,
}

impl Store {
    pub(crate) fn new(mut connector: Connector, records: Shared) -> Self {
        // Retries are normal while brokers learn of the new topic, and a lasting failure is returned.
        connector.config.notices = Notices::new(|notice| tracing::debug!("{}", notice.text));
        let config = ConsumerConfig {
            fetch_max_wait: Duration::ZERO,
            ..ConsumerConfig::default()
        };
        Self {
            fetcher: BatchFetcher::new(connector.clone(), config),
            admin: Admin::new(connector),
            records,
            reading: tokio::sync::Mutex::default(),
        }
    }

    pub(crate) fn read(&self) -> MappedMutexGuard<'_, Records> {
        self.records.read()
    }

    /// Reads all records that were written before the call.
    pub(crate) async fn refresh(&self) -> Result<(), Failure> {
        let _turn = self.reading.lock().await;
        self.read_to_end()
            .await
            .context(format_args!("read {STATE_TOPIC}"))?;
        self.read().check_readable(None)
    }

    /// Writes the changes in order, and reads them back.
    pub(crate) async fn write(&self, changes: &[Change], now_ms: i64) -> Result<(), Failure> {
        let action = format!("write to {STATE_TOPIC}");
        let new_batch = || BatchBuilder::new().compression(Compression::Lz4);
        let (mut batch, mut size) = (new_batch(), 0);
        for (index, change) in changes.iter().enumerate() {
            let (key, value) = records::encode(change).context(&action)?;
            let record = RecordDraft::new(WallMs(now_ms), Some(&key), value.as_deref());
            batch.append(&record);
            size += key.len() + value.map_or(0, |it| it.len());
            if size >= BATCH_BYTES || index + 1 == changes.len() {
                let bytes = std::mem::replace(&mut batch, new_batch()).build();
                let bytes = bytes.context(&action)?;
                let retries = Retries::new(self.admin.cluster().config().api_timeout, RETRY_PAUSE);
                let written = retries.run(ClientError::is_retriable, async || {
                    self.produce(&bytes).await
                });
                written.await.context_at(&self.admin, &action)?;
                size = 0;
            }
        }
        match changes {
            [] => Ok(()),
            _ => self.refresh().await,
        }
    }

    /// The topic's id and leader.
    async fn locate(&self) -> Result<(TopicId, i32), ClientError> {
        let metadata = self.fetcher.metadata(&[STATE_TOPIC.into()]).await?;
        let unknown = || ClientError::api(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        let topic = metadata.topics.get(STATE_TOPIC).ok_or_else(unknown)?;
        ClientError::check(topic.error, None)?;
        let leader = topic.partitions.first().map(|it| it.leader);
        let leader = leader.filter(|it| *it >= 0);
        let leader = leader.ok_or(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE))?;
        Ok((topic.id, leader))
    }

    async fn produce(&self, batch: &[u8]) -> Result<(), ClientError> {
        let (id, leader) = self.locate().await?;
        let cluster = self.admin.cluster();
        if !cluster.metadata().brokers.contains_key(&leader) {
            self.admin.describe_partitions(&[]).await?;
        }
        let (connection, timeout) = (cluster.node(leader).await?, cluster.config().api_timeout);
        produce_once(&connection, STATE_TOPIC, id, 0, batch, timeout).await?;
        Ok(())
    }

    async fn read_to_end(&self) -> Result<(), Failure> {
        let options = TailOptions {
            awaits_topic: true,
            needs_all_records: true,
            ..TailOptions::default()
        };
        let mut tail = TopicTail::new(self.fetcher.clone(), STATE_TOPIC, options);
        {
            let (topic_id, records) = &*self.records.0.lock();
            tail.seek(*topic_id, records.offset);
        }
        tail.read_to_end(|topic_id, step| match step {
            Tailed::Restart => {
                *self.records.0.lock() = (topic_id, Records::default());
                Ok(())
            }
            Tailed::Batches(batches) => self.apply(batches),
        })
        .await
    }

    fn apply(&self, batches: &PartitionBatches) -> Result<(), ClientError> {
        let mut changes = Vec::new();
        batches.for_each(&mut Decompressor::new(), |consumed| {
            let (record, key) = (&consumed.record, consumed.record.key.unwrap_or_default());
            let change = records::decode(key, record.value);
            let is_readable = change.is_some() || record.value.is_none();
            changes.push((record.offset.0, key.to_vec(), is_readable, change));
            ControlFlow::Continue(())
        })?;
        let mut records = self.read();
        for (offset, key, is_readable, change) in changes {
            records.note_record(offset, key, is_readable);
            if let Some(change) = change {
                records.apply(offset, change);
            }
        }
        records.offset = batches.next_offset().unwrap_or(records.offset);
        Ok(())
    }
}

pub(crate) fn fuzz(bytes: &[u8]) {
    let mut records = Records::default();
    records.note_record(0, bytes.to_vec(), false);
    drop(records.check_readable(None));
    let mut lines = bytes.splitn(2, |it| *it == b'\n');
    if let Some(change) = records::decode(lines.next().unwrap_or_default(), lines.next()) {
        let encoded = records::encode(&change).ok();
        let again = encoded.and_then(|(key, value)| records::decode(&key, value.as_deref()));
        assert_eq!(again, Some(change));
    }
}

#[cfg(test)]
#[path = "../fuzz/replay.rs"]
mod replay;

#[cfg(test)]
mod tests {
    #[test]
    fn the_corpus_of_the_fuzz_target_passes() {
        super::replay::replay("linking", crate::fuzz);
    }
}
