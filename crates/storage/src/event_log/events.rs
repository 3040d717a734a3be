//! The iterator over an event log.

use std::{
    collections::VecDeque,
    ops::{ControlFlow, Range},
    sync::Arc,
    time::Duration,
};

use ottla_types::Offset;

use super::{Event, EventLog, EventLogError, Interrupt, signed, unsigned};

/// The pause that keeps a loop from spinning on a lasting error.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// An iterator over the records of an [`EventLog`]. It holds no lock.
///
/// It ends at the offset where the log ended when it was created, or after an error. [`wait`](Self::wait) lets it continue.
///
/// A compaction takes no key from it: until the iterator ends or is dropped, later records replace none of its own. So drop an
/// iterator that you will not finish, or a compacted log keeps growing.
#[derive(Debug)]
#[must_use]
pub struct Events<'a> {
    log: &'a EventLog,
    /// The records that were read, but not yet returned.
    ready: VecDeque<Event>,
    unread: Range<Offset>,
    /// Limits compaction while offsets are unread.
    registration: Option<Arc<Range<Offset>>>,
    read_bytes: usize,
    has_failed: bool,
    /// The failure of the sync in a wait, until it is returned.
    sync_error: Option<EventLogError>,
    interrupt: Option<Interrupt>,
}

impl<'a> Events<'a> {
    pub(super) fn new(log: &'a EventLog, from: Offset) -> Self {
        let offsets = log.log.register_reader(from);
        Self {
            log,
            ready: VecDeque::new(),
            unread: from..offsets.end,
            registration: Some(offsets),
            read_bytes: 0,
            has_failed: false,
            sync_error: None,
            interrupt: None,
        }
    }

    /// Lets `interrupt` end the waits of this iterator.
    pub fn interrupted_by(mut self, interrupt: &Interrupt) -> Self {
        interrupt.attach(&self.log.appended);
        self.interrupt = Some(interrupt.clone());
        self
    }

    /// The offset to store, in order to continue later with [`EventLog::iter_from`].
    ///
    /// It first syncs the returned records if nobody has, since a power cut could give their offsets to new records. If that
    /// fails, the error is logged, and the result is the [synced offset](EventLog::synced_offset).
    #[must_use]
    pub fn next_offset(&self) -> u64 {
        let first = self.ready.front();
        let next = first.map_or_else(|| unsigned(self.unread.start), |it| it.offset);
        if let Err(error) = self.log.sync_before(next) {
            tracing::error!("Cannot sync the records before offset {next}: {error}");
            return next.min(self.log.synced_offset());
        }
        next
    }

    /// Waits until there is more to read, and extends the iterator to the current end of the log. Returns `false` after `timeout`,
    /// or after an [interrupt](Self::interrupted_by).
    ///
    /// The records up to that end survive a power cut: the wait syncs them if nobody else has, which may take longer than
    /// `timeout`. If that fails, the iterator returns the error.
    /// A read that has failed is tried again, after a pause of up to a second.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # let dir = tempfile::tempdir()?;
    /// # let log = ottla_storage::EventLog::open(&dir)?;
    /// # let idle_limit = Duration::ZERO;
    /// let mut events = log.iter();
    /// while events.wait(idle_limit) {
    ///     for event in &mut events {
    ///         println!("{:?}", event?);
    ///     }
    /// }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn wait(&mut self, timeout: Duration) -> bool {
        let EventLog { log, appended, .. } = self.log;
        let is_idle = |end| self.ready.is_empty() && end == self.unread.start;
        let is_interrupted = || self.interrupt.as_ref().is_some_and(Interrupt::is_triggered);
        appended.changed.wait_while_for(
            &mut appended.lock.lock(),
            |()| !is_interrupted() && (self.has_failed || is_idle(log.log_end_offset())),
            if self.has_failed {
                timeout.min(RETRY_PAUSE)
            } else {
                timeout
            },
        );
        if is_interrupted() {
            return false;
        }
        let offsets = log.register_reader(self.unread.start);
        let has_more = !is_idle(offsets.end);
        self.sync_error = self.log.sync_before(unsigned(offsets.end)).err();
        (self.unread.end, self.has_failed) = (offsets.end, false);
        self.registration = Some(offsets);
        if self.sync_error.is_some() {
            // The records that were read ahead may be unsynced too.
            let first = self.ready.front();
            self.unread.start = first.map_or(self.unread.start, |it| signed(it.offset));
            self.ready.clear();
        }
        has_more || self.sync_error.is_some()
    }

    fn fill(&mut self) -> Result<(), EventLogError> {
        if let Some(error) = self.sync_error.take() {
            return Err(error);
        }
        if self.unread.start > self.unread.end {
            let (start, end) = (self.log.start_offset(), unsigned(self.unread.end));
            return Err(EventLogError::OutOfRange { start, end });
        }
        while self.ready.is_empty() && !self.unread.is_empty() {
            let read =
                self.log
                    .log
                    .read_records(&mut self.unread, &mut self.read_bytes, &mut |record| {
                        self.ready.push_back(Event::of(&record));
                        ControlFlow::Continue(())
                    });
            // The records before an error come first. The next read meets the error again.
            if let Err(error) = read
                && self.ready.is_empty()
            {
                return Err(self.log.error(error));
            }
        }
        if self.unread.is_empty() {
            self.registration = None;
        }
        Ok(())
    }
}

impl Iterator for Events<'_> {
    type Item = Result<Event, EventLogError>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        if self.ready.is_empty()
            && !self.has_failed
            && let Err(error) = self.fill()
        {
            (self.has_failed, self.registration) = (true, None);
            return Some(Err(error));
        }
        self.ready.pop_front().map(Ok)
    }
}
