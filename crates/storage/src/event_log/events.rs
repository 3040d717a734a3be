//! The iterator over an event log.

use std::{
    collections::VecDeque,
    ops::{ControlFlow, Range},
    time::Duration,
};

use ottla_types::Offset;

use super::{Event, EventLog, EventLogError, unsigned};

/// An iterator over the records of an [`EventLog`]. It holds no lock.
///
/// It ends at the offset where the log ended when it was created, or after an error. [`wait`](Self::wait) lets it continue. If a
/// compaction runs meanwhile, a key's record may be replaced by one after that end.
#[derive(Debug)]
#[must_use]
pub struct Events<'a> {
    log: &'a EventLog,
    /// The records that were read, but not yet returned.
    ready: VecDeque<Event>,
    unread: Range<Offset>,
    read_bytes: usize,
    has_failed: bool,
}

impl<'a> Events<'a> {
    pub(super) fn new(log: &'a EventLog, from: Offset) -> Self {
        Self {
            log,
            ready: VecDeque::new(),
            unread: from..log.log.log_end_offset(),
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
    /// A read that has failed is tried again.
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
            |()| is_idle(log.log_end_offset()),
            timeout,
        );
        (self.unread.end, self.has_failed) = (log.log_end_offset(), false);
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
            self.has_failed = true;
            return Some(Err(error));
        }
        self.ready.pop_front().map(Ok)
    }
}
