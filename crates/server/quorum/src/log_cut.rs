//! [`LogCut`]: the report of a log that was truncated during its recovery.

use std::{fmt, path::PathBuf};

use ottla_storage::broker::Cut;

/// A log that was truncated before a corrupt or incomplete batch when it was opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogCut {
    /// The partition's directory.
    pub path: PathBuf,
    /// The new end of the log, and the number of bytes removed.
    pub cut: Cut,
}

impl fmt::Display for LogCut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Cut {
            end,
            error,
            bytes,
            quarantined,
            ..
        } = &self.cut;
        if error.is_none() && *bytes == 0 {
            return write!(
                f,
                "The log in {} may have lost records from offset {end} on",
                self.path.display()
            );
        }
        write!(f, "Found invalid messages in {} ", self.path.display())?;
        write!(f, "at offset {end}: ")?;
        match error {
            Some(error) => write!(f, "{error}")?,
            None => write!(f, "records are missing")?,
        }
        write!(
            f,
            ". Truncating the log to {end}: {bytes} bytes are removed"
        )?;
        if *quarantined > 0 {
            write!(
                f,
                ", {quarantined} of them are kept in files in that directory whose names end in .quarantined"
            )?;
        }
        Ok(())
    }
}
