//! The coordinators of this node: one for each partition of an internal topic that it leads.
//!
//! The decisions are made by state machines, one kind for each internal topic: `groups.rs`, `transactions.rs` and
//! `shares.rs`. This module passes requests to them, appends their records to the partition, and returns their
//! replies.
//!
//! G1  records of the state machine are appended in the order of its outputs
//! G2  a reply that depends on an append is sent only after the high watermark has passed the append
//! G3  the lock of a state machine is taken before those of its partition
//! G4  a coordinator serves one leader epoch: for a new epoch the partition is loaded again, and requests
//!     that wait for the old coordinator are answered with an error
//! G5  the lock of a state machine may be held while the disk of its partition is busy: threads that serve
//!     other partitions too return a [`CoordinatorTask`](crate::CoordinatorTask) instead of waiting for it

mod commit_gate;
pub(crate) mod groups;
mod load;
mod log_settings;
pub(crate) mod producer_ids;
pub(crate) mod shares;
mod task;
pub(crate) mod transactions;
mod writes;

use std::{
    collections::BTreeMap,
    fmt,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
    time::Duration,
};

pub(crate) use load::{Loaded, Unreadable};
use ottla_types::{
    ErrorCode, LeaderEpoch, Mono, Now, Offset, PartitionIndex, RequestToken, SplitMix64, effort,
    text::counted,
};
use parking_lot::{Mutex, RwLock};
use tracing::{info, warn};

use self::{
    groups::{GroupEvent, GroupSettings, Groups},
    load::Load,
    log_settings::LogSettings,
    producer_ids::ProducerIds,
    shares::{ShareSettings, Shares},
    task::TaskKind,
    transactions::{TransactionSettings, Transactions},
    writes::Writes,
};
use crate::{
    context::NodeContext,
    health::{ProblemBoard, Raised},
    messages::CoordinatorPlace,
    partitions::{Alarm, BatchFormat, InternalRecords, Output, Partition, ProducerMarker},
};

/// A state machine that keeps its state in one partition of an internal topic.
pub(crate) trait Machine: fmt::Debug + Send + Sized + 'static {
    /// The internal topic.
    const TOPIC: &'static str;
    /// Name of its coordinators in log messages.
    const NAME: &'static str;
    /// Whether several writes may share an append. [`Self::appended`] is not called for those.
    const COMBINES_WRITES: bool = false;

    type Settings: Send + Sync;
    type Request: fmt::Debug + Clone + Send;
    type Reply: fmt::Debug + Send;
    /// An event from another part of the node. Events are queued until the load has ended.
    type Event: fmt::Debug + Clone + Send;
    /// Identifies an append.
    type Write: fmt::Debug + Send;
    /// The figures for monitoring.
    type Summary: Copy + Default + Send;

    fn new(settings: &Self::Settings, place: CoordinatorPlace, seed: u64) -> Self;

    /// Replays one record of the partition.
    fn load(&mut self, loaded: &Loaded<'_>) -> Result<(), Unreadable>;
    /// Whether a key belongs to a record type that this release does not know.
    fn is_unknown_type(key: &[u8]) -> bool;
    /// Whether a request changes nothing, and may be answered from the committed records alone.
    fn is_read(request: &Self::Request) -> bool;
    /// Ends the replay: requests are served from now on.
    fn loaded(&mut self, now: Now);
    /// Follows [`Self::loaded`], except in a state machine that only answers reads.
    fn activated(&mut self, _now: Now) {}
    fn handle(&mut self, now: Now, token: RequestToken, request: Self::Request);
    fn on_event(&mut self, now: Now, event: Self::Event);
    /// Reports the offset of the first record of an append.
    fn appended(&mut self, _write: &Self::Write, _first: Offset) {}
    /// The high watermark has passed the records of an append.
    fn committed(&mut self, now: Now, write: Self::Write);
    /// The records of an append are not in the log, or it is unknown whether they will be committed.
    fn failed(&mut self, now: Now, write: Self::Write, code: ErrorCode);
    fn tick(&mut self, now: Now);
    fn next_deadline(&self) -> Option<Mono>;
    fn poll_output(&mut self) -> Option<MachineOutput<Self>>;
    /// Refuses all requests from now on, since this node no longer leads the partition.
    fn unload(&mut self);
    /// Panics if an invariant of the state machine is broken.
    fn check_invariants(&self);
    fn summary(&self) -> Self::Summary {
        Self::Summary::default()
    }
}

