//! Writes `crates/protocol/src/generated` from the schema files.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use self::schemas::Schemas;
use crate::{
    extensions, matrix,
    schema::{Field, Message, SchemaError, Struct, Type, Versions},
};

/// Why the code was not generated.
#[derive(Debug, thiserror::Error)]
pub enum CodegenError {
    /// A file could not be read or written.
    #[error("{}", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The error of the operating system.
        #[source]
        source: io::Error,
    },
    /// A schema file is malformed.
    #[error("{}: {source}", path.display())]
    Schema {
        /// The file.
        path: PathBuf,
        /// The invalid line.
        source: SchemaError,
    },
}

/// Appends formatted text to a `String`.
macro_rules! emit {
    ($out:expr, $($arg:tt)*) => {
        $out.push_str(&format!($($arg)*))
    };
}

/// Appends formatted text and a line end.
macro_rules! emitln {
    ($out:expr, $($arg:tt)*) => {{
        emit!($out, $($arg)*);
        $out.push('\n');
    }};
}

mod decode;
mod encode;
mod error_codes;
mod field_docs;
mod index;
mod json;
pub(crate) mod schemas;
mod topic_names;

const HEAD: &str =
    "// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.\n";

/// Generates and writes all files, the table of APIs and the page of extensions. Returns the number of files.
///
/// # Errors
/// When a schema cannot be read or a file not written.
pub fn write(root: &Path) -> Result<usize, CodegenError> {
    let files = generate(root)?;
    let directory = root.join("crates/protocol/src/generated");
    for (name, text) in &files {
        let path = directory.join(name);
        fs::write(&path, text).map_err(|source| CodegenError::Io { path, source })?;
    }
    let path = matrix::path(root);
    let table = matrix::generate(root)?;
    fs::write(&path, table).map_err(|source| CodegenError::Io { path, source })?;
    let path = root.join(extensions::PAGE);
    fs::write(&path, extensions::page()).map_err(|source| CodegenError::Io { path, source })?;
    Ok(files.len() + 2)
}

/// Generates all files. Returns their contents by their names.
///
/// # Errors
/// When a schema cannot be read.
pub fn generate(root: &Path) -> Result<BTreeMap<String, String>, CodegenError> {
    let schemas = Schemas::read(root)?;
    let messages = schemas.messages();
    let mut files = index::files(&schemas);
    files.insert("json.rs".to_owned(), json::json(&messages));
    for message in messages {
        files.insert(format!("{}.rs", snake(&message.name)), module(message));
    }
    Ok(files)
}

struct Gen<'m> {
    message: &'m Message,
    out: String,
}

fn module(message: &Message) -> String {
    let mut generator = Gen {
        message,
        out: String::from(HEAD),
    };
    generator
        .out
        .push_str("\n#[allow(unused_imports, reason = \"one list for all messages\")]\n");
    emitln!(generator.out, "use super::super::prelude::*;");
    for (index, item) in message.structs.iter().enumerate() {
        generator.structure(item, index == 0);
    }
    generator.out
}

