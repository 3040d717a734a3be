//! A batch from its first record until it is written or has failed.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use ottla_records::{
    BatchBuilder, BatchView, Decompressor, HEADER_LEN, RecordDraft, RecordView, recompute_crc,
};
use ottla_types::{ProducerEpoch, ProducerId, Saturate};
use tokio::time::Instant;

use super::{Delivery, FailedRecord, ProducerConfig, delivery::Outcome};
use crate::ClientError;

/// Id and epoch of an idempotent producer.
pub(super) type Identity = (ProducerId, ProducerEpoch);

/// Positions of the producer's fields in the header of a batch.
const PRODUCER_ID_AT: std::ops::Range<usize> = 43..51;
const EPOCH_AT: std::ops::Range<usize> = 51..53;
const SEQUENCE_AT: std::ops::Range<usize> = 53..57;
/// Position of the low byte of the attributes, and its bit for batches in a transaction.
pub(super) const FLAGS_AT: usize = 22;
const TRANSACTIONAL: u8 = 0x10;

#[derive(Debug)]
enum Content {
    Open(BatchBuilder),
    Built(Bytes),
}

/// A batch for one partition. It is open while records are added. It is built when it is sent for
/// the first time, and the same bytes are sent again after errors.
#[derive(Debug)]
pub(super) struct PendingBatch {
    content: Content,
    count: usize,
    /// Bytes of the buffer that the batch takes.
    pub(super) memory: usize,
    pub(super) created: Instant,
    /// The position among the batches of the partition, from 0. The parts of a split batch share it.
    pub(super) number: u64,
    pub(super) attempts: u32,
    pub(super) sequence: Option<i32>,
    /// Whether the last attempt was refused for its sequence number, so the batch is not in the log.
    pub(super) out_of_sequence: bool,
    /// Whether no earlier batch of the partition was in flight when this one was last sent.
    pub(super) was_first: bool,
    pub(super) is_transactional: bool,
    outcome: Arc<Outcome>,
    /// Index of the first record in the original batch, if this is a part of one that was split;
    /// else 0.
    first_index: usize,
}

impl PendingBatch {
    pub(super) fn open(config: &ProducerConfig, outcome: Arc<Outcome>, now: Instant) -> Self {
        let builder = BatchBuilder::new()
            .compression(config.compression)
            .level(config.compression_level);
        Self {
            content: Content::Open(builder),
            count: 0,
            memory: 0,
            created: now,
            number: 0,
            attempts: 0,
            sequence: None,
            out_of_sequence: false,
            was_first: false,
            is_transactional: false,
            outcome,
            first_index: 0,
        }
    }

    pub(super) const fn count(&self) -> usize {
        self.count
    }

    /// The key by which the batches of a partition are in the order of their records.
    pub(super) const fn order(&self) -> (u64, usize) {
        (self.number, self.first_index)
    }

    pub(super) const fn is_open(&self) -> bool {
        matches!(self.content, Content::Open(_))
    }

    /// Size of the batch so far in bytes, before compression.
    pub(super) const fn size(&self) -> usize {
        match &self.content {
            Content::Open(builder) => builder.size_in_bytes(),
            Content::Built(bytes) => bytes.len(),
        }
    }

    /// Adds a record. `None` if the batch has been built already.
    pub(super) fn append(&mut self, draft: &RecordDraft<'_>) -> Option<Delivery> {
        let Content::Open(builder) = &mut self.content else {
            return None;
        };
        builder.append(draft);
        let index = self.count;
        self.count = self.count.saturating_add(1);
        Some(Delivery {
            outcome: Arc::clone(&self.outcome),
            index,
        })
    }

    /// The bytes to send; empty before the batch is [sealed](Self::seal).
    pub(super) fn bytes(&self) -> Bytes {
        match &self.content {
            Content::Open(_) => Bytes::new(),
            Content::Built(bytes) => bytes.clone(),
        }
    }

    /// Builds the batch if it is open, and writes the producer's id, epoch and sequence number into it.
    pub(super) fn seal(&mut self, identity: Option<Identity>) -> Result<(), ClientError> {
        // The bytes are copied only if the connection still holds those of an earlier attempt.
        let mut bytes = match &mut self.content {
            Content::Open(builder) => {
                let built = std::mem::take(builder).build();
                let built =
                    built.map_err(|error| ClientError::Records(error.to_string().into()))?;
                BytesMut::from(Bytes::from(built))
            }
            Content::Built(bytes) => BytesMut::from(std::mem::take(bytes)),
        };
        if let (Some(identity), Some(sequence)) = (identity, self.sequence)
            && let Some((header, payload)) = bytes.split_first_chunk_mut()
        {
            stamp_producer(header, payload, identity, sequence, self.is_transactional);
        }
        self.content = Content::Built(bytes.freeze());
        Ok(())
    }

    /// Passes the result to the [`Delivery`]s of the records.
    pub(super) fn settle(&self, result: Result<i64, ClientError>) {
        self.outcome.settle(self.first_index, self.count, result);
    }

    /// Like [`Self::settle`], for a batch that was written at `offset`.
    pub(super) fn settle_written(&self, offset: i64, append_time: Option<i64>) {
        self.outcome
            .settle_at(self.first_index, self.count, Ok(offset), append_time);
    }

    /// Passes `error` to the [`Delivery`]s of the records, and to the function that the
    /// configuration has for failures.
    pub(super) fn give_up(&mut self, topic: &str, config: &ProducerConfig, error: &ClientError) {
        if let Some(hook) = &config.on_failure
            && self.seal(None).is_ok()
        {
            self.for_each(|record| {
                hook(&FailedRecord {
                    topic,
                    key_len: record.key.map(<[u8]>::len),
                    value_len: record.value.map(<[u8]>::len),
                    error,
                });
            });
        }
        self.settle(Err(error.clone()));
    }

