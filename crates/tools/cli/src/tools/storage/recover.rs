//! `recover`: repairs the log directories after a crash, so that Apache Kafka can use them.
//!
//! A start of Ottla does the same by itself. The exit code is 0 only if all directories of the node were seen, and
//! their logs have everything that the journals had.

use std::{path::Path, sync::Arc};

use ottla_storage::{
    broker::{
        directory::Layout,
        journal::{self, Report, WrittenBack},
    },
    fs::{FileSystem, OsFileSystem},
};

use super::{directories, failed, settings::Settings};
use crate::{args::argparse::Matches, io::Sink, shared::tool_error::ToolError};

pub(super) fn run(matches: &Matches, out: &Sink) -> Result<i32, ToolError> {
    let settings = Settings::of_server(matches)?;
    let layout = Layout::of(&settings.config);
    let fs: Arc<dyn FileSystem> = Arc::new(OsFileSystem);
    let mut reports = Vec::new();
    let collect = |path: &Path, report| reports.push((path.to_owned(), report));
    let outcome = journal::recover_node(&fs, &layout, settings.expected(), collect);
    let pending = outcome.as_deref().unwrap_or_default();
    let mut is_whole = pending.is_empty();
    for (path, report) in &reports {
        let has_pending = pending.iter().any(|it| it.parent() == Some(path));
        if !has_pending || *report != Report::default() {
            is_whole &= describe(path, report, out);
        }
    }
    for path in outcome.map_err(failed)? {
        let path = path.display();
        out.line(format_args!(
            "{path} has records that the logs lack. Run 'ottla storage journal --file {path} --restore', or delete it."
        ));
    }
    match directories::absence(&layout).map_err(failed)? {
        Some(absence) => Err(ToolError::terse(format!("{absence} It was not recovered."))),
        None => Ok(i32::from(!is_whole)),
    }
}

/// Prints the outcome for one directory. Returns whether no acknowledged record is missing from it.
fn describe(directory: &Path, report: &Report, out: &Sink) -> bool {
    let path = directory.display();
    if let Some(damage) = &report.damage {
        out.line(format_args!("{damage}."));
    }
    match report.recovered {
        None if report.damage.is_none() => out.line(format_args!("{path} is whole.")),
        Some(recovered) if !recovered.is_outdated => {
            let WrittenBack { logs, bytes } = recovered.content;
            if report.damage.as_ref().is_none_or(|it| it.is_torn_write()) {
                out.line(format_args!(
                    "{path}: wrote {bytes} bytes of {logs} logs back."
                ));
            } else {
                out.line(format_args!(
                    "{path}: wrote back what was readable and had a log."
                ));
            }
        }
        _ => {}
    }
    report.damage.as_ref().is_none_or(|it| it.is_torn_write())
}
