//! The normal form of a file: full type names, and one order for everything whose order has no meaning.
//!
//! Messages, enums and services keep their order, since records name a message by its position.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    ast::{
        Enum, Extend, Extensions, Field, FieldType, File, Literal, Message, Nested, Setting, Span,
    },
    lexer::integer,
    model::{self, Id, Kind, Model, Role},
};
use crate::SchemaError;

type Result<T = ()> = std::result::Result<T, SchemaError>;

/// Fails if a type is not found. `file` is the main file of `model`.
pub(super) fn normalize(file: &File, model: &Model) -> Result<File> {
    let mut file = file.clone();
    let scope = model.files[model.main_file()].0;
    let normalizer = Normalizer { model };
    file.syntax = file.syntax.filter(|_| file.is_proto3());
    for imports in [&mut file.imports, &mut file.public_imports] {
        imports.sort();
        imports.dedup();
    }
    normalizer.options(scope, &mut file.options);
    normalizer.nested(scope, &mut file.nested)?;
    for service in &mut file.services {
        normalizer.options(scope, &mut service.options);
        for method in &mut service.methods {
            normalizer.options(scope, &mut method.options);
            for argument in &mut method.messages {
                argument.message = normalizer.type_name(&model.kind(scope, &argument.message))?;
            }
        }
    }
    Ok(file)
}

struct Normalizer<'a> {
    model: &'a Model,
}

impl Normalizer<'_> {
    fn type_name(&self, kind: &Kind) -> Result<String> {
        match kind {
            Kind::Scalar(scalar) => Ok(scalar.name().to_owned()),
            Kind::Enum(id) | Kind::Message(id) | Kind::Group(id) => {
                Ok(format!(".{}", self.model.nodes[*id].full_name))
            }
            Kind::Unresolved(name) => Err(super::unresolved(name)),
        }
    }

    fn nested(&self, scope: Id, nested: &mut Nested) -> Result {
        nested.messages.retain(|message| {
            self.model.nodes[self.model.child(scope, &message.name)].role != Role::MapEntry
        });
        for message in &mut nested.messages {
            self.message(scope, message)?;
        }
        for declared in &mut nested.enums {
            self.enumeration(scope, declared);
        }
        self.extends(scope, &mut nested.extends)
    }

    /// Merges the blocks that extend the same message.
    fn extends(&self, scope: Id, extends: &mut Vec<Extend>) -> Result {
        let mut positions = BTreeMap::new();
        for Extend { message, fields } in std::mem::take(extends) {
            if fields.is_empty() {
                continue;
            }
            let message = self.type_name(&self.model.kind(scope, &message))?;
            let position = *positions.entry(message.clone()).or_insert(extends.len());
            match extends.get_mut(position) {
                Some(earlier) => earlier.fields.extend(fields),
                None => extends.push(Extend { message, fields }),
            }
        }
        let mut extends = extends.iter_mut();
        extends.try_for_each(|extend| self.fields(scope, &mut extend.fields, false))
    }

    fn message(&self, scope: Id, message: &mut Message) -> Result {
        let scope = self.model.child(scope, &message.name);
        split_reserved(&mut message.reserved);
        self.options(scope, &mut message.options);
        self.fields(scope, &mut message.fields, true)?;
        message.oneofs.retain(|oneof| !oneof.fields.is_empty());
        for oneof in &mut message.oneofs {
            self.options(scope, &mut oneof.options);
            self.fields(scope, &mut oneof.fields, false)?;
        }
        let oneofs = &mut message.oneofs;
        oneofs.sort_by_key(|oneof| oneof.fields.first().map(|field| field.number));
        self.extension_ranges(scope, &mut message.extensions);
        self.nested(scope, &mut message.nested)
    }

    /// Gives each range a statement of its own.
    fn extension_ranges(&self, scope: Id, statements: &mut Vec<Extensions>) {
        for Extensions { spans, mut options } in std::mem::take(statements) {
            self.options(scope, &mut options);
            statements.extend(spans.into_iter().map(|span| Extensions {
                spans: vec![shortest(span)],
                options: options.clone(),
            }));
        }
        statements.sort_by(|a, b| a.spans.iter().map(order).cmp(b.spans.iter().map(order)));
    }

    fn fields(&self, scope: Id, fields: &mut [Field], maps_allowed: bool) -> Result {
        fields.sort_by_key(|field| field.number);
        for field in fields {
            self.options(scope, &mut field.options);
            match &mut field.kind {
                FieldType::Group(body) => self.message(scope, body)?,
                FieldType::Map(_, value) => {
                    *value = self.map_value(&self.model.kind(scope, value))?
                }
                FieldType::Named(name) => {
                    let kind = self.model.kind(scope, name);
                    match self.model.map_entry(&kind).filter(|_| maps_allowed) {
                        Some((key, value)) => {
                            field.kind = FieldType::Map(key, self.map_value(value)?);
                            field.label = None;
                        }
                        None => *name = self.map_value(&kind)?,
                    }
                }
            }
        }
        Ok(())
    }

    /// The name of a type in a place where a map cannot be. The normal form has no declarations of map entries.
    fn map_value(&self, kind: &Kind) -> Result<String> {
        let name = self.type_name(kind)?;
        match self.model.map_entry(kind) {
            Some(_) => Err(SchemaError::new(format!(
                "The map entry {name} cannot be used in a map, a oneof or an extension"
            ))),
            None => Ok(name),
        }
    }

    fn enumeration(&self, scope: Id, declared: &mut Enum) {
        split_reserved(&mut declared.reserved);
        self.options(scope, &mut declared.options);
        let constants = &mut declared.constants;
        constants.sort_by(|a, b| (a.number, &a.name).cmp(&(b.number, &b.name)));
        for constant in constants {
            self.options(scope, &mut constant.options);
        }
    }

    /// Sorts options by name. A known extension gets its full name and, unless it is repeated, a single value.
    fn options(&self, scope: Id, options: &mut Vec<Setting>) {
        let mut groups = BTreeMap::<_, (_, Vec<Setting>)>::new();
        for mut option in std::mem::take(options) {
            let extension = self.model.find_extension(scope, &option.name);
            let extension = extension.filter(|_| option.custom);
            if let Some(extension) = extension {
                option.name = extension.name.trim_matches(['[', ']']).to_owned();
                for part in std::mem::take(&mut option.path).into_iter().rev() {
                    let key = part.replace('(', "[").replace(')', "]");
                    option.value = Literal::Map(vec![(key, option.value)]);
                }
            }
            let group = groups.entry((option.name.clone(), option.custom));
            group.or_insert((extension, Vec::new())).1.push(option);
        }
        for (extension, mut group) in groups.into_values() {
            if extension.is_some_and(|field| !field.is_repeated()) && group.len() > 1 {
                let values = group.iter().map(|option| option.value.clone()).collect();
                group.truncate(1);
                group[0].value = self.merge(extension, values);
            }
            options.extend(group);
        }
        for option in options {
            match &mut option.value {
                // Only the lists inside of a value lose their brackets.
                Literal::List(elements) => elements.iter_mut().for_each(|e| self.literal(scope, e)),
                value => self.literal(scope, value),
            }
        }
    }

    /// The single value of several assignments to `field`. An unknown field counts as repeated.
    fn merge(&self, field: Option<&model::Field>, mut values: Vec<Literal>) -> Literal {
        if values.len() == 1 {
            return values.swap_remove(0);
        }
        let Some(field) = field.filter(|field| !field.is_repeated()) else {
            let mut seen = BTreeSet::new();
            let elements = values.into_iter().flat_map(Literal::into_elements);
            return Literal::List(elements.filter(|e| seen.insert(e.clone())).collect());
        };
        let mut members = BTreeMap::<_, Vec<_>>::new();
        let mut last = None;
        for value in values {
            if let Literal::Map(assigned) = value {
                for (key, value) in assigned {
                    members.entry(key).or_default().push(value);
                }
                last = None;
            } else {
                members.clear();
                last = Some(value);
            }
        }
        last.unwrap_or_else(|| {
            let members = members.into_iter().map(|(key, values)| {
                let member = match field.kind {
                    Kind::Message(id) => self.model.field_named(id, &key),
                    _ => None,
                };
                (key, self.merge(member, values))
            });
            Literal::Map(members.collect())
        })
    }

    fn literal(&self, scope: Id, literal: &mut Literal) {
        match literal {
            Literal::Text(_) | Literal::Bytes(_) => {}
            Literal::Word(word) => {
                if let Some(number) = number(word) {
                    *word = number;
                }
            }
            Literal::List(elements) => {
                elements.iter_mut().for_each(|e| self.literal(scope, e));
                if elements.len() == 1 {
                    *literal = elements.swap_remove(0);
                }
            }
            Literal::Map(members) => {
                let mut sorted = BTreeMap::new();
                for (key, mut value) in std::mem::take(members) {
                    self.literal(scope, &mut value);
                    if value.elements().is_empty() {
                        continue;
                    }
                    let name = key.strip_prefix('[').and_then(|key| key.strip_suffix(']'));
                    let extension = name.and_then(|name| self.model.find_extension(scope, name));
                    let key = extension.map_or(key, |extension| extension.name.clone());
                    sorted.entry(key).or_insert(value);
                }
                members.extend(sorted);
            }
        }
    }
}

