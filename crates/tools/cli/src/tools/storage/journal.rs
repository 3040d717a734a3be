//! `journal`: compares a journal that was set aside with the logs of its directory, and restores or extracts its
//! records. The journal itself is never changed.
//!
//! The exit code is 0 only if the logs have everything that is in the journal, or it was extracted.

use std::{path::Path, sync::Arc};

use ottla_storage::{
    broker::{
        directory::{DirectoryError, LogDirectory, META_PROPERTIES},
        journal::{JOURNAL, JournaledLog, Leftover, LogState},
    },
    fs::{FileSystem, OsFileSystem},
};

use super::failed;
use crate::{
    args::argparse::Matches, io::Sink, print::pretty_table, shared::tool_error::ToolError,
};

pub(super) fn run(matches: &Matches, out: &Sink) -> Result<i32, ToolError> {
    let file = matches.value("--file").unwrap_or_default();
    let path = std::path::absolute(file).map_err(failed)?;
    let fs: Arc<dyn FileSystem> = Arc::new(OsFileSystem);
    let journal = Leftover::read(&fs, &path).map_err(failed)?;
    let journal = journal.ok_or_else(|| ToolError::terse(format!("{file} does not exist.")))?;
    if journal.is_damaged() {
        out.line(format_args!(
            "{file} is damaged, or not a journal. Only its readable part is used."
        ));
    }
    if let Some(target) = matches.value("--extract") {
        for extracted in journal.extract(Path::new(target)).map_err(failed)? {
            out.line(extracted.display());
        }
        return Ok(i32::from(journal.is_damaged()));
    }
    let directory = path.parent().unwrap_or(&path);
    if !directory.join(META_PROPERTIES).exists() {
        let text = format!("{file} is not in a log directory. Only --extract works elsewhere.");
        return Err(ToolError::terse(text));
    }
    let restores = matches.has("--restore");
    let logs = if restores {
        restore(&fs, &journal, directory)
    } else {
        journal.compare()
    };
    let logs = logs.map_err(failed)?;
    let row = |log: &JournaledLog| {
        let state = match log.state {
            LogState::Complete => "in the log",
            LogState::Restorable if restores => "restored",
            LogState::Restorable => "missing; --restore appends them",
            LogState::Absent => "the partition is not in this log directory; --extract copies them",
            _ => "missing, and the log has changed; --extract copies them",
        };
        [log.name.clone(), log.bytes.to_string(), state.to_owned()]
    };
    pretty_table::print(out, ["PARTITION", "BYTES", "RECORDS"], logs.iter().map(row));
    let is_safe = |log: &JournaledLog| {
        log.state == LogState::Complete || restores && log.state == LogState::Restorable
    };
    let is_redundant = logs.iter().all(is_safe) && !journal.is_damaged();
    if is_redundant && !path.ends_with(JOURNAL) {
        out.line(format_args!(
            "The logs have all records of {file}. It can be deleted."
        ));
    }
    Ok(i32::from(!is_redundant))
}

fn restore(
    fs: &Arc<dyn FileSystem>,
    journal: &Leftover,
    directory: &Path,
) -> Result<Vec<JournaledLog>, DirectoryError> {
    let _lock = LogDirectory::open(Arc::clone(fs), directory)?;
    journal.restore()
}
