//! Generates the files that list the messages: the modules, the families of records, and the table of APIs.

use std::collections::BTreeMap;

use super::{HEAD, schemas::Schemas, snake};
use crate::schema::{Message, Versions};

/// The files by their names.
pub(super) fn files(schemas: &Schemas) -> BTreeMap<String, String> {
    let messages = schemas.messages();
    let index = [
        HEAD,
        "\npub(crate) mod api_keys;\npub(crate) mod families;",
        &modules(&messages),
        &each_message(&messages),
        &each_api(schemas),
    ];
    BTreeMap::from([
        ("api_keys.rs".to_owned(), api_keys(schemas)),
        ("families.rs".to_owned(), record_families(&schemas.families)),
        ("mod.rs".to_owned(), index.concat()),
    ])
}

/// A module and a re-export for each message.
fn modules(messages: &[&Message]) -> String {
    let mut out = String::from("\n#[cfg(feature = \"json\")]\nmod json;\n");
    for message in messages {
        emitln!(out, "pub mod {};", snake(&message.name));
    }
    out.push('\n');
    for message in messages {
        emitln!(out, "pub use {}::{};", snake(&message.name), message.name);
    }
    out
}

/// A macro over all messages.
fn each_message(messages: &[&Message]) -> String {
    let mut rows = String::new();
    for message in messages {
        emitln!(rows, "            {}", message.name);
    }
    "\n/// Applies a macro to the types of all messages.\n\
     macro_rules! each_message {\n    ($apply:ident) => {\n        $apply! {\n"
        .to_owned()
        + &rows
        + "        }\n    };\n}\npub(crate) use each_message;\n"
}

/// A macro over the variants of `AnyRequest` and `AnyResponse`.
fn each_api(schemas: &Schemas) -> String {
    let mut rows = String::new();
    for (key, request) in schemas.requests() {
        let name = request.name.trim_end_matches("Request");
        emitln!(
            rows,
            "            {key} {name} {name}Request, {name}Response;"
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

/// A row for each API: its key, its name, its versions and its first flexible version.
fn api_keys(schemas: &Schemas) -> String {
    let mut rows = String::new();
    for (key, request) in schemas.requests() {
        let name = request.name.trim_end_matches("Request");
        let constant = snake(name).to_uppercase();
        let Versions { first, last } = request.versions;
        let flexible = if request.flexible.is_empty() {
            i16::MAX
        } else {
            request.flexible.first
        };
        emitln!(
            rows,
            "    {constant} = {key}, \"{name}\", {first}..={last}, {flexible};"
        );
    }
    format!("{HEAD}\ncrate::api_key::api_keys! {{\n{rows}}}\n")
}
