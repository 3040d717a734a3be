//! The dead letters of share partitions: when they are written, tried again and reported.
//!
//! Not responsible for which records wait (`ottla_shares`), nor for the Produce requests (`Messenger`).
//!
//! E1  a share partition has one attempt at a time, so its letters keep their order
//! E2  a failed attempt is repeated until it succeeds, the group has no dead-letter topic any more, or the share
//!     partition is closed
//!
//! Spec: KIP-1191.

mod batch;
mod route;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_metadata::{
    Image,
    state::{ConfigKind, ConfigResource},
};
use ottla_shares::{DeliveryState, Reply, SharePartition};
use ottla_types::{ErrorCode, Mono, Saturate, text::Quoted};
use tracing::{error, info, warn};

use self::route::{LetterSettings, is_supported};
use super::{SharePartitions, SharedPartition, SharedState};
use crate::{
    health::{LASTING, Problem, Raised, Severity, Subject},
    messages::{LetterBatch, LetterFault, Message, ShareHandle},
    partitions::Output,
};

/// The pause after the first failure. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);
/// The shortest time between two warnings of one kind about one group.
const REMINDER: Duration = Duration::from_secs(60);

/// The progress of a share partition's dead letters.
#[derive(Debug, Default)]
pub(super) struct Letters {
    /// `None` if the group has no dead-letter topic.
    settings: Option<LetterSettings>,
    /// Whether an attempt is under way (E1).
    is_writing: bool,
    /// The end of the pause after a failure.
    retry_at: Option<Mono>,
    pause: Duration,
    /// The time of the first failed attempt since the last successful one.
    failing_since: Option<Mono>,
    /// The report of a fault that lasts, or needs an operator.
    problem: Option<Raised>,
    /// Whether the last failed attempt was waiting for the object store.
    was_reading: bool,
    /// Whether a write to the share coordinator has failed, and has to be repeated.
    must_store: bool,
    /// Whether the share partition is in memory only for its letters (Q4).
    is_unused: bool,
    /// Whether the stored state is being read for a comparison (Q4).
    is_comparing: bool,
}

impl Letters {
    fn pause(&mut self, now: Mono) {
        self.pause = (self.pause * 2).clamp(FIRST_PAUSE, LONGEST_PAUSE);
        self.retry_at = Some(now + self.pause);
    }

    /// Schedules another write to the share coordinator, since letters may wait for the failed one.
    pub(super) fn write_failed(&mut self, now: Mono) {
        if self.settings.is_some() {
            self.must_store = true;
            self.pause(now);
        }
    }
}

/// The totals of one group on this node, and the state of its warnings.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct GroupLetters {
    pub(crate) written: u64,
    pub(crate) missing_copies: u64,
    pub(crate) requests: u64,
    pub(crate) failed_requests: u64,
    pub(crate) failed_attempts: u64,
    next_fault_warning: Mono,
    next_copy_warning: Mono,
    /// Whether a fault was logged, and its end was not.
    is_reported: bool,
}

/// Whether a warning is due. If so, postpones the next one.
fn take_turn(next: &mut Mono, now: Mono) -> bool {
    let is_due = now >= *next;
    if is_due {
        *next = now + REMINDER;
    }
    is_due
}

impl SharedState {
    fn archiving_count(&self) -> i64 {
        let machine = self
            .machine
            .as_ref()
            .filter(|_| self.letters.settings.is_some());
        machine.map_or(0, SharePartition::archiving_count)
    }

    /// Whether a share partition without sessions must stay in memory. If so, marks it as unused (Q4).
    pub(super) fn stay_for_letters(&mut self) -> bool {
        self.letters.is_unused = self.letters.must_store || self.archiving_count() > 0;
        self.letters.is_unused
    }

    fn repeat_failed_write(&mut self) {
        if std::mem::take(&mut self.letters.must_store)
            && let Some(machine) = &mut self.machine
        {
            machine.write_again();
        }
    }
}

impl SharedPartition {
    /// Ends the pause after a failure, if it is over (E2).
    pub(super) fn retry_letters(
        self: &Arc<Self>,
        now: Mono,
        state: &mut SharedState,
        out: &mut Vec<Output>,
    ) {
        if state.letters.retry_at.take_if(|due| *due <= now).is_none() {
            return;
        }
        if state.letters.is_unused {
            self.begin_comparison(&mut state.letters, out);
        } else if !state.letters.is_comparing {
            state.repeat_failed_write();
        }
    }

    /// Whether a fetch must wait until the state was compared with the stored one (Q4).
    pub(super) fn must_compare_state(
        self: &Arc<Self>,
        state: &mut SharedState,
        out: &mut Vec<Output>,
    ) -> bool {
        if std::mem::take(&mut state.letters.is_unused) {
            self.begin_comparison(&mut state.letters, out);
        }
        state.letters.is_comparing
    }

    fn begin_comparison(self: &Arc<Self>, letters: &mut Letters, out: &mut Vec<Output>) {
        if !std::mem::replace(&mut letters.is_comparing, true) {
            out.push(self.read_state());
        }
    }
}

