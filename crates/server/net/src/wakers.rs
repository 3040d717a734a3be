//! Wakes parked requests from any thread.

use std::{
    collections::BTreeMap,
    fmt,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    task::Waker,
};

use ottla_types::{Mono, RequestToken, sharded::Sharded};
use parking_lot::Mutex;

use crate::workers::wake;

/// Wakes parked requests by their token. Clones share one registry.
///
/// A token consists of the id of a connection and the number of a request, so that only connections are
/// registered.
#[derive(Clone, Default)]
pub struct Wakers {
    registry: Arc<Registry>,
}

impl Wakers {
    /// A registry without connections. Create one before the service and the server, which both
    /// need it.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Resumes the request of this token. Does nothing if the request was answered or its connection has
    /// ended.
    pub fn wake(&self, token: RequestToken) {
        if let Some(mailbox) = self.mailbox(token.0 >> SEQUENCE_BITS) {
            mailbox.post(token);
        }
    }

    /// Closes the connection with this [`Peer::id`](crate::Peer::id), even if requests wait or answers are unsent. Does
    /// nothing if it has ended.
    pub fn close(&self, id: u64) {
        if let Some(mailbox) = self.mailbox(id) {
            mailbox.evict();
        }
    }

    fn mailbox(&self, id: u64) -> Option<Arc<Mailbox>> {
        self.registry.shard(id).lock().get(&id).cloned()
    }

    /// Adds a connection.
    pub(crate) fn register(&self, group: Group) -> Registration {
        let id = self.registry.next_id.fetch_add(1, Ordering::Relaxed);
        let mailbox = Arc::new(Mailbox {
            group,
            mail: Mutex::default(),
            stopping: AtomicBool::new(false),
            evicted: AtomicBool::new(false),
            active_at: AtomicU64::new(u64::MAX),
        });
        let known = Arc::clone(&mailbox);
        self.registry.shard(id).lock().insert(id, known);
        Registration {
            wakers: self.clone(),
            id,
            mailbox,
        }
    }

    /// A new group for connections that stop together.
    pub(crate) fn new_group(&self) -> Group {
        Group(self.registry.next_group.fetch_add(1, Ordering::Relaxed))
    }

    /// Tells the connections of a group to answer what they have and end.
    pub(crate) fn stop(&self, group: Group) {
        for shard in self.registry.shards.iter() {
            let mailboxes: Vec<_> = shard.lock().values().map(Arc::clone).collect();
            for mailbox in mailboxes.iter().filter(|mailbox| mailbox.group == group) {
                mailbox.stop();
            }
        }
    }
}

impl fmt::Debug for Wakers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Wakers").finish_non_exhaustive()
    }
}

/// The token of the request `sequence` of a connection.
///
/// Sequence numbers repeat after a million requests, and a connection has some dozens of requests waiting at
/// most.
pub(crate) fn token(connection_id: u64, sequence: u64) -> RequestToken {
    RequestToken((connection_id << SEQUENCE_BITS) | (sequence & SEQUENCE_MASK))
}

/// Distance from `first` to the token's sequence number, which wraps around.
pub(crate) fn sequence_distance(first: u64, token: RequestToken) -> u64 {
    token.0.wrapping_sub(first) & SEQUENCE_MASK
}

/// A connection's entry in the registry, for as long as it lives.
#[derive(Debug)]
pub(crate) struct Registration {
    wakers: Wakers,
    id: u64,
    mailbox: Arc<Mailbox>,
}

impl Registration {
    /// The number of the connection.
    pub(crate) fn id(&self) -> u64 {
        self.id
    }

    pub(crate) fn mailbox(&self) -> &Arc<Mailbox> {
        &self.mailbox
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.wakers.registry.shard(self.id).lock().remove(&self.id);
    }
}

/// The connections of one listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Group(u64);

/// Messages from other threads to the task of a connection.
#[derive(Debug)]
pub(crate) struct Mailbox {
    group: Group,
    mail: Mutex<Mail>,
    stopping: AtomicBool,
    evicted: AtomicBool,
    /// When the connection was last used, as [`Mono`].
    active_at: AtomicU64,
}

#[derive(Debug, Default)]
struct Mail {
    tokens: Vec<RequestToken>,
    waker: Option<Waker>,
    /// Whether the connection's task is running, and will [check](Mailbox::leave) for tokens before
    /// it sleeps.
    is_attended: bool,
}

impl Mailbox {
    /// Moves the woken tokens to `into`, and keeps `waker` for later ones. Tokens do not wake the
    /// task until [`Self::leave`] is called, since it often produces them itself, when it waits for
    /// a disk.
    pub(crate) fn collect(&self, waker: &Waker, into: &mut Vec<RequestToken>) {
        let mut mail = self.mail.lock();
        mail.is_attended = true;
        into.append(&mut mail.tokens);
        match &mut mail.waker {
            Some(known) => known.clone_from(waker),
            none => *none = Some(waker.clone()),
        }
    }

