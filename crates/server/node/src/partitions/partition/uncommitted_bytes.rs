//! Counts the bytes after the high watermark, which consumers cannot read yet.

use std::collections::VecDeque;

use ottla_types::Offset;

/// End offset and size of every append that ends after the high watermark, in offset order.
#[derive(Debug, Default)]
pub(crate) struct UncommittedBytes {
    appends: VecDeque<(Offset, i64)>,
}

impl UncommittedBytes {
    /// Adds an append.
    pub(crate) fn add(&mut self, end: Offset, bytes: i64) {
        let full = self.appends.len() >= MAX_APPENDS;
        match self.appends.back_mut() {
            // Bytes of joined appends are counted when the last of these appends is committed.
            Some(last) if full => *last = (end, last.1.saturating_add(bytes)),
            _ => self.appends.push_back((end, bytes)),
        }
    }

    /// Removes the appends before the new high watermark, and returns their size. At least 1, since the high
    /// watermark has risen.
    pub(crate) fn committed(&mut self, watermark: Offset) -> i64 {
        let mut bytes_committed = 0_i64;
        while let Some((end, bytes)) = self.appends.front().copied() {
            if end > watermark {
                break;
            }
            self.appends.pop_front();
            bytes_committed = bytes_committed.saturating_add(bytes);
        }
        bytes_committed.max(1)
    }
}

/// Maximum length of the list; further appends are joined to the last.
const MAX_APPENDS: usize = 1024;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_each_byte_when_it_is_committed() {
        let mut uncommitted = UncommittedBytes::default();
        uncommitted.add(Offset(2), 100);
        uncommitted.add(Offset(5), 30);
        assert_eq!(uncommitted.committed(Offset(2)), 100);
        assert_eq!(uncommitted.committed(Offset(5)), 30);
    }

    #[test]
    fn joined_appends_are_counted_once() {
        let mut uncommitted = UncommittedBytes::default();
        for end in 1..=3000 {
            uncommitted.add(Offset(end), 1);
        }
        assert_eq!(uncommitted.appends.len(), MAX_APPENDS);
        assert_eq!(uncommitted.committed(Offset(2999)), 1023);
        assert_eq!(uncommitted.committed(Offset(3000)), 1977);
    }
}