/// An output of a state machine.
#[derive(Debug)]
pub(crate) enum MachineOutput<M: Machine> {
    /// Append these records, and report the outcome.
    Append(M::Write, InternalRecords),
    /// Append this transaction marker, and report the outcome.
    AppendMarker(M::Write, ProducerMarker),
    /// Answer the request with this token.
    Reply(RequestToken, M::Reply),
    /// Delete the records of the partition before this offset.
    DeleteRecords(Offset),
    /// An output of the node, which is passed on unchanged.
    Order(Output),
    /// Do this work outside of the state machine, and report the resulting event.
    Job(Job<M::Event>),
}

/// Work that takes long and needs no state machine.
pub(crate) struct Job<E>(Box<dyn FnOnce() -> E + Send>);

impl<E> fmt::Debug for Job<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Job")
    }
}

impl<E> Job<E> {
    fn new(work: impl FnOnce() -> E + Send + 'static) -> Self {
        Self(Box::new(work))
    }
}

/// The coordinators of all internal topics.
#[derive(Debug)]
pub(crate) struct AllCoordinators {
    pub(crate) groups: Coordinators<Groups>,
    pub(crate) transactions: Coordinators<Transactions>,
    pub(crate) shares: Coordinators<Shares>,
}

/// The coordinators for the partitions of one internal topic.
pub(crate) struct Coordinators<M: Machine> {
    coordinators: RwLock<BTreeMap<PartitionIndex, Arc<PartitionCoordinator<M>>>>,
    next_call_id: AtomicU64,
    /// Number of coordinators that are being loaded.
    loading: AtomicUsize,
    settings: M::Settings,
    log_settings: LogSettings,
    /// Each coordinator gets its own seed, since some generate ids, which must differ.
    seeds: Mutex<SplitMix64>,
    problems: ProblemBoard,
}

impl<M: Machine> fmt::Debug for Coordinators<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Coordinators({})", M::TOPIC)
    }
}

/// Identifies a call of one coordinator. A request that concerns several coordinators makes several calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CallId(u64);

/// A call of a coordinator: its reply, or the coordinator and the id under which the reply will be stored.
#[derive(Debug)]
pub(crate) enum PendingCall<M: Machine> {
    Answered(M::Reply),
    Waiting(Arc<PartitionCoordinator<M>>, CallId),
}

/// The coordinator for one partition.
pub(crate) struct PartitionCoordinator<M: Machine> {
    partition: Arc<Partition>,
    /// The leader epoch that this coordinator serves (G4).
    leader_epoch: LeaderEpoch,
    /// The next tick of the state machine. It is not postponed with the state machine's deadline, since most
    /// requests move that, and each would have to wake the timer thread.
    next_tick: Alarm,
    /// When a failed load is repeated, or the committed view is loaded.
    next_load: Alarm,
    format: BatchFormat,
    state: Mutex<CoordinatorState<M>>,
    pending: Mutex<PendingReplies<M>>,
    /// The last summary of the state machine.
    summary: Mutex<M::Summary>,
}

/// Calls whose reply was not taken yet. The lock of this value is never held during a call that may wait for
/// a disk.
#[derive(Debug)]
struct PendingReplies<M: Machine> {
    waiting: BTreeMap<CallId, RequestToken>,
    replies: BTreeMap<CallId, M::Reply>,
}

/// How long an expensive request waits for the lock of a state machine.
const EXPENSIVE_WAIT: Duration = Duration::from_millis(500);

/// How long a scrape waits for the lock of a state machine.
const SUMMARY_WAIT: Duration = Duration::from_millis(2);

