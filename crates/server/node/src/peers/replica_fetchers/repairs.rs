//! Fetches the batches that a damaged or short replica lacks: from each other replica in turn, and then from the bucket.

use std::{collections::BTreeMap, ops::Range, sync::Arc, task::Poll, time::Duration};

use ottla_interbroker::{OutgoingRequest, RequestResult};
use ottla_protocol::messages::{
    FetchRequest, FetchResponse,
    fetch_request::{FetchPartition, FetchTopic},
    fetch_response::PartitionData,
};
use ottla_records::{AnyBatch, any_batches};
use ottla_storage::broker::{AbortedTransaction, Patch};
use ottla_types::{
    BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Mono, Now, Offset, PartitionIndex, ProducerId,
    Uuid, loss::cause,
};
use tracing::{debug, warn};

use super::Id;
use crate::{
    messages::repair::{REPAIR_TAG, RepairAnswer},
    node::Node,
    partitions::{Fetchings, Output, Partition, RepairId, Scrubber},
    support::with_causes,
};

pub(super) const TIME_LIMIT: Duration = Duration::from_secs(5);
const FETCH_BYTES: i32 = 1 << 20;
/// The most bytes that an attempt keeps in memory. It then pauses until they are written.
const ATTEMPT_BYTES: u64 = 32 << 20;
const BUCKET_POLL: Duration = Duration::from_millis(50);

/// The reason for a request.
#[derive(Clone, Copy, Debug)]
pub(super) enum Question {
    Batches(RepairId),
    CleanedOffsets((BrokerId, BrokerEpoch)),
    /// The leader has sent a damaged batch, and finds that out by checking it. The response is not needed.
    Hint,
}

#[derive(Debug, Default)]
pub(super) struct Repairs {
    attempts: BTreeMap<RepairId, Attempt>,
    next_poll: Option<Mono>,
}

#[derive(Debug)]
struct Attempt {
    partition: Arc<Partition>,
    /// `None` if the end of the log is missing. Batches are then appended as they arrive.
    fetched: Option<Fetchings>,
    /// The copies, the best one first, each with the offset up to which it was asked. `NONE` is the bucket.
    sources: Vec<(BrokerId, Offset)>,
    /// The index of the copy that was asked last.
    current: usize,
    /// The offsets of the unanswered request.
    awaited: Option<Range<Offset>>,
}

/// The answer of a copy.
struct Offer {
    patch: Patch,
    aborted: Vec<AbortedTransaction>,
    committed: Offset,
}

/// A request for the batches at `offset`, or for none.
pub(super) fn request(ids: &[Id], position: Option<(Offset, LeaderEpoch)>) -> OutgoingRequest {
    let (offset, epoch) = position.unwrap_or((Offset(0), LeaderEpoch::NONE));
    let partition = |(_, index): &Id| FetchPartition {
        partition: index.0,
        fetch_offset: offset.0,
        last_fetched_epoch: epoch.0,
        partition_max_bytes: position.map_or(0, |_| FETCH_BYTES),
        ..FetchPartition::default()
    };
    let topics = ids.chunk_by(|a, b| a.0 == b.0).map(|ids| FetchTopic {
        topic_id: ids[0].0,
        partitions: ids.iter().map(partition).collect(),
        ..FetchTopic::default()
    });
    let mut request = FetchRequest {
        max_bytes: FETCH_BYTES,
        isolation_level: 1,
        topics: topics.collect(),
        ..FetchRequest::default()
    };
    request.unknown_tags.push(REPAIR_TAG, &[]);
    OutgoingRequest::new(request)
}

impl Repairs {
    pub(super) const fn next_deadline(&self) -> Option<Mono> {
        self.next_poll
    }

