//! Writes the topic's committed records to the copy, a round at a time, and compares what was stored.

use std::collections::BTreeMap;

use futures_util::future::{try_join, try_join_all};
use ottla_client::{Compression, Decompressor, relay::writer::Writer};
use ottla_types::Saturate;

use super::{
    Plan, Result, Step, Tool, index_of,
    job::Job,
    journal::{Journal, Round, open_writer, write},
    log::{Log, Place, Slice},
    packing::{Digest, Packed, Packer},
    ranges::{Pass, Position, Range},
    spoiled,
};

/// A round ends at the size of this many full ranges.
const RANGES_PER_ROUND: usize = 8;
/// A round also ends at this many counts, which limits the size of its record in the journal.
const COUNTS_PER_ROUND: usize = 20_000;

/// A round whose records are being packed.
struct Draft<'a> {
    job: &'a Job,
    ranges: Vec<Range>,
    packers: BTreeMap<u32, Packer>,
}

impl<'a> Draft<'a> {
    const fn new(job: &'a Job) -> Self {
        Self {
            job,
            ranges: Vec::new(),
            packers: BTreeMap::new(),
        }
    }

    /// Packs the records of `slice`, which follow `position`.
    fn add(&mut self, slice: &Slice, position: &mut Position) -> Result<&Range> {
        let (job, codec) = (self.job, slice.codec.unwrap_or(Compression::None));
        let range = job
            .layout
            .divide(slice, &mut Decompressor::new(), |target, record| {
                let end = position.ends.get(index_of(target));
                let new = || Packer::new(end.copied().unwrap_or(0), job.batch_bytes);
                self.packers
                    .entry(target)
                    .or_insert_with(new)
                    .add(record, codec);
            })?;
        position.advance(&range)?;
        Ok(self.ranges.push_mut(range))
    }

    fn is_full(&self, range_bytes: usize) -> bool {
        let bytes: u64 = self.ranges.iter().map(|it| it.bytes).sum();
        let counts: usize = self.ranges.iter().map(|it| it.counts.len() + 8).sum();
        bytes >= (RANGES_PER_ROUND * range_bytes).saturate() || counts >= COUNTS_PER_ROUND
    }
}

/// The copy and its journal.
struct Target<'a> {
    tool: &'a Tool<'a>,
    log: Log<'a>,
    journal: Journal<'a>,
    writers: BTreeMap<u32, Writer<'a>>,
}

impl<'a> Target<'a> {
    /// Adds a new round to the journal, and writes it (J1).
    async fn append(&mut self, draft: Option<Draft<'_>>) -> Result<()> {
        let Some(draft) = draft else {
            return Ok(());
        };
        let round = Round {
            copy: draft.job.copy.id.to_string(),
            ranges: draft.ranges,
        };
        self.journal.append(&round).await?;
        self.write(draft.packers).await
    }

    async fn write(&mut self, packers: BTreeMap<u32, Packer>) -> Result<()> {
        let mut writes = Vec::new();
        for (index, packer) in packers {
            writes.push((index, self.writers.remove(&index), packer.finish()?));
        }
        let writes = writes.into_iter();
        let writes = writes.map(|(index, writer, packed)| self.write_one(index, writer, packed));
        let writers = try_join_all(writes).await?;
        self.writers.extend(writers);
        Ok(())
    }

    /// Writes the batches of one partition, reads them back, and compares their records with the source's (J2).
    async fn write_one(
        &self,
        index: u32,
        writer: Option<Writer<'a>>,
        packed: Packed,
    ) -> Result<(u32, Writer<'a>)> {
        let partition = self.log.partition(index)?;
        let mut writer = match writer {
            Some(writer) => writer,
            None => open_writer(&self.tool.records, partition).await?,
        };
        let size = packed.batches.iter().map(Vec::len).sum();
        write(&mut writer, packed.batches).await?;
        let mut digest = Digest::default();
        let mut place = Place {
            offset: packed.from,
            epoch: None,
        };
        while place.offset < packed.to {
            let stored = self.log.read(index, place, packed.to, size).await?;
            stored.for_each(&mut Decompressor::new(), |it| digest.add(&it.record))?;
            place = stored.to;
        }
        if (digest, place.offset) != (packed.digest, packed.to) {
            return Err(spoiled(format_args!(
                "Partition {index} of the copy differs from the original at the offsets {} to {}.",
                packed.from, packed.to
            )));
        }
        Ok((index, writer))
    }

