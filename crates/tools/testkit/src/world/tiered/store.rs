//! A simulated object store that all brokers share.
//!
//! Each call gets a [`Plan`]: when it takes effect, if at all, and when and what the broker is told. So a write can take
//! effect after the broker has seen it fail, after its deletion, or after the broker has died.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::Hash as _,
    io,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use ottla_node::RemoteStore;
use ottla_tiering::{
    MemorySegments, RemoteSegment, SegmentData, StoreCall, StoreError, StoreErrorKind, StoreReply,
    StoreRequest,
};
use ottla_types::{Mono, Saturate as _, SplitMix64, Uuid};

use super::{Tiering, TieringEvent};
use crate::{
    TestNode,
    world::{Event, World},
};

/// The time after which a broker's client gives up on a store that does not answer.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(10);

/// The kind of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Operation {
    Copy,
    Check,
    Delete,
    Indexes,
    Fetch,
    Search,
    LastChange,
}

impl Operation {
    fn of(request: &StoreRequest) -> Self {
        match request {
            StoreRequest::Copy(..) => Self::Copy,
            StoreRequest::Check(_) => Self::Check,
            StoreRequest::Delete(_) => Self::Delete,
            StoreRequest::Indexes(_) => Self::Indexes,
            StoreRequest::Fetch(_) => Self::Fetch,
            StoreRequest::Search(_) => Self::Search,
            StoreRequest::LastChange(..) => Self::LastChange,
        }
    }

    /// The name of its counter in the report.
    const fn counter(self) -> &'static str {
        match self {
            Self::Copy => "store: uploads",
            Self::Check => "store: checks",
            Self::Delete => "store: deletions",
            Self::Indexes => "store: reads of indexes",
            Self::Fetch => "store: reads of records",
            Self::Search => "store: searches",
            Self::LastChange => "store: times of changes",
        }
    }
}

/// The segment that a call is about; the first one of a search.
pub(super) fn segment_of(request: &StoreRequest) -> Option<&Arc<RemoteSegment>> {
    match request {
        StoreRequest::Copy(segment, ..)
        | StoreRequest::Check(segment)
        | StoreRequest::Delete(segment)
        | StoreRequest::Indexes(segment) => Some(segment),
        StoreRequest::Fetch(query) => Some(&query.segment),
        StoreRequest::Search(query) => query.segments.first().map(|(segment, _)| segment),
        _ => None,
    }
}

/// What happens to a call. The times count from its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Plan {
    /// It takes effect after this time, and the broker gets the result.
    Succeeds(Duration),
    /// It has no effect, and the broker gets an error after this time.
    Fails(Duration),
    /// The broker gets an error, and the call takes effect nevertheless, before or after that.
    Unconfirmed { error: Duration, effect: Duration },
}

/// A time in which the store cannot be reached.
#[derive(Clone, Copy, Debug)]
pub(super) struct StoreOutage {
    /// The only machine that is affected; `None` for all.
    pub(super) place: Option<usize>,
    pub(super) until: Mono,
    /// Whether calls hang until their timeout. Otherwise they fail at once.
    pub(super) is_silent: bool,
}

#[derive(Debug)]
pub(super) struct Store {
    pub(super) objects: MemorySegments,
    /// The segments that have objects.
    pub(super) stored: BTreeSet<Uuid>,
    /// The calls of each machine's process that the world has not taken yet.
    inboxes: BTreeMap<usize, Arc<Inbox>>,
    random: SplitMix64,
    /// One of so many calls has a fault. With `None`, none has.
    pub(super) fault_period: Option<u64>,
    pub(super) outages: Vec<StoreOutage>,
    /// The plan for all calls of a kind, in place of a random one.
    pub(super) forced: BTreeMap<Operation, Plan>,
    /// All calls so far.
    #[cfg(test)]
    pub(super) calls: Vec<(Operation, StoreRequest)>,
}