    /// Two batches with half of the records each; `None` if there is only one record.
    pub(super) fn split(&self, config: &ProducerConfig) -> Option<[Self; 2]> {
        let half = self.count / 2;
        if half == 0 {
            return None;
        }
        let mut builders = [(); 2].map(|()| {
            BatchBuilder::new()
                .compression(config.compression)
                .level(config.compression_level)
        });
        let mut index = 0usize;
        self.for_each(|record| {
            let headers: Vec<_> = record.headers.collect();
            let draft = RecordDraft {
                timestamp: record.timestamp,
                key: record.key,
                value: record.value,
                headers: &headers,
            };
            if let Some(builder) = builders.get_mut(usize::from(index >= half)) {
                builder.append(&draft);
            }
            index = index.saturating_add(1);
        });
        if index != self.count {
            return None;
        }
        let counts = [half, self.count - half];
        let firsts = [0, half];
        let mut parts = builders.map(|builder| Self {
            content: Content::Open(builder),
            count: 0,
            memory: 0,
            created: self.created,
            number: self.number,
            attempts: self.attempts,
            sequence: None,
            out_of_sequence: false,
            was_first: false,
            is_transactional: false,
            outcome: Arc::clone(&self.outcome),
            first_index: self.first_index,
        });
        for (part, (count, first)) in parts.iter_mut().zip(counts.into_iter().zip(firsts)) {
            let delta: i32 = first.saturate();
            part.count = count;
            part.memory = self.memory / 2;
            part.first_index = self.first_index.saturating_add(first);
            part.sequence = self.sequence.map(|sequence| advance(sequence, delta));
        }
        parts[0].memory = self.memory - parts[1].memory;
        Some(parts)
    }

    fn for_each(&self, mut each: impl FnMut(RecordView<'_>)) {
        let Content::Built(bytes) = &self.content else {
            return;
        };
        let Ok((batch, _)) = BatchView::parse(bytes) else {
            return;
        };
        let mut decompressor = Decompressor::new();
        if let Ok(records) = batch.records(&mut decompressor) {
            records.flatten().for_each(&mut each);
        }
    }
}

/// The sequence number `by` after `sequence`. After the largest int32 comes 0.
pub(super) fn advance(sequence: i32, by: i32) -> i32 {
    match sequence.checked_add(by) {
        Some(next) => next,
        None => by - (i32::MAX - sequence) - 1,
    }
}

/// The number of bytes that a record takes in a batch at most.
pub(super) fn upper_bound(draft: &RecordDraft<'_>) -> usize {
    // Length, attributes, timestamp, offset, and the lengths of key, value and headers.
    const FIXED: usize = 5 + 1 + 10 + 5 + 5 + 5 + 5;
    let headers = draft
        .headers
        .iter()
        .map(|header| header.key.len() + header.value.map_or(0, <[u8]>::len) + 10);
    FIXED
        + draft.key.map_or(0, <[u8]>::len)
        + draft.value.map_or(0, <[u8]>::len)
        + headers.sum::<usize>()
}

pub(super) fn stamp_producer(
    header: &mut [u8; HEADER_LEN],
    payload: &[u8],
    (id, epoch): Identity,
    sequence: i32,
    is_transactional: bool,
) {
    header[PRODUCER_ID_AT].copy_from_slice(&id.0.to_be_bytes());
    header[EPOCH_AT].copy_from_slice(&epoch.0.to_be_bytes());
    header[SEQUENCE_AT].copy_from_slice(&sequence.to_be_bytes());
    if is_transactional {
        header[FLAGS_AT] |= TRANSACTIONAL;
    }
    recompute_crc(header, payload);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch(values: &[&[u8]]) -> PendingBatch {
        let outcome = Arc::new(Outcome::new(Arc::from("t"), 0));
        let mut batch = PendingBatch::open(&ProducerConfig::default(), outcome, Instant::now());
        for value in values {
            let draft = RecordDraft {
                timestamp: 1,
                value: Some(value),
                ..RecordDraft::default()
            };
            batch.append(&draft);
        }
        batch
    }

    #[test]
    fn a_batch_with_producer_id_and_sequence_number_has_a_valid_checksum() {
        let mut batch = batch(&[b"one", b"two"]);
        batch.sequence = Some(7);
        batch
            .seal(Some((ProducerId(5), ProducerEpoch(3))))
            .expect("builds");
        let bytes = batch.bytes();
        let (view, _) = BatchView::parse(&bytes).expect("whole");
        view.check_crc().expect("stamped again");
        assert_eq!((view.producer_id().0, view.producer_epoch().0), (5, 3));
        assert_eq!((view.base_sequence(), view.last_sequence()), (7, 8));
    }

    #[test]
    fn the_halves_of_a_batch_keep_its_records_and_sequence_numbers() {
        let mut whole = batch(&[b"a", b"b", b"c"]);
        whole.sequence = Some(i32::MAX);
        whole.seal(None).expect("builds");
        let [mut first, mut second] = whole.split(&ProducerConfig::default()).expect("splits");
        assert_eq!((first.count(), second.count()), (1, 2));
        assert_eq!((first.sequence, second.sequence), (Some(i32::MAX), Some(0)));
        let mut seen = Vec::new();
        for part in [&mut first, &mut second] {
            part.seal(None).expect("builds");
            part.for_each(|record| seen.extend_from_slice(record.value.expect("not null")));
        }
        assert_eq!(seen, b"abc");
    }
}
