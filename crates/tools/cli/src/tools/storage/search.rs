//! `search`: looks for a text in all files of a node's log directories. It only reads, so the node may run.

use std::{
    collections::BTreeSet,
    fs,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

use ottla_storage::broker::directory::Layout;

use super::settings::Settings;
use crate::{
    args::argparse::Matches,
    io::Sink,
    shared::{
        text_search::{READ_BYTES, Search},
        tool_error::ToolError,
    },
};

/// The most passes over the directories. A file that vanishes may have been renamed, which the next pass shows.
const PASSES: usize = 5;
/// The most levels of directories, which ends a loop of links.
const MAX_DEPTH: usize = 8;

pub(super) fn run(matches: &Matches, out: &Sink) -> Result<i32, ToolError> {
    let search =
        Search::new(matches.value("--text").unwrap_or_default(), out).map_err(ToolError::terse)?;
    let layout = Layout::of(&Settings::of_server(matches)?.config);
    let mut walk = Walk {
        search,
        done: BTreeSet::new(),
        vanished: Vec::new(),
    };
    for root in layout.all() {
        if !root.join("meta.properties").exists() {
            walk.search.add_unchecked(
                root.display(),
                "it has no meta.properties. Check that its disk is mounted",
            );
        }
    }
    for _ in 0..PASSES {
        walk.vanished.clear();
        for root in layout.all().filter(|it| it.exists()) {
            walk.visit(root, 0);
        }
        if walk.vanished.is_empty() {
            break;
        }
    }
    for path in &walk.vanished {
        walk.search.add_unchecked(
            path.display(),
            "it was renamed or removed during the search",
        );
    }
    Ok(walk.search.finish("file"))
}

struct Walk<'a> {
    search: Search<'a>,
    /// The files that were searched, and the paths that could not be.
    done: BTreeSet<PathBuf>,
    vanished: Vec<PathBuf>,
}

impl Walk<'_> {
    fn visit(&mut self, path: &Path, depth: usize) {
        if self.done.contains(path) {
            return;
        }
        match self.read(path, depth) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.vanished.push(path.to_owned())
            }
            // The directory at the root of an ext4 volume belongs to root, and no node writes there.
            Err(error)
                if error.kind() == io::ErrorKind::PermissionDenied
                    && depth == 1
                    && path.ends_with("lost+found") => {}
            Err(error) => {
                self.done.insert(path.to_owned());
                self.search.add_unchecked(path.display(), error);
            }
        }
    }

    fn read(&mut self, path: &Path, depth: usize) -> io::Result<()> {
        let metadata = fs::metadata(path)?;
        if metadata.is_dir() {
            if depth == MAX_DEPTH {
                return Err(io::Error::other("it is nested too deeply"));
            }
            for entry in fs::read_dir(path)?.collect::<io::Result<Vec<_>>>()? {
                self.visit(&entry.path(), depth + 1);
            }
        } else if metadata.is_file() {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let is_segment = matches!(Vec::from_iter(name.split('.'))[..], [base, "log", ..] if base.parse::<u64>().is_ok());
            let (mut scanner, mut bytes) = (self.search.scanner(is_segment), Vec::new());
            let file = fs::File::open(path)?;
            while (&file).take(READ_BYTES).read_to_end(&mut bytes)? > 0 {
                scanner.feed(&bytes);
                bytes.clear();
            }
            self.search.add(path.display(), scanner);
            self.done.insert(path.to_owned());
        }
        Ok(())
    }
}
