//! Batches that are built once and sent many times.

use ottla_records::{BatchBuilder, RecordDraft};
use ottla_types::WallMs;

/// A record batch, ready to be sent.
#[derive(Clone, Debug)]
pub struct Batch {
    /// The whole batch.
    pub bytes: Vec<u8>,
    /// Number of records.
    pub records: u32,
}

impl Batch {
    /// A batch of at most `size` bytes, but with at least one record. Each value has `value_size` bytes, a quarter of
    /// which are random, so that they cannot be compressed much.
    #[must_use]
    pub fn of(size: usize, value_size: usize, timestamp: WallMs) -> Self {
        let fill = |is_full: &dyn Fn(&BatchBuilder, u32) -> bool| {
            let mut noise = Noise(0x9e37_79b9_7f4a_7c15);
            let (mut builder, mut records) = (BatchBuilder::new(), 0);
            while records == 0 || !is_full(&builder, records) {
                builder.append(&RecordDraft {
                    timestamp: timestamp.0,
                    key: None,
                    value: Some(&noise.value(value_size)),
                    headers: &[],
                });
                records += 1;
            }
            (builder, records)
        };
        // A builder cannot take a record back.
        let (_, too_many) = fill(&|builder, _| builder.size_in_bytes() > size);
        let (builder, records) = fill(&|_, records| records + 1 >= too_many);
        let bytes = builder
            .build()
            .expect("invariant: equal timestamps and small sizes always fit");
        Self { bytes, records }
    }
}

struct Noise(u64);

impl Noise {
    fn value(&mut self, size: usize) -> Vec<u8> {
        let mut value = vec![b'.'; size];
        for word in value.chunks_mut(32) {
            let random = self.next().to_le_bytes();
            let count = word.len().min(random.len());
            word[..count].copy_from_slice(&random[..count]);
        }
        value
    }

    /// Xorshift64: the same bytes in every run.
    fn next(&mut self) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::BatchView;

    use super::*;

    #[test]
    fn a_batch_fills_its_size_and_is_sound() {
        let batch = Batch::of(16_384, 100, WallMs(1));
        assert!(batch.bytes.len() > 16_200 && batch.bytes.len() <= 16_384);
        let (view, rest) = BatchView::parse(&batch.bytes).unwrap();
        view.check_crc().unwrap();
        assert!(rest.is_empty());
        assert_eq!(
            view.header().records_count(),
            i32::try_from(batch.records).unwrap()
        );
        assert_eq!(Batch::of(10, 1000, WallMs(1)).records, 1);
    }
}
