//! Finds the lost offsets of copies at which the source has records again, as after a segment file was put back.

use std::{collections::BTreeMap, ops::ControlFlow, sync::Arc, time::Duration};

use ottla_client::{
    Admin, ConsumerConfig, Decompressor, ErrorCode, Isolation, OffsetSpec, TopicPartition,
    relay::{BatchFetcher, PartitionReader},
};
use ottla_records::batches;
use ottla_types::loss::cause;
use tracing::debug;

use super::topics::Topics;
use crate::{
    Context as _, Failure, Remark, Subject, copy::may_stand_in, late, listed, service::Context,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Finding {
    Absent,
    Returned,
    /// The source has deleted the offsets, or an operator has given them up. They are not read again.
    Settled,
}

/// The findings of the last round.
#[derive(Default)]
pub(super) struct Returned {
    /// The client of the source, once a copy has lost offsets.
    pub(super) fetcher: Option<BatchFetcher>,
    /// By the run, the partition and the range.
    findings: BTreeMap<(String, i32, (i64, i64)), Finding>,
}

impl Returned {
    /// A problem for each topic whose copy lacks records that the source has. Asks nothing unless there are lost offsets.
    pub(super) async fn find(
        &mut self,
        context: &Context<'_>,
        source: &Admin,
        topics: &Topics<'_>,
    ) -> Vec<Remark> {
        let (earlier, mut remarks) = (std::mem::take(&mut self.findings), Vec::new());
        for (topic, binding) in &topics.following {
            let (mut places, mut described) = (Vec::new(), None);
            let lost = context.store.read().all_lost(&binding.run);
            for (index, range) in lost {
                let key = (binding.run.clone(), index, range);
                let name = TopicPartition::new(Arc::clone(topic), index);
                let mut finding = earlier.get(&key).copied().unwrap_or(Finding::Absent);
                if finding != Finding::Settled {
                    let fetcher = self.fetcher.get_or_insert_with(|| fetcher(source));
                    let found = async {
                        if described.is_none() {
                            described = Some(fetcher.metadata(std::slice::from_ref(topic)).await);
                        }
                        let metadata = described
                            .clone()
                            .transpose()
                            .at(source)?
                            .unwrap_or_default();
                        let reader = PartitionReader::new(fetcher, &metadata, &name, None)?;
                        let found = probe(reader, range.0, range.1).await?;
                        let is_accepted = found == Finding::Returned
                            && finding != found
                            && is_accepted(context, &binding.id, index, range).await?;
                        Ok::<_, Failure>(if is_accepted { Finding::Settled } else { found })
                    };
                    match found.await {
                        Ok(found) => finding = found,
                        Err(failure) => debug!("Cannot read the lost offsets of {name}: {failure}"),
                    }
                }
                if finding == Finding::Returned {
                    places.push(format!("{name} (offsets {} to {})", range.0, range.1 - 1));
                }
                self.findings.insert(key, finding);
            }
            if !places.is_empty() {
                let text = format!(
                    "The source has records again that the copy has skipped as lost: {}. To get them, delete the copy of {topic} \
                     and run --recover.",
                    listed(&places)
                );
                remarks.push(Remark::problem(Subject::Topic(topic.to_string()), text));
            }
        }
        remarks
    }
}

fn fetcher(source: &Admin) -> BatchFetcher {
    let config = ConsumerConfig {
        isolation: Isolation::ReadUncommitted,
        fetch_max_wait: Duration::ZERO,
        ..ConsumerConfig::default()
    };
    BatchFetcher::new(source.cluster().connector().clone(), config)
}

/// Looks for a record or a commit marker from the offset `start` up to `end`.
async fn probe(reader: PartitionReader<'_>, mut start: i64, end: i64) -> Result<Finding, Failure> {
    while start < end {
        let fetched = match reader.fetch(start, None, 1).await {
            Err(failure) if failure.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE) => {
                match reader.offset(OffsetSpec::Earliest).await? {
                    Some(first) if first >= end => return Ok(Finding::Settled),
                    Some(first) if first > start => start = first,
                    _ => break,
                }
                continue;
            }
            outcome => outcome?.batches,
        };
        let next = fetched.as_ref().and_then(|it| it.next_offset());
        let Some((fetched, next)) = fetched.zip(next.filter(|it| *it > start)) else {
            break;
        };
        let mut is_back = batches(fetched.bytes()).flatten().any(|it| {
            it.is_control()
                && it.records_count() > 0
                && it.base_offset().0 < end
                && !may_stand_in(&it)
        });
        // In a source that is a copy itself, a batch may cover lost offsets without having records there.
        let read = fetched.for_each(&mut Decompressor::new(), |it| {
            is_back |= it.record.offset.0 < end;
            ControlFlow::Break(())
        });
        read.context("read a batch")?;
        if is_back {
            return Ok(Finding::Returned);
        }
        start = next;
    }
    Ok(Finding::Absent)
}

/// Whether `--accept-loss` has given up these offsets of the copy with this id.
async fn is_accepted(
    context: &Context<'_>,
    id: &str,
    index: i32,
    range: (i64, i64),
) -> Result<bool, Failure> {
    let (start, end) = range;
    let losses = late::recorded(context.target).await?;
    Ok(losses.iter().any(|it| {
        (&*it.cause, it.id.1.0, it.start.0, it.end.0) == (cause::LINK, index, start, end)
            && it.id.0.to_string() == id
    }))
}
