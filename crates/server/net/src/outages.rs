//! Log lines for limits that are reached: one when it begins, and one when it has ended.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_types::text::counted;
use parking_lot::Mutex;

/// An outage has ended once it has affected no connection for this long.
const QUIET: Duration = Duration::from_secs(10);
/// The most outages that are logged at a time. Each client address can cause one.
const MAX_OUTAGES: usize = 256;

/// The current outages, by the line that reports their end. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outages(Arc<Mutex<BTreeMap<String, Outage>>>);

#[derive(Debug, Default)]
struct Outage {
    occurrences: u64,
    ongoing: Arc<()>,
    /// The line that reported its start.
    warning: String,
    /// Whether it has outlasted a quiet period.
    is_lasting: bool,
}

/// Prevents the end of an outage until it is dropped.
#[derive(Debug, Default)]
pub(crate) struct Ongoing {
    _count: Arc<()>,
}

impl Outages {
    /// Counts an occurrence, and calls `log_begin` if it is the first one of its outage. `end` is logged when the
    /// outage is over. Must be called in a runtime.
    pub(crate) fn report(&self, end: String, log_begin: impl FnOnce()) -> Ongoing {
        let mut outages = self.0.lock();
        let is_new = !outages.contains_key(&end);
        if is_new && outages.len() >= MAX_OUTAGES {
            return Ongoing::default();
        }
        let outage = outages.entry(end.clone()).or_default();
        outage.occurrences += 1;
        let _count = Arc::clone(&outage.ongoing);
        drop(outages);
        if is_new {
            log_begin();
            tokio::spawn(self.clone().log_end(end));
        }
        Ongoing { _count }
    }

    /// Like [`Self::report`], for an outage that `ottla health` shows too. `log` gets the `warning`.
    pub(crate) fn warn(&self, end: String, warning: String, log: impl FnOnce(&str)) -> Ongoing {
        self.report(end.clone(), || {
            log(&warning);
            if let Some(outage) = self.0.lock().get_mut(&end) {
                outage.warning = warning;
            }
        })
    }

    /// The warnings of the outages that have lasted.
    pub(crate) fn lasting(&self) -> Vec<String> {
        let outages = self.0.lock();
        outages
            .values()
            .filter(|it| it.is_lasting)
            .map(|it| it.warning.clone())
            .collect()
    }

    async fn log_end(self, end: String) {
        let mut seen = 1;
        loop {
            tokio::time::sleep(QUIET).await;
            let mut outages = self.0.lock();
            match outages.get_mut(&end) {
                Some(it) if it.occurrences > seen || Arc::strong_count(&it.ongoing) > 1 => {
                    // Occurrences in the first period may all be from one burst.
                    it.is_lasting = seen > 1 || Arc::strong_count(&it.ongoing) > 1;
                    seen = it.occurrences;
                }
                _ => {
                    outages.remove(&end);
                    break;
                }
            }
        }
        tracing::info!("{end} It happened {}.", counted(seen, "time"));
    }
}

/// The limits of a server that have kept its clients waiting for a while.
#[derive(Debug)]
pub struct LimitWatch(pub(crate) [Outages; 3]);

impl LimitWatch {
    /// A sentence for each limit.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        self.0.iter().flat_map(Outages::lasting)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_outage_is_lasting_while_a_connection_waits() {
        let outages = Outages::default();
        let ongoing = outages.warn("Over.".to_owned(), "Full.".to_owned(), |_| {});
        assert!(outages.lasting().is_empty());
        tokio::time::sleep(QUIET * 2).await;
        assert_eq!(outages.lasting(), ["Full."]);
        drop(ongoing);
        tokio::time::sleep(QUIET * 2).await;
        assert!(outages.lasting().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn an_outage_is_logged_once_until_it_has_ended() {
        let (outages, lines) = (Outages::default(), Cell::new(0));
        let report = || outages.report("Over.".to_owned(), || lines.set(lines.get() + 1));
        for _ in 0..10 {
            report();
            tokio::time::sleep(QUIET / 2).await;
        }
        let ongoing = report();
        tokio::time::sleep(QUIET * 5).await;
        report();
        assert_eq!(lines.get(), 1);

        drop(ongoing);
        tokio::time::sleep(QUIET * 3).await;
        report();
        assert_eq!(lines.get(), 2);
    }
}
