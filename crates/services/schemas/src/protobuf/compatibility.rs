//! The changes between two schemas that Confluent's registry refuses.
//!
//! Messages are paired by name and fields by number. Pairs wait in a list instead of on the stack, since a chain of imported
//! types can be of any length.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    ast::{Label, Scalar},
    model::{Field, Id, Kind, Model, Node, Role},
};
use crate::{
    SchemaError,
    limits::{COMPARISON_STEPS, PROTOBUF_FINDINGS},
};

#[derive(Clone, Copy)]
enum Change {
    Package,
    MessageRemoved,
    RequiredFieldAdded,
    RequiredFieldRemoved,
    Kind,
    ScalarKind,
    NumericLabel,
    NamedType,
    OneofFieldRemoved,
    FieldsMovedToOneof,
    FieldMovedToExistingOneof,
}

impl Change {
    /// Confluent's name of the change, and the description before and after the path.
    fn words(self) -> [&'static str; 3] {
        match self {
            Self::Package => [
                "PACKAGE_CHANGED",
                "The package at path",
                "in the new schema differs from that in the old schema",
            ],
            Self::MessageRemoved => [
                "MESSAGE_REMOVED",
                "The new schema is missing a MESSAGE type at path",
                "in the old schema",
            ],
            Self::RequiredFieldAdded => [
                "REQUIRED_FIELD_ADDED",
                "The new schema requires a field at path",
                "that the old schema does not have",
            ],
            Self::RequiredFieldRemoved => [
                "REQUIRED_FIELD_REMOVED",
                "The new schema is missing a required field at path",
                "in the old schema",
            ],
            Self::Kind => [
                "FIELD_KIND_CHANGED",
                "The type of a field at path",
                "in the new schema does not match the old schema",
            ],
            Self::ScalarKind => [
                "FIELD_SCALAR_KIND_CHANGED",
                "The kind of a SCALAR field at path",
                "in the new schema does not match its kind in the old schema",
            ],
            Self::NumericLabel => [
                "FIELD_NUMERIC_LABEL_CHANGED",
                "The label for a NUMERIC field at path",
                "in the new schema does not match its label in the old schema",
            ],
            Self::NamedType => [
                "FIELD_NAMED_TYPE_CHANGED",
                "The message type of a field at path",
                "in the new schema does not match that in the old schema",
            ],
            Self::OneofFieldRemoved => [
                "ONEOF_FIELD_REMOVED",
                "The new schema is missing a oneof field at path",
                "in the old schema",
            ],
            Self::FieldsMovedToOneof => [
                "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
                "Multiple fields in the oneof at path",
                "in the new schema are outside a oneof in the old schema",
            ],
            Self::FieldMovedToExistingOneof => [
                "FIELD_MOVED_TO_EXISTING_ONEOF",
                "The oneof at path",
                "in the new schema joins fields that can be set together in the old schema",
            ],
        }
    }
}

/// A place in a message: a oneof or a nested message, a field, or a field in a oneof.
#[derive(Clone, Copy)]
struct Place<'a> {
    message: &'a str,
    name: Option<&'a str>,
    number: Option<i32>,
}

impl<'a> Place<'a> {
    fn named(message: &'a str, name: Option<&'a str>) -> Self {
        Self {
            message,
            name,
            number: None,
        }
    }

    fn field(message: &'a Node, number: i32, field: &Field) -> Self {
        let oneof = field.oneof.map(|index| message.oneofs[index].as_str());
        Self {
            number: Some(number),
            ..Self::named(message.local_name(), oneof)
        }
    }
}

/// An old message and its new counterpart.
struct Pair<'a> {
    ids: (Id, Id),
    incompatible: bool,
    /// The pairs that contain this one, with the place of the field if it is the type of one.
    users: Vec<(usize, Option<Place<'a>>)>,
}

struct Comparison<'a> {
    old: &'a Model,
    new: &'a Model,
    pairs: Vec<Pair<'a>>,
    positions: BTreeMap<(Id, Id), usize>,
    /// The position of the pair that is being compared.
    current: usize,
    findings: Vec<String>,
}

pub(super) fn compare(old: &Model, new: &Model) -> Result<Vec<String>, SchemaError> {
    let mut comparison = Comparison {
        old,
        new,
        pairs: Vec::new(),
        positions: BTreeMap::new(),
        current: 0,
        findings: Vec::new(),
    };
    comparison.files();
    let mut steps = 0;
    while let Some(pair) = comparison.pairs.get(comparison.current) {
        let (before, after) = (&old.nodes[pair.ids.0], &new.nodes[pair.ids.1]);
        let size = |node: &Node| node.fields.len() + node.oneofs.len() + node.messages.len();
        steps += 1 + size(before).max(size(after));
        if steps > COMPARISON_STEPS {
            return Err(SchemaError::new(format!(
                "The comparison exceeds the limit of {COMPARISON_STEPS} steps"
            )));
        }
        comparison.oneofs(before, after);
        comparison.fields(before, after);
        comparison.nested_messages(before, after);
        comparison.current += 1;
    }
    comparison.blame_users();
    Ok(comparison.findings)
}

