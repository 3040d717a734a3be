//! Builds the record batch for the dead letters of a share partition, on the thread of its log directory.

use std::{sync::Arc, task::Poll};

use ottla_records::{
    AnyBatch, BatchBuilder, BatchError, Decompressor, HEADER_LEN, Header, OutputLimit, RecordDraft,
    RecordView,
};
use ottla_shares::DeadLetter;
use ottla_types::{
    ErrorCode, Mono, Now, Offset, WallMs, extensions::names::DEAD_LETTER_TOPIC_HEADER,
};
use tracing::debug;

use super::shared_of;
use crate::{
    messages::{LetterBatch, LetterFault, LetterRoute, Message},
    partitions::{CoordinatorTask, Output, Partition, ReadBound, Task},
    remote::RemoteLogs,
    shares::{SharePartitions, SharedPartition},
};

const MAX_LETTERS: usize = 2000;
/// The size above which a batch has only one letter.
const BATCH_BYTES: usize = 1 << 20;
/// The bytes of the log after which a batch ends, so that other tasks get the thread.
const READ_BYTES: usize = 4 << 20;
/// The most that a record's offset delta adds to its size: four bytes, and one for the longer length.
const DELTA_BYTES: usize = 5;

impl SharePartitions {
    /// Orders the batch for a route. The messenger gets it as a message.
    pub(crate) fn build_letters(&self, route: LetterRoute, out: &mut Vec<Output>) {
        out.push(match shared_of(&route.sender) {
            Some(shared) => Output::Coordinator(CoordinatorTask::new(BuildTask {
                shared,
                remote: Arc::clone(&self.remote),
                route,
                limit: self.context.output_limit(),
            })),
            None => Output::Message(Message::letters(route, Err(LetterFault::Obsolete))),
        });
    }
}

#[derive(Debug)]
struct BuildTask {
    shared: Arc<SharedPartition>,
    remote: Arc<RemoteLogs>,
    route: LetterRoute,
    limit: OutputLimit,
}

impl Task for BuildTask {
    fn partition(&self) -> &Arc<Partition> {
        &self.shared.partition
    }

    fn run(self: Box<Self>, now: Now, out: &mut Vec<Output>) {
        let batch = self.build(now);
        out.push(Output::Message(Message::letters(self.route, batch)));
    }
}

impl BuildTask {
    fn build(&self, now: Now) -> Result<LetterBatch, LetterFault> {
        let letters: Vec<DeadLetter> = {
            let state = self.shared.state.lock();
            let letters = state.machine.iter().flat_map(|it| it.dead_letters());
            letters.take(MAX_LETTERS).collect()
        };
        let mut writer = Writer {
            task: self,
            now: now.wall,
            builder: BatchBuilder::new(),
            remaining: &letters,
            missing_copies: 0,
        };
        if self.route.copies {
            self.copy_records(now.mono, &mut writer)?;
        } else {
            writer.add_up_to(Offset(i64::MAX), None);
        }
        let count = usize::try_from(writer.builder.records_count()).unwrap_or(0);
        // A follower may have replaced the records that were read.
        if count == 0 || self.shared.state.lock().fault.is_some() {
            return Err(LetterFault::Obsolete);
        }
        let records = writer.builder.build();
        Ok(LetterBatch {
            records: records
                .map_err(|error| LetterFault::Unbuildable(error.to_string()))?
                .into(),
            missing_copies: writer.missing_copies,
            letters: letters.iter().take(count).copied().collect(),
        })
    }

    /// How to read the record of a letter. The group may have received it before it began to read only committed records, and
    /// a copy of an aborted record would be an ordinary one.
    fn bound_for(&self, offset: Offset) -> Result<ReadBound, LetterFault> {
        let (partition, bound) = (&self.shared.partition, self.shared.bound());
        // The high watermark of a new leader may still be below a record that was delivered.
        if offset >= partition.high_watermark() {
            Ok(ReadBound::LogEnd)
        } else if offset < partition.visible_end(bound) {
            Ok(bound)
        } else {
            Err(LetterFault::OpenTransaction)
        }
    }

