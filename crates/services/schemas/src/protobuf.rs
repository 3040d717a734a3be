//! Protocol Buffers, proto2 and proto3.
//!
//! A schema arrives as `.proto` text or as the base64 of a descriptor, and both become the declarations of [`ast`]. Parsing
//! ends there. The [`Model`] with resolved names is built when it is first needed. Records are converted to and from JSON by following it.

mod ast;
mod binary;
mod builtin;
mod check;
mod compatibility;
mod descriptor;
mod from_json;
mod lexer;
mod model;
mod normalize;
mod parser;
mod printer;
mod schemaless;
mod to_json;
mod validate;
mod well_known;

use std::{
    any::Any,
    collections::BTreeSet,
    sync::{Arc, OnceLock},
};

use base64::{Engine as _, engine::general_purpose};
pub use schemaless::decode_protobuf_fields;

use self::{
    ast::File,
    check::Purpose,
    model::{Id, Model},
    printer::{Extensions, print},
};
use crate::{DataError, Import, Notation, Policy, SchemaError, schema::Parsed};

#[derive(Debug)]
struct Protobuf {
    file: File,
    text: String,
    imports: Vec<(String, File)>,
    linked: OnceLock<Result<Linked, SchemaError>>,
}

#[derive(Debug)]
struct Linked {
    /// The built-in files that precede the imports in the model.
    builtins: Vec<(&'static str, &'static File)>,
    model: Model,
}

pub(crate) fn parse(text: &str, imports: &[Import<'_>]) -> Result<Arc<dyn Parsed>, SchemaError> {
    let file = parse_file(text)?;
    let imports = imports
        .iter()
        .map(|Import { name, text }| match parse_file(text) {
            Ok(file) => Ok(((*name).to_owned(), file)),
            Err(error) => Err(SchemaError::new(format!("In the import {name:?}: {error}"))),
        });
    Ok(Arc::new(Protobuf {
        text: print(&file, Extensions::Print)?,
        file,
        imports: imports.collect::<Result<_, _>>()?,
        linked: OnceLock::new(),
    }))
}

fn parse_file(text: &str) -> Result<File, SchemaError> {
    // Every statement has a character that base64 lacks.
    let unpadded = text.trim_ascii().trim_end_matches('=');
    let file = match general_purpose::STANDARD_NO_PAD.decode(unpadded) {
        Ok(bytes) if !bytes.is_empty() && !unpadded.starts_with("//") => descriptor::read(&bytes)?,
        _ => return parser::parse(text),
    };
    // A registry stores the text, so the schema is whatever that text means.
    parser::parse(&print(&file, Extensions::Print)?)
}

fn unresolved(name: &str) -> SchemaError {
    SchemaError::new(format!(
        "The type {name} is declared neither in the schema nor in its references"
    ))
}

impl Protobuf {
    /// All files with their paths, in the order of the model.
    fn files<'a>(&'a self, builtins: &[(&'a str, &'a File)]) -> Vec<(&'a str, &'a File)> {
        let imports = self.imports.iter().map(|(path, file)| (&**path, file));
        let files = builtins.iter().copied().chain(imports);
        files.chain([("", &self.file)]).collect()
    }

    /// Links the schema with the built-in files that it imports. If that leaves a type unknown, all of them are tried.
    fn link(&self) -> Result<Linked, SchemaError> {
        let own = self.files(&[]);
        let mut seen: BTreeSet<_> = own.iter().map(|file| file.0).collect();
        let mut pending: Vec<_> = own.iter().map(|file| file.1).collect();
        let mut builtins = Vec::new();
        while let Some(file) = pending.pop() {
            for path in file.imports.iter().chain(&file.public_imports) {
                if seen.insert(path)
                    && let Some((path, file)) = builtin::files()?.get_key_value(path)
                {
                    builtins.push((path.as_str(), file));
                    pending.push(file);
                }
            }
        }
        let link = |builtins: &[(&'static str, &'static File)]| {
            let files: Vec<_> = self.files(builtins).iter().map(|file| file.1).collect();
            Model::link(&files)
        };
        let mut model = link(&builtins)?;
        if !model.complete {
            let all = builtin::files()?.iter().map(|(path, file)| (&**path, file));
            builtins.extend(all.filter(|file| !seen.contains(file.0)));
            model = link(&builtins)?;
        }
        Ok(Linked { builtins, model })
    }

    fn linked(&self) -> Result<&Linked, SchemaError> {
        let linked = self.linked.get_or_init(|| self.link());
        linked.as_ref().map_err(Clone::clone)
    }

    /// The position among the imports of the file that this one stands for, if it has nothing but one public import.
    fn forwarded(&self) -> Option<usize> {
        let file = &self.file;
        let [path] = file.public_imports.as_slice() else {
            return None;
        };
        let is_empty = file.nested == ast::Nested::default()
            && file.imports.is_empty()
            && file.services.is_empty();
        let position = self.imports.iter().rposition(|import| import.0 == *path);
        position.filter(|_| is_empty)
    }

    /// The file whose messages the paths count.
    fn indexed_file(&self) -> &File {
        let forwarded = self.forwarded();
        forwarded.map_or(&self.file, |position| &self.imports[position].1)
    }

    fn find_message(&self, path: &[i32]) -> Result<(&Model, Id), DataError> {
        let linked = self.linked();
        let Linked { builtins, model } = linked.map_err(|e| DataError::new(e.to_string()))?;
        let file = builtins.len() + self.forwarded().unwrap_or(self.imports.len());
        let (mut id, mut messages) = (model.files[file].0, &model.files[file].1);
        let path = if path.is_empty() { &[0] } else { path };
        for &index in path {
            let found = usize::try_from(index).ok().and_then(|i| messages.get(i));
            id = *found.ok_or_else(|| {
                DataError::new(format!(
                    "The schema has no message with the indexes {path:?}"
                ))
            })?;
            messages = &model.nodes[id].messages;
        }
        Ok((model, id))
    }
}

