//! The open connections of clients, and what each of them does.
//!
//! C1  a connection keeps a bounded amount of text, and [`OWN_TOPICS`] topics. All connections share [`SHARED_TOPICS`] more
//! C2  only topics and groups that the client may use are recorded

mod activity;
mod role;

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use ottla_protocol::broker::client_report::Connection;
use ottla_security::Principal;
use ottla_types::{Mono, Saturate, TopicId};
use parking_lot::Mutex;

use self::activity::{Activity, Counts, Window};
pub(crate) use self::role::Role;

/// The most bytes that are kept of a client id or a group id. A longer one is cut, and ends with an ellipsis.
pub(crate) const MAX_ID_BYTES: usize = 255;
/// The same for the name and the version of a library.
const MAX_LIBRARY_BYTES: usize = 64;
/// The topics that each connection can always record.
const OWN_TOPICS: usize = 16;
/// The further topics of all connections together. Each takes 64 bytes.
const SHARED_TOPICS: usize = 1 << 18;

/// The direction in which records flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    Write = 0,
    Read = 1,
}

/// The records that one request has written to a topic or read from it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Transfer {
    direction: Direction,
    /// The version of the Produce or Fetch request; `None` for a ShareFetch.
    version: Option<i16>,
    bytes: usize,
    /// Whether it is the kind of fetch with which Ottla's tools look records up. No consumer sends it.
    is_lookup: bool,
    /// Whether it is a write with `acks=0`.
    lacks_acks: bool,
}

impl Transfer {
    pub(crate) const fn written(version: i16, bytes: usize) -> Self {
        Self {
            direction: Direction::Write,
            version: Some(version),
            bytes,
            is_lookup: false,
            lacks_acks: false,
        }
    }

    pub(crate) const fn read(version: Option<i16>, bytes: usize) -> Self {
        Self {
            direction: Direction::Read,
            version,
            bytes,
            is_lookup: false,
            lacks_acks: false,
        }
    }

    pub(crate) const fn lookup(self, is_lookup: bool) -> Self {
        Self { is_lookup, ..self }
    }

    pub(crate) const fn without_acks(self, lacks_acks: bool) -> Self {
        Self { lacks_acks, ..self }
    }

    pub(crate) const fn direction(self) -> Direction {
        self.direction
    }
}

/// The open connections of the broker's listeners, by id.
#[derive(Debug, Default)]
pub(crate) struct Clients {
    open: Mutex<BTreeMap<u64, Arc<Client>>>,
    shared_topics: SharedTopics,
}

/// The number of [`SHARED_TOPICS`] that are taken.
#[derive(Debug, Default)]
struct SharedTopics(AtomicUsize);

/// One connection.
#[derive(Debug)]
pub(crate) struct Client {
    peer: SocketAddr,
    listener: Arc<str>,
    opened: Mono,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    user: Option<Principal>,
    client_id: Box<str>,
    /// The name and the version, separated by a space.
    library: Box<str>,
    /// `None` until the first request of `user`.
    role: Option<Role>,
    last_request: Mono,
    window: Window,
    requests: Counts,
    /// Allocated with the first topic or group, so that an idle connection stays small.
    activity: Option<Box<Activity>>,
}

/// The names of topics and groups in a report. A name is left out if the result is `None` or false.
pub(crate) trait Names {
    fn topic(&mut self, id: TopicId) -> Option<String>;
    fn shows_group(&mut self, id: &str) -> bool;
}

fn cut(text: &str, limit: usize) -> Box<str> {
    match text.len() > limit {
        true => format!("{}…", &text[..text.floor_char_boundary(limit)]).into(),
        false => text.into(),
    }
}

fn millis(time: Duration) -> u64 {
    time.as_millis().saturate()
}

impl SharedTopics {
    fn take(&self) -> bool {
        let more = |taken| (taken < SHARED_TOPICS).then_some(taken + 1);
        self.0.try_update(Relaxed, Relaxed, more).is_ok()
    }

    /// Gives back the share of a connection whose number of topics has fallen from `before` to `after`.
    fn release(&self, before: usize, after: usize) {
        let freed = before.saturating_sub(after.max(OWN_TOPICS));
        self.0.fetch_sub(freed, Relaxed);
    }
}

impl Clients {
    pub(crate) fn open(
        &self,
        now: Mono,
        id: u64,
        peer: SocketAddr,
        listener: &Arc<str>,
    ) -> Arc<Client> {
        let client = Arc::new(Client {
            peer,
            listener: Arc::clone(listener),
            opened: now,
            state: Mutex::new(State {
                user: None,
                client_id: Box::default(),
                library: Box::default(),
                role: None,
                last_request: now,
                window: Window::new(now),
                requests: Counts::default(),
                activity: None,
            }),
        });
        self.open.lock().insert(id, Arc::clone(&client));
        client
    }

