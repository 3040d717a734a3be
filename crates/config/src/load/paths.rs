//! Paths of data directories.
//!
//! Java's reading of a file keeps quotes, garbles UTF-8 and loses the key after a byte order mark. A directory
//! that was formatted under that literal reading stays in use: the intended one would be empty.

use std::{fs, path::Path};

use ottla_types::properties::is_invisible;

use super::Warning;
use crate::{
    properties::Properties,
    schema::{table::find, value::split_list},
    terms::{ConfigMap, Scope},
};

const METADATA_DIR: &str = "metadata.log.dir";
const CORDONED_DIRS: &str = "cordoned.log.dirs";
/// The keys whose values are data directories.
pub(super) const KEYS: [&str; 4] = ["log.dirs", "log.dir", METADATA_DIR, CORDONED_DIRS];
const QUOTES: [char; 7] = ['"', '\'', '“', '”', '„', '‘', '’'];

/// Replaces the paths of `given` with those to use. `literal` is the configuration as Java reads it.
pub(super) fn resolve(
    given: &mut ConfigMap,
    literal: &ConfigMap,
    is_latin_1: bool,
) -> Vec<Warning> {
    let mut warnings = Vec::new();
    let mut kept = ConfigMap::new();
    for key in [dirs_key(given), METADATA_DIR] {
        let Some(text) = given.get(key) else {
            continue;
        };
        let mut paths = unquoted_items(key, text);
        let mut keep = |intended: String, literal: String| {
            kept.insert(intended.clone(), literal.clone());
            warnings.push(Warning::LiteralPath {
                key,
                literal,
                intended,
            });
        };
        let former = match literal.get(key) {
            Some(text) => items(key, text),
            None if paths.iter().any(|path| is_formatted(path)) => Vec::new(),
            None => used_without(key, literal),
        };
        if former.len() == paths.len() {
            for (path, former) in paths.iter_mut().zip(former) {
                if *path != former && is_formatted(&former) {
                    keep(std::mem::replace(path, former.clone()), former);
                }
            }
        } else if former
            .iter()
            .any(|path| !paths.contains(path) && is_formatted(path))
        {
            keep(paths.join(","), former.join(","));
            paths = former;
        }
        for path in paths
            .iter()
            .filter(|path| !kept.values().any(|kept| kept == *path))
        {
            let warning = |cause| Warning::SuspiciousPath {
                key,
                path: path.clone(),
                cause,
            };
            warnings.extend(suspicion(path, is_latin_1).map(warning));
        }
        given.insert(key.to_owned(), paths.join(","));
    }
    if let Some(text) = given.get_mut(CORDONED_DIRS) {
        let paths = unquoted_items(CORDONED_DIRS, text);
        let paths: Vec<&str> = paths
            .iter()
            .map(|path| &**kept.get(path).unwrap_or(path))
            .collect();
        *text = paths.join(",");
    }
    warnings
}

/// Whether a directory has a `meta.properties`.
pub(super) fn is_formatted(path: &str) -> bool {
    !path.is_empty() && Path::new(path).join("meta.properties").exists()
}

/// The directories of a variable under which data may exist: each as `written` if that is formatted, since earlier
/// releases took it so, and otherwise as Apache Kafka's image reads it.
pub(super) fn former_reading(key: &str, written: &str, in_kafka: &str) -> String {
    let choose = |written: &str, in_kafka: &str| match is_any_formatted(key, written) {
        true => written.to_owned(),
        false => in_kafka.to_owned(),
    };
    let (own, others) = (items(key, written), items(key, in_kafka));
    if own.len() != others.len() {
        return choose(written, in_kafka);
    }
    let chosen = own
        .iter()
        .zip(&others)
        .map(|(own, other)| choose(own, other));
    Vec::from_iter(chosen).join(",")
}

/// Whether one of the directories in the value of `key` has a `meta.properties`.
fn is_any_formatted(key: &str, text: &str) -> bool {
    let mut paths = items(key, text)
        .into_iter()
        .chain(unquoted_items(key, text));
    paths.any(|path| is_formatted(&path))
}

fn dirs_key(given: &ConfigMap) -> &'static str {
    if given.contains_key("log.dirs") {
        "log.dirs"
    } else {
        "log.dir"
    }
}

