//! The types of a schema and its imports, with their names resolved.
//!
//! As in Confluent's registry, every type of every reference is visible, whether or not its file is imported, and the last
//! declaration of a name or a field number counts. A type that is not found is no error here: a stored schema may have one.

use std::{collections::BTreeMap, sync::OnceLock};

use super::ast::{self, FieldType, File, Label, Literal, Nested, Scalar};
use crate::{
    SchemaError,
    limits::{PROTOBUF_NAME_BYTES, PROTOBUF_NAMES_BYTES, SCHEMA_DEPTH},
};

/// An index into [`Model::nodes`].
pub(super) type Id = usize;

/// The scope outside of all packages.
pub(super) const ROOT: Id = 0;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Role {
    #[default]
    Package,
    Message,
    /// The message that a group declares.
    Group,
    /// A message with only a key, number 1, and a value, number 2.
    MapEntry,
    Enum,
}

/// A package, a message or an enum.
#[derive(Debug, Default)]
pub(super) struct Node {
    pub(super) full_name: String,
    /// The length of the package and its dot in `full_name`.
    package_length: usize,
    pub(super) role: Role,
    /// The index of the declaring file.
    pub(super) file: usize,
    parent: Id,
    pub(super) children: BTreeMap<String, Id>,
    /// The nested `message` declarations, in their order.
    pub(super) messages: Vec<Id>,
    /// The fields, including extensions.
    pub(super) fields: BTreeMap<i32, Field>,
    /// The number of each field that is no extension, or of each constant of an enum.
    numbers: BTreeMap<String, i32>,
    /// The number of each field by its name in JSON.
    json_numbers: OnceLock<BTreeMap<String, i32>>,
    pub(super) required: Vec<i32>,
    pub(super) oneofs: Vec<String>,
    /// The extensions that are declared in this scope.
    extensions: BTreeMap<String, Field>,
    /// The names of each number of an enum.
    pub(super) constants: BTreeMap<i32, Vec<String>>,
    /// The number of an enum's first constant, which is its default.
    pub(super) first_constant: i32,
    /// Whether the type is from proto2, in which an enum allows only its constants.
    pub(super) closed: bool,
}

impl Node {
    /// The name without the package.
    pub(super) fn local_name(&self) -> &str {
        &self.full_name[self.package_length..]
    }

    /// The number of the field or constant that JSON calls `name`. A field may also have its declared name there.
    pub(super) fn number_in_json(&self, name: &str) -> Option<i32> {
        let fields = self
            .fields
            .iter()
            .map(|(number, it)| (it.json_name.clone(), *number));
        let by_json_name = self.json_numbers.get_or_init(|| fields.collect()).get(name);
        by_json_name.or_else(|| self.numbers.get(name)).copied()
    }
}

#[derive(Clone, Debug)]
pub(super) struct Field {
    /// The name of an extension is its full name in brackets, as in JSON.
    pub(super) name: String,
    pub(super) json_name: String,
    pub(super) label: Option<Label>,
    pub(super) kind: Kind,
    pub(super) oneof: Option<usize>,
    pub(super) packed: bool,
    pub(super) is_extension: bool,
    pub(super) default: Option<Box<Literal>>,
}

impl Field {
    pub(super) fn is_repeated(&self) -> bool {
        self.label == Some(Label::Repeated)
    }

    /// Whether the field can be unset. Otherwise that is the same as having the default value.
    pub(super) fn has_presence(&self) -> bool {
        let is_scalar = matches!(self.kind, Kind::Scalar(_) | Kind::Enum(_));
        !self.is_repeated() && (self.label.is_some() || self.oneof.is_some() || !is_scalar)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Scalar(Scalar),
    Enum(Id),
    Message(Id),
    Group(Id),
    Unresolved(String),
}

#[derive(Debug)]
pub(super) struct Model {
    pub(super) nodes: Vec<Node>,
    /// The package and the top-level messages of each file.
    pub(super) files: Vec<(Id, Vec<Id>)>,
    /// Whether all types were found.
    pub(super) complete: bool,
    /// The total length of all full names, of declarations and of the types that they use.
    name_bytes: usize,
}

impl Model {
    /// Links `files`, of which the last is the schema itself.
    pub(super) fn link(files: &[&File]) -> Result<Self, SchemaError> {
        let mut model = Self {
            nodes: vec![Node::default()],
            files: Vec::new(),
            complete: true,
            name_bytes: 0,
        };
        for (index, file) in files.iter().enumerate() {
            let mut package = ROOT;
            for part in file.package.split('.').filter(|part| !part.is_empty()) {
                package = model.add(package, part)?;
            }
            let length = model.nodes[package].full_name.len();
            let source = Source {
                index,
                package_length: length + usize::from(length > 0),
                proto3: file.is_proto3(),
            };
            let messages = model.declare(package, &file.nested, source)?;
            model.files.push((package, messages));
        }
        for (index, file) in files.iter().enumerate() {
            let package = model.files[index].0;
            model.define(package, &file.nested, file.is_proto3())?;
            let methods = file.services.iter().flat_map(|service| &service.methods);
            for argument in methods.flat_map(|method| &method.messages) {
                model.use_type(package, &argument.message)?;
            }
        }
        Ok(model)
    }