impl<M: Machine> fmt::Debug for PartitionCoordinator<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PartitionCoordinator({:?})", self.partition)
    }
}

struct CoordinatorState<M: Machine> {
    /// Until the log is replayed, an empty state machine that refuses requests.
    machine: M,
    load: Load<M>,
    /// The pause after the last failed load; zero if none has failed.
    retry_pause: Duration,
    /// The report of the last load, if that has failed.
    load_problem: Option<Raised>,
    /// The reply of the committed view to the request that is being handled.
    view_reply: Option<MachineOutput<M>>,
    /// Set when the leader epoch has ended or the partition was deleted.
    is_stopped: bool,
    /// Events during the load, which the state machine gets after it.
    events: Vec<M::Event>,
    writes: Writes<M>,
}

impl AllCoordinators {
    pub(crate) fn new(context: &NodeContext, producer_ids: Arc<ProducerIds>, seed: u64) -> Self {
        let (config, image) = (context.static_config(), context.image_cell());
        Self {
            groups: Coordinators::new(
                context,
                Arc::new(GroupSettings::new(config, Arc::clone(image))),
                LogSettings::of_groups(config),
                seed,
            ),
            transactions: Coordinators::new(
                context,
                TransactionSettings::new(config, producer_ids),
                LogSettings::of_transactions(config),
                seed,
            ),
            shares: Coordinators::new(
                context,
                ShareSettings::new(config, Arc::clone(image)),
                LogSettings::of_shares(config),
                seed,
            ),
        }
    }

    /// Loads the coordinator for a partition, if it has one. Waits for the disk.
    pub(crate) fn load(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) -> Result<(), ErrorCode> {
        match self.of(partition) {
            Some(host) => host.load(now, partition, out),
            None => Ok(()),
        }
    }

    /// The coordinators for the partitions of a topic, if it is an internal one.
    fn of(&self, partition: &Partition) -> Option<&dyn Host> {
        match partition.topic() {
            Groups::TOPIC => Some(&self.groups),
            Transactions::TOPIC => Some(&self.transactions),
            Shares::TOPIC => Some(&self.shares),
            _ => None,
        }
    }

    fn each(&self) -> [&dyn Host; 3] {
        [&self.groups, &self.transactions, &self.shares]
    }

    /// To be called when the leader or the leader epoch of a partition has changed. Starts or stops its
    /// coordinator, if it has one (G4).
    pub(crate) fn role_changed(&self, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        if let Some(host) = self.of(partition) {
            host.role_changed(partition, out);
        }
    }

    /// Stops the coordinator for a partition, if there is one: the partition was removed.
    pub(crate) fn stop_coordinator(&self, partition: &Partition, out: &mut Vec<Output>) {
        if let Some(host) = self.of(partition) {
            host.stop_coordinator(partition, out);
        }
    }

    /// To be called when the high watermark of a partition may have risen: its coordinator can send replies.
    pub(crate) fn watermark_moved(&self, now: Now, partition: &Partition, out: &mut Vec<Output>) {
        if let Some(host) = self.of(partition) {
            host.watermark_moved(now, partition, out);
        }
    }

    /// To be called when the log of a partition has failed.
    pub(crate) fn log_failed(&self, partition: &Partition, out: &mut Vec<Output>) {
        if let Some(host) = self.of(partition) {
            host.log_failed(partition, out);
        }
    }

    /// To be called when a partition has lost records. A group coordinator that has loaded them still has their offsets.
    pub(crate) fn records_lost(&self, partition: &Partition, out: &mut Vec<Output>) {
        if let Some(coordinator) = self.groups.coordinator_of(partition) {
            out.push(coordinator.task(TaskKind::Event(GroupEvent::RecordsLost)));
        }
    }

    /// To be called when lost records of a partition are back, which its coordinator may have skipped.
    pub(crate) fn reload(&self, partition: &Partition, out: &mut Vec<Output>) {
        if let Some(host) = self.of(partition) {
            host.reload(partition, out);
        }
    }