    /// Adds letters with the keys and values of their records, one batch of the log at a time.
    fn copy_records(&self, now: Mono, writer: &mut Writer<'_>) -> Result<(), LetterFault> {
        let mut decompressor = Decompressor::with_limit(self.limit);
        let mut bytes_read = 0;
        while let Some(next) = writer.remaining.first().filter(|_| bytes_read < READ_BYTES) {
            let bound = match self.bound_for(next.offset) {
                Err(_) if writer.builder.records_count() > 0 => break,
                bound => bound?,
            };
            let (partition, range) = (&self.shared.partition, (next.offset, 1, bound));
            let read = self.remote.read_shared(now, partition, range, None);
            let mut last = next.offset;
            match read {
                // The next attempt finds the result of the remote read.
                Ok(Poll::Pending) if writer.builder.records_count() > 0 => break,
                Ok(Poll::Pending) => return Err(LetterFault::Remote),
                Ok(Poll::Ready(read)) => {
                    bytes_read += read.data.len();
                    if let Some((batch, _)) = read.batches.first() {
                        last = last.max(batch.last_offset);
                        if !batch.is_aborted
                            && let Err(error) = writer.add_records(&read.data, &mut decompressor)
                        {
                            debug!(
                                "Offset {} of {} cannot be copied: {error}",
                                next.offset,
                                self.shared.partition.name()
                            );
                        }
                    }
                }
                // Another attempt would not find the record either.
                Err(ErrorCode::OFFSET_OUT_OF_RANGE | ErrorCode::CORRUPT_MESSAGE) => {}
                Err(code) => return Err(LetterFault::Unreadable(code)),
            }
            writer.add_up_to(last, None);
        }
        Ok(())
    }
}

/// A batch that is being filled.
struct Writer<'a> {
    task: &'a BuildTask,
    now: WallMs,
    builder: BatchBuilder,
    /// The letters that are not in the batch yet; empty once the batch is full.
    remaining: &'a [DeadLetter],
    missing_copies: u64,
}

impl Writer<'_> {
    /// Adds the letters up to the last record of the log batch at the start of `data`.
    fn add_records(
        &mut self,
        data: &[u8],
        decompressor: &mut Decompressor,
    ) -> Result<(), BatchError> {
        let (batch, _) = AnyBatch::parse(data)?;
        batch.check_crc()?;
        if let AnyBatch::V2(batch) = &batch
            && batch.header().is_control()
        {
            // A transaction marker has nothing to copy.
            self.add_up_to(batch.header().base_offset().plus(-1), None);
            let missing = self.missing_copies;
            self.add_up_to(batch.header().last_offset(), None);
            self.missing_copies = missing;
            return Ok(());
        }
        for record in batch.checked_records(decompressor)? {
            let record = record?;
            self.add_up_to(record.offset, Some(&record));
        }
        Ok(())
    }

    /// Adds the letters up to the offset `last`. The one at the offset of `record` gets its key and value.
    fn add_up_to(&mut self, last: Offset, record: Option<&RecordView<'_>>) {
        while let Some((letter, rest)) = self.remaining.split_first()
            && letter.offset <= last
        {
            let has_room = self.add(letter, record.filter(|it| it.offset == letter.offset));
            self.remaining = if has_room { rest } else { &[] };
        }
    }

    /// Adds one letter. Returns `false` if the batch has no room for it.
    fn add(&mut self, letter: &DeadLetter, record: Option<&RecordView<'_>>) -> bool {
        let BuildTask { shared, route, .. } = self.task;
        let numbers = [
            shared.key.partition.0.into(),
            letter.offset.0,
            letter.delivery_count.into(),
        ];
        let [partition, offset, delivery_count] = numbers.map(|number: i64| number.to_string());
        let topic_id = shared.key.topic_id.to_string();
        let headers = [
            ("__dlq.errors.topic", shared.partition.topic()),
            ("__dlq.errors.partition", &partition),
            ("__dlq.errors.offset", &offset),
            ("__dlq.errors.group", &shared.key.group),
            ("__dlq.errors.delivery.count", &delivery_count),
            ("__dlq.errors.message", letter.cause.message()),
            (DEAD_LETTER_TOPIC_HEADER, &topic_id),
        ];
        let headers = headers.map(|(key, value)| Header {
            key: key.as_bytes(),
            value: Some(value.as_bytes()),
        });
        let bare = RecordDraft {
            headers: &headers,
            ..RecordDraft::new(self.now, None, None)
        };
        let copy = record.map(|record| RecordDraft {
            key: record.key,
            value: record.value,
            ..bare
        });
        let copy = copy
            .map(|draft| (draft, size_alone(&draft)))
            .filter(|(_, size)| *size <= route.max_bytes);
        let (draft, size) = copy.unwrap_or_else(|| (bare, size_alone(&bare)));
        let total = self.builder.size_in_bytes() + size - HEADER_LEN + DELTA_BYTES;
        if self.builder.records_count() > 0 && total > route.max_bytes.min(BATCH_BYTES) {
            return false;
        }
        self.builder.append(&draft);
        self.missing_copies += u64::from(route.copies && copy.is_none());
        true
    }
}

/// The size of a batch with only this record.
fn size_alone(record: &RecordDraft<'_>) -> usize {
    BatchBuilder::new().append(record).size_in_bytes()
}
