//! The matches of a search on standard output, and its progress on standard error.

use std::{io, time::Duration};

use indicatif::ProgressBar;
use ottla_types::text::{by_count, grouped, size};
use tokio::time::Instant;

use crate::{io::Io, print::progress};

/// The time between two lines of progress, where there is no bar.
const INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct Progress<'a> {
    io: &'a Io,
    bar: ProgressBar,
    total: u64,
    is_quiet: bool,
    next_line: Instant,
    pub(super) matches: u64,
}

impl<'a> Progress<'a> {
    /// `total` is the number of offsets to search.
    pub(super) fn new(io: &'a Io, total: u64, is_quiet: bool) -> Self {
        Self {
            io,
            bar: match is_quiet {
                true => ProgressBar::hidden(),
                false => progress::count(&io.err, total, "offsets"),
            },
            total,
            is_quiet,
            next_line: Instant::now() + INTERVAL,
            matches: 0,
        }
    }

    pub(super) fn print(&mut self, line: &[u8]) -> io::Result<()> {
        self.matches += 1;
        let out = &self.io.out;
        if self.bar.is_hidden() {
            return out.bytes(line);
        }
        (self.bar).suspend(|| out.bytes(line).and_then(|()| out.flush()))
    }

    pub(super) fn update(&mut self, passed: u64) {
        self.bar.set_position(passed);
        if self.bar.is_hidden() && !self.is_quiet && Instant::now() >= self.next_line {
            self.next_line = Instant::now() + INTERVAL;
            let state = self.state(passed);
            self.io.err.line(format_args!("Searching: {state}."));
        }
    }

    pub(super) fn finish(&self, passed: u64, bytes: u64) {
        self.bar.finish_and_clear();
        if !self.is_quiet {
            let (state, bytes) = (self.state(passed), size(bytes));
            self.io.err.line(format_args!("{state}, {bytes} read."));
        }
    }

    fn state(&self, passed: u64) -> String {
        let noun = by_count(self.matches, "match", "matches");
        let [matches, passed, total] = [self.matches, passed, self.total].map(grouped);
        format!("{matches} {noun} in {passed} of {total} offsets")
    }
}
