//! The options that survive the binary form: the standard ones and Confluent's.
//!
//! Each table has the order in which Confluent's registry prints the options of a descriptor.

use super::{Encoder, Fields, Result};
use crate::protobuf::ast::{Literal, Setting};

#[derive(Clone, Copy)]
pub(super) enum Shape {
    Flag,
    Text,
    /// The names of an enum's numbers, from 0.
    Choice(&'static [&'static str]),
    Message(Table),
    Repeated(&'static Self),
}

use Shape::{Choice, Flag, Message, Repeated, Text};

/// The number, name and shape of each field of a message. A name with a dot is that of an extension.
pub(super) type Table = &'static [(u32, &'static str, Shape)];

const PARAMETER: Table = &[(1, "key", Text), (2, "value", Text)];
const RULE: Table = &[
    (1, "name", Text),
    (2, "doc", Text),
    (3, "expr", Text),
    (4, "sql", Text),
];
const META: Shape = Message(&[
    (1, "doc", Text),
    (2, "params", Repeated(&Message(PARAMETER))),
    (3, "tags", Repeated(&Text)),
    (4, "rules", Repeated(&Message(RULE))),
]);
const META_NUMBER: u32 = 1088;

pub(super) const FILE: Table = &[
    (1, "java_package", Text),
    (8, "java_outer_classname", Text),
    (10, "java_multiple_files", Flag),
    (20, "java_generate_equals_and_hash", Flag),
    (27, "java_string_check_utf8", Flag),
    (
        9,
        "optimize_for",
        Choice(&["", "SPEED", "CODE_SIZE", "LITE_RUNTIME"]),
    ),
    (11, "go_package", Text),
    (16, "cc_generic_services", Flag),
    (17, "java_generic_services", Flag),
    (18, "py_generic_services", Flag),
    (23, "deprecated", Flag),
    (31, "cc_enable_arenas", Flag),
    (36, "objc_class_prefix", Text),
    (37, "csharp_namespace", Text),
    (39, "swift_prefix", Text),
    (40, "php_class_prefix", Text),
    (41, "php_namespace", Text),
    (44, "php_metadata_namespace", Text),
    (45, "ruby_package", Text),
    (META_NUMBER, "confluent.file_meta", META),
];
pub(super) const MESSAGE: Table = &[
    (2, "no_standard_descriptor_accessor", Flag),
    (3, "deprecated", Flag),
    (7, "map_entry", Flag),
    (META_NUMBER, "confluent.message_meta", META),
];
const RETENTION: Shape = Choice(&["RETENTION_UNKNOWN", "RETENTION_RUNTIME", "RETENTION_SOURCE"]);
const TARGET: Shape = Choice(&[
    "TARGET_TYPE_UNKNOWN",
    "TARGET_TYPE_FILE",
    "TARGET_TYPE_EXTENSION_RANGE",
    "TARGET_TYPE_MESSAGE",
    "TARGET_TYPE_FIELD",
    "TARGET_TYPE_ONEOF",
    "TARGET_TYPE_ENUM",
    "TARGET_TYPE_ENUM_ENTRY",
    "TARGET_TYPE_SERVICE",
    "TARGET_TYPE_METHOD",
]);
pub(super) const FIELD: Table = &[
    (1, "ctype", Choice(&["STRING", "CORD", "STRING_PIECE"])),
    (2, "packed", Flag),
    (
        6,
        "jstype",
        Choice(&["JS_NORMAL", "JS_STRING", "JS_NUMBER"]),
    ),
    (3, "deprecated", Flag),
    (16, "debug_redact", Flag),
    (17, "retention", RETENTION),
    (19, "targets", Repeated(&TARGET)),
    (META_NUMBER, "confluent.field_meta", META),
];
pub(super) const ENUM: Table = &[
    (2, "allow_alias", Flag),
    (3, "deprecated", Flag),
    (META_NUMBER, "confluent.enum_meta", META),
];
pub(super) const CONSTANT: Table = &[
    (1, "deprecated", Flag),
    (3, "debug_redact", Flag),
    (META_NUMBER, "confluent.enum_value_meta", META),
];
pub(super) const SERVICE: Table = &[(33, "deprecated", Flag)];
const IDEMPOTENCY: Shape = Choice(&["IDEMPOTENCY_UNKNOWN", "NO_SIDE_EFFECTS", "IDEMPOTENT"]);
pub(super) const METHOD: Table = &[
    (33, "deprecated", Flag),
    (34, "idempotency_level", IDEMPOTENCY),
];

