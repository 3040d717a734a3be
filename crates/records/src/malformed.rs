//! Reading stored batches that nobody may have decompressed before.
//!
//! [`validate_relaxed`](crate::validate::validate_relaxed) accepts a compressed batch unread. Its checksum is right, so it
//! is not damaged, but its records may be unreadable or contradict its header. Only the header of such a batch counts.

use ottla_types::Offset;

use crate::{
    AnyBatch, AnyRecords, BatchError, BatchView, Compression, CompressionError, Decompressor,
    RecordFault,
};

impl<'a> AnyBatch<'a> {
    /// Like [`records`](Self::records), but a producer's compressed batch fails as a whole unless all its records can be read,
    /// and their offsets ascend within those of the header.
    ///
    /// # Errors
    /// The errors of [`records`](Self::records) and of its iteration.
    #[doc(hidden)]
    pub fn checked_records<'d>(
        &self,
        decompressor: &'d mut Decompressor,
    ) -> Result<AnyRecords<'d>, BatchError>
    where
        'a: 'd,
    {
        let records = self.records(decompressor)?;
        if let Some(batch) = self.maybe_unread() {
            let mut next = batch.base_offset();
            for (record, index) in records.clone().zip(0..) {
                let offset = record?.offset;
                if !(next..=batch.last_offset()).contains(&offset) {
                    return Err(RecordFault::Offset.at(index));
                }
                next = offset.next();
            }
        }
        Ok(records)
    }

    /// Whether this `error` of [`checked_records`](Self::checked_records) is the producer's fault, rather than damage or an
    /// interruption. That includes a batch beyond the decompressor's limit.
    #[doc(hidden)]
    #[must_use]
    pub fn is_malformed(&self, error: BatchError) -> bool {
        error != BatchError::Compression(CompressionError::Interrupted)
            && self.maybe_unread().is_some_and(|it| it.check_crc().is_ok())
    }

    /// The offset and timestamp of each record, for a search by time.
    ///
    /// If the batch is malformed, or no record reaches the header's largest timestamp, each offset of the batch has that
    /// timestamp. A search then agrees with the time index, and skips no record.
    ///
    /// # Errors
    /// The other errors of [`checked_records`](Self::checked_records).
    #[doc(hidden)]
    pub fn timestamps<'d>(
        &self,
        decompressor: &'d mut Decompressor,
    ) -> Result<impl Iterator<Item = Result<(Offset, i64), BatchError>>, BatchError>
    where
        'a: 'd,
    {
        let (unread, largest) = (self.maybe_unread(), self.header().max_timestamp());
        let records = match self.checked_records(decompressor) {
            Err(error) if self.is_malformed(error) => None,
            records => Some(records?),
        };
        let records = records.filter(|records| {
            unread.is_none() || records.clone().flatten().any(|it| it.timestamp >= largest)
        });
        let stated = unread.filter(|_| records.is_none());
        let stated = stated.map_or(0..0, |it| it.base_offset().0..it.next_offset().0);
        let read = records.into_iter().flatten();
        Ok(read
            .map(|record| record.map(|it| (it.offset, it.timestamp)))
            .chain(stated.map(move |offset| Ok((Offset(offset), largest)))))
    }

    /// The batch, if it is of the kind that a leader may accept unread.
    fn maybe_unread(&self) -> Option<&BatchView<'a>> {
        let Self::V2(batch) = self else {
            return None;
        };
        let is_compressed = batch.compression().is_ok_and(|it| it != Compression::None);
        (is_compressed && !batch.is_control() && batch.records_count() > 0).then_some(batch)
    }
}
