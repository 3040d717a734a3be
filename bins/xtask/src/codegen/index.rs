//! Generates the files that list the messages: the modules, the families of records, and the table of APIs.

use std::collections::BTreeMap;

use super::{
    HEAD,
    releases::{self, Release},
    snake,
};
use crate::schema::Message;

/// The files by their paths in the generated module.
pub(super) fn files(releases: &[Release]) -> BTreeMap<String, String> {
    let mut files = BTreeMap::from([("api_keys.rs".to_owned(), api_keys(releases))]);
    for release in releases {
        let mut index = String::from(HEAD);
        if release.module.is_none() {
            index.push_str("\npub(crate) mod api_keys;\npub(crate) mod families;");
            files.insert("families.rs".to_owned(), record_families(&release.families));
        }
        index.push_str(&modules(release));
        if release.module.is_none() {
            index.push_str(&all_releases(releases));
            index.push_str(&each_api(releases));
        }
        files.insert(format!("{}mod.rs", release.folder()), index);
    }
    files
}

/// A module and a re-export for each message of a release.
fn modules(release: &Release) -> String {
    let mut out = String::from("\n#[cfg(feature = \"json\")]\nmod json;\n");
    for message in release.messages() {
        emitln!(out, "pub mod {};", snake(&message.name));
    }
    out.push('\n');
    for message in release.messages() {
        emitln!(out, "pub use {}::{};", snake(&message.name), message.name);
    }
    out
}

/// The modules of the later releases, and a macro over the messages of all releases.
fn all_releases(releases: &[Release]) -> String {
    let (mut out, mut rows) = (String::new(), String::new());
    for release in releases {
        if let Some(module) = &release.module {
            let name = release.name;
            emitln!(
                out,
                "\n/// The messages that Kafka {name} has added or changed."
            );
            emitln!(out, "pub mod {module};");
        }
        let path = release.folder().replace('/', "::");
        for Message { name, .. } in release.messages() {
            emitln!(rows, "            \"{name}\" {path}{name},");
        }
    }
    out + "\n/// Applies a macro to the names and types of all messages, those of the oldest release first.\n\
           macro_rules! each_message {\n    ($apply:ident) => {\n        $apply! {\n"
        + &rows
        + "        }\n    };\n}\npub(crate) use each_message;\n"
}

/// A macro over the variants of `AnyRequest` and `AnyResponse`.
fn each_api(releases: &[Release]) -> String {
    let mut parts = releases.split_inclusive(|it| it.name == releases::OF_ENUMS);
    let mut rows = String::new();
    for (key, definitions) in releases::requests(parts.next().unwrap_or_default()) {
        let Some((release, request)) = definitions.last() else {
            continue;
        };
        let name = request.name.trim_end_matches("Request");
        let path = release.folder().replace('/', "::");
        emitln!(
            rows,
            "            {key} {name} {path}{name}Request, {path}{name}Response;"
        );
    }
    "\n/// Applies a macro to the key, the name, the request type and the response type of each API.\n\
     macro_rules! each_api {\n    ($apply:ident) => {\n        $apply! {\n"
        .to_owned()
        + &rows
        + "        }\n    };\n}\npub(crate) use each_api;\n"
}

/// For each family of persisted records, a module with its messages, and a macro that applies another macro to their
/// names.
fn record_families(families: &BTreeMap<String, Vec<Message>>) -> String {
    let mut out = String::from(HEAD);
    for family in ["group", "metadata", "share", "transaction"] {
        let messages = families.get(family).map_or(&[][..], Vec::as_slice);
        emitln!(out, "\npub mod {family} {{");
        for message in messages {
            let (name, module) = (&message.name, snake(&message.name));
            emitln!(
                out,
                "    pub use crate::generated::{module}::{{self, {name}}};"
            );
        }
        emitln!(out, "}}\n\nmacro_rules! {family}_records {{");
        emitln!(
            out,
            "    ($apply:ident $($key:ident $value:ident $what:literal)?) => {{\n        $apply! {{\n            $($key $value $what:)?"
        );
        for message in messages {
            let name = &message.name;
            match message.kind.as_str() {
                "coordinator-key" => {
                    let stem = name.strip_suffix("Key").unwrap_or(name);
                    emitln!(out, "            {stem} {stem}Key {stem}Value");
                }
                "coordinator-value" => {}
                _ => emitln!(out, "            {name}"),
            }
        }
        emitln!(
            out,
            "        }}\n    }};\n}}\npub(crate) use {family}_records;"
        );
    }
    out
}

/// A row for each API: its versions in the first release, and in the latest one.
fn api_keys(releases: &[Release]) -> String {
    let range = |it: &Message| format!("{}..={}", it.versions.first, it.versions.last);
    let (mut rows, mut later_rows) = (String::new(), String::new());
    for (key, definitions) in releases::requests(releases) {
        let (Some((release, first)), Some((_, latest))) = (definitions.first(), definitions.last())
        else {
            continue;
        };
        let name = latest.name.trim_end_matches("Request");
        let constant = snake(name).to_uppercase();
        let flexible = if latest.flexible.is_empty() {
            i16::MAX
        } else {
            latest.flexible.first
        };
        let row = format!(
            "    {constant} = {key}, \"{name}\", {}, {flexible}",
            range(latest)
        );
        if release.module.is_none() {
            emitln!(rows, "{row}, {};", range(first));
        } else {
            emitln!(later_rows, "{row};");
        }
    }
    format!("{HEAD}\ncrate::api_key::api_keys! {{\n{rows}    @later\n{later_rows}}}\n")
}