    /// Turns wake-ups on again. Returns false if a token has arrived since [`Self::collect`]: then
    /// the task must not sleep.
    pub(crate) fn leave(&self) -> bool {
        let mut mail = self.mail.lock();
        mail.is_attended = !mail.tokens.is_empty();
        !mail.is_attended
    }

    fn stop(&self) {
        self.stopping.store(true, Ordering::Release);
        self.wake_task();
    }

    /// Tells the connection to close at once.
    pub(crate) fn evict(&self) {
        self.evicted.store(true, Ordering::Release);
        self.wake_task();
    }

    pub(crate) fn is_evicted(&self) -> bool {
        self.evicted.load(Ordering::Acquire)
    }

    pub(crate) fn active_at(&self) -> Mono {
        Mono(self.active_at.load(Ordering::Relaxed))
    }

    pub(crate) fn set_active_at(&self, at: Mono) {
        self.active_at.store(at.0, Ordering::Relaxed);
    }

    fn wake_task(&self) {
        let waker = self.mail.lock().waker.clone();
        if let Some(waker) = waker {
            wake(waker);
        }
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Acquire)
    }

    fn post(&self, token: RequestToken) {
        let mut mail = self.mail.lock();
        // Several partitions may wake the same request; once is enough.
        if mail.tokens.contains(&token) {
            return;
        }
        mail.tokens.push(token);
        let waker = mail.waker.as_ref().filter(|_| !mail.is_attended).cloned();
        drop(mail);
        if let Some(waker) = waker {
            wake(waker);
        }
    }
}

struct Registry {
    next_id: AtomicU64,
    next_group: AtomicU64,
    shards: Sharded<Mutex<BTreeMap<u64, Arc<Mailbox>>>>,
}

impl Default for Registry {
    fn default() -> Self {
        Self {
            // Token 0 belongs to no request.
            next_id: AtomicU64::new(1),
            next_group: AtomicU64::new(0),
            shards: Sharded::default(),
        }
    }
}

impl Registry {
    fn shard(&self, id: u64) -> &Mutex<BTreeMap<u64, Arc<Mailbox>>> {
        self.shards.of_key(id)
    }
}

const SEQUENCE_BITS: u32 = 20;
const SEQUENCE_MASK: u64 = (1 << SEQUENCE_BITS) - 1;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_find_their_connection_and_no_other() {
        let wakers = Wakers::new();
        let group = wakers.new_group();
        let (first, second) = (wakers.register(group), wakers.register(group));
        wakers.wake(token(second.id(), 7));
        wakers.wake(token(second.id(), 7));
        wakers.wake(token(second.id() + 100, 7));

        let mut got = Vec::new();
        first.mailbox().collect(Waker::noop(), &mut got);
        assert_eq!(got, []);
        second.mailbox().collect(Waker::noop(), &mut got);
        assert_eq!(got, [token(second.id(), 7)]);

        let mailbox = Arc::clone(second.mailbox());
        let stale = token(second.id(), 8);
        drop(second);
        wakers.wake(stale);
        got.clear();
        mailbox.collect(Waker::noop(), &mut got);
        assert_eq!(got, []);
    }

    #[test]
    fn a_task_is_woken_only_while_it_does_not_look_for_tokens_itself() {
        struct Count(AtomicU64);
        impl std::task::Wake for Count {
            fn wake(self: Arc<Self>) {
                self.0.fetch_add(1, Ordering::Relaxed);
            }
        }
        let count = Arc::new(Count(AtomicU64::new(0)));
        let woken = || count.0.load(Ordering::Relaxed);
        let waker = Waker::from(Arc::clone(&count));
        let wakers = Wakers::new();
        let connection = wakers.register(wakers.new_group());
        let mailbox = connection.mailbox();

        let mut got = Vec::new();
        mailbox.collect(&waker, &mut got);
        wakers.wake(token(connection.id(), 1));
        assert!(!mailbox.leave());
        wakers.wake(token(connection.id(), 2));
        assert_eq!(woken(), 0);
        mailbox.collect(&waker, &mut got);
        assert_eq!(got.len(), 2);
        assert!(mailbox.leave());
        wakers.wake(token(connection.id(), 3));
        assert_eq!(woken(), 1);
    }

    #[test]
    fn one_group_stops_and_the_other_does_not() {
        let wakers = Wakers::new();
        let groups = [wakers.new_group(), wakers.new_group()];
        let connections = groups.map(|group| wakers.register(group));
        wakers.stop(groups[0]);
        let stopping = connections
            .each_ref()
            .map(|one| one.mailbox().is_stopping());
        assert_eq!(stopping, [true, false]);
    }

    #[test]
    fn sequence_numbers_come_round() {
        for first in [0, 5, SEQUENCE_MASK - 1, SEQUENCE_MASK, 3 * SEQUENCE_MASK] {
            for ahead in [0, 1, 3, 63] {
                let named = token(9, first + ahead);
                assert_eq!(sequence_distance(first, named), ahead);
            }
        }
    }
}