    /// Reads the journal, and writes again the rounds that the copy lacks, and the last one, which may not be compared.
    async fn recover(&mut self, job: &Job, source: &Log<'_>) -> Result<Position> {
        let (mut position, stored) = (Position::new(job.layout), self.log.ends().await?);
        while !self.journal.is_at_end() {
            let rounds = self.journal.rounds(&job.copy.id.to_string()).await?;
            let last = self.journal.is_at_end().then_some(rounds.len());
            for (number, round) in (1..).zip(&rounds) {
                let mut again = position.clone();
                round
                    .ranges
                    .iter()
                    .try_for_each(|it| position.advance(it))?;
                let is_stored = position.ends.iter().zip(&stored).all(|it| it.0 <= it.1);
                if is_stored && Some(number) != last {
                    continue;
                }
                let mut draft = Draft::new(job);
                for range in &round.ranges {
                    range.confirm(draft.add(&range.read(source).await?, &mut again)?)?;
                }
                self.write(draft.packers).await?;
            }
        }
        Ok(position)
    }

    /// Copies up to the ends of `pass`. The next round is read while one is written.
    async fn copy(
        &mut self,
        job: &Job,
        pass: &mut Pass<'_>,
        position: &mut Position,
    ) -> Result<()> {
        let range_bytes = self.tool.options.range_bytes;
        let mut ready = None;
        loop {
            let next = async {
                let mut draft = Draft::new(job);
                while !draft.is_full(range_bytes)
                    && let Some(slice) = pass.next(position).await?
                {
                    draft.add(&slice, position)?;
                }
                Ok(Some(draft).filter(|it| !it.ranges.is_empty()))
            };
            ((), ready) = try_join(self.append(ready), next).await?;
            if ready.is_none() {
                return Ok(());
            }
        }
    }

    /// Fails unless the copy has exactly as many records as the journal says.
    async fn compare_counts(&self, position: &Position) -> Result<()> {
        let (starts, ends) = (self.log.starts().await?, self.log.ends().await?);
        if starts.iter().any(|it| *it != 0) || ends != position.ends {
            return Err(ottla_client::relay::Failure::new(
                "The copy has other numbers of records than this run has written. If no other run of the command is \
                 under way, drop the copy with --cancel, and start again.",
            ));
        }
        Ok(())
    }
}

impl Tool<'_> {
    /// Begins or continues the copy, and returns its number of records when it has caught up with the producers, or no
    /// longer gains on them.
    ///
    /// # Errors
    /// If the plan has obstacles, or a step fails. A new plan continues at that step.
    pub async fn copy(&self, plan: &Plan) -> Result<u64> {
        plan.require_no_obstacles()?;
        let job = match &plan.job {
            Some(job) => self.revive(job).await.map(|()| job.clone())?,
            None => self.begin_job(&plan.facts, plan.layout).await?,
        };
        Ok(self.catch_up(&job, None).await?.records())
    }

    /// Copies up to `final_ends`, or else follows the ends of the topic.
    pub(super) async fn catch_up(&self, job: &Job, final_ends: Option<&[i64]>) -> Result<Position> {
        self.begin(Step::Copy);
        let source = Log::new(&self.records, &job.source);
        let mut target = Target {
            tool: self,
            log: Log::new(&self.records, &job.copy),
            journal: self.journal(job).await?,
            writers: BTreeMap::new(),
        };
        let mut position = target.recover(job, &source).await?;
        position.attach(&source).await?;
        let mut bytes_before = u64::MAX;
        loop {
            let ends = match final_ends {
                Some(ends) => ends.to_vec(),
                None => source.ends().await?,
            };
            let mut pass = Pass::new(self, &source, &position, ends);
            target.copy(job, &mut pass, &mut position).await?;
            if pass.bytes <= self.options.range_bytes.saturate() || pass.bytes >= bytes_before {
                break;
            }
            bytes_before = pass.bytes;
        }
        target.compare_counts(&position).await.map(|()| position)
    }
}