    pub(crate) fn tick(&self, now: Mono, out: &mut Vec<Output>) {
        self.each().iter().for_each(|host| host.tick(now, out));
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let deadlines = self.each().into_iter();
        deadlines.filter_map(|host| host.next_deadline()).min()
    }
}

/// The coordinators of one internal topic, independent of the type of their state machine.
trait Host {
    fn role_changed(&self, partition: &Arc<Partition>, out: &mut Vec<Output>);
    fn stop_coordinator(&self, partition: &Partition, out: &mut Vec<Output>);
    fn watermark_moved(&self, now: Now, partition: &Partition, out: &mut Vec<Output>);
    fn log_failed(&self, partition: &Partition, out: &mut Vec<Output>);
    fn reload(&self, partition: &Partition, out: &mut Vec<Output>);
    /// Replays a partition, and waits for the disk.
    fn load(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) -> Result<(), ErrorCode>;
    /// Orders a tick for each coordinator whose deadline has passed.
    fn tick(&self, now: Mono, out: &mut Vec<Output>);
    fn next_deadline(&self) -> Option<Mono>;
}

impl<M: Machine> Coordinators<M> {
    fn new(
        context: &NodeContext,
        settings: M::Settings,
        log_settings: LogSettings,
        seed: u64,
    ) -> Self {
        Self {
            coordinators: RwLock::new(BTreeMap::new()),
            next_call_id: AtomicU64::new(0),
            loading: AtomicUsize::new(0),
            settings,
            log_settings,
            seeds: Mutex::new(SplitMix64::new(seed)),
            problems: context.problems().clone(),
        }
    }

    /// Panics if an invariant of a state machine is broken.
    pub(crate) fn check_invariants(&self) {
        for coordinator in self.coordinators.read().values() {
            coordinator.state.lock().machine.check_invariants();
        }
    }

    pub(crate) const fn settings(&self) -> &M::Settings {
        &self.settings
    }

    /// The coordinator for a partition of the internal topic.
    pub(crate) fn get(&self, index: PartitionIndex) -> Option<Arc<PartitionCoordinator<M>>> {
        self.coordinators.read().get(&index).cloned()
    }

    pub(crate) fn all(&self) -> Vec<Arc<PartitionCoordinator<M>>> {
        self.coordinators.read().values().cloned().collect()
    }

    /// Whether this node still has this coordinator.
    pub(crate) fn has(&self, place: CoordinatorPlace) -> bool {
        let coordinators = self.coordinators.read();
        let found = coordinators.get(&place.index);
        found.is_some_and(|coordinator| coordinator.leader_epoch == place.leader_epoch)
    }

    /// Passes a request to a coordinator. If another thread uses its state machine, orders a
    /// [`CoordinatorTask`](crate::CoordinatorTask) instead of waiting (G5). `token` is that of the request to wake with the reply.
    pub(crate) fn ask(
        &self,
        coordinator: &Arc<PartitionCoordinator<M>>,
        now: Now,
        token: RequestToken,
        request: M::Request,
        out: &mut Vec<Output>,
    ) -> PendingCall<M> {
        let call_id = CallId(self.next_call_id.fetch_add(1, Ordering::Relaxed));
        coordinator.pending.lock().waiting.insert(call_id, token);
        // An expensive request keeps its turn: as a task, it would delay the cheap ones of all coordinators.
        let waits = || effort::has_turn() && !matches!(out.last(), Some(Output::Coordinator(_)));
        let lock = &coordinator.state;
        let state = lock
            .try_lock()
            .or_else(|| waits().then(|| lock.try_lock_for(EXPENSIVE_WAIT))?);
        if let Some(mut state) = state {
            state.handle(now, call_id, request);
            coordinator.process_outputs(now, &mut state, Some(call_id), out);
        } else {
            let kind = TaskKind::Call(call_id, request);
            out.push(coordinator.task(kind));
        }
        match coordinator.take_reply(call_id) {
            Some(reply) => PendingCall::Answered(reply),
            None => PendingCall::Waiting(Arc::clone(coordinator), call_id),
        }
    }