    /// The index of the schema's own file.
    pub(super) fn main_file(&self) -> usize {
        self.files.len() - 1
    }

    /// The scope of the declaration `name` in `scope`.
    pub(super) fn child(&self, scope: Id, name: &str) -> Id {
        let child = self.nodes[scope].children.get(name);
        child.copied().unwrap_or(scope)
    }

    /// The scopes in which `name` is looked up, from the innermost, and the name without a leading dot.
    fn scopes<'a>(&self, scope: Id, name: &'a str) -> (impl Iterator<Item = Id>, &'a str) {
        let (first, name) = name.strip_prefix('.').map_or((scope, name), |n| (ROOT, n));
        let outer = |&id: &Id| (id != ROOT).then(|| self.nodes[id].parent);
        (std::iter::successors(Some(first), outer), name)
    }

    fn descend(&self, scope: Id, path: &str) -> Option<Id> {
        let mut parts = path.split('.');
        parts.try_fold(scope, |id, part| self.nodes[id].children.get(part).copied())
    }

    /// The message or enum that `name` means in `scope`.
    pub(super) fn find(&self, scope: Id, name: &str) -> Option<Id> {
        let (scopes, name) = self.scopes(scope, name);
        let mut found = scopes.filter_map(|scope| self.descend(scope, name));
        found.find(|&id| self.nodes[id].role != Role::Package)
    }

    /// The extension that `name` means in `scope`.
    pub(super) fn find_extension(&self, scope: Id, name: &str) -> Option<&Field> {
        let (mut scopes, name) = self.scopes(scope, name);
        let split = name.rsplit_once('.');
        scopes.find_map(|scope| match split {
            Some((path, name)) => self.nodes[self.descend(scope, path)?].extensions.get(name),
            None => self.nodes[scope].extensions.get(name),
        })
    }

    pub(super) fn field_named(&self, message: Id, name: &str) -> Option<&Field> {
        let node = &self.nodes[message];
        node.fields.get(node.numbers.get(name)?)
    }

    pub(super) fn kind(&self, scope: Id, name: &str) -> Kind {
        if let Some(scalar) = Scalar::from_name(name) {
            return Kind::Scalar(scalar);
        }
        match self.find(scope, name) {
            Some(id) if self.nodes[id].role == Role::Enum => Kind::Enum(id),
            Some(id) => Kind::Message(id),
            None => Kind::Unresolved(name.to_owned()),
        }
    }

    /// The key and the value, if `kind` is the entry of a map.
    pub(super) fn map_entry(&self, kind: &Kind) -> Option<(Scalar, &Kind)> {
        let Kind::Message(id) = kind else { return None };
        let entry = Some(&self.nodes[*id]).filter(|node| node.role == Role::MapEntry)?;
        match entry.fields.get(&1)?.kind {
            Kind::Scalar(key) => Some((key, &entry.fields.get(&2)?.kind)),
            _ => None,
        }
    }

    fn count_name(&mut self, length: usize) -> Result<(), SchemaError> {
        self.name_bytes += length;
        if length > PROTOBUF_NAME_BYTES {
            Err(SchemaError::new(format!(
                "A full name exceeds the limit of {PROTOBUF_NAME_BYTES} bytes"
            )))
        } else if self.name_bytes > PROTOBUF_NAMES_BYTES {
            Err(SchemaError::new(format!(
                "The full names together exceed the limit of {PROTOBUF_NAMES_BYTES} bytes"
            )))
        } else {
            Ok(())
        }
    }

