//! Shows the events of a run: a progress bar on a terminal, and otherwise a line now and then.

use std::time::Duration;

use indicatif::ProgressBar;
use ottla_advisor::balance::{Event, Progress};
use ottla_types::text::{by_count, counted, size};
use tokio::time::Instant;

use crate::{
    io::{Io, Sink},
    print::{output::Format, progress},
};

/// The least time between two lines about progress.
const LINE_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct Watch<'a> {
    err: &'a Sink,
    /// The stream for lines about progress.
    lines: &'a Sink,
    bar: Option<ProgressBar>,
    last_line: Option<Instant>,
    warnings: Vec<String>,
}

impl<'a> Watch<'a> {
    pub(crate) fn new(io: &'a Io, format: Format) -> Self {
        Self {
            err: &io.err,
            lines: if format == Format::Text {
                &io.out
            } else {
                &io.err
            },
            bar: None,
            last_line: None,
            warnings: Vec::new(),
        }
    }

    pub(crate) fn on(&mut self, event: Event) {
        let warning = match event {
            Event::Progress(progress) => return self.show(progress),
            Event::RateKept { broker, rate } => format!(
                "Broker {broker} keeps its replication throttle of {}/s, which also limits these moves.",
                size(rate)
            ),
            Event::WaitingForBroker(broker) => {
                format!("Waiting for broker {broker}, which is down.")
            }
            Event::RateLeft(broker) => format!(
                "Broker {broker} is down, and still has the leader.replication.throttled.rate and follower.replication.throttled.rate of this run."
            ),
            Event::NotElected(partition, error) => {
                format!("The preferred leader of {partition} was not elected: {error}")
            }
            Event::Warning(text) => text,
        };
        if self.warnings.contains(&warning) {
            return;
        }
        let print = || self.err.line(format_args!("warning: {warning}"));
        match &self.bar {
            Some(bar) => bar.suspend(print),
            None => print(),
        }
        self.warnings.push(warning);
    }

    fn show(&mut self, now: Progress) {
        let moves = format!("{} of {}", now.moves_done, counted(now.moves, "partition"));
        let remark = remark(now);
        if self.err.is_terminal() {
            let bar = self
                .bar
                .get_or_insert_with(|| progress::bytes(self.err, now.bytes));
            bar.set_message(format!("({moves}{remark})"));
            bar.set_position(now.bytes_done);
        } else if now.moves_done == now.moves
            || self
                .last_line
                .is_none_or(|it| it.elapsed() >= LINE_INTERVAL)
        {
            self.last_line = Some(Instant::now());
            let (done, all) = (size(now.bytes_done), size(now.bytes));
            self.lines
                .line(format_args!("Moved {moves}, {done} of {all}{remark}."));
        }
    }

    /// Removes the bar.
    pub(crate) fn end(&mut self) {
        self.last_line = None;
        if let Some(bar) = self.bar.take() {
            bar.finish_and_clear();
        }
    }

    pub(super) fn warnings(&self) -> &[String] {
        &self.warnings
    }
}

/// The end of a line about progress.
fn remark(progress: Progress) -> String {
    match (progress.moves_waiting_for_store, progress.has_tiered_moves) {
        (0, false) => String::new(),
        (0, true) => "; tiered topics copy only what is not uploaded".to_owned(),
        (count, _) => format!(
            "; {} {} for the object store, see ottla health",
            counted(count, "move"),
            by_count(count, "waits", "wait")
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_names_the_moves_that_wait_for_the_store() {
        let mut progress = Progress::default();
        assert_eq!(remark(progress), "");
        (progress.has_tiered_moves, progress.moves_waiting_for_store) = (true, 6);
        assert!(remark(progress).contains("6 moves wait for the object store"));
    }
}
