//! Tells a producer's retry from the batch of another producer with the same id.
//!
//! An id below the floor of a restore may belong to two producers: one of the lost cluster, and one that used this cluster
//! before the floor was set. The log recognizes a retry by its sequence numbers alone, and would drop the other's records.

use ottla_records::{Decompressor, any_batches, validate::ValidatedBatch};
use ottla_storage::broker::Appended;
use ottla_types::ErrorCode;

use super::{Partition, produce_refusal::ProduceRefusal};

impl Partition {
    /// Refuses `batch` unless it has the records of the `earlier` append, which has the same sequence numbers.
    pub(super) fn confirm_retry(
        &self,
        batch: &ValidatedBatch<'_>,
        earlier: &Appended,
    ) -> Result<(), ProduceRefusal> {
        let log = self.log();
        let mut is_same = None;
        if earlier.first_offset
            >= log
                .tiering()
                .local_start_offset()
                .max(log.log_start_offset())
        {
            let stored = log.read(earlier.first_offset, 1, log.log_end_offset(), true);
            let stored =
                stored.map_err(|_| ProduceRefusal::bare(ErrorCode::KAFKA_STORAGE_ERROR))?;
            is_same = has_same_records(&stored.data, batch, earlier);
        }
        // Some clients give a retry new timestamps, so these decide only if the records are gone.
        if is_same.unwrap_or_else(|| earlier.max_timestamp == batch.max_timestamp()) {
            return Ok(());
        }
        let message = format!(
            "The producer id {} has written other records with these sequence numbers. It is from before a restore, \
             and another producer may have it too. Restart this producer.",
            batch.header().producer_id().0
        );
        Err(ProduceRefusal {
            message: Some(message),
            ..ProduceRefusal::by_log(
                ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
                log.log_start_offset(),
            )
        })
    }
}

/// Whether the keys and values are equal; `None` if `stored` no longer has all records of `earlier`.
fn has_same_records(stored: &[u8], batch: &ValidatedBatch<'_>, earlier: &Appended) -> Option<bool> {
    let sent = [&batch.header_bytes()[..], batch.payload()].concat();
    let (stored, sent) = (
        any_batches(stored).next()?.ok()?,
        any_batches(&sent).next()?.ok()?,
    );
    let (mut for_stored, mut for_sent) = (Decompressor::new(), Decompressor::new());
    let mut stored = stored.records(&mut for_stored).ok()?;
    for (offset, new) in (earlier.first_offset.0..).zip(sent.records(&mut for_sent).ok()?) {
        let (old, new) = (
            stored.next()?.ok().filter(|it| it.offset.0 == offset)?,
            new.ok()?,
        );
        if (old.key, old.value) != (new.key, new.value) {
            return Some(false);
        }
    }
    Some(true)
}