    fn qualify(&mut self, scope: Id, name: &str) -> Result<String, SchemaError> {
        let full_name = match scope {
            ROOT => name.to_owned(),
            _ => format!("{}.{name}", self.nodes[scope].full_name),
        };
        self.count_name(full_name.len())?;
        Ok(full_name)
    }

    /// Returns the child `name` of `parent`, which is a package if it is new.
    fn add(&mut self, parent: Id, name: &str) -> Result<Id, SchemaError> {
        if let Some(&id) = self.nodes[parent].children.get(name) {
            return Ok(id);
        }
        if self.scopes(parent, "").0.count() > SCHEMA_DEPTH {
            return Err(SchemaError::new(format!(
                "A full name exceeds the limit of {SCHEMA_DEPTH} parts"
            )));
        }
        let id = self.nodes.len();
        let node = Node {
            full_name: self.qualify(parent, name)?,
            parent,
            ..Node::default()
        };
        self.nodes.push(node);
        self.nodes[parent].children.insert(name.to_owned(), id);
        Ok(id)
    }

    fn add_type(
        &mut self,
        scope: Id,
        name: &str,
        role: Role,
        source: Source,
    ) -> Result<Id, SchemaError> {
        let id = self.add(scope, name)?;
        let node = &mut self.nodes[id];
        (node.role, node.file) = (role, source.index);
        node.package_length = source.package_length;
        node.closed = !source.proto3;
        Ok(id)
    }

    /// Adds the names of all types, and returns the messages.
    fn declare(
        &mut self,
        scope: Id,
        nested: &Nested,
        source: Source,
    ) -> Result<Vec<Id>, SchemaError> {
        for declared in &nested.enums {
            let id = self.add_type(scope, &declared.name, Role::Enum, source)?;
            let mut constants = BTreeMap::<_, Vec<_>>::new();
            for constant in &declared.constants {
                let names = constants.entry(constant.number).or_default();
                self.qualify(id, &constant.name)?;
                names.push(constant.name.clone());
            }
            let node = &mut self.nodes[id];
            node.constants = constants;
            node.numbers = declared
                .constants
                .iter()
                .map(|it| (it.name.clone(), it.number))
                .collect();
            node.first_constant = declared.constants.first().map_or(0, |it| it.number);
        }
        for group in nested.extension_fields().filter_map(ast::Field::group) {
            self.declare_message(scope, group, Role::Group, source)?;
        }
        let mut messages = Vec::new();
        for message in &nested.messages {
            messages.push(self.declare_message(scope, message, Role::Message, source)?);
        }
        Ok(messages)
    }

    fn declare_message(
        &mut self,
        scope: Id,
        message: &ast::Message,
        role: Role,
        source: Source,
    ) -> Result<Id, SchemaError> {
        let id = self.add_type(scope, &message.name, role, source)?;
        for (_, field) in message.all_fields() {
            match &field.kind {
                FieldType::Group(group) => self.declare_message(id, group, Role::Group, source)?,
                FieldType::Map(..) => {
                    self.add_type(id, &entry_name(field), Role::MapEntry, source)?
                }
                FieldType::Named(_) => continue,
            };
        }
        self.nodes[id].messages = self.declare(id, &message.nested, source)?;
        Ok(id)
    }

    /// Adds the fields of all messages and `extend` blocks.
    fn define(&mut self, scope: Id, nested: &Nested, proto3: bool) -> Result<(), SchemaError> {
        for message in &nested.messages {
            self.define_message(scope, message, proto3)?;
        }
        for extend in &nested.extends {
            let extended = self.use_type(scope, &extend.message)?;
            for declared in &extend.fields {
                let mut field = self.field(scope, declared, proto3)?;
                field.name = format!("[{}]", self.qualify(scope, &declared.name)?);
                field.json_name.clone_from(&field.name);
                field.is_extension = true;
                if !field.is_repeated() {
                    field.label = Some(Label::Optional);
                }
                if let Kind::Message(id) = extended
                    && self.nodes[id].role != Role::MapEntry
                {
                    let fields = &mut self.nodes[id].fields;
                    let place = fields.entry(declared.number);
                    place.or_insert_with(|| field.clone());
                }
                let extensions = &mut self.nodes[scope].extensions;
                extensions.insert(declared.name.clone(), field);
            }
        }
        Ok(())
    }

