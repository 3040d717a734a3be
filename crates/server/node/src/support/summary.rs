//! Text for log lines: any number of partitions, or an error with its causes, in one line.

use std::error::Error;

pub(crate) use ottla_quorum::Summary;

/// The message of an error, followed by those of its sources that it does not contain.
pub(crate) fn with_causes(error: &dyn Error) -> String {
    let mut text = error.to_string();
    for source in std::iter::successors(error.source(), |error| (*error).source()) {
        let cause = source.to_string();
        if !text.contains(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    text
}