fn own_field(message: &Node, number: i32) -> Option<&Field> {
    let field = message.fields.get(&number);
    field.filter(|field| !field.is_extension)
}

fn own_fields(message: &Node) -> impl Iterator<Item = (i32, &Field)> {
    let fields = message
        .fields
        .iter()
        .map(|(number, field)| (*number, field));
    fields.filter(|(_, field)| !field.is_extension)
}

/// The representative of the scalars that can be read as each other.
fn family(kind: &Kind) -> Option<Scalar> {
    Some(match kind {
        Kind::Enum(_)
        | Kind::Scalar(Scalar::Int64 | Scalar::Uint32 | Scalar::Uint64 | Scalar::Bool) => {
            Scalar::Int32
        }
        Kind::Scalar(Scalar::Sint64) => Scalar::Sint32,
        Kind::Scalar(Scalar::Bytes) => Scalar::String,
        Kind::Scalar(Scalar::Sfixed32) => Scalar::Fixed32,
        Kind::Scalar(Scalar::Sfixed64) => Scalar::Fixed64,
        Kind::Scalar(scalar) => *scalar,
        Kind::Message(_) | Kind::Group(_) | Kind::Unresolved(_) => return None,
    })
}

impl<'a> Comparison<'a> {
    fn record(&mut self, change: Change, place: Place<'_>) {
        if self.findings.len() < PROTOBUF_FINDINGS {
            let [name, before, after] = change.words();
            let mut path = vec![place.message.replace('.', "/")];
            path.extend(place.name.map(str::to_owned));
            path.extend(place.number.map(|number| number.to_string()));
            let path = path.join("/");
            self.findings.push(format!(
                "{{errorType:\"{name}\", description:\"{before} '#/{path}' {after}\"}}"
            ));
        }
    }

    /// Records a change in the current pair.
    fn report(&mut self, change: Change, place: Place<'_>) {
        self.pairs[self.current].incompatible = true;
        self.record(change, place);
    }