/// The options in the field `number` of `parent`.
pub(super) fn read(parent: &Fields<'_>, number: u32, table: Table) -> Result<Vec<Setting>> {
    let fields = parent.message(number)?;
    let mut options = Vec::new();
    for &(number, name, shape) in table {
        let mut values = values(&fields, number, shape)?;
        values.retain(|value| *value != Literal::Map(Vec::new()));
        options.extend(values.into_iter().map(|value| Setting {
            custom: name.contains('.'),
            ..Setting::standard(name, value)
        }));
    }
    Ok(options)
}

fn values(fields: &Fields<'_>, number: u32, shape: Shape) -> Result<Vec<Literal>> {
    let (element, repeated) = match shape {
        Repeated(element) => (*element, true),
        _ => (shape, false),
    };
    let mut values: Vec<_> = match element {
        Flag => {
            let flags = fields.integers(number)?.into_iter();
            flags.map(|n| Literal::Word((n != 0).to_string())).collect()
        }
        Choice(names) => {
            let numbers = fields.integers(number)?.into_iter();
            let names = numbers.filter_map(|n| names.get(usize::try_from(n).ok()?));
            let names = names.filter(|name| !name.is_empty());
            names
                .map(|name| Literal::Word((*name).to_owned()))
                .collect()
        }
        Text => {
            let texts = fields.texts(number);
            let texts = texts.map(|text| Ok(Literal::Text(text?.to_owned())));
            texts.collect::<Result<_>>()?
        }
        Message(table) if repeated => {
            let messages = fields.messages(number);
            let messages = messages.map(|message| members(&message?, table));
            messages.collect::<Result<_>>()?
        }
        Message(table) => vec![members(&fields.message(number)?, table)?],
        Repeated(_) => Vec::new(),
    };
    if !repeated {
        values.drain(..values.len().saturating_sub(1));
    }
    Ok(values)
}

fn members(fields: &Fields<'_>, table: Table) -> Result<Literal> {
    let mut members = Vec::new();
    for &(number, name, shape) in table {
        let mut values = values(fields, number, shape)?;
        let value = match shape {
            Repeated(_) => (!values.is_empty()).then_some(Literal::List(values)),
            _ => values.pop(),
        };
        members.extend(value.map(|value| (name.to_owned(), value)));
    }
    // Confluent prints the two parameters of a decimal with the value first.
    if let Some((name, Literal::Text(key))) = members.first()
        && name == "key"
        && (key == "precision" || key == "scale")
    {
        members.reverse();
    }
    Ok(Literal::Map(members))
}

/// Writes the options that `table` has as the field `number`, if there are any.
pub(super) fn write(parent: &mut Encoder, number: u32, options: &[Setting], table: Table) {
    let mut encoded = Vec::new();
    for option in options {
        let name = option.name.trim_start_matches('.');
        let known = table.iter().find(|known| known.1 == name);
        if let Some(&(number, _, shape)) = known.filter(|_| option.custom == name.contains('.')) {
            let path = option.path.iter().rev();
            let value = path.fold(option.value.clone(), |value, part| {
                Literal::Map(vec![(part.clone(), value)])
            });
            let mut field = Encoder::default();
            write_value(&mut field, number, shape, &value);
            encoded.push((number, field.0));
        }
    }
    encoded.sort_by_key(|field| field.0);
    let bytes: Vec<_> = encoded.into_iter().flat_map(|field| field.1).collect();
    if !bytes.is_empty() {
        parent.bytes(number, bytes);
    }
}

/// A value of the wrong shape is left out: a registry stores it as text, but it has no binary form.
fn write_value(out: &mut Encoder, number: u32, shape: Shape, value: &Literal) {
    match (shape, value) {
        (Repeated(shape), _) => {
            for element in value.elements() {
                write_value(out, number, *shape, element);
            }
        }
        (Flag, Literal::Word(word) | Literal::Text(word)) => {
            out.integer(number, (word == "true").into());
        }
        (Text, Literal::Text(text) | Literal::Word(text)) => out.bytes(number, text),
        (Choice(names), Literal::Word(word)) => {
            if let Some((value, _)) = (0..).zip(names).find(|(_, name)| *name == word) {
                out.integer(number, value);
            }
        }
        (Message(table), Literal::Map(members)) => {
            let mut message = Encoder::default();
            for &(number, name, shape) in table {
                if let Some((_, value)) = members.iter().find(|member| member.0 == name) {
                    write_value(&mut message, number, shape, value);
                }
            }
            out.bytes(number, message);
        }
        _ => {}
    }
}
