//! Logs that were truncated during their recovery.

use std::path::PathBuf;

use ottla_quorum::LogCut;
use ottla_storage::broker::Cut;
use parking_lot::Mutex;

/// The truncated logs that were not reported yet.
#[derive(Debug, Default)]
pub(super) struct Cuts(Mutex<Vec<LogCut>>);

impl Cuts {
    pub(super) fn add(&self, path: PathBuf, cut: Option<Cut>) {
        if let Some(cut) = cut {
            self.0.lock().push(LogCut { path, cut });
        }
    }

    pub(super) fn take(&self) -> Vec<LogCut> {
        std::mem::take(&mut self.0.lock())
    }
}

#[cfg(test)]
mod tests {
    use ottla_types::Offset;

    use super::*;

    #[test]
    fn a_cut_says_what_is_left_of_it() {
        let cuts = Cuts::default();
        let mut cut = Cut {
            end: Offset(5),
            error: None,
            bytes: 700,
            segments: 1,
            quarantined: 0,
        };
        cuts.add("/data/orders-0".into(), None);
        cuts.add("/data/orders-0".into(), Some(cut.clone()));
        cut.quarantined = 600;
        cuts.add("/data/orders-1".into(), Some(cut));
        let said: Vec<_> = cuts.take().iter().map(ToString::to_string).collect();
        assert_eq!(
            said,
            [
                "Found invalid messages in /data/orders-0 at offset 5: records are missing. Truncating \
                 the log to 5: 700 bytes are removed",
                "Found invalid messages in /data/orders-1 at offset 5: records are missing. Truncating \
                 the log to 5: 700 bytes are removed, 600 of them are kept in files in that directory \
                 whose names end in .quarantined",
            ]
        );
        assert!(cuts.take().is_empty());
    }
}
