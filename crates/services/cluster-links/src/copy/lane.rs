//! The partitions that one broker of the source leads, and the timing of the fetches from it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_client::{ClientError, ClusterMetadata, TopicPartition};
use ottla_types::Saturate;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{
    partition::Partition,
    progress::Contact,
    reader::{Reader, Request, Response},
    window::{USUAL_BYTES, Window},
};

/// The source's wait for records: while a partition needs the next request soon, normally, and after a long silence.
const SHORT_WAIT: Duration = Duration::from_millis(5);
const USUAL_WAIT: Duration = Duration::from_millis(500);
const IDLE_WAIT: Duration = Duration::from_millis(2500);
/// The pause for each partition after a small response, with and without a session. The source reads all partitions for each
/// request, and without a session they all cross the network.
const PAUSE_PER_PARTITION: (Duration, Duration) =
    (Duration::from_micros(20), Duration::from_micros(200));
const MAX_PAUSE: Duration = Duration::from_secs(1);
pub(super) const SMALL_RESPONSE_BYTES: u64 = 256 << 10;
/// The time after which a quota that admits no response is a problem.
const STARVED_TIME: Duration = Duration::from_secs(60);

pub(super) struct Lane {
    /// `None` while a fetch is under way.
    reader: Option<Reader>,
    pub(super) members: BTreeSet<TopicPartition>,
    /// The members that the next request has to consider. The others are idle, or wait for their answer.
    pub(super) active: BTreeSet<TopicPartition>,
    /// The former members that the session still has.
    left: BTreeSet<TopicPartition>,
    pub(super) contact: Arc<Mutex<Contact>>,
    /// The size of the fetch that is under way.
    pub(super) reserved: u64,
    /// Whether the last fetch has succeeded, and whether it has left records at the source.
    pub(super) is_answering: bool,
    pub(super) is_behind: bool,
    not_before: Instant,
    window: Window,
    records_at: Instant,
    /// The time since which a quota has kept every response empty.
    withheld_since: Option<Instant>,
}

impl Lane {
    pub(super) fn new(broker: i32) -> Self {
        Self {
            reader: Some(Reader::new(broker)),
            members: BTreeSet::new(),
            active: BTreeSet::new(),
            left: BTreeSet::new(),
            contact: Arc::default(),
            reserved: 0,
            is_answering: false,
            is_behind: false,
            not_before: Instant::now(),
            window: Window::default(),
            records_at: Instant::now(),
            withheld_since: None,
        }
    }

    pub(super) fn remove(&mut self, name: &TopicPartition) {
        self.active.remove(name);
        self.left.extend(self.members.take(name));
    }

    /// The time of the next fetch; `None` while one is under way, or there is nothing to fetch.
    pub(super) fn due_at(&self) -> Option<Instant> {
        (self.reader.is_some() && !self.members.is_empty()).then_some(self.not_before)
    }

    /// Brings the session up to date. Returns it with the wait of its next fetch, unless no partition is ready.
    pub(super) fn begin(
        &mut self,
        partitions: &mut BTreeMap<TopicPartition, Partition>,
        metadata: &ClusterMetadata,
        allowed_bytes: u64,
    ) -> Option<(Reader, Duration)> {
        let session = &mut self.reader.as_mut()?.session;
        for name in std::mem::take(&mut self.left) {
            session.remove(&name);
        }
        let bytes = self.window.bytes().min(allowed_bytes);
        let behind = self.active.iter().filter_map(|it| partitions.get(it));
        let behind: u64 = behind.filter(|it| it.is_behind()).count().saturate();
        let share = (bytes / behind.max(1)).max(USUAL_BYTES);
        let mut wait = (self.records_at.elapsed() / 8).clamp(USUAL_WAIT, IDLE_WAIT);
        self.active.retain(|name| {
            let Some(partition) = partitions.get_mut(name) else {
                return false;
            };
            if partition.asked.is_none() && partition.source.is_none() {
                wait = SHORT_WAIT;
            }
            partition.asked = partition.next_fetch();
            if let Some((position, at)) = &partition.asked {
                session.set(metadata, position.clone(), partition.max_bytes(*at, share));
                return false;
            }
            session.remove(name);
            wait = wait.min((partition.appended_at.elapsed() / 4).clamp(SHORT_WAIT, USUAL_WAIT));
            true
        });
        if self.active.len() == self.members.len() {
            self.not_before = Instant::now() + wait;
            return None;
        }
        self.reserved = bytes;
        Some((self.reader.take()?, wait))
    }

    /// Takes the session back, and sets the time and the size of the next fetch.
    pub(super) fn end(
        &mut self,
        reader: Reader,
        request: &Request,
        result: Result<&Response, &ClientError>,
    ) {
        let (now, has_session) = (Instant::now(), reader.session.is_incremental());
        (self.reader, self.reserved) = (Some(reader), 0);
        self.is_answering = result.is_ok();
        let Ok(response) = result else {
            if matches!(result, Err(ClientError::Timeout(_))) {
                self.window.shrink();
            }
            (self.is_behind, self.withheld_since) = (false, None);
            return;
        };
        if response.bytes > 0 {
            self.records_at = now;
        }
        if response.bytes > 0 || response.throttle.is_zero() {
            (self.is_behind, self.withheld_since) = (response.is_behind(), None);
        } else {
            self.withheld_since.get_or_insert(now);
        }
        if !response.throttle.is_zero() {
            self.window.shrink();
            self.contact.lock().throttled_at = Some(now);
            self.not_before = now + response.throttle;
            return;
        }
        let time = response.time.saturating_sub(request.wait);
        self.window.received(response.bytes, time, self.is_behind);
        if response.bytes < SMALL_RESPONSE_BYTES && !self.is_behind {
            let each = if has_session {
                PAUSE_PER_PARTITION.0
            } else {
                PAUSE_PER_PARTITION.1
            };
            self.not_before = now + (each * self.members.len().saturate()).min(MAX_PAUSE);
        }
    }

    /// Whether a quota has admitted no response for a long time.
    pub(super) fn is_starved(&self) -> bool {
        (self.withheld_since).is_some_and(|it| it.elapsed() > STARVED_TIME)
    }
}