    /// Advances all attempts, and returns the requests to send. `due_in` is the log directory, if it may have new ones.
    pub(super) fn step(
        &mut self,
        node: &Node,
        now: Now,
        due_in: Option<Uuid>,
        out: &mut Vec<Output>,
    ) -> Vec<(BrokerId, OutgoingRequest, Question)> {
        let (hosted, mut requests) = (node.partitions(), Vec::new());
        if let Some(directory) = due_in {
            for (broker, ids) in hosted.cleaning().take_cleaning_questions() {
                requests.push((
                    broker.0,
                    request(&ids, None),
                    Question::CleanedOffsets(broker),
                ));
            }
            while let Some((key, partition, paused)) =
                hosted.scrubber().take_repair(now.mono, directory)
            {
                self.attempts
                    .insert(key, Attempt::new(node, key, partition, paused));
            }
        }
        self.next_poll = None;
        self.attempts.retain(|key, attempt| {
            while attempt.awaited.is_none() {
                let Some((source, wanted)) = attempt.next() else {
                    Scrubber::repair_fetched(*key, &attempt.partition, attempt.fetched.take(), out);
                    return false;
                };
                if source == BrokerId::NONE {
                    let Poll::Ready(read) =
                        node.remote()
                            .read_uploaded(now.mono, &attempt.partition, wanted.start)
                    else {
                        self.next_poll = Some(now.mono + BUCKET_POLL);
                        break;
                    };
                    let offer = read.map(|patch| Offer {
                        committed: patch.offsets.end,
                        patch,
                        aborted: Vec::new(),
                    });
                    attempt.take(node, now, &wanted, offer, out);
                } else if node
                    .image()
                    .cluster()
                    .broker(source)
                    .is_none_or(|it| it.fenced)
                {
                    attempt.take(
                        node,
                        now,
                        &wanted,
                        Err(ErrorCode::BROKER_NOT_AVAILABLE),
                        out,
                    );
                } else {
                    let last = attempt.partition.log().epoch_at(wanted.start.plus(-1));
                    let epoch = last
                        .filter(|_| attempt.fetched.is_none())
                        .unwrap_or(LeaderEpoch::NONE);
                    requests.push((
                        source,
                        request(&[key.0], Some((wanted.start, epoch))),
                        Question::Batches(*key),
                    ));
                    attempt.awaited = Some(wanted);
                }
            }
            true
        });
        requests
    }

    pub(super) fn on_answer(
        &mut self,
        node: &Node,
        now: Now,
        question: Question,
        result: &RequestResult,
        out: &mut Vec<Output>,
    ) {
        let response = match result {
            RequestResult::Answered(answer) => answer.read(FetchResponse::decode),
            _ => None,
        };
        let topics = response.iter().flat_map(|it| &it.responses);
        let mut partitions =
            topics.flat_map(|topic| topic.partitions.iter().map(|it| (topic.topic_id, it)));
        match question {
            Question::Hint => {}
            Question::CleanedOffsets(broker) => {
                for (topic, data) in partitions {
                    if let Some(answer) = RepairAnswer::from_tags(&data.unknown_tags) {
                        let id = (topic, PartitionIndex(data.partition_index));
                        node.partitions().cleaning().note_cleaned_offset(
                            id,
                            broker,
                            answer.cleaned,
                        );
                    }
                }
            }
            Question::Batches(key) => {
                if let Some(attempt) = self.attempts.get_mut(&key)
                    && let Some(wanted) = attempt.awaited.take()
                {
                    let is_compacted = attempt.partition.config().cleanup.compact;
                    let data = partitions.next().ok_or(ErrorCode::NETWORK_EXCEPTION);
                    let offer =
                        data.and_then(|(_, data)| Offer::of(data, wanted.start, is_compacted));
                    attempt.take(node, now, &wanted, offer, out);
                }
            }
        }
    }
}

impl Offer {
    fn of(data: &PartitionData<'_>, asked: Offset, is_compacted: bool) -> Result<Self, ErrorCode> {
        if !matches!(
            data.error_code,
            ErrorCode::NONE | ErrorCode::OFFSET_OUT_OF_RANGE
        ) {
            return Err(data.error_code);
        }
        let records = data
            .records
            .as_ref()
            .and_then(|it| it.as_slice())
            .unwrap_or_default();
        let offsets = match RepairAnswer::from_tags(&data.unknown_tags) {
            Some(answer) => answer.offsets,
            // A consumer's view: the replica may have more than it shows, and has not checked for gaps.
            None if records.is_empty() && data.error_code.is_none() => {
                return Err(ErrorCode::OFFSET_NOT_AVAILABLE);
            }
            None => {
                let mut end = asked;
                for batch in any_batches(records).map_while(Result::ok) {
                    if matches!(&batch, AnyBatch::V2(it) if it.base_offset() > end && !is_compacted)
                    {
                        break;
                    }
                    end = batch.header().last_offset().next();
                }
                asked..end
            }
        };
        let aborted = data
            .aborted_transactions
            .iter()
            .flatten()
            .map(|it| AbortedTransaction {
                producer_id: ProducerId(it.producer_id),
                first_offset: Offset(it.first_offset),
            });
        let patch = Patch {
            offsets,
            records: records.to_vec(),
        };
        Ok(Self {
            patch,
            aborted: aborted.collect(),
            committed: Offset(data.high_watermark),
        })
    }
}