impl Store {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            objects: MemorySegments::default(),
            stored: BTreeSet::new(),
            inboxes: BTreeMap::new(),
            random: SplitMix64::new(seed),
            fault_period: None,
            outages: Vec::new(),
            forced: BTreeMap::new(),
            #[cfg(test)]
            calls: Vec::new(),
        }
    }

    /// Ends all faults for the following calls.
    pub(super) fn heal(&mut self) {
        self.fault_period = None;
        self.outages.clear();
        self.forced.clear();
    }

    fn millis(&mut self, longest: u64) -> Duration {
        Duration::from_millis(1 + self.random.below(longest))
    }

    fn plan(&mut self, now: Mono, place: usize, operation: Operation) -> Plan {
        if let Some(plan) = self.forced.get(&operation) {
            return *plan;
        }
        let latency = self.millis(40);
        self.outages.retain(|it| it.until > now);
        let mut outages = self.outages.iter();
        if let Some(outage) = outages.find(|it| it.place.is_none_or(|only| only == place)) {
            let rest = outage.until.since(now) + latency;
            return match outage.is_silent {
                false => Plan::Fails(latency),
                true if rest < CLIENT_TIMEOUT => Plan::Succeeds(rest),
                true => Plan::Unconfirmed {
                    error: CLIENT_TIMEOUT,
                    effect: rest,
                },
            };
        }
        if self.fault_period.is_none_or(|it| self.random.below(it) > 0) {
            return Plan::Succeeds(latency);
        }
        match self.random.below(4) {
            0 => Plan::Succeeds(self.millis(4_000)),
            1 => Plan::Fails(self.millis(500)),
            2 => Plan::Unconfirmed {
                error: latency + self.millis(2_000),
                effect: latency,
            },
            _ => Plan::Unconfirmed {
                error: latency,
                effect: latency + self.millis(8_000),
            },
        }
    }

    /// Runs a call on the objects.
    pub(super) fn run(&mut self, call: &StoreCall) -> StoreReply {
        let reply = self.objects.answer(call);
        match (&call.request, &reply.result) {
            (StoreRequest::Copy(segment, ..), Ok(_)) => _ = self.stored.insert(segment.id),
            (StoreRequest::Delete(segment), Ok(_)) => _ = self.stored.remove(&segment.id),
            _ => {}
        }
        reply
    }
}

impl Tiering {
    /// Connects the new process of a machine to the store.
    pub(in crate::world) fn connect(&mut self, place: usize, node: &TestNode) {
        let inbox = Arc::new(Inbox::default());
        self.store.inboxes.insert(place, Arc::clone(&inbox));
        node.node().set_remote_store(inbox);
    }
}

#[derive(Debug, Default)]
struct Inbox(Mutex<Vec<StoreCall>>);

impl Inbox {
    fn take(&self) -> Vec<StoreCall> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl RemoteStore for Inbox {
    fn submit(&self, call: StoreCall) {
        let mut calls = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        calls.push(call);
    }
}

/// The process that has made a call: the index of its machine, and the machine's `life`.
type Process = (usize, u64);

#[derive(Debug)]
pub(in crate::world) enum StoreEvent {
    /// A call takes effect.
    Effect {
        call: StoreCall,
        /// The process that waits for the result.
        caller: Option<Process>,
        /// The bytes of an upload, as they were when it began.
        sent: Option<Sent>,
    },
    Reply(Process, StoreReply),
}

/// The bytes of an upload that have left the broker.
#[derive(Debug)]
pub(in crate::world) struct Sent(Vec<u8>);

impl Sent {
    fn read(request: &StoreRequest) -> Result<Option<Self>, StoreError> {
        let StoreRequest::Copy(segment, data, _) = request else {
            return Ok(None);
        };
        let mut bytes = vec![0; segment.size.saturate()];
        let read = data.read_at(0, &mut bytes);
        read.map_err(|error| StoreError::new(StoreErrorKind::Local, error))?;
        Ok(Some(Self(bytes)))
    }
}

impl SegmentData for Sent {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<()> {
        let rest = self.0.get(position.saturate()..).unwrap_or_default();
        let part = rest.get(..buffer.len());
        buffer.copy_from_slice(part.ok_or(io::ErrorKind::UnexpectedEof)?);
        Ok(())
    }
}

impl World {
    /// Plans the new calls of a node.
    pub(super) fn accept_store_calls(&mut self, place: usize) {
        let calls = self.store().inboxes.get(&place).map(|it| it.take());
        for call in calls.unwrap_or_default() {
            self.accept_store_call((place, self.machines[place].life), call);
        }
    }