impl Gen<'_> {
    fn structure(&mut self, item: &Struct, root: bool) {
        let lt = self.lifetime(item);
        let name = &item.name;
        let doc = if root {
            self.message.doc.clone()
        } else {
            format!("A struct within [`{}`].", self.message.name)
        };
        let flexible = self.has_flexible();
        emit!(
            self.out,
            "\n/// {doc}\n#[derive(Clone, Debug, PartialEq)]\n"
        );
        emitln!(
            self.out,
            "pub struct {name}{} {{",
            if lt { "<'a>" } else { "" }
        );
        for field in &item.fields {
            self.out
                .push_str(&field_docs::comment(self.message, item, field));
            emitln!(
                self.out,
                "    pub {}: {},",
                ident(field),
                self.rust_type(field)
            );
        }
        if flexible {
            self.out
                .push_str("    /// Tagged fields that are not in the schema. Leave them empty in values that you build.\n    pub unknown_tags: UnknownTags<'a>,\n");
        }
        self.out.push_str("}\n");
        self.default_impl(item, lt, flexible);
        let (generics, owned) = if lt { ("<'a>", "<'static>") } else { ("", "") };
        emitln!(self.out, "\nimpl{generics} {name}{generics} {{");
        if root {
            self.constants();
        }
        self.decode(item, lt, flexible);
        self.encode(item, flexible);
        self.owned_copy(item, owned, flexible);
        self.out.push_str("}\n");
        if root && matches!(self.message.kind.as_str(), "request" | "response") {
            let trait_name = if self.message.kind == "request" {
                "Request"
            } else {
                "Response"
            };
            emitln!(
                self.out,
                "\nimpl {trait_name} for {name}{} {{\n    const API_KEY: ApiKey = {name}::API_KEY;\n\n    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {{\n        {name}::encode(self, w, version)\n    }}{}{}{}\n}}",
                if lt { "<'_>" } else { "" },
                if item
                    .fields
                    .iter()
                    .any(|field| ident(field) == "throttle_time_ms")
                {
                    "\n\n    fn set_throttle_time_ms(&mut self, milliseconds: i32) {\n        self.throttle_time_ms = milliseconds;\n    }"
                } else {
                    ""
                },
                error_codes::visitor(self.message, item),
                topic_names::visitor(self.message, item),
            );
        }
    }

    fn constants(&mut self) {
        let message = self.message;
        let flexible = if message.flexible.is_empty() {
            i16::MAX
        } else {
            message.flexible.first
        };
        if let Some(key) = message.key {
            if matches!(message.kind.as_str(), "request" | "response") {
                emitln!(
                    self.out,
                    "    /// The API of this message.\n    pub const API_KEY: ApiKey = ApiKey({key});"
                );
            } else {
                emitln!(
                    self.out,
                    "    /// The number that identifies this type of record in the log.\n    pub const TYPE: i16 = {key};"
                );
            }
        }
        emitln!(
            self.out,
            "    /// The oldest version.\n    pub const MIN_VERSION: i16 = {};\n    /// The newest version.\n    pub const MAX_VERSION: i16 = {};\n    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.\n    pub const FLEXIBLE_FROM: i16 = {flexible};\n",
            message.versions.first,
            message.versions.last,
        );
    }

    fn has_flexible(&self) -> bool {
        !self.message.flexible.and(self.message.versions).is_empty()
    }

    fn lifetime(&self, item: &Struct) -> bool {
        self.has_flexible() || item.fields.iter().any(|field| self.borrows(&field.kind))
    }

    fn borrows(&self, kind: &Type) -> bool {
        match kind {
            Type::Primitive(_) => false,
            Type::String | Type::Bytes | Type::Records => true,
            Type::Array(item) => self.borrows(item),
            Type::Struct(name) => self
                .message
                .structs
                .iter()
                .find(|item| item.name == *name)
                .is_some_and(|item| self.lifetime(item)),
        }
    }

    fn rust_type(&self, field: &Field) -> String {
        let inner = self.plain_type(&field.kind, &field.name);
        if field.nullable.is_empty() {
            inner
        } else {
            format!("Option<{inner}>")
        }
    }

    fn plain_type(&self, kind: &Type, name: &str) -> String {
        match kind {
            Type::Primitive(primitive) if name == "errorCode" && primitive == "int16" => {
                "ErrorCode".to_owned()
            }
            Type::Primitive(primitive) => rust_primitive(primitive).to_owned(),
            Type::String => "Cow<'a, str>".to_owned(),
            Type::Bytes => "Cow<'a, [u8]>".to_owned(),
            Type::Records => "Records<'a>".to_owned(),
            Type::Struct(name) => {
                format!("{name}{}", if self.borrows(kind) { "<'a>" } else { "" })
            }
            Type::Array(item) => format!("Vec<{}>", self.plain_type(item, "")),
        }
    }

    fn default_impl(&mut self, item: &Struct, lt: bool, flexible: bool) {
        emitln!(
            self.out,
            "\nimpl Default for {}{} {{\n    fn default() -> Self {{\n        Self {{",
            item.name,
            if lt { "<'_>" } else { "" }
        );
        for field in &item.fields {
            emitln!(
                self.out,
                "            {}: {},",
                ident(field),
                default_of(field)
            );
        }
        if flexible {
            self.out
                .push_str("            unknown_tags: UnknownTags::default(),\n");
        }
        self.out.push_str("        }\n    }\n}\n");
    }

    /// Emits the start of `encode` or `decode`: the docs of its errors, its signature, and the check of the version, which
    /// returns `refusal`. The structs within a message rely on the message's check.
    fn begin_function(&mut self, item: &Struct, errors: &str, signature: &str, refusal: &str) {
        // Kafka reads metadata records and the consumer protocol at versions that it does not know.
        let is_api = matches!(self.message.kind.as_str(), "request" | "response");
        let accepted = (is_api && item.name == self.message.name).then_some(self.message.versions);
        let more = accepted.map_or("", |_| ", or this type has no such version");
        // The loop over an array then builds each element in its place.
        let inline = if item.name == self.message.name {
            ""
        } else {
            "    #[inline]\n"
        };
        emitln!(
            self.out,
            "    ///\n    /// # Errors\n    /// {errors}{more}.\n{inline}    {signature} {{"
        );
        if let Some(Versions { first, last }) = accepted {
            emitln!(
                self.out,
                "        if !matches!(version, {first}..={last}) {{\n            return Err({refusal});\n        }}"
            );
        }
        self.form_line();
    }

    fn form_line(&mut self) {
        emitln!(
            self.out,
            "        let form = Form::of(version >= {});",
            if self.message.flexible.is_empty() {
                i16::MAX
            } else {
                self.message.flexible.first
            }
        );
    }

    /// Emits `into_owned`. It is `#[inline]`, so that it is compiled only for the messages that a program copies.
    fn owned_copy(&mut self, item: &Struct, owned: &str, flexible: bool) {
        emitln!(
            self.out,
            "    /// The same value, copied so that it borrows nothing.\n    #[must_use]\n    #[inline]\n    pub fn into_owned(self) -> {}{owned} {{\n        {} {{",
            item.name,
            item.name
        );
        for field in &item.fields {
            let name = ident(field);
            let convert = self.owned_expression(field, &format!("self.{name}"));
            emitln!(self.out, "            {name}: {convert},");
        }
        if flexible {
            self.out
                .push_str("            unknown_tags: self.unknown_tags.into_owned(),\n");
        }
        self.out.push_str("        }\n    }\n");
    }

    fn owned_expression(&self, field: &Field, place: &str) -> String {
        if !self.borrows(&field.kind) {
            return place.to_owned();
        }
        let nullable = !field.nullable.is_empty();
        let inner = |place: &str| match &field.kind {
            Type::String | Type::Bytes => format!("Cow::Owned({place}.into_owned())"),
            Type::Array(item) => match &**item {
                Type::String => format!(
                    "{place}.into_iter().map(|item| Cow::Owned(item.into_owned())).collect()"
                ),
                Type::Struct(name) => {
                    format!("{place}.into_iter().map({name}::into_owned).collect()")
                }
                Type::Bytes | Type::Records | Type::Array(_) | Type::Primitive(_) => {
                    unreachable_kind()
                }
            },
            Type::Records | Type::Struct(_) | Type::Primitive(_) => {
                format!("{place}.into_owned()")
            }
        };
        if nullable {
            format!("{place}.map(|value| {})", inner("value"))
        } else {
            inner(place)
        }
    }
}

