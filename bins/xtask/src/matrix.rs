//! Writes `docs/reference/protocol-matrix.md`: every API with its versions.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use crate::{
    codegen::{
        CodegenError,
        releases::{self, Release},
    },
    schema::{Message, Versions},
};

/// Path of the table.
#[must_use]
pub fn path(root: &Path) -> PathBuf {
    root.join("docs/reference/protocol-matrix.md")
}

/// The text of the table.
///
/// # Errors
/// When a schema cannot be read.
pub fn generate(root: &Path) -> Result<String, CodegenError> {
    let releases = releases::read(root)?;
    let mut text = String::from(HEAD);
    text.push_str("| API key | name | versions | flexible from | Kafka listener | module |\n");
    text.push_str("|---:|---|---|---:|---|---|\n");
    for (key, mut definitions) in releases::requests(&releases) {
        let Some((release, message)) = definitions.pop() else {
            continue;
        };
        let unstable = if message.unstable {
            " (last one unstable)"
        } else {
            ""
        };
        let row = [
            key.to_string(),
            message.name.trim_end_matches("Request").to_owned(),
            format!("{}{unstable}", range(message.versions)),
            flexible_from(message),
            message.listeners.join(", "),
            module(release),
        ];
        text.push_str(&format!("| {} |\n", row.join(" | ")));
    }
    text.push_str(RECORDS);
    text.push_str("| family | type | name | versions | flexible from | module |\n");
    text.push_str("|---|---:|---|---|---:|---|\n");
    let mut stored = BTreeMap::new();
    for release in &releases {
        for (family, messages) in &release.families {
            for message in messages {
                if !matches!(message.kind.as_str(), "request" | "response" | "header") {
                    stored.insert((family, message.key, &message.name), (release, message));
                }
            }
        }
    }
    for ((family, key, name), (release, message)) in stored {
        let row = [
            family.clone(),
            key.map_or_else(String::new, |key| key.to_string()),
            name.clone(),
            range(message.versions),
            flexible_from(message),
            module(release),
        ];
        text.push_str(&format!("| {} |\n", row.join(" | ")));
    }
    Ok(text)
}

fn module(release: &Release) -> String {
    let module = release.module.as_ref();
    module.map_or_else(String::new, |module| format!("`{module}`"))
}

fn range(versions: Versions) -> String {
    if versions.first == versions.last {
        versions.first.to_string()
    } else {
        format!("{}–{}", versions.first, versions.last)
    }
}

fn flexible_from(message: &Message) -> String {
    let flexible = message.flexible.and(message.versions);
    if flexible.is_empty() {
        "none".to_owned()
    } else {
        flexible.first.to_string()
    }
}

const HEAD: &str = "<!-- Written by `cargo xtask codegen` from crates/protocol/schema; do not edit. -->
# Protocol matrix

The versions that `ottla-protocol` encodes and decodes. A node serves the versions in its ApiVersions response.
The types are in `ottla_protocol::messages`. If a module is named, its type has all versions, and the one outside has those of Kafka 4.3.

## APIs

";

const RECORDS: &str = "
## Records and other stored data

";
