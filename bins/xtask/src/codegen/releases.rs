//! Reads the schemas of each Kafka release.
//!
//! `crates/protocol/schema` has all messages of Kafka 4.3. A later release has a folder such as `schema-4.4` with only
//! its new and changed messages. Those become new types in a module such as `v4_4`, since a released type cannot change.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use super::CodegenError;
use crate::schema::{self, Message, Versions};

/// The release whose messages are all in `schema`.
pub(crate) const FIRST: &str = "4.3";

/// The later releases, oldest first.
pub(crate) const LATER: [&str; 1] = ["4.4"];

/// The release whose messages `AnyRequest` and `AnyResponse` hold. It is fixed, since a variant cannot change its type.
pub(super) const OF_ENUMS: &str = "4.4";

/// The messages that a Kafka release has added or changed.
pub(crate) struct Release {
    pub(crate) name: &'static str,
    /// The module of its types; `None` for the first release, whose types are at the top.
    pub(crate) module: Option<String>,
    /// The messages by family, which is the directory of a schema file.
    pub(crate) families: BTreeMap<String, Vec<Message>>,
}

impl Release {
    /// All its messages, by name.
    pub(crate) fn messages(&self) -> Vec<&Message> {
        let mut messages: Vec<_> = self.families.values().flatten().collect();
        messages.sort_by_key(|message| &message.name);
        messages
    }

    /// The prefix of the paths of its generated files.
    pub(super) fn folder(&self) -> String {
        let module = self.module.as_ref();
        module.map_or_else(String::new, |module| format!("{module}/"))
    }
}

/// The module of the types of a later release.
pub(crate) fn module_of(release: &str) -> String {
    format!("v{}", release.replace('.', "_"))
}

/// All releases, oldest first.
pub(crate) fn read(root: &Path) -> Result<Vec<Release>, CodegenError> {
    let protocol = root.join("crates/protocol");
    let mut releases = vec![Release {
        name: FIRST,
        module: None,
        families: read_families(&protocol.join("schema"))?,
    }];
    for name in LATER {
        releases.push(Release {
            name,
            module: Some(module_of(name)),
            families: read_families(&protocol.join(format!("schema-{name}")))?,
        });
    }
    Ok(releases)
}

/// The definitions of each API's request, oldest first, by API key.
pub(crate) fn requests(releases: &[Release]) -> BTreeMap<i16, Vec<(&Release, &Message)>> {
    let mut requests: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for release in releases {
        for message in release.messages() {
            if let Some(key) = message.key.filter(|_| message.kind == "request") {
                requests.entry(key).or_default().push((release, message));
            }
        }
    }
    requests
}

/// The versions that the type of a request or response accepts: its own, and those that later releases have added without
/// a change of the layout.
///
/// `None` for other messages. Kafka reads metadata records and the consumer protocol at versions that it does not know.
pub(super) fn accepted_versions(releases: &[Release], message: &Message) -> Option<Versions> {
    if !matches!(message.kind.as_str(), "request" | "response") {
        return None;
    }
    let mut accepted = message.versions;
    let all = releases
        .iter()
        .flat_map(|it| it.families.values().flatten());
    for later in all.filter(|it| it.name == message.name) {
        while accepted.last < later.versions.last && !changes_after(later, accepted.last) {
            accepted.last += 1;
        }
    }
    Some(accepted)
}

/// Whether the layout of a message differs between `version` and the next one.
fn changes_after(message: &Message, version: i16) -> bool {
    let fields = message.structs.iter().flat_map(|it| &it.fields);
    let ranges = fields.flat_map(|it| {
        let tagged = it.tag.map(|(_, versions)| versions);
        [Some(it.versions), Some(it.nullable), tagged, it.flexible]
    });
    let mut ranges = ranges.flatten().chain([message.flexible]);
    ranges.any(|it| !it.is_empty() && (it.last == version || it.first == version + 1))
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