/// The directories in which this node stored its data while `key` was not recognized.
fn used_without(key: &str, literal: &ConfigMap) -> Vec<String> {
    let default = || find(Scope::Broker, "log.dir")?.default_value().to_text();
    let dirs = literal.get(dirs_key(literal)).cloned().or_else(default);
    let mut dirs = split_list(&dirs.unwrap_or_default());
    if key == METADATA_DIR {
        dirs.truncate(1);
        dirs.retain(|dir| Path::new(dir).join("__cluster_metadata-0").exists());
    }
    // The default directory may belong to another node or user.
    let is_own = |dir: &String| {
        let meta =
            Properties::parse(&fs::read(Path::new(dir).join("meta.properties")).ok()?).ok()?;
        let id = literal
            .get("node.id")
            .or_else(|| literal.get("broker.id"))?;
        Some(meta.get("node.id").or_else(|| meta.get("broker.id"))? == id.trim())
    };
    if dirs.iter().any(|dir| is_own(dir) == Some(true)) {
        dirs
    } else {
        Vec::new()
    }
}

fn items(key: &str, text: &str) -> Vec<String> {
    match key {
        METADATA_DIR => vec![text.trim().to_owned()],
        _ => split_list(text.trim()),
    }
}

/// The paths of a value, without quotes around the whole list or around each path.
fn unquoted_items(key: &str, text: &str) -> Vec<String> {
    let each = items(key, text);
    let is_each_quoted = each
        .first()
        .is_some_and(|first| unquote(first) != first.trim_matches(is_invisible));
    let paths = if is_each_quoted {
        each
    } else {
        items(key, unquote(text))
    };
    paths.iter().map(|path| unquote(path).to_owned()).collect()
}

fn unquote(text: &str) -> &str {
    let text = text.trim_matches(is_invisible);
    text.strip_prefix(QUOTES)
        .and_then(|rest| rest.strip_suffix(QUOTES))
        .unwrap_or(text)
}

/// The reason why a path is probably not the intended one.
fn suspicion(path: &str, is_latin_1: bool) -> Option<&'static str> {
    if path.contains(" #") || path.contains("\t#") {
        Some("a comment must be on a line of its own")
    } else if path.starts_with(QUOTES) || path.ends_with(QUOTES) {
        Some("it has an unmatched quote")
    } else if path.starts_with(['~', '$']) || path.contains("${") {
        Some("~ and shell variables are not expanded")
    } else if is_latin_1 && !path.is_ascii() {
        Some("the file is not valid UTF-8, so ISO-8859-1 is assumed")
    } else if path.contains(char::is_control) || path.get(1..2) == Some(":") {
        Some("a backslash starts an escape, and drive letters have no meaning here")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Loaded, Sources};

    fn load(lines: &str) -> Loaded {
        let text = format!(
            "{lines}\nprocess.roles=broker\nnode.id=7\ncontroller.listener.names=C\ncontroller.quorum.voters=1@localhost:1"
        );
        let file = Some(Properties::decode(text.as_bytes()).unwrap());
        Sources {
            file,
            ..Sources::default()
        }
        .load()
        .unwrap()
    }

    #[test]
    fn quotes_are_not_part_of_a_path() {
        for text in [
            "'/a,/데'",
            "\"/a\", \"/데\" ",
            "“/a”,/데\u{a0}",
            "/a,'/데'",
            "/a,\\ \n  /데",
        ] {
            let loaded = load(&format!("log.dirs={text}"));
            assert_eq!(loaded.config.logs.dirs, ["/a", "/데"], "{text}");
            assert_eq!(loaded.warnings, []);
        }
    }

    #[test]
    fn unlikely_paths_are_reported() {
        for text in ["'/a", "~/a", "/a # data", "C:\\kafka"] {
            let warnings = load(&format!("log.dirs={text}")).warnings;
            assert!(
                matches!(warnings[..], [Warning::SuspiciousPath { .. }]),
                "{text}"
            );
        }
    }

    #[test]
    fn a_directory_of_the_literal_reading_stays_in_use() {
        for (lines, literal) in [
            ("log.dirs=@/é\ncordoned.log.dirs=@/é", "Ã©"),
            ("log.dirs='@/a,@/b'", "b'"),
            ("\u{feff}log.dirs=@/new\nlog.dir=@/old", "old"),
        ] {
            let root = tempfile::tempdir().unwrap();
            let lines = lines.replace('@', root.path().to_str().unwrap());
            let literal = root.path().join(literal);
            let is_used = || {
                load(&lines)
                    .config
                    .logs
                    .dirs
                    .iter()
                    .any(|dir| Path::new(dir) == literal)
            };
            assert!(!is_used());
            fs::create_dir(&literal).unwrap();
            fs::write(literal.join("meta.properties"), "node.id=7").unwrap();
            assert!(is_used(), "{lines}");
            assert!(matches!(
                load(&lines).warnings[..],
                [Warning::LiteralPath { .. }]
            ));
        }
    }
}