/// The share partition behind a handle.
pub(super) fn shared_of(sender: &ShareHandle) -> Option<Arc<SharedPartition>> {
    let shared = Arc::clone(sender).downcast().ok();
    if shared.is_none() {
        error!("An answer belongs to no share partition. This is a bug.");
    }
    shared
}

impl SharePartitions {
    /// Begins an attempt if letters wait, or sets the alarm for the end of the pause.
    pub(super) fn request_letters(
        &self,
        shared: &Arc<SharedPartition>,
        state: &mut SharedState,
        out: &mut Vec<Output>,
    ) {
        let (letters, machine) = (&mut state.letters, state.machine.as_ref());
        if letters.settings.is_none() {
            return;
        }
        if let Some(due) = letters.retry_at {
            self.next_check.set(due, out);
        } else if !letters.is_writing
            && !letters.is_comparing
            && machine.is_some_and(|machine| machine.dead_letters().next().is_some())
        {
            letters.is_writing = true;
            out.push(Output::Message(Message::letters_waiting(shared.handle())));
        }
    }

    /// Takes the result of an attempt: the batch that was written, or the fault.
    pub(crate) fn letters_answered(
        &self,
        now: Mono,
        sender: &ShareHandle,
        outcome: Result<LetterBatch, LetterFault>,
        out: &mut Vec<Output>,
    ) {
        let Some(shared) = &shared_of(sender) else {
            return;
        };
        let state = &mut *shared.state.lock();
        state.letters.is_writing = false;
        match outcome {
            Ok(batch) => {
                if let Some(machine) = &mut state.machine {
                    machine.dead_letters_written(&batch.letters);
                }
                state.letters.pause = Duration::ZERO;
                state.letters.problem = None;
                let had_failed = state.letters.failing_since.take().is_some();
                self.report_written(now, shared, &batch, had_failed);
            }
            Err(LetterFault::Obsolete) => state.letters.problem = None,
            // The first attempt only starts the remote read.
            Err(LetterFault::Remote) if state.letters.pause.is_zero() => state.letters.pause(now),
            Err(fault) => {
                state.letters.pause(now);
                state.letters.failing_since.get_or_insert(now);
                self.report_fault(now, shared, state, &fault);
            }
        }
        self.process(shared, state, out);
        self.remove_unused(shared, state);
    }

    fn report_written(
        &self,
        now: Mono,
        shared: &SharedPartition,
        batch: &LetterBatch,
        had_failed: bool,
    ) {
        let mut groups = self.letter_groups.lock();
        let Some(totals) = groups.get_mut(&shared.key.group) else {
            return;
        };
        let (group, source) = (Quoted(&shared.key.group), shared.partition.name());
        let count: u64 = batch.letters.len().saturate();
        totals.written += count;
        totals.requests += 1;
        totals.missing_copies += batch.missing_copies;
        if had_failed && std::mem::take(&mut totals.is_reported) {
            info!("The dead letters of share group {group} for {source} are written again.");
        }
        if batch.missing_copies > 0 && take_turn(&mut totals.next_copy_warning, now) {
            warn!(
                "{} dead letters of share group {group} for {source} have no copy of key and value. Their records \
                 are deleted, damaged, aborted, or too large for max.message.bytes of the dead-letter topic.",
                batch.missing_copies
            );
        }
    }

    fn report_fault(
        &self,
        now: Mono,
        shared: &SharedPartition,
        state: &mut SharedState,
        fault: &LetterFault,
    ) {
        let mut groups = self.letter_groups.lock();
        let (Some(totals), Some(settings)) =
            (groups.get_mut(&shared.key.group), &state.letters.settings)
        else {
            return;
        };
        totals.failed_attempts += 1;
        totals.requests += u64::from(fault.is_of_request());
        totals.failed_requests += u64::from(fault.is_of_request());
        let is_lasting = state
            .letters
            .failing_since
            .is_some_and(|since| now.since(since) >= LASTING);
        // Each attempt may begin with a remote read, which must not hide the fault that ends it.
        let is_reading = matches!(fault, LetterFault::Remote);
        let is_interlude =
            !std::mem::replace(&mut state.letters.was_reading, is_reading) && is_reading;
        if (is_lasting || !fault.is_transient()) && !is_interlude {
            let text = format!(
                "Share group {} cannot write dead letters to topic {}. {fault}. {} records of {} wait for their \
                 letters, and deliveries stop when {} records are in flight.",
                Quoted(&shared.key.group),
                Quoted(&settings.topic),
                state.archiving_count(),
                shared.partition.name(),
                state.settings.config.max_record_locks
            );
            if take_turn(&mut totals.next_fault_warning, now) {
                totals.is_reported = true;
                warn!("{text}");
            }
            let severity = match fault.is_of_settings() {
                true => Severity::Notice,
                false => Severity::Failing,
            };
            let problem = Problem::new(
                severity,
                "a share group cannot write its dead letters",
                text,
            )
            .naming([
                Subject::Group(Arc::clone(&shared.key.group)),
                Subject::Topic(Arc::clone(&settings.topic)),
                Subject::Topic(shared.partition.topic().into()),
            ]);
            state.letters.problem = Some(self.context.problems().raise(problem));
        }
    }

