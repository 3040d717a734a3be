//! Reads the schemas in `crates/protocol/schema`, which has each message with all its versions.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use super::CodegenError;
use crate::schema::{self, Message};

/// All messages.
pub(crate) struct Schemas {
    /// The messages by family, which is the directory of a schema file.
    pub(crate) families: BTreeMap<String, Vec<Message>>,
}

impl Schemas {
    pub(crate) fn read(root: &Path) -> Result<Self, CodegenError> {
        let families = read_families(&root.join("crates/protocol/schema"))?;
        Ok(Self { families })
    }

    /// All messages, by name.
    pub(crate) fn messages(&self) -> Vec<&Message> {
        let mut messages: Vec<_> = self.families.values().flatten().collect();
        messages.sort_by_key(|message| &message.name);
        messages
    }

    /// The request of each API, by API key.
    pub(crate) fn requests(&self) -> BTreeMap<i16, &Message> {
        let messages = self.families.values().flatten();
        let requests = messages.filter(|message| message.kind == "request");
        requests
            .filter_map(|request| Some((request.key?, request)))
            .collect()
    }
}

fn read_families(directory: &Path) -> Result<BTreeMap<String, Vec<Message>>, CodegenError> {
    let io = |path: &Path| {
        let path = path.to_owned();
        move |source| CodegenError::Io { path, source }
    };
    let mut paths: Vec<PathBuf> = Vec::new();
    for family in fs::read_dir(directory).map_err(io(directory))? {
        let family = family.map_err(io(directory))?.path();
        for file in fs::read_dir(&family).map_err(io(&family))? {
            paths.push(file.map_err(io(&family))?.path());
        }
    }
    paths.sort();
    let mut families: BTreeMap<String, Vec<Message>> = BTreeMap::new();
    for path in paths {
        let text = fs::read_to_string(&path).map_err(io(&path))?;
        let message = schema::parse(&text).map_err(|source| CodegenError::Schema {
            path: path.clone(),
            source,
        })?;
        if !message.versions.is_empty() {
            let family = path.parent().and_then(Path::file_name).unwrap_or_default();
            families
                .entry(family.to_string_lossy().into_owned())
                .or_default()
                .push(message);
        }
    }
    Ok(families)
}
