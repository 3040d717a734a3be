//! Prints the nodes' log messages, each with the simulated time and the node.

use std::{
    cell::Cell,
    fmt::{self, Write as _},
};

use ottla_types::Mono;
use tracing::{Event, Level, Metadata, Subscriber, field::Field, span};

thread_local! {
    /// The simulated time, and the index of the node that runs.
    static CONTEXT: Cell<(Mono, usize)> = const { Cell::new((Mono(0), 0)) };
}

/// Attributes the following messages to a node.
pub(super) fn enter(now: Mono, place: usize) {
    CONTEXT.set((now, place));
}

pub(super) fn set_time(now: Mono) {
    enter(now, CONTEXT.get().1);
}

/// Calls `run`, and prints the log messages of its simulation up to `level` to standard output.
///
/// `INFO` includes the faults, elections and ISR changes, and `TRACE` every message between the nodes.
pub fn with_log<T>(level: Level, run: impl FnOnce() -> T) -> T {
    tracing::subscriber::with_default(Printer(level), run)
}

struct Printer(Level);

impl Subscriber for Printer {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() <= self.0
    }

    #[expect(clippy::print_stdout, reason = "the caller has asked for it")]
    fn event(&self, event: &Event<'_>) {
        let mut text = String::new();
        event.record(&mut |_: &Field, value: &dyn fmt::Debug| {
            write!(text, " {value:?}").expect("a string accepts all text");
        });
        let ((now, place), metadata) = (CONTEXT.get(), event.metadata());
        let time = now.since(Mono(0)).as_secs_f64();
        if metadata.target().ends_with("::timeline") {
            println!("{time:9.3} == ====={text}");
        } else {
            println!("{time:9.3} n{} {:5}{text}", place + 1, metadata.level());
        }
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}

    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}

    fn enter(&self, _: &span::Id) {}

    fn exit(&self, _: &span::Id) {}
}
