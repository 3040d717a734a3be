//! [`LastingErrors`]: server-side errors that keep appearing in responses. They show an outage that no subsystem reports.

use std::{collections::BTreeMap, ops::Range, time::Duration};

use ottla_protocol::ApiKey;
use ottla_types::{ErrorCode, Mono, TopicPartition};
use parking_lot::Mutex;

use crate::health::{HealthSource, LASTING, Problem, Severity};

/// The longest pause within a series of errors. Clients repeat a request sooner, and commit offsets every 5 s.
const MAX_PAUSE: Duration = Duration::from_secs(8);
/// The shortest wait that ends in a timeout through the broker's fault. A client may choose any shorter time limit.
const MIN_WAIT: Duration = Duration::from_secs(1);
/// The longest time that is allowed for the next timeout of a series: the default of `request.timeout.ms`.
const MAX_WAIT: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(crate) struct LastingErrors {
    sent: Mutex<BTreeMap<(ApiKey, ErrorCode), Series>>,
    /// The failed reads for which consumers have got no error, and the partition of the last one.
    unreadable: Mutex<Option<(Series, TopicPartition)>>,
}

#[derive(Clone, Copy, Debug)]
struct Series {
    first: Mono,
    last: Mono,
    /// The time at which the series is over, unless the error occurs again.
    ends_at: Mono,
    count: u64,
}

impl Series {
    /// Continues `known` with an error during `times`, or begins a new series. The next one may take `next_wait` longer.
    fn continued(known: Option<Self>, times: Range<Mono>, next_wait: Duration) -> Self {
        let now = times.end;
        let ends_at = now + MAX_PAUSE + next_wait.min(MAX_WAIT);
        match known.filter(|it| now <= it.ends_at) {
            Some(it) => Self {
                first: it.first,
                last: it.last.max(now),
                ends_at: it.ends_at.max(ends_at),
                count: it.count + 1,
            },
            None => Self {
                first: times.start,
                last: now,
                ends_at,
                count: 1,
            },
        }
    }

    fn is_lasting(&self, now: Mono) -> bool {
        now <= self.ends_at && self.count > 1 && self.last.since(self.first) >= LASTING
    }
}

/// Whether `code` sends the client elsewhere. That is the broker's fault only if its own metadata names it as the leader.
const fn is_redirection(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::NOT_COORDINATOR
    )
}

/// Whether a correct client gets `code` only through a fault of the cluster.
fn is_server_side(api: ApiKey, code: ErrorCode, waited: Duration) -> bool {
    match (api, code) {
        (_, ErrorCode::LISTENER_NOT_FOUND) => true,
        // The codes in these responses describe partitions, disks and the quorum, which have checks of their own.
        (
            ApiKey::METADATA
            | ApiKey::DESCRIBE_TOPIC_PARTITIONS
            | ApiKey::DESCRIBE_LOG_DIRS
            | ApiKey::DESCRIBE_QUORUM,
            _,
        ) => false,
        // A producer gets these for malformed batches.
        (ApiKey::PRODUCE, ErrorCode::CORRUPT_MESSAGE | ErrorCode::UNKNOWN_SERVER_ERROR) => false,
        (_, ErrorCode::REQUEST_TIMED_OUT) => waited >= MIN_WAIT,
        _ => matches!(
            code,
            ErrorCode::UNKNOWN_SERVER_ERROR
                | ErrorCode::CORRUPT_MESSAGE
                | ErrorCode::KAFKA_STORAGE_ERROR
                | ErrorCode::NETWORK_EXCEPTION
                | ErrorCode::LEADER_NOT_AVAILABLE
                | ErrorCode::BROKER_NOT_AVAILABLE
                | ErrorCode::OFFSET_NOT_AVAILABLE
                | ErrorCode::NOT_ENOUGH_REPLICAS
                | ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND
                | ErrorCode::NOT_CONTROLLER
                | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
                | ErrorCode::COORDINATOR_NOT_AVAILABLE
                | ErrorCode::SHARE_SESSION_LIMIT_REACHED
        ),
    }
}

impl LastingErrors {
    /// Notes a code in a response. `times` reaches from the arrival of the request to the response.
    pub(crate) fn note(&self, api: ApiKey, code: ErrorCode, times: &Range<Mono>) {
        let (now, waited) = (times.end, times.end.since(times.start));
        if !is_server_side(api, code, waited) && !is_redirection(code) {
            return;
        }
        // Other requests wait on purpose, such as for records or a rebalance.
        let (first, next_wait) = match code {
            ErrorCode::REQUEST_TIMED_OUT => (times.start, waited),
            _ => (now, Duration::ZERO),
        };
        let mut all = self.sent.lock();
        let series = Series::continued(all.get(&(api, code)).copied(), first..now, next_wait);
        all.insert((api, code), series);
    }

    /// Notes a failed read for which a consumer waits during `wait`, in place of an error.
    pub(crate) fn note_unreadable(&self, partition: TopicPartition, wait: Range<Mono>) {
        let (now, mut last) = (wait.start, self.unreadable.lock());
        let known = last.as_ref().map(|(series, _)| *series);
        *last = Some((
            Series::continued(known, now..now, wait.end.since(now)),
            partition,
        ));
    }

    /// Whether the broker keeps sending clients to other leaders or coordinators.
    pub(super) fn keeps_redirecting(&self, now: Mono) -> bool {
        let all = self.sent.lock();
        all.iter()
            .any(|((_, code), it)| is_redirection(*code) && it.is_lasting(now))
    }
}

impl HealthSource for LastingErrors {
    fn report(&self, now: Mono, problems: &mut Vec<Problem>) {
        if let Some((series, partition)) = &*self.unreadable.lock()
            && series.is_lasting(now)
        {
            let text = format!(
                "Consumers have waited for unreadable records for {} s, last in {partition}. They get empty responses until a \
                 repair succeeds or the bucket is back. If no other finding explains it, read the broker's log.",
                series.last.since(series.first).as_secs()
            );
            let problem = Problem::new(
                Severity::Degraded,
                "consumers wait for unreadable records",
                text,
            );
            problems.push(problem.symptom().of_topic(&partition.topic));
        }
        for ((api, code), series) in &*self.sent.lock() {
            if series.is_lasting(now) && !is_redirection(*code) {
                let text = format!(
                    "{api} requests have got {code} {} times in {} s, last {} s ago. If no other finding explains it, read \
                     the broker's log.",
                    series.count,
                    series.last.since(series.first).as_secs(),
                    now.since(series.last).as_secs()
                );
                let brief = format!("{api} requests keep failing with {code}");
                problems.push(Problem::new(Severity::Degraded, brief, text).symptom());
            }
        }
    }
}