impl Attempt {
    fn new(
        node: &Node,
        repair: RepairId,
        partition: Arc<Partition>,
        paused: Option<Box<Fetchings>>,
    ) -> Self {
        let (id, base) = repair;
        let mut sources = Vec::new();
        if let Some(record) = node.image().topics().partition(id.0, id.1) {
            sources.extend(record.replicas.iter().filter(|it| **it != node.node_id()));
            sources.retain(|it| node.image().cluster().broker(*it).is_some());
            sources.sort_by_key(|it| {
                record.isr.contains(it) || record.eligible_leader_replicas.contains(it)
            });
        }
        let segment = partition
            .log()
            .repair()
            .damaged_segments()
            .into_iter()
            .find(|it| it.base() == base);
        if segment.is_some() && partition.log().tiering().is_tiered() {
            sources.insert(0, BrokerId::NONE);
        }
        let fetched = paused.map(|it| *it).or_else(|| segment.map(Fetchings::new));
        let from = fetched
            .as_ref()
            .and_then(|it| it.limit)
            .unwrap_or(Offset(0));
        Self {
            partition,
            fetched,
            sources: sources.into_iter().rev().map(|it| (it, from)).collect(),
            current: 0,
            awaited: None,
        }
    }

    /// The copy to ask next, and the offsets to ask for. The lowest offsets come first, so that they can be written in order.
    fn next(&mut self) -> Option<(BrokerId, Range<Offset>)> {
        let missing = match &self.fetched {
            Some(it) => it.missing(&[&it.segment.holes[..], &it.segment.doubts].concat()),
            None => {
                let log = self.partition.log();
                self.partition.salvage_epoch()?;
                Vec::from([log.log_end_offset()..log.repair().incomplete()?.end?])
            }
        };
        let is_salvage = self.fetched.is_none();
        let questions = self
            .sources
            .iter()
            .enumerate()
            .flat_map(|(index, &(_, asked_to))| {
                let open = missing
                    .iter()
                    .filter(move |it| !is_salvage || it.start >= asked_to);
                open.map(move |it| (index, it.start.max(asked_to)..it.end))
            });
        let next = questions
            .filter(|it| !it.1.is_empty())
            .min_by_key(|it| it.1.start);
        if let Some(fetched) = &mut self.fetched {
            let from = fetched.limit.unwrap_or(Offset(0));
            let limit = next.as_ref().map(|it| it.1.start);
            if limit.is_none_or(|it| it > from && fetched.bytes() >= ATTEMPT_BYTES) {
                fetched.limit = limit;
                return None;
            }
        }
        let (index, wanted) = next?;
        self.current = index;
        Some((self.sources[index].0, wanted))
    }

    /// Processes the current copy's answer to the question for `wanted`.
    fn take(
        &mut self,
        node: &Node,
        now: Now,
        wanted: &Range<Offset>,
        offer: Result<Offer, ErrorCode>,
        out: &mut Vec<Output>,
    ) {
        let (source, _) = self.sources[self.current];
        let name = match source {
            BrokerId::NONE => "the bucket".to_owned(),
            id => format!("broker {id}"),
        };
        let reached = offer.and_then(|offer| match &mut self.fetched {
            Some(_) if is_stand_in(node, &self.partition, wanted, &offer.patch) => {
                Ok(offer.patch.offsets.end.min(wanted.end))
            }
            Some(fetched) => add_patch(&self.partition, fetched, wanted, &offer, &name),
            None => self.append(node, now, (source, wanted), &offer, out),
        });
        self.sources[self.current].1 = reached
            .ok()
            .filter(|it| *it > wanted.start)
            .unwrap_or(Offset(i64::MAX));
        if let Some(fetched) = &mut self.fetched {
            fetched.has_all_answers &= reached.is_ok();
        }
        if let Err(code) = reached {
            debug!(
                "The repair of {} got nothing from {name}: {code}",
                self.partition.name()
            );
        }
    }

