//! [`Packer`]: builds the batches of one new partition, at their final offsets. No I/O.
//!
//! The same records always give the same batches, so a repeated write fits onto whatever an interrupted one has left.

use ottla_client::{
    Compression, ConsumedRecord, Offset, RecordView, TimestampType,
    relay::{Context as _, Failure},
};
use ottla_records::BatchBuilder;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::Result;

/// A digest of the records that a consumer sees, in their order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Digest(u64);

impl Digest {
    pub(super) fn add(&mut self, record: &RecordView<'_>) {
        let numbers = [record.offset.0, record.timestamp].map(i64::to_be_bytes);
        self.add_field(Some(numbers.as_flattened()));
        self.add_field(record.key);
        self.add_field(record.value);
        for header in record.headers {
            self.add_field(Some(header.key));
            self.add_field(header.value);
        }
    }

    fn add_field(&mut self, field: Option<&[u8]>) {
        self.0 = match field {
            Some(bytes) => xxh3_64_with_seed(bytes, self.0),
            None => self.0.wrapping_add(1),
        };
    }
}

/// The properties that all records of a batch share: the codec, and the time if the leader has set it.
type Form = (Compression, Option<i64>);

/// The batches for the offsets `from..to` of one new partition.
#[derive(Debug, Default)]
pub(super) struct Packed {
    pub(super) from: i64,
    pub(super) to: i64,
    pub(super) batches: Vec<Vec<u8>>,
    pub(super) digest: Digest,
}

#[derive(Debug)]
pub(super) struct Packer {
    packed: Packed,
    open: Option<(Form, BatchBuilder)>,
    /// The uncompressed size that only a batch with a single record exceeds.
    max_bytes: usize,
    failure: Option<Failure>,
}

impl Packer {
    pub(super) fn new(from: i64, max_bytes: usize) -> Self {
        Self {
            packed: Packed {
                from,
                to: from,
                ..Packed::default()
            },
            open: None,
            max_bytes,
            failure: None,
        }
    }

    pub(super) fn add(&mut self, consumed: &ConsumedRecord<'_>, codec: Compression) {
        /// The most by which a record's deltas of offset and time grow in another batch.
        const GROWTH: usize = 16;
        let record = RecordView {
            offset: Offset(self.packed.to),
            ..consumed.record
        };
        let is_stamped = consumed.timestamp_type == Some(TimestampType::LogAppendTime);
        let form = (codec, is_stamped.then_some(record.timestamp));
        let room = self.max_bytes.saturating_sub(record.size_in_bytes + GROWTH);
        if (self.open.as_ref()).is_some_and(|it| it.0 != form || it.1.size_in_bytes() > room) {
            self.close();
        }
        let (_, builder) = self.open.get_or_insert_with(|| {
            let builder = BatchBuilder::new().base_offset(record.offset);
            let builder = match form.1 {
                Some(time) => builder.log_append_time(time),
                None => builder,
            };
            (form, builder.compression(codec))
        });
        builder.append_view(&record);
        self.packed.digest.add(&record);
        self.packed.to += 1;
    }

    fn close(&mut self) {
        if let Some((_, builder)) = self.open.take() {
            match builder.build().context("build a batch") {
                Ok(batch) => self.packed.batches.push(batch),
                Err(failure) => self.failure = Some(failure),
            }
        }
    }

    pub(super) fn finish(mut self) -> Result<Packed> {
        self.close();
        self.failure.map_or(Ok(self.packed), Err)
    }
}