    /// Continues if the stored state is still the one with the waiting records, and closes the share partition
    /// otherwise (Q4).
    pub(super) fn compare_state(
        &self,
        now: Mono,
        shared: &Arc<SharedPartition>,
        state: &mut SharedState,
        reply: &Reply,
        out: &mut Vec<Output>,
    ) {
        state.letters.is_comparing = false;
        let epoch = state.stored.as_ref().map(|stored| stored.state_epoch);
        match reply {
            // Apache Kafka starts the epochs of a recreated group again, so an equal epoch is not enough.
            Reply::State(stored)
                if Some(stored.state_epoch) == epoch
                    && stored
                        .batches
                        .iter()
                        .any(|it| it.state == DeliveryState::ARCHIVING) =>
            {
                state.repeat_failed_write();
                out.extend(state.waiting.drain(..).map(Output::Wake));
                return;
            }
            Reply::Refused(ErrorCode::INVALID_REQUEST) | Reply::State(_)
                if state.archiving_count() > 0 =>
            {
                warn!(
                    "{} records of {} no longer wait for a dead letter, since the stored state of share group {} has \
                 changed. That happens when its offsets are reset or deleted.",
                    state.archiving_count(),
                    shared.partition.name(),
                    Quoted(&shared.key.group)
                )
            }
            Reply::Refused(ErrorCode::INVALID_REQUEST | ErrorCode::FENCED_LEADER_EPOCH) => {}
            Reply::Refused(_) if state.letters.is_unused && state.letters.settings.is_some() => {
                return state.letters.pause(now);
            }
            Reply::Refused(_) | Reply::State(_) | Reply::Done | Reply::Summary(_) => {}
        }
        self.remove(shared);
        self.stop(shared, state, out);
    }

    /// Gives a share partition the dead-letter settings of the published image.
    pub(super) fn apply_letter_settings(&self, shared: &SharedPartition, state: &mut SharedState) {
        let Some(machine) = &mut state.machine else {
            return;
        };
        let (image, group) = (self.context.image(), &shared.key.group);
        let settings = LetterSettings::of(&image, group).filter(|_| is_supported(&image));
        let dropped = machine.set_dead_letters(settings.is_some());
        if dropped > 0 {
            warn!(
                "{dropped} records of {} are archived without a dead letter, since dead letters are turned off for \
                 share group {}.",
                shared.partition.name(),
                Quoted(group)
            );
        }
        if settings.is_some() {
            self.letter_groups
                .lock()
                .entry(Arc::clone(group))
                .or_default();
        } else {
            (state.letters.retry_at, state.letters.must_store) = (None, false);
            state.letters.problem = None;
        }
        state.letters.settings = settings;
    }

    /// Applies the settings of an image that was just published, and tries waiting letters again, since a change may
    /// have removed their fault.
    pub(crate) fn follow_dead_letter_settings(
        &self,
        now: Mono,
        old: &Image,
        changed: &[ConfigResource],
        out: &mut Vec<Output>,
    ) {
        let image = self.context.image();
        let supported = is_supported(&image);
        let has_letters = |group: &str| LetterSettings::of(&image, group).is_some();
        let groups = changed.iter().filter(|it| it.kind == ConfigKind::GROUP);
        let mut groups: Vec<Arc<str>> = groups.map(|it| it.name.as_str().into()).collect();
        if !supported && let Some(group) = groups.iter().find(|group| has_letters(group)) {
            warn!(
                "Share group {} names a dead-letter topic, but gets no dead letters below share.version 2. Raise \
                 it with: kafka-features.sh upgrade --feature share.version=2",
                Quoted(group)
            );
        }
        let affected = if supported != is_supported(old) {
            self.all()
        } else if supported && !changed.is_empty() {
            groups.extend(self.letter_groups.lock().keys().cloned());
            groups
                .iter()
                .flat_map(|group| self.of_group(group))
                .collect()
        } else {
            return;
        };
        for shared in affected {
            let state = &mut *shared.state.lock();
            self.apply_letter_settings(&shared, state);
            state.letters.retry_at = state.letters.retry_at.map(|_| now);
            self.process(&shared, state, out);
            if state.letters.is_unused {
                self.remove_unused(&shared, state);
            }
        }
        self.letter_groups
            .lock()
            .retain(|group, _| supported && has_letters(group));
    }

    /// The totals of each group with a dead-letter topic, and the number of its records that wait for their letter.
    pub(crate) fn letter_totals(&self) -> Vec<(Arc<str>, GroupLetters, i64)> {
        let groups: BTreeMap<_, _> = self.letter_groups.lock().clone();
        let with_waiting = groups.into_iter().map(|(group, totals)| {
            let partitions = self.of_group(&group).into_iter();
            let waiting = partitions
                .map(|shared| shared.state.lock().archiving_count())
                .sum();
            (group, totals, waiting)
        });
        with_waiting.collect()
    }
}