    /// Appends the offered batches that a short log must have had. Returns its new end.
    fn append(
        &self,
        node: &Node,
        now: Now,
        (source, wanted): (BrokerId, &Range<Offset>),
        offer: &Offer,
        out: &mut Vec<Output>,
    ) -> Result<Offset, ErrorCode> {
        let (partition, image) = (&self.partition, node.image());
        let epoch = partition
            .salvage_epoch()
            .ok_or(ErrorCode::FENCED_LEADER_EPOCH)?;
        let record = image
            .topics()
            .partition(partition.topic_id(), partition.index());
        let is_eligible = record.is_some_and(|it| it.eligible_leader_replicas.contains(&source));
        let quarantined = partition
            .log()
            .repair()
            .incomplete()
            .and_then(|it| it.epoch);
        // Other batches may be of a history that was never committed.
        let batches = any_batches(&offer.patch.records).map_while(Result::ok).take_while(|batch| {
            let last = batch.header().last_offset();
            let is_ours = matches!(batch, AnyBatch::V2(it) if Some(it.partition_leader_epoch()) == quarantined);
            last < offer.patch.offsets.end && (is_eligible || is_ours || last < offer.committed)
        });
        let records = &offer.patch.records[..batches.map(|it| it.bytes().len()).sum()];
        if offer.patch.offsets.start == wanted.start
            && let Err(error) = partition.append_salvaged(now, epoch, records, out)
        {
            warn!(
                "Cannot complete {} from broker {source}: {}",
                partition.name(),
                with_causes(&error)
            );
        }
        Ok(partition.log().log_end_offset())
    }
}

/// Whether another replica offers only what it has copied from a gap in the place of the `wanted` records: markers, or nothing.
fn is_stand_in(node: &Node, partition: &Partition, wanted: &Range<Offset>, offer: &Patch) -> bool {
    let mut losses = node
        .partitions()
        .losses()
        .recorded_holes(partition)
        .into_iter();
    let has_record = any_batches(&offer.records).map_while(Result::ok).any(|it| {
        wanted.contains(&it.header().last_offset())
            && !matches!(&it, AnyBatch::V2(it) if it.is_control())
    });
    !has_record
        && losses.any(|it| {
            it.is_open() && it.cause == cause::MISSING && it.offsets().contains(&wanted.start)
        })
}

/// Keeps the usable part of an offer. Returns the offset up to which that copy has nothing more.
fn add_patch(
    partition: &Partition,
    fetched: &mut Fetchings,
    wanted: &Range<Offset>,
    offer: &Offer,
    source: &str,
) -> Result<Offset, ErrorCode> {
    let log = partition.log();
    let accepted = log
        .repair()
        .accept_patch(wanted, &offer.patch, &offer.aborted)
        .map_err(|it| it.code())?;
    let is_hole = fetched
        .segment
        .holes
        .iter()
        .any(|it| it.contains(&wanted.start));
    let confirms_doubt = |patch: &Patch| {
        matches!(AnyBatch::parse(&patch.records), Ok((AnyBatch::V2(it), _))
            if log.epoch_at(it.last_offset()) == Some(it.partition_leader_epoch()))
    };
    let is_refused = accepted.is_none()
        && offer.patch.offsets.start < wanted.end
        && !offer.patch.records.is_empty();
    let Some(patch) = accepted.filter(|it| is_hole || confirms_doubt(it)) else {
        if fetched.segment.unexplained_gap() == Some(wanted) {
            let spans =
                offer.patch.offsets.start == wanted.start && offer.patch.offsets.end > wanted.end;
            fetched.is_gap_shared |= !is_refused && spans && offer.committed > wanted.end;
        } else if is_refused && is_hole {
            // The other copy has records in the range, so they are not known to be lost.
            fetched.has_all_answers = false;
        } else if is_refused {
            let own = log
                .repair()
                .read_intact(wanted.start, 1)
                .map_err(|it| it.code())?
                .records;
            fetched.are_epochs_wrong |= !own.is_empty() && offer.patch.records.starts_with(&own);
        }
        return Ok(offer.patch.offsets.end.min(wanted.end));
    };
    let end = patch.offsets.end;
    fetched.patches.push(patch);
    fetched.aborted.extend(&offer.aborted);
    fetched.patches.sort_by_key(|it| it.offsets.start);
    fetched.sources.insert(source.to_owned());
    Ok(end)
}
