//! The number of bytes to read for a share fetch.
//!
//! Members ask for some hundred records, with a limit in bytes that is usually far higher. So a read is as large as
//! the last one had to be, with a margin. If that is too little, it is repeated with the member's limit.

use std::sync::atomic::{AtomicUsize, Ordering};

use ottla_types::{Offset, Saturate};

use crate::partitions::SharedRead;

/// Bytes per record in the last read of a share partition; `usize::MAX` if unknown.
#[derive(Debug)]
pub(super) struct ReadSize(AtomicUsize);

/// The records that a fetch can use at most.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wanted {
    /// The first offset that is not in flight. Earlier records may belong to other members, and do not count.
    pub(super) first_new: Offset,
    pub(super) max_records: usize,
    pub(super) max_bytes: usize,
}

impl Default for ReadSize {
    fn default() -> Self {
        Self(AtomicUsize::new(usize::MAX))
    }
}

impl ReadSize {
    /// Reads the wanted records, as far as they exist. `read` gets the maximum number of bytes.
    pub(super) fn read<E>(
        &self,
        wanted: Wanted,
        mut read: impl FnMut(usize) -> Result<SharedRead, E>,
    ) -> Result<SharedRead, E> {
        let records = wanted.max_records.max(1);
        let expected = self.0.load(Ordering::Relaxed).saturating_mul(records);
        let mut size = expected.saturating_add(expected / 4).min(wanted.max_bytes);
        loop {
            let found = read(size)?;
            match wanted.bytes_in(&found) {
                Some(bytes) => self.0.store(bytes.div_ceil(records), Ordering::Relaxed),
                // The log or the segment has no more.
                None if found.data.len() < size => {}
                None if size < wanted.max_bytes => {
                    size = wanted.max_bytes;
                    continue;
                }
                None => self.0.store(usize::MAX, Ordering::Relaxed),
            }
            return Ok(found);
        }
    }
}

impl Wanted {
    /// The size of a read up to the batch that completes the wanted records, if there is one.
    fn bytes_in(self, read: &SharedRead) -> Option<usize> {
        let mut count = 0usize;
        let mut batches = read.batches.iter().filter(|(batch, _)| !batch.is_aborted);
        batches.find_map(|(batch, place)| {
            let first = batch.first_offset.max(self.first_new);
            count = count.saturating_add(
                batch
                    .last_offset
                    .next()
                    .0
                    .saturating_sub(first.0)
                    .saturate(),
            );
            (count >= self.max_records).then_some(place.end)
        })
    }
}

#[cfg(test)]
mod tests {
    use ottla_shares::LogBatch;

    use super::*;

    const WANTED: Wanted = Wanted {
        first_new: Offset(0),
        max_records: 20,
        max_bytes: 100_000,
    };

    /// The sizes of the reads of a log with `count` batches, each of ten records and `bytes` bytes.
    fn reads(size: &ReadSize, wanted: Wanted, count: usize, bytes: usize) -> Vec<usize> {
        let mut sizes = Vec::new();
        let read = size.read(wanted, |max_bytes| {
            sizes.push(max_bytes);
            let len = max_bytes.max(bytes).min(count * bytes);
            let batches = (0..len / bytes).zip(0..).map(|(index, number)| {
                let batch = LogBatch {
                    first_offset: Offset(number * 10),
                    last_offset: Offset(number * 10 + 9),
                    is_aborted: false,
                };
                (batch, index * bytes..(index + 1) * bytes)
            });
            Ok::<_, ()>(SharedRead {
                data: vec![0; len].into(),
                batches: batches.collect(),
            })
        });
        read.unwrap();
        sizes
    }

    #[test]
    fn reads_follow_the_size_of_the_records() {
        let size = ReadSize::default();
        assert_eq!(reads(&size, WANTED, 1000, 1000), [100_000]);
        assert_eq!(reads(&size, WANTED, 1000, 1000), [2500]);
        assert_eq!(reads(&size, WANTED, 1000, 4000), [2500, 100_000]);
        assert_eq!(reads(&size, WANTED, 1000, 1000), [10_000]);
        assert_eq!(reads(&size, WANTED, 1000, 1000), [2500]);
    }

    #[test]
    fn a_read_is_not_repeated_at_the_end_of_the_log_or_when_the_byte_limit_is_the_lower_one() {
        let size = ReadSize::default();
        reads(&size, WANTED, 1000, 1000);
        assert_eq!(reads(&size, WANTED, 1, 1000), [2500]);
        assert_eq!(reads(&size, WANTED, 1000, 60_000), [2500, 100_000]);
        assert_eq!(reads(&size, WANTED, 1000, 60_000), [100_000]);
    }

    #[test]
    fn records_in_flight_do_not_count() {
        let size = ReadSize::default();
        reads(&size, WANTED, 1000, 1000);
        let wanted = Wanted {
            first_new: Offset(15),
            ..WANTED
        };
        assert_eq!(reads(&size, wanted, 1000, 1000), [2500, 100_000]);
        assert_eq!(reads(&size, wanted, 1000, 1000), [5000]);
    }
}