    fn accept_store_call(&mut self, caller: Process, call: StoreCall) {
        let (now, operation) = (self.now, Operation::of(&call.request));
        let plan = self.store().plan(now, caller.0, operation);
        (now, caller, operation).hash(&mut self.trace);
        self.count(operation.counter());
        if let Some(it) = segment_of(&call.request) {
            let (topic, index, start, end) =
                (&it.topic, it.partition, it.start_offset, it.end_offset);
            tracing::debug!(
                "{operation:?} {} of {topic}-{index}, {start} to {end}: {plan:?}",
                it.id
            );
        }
        #[cfg(test)]
        self.store().calls.push((operation, call.request.clone()));
        let sent = match Sent::read(&call.request) {
            Ok(sent) => sent,
            Err(error) => {
                let reply = StoreEvent::Reply(caller, call.failed(error));
                return self.after_in_store(Duration::ZERO, reply);
            }
        };
        let (error, effect) = match plan {
            Plan::Succeeds(time) => (None, Some(time)),
            Plan::Fails(time) => (Some(time), None),
            Plan::Unconfirmed { error, effect } => (Some(error), Some(effect)),
        };
        if let Some(time) = error {
            self.count("store: failed calls");
            let error = StoreError::new(StoreErrorKind::Unavailable, "the simulated store fails");
            self.after_in_store(time, StoreEvent::Reply(caller, call.failed(error)));
        }
        if let Some(time) = effect {
            let caller = error.is_none().then_some(caller);
            self.after_in_store(time, StoreEvent::Effect { call, caller, sent });
        }
    }

    fn after_in_store(&mut self, time: Duration, event: StoreEvent) {
        self.after(time, Event::Tiering(TieringEvent::Store(Box::new(event))));
    }

    fn is_alive(&self, (place, life): Process) -> bool {
        self.machines[place].life == life && self.machines[place].node.is_some()
    }

    pub(super) fn on_store_event(&mut self, event: StoreEvent) {
        match event {
            StoreEvent::Effect { call, caller, sent } => {
                let caller = caller.filter(|it| self.is_alive(*it));
                // A broker that still waits reads its segment now, when that may have been moved or removed.
                let sent = caller.map_or(Ok(sent), |_| Sent::read(&call.request));
                let reply = match sent {
                    Ok(sent) => self.take_effect(call, sent, caller.is_none()),
                    Err(error) => call.failed(error),
                };
                if let Some(caller) = caller {
                    self.after_in_store(Duration::ZERO, StoreEvent::Reply(caller, reply));
                }
            }
            StoreEvent::Reply((place, life), reply) => {
                self.on_node_event(place, Event::StoreReply(place, life, Box::new(reply)));
            }
        }
    }

    fn take_effect(
        &mut self,
        mut call: StoreCall,
        sent: Option<Sent>,
        is_late: bool,
    ) -> StoreReply {
        match (&mut call.request, sent) {
            (StoreRequest::Copy(_, data, _), Some(sent)) if !self.is_observed() => {
                *data = Arc::new(sent)
            }
            _ if !self.is_observed() => {}
            (StoreRequest::Copy(segment, data, _), Some(sent)) => {
                self.observer().check_upload(segment, &sent.0);
                if self.observer().state(segment).is_none() {
                    self.count("store: uploads that end after their deletion");
                } else if is_late {
                    self.count("store: unconfirmed uploads");
                }
                *data = Arc::new(sent);
            }
            (StoreRequest::Delete(segment), _) => self.observer().check_deletion(segment),
            _ => {}
        }
        self.store().run(&call)
    }
}
