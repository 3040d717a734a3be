//! The topics and groups of one connection, and its recent rates.

use std::time::Duration;

use ottla_protocol::broker::client_report::{Connection, Flow, TopicTraffic};
use ottla_types::{Mono, Saturate, TopicId};

use super::{Direction, MAX_ID_BYTES, Names, OWN_TOPICS, SharedTopics, cut, millis};

/// A rate covers the current step and the one before it.
const STEP: Duration = Duration::from_secs(10);
/// The time after which a topic that the connection no longer uses is forgotten.
const MEMORY: Duration = Duration::from_secs(3600);
/// A connection keeps its latest groups.
const MAX_GROUPS: usize = 4;

/// The start of the current [`STEP`].
#[derive(Debug)]
pub(super) struct Window(Mono);

impl Window {
    pub(super) const fn new(now: Mono) -> Self {
        Self(now)
    }

    /// Moves on to the step of `now`. Returns the number of steps, at most 2.
    pub(super) fn advance(&mut self, now: Mono) -> u8 {
        let next = self.0 + STEP;
        if now < next {
            0
        } else if now < next + STEP {
            self.0 = next;
            1
        } else {
            self.0 = now;
            2
        }
    }

    /// The time that the counts of a connection cover. It is at least a second, so that a first request has no huge rate.
    pub(super) fn span(&self, now: Mono, opened: Mono) -> Duration {
        let span = now.since(opened).min(now.since(self.0) + STEP);
        span.max(Duration::from_secs(1))
    }
}

/// The amounts of the current step and of the one before it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Counts([u64; 2]);

impl Counts {
    pub(super) const fn add(&mut self, amount: u64) {
        self.0[0] = self.0[0].saturating_add(amount);
    }

    pub(super) const fn shift(&mut self, steps: u8) {
        self.0 = [0, if steps == 1 { self.0[0] } else { 0 }];
    }

    /// The amount per `seconds`, rounded up.
    pub(super) fn rate(self, span: Duration, seconds: u128) -> u64 {
        let total = u128::from(self.0[0]) + u128::from(self.0[1]);
        (total * seconds * 1000)
            .div_ceil(span.as_millis())
            .saturate()
    }
}

/// The traffic of one topic in one direction.
#[derive(Clone, Copy, Debug, Default)]
struct Traffic {
    /// The time of the last request, plus a nanosecond; 0 for none.
    last: u64,
    bytes: Counts,
}

impl Traffic {
    const fn note(&mut self, now: Mono, bytes: u64) {
        self.last = now.0.saturating_add(1);
        self.bytes.add(bytes);
    }

    /// The time since the last request, unless that is forgotten.
    fn idle(&self, now: Mono) -> Option<Duration> {
        let last = Mono(self.last.checked_sub(1)?);
        Some(now.since(last)).filter(|it| *it < MEMORY)
    }
}

/// The writes and the reads.
type Both = [Traffic; 2];

fn is_remembered(both: &Both, now: Mono) -> bool {
    both.iter().any(|it| it.idle(now).is_some())
}

#[derive(Clone, Debug, Default)]
pub(super) struct Activity {
    /// Sorted by id.
    topics: Vec<(TopicId, Both)>,
    /// The topics for which there was no room.
    others: Both,
    /// The time before which `topics` is not searched for forgotten ones again.
    next_sweep: Mono,
    groups: Vec<Box<str>>,
    /// The versions of the last Produce and Fetch requests.
    versions: [Option<i16>; 2],
    pub(super) writes_without_acks: bool,
}

impl Activity {
    pub(super) const fn topic_count(&self) -> usize {
        self.topics.len()
    }

    pub(super) fn has_read(&self, topic: TopicId) -> bool {
        let found = self.topics.binary_search_by_key(&topic, |it| it.0);
        found.is_ok_and(|at| self.topics[at].1[Direction::Read as usize].last > 0)
    }

    pub(super) const fn note_version(&mut self, direction: Direction, version: Option<i16>) {
        if version.is_some() {
            self.versions[direction as usize] = version;
        }
    }

    pub(super) fn note(
        &mut self,
        now: Mono,
        shared: &SharedTopics,
        topic: TopicId,
        direction: Direction,
        bytes: u64,
    ) {
        let both = match self.topics.binary_search_by_key(&topic, |it| it.0) {
            Ok(at) => &mut self.topics[at].1,
            Err(_) => self.add(now, shared, topic),
        };
        both[direction as usize].note(now, bytes);
    }

    #[cold]
    fn add(&mut self, now: Mono, shared: &SharedTopics, topic: TopicId) -> &mut Both {
        if now >= self.next_sweep {
            let before = self.topics.len();
            self.topics.retain(|it| is_remembered(&it.1, now));
            self.topics.shrink_to_fit();
            shared.release(before, self.topics.len());
            self.next_sweep = now + STEP;
        }
        if self.topics.len() >= OWN_TOPICS && !shared.take() {
            return &mut self.others;
        }
        // Most connections have one topic.
        if self.topics.is_empty() {
            self.topics.reserve_exact(1);
        }
        let at = self.topics.partition_point(|it| it.0 < topic);
        self.topics.insert(at, (topic, Both::default()));
        &mut self.topics[at].1
    }

    pub(super) fn note_group(&mut self, id: &str) {
        if self.groups.iter().any(|it| **it == *id) {
            return;
        }
        let id = cut(id, MAX_ID_BYTES);
        self.groups.retain(|it| *it != id);
        if self.groups.len() == MAX_GROUPS {
            self.groups.remove(0);
        }
        self.groups.push(id);
    }

    pub(super) fn shift(&mut self, steps: u8) {
        let topics = self.topics.iter_mut().flat_map(|it| &mut it.1);
        (topics.chain(&mut self.others)).for_each(|it| it.bytes.shift(steps));
    }

    /// Adds the topics, groups and rates to `connection`.
    pub(super) fn describe(
        &self,
        now: Mono,
        span: Duration,
        names: &mut impl Names,
        connection: &mut Connection,
    ) {
        let all = || self.topics.iter().map(|it| &it.1).chain([&self.others]);
        let total = |index: usize| all().map(|it| it[index].bytes.rate(span, 1)).sum();
        (connection.bytes_in, connection.bytes_out) = (total(0), total(1));
        [connection.produce_version, connection.fetch_version] = self.versions;
        connection.writes_without_acks = self.writes_without_acks;
        connection.has_more_topics = is_remembered(&self.others, now);
        let groups = self.groups.iter().filter(|it| names.shows_group(it));
        connection.groups = groups.map(|it| it.to_string()).collect();
        let flow = |it: Traffic| {
            it.idle(now).map(|idle| Flow {
                idle_ms: millis(idle),
                bytes: it.bytes.rate(span, 1),
            })
        };
        for (id, both) in self.topics.iter().filter(|it| is_remembered(&it.1, now)) {
            if let Some(name) = names.topic(*id) {
                let [written, read] = both.map(flow);
                connection.topics.push(TopicTraffic {
                    name,
                    written,
                    read,
                });
            }
        }
    }
}
