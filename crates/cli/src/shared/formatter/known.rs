//! The properties that the formatters know, and the conditions under which each has an effect.

use ottla_config::Properties;
use ottla_operations::schemas::{URL_PROPERTY, is_registry_property};

use super::Kind;
use crate::{
    args::options::Parsed,
    io::Sink,
    properties::doubts::{self, Known, is_on},
};

/// The switches of the columns that are off by default.
const COLUMNS: [&str; 7] = [
    "print.timestamp",
    "print.partition",
    "print.offset",
    "print.delivery",
    "print.epoch",
    "print.headers",
    "print.key",
];

pub(super) fn warn(parsed: &Parsed, properties: &Properties, kind: Kind, err: &Sink) {
    let is_on = |key| is_on(properties, key);
    let has = |key| properties.get(key).is_some();
    let has_value = !has("print.value") || is_on("print.value");
    let columns = COLUMNS.into_iter().filter(|it| is_on(it)).count() + usize::from(has_value);
    let decoding = [
        URL_PROPERTY,
        "key.format",
        "value.format",
        "key.deserializer",
        "value.deserializer",
    ];
    let decodes = matches!(kind, Kind::Schema) || decoding.into_iter().any(has);
    let of_key = |key| Known::text(key).needs(is_on("print.key"), "print.key=true");
    let of_value = |key| Known::text(key).needs(has_value, "print.value=true");
    let of_headers = |key| Known::text(key).needs(is_on("print.headers"), "print.headers=true");
    let mut known = Vec::from(COLUMNS.map(Known::switch));
    known.extend([
        Known::switch("print.value"),
        Known::text("key.separator").needs(columns > 1, "print.key=true"),
        Known::text("line.separator"),
        Known::text("null.literal"),
        Known::text(URL_PROPERTY),
        of_key("key.deserializer"),
        of_value("value.deserializer"),
        of_headers("headers.deserializer"),
        of_headers("headers.separator"),
        Known::switch("print.schema.ids").needs(decodes, "--decode"),
        Known::text("schema.id.separator")
            .needs(is_on("print.schema.ids"), "print.schema.ids=true"),
    ]);
    // `--decode` sets both formats.
    let formats = [of_key("key.format"), of_value("value.format")];
    known.extend(formats.map(|it| {
        if parsed.has("decode") {
            Known::text(it.key)
        } else {
            it
        }
    }));
    if matches!(kind, Kind::Coordinator(..) | Kind::NoOp) {
        known = Vec::from_iter(
            known
                .into_iter()
                .map(|it| it.needs(false, "the default formatter")),
        );
    }
    let arguments = [
        parsed.values("property"),
        parsed.values("formatter-property"),
    ]
    .concat();
    doubts::warn(
        "formatter",
        properties,
        &arguments,
        &known,
        is_registry_property,
        err,
    );
}
