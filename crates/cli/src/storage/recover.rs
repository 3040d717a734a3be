//! `recover`: repairs the log directories after a crash, so that Apache Kafka can use them.
//!
//! A start of Ottla does the same by itself. The exit code is 1 if a journal is damaged or of an unknown format.

use std::{path::Path, sync::Arc};

use ottla_storage::{
    directory::LogDirectory,
    fs::{FileSystem, OsFileSystem},
    journal::{self, WrittenBack},
};

use super::{Failure, failed, server_configuration};
use crate::{Sink, argparse::Matches, properties::load};

pub(super) fn run(matches: &Matches, out: &Sink) -> Result<i32, Failure> {
    let config = server_configuration(load(matches.value("--config").unwrap_or_default())?)?;
    let fs: Arc<dyn FileSystem> = Arc::new(OsFileSystem);
    let metadata = Path::new(&config.metadata_log.dir);
    let mut exit_code = 0;
    for path in &config.logs.dirs {
        // Locks the directory, so that no server uses it meanwhile.
        let directory = LogDirectory::open(Arc::clone(&fs), Path::new(path)).map_err(failed)?;
        let node = config.identity.node_id;
        let report =
            journal::recover_with_report(&fs, directory.path(), metadata, node).map_err(failed)?;
        if let Some(damage) = &report.damage {
            out.line(format_args!("{damage}."));
            if !damage.is_torn_write() {
                exit_code = 1;
            }
        }
        let Some(recovered) = report.recovered else {
            if report.damage.is_none() {
                out.line(format_args!("{path} is whole."));
            }
            continue;
        };
        if recovered.is_outdated && report.damage.is_some() {
            out.line(format_args!("{path}: nothing was written back."));
            continue;
        }
        let WrittenBack { logs, bytes } = recovered.content;
        out.line(if recovered.is_outdated {
            format!("{path}: another server has used the directory since the crash. The journal of {logs} logs was removed.")
        } else {
            format!("{path}: wrote {bytes} bytes of {logs} logs back.")
        });
    }
    Ok(exit_code)
}