/// Code for types that no schema has. If a new schema has one, the generated code does not compile until it is
/// supported here.
fn unreachable_kind() -> String {
    "compile_error!(\"no form for this type\")".to_owned()
}

/// A condition for `version` to be in `have`, if it is known to be in `all`. `None` if it always is.
fn condition(have: Versions, all: Versions) -> Option<String> {
    if have.covers(all) {
        return None;
    }
    if have.is_empty() {
        return Some("false".to_owned());
    }
    Some(match (have.first <= all.first, have.last >= all.last) {
        (true, _) => format!("version <= {}", have.last),
        (false, true) => format!("version >= {}", have.first),
        (false, false) if have.first == have.last => format!("version == {}", have.first),
        (false, false) => format!("({}..={}).contains(&version)", have.first, have.last),
    })
}

fn default_of(field: &Field) -> String {
    let default = field.default.as_deref();
    if default == Some("null") {
        return "None".to_owned();
    }
    let plain = match &field.kind {
        Type::Primitive(primitive) if field.name == "errorCode" && primitive == "int16" => {
            "ErrorCode::NONE".to_owned()
        }
        Type::Primitive(primitive) => match primitive.as_str() {
            "bool" => default.unwrap_or("false").to_owned(),
            "uuid" => "Uuid::ZERO".to_owned(),
            "float64" => "0.0".to_owned(),
            _ => number(default.unwrap_or("0")),
        },
        Type::String => format!("Cow::Borrowed(\"{}\")", default.unwrap_or("")),
        Type::Bytes => "Cow::Borrowed(&[])".to_owned(),
        Type::Records => "Records::View(&[])".to_owned(),
        Type::Struct(name) => format!("{name}::default()"),
        Type::Array(_) => "Vec::new()".to_owned(),
    };
    if field.nullable.is_empty() {
        plain
    } else {
        format!("Some({plain})")
    }
}

fn number(text: &str) -> String {
    let value = match text.strip_prefix("0x") {
        Some(hex) => i64::from_str_radix(hex, 16).unwrap_or(0),
        None => text.parse().unwrap_or(0),
    };
    value.to_string()
}

fn rust_primitive(primitive: &str) -> &'static str {
    match primitive {
        "uuid" => "Uuid",
        other => method(other),
    }
}

fn method(primitive: &str) -> &'static str {
    match primitive {
        "bool" => "bool",
        "int8" => "i8",
        "int16" => "i16",
        "int32" => "i32",
        "int64" => "i64",
        "uint16" => "u16",
        "uint32" => "u32",
        "float64" => "f64",
        _ => "uuid",
    }
}

fn ident(field: &Field) -> String {
    match snake(&field.name).as_str() {
        "type" => "type_".to_owned(),
        "match" => "match_".to_owned(),
        name => name.to_owned(),
    }
}

/// Converts a camel-case name to snake case. Consecutive capitals remain together.
fn snake(name: &str) -> String {
    let chars: Vec<char> = name.chars().collect();
    let mut out = String::new();
    for (index, char) in chars.iter().enumerate() {
        let before = index.checked_sub(1).and_then(|at| chars.get(at));
        let lower_after = chars.get(index + 1).is_some_and(|next| next.is_lowercase());
        let boundary = char.is_uppercase()
            && before.is_some_and(|before| !before.is_uppercase() || lower_after);
        if boundary {
            out.push('_');
        }
        out.extend(char.to_lowercase());
    }
    out
}