    fn define_message(
        &mut self,
        scope: Id,
        message: &ast::Message,
        proto3: bool,
    ) -> Result<(), SchemaError> {
        let id = self.child(scope, &message.name);
        let mut fields = BTreeMap::new();
        for (oneof, declared) in message.all_fields() {
            let field = self.field(id, declared, proto3)?;
            fields.insert(declared.number, Field { oneof, ..field });
        }
        for oneof in &message.oneofs {
            self.qualify(id, &oneof.name)?;
        }
        let node = &mut self.nodes[id];
        if node.role != Role::Enum && node.role != Role::Group {
            let is_entry = ast::flag(&message.options, "map_entry") == Some(true)
                && message.oneofs.is_empty()
                && is_map_entry(&fields);
            node.role = if is_entry {
                Role::MapEntry
            } else {
                Role::Message
            };
        }
        node.numbers = fields.iter().map(|(n, f)| (f.name.clone(), *n)).collect();
        let required = fields.iter();
        let required = required.filter(|(_, field)| field.label == Some(Label::Required));
        node.required = required.map(|(number, _)| *number).collect();
        node.oneofs = message.oneofs.iter().map(|o| o.name.clone()).collect();
        if node.role != Role::MapEntry {
            // An `extend` block may precede its message.
            for (number, field) in std::mem::take(&mut node.fields) {
                if field.is_extension {
                    fields.entry(number).or_insert(field);
                }
            }
        }
        node.fields = fields;
        self.define(id, &message.nested, proto3)
    }

    fn use_type(&mut self, scope: Id, name: &str) -> Result<Kind, SchemaError> {
        self.count_name(name.len())?;
        let kind = self.kind(scope, name);
        match kind {
            Kind::Message(id) | Kind::Enum(id) => {
                self.count_name(self.nodes[id].full_name.len())?
            }
            Kind::Unresolved(_) => self.complete = false,
            Kind::Scalar(_) | Kind::Group(_) => {}
        }
        Ok(kind)
    }

    fn field(&mut self, scope: Id, field: &ast::Field, proto3: bool) -> Result<Field, SchemaError> {
        self.qualify(scope, &field.name)?;
        let mut label = field.label;
        let kind = match &field.kind {
            FieldType::Named(name) => self.use_type(scope, name)?,
            FieldType::Group(group) => {
                self.define_message(scope, group, proto3)?;
                Kind::Group(self.child(scope, &group.name))
            }
            FieldType::Map(key, value) => {
                label = Some(Label::Repeated);
                let id = self.child(scope, &entry_name(field));
                let key = plain_field("key", Kind::Scalar(*key));
                let value = plain_field("value", self.use_type(scope, value)?);
                self.nodes[id].fields = BTreeMap::from([(1, key), (2, value)]);
                Kind::Message(id)
            }
        };
        let mut linked = plain_field(&field.name, kind);
        if let Some(Literal::Text(name)) = ast::option(&field.options, "json_name") {
            self.count_name(name.len())?;
            linked.json_name.clone_from(name);
        }
        linked.label = label;
        linked.default = ast::option(&field.options, "default")
            .cloned()
            .map(Box::new);
        linked.packed = ast::flag(&field.options, "packed").unwrap_or(proto3);
        Ok(linked)
    }
}

/// The file whose declarations are being added.
#[derive(Clone, Copy)]
struct Source {
    index: usize,
    package_length: usize,
    proto3: bool,
}

/// The name of a map's implicit message, which no declaration can have.
fn entry_name(field: &ast::Field) -> String {
    format!("{} entry", field.name)
}

fn is_map_entry(fields: &BTreeMap<i32, Field>) -> bool {
    let plain = |field: &Field| !field.is_repeated() && !matches!(field.kind, Kind::Group(_));
    let is_key = |field: &Field| matches!(field.kind, Kind::Scalar(key) if key.is_map_key());
    fields.keys().eq(&[1, 2]) && fields.values().all(plain) && fields.get(&1).is_some_and(is_key)
}

fn plain_field(name: &str, kind: Kind) -> Field {
    Field {
        name: name.to_owned(),
        json_name: camel_case(name, false),
        label: None,
        kind,
        oneof: None,
        packed: false,
        is_extension: false,
        default: None,
    }
}

/// Removes the underscores and capitalizes the letters after them.
pub(super) fn camel_case(name: &str, mut capitalize: bool) -> String {
    let mut converted = String::with_capacity(name.len());
    for c in name.chars() {
        if c != '_' {
            converted.push(if capitalize {
                c.to_ascii_uppercase()
            } else {
                c
            });
        }
        capitalize = c == '_';
    }
    converted
}
