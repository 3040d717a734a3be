//! `--recover --accept-loss`: lets a copy continue past the guard that has stopped it.

use std::ops::Range;

use ottla_client::{
    Admin, ErrorCode, Isolation, OffsetSpec, TopicPartition,
    admin::OffsetQuery,
    relay::{PartitionReader, writer::patiently},
};
use ottla_records::AnyBatch;
use ottla_types::{
    Saturate,
    loss::Loss,
    text::{by_count, counted},
};

use crate::{
    Cause, Context as _, Failure, PartitionStatus, TopicStatus,
    copy::{RISK_ACCEPTED, is_damage},
    store::{Binding, Change, Fact, Value},
    tool::{Tool, compare::fetcher, losses::Span, wait::Pending},
};

/// The losses of a plan, and the changes that let the copies continue.
#[derive(Debug, Default)]
pub(super) struct Acceptance {
    losses: Vec<Span>,
    changes: Vec<Change>,
    /// The partitions, each with the text of its problem.
    stopped: Vec<(TopicPartition, String)>,
}

/// The causes with which partitions of `topic` have stopped.
pub(super) fn causes(topic: &TopicStatus) -> impl Iterator<Item = Cause> {
    let problems = topic.partitions.iter().filter_map(|it| it.problem.as_ref());
    let all = problems.chain(&topic.problem);
    all.filter(|it| it.is_failure()).map(|it| it.cause)
}

/// Whether a copy can continue after this. [`Cause::Missing`] means damage if the source has the topic.
pub(super) const fn is_acceptable(cause: Cause) -> bool {
    matches!(
        cause,
        Cause::Missing | Cause::MissedDeletions | Cause::NoRoom
    )
}

impl Tool<'_> {
    /// Shows what the stopped partitions of `topics` lose by continuing.
    pub(super) async fn plan_acceptance(
        &self,
        source: &Admin,
        topics: &[&TopicStatus],
    ) -> Result<Acceptance, Failure> {
        let (mut plan, bindings) = (Acceptance::default(), self.bindings(topics.iter().copied()));
        for topic in topics {
            let binding = bindings.get(&*topic.name);
            let binding = binding
                .ok_or_else(|| Failure::new(format!("{} is no longer a copy.", topic.name)))?;
            for partition in &topic.partitions {
                let name = TopicPartition::new(&*topic.name, partition.index);
                self.plan_partition(source, (name, binding, partition), &mut plan)
                    .await?;
            }
        }
        Ok(plan)
    }

    async fn plan_partition(
        &self,
        source: &Admin,
        (name, binding, status): (TopicPartition, &Binding, &PartitionStatus),
        plan: &mut Acceptance,
    ) -> Result<(), Failure> {
        let failure = status.problem.as_ref().filter(|it| it.is_failure());
        let Some((problem, end)) = failure.zip(status.end) else {
            return Ok(());
        };
        if problem.cause == Cause::MissedDeletions {
            self.say(format_args!(
                "{name}: continues at offset {end}, and no longer checks delete.retention.ms. Keys that the source has deleted \
                 may stay in the copy, and transactions may stay open or get another outcome. --verify finds such records."
            ));
            let accepted = Some(Value::CaughtUp(RISK_ACCEPTED));
            plan.changes
                .push(binding.fact(Fact::CaughtUp(status.index), accepted));
            plan.losses.push((name.clone(), end..Loss::UNKNOWN_END.0));
        } else {
            let search = async || to_skip(source, (&name, status), (problem.cause, end)).await;
            let skipped = patiently().run(Failure::is_transient, search).await;
            let skipped =
                skipped.context(format_args!("find the offset at which {name} can continue"))?;
            self.say(format_args!(
                "{name}: skips offsets {} to {}. The copy never gets their records, tombstones and markers.",
                skipped.start,
                skipped.end - 1
            ));
            if let Some(&first) = status.open_transactions.iter().min() {
                self.say(format_args!(
                    "{name}: aborts the records of {} at offsets {first} to {}, even if the source has committed them.",
                    counted(status.open_transactions.len(), "open transaction"),
                    end - 1
                ));
                plan.losses.push((name.clone(), first..end));
            }
            let lost = Fact::Lost(status.index, skipped.start);
            plan.changes
                .push(binding.fact(lost, Some(Value::Lost(skipped.end))));
            plan.losses.push((name.clone(), skipped));
        }
        plan.changes
            .push(binding.fact(Fact::Failure(status.index), None));
        plan.stopped.push((name, problem.text.clone()));
        Ok(())
    }

    /// Records the losses, and waits until the partitions have got past their problems.
    pub(super) async fn accept(&self, plan: &Acceptance) -> Result<(), Failure> {
        if plan.stopped.is_empty() {
            return Ok(());
        }
        self.record_losses(&plan.losses).await?;
        self.write(&plan.changes).await?;
        let has_continued = async || {
            let (topics, mut later) = (self.status().await?.topics, Vec::new());
            for (name, text) in &plan.stopped {
                let topic = topics.iter().filter(|it| *it.name == *name.topic);
                let partition = topic
                    .flat_map(|it| &it.partitions)
                    .find(|it| it.index == name.partition.0);
                match partition
                    .and_then(|it| it.problem.as_ref())
                    .filter(|it| it.is_failure())
                {
                    Some(it) if it.text == *text => {
                        return Err(Pending::retry(format!(
                            "The loss is recorded, but {name} has not continued yet."
                        )));
                    }
                    Some(it) => later.push(format!("{name} has stopped again: {}", it.text)),
                    None => {}
                }
            }
            Ok(later)
        };
        let later = self.until(has_continued).await?;
        if !later.is_empty() {
            return Err(Failure::new(later.join("\n")));
        }
        self.say(format_args!(
            "{} {}.",
            counted(plan.stopped.len(), "partition"),
            by_count(plan.stopped.len(), "continues", "continue")
        ));
        Ok(())
    }
}

