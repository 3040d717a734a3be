//! One fetch from a broker of the source, with the lookups that its answers need.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Weak},
    time::Duration,
};

use ottla_client::{
    ClientError, ClusterMetadata, Connection, ErrorCode, Isolation, OffsetSpec, TopicPartition,
    relay::{FetchOutcome, FetchPosition, FetchSession},
};
use ottla_types::Saturate;
use tokio::time::Instant;

use super::{
    batches::may_have_gap,
    gaps::{self, GapFacts, Telling},
    holes::has_stand_in,
    partition::Answer,
    source::Clients,
    starts::{Deletable, Starts},
};
use crate::Problem;

/// The state that one fetch from a broker passes on to the next.
pub(super) struct Reader {
    pub(super) session: FetchSession,
    starts: Starts,
    telling: Telling,
}

pub(super) struct Request {
    pub(super) broker: i32,
    pub(super) clients: Clients,
    pub(super) metadata: Arc<ClusterMetadata>,
    pub(super) max_bytes: u64,
    pub(super) wait: Duration,
    /// The time of the request, also in milliseconds since 1970.
    pub(super) began: (Instant, i64),
    pub(super) follows_start: bool,
}

#[derive(Default)]
pub(super) struct Response {
    pub(super) answers: Vec<(FetchPosition, Answer)>,
    /// The size of the records, and the time until they had arrived.
    pub(super) bytes: u64,
    pub(super) time: Duration,
    pub(super) throttle: Duration,
    pub(super) connection: Weak<Connection>,
    pub(super) is_by_name: bool,
    /// For each topic whose batches may have a gap.
    pub(super) gaps: BTreeMap<Arc<str>, Result<GapFacts, Problem>>,
    pub(super) deletable: BTreeMap<TopicPartition, Deletable>,
}

impl Response {
    /// Whether the source has more records than it has returned.
    pub(super) fn is_behind(&self) -> bool {
        self.answers.iter().any(|(position, answer)| {
            let Answer::Fetched(outcome) = answer else {
                return false;
            };
            let next =
                (outcome.batches.as_ref()).and_then(ottla_client::PartitionBatches::next_offset);
            outcome.high_watermark > next.or(Some(position.offset))
        })
    }
}

impl Reader {
    pub(super) fn new(broker: i32) -> Self {
        Self {
            session: FetchSession::new(broker),
            starts: Starts::default(),
            telling: Telling::default(),
        }
    }

    pub(super) async fn fetch(&mut self, request: &Request) -> Result<Response, ClientError> {
        let fetcher = request.clients.fetcher.with_max_wait(request.wait);
        let sent = (self.session).fetch(&fetcher, &request.metadata, request.max_bytes.saturate());
        let (reply, time) = (sent.await?, request.began.0.elapsed());
        let with_gaps = reply.outcomes.iter().filter(|(position, outcome)| {
            let outcome = outcome.as_ref().ok();
            let bytes = outcome.and_then(|it| Some(it.batches.as_ref()?.bytes()));
            bytes.is_some_and(|it| {
                may_have_gap(it, position.offset) || self.telling.is_possible() && has_stand_in(it)
            })
        });
        let with_gaps = BTreeSet::from_iter(with_gaps.map(|it| Arc::clone(&it.0.partition.topic)));
        let answers = with_ranges(request, reply.outcomes).await;
        let (gaps, deletable) = tokio::join!(
            gaps::look_up(request, with_gaps, &mut self.telling),
            self.starts.deletable(request, &answers)
        );
        Ok(Response {
            answers,
            bytes: reply.bytes.saturate(),
            time,
            throttle: reply.throttle,
            connection: reply.connection,
            is_by_name: !reply.has_topic_ids,
            gaps,
            deletable,
        })
    }
}

/// Looks up the range of each partition whose offset is refused.
async fn with_ranges(
    request: &Request,
    outcomes: Vec<(FetchPosition, Result<FetchOutcome, ClientError>)>,
) -> Vec<(FetchPosition, Answer)> {
    let is_outside = |error: &ClientError| error.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE);
    let outside = outcomes
        .iter()
        .filter(|it| it.1.as_ref().is_err_and(is_outside));
    let mut outside = Vec::from_iter(outside.map(|it| &it.0.partition));
    outside.sort_unstable();
    let mut ranges = Ok((BTreeMap::new(), BTreeMap::new()));
    if !outside.is_empty() {
        let (fetcher, isolation) = (&request.clients.fetcher, Isolation::ReadUncommitted);
        let once = |spec| fetcher.offsets(request.broker, &outside, spec, isolation);
        // Both lookups must succeed, which they never would if every other request failed.
        let ask = async |spec| match once(spec).await {
            Err(error) if error.is_retriable() => once(spec).await,
            result => result,
        };
        ranges = async {
            Ok::<_, ClientError>((
                ask(OffsetSpec::Earliest).await?,
                ask(OffsetSpec::Latest).await?,
            ))
        }
        .await;
    }
    let answers = outcomes.into_iter().map(|(position, outcome)| {
        let name = &position.partition;
        let answer = match (outcome, &ranges) {
            (Ok(outcome), _) => Answer::Fetched(outcome),
            (Err(error), Err(cause)) if is_outside(&error) => request.failed(cause.clone()),
            (Err(error), Err(_)) => request.failed(error),
            (Err(error), Ok((starts, ends))) => match starts.get(name).zip(ends.get(name)) {
                Some((&start, &end)) if start >= 0 && end >= 0 => Answer::OutOfRange(start, end),
                _ => request.failed(error),
            },
        };
        (position, answer)
    });
    answers.collect()
}

impl Request {
    pub(super) fn failed(&self, error: ClientError) -> Answer {
        let text = self
            .clients
            .fetcher
            .cluster()
            .explain_at(self.broker, &error);
        Answer::Failed(error, text)
    }
}