impl Parsed for Protobuf {
    fn validate(&self) -> Result<(), SchemaError> {
        validate::validate(&self.file)?;
        normalize::normalize(&self.file, &self.linked()?.model).map(drop)
    }

    fn resolve(&self) -> Result<(), SchemaError> {
        self.linked().map(drop)
    }

    fn text(&self) -> &str {
        &self.text
    }

    fn normalized(&self) -> Result<String, SchemaError> {
        let file = normalize::normalize(&self.file, &self.linked()?.model)?;
        let text = print(&file, Extensions::Print)?;
        // Merged options can be nested more deeply than their parts.
        parser::parse(&text)?;
        Ok(text)
    }

    fn formatted(&self, format: &str) -> Result<Option<String>, SchemaError> {
        if format.eq_ignore_ascii_case("serialized") {
            let Linked { builtins, model } = self.linked()?;
            let bytes = descriptor::write(&self.files(builtins), model)?;
            Ok(Some(general_purpose::STANDARD.encode(bytes)))
        } else if format.eq_ignore_ascii_case("ignore_extensions") {
            print(&self.file, Extensions::Omit).map(Some)
        } else {
            Ok(None)
        }
    }

    fn name(&self, message: &[i32]) -> Option<String> {
        let file = self.indexed_file();
        let mut parts = Vec::from_iter(Some(&*file.package).filter(|name| !name.is_empty()));
        let mut nested = &file.nested;
        if message.is_empty() {
            let first = nested.messages.first().map(|message| &message.name);
            parts.push(first.or_else(|| nested.enums.first().map(|first| &first.name))?);
        }
        for &index in message {
            let message = nested.messages.get(usize::try_from(index).ok()?)?;
            parts.push(&message.name);
            nested = &message.nested;
        }
        Some(parts.join("."))
    }

    fn message(&self, name: &str) -> Option<Vec<i32>> {
        let file = self.indexed_file();
        let mut name = name.strip_prefix('.').unwrap_or(name);
        if !file.package.is_empty() {
            name = name.strip_prefix(&file.package)?.strip_prefix('.')?;
        }
        let mut messages = &file.nested.messages;
        let path = name.split('.').map(|part| {
            let (index, message) = (0..).zip(messages).find(|(_, m)| m.name == part)?;
            messages = &message.nested.messages;
            Some(index)
        });
        path.collect()
    }

    fn incompatibilities(&self, old: &dyn Parsed, _: Policy) -> Result<Vec<String>, SchemaError> {
        let old = (old as &dyn Any).downcast_ref::<Self>();
        let old = old.ok_or_else(|| SchemaError::new("The old schema is not Protobuf"))?;
        compatibility::compare(&old.linked()?.model, &self.linked()?.model)
    }

    fn check(&self, message: &[i32], data: &[u8]) -> Result<(), DataError> {
        let (model, id) = self.find_message(message)?;
        check::check(model, id, data, Purpose::Validation).map(drop)
    }

    fn decode(
        &self,
        message: &[i32],
        data: &[u8],
        notation: &Notation,
    ) -> Result<String, DataError> {
        let (model, id) = self.find_message(message)?;
        to_json::convert(model, id, data, notation)
    }

    fn encode(
        &self,
        message: &[i32],
        json: &str,
        notation: &Notation,
    ) -> Result<Vec<u8>, DataError> {
        let (model, id) = self.find_message(message)?;
        from_json::convert(model, id, json, notation)
    }
}