    fn pair(&mut self, ids: (Id, Id)) -> &mut Pair<'a> {
        let position = *self.positions.entry(ids).or_insert(self.pairs.len());
        if position == self.pairs.len() {
            self.pairs.push(Pair {
                ids,
                incompatible: false,
                users: Vec::new(),
            });
        }
        &mut self.pairs[position]
    }

    fn files(&mut self) {
        let (old, new) = (self.old, self.new);
        let (old_package, before) = &old.files[old.main_file()];
        let (new_package, after) = &new.files[new.main_file()];
        if old.nodes[*old_package].full_name != new.nodes[*new_package].full_name {
            self.record(Change::Package, Place::named("", None));
        }
        for (id, counterpart) in counterparts(old, before, new, after) {
            match counterpart {
                Some(counterpart) => _ = self.pair((id, counterpart)),
                None => {
                    let place = Place::named(old.nodes[id].local_name(), None);
                    self.record(Change::MessageRemoved, place);
                }
            }
        }
    }

    fn nested_messages(&mut self, before: &Node, after: &Node) {
        let (old, current) = (self.old, self.current);
        for (id, counterpart) in counterparts(old, &before.messages, self.new, &after.messages) {
            match counterpart {
                Some(counterpart) => self.pair((id, counterpart)).users.push((current, None)),
                None => {
                    let place = Place::named(old.nodes[id].local_name(), None);
                    self.report(Change::MessageRemoved, place);
                }
            }
        }
    }

    /// Finds the oneofs whose members could be set together before.
    fn oneofs(&mut self, before: &Node, after: &Node) {
        // For each new oneof: the number of members that were in no oneof, and the oneofs of the others.
        let mut origins = vec![(0, BTreeSet::new()); after.oneofs.len()];
        for (number, field) in own_fields(after) {
            if let (Some(oneof), Some(earlier)) = (field.oneof, own_field(before, number)) {
                match earlier.oneof {
                    Some(origin) => _ = origins[oneof].1.insert(origin),
                    None => origins[oneof].0 += 1,
                }
            }
        }
        for (name, (plain, oneofs)) in after.oneofs.iter().zip(origins) {
            let place = Place::named(after.local_name(), Some(name));
            if plain > 1 {
                self.report(Change::FieldsMovedToOneof, place);
            } else if plain + oneofs.len() > 1 {
                self.report(Change::FieldMovedToExistingOneof, place);
            }
        }
    }

    fn fields(&mut self, before: &'a Node, after: &'a Node) {
        // The old oneofs of which the name or a member remains.
        let names: BTreeSet<_> = after.oneofs.iter().collect();
        let mut remains: Vec<_> = before.oneofs.iter().map(|o| names.contains(o)).collect();
        for (number, field) in own_fields(before) {
            if let Some(oneof) = field.oneof {
                remains[oneof] |= own_field(after, number).is_some();
            }
        }
        let numbers = own_fields(before).chain(own_fields(after));
        for number in numbers.map(|(number, _)| number).collect::<BTreeSet<_>>() {
            match (own_field(before, number), own_field(after, number)) {
                (Some(old), Some(new)) => self.field(old, new, Place::field(after, number, new)),
                (Some(old), None) if old.oneof.is_some_and(|oneof| remains[oneof]) => {
                    self.report(Change::OneofFieldRemoved, Place::field(before, number, old));
                }
                (Some(old), None) if old.label == Some(Label::Required) => {
                    let place = Place::field(before, number, old);
                    self.report(Change::RequiredFieldRemoved, place);
                }
                (None, Some(new)) if new.label == Some(Label::Required) => {
                    self.report(Change::RequiredFieldAdded, Place::field(after, number, new));
                }
                _ => {}
            }
        }
    }

    fn field(&mut self, old: &Field, new: &Field, place: Place<'a>) {
        match (self.old.map_entry(&old.kind), self.new.map_entry(&new.kind)) {
            (Some((old_key, old_value)), Some((new_key, new_value))) => {
                self.kinds(&Kind::Scalar(old_key), &Kind::Scalar(new_key), false, place);
                self.kinds(old_value, new_value, false, place);
            }
            (None, None) => {
                let relabelled = old
                    .label
                    .zip(new.label)
                    .is_some_and(|(old, new)| old != new);
                self.kinds(&old.kind, &new.kind, relabelled, place);
            }
            _ => self.report(Change::Kind, place),
        }
    }

    fn kinds(&mut self, old: &Kind, new: &Kind, relabelled: bool, place: Place<'a>) {
        let is_group = |kind: &Kind| matches!(kind, Kind::Group(_));
        match (family(old), family(new)) {
            (Some(old), Some(new)) if old != new => self.report(Change::ScalarKind, place),
            (Some(family), Some(_)) => {
                if relabelled && family != Scalar::String {
                    self.report(Change::NumericLabel, place);
                }
            }
            (None, None) if is_group(old) == is_group(new) => self.named_types(old, new, place),
            _ => self.report(Change::Kind, place),
        }
    }

    fn named_types(&mut self, old: &Kind, new: &Kind, place: Place<'a>) {
        let (Kind::Message(old) | Kind::Group(old), Kind::Message(new) | Kind::Group(new)) =
            (old, new)
        else {
            if !may_be_same(self.old, old, self.new, new) {
                self.report(Change::NamedType, place);
            }
            return;
        };
        let (before, after) = (&self.old.nodes[*old], &self.new.nodes[*new]);
        let local = before.file == self.old.main_file() && after.file == self.new.main_file();
        if before.local_name() != after.local_name() {
            self.report(Change::NamedType, place);
        } else if !local || before.role == Role::Group {
            // The schema's own messages are compared where they are declared.
            let user = (self.current, Some(place));
            self.pair((*old, *new)).users.push(user);
        }
    }

    /// Reports each field whose type is incompatible, directly or through further types.
    fn blame_users(&mut self) {
        let mut pending: Vec<_> = (0..self.pairs.len()).collect();
        pending.retain(|&position| self.pairs[position].incompatible);
        while let Some(position) = pending.pop() {
            for (user, place) in std::mem::take(&mut self.pairs[position].users) {
                if let Some(place) = place {
                    self.record(Change::NamedType, place);
                }
                pending.push(user);
            }
        }
    }
}

/// Each old message with the new one of the same name. Map entries are compared through their fields instead.
fn counterparts(old: &Model, before: &[Id], new: &Model, after: &[Id]) -> Vec<(Id, Option<Id>)> {
    let after = after.iter().map(|&id| (new.nodes[id].local_name(), id));
    let after: BTreeMap<_, _> = after.collect();
    let before = before.iter().map(|&id| (id, &old.nodes[id]));
    before
        .filter(|(_, node)| node.role != Role::MapEntry)
        .map(|(id, node)| (id, after.get(node.local_name()).copied()))
        .collect()
}

/// Compares two types by name, because at least one of them is not found.
fn may_be_same(old: &Model, before: &Kind, new: &Model, after: &Kind) -> bool {
    let name = |model: &Model, kind: &Kind| match kind {
        Kind::Unresolved(name) => format!(".{}", name.trim_start_matches('.')),
        Kind::Message(id) => format!(".{}", model.nodes[*id].full_name),
        _ => String::new(),
    };
    let (before, after) = (name(old, before), name(new, after));
    before.ends_with(&after) || after.ends_with(&before)
}
