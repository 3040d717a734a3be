//! Collects the warnings and errors that a function logs, instead of printing them.

use std::sync::mpsc::{Sender, channel};

use tracing::{Event, Level, Metadata, Subscriber, span};

use super::Text;

/// Runs `work`, and returns its result with the warnings and errors that it has logged on this thread.
pub(crate) fn capture<T>(work: impl FnOnce() -> T) -> (T, Vec<(Level, String)>) {
    let (sender, lines) = channel();
    let result = tracing::subscriber::with_default(Capture(sender), work);
    (result, lines.try_iter().collect())
}

struct Capture(Sender<(Level, String)>);

impl Subscriber for Capture {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() <= Level::WARN
    }

    fn event(&self, event: &Event<'_>) {
        let mut text = Text::default();
        event.record(&mut text);
        // The receiver outlives the subscriber's scope.
        drop(self.0.send((*event.metadata().level(), text.0)));
    }

    fn new_span(&self, _span: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _span: &span::Id, _values: &span::Record<'_>) {}

    fn record_follows_from(&self, _span: &span::Id, _follows: &span::Id) {}

    fn enter(&self, _span: &span::Id) {}

    fn exit(&self, _span: &span::Id) {}
}