    /// Reports an event to one coordinator, if this node still has it.
    pub(crate) fn tell(&self, place: CoordinatorPlace, event: M::Event, out: &mut Vec<Output>) {
        if let Some(coordinator) = self.get(place.index)
            && coordinator.leader_epoch == place.leader_epoch
        {
            out.push(coordinator.task(TaskKind::Event(event)));
        }
    }

    /// Reports an event to all coordinators.
    pub(crate) fn tell_all(&self, event: &M::Event, out: &mut Vec<Output>) {
        for coordinator in self.all() {
            let kind = TaskKind::Event(event.clone());
            out.push(coordinator.task(kind));
        }
    }

    /// Creates the coordinator for a partition that this node leads now, and orders its load.
    fn start_coordinator(&self, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        let seed = self.seeds.lock().next();
        let place = CoordinatorPlace {
            index: partition.index(),
            leader_epoch: partition.leader_epoch(),
        };
        let coordinator = PartitionCoordinator {
            partition: Arc::clone(partition),
            leader_epoch: place.leader_epoch,
            next_tick: Alarm::default(),
            next_load: Alarm::default(),
            format: self.log_settings.format,
            state: Mutex::new(CoordinatorState {
                machine: M::new(&self.settings, place, seed),
                load: Load::Due,
                retry_pause: Duration::ZERO,
                load_problem: None,
                view_reply: None,
                is_stopped: false,
                events: Vec::new(),
                writes: Writes::default(),
            }),
            summary: Mutex::default(),
            pending: Mutex::new(PendingReplies {
                waiting: BTreeMap::new(),
                replies: BTreeMap::new(),
            }),
        };
        self.coordinators
            .write()
            .insert(partition.index(), Arc::new(coordinator));
        self.loading.fetch_add(1, Ordering::Relaxed);
        out.push(Output::LoadCoordinator(Arc::clone(partition)));
    }

    /// To be called after each load. Logs the number of coordinators after the last load has ended.
    fn load_ended(&self, has_succeeded: bool) {
        if self.loading.fetch_sub(1, Ordering::Relaxed) == 1 && has_succeeded {
            let count = self.coordinators.read().len();
            info!(
                "Finished loading the {} of {} of {}.",
                M::NAME,
                counted(count, "partition"),
                M::TOPIC
            );
        }
    }

    fn coordinator_of(&self, partition: &Partition) -> Option<Arc<PartitionCoordinator<M>>> {
        self.get(partition.index())
            .filter(|coordinator| std::ptr::eq(&raw const *coordinator.partition, partition))
    }
}

impl<M: Machine> Host for Coordinators<M> {
    fn role_changed(&self, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        let epoch = partition.leader_epoch();
        let is_led = partition.is_led();
        let served = self.coordinator_of(partition);
        let is_current = |coordinator: &Arc<PartitionCoordinator<M>>| {
            is_led && coordinator.leader_epoch == epoch
        };
        if served.as_ref().is_some_and(is_current) {
            return;
        }
        if served.is_some() {
            self.stop_coordinator(partition, out);
        }
        if is_led {
            self.start_coordinator(partition, out);
        }
    }

    fn stop_coordinator(&self, partition: &Partition, out: &mut Vec<Output>) {
        if let Some(coordinator) = self.coordinator_of(partition) {
            self.coordinators.write().remove(&partition.index());
            out.push(coordinator.task(TaskKind::Unload));
        }
    }

    fn watermark_moved(&self, now: Now, partition: &Partition, out: &mut Vec<Output>) {
        if let Some(coordinator) = self.coordinator_of(partition) {
            match coordinator.state.try_lock() {
                Some(mut state) => coordinator.process_outputs(now, &mut state, None, out),
                None => out.push(coordinator.task(TaskKind::WatermarkMoved)),
            }
        }
    }

    fn log_failed(&self, partition: &Partition, out: &mut Vec<Output>) {
        if let Some(coordinator) = self.coordinator_of(partition) {
            out.push(coordinator.task(TaskKind::FailWrites));
        }
    }

