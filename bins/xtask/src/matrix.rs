//! Writes `docs/reference/protocol-matrix.md`: every API with its versions.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use crate::{
    codegen::{CodegenError, schemas::Schemas},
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
    let schemas = Schemas::read(root)?;
    let mut text = String::from(HEAD);
    text.push_str("| API key | name | versions | flexible from | Kafka listener |\n");
    text.push_str("|---:|---|---|---:|---|\n");
    for (key, message) in schemas.requests() {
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
        ];
        text.push_str(&format!("| {} |\n", row.join(" | ")));
    }
    text.push_str(RECORDS);
    text.push_str("| family | type | name | versions | flexible from |\n");
    text.push_str("|---|---:|---|---|---:|\n");
    let mut stored = BTreeMap::new();
    for (family, messages) in &schemas.families {
        for message in messages {
            if !matches!(message.kind.as_str(), "request" | "response" | "header") {
                stored.insert((family, message.key, &message.name), message);
            }
        }
    }
    for ((family, key, name), message) in stored {
        let row = [
            family.clone(),
            key.map_or_else(String::new, |key| key.to_string()),
            name.clone(),
            range(message.versions),
            flexible_from(message),
        ];
        text.push_str(&format!("| {} |\n", row.join(" | ")));
    }
    Ok(text)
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
The types are in `ottla_protocol::messages`.

## APIs

";

const RECORDS: &str = "
## Records and other stored data

";
