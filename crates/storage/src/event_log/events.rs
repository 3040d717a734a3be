//! The iterator over an event log.

use std::{
    collections::VecDeque,
    ops::{ControlFlow, Range},
    sync::Arc,
    time::Duration,
};

use ottla_types::Offset;

use super::{Event, EventLog, EventLogError, unsigned};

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
        }
    }

    /// The offset to store, in order to continue later with [`EventLog::iter_from`].
    #[must_use]
    pub fn next_offset(&self) -> u64 {
        self.ready
            .front()
            .map_or_else(|| unsigned(self.unread.start), |it| it.offset)
    }

    /// Waits until there is more to read, and extends the iterator to the current end of the log. Returns `false` after `timeout`.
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
        let EventLog {
            log,
            waiting,
            appended,
            ..
        } = self.log;
        let is_idle = |end| self.ready.is_empty() && end == self.unread.start;
        appended.wait_while_for(
            &mut waiting.lock(),
            |()| self.has_failed || is_idle(log.log_end_offset()),
            if self.has_failed {
                timeout.min(RETRY_PAUSE)
            } else {
                timeout
            },
        );
        let offsets = log.register_reader(self.unread.start);
        (self.unread.end, self.has_failed) = (offsets.end, false);
        self.registration = Some(offsets);
        !is_idle(self.unread.end)
    }

    fn fill(&mut self) -> Result<(), EventLogError> {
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