    pub(crate) fn close(&self, id: u64) {
        let client = self.open.lock().remove(&id);
        if let Some(activity) = client.and_then(|it| it.state.lock().activity.take()) {
            self.shared_topics.release(activity.topic_count(), 0);
        }
    }

    /// At most `limit` connections, from the id `first` on.
    pub(crate) fn from(&self, first: u64, limit: usize) -> Vec<(u64, Arc<Client>)> {
        let open = self.open.lock();
        let page = open.range(first..).take(limit);
        page.map(|(id, it)| (*id, Arc::clone(it))).collect()
    }

    /// Counts a transfer of `client`. Returns whether it is a use of the topic.
    pub(crate) fn note_traffic(
        &self,
        now: Mono,
        client: &Client,
        topic: TopicId,
        transfer: Transfer,
    ) -> bool {
        let (direction, bytes) = (transfer.direction, transfer.bytes);
        let mut state = client.state.lock();
        state.advance(now);
        let activity = state.activity.get_or_insert_default();
        activity.note_version(direction, transfer.version);
        activity.writes_without_acks |= transfer.lacks_acks;
        activity.note(now, &self.shared_topics, topic, direction, bytes.saturate());
        state
            .role
            .is_none_or(|it| it.uses_topics(transfer.is_lookup))
    }
}

impl State {
    fn advance(&mut self, now: Mono) {
        let steps = self.window.advance(now);
        if steps > 0 {
            self.requests.shift(steps);
            self.activity.iter_mut().for_each(|it| it.shift(steps));
        }
    }
}

impl Client {
    /// Sets the principal; `None` while the client has not logged in.
    pub(crate) fn set_user(&self, user: Option<&Principal>) {
        let mut state = self.state.lock();
        (state.user, state.role) = (user.cloned(), None);
    }

    pub(crate) fn set_library(&self, name: &str, version: &str) {
        let [name, version] = [name, version].map(|it| cut(it, MAX_LIBRARY_BYTES));
        self.state.lock().library = format!("{name} {version}").into();
    }

    /// Counts a request. Returns false if [`Self::set_role`] has to follow.
    pub(crate) fn note_request(&self, now: Mono) -> bool {
        let mut state = self.state.lock();
        state.advance(now);
        state.requests.add(1);
        state.last_request = now;
        state.role.is_some()
    }

    pub(crate) fn set_role(&self, client_id: &str, role: Role) {
        let mut state = self.state.lock();
        (state.client_id, state.role) = (cut(client_id, MAX_ID_BYTES), Some(role));
    }

    /// Whether the client is a broker or one of Ottla's services.
    pub(crate) fn is_internal(&self) -> bool {
        self.state.lock().role.is_some_and(Role::is_internal)
    }

    /// The time at which the connection was opened.
    pub(crate) const fn opened(&self) -> Mono {
        self.opened
    }

    /// Whether the connection is known to have fetched from `topic`.
    pub(crate) fn has_read(&self, topic: TopicId) -> bool {
        let state = self.state.lock();
        state.activity.as_ref().is_some_and(|it| it.has_read(topic))
    }

    pub(crate) fn note_group(&self, id: &str) {
        let mut state = self.state.lock();
        state.activity.get_or_insert_default().note_group(id);
    }

    /// The connection as a report has it. `names` is called without a lock.
    pub(crate) fn describe(&self, now: Mono, names: &mut impl Names) -> Connection {
        let mut state = self.state.lock();
        state.advance(now);
        let span = state.window.span(now, self.opened);
        let (library, version) = state.library.split_once(' ').unwrap_or_default();
        let mut connection = Connection {
            user: state.user.as_ref().map_or("", Principal::as_str).to_owned(),
            address: self.peer.ip().to_canonical().to_string(),
            port: self.peer.port(),
            listener: self.listener.to_string(),
            client_id: state.client_id.to_string(),
            library: library.to_owned(),
            version: version.to_owned(),
            is_internal: state.role.is_some_and(Role::is_internal),
            age_ms: millis(now.since(self.opened)),
            idle_ms: millis(now.since(state.last_request)),
            request_rate: state.requests.rate(span, 1000),
            ..Connection::default()
        };
        let activity = state.activity.clone();
        drop(state);
        if let Some(activity) = activity {
            activity.describe(now, span, names, &mut connection);
        }
        connection
    }
}

#[cfg(test)]
mod tests;