/// The offsets that a copy has to skip, which has stopped at `end`. They include one for each marker that it then needs.
async fn to_skip(
    source: &Admin,
    (name, status): (&TopicPartition, &PartitionStatus),
    (cause, end): (Cause, i64),
) -> Result<Range<i64>, Failure> {
    let fetcher = fetcher(source, Isolation::ReadUncommitted);
    let metadata = fetcher
        .metadata(std::slice::from_ref(&name.topic))
        .await
        .at(source)?;
    let reader = PartitionReader::new(&fetcher, &metadata, name, None)?;
    let ends = reader
        .offset(OffsetSpec::Earliest)
        .await?
        .zip(reader.offset(OffsetSpec::Latest).await?);
    let (source_start, source_end) =
        ends.ok_or_else(|| Failure::new("The source names no offsets."))?;
    let mut skipped = end..source_start;
    if cause != Cause::NoRoom {
        let query = [(name.clone(), OffsetQuery::EarliestLocal)];
        let mut found = source
            .partition_offsets(&query, Isolation::ReadUncommitted)
            .await;
        let local_start = match found.remove(name).transpose() {
            // A broker that does not know the query has no remote storage.
            Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => 0,
            found => found.at(source)?.flatten().map_or(0, |it| it.offset),
        };
        skipped = damage((reader, local_start), end.max(source_start)..source_end).await?;
    }
    skipped.end = skipped
        .end
        .max(end.saturating_add(status.open_transactions.len().saturate()));
    if skipped.end > source_end {
        return Err(Failure::new(
            "The source has too few offsets for the markers that abort the open transactions. Repeat this once it has more records.",
        ));
    }
    Ok(skipped)
}

/// The first batch that the source returns for an offset. The numbers are the offset after it.
enum Found {
    Records,
    Empty(i64),
    /// The header may be wrong too.
    Damage(Option<i64>),
}

/// A partition of the source, and the first offset on its leader's own disk.
type Probed<'a> = (PartitionReader<'a>, i64);

async fn probe((reader, local_start): Probed<'_>, offset: i64) -> Result<Found, Failure> {
    let outcome = match reader.fetch(offset, None, 1).await {
        Err(failure) if failure.cause_as().is_some_and(is_damage) => {
            return Ok(Found::Damage(None));
        }
        // The batch's offsets are in doubt, and the source returns nothing for its neighbour.
        Err(failure)
            if failure.code() == Some(ErrorCode::OFFSET_NOT_AVAILABLE) && offset > local_start =>
        {
            return Ok(Found::Damage(None));
        }
        outcome => outcome?,
    };
    let Some(batches) = outcome.batches else {
        // Remote storage may only be slow, and a new leader's high watermark may lag.
        if offset < local_start || outcome.high_watermark <= Some(offset) {
            return Err(Failure::new(format!(
                "The source returns nothing at offset {offset}, but may still have the records. Check its remote storage."
            )));
        }
        return Ok(Found::Damage(None));
    };
    let Ok((batch, _)) = AnyBatch::parse(batches.bytes()) else {
        return Ok(Found::Damage(None));
    };
    let next = batch.header().last_offset().next().0;
    Ok(match batch {
        _ if batch.check_crc().is_err() || next <= offset => Found::Damage(Some(next)),
        AnyBatch::V2(it) if it.records_count() == 0 => Found::Empty(next),
        _ => Found::Records,
    })
}

/// The offsets that cannot be read before the first record of `log`.
async fn damage(reader: Probed<'_>, log: Range<i64>) -> Result<Range<i64>, Failure> {
    let (mut first, mut next) = (None, log.start);
    while next < log.end {
        match probe(reader, next).await? {
            Found::Records => break,
            Found::Empty(after) => next = after,
            Found::Damage(after) => {
                first.get_or_insert(next);
                let limit = after
                    .filter(|it| *it > next)
                    .map_or(log.end, |it| it.min(log.end));
                next = first_readable(reader, next..limit).await?;
            }
        }
    }
    let first = first.ok_or_else(|| {
        Failure::new("The source is not damaged there now, so the copy continues by itself.")
    })?;
    Ok(first..next.min(log.end))
}

/// Searches with growing steps from the unreadable start of `offsets`, and then by halving. Returns their end if it finds none.
async fn first_readable(reader: Probed<'_>, offsets: Range<i64>) -> Result<i64, Failure> {
    let (mut bad, mut good) = (offsets.start, offsets.end);
    while good - bad > 1 {
        // Small steps rarely pass intact records between two damaged places.
        let offset = bad + ((bad - offsets.start) / 4).clamp(1, (good - bad) / 2);
        match probe(reader, offset).await? {
            Found::Damage(_) => bad = offset,
            Found::Records | Found::Empty(_) => good = offset,
        }
    }
    Ok(good)
}