/// A number in decimal notation without an exponent. Confluent keeps three decimal places.
fn number(word: &str) -> Option<String> {
    if let Some(integer) = integer(word) {
        return Some(integer.to_string());
    }
    let double = word.parse().ok().filter(|value: &f64| value.is_finite())?;
    // Java reads a number as a float if its digits survive that, and then prints the float's value as a double.
    let float = word.parse::<f32>().ok()?;
    let is_float = word.contains(['.', 'e', 'E']) && float.to_string() == double.to_string();
    let value = if is_float { float.into() } else { double };
    let mut text = value.to_string();
    if text.split_once('.').is_some_and(|(_, rest)| rest.len() > 3) {
        let rounded = format!("{value:.3}");
        text = rounded
            .trim_end_matches('0')
            .trim_end_matches('.')
            .to_owned();
    }
    Some(text)
}

fn shortest(span: Span) -> Span {
    match span {
        Span::Range(first, last) if first == last => Span::Number(first),
        other => other,
    }
}

fn order(span: &Span) -> (i32, i32, &str) {
    match span {
        Span::Number(number) => (*number, *number, ""),
        Span::Range(first, last) => (*first, *last, ""),
        Span::Name(name) => (i32::MAX, i32::MAX, name),
    }
}

/// Gives each number, range and name a statement of its own, with the names last.
fn split_reserved(statements: &mut Vec<Vec<Span>>) {
    let mut spans: Vec<_> = statements.drain(..).flatten().map(shortest).collect();
    spans.sort_by(|a, b| order(a).cmp(&order(b)));
    statements.extend(spans.into_iter().map(|span| vec![span]));
}