    fn reload(&self, partition: &Partition, out: &mut Vec<Output>) {
        if let Some(coordinator) = self.coordinator_of(partition) {
            out.push(coordinator.task(TaskKind::Reload));
        }
    }

    fn load(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) -> Result<(), ErrorCode> {
        let outcome = self.load_partition(now, partition, out);
        self.load_ended(outcome.is_ok());
        outcome
    }

    fn tick(&self, now: Mono, out: &mut Vec<Output>) {
        for coordinator in self.all() {
            if coordinator.next_load.take_if_due(now) {
                self.loading.fetch_add(1, Ordering::Relaxed);
                out.push(Output::LoadCoordinator(Arc::clone(&coordinator.partition)));
            }
            if coordinator.next_tick.take_if_due(now) {
                // The task sets the alarm again.
                out.push(coordinator.task(TaskKind::Tick));
            }
        }
    }

    fn next_deadline(&self) -> Option<Mono> {
        let coordinators = self.coordinators.read();
        let alarms = coordinators
            .values()
            .flat_map(|it| [&it.next_tick, &it.next_load]);
        alarms.filter_map(Alarm::due).min()
    }
}

impl<M: Machine> PartitionCoordinator<M> {
    pub(crate) const fn partition(&self) -> &Arc<Partition> {
        &self.partition
    }

    pub(crate) const fn leader_epoch(&self) -> LeaderEpoch {
        self.leader_epoch
    }

    /// The figures of the state machine. If it is busy, returns the previous ones instead of waiting for a disk (G5).
    pub(crate) fn summary(&self) -> M::Summary {
        let state = self.state.try_lock_for(SUMMARY_WAIT);
        let current = state.map(|state| state.machine.summary());
        let mut last = self.summary.lock();
        *last = current.unwrap_or(*last);
        *last
    }

    /// The reply to a call, if there is one yet.
    pub(crate) fn take_reply(&self, call_id: CallId) -> Option<M::Reply> {
        self.pending.lock().replies.remove(&call_id)
    }

    /// Drops a call whose request no longer waits.
    pub(crate) fn forget(&self, call_id: CallId) {
        let mut pending = self.pending.lock();
        pending.waiting.remove(&call_id);
        pending.replies.remove(&call_id);
    }

    /// Processes the outputs of the state machine: appends records, and stores replies. Wakes the requests
    /// that wait for these replies, except that of the call `own`, which this thread is handling.
    fn process_outputs(
        self: &Arc<Self>,
        now: Now,
        state: &mut CoordinatorState<M>,
        own: Option<CallId>,
        out: &mut Vec<Output>,
    ) {
        self.serve_if_committed(now, state, out);
        loop {
            self.report_committed(now, state, out);
            let output = state.view_reply.take();
            let Some(output) = output.or_else(|| state.machine.poll_output()) else {
                break;
            };
            match output {
                MachineOutput::Append(write, records) => {
                    self.append(now, state, write, records, out)
                }
                MachineOutput::AppendMarker(write, marker) => {
                    self.append_marker(now, state, write, marker, out)
                }
                MachineOutput::Reply(token, reply) => {
                    let call_id = CallId(token.0);
                    let mut pending = self.pending.lock();
                    if let Some(caller) = pending.waiting.remove(&call_id) {
                        pending.replies.insert(call_id, reply);
                        if own != Some(call_id) {
                            out.push(Output::Wake(caller));
                        }
                    }
                }
                MachineOutput::DeleteRecords(before) => {
                    if let Err(code) = self.partition.delete_records(now, Some(before), out) {
                        let name = self.partition.name();
                        warn!(
                            "Obsolete records of {name} cannot be deleted: {code}. Check the disk, and that cleanup.policy includes delete."
                        );
                    }
                    self.partition.report_log_failure(out);
                }
                MachineOutput::Order(order) => out.push(order),
                MachineOutput::Job(job) => out.push(self.task(TaskKind::Job(job))),
            }
        }
        if let Some(deadline) = state.machine.next_deadline() {
            self.next_tick.set(deadline, out);
        }
    }
}
