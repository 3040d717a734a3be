//! The properties that the reader knows, and the conditions under which each has an effect.

use ottla_config::Properties;
use ottla_operations::schemas::{Part, URL_PROPERTY, is_registry_property};

use super::schema::{PROPERTIES, UNSUPPORTED};
use crate::{
    args::options::Parsed,
    io::Sink,
    properties::doubts::{self, Known, is_on},
};

/// `has_schema` says whether keys or values are written with a schema.
pub(super) fn warn(parsed: &Parsed, properties: &Properties, has_schema: bool, err: &Sink) {
    let [has_keys, has_headers] = ["parse.key", "parse.headers"].map(|it| is_on(properties, it));
    let has_registry = has_schema || properties.get(URL_PROPERTY).is_some();
    let mut known = vec![
        Known::switch("parse.key"),
        Known::switch("parse.headers"),
        Known::switch("ignore.error").needs(has_keys || has_headers, "parse.key=true"),
        Known::text("key.separator").needs(has_keys, "parse.key=true"),
        Known::text("null.marker"),
        Known::text(URL_PROPERTY),
    ];
    let of_headers = [
        "headers.delimiter",
        "headers.separator",
        "headers.key.separator",
    ];
    known.extend(of_headers.map(|it| Known::text(it).needs(has_headers, "parse.headers=true")));
    let of_schemas = [
        "auto.register.schemas",
        "auto.register",
        "use.latest.version",
        "normalize.schemas",
    ];
    let of_schemas = of_schemas.into_iter().chain(UNSUPPORTED);
    known.extend(
        of_schemas
            .map(|it| Known::text(it).needs(has_schema, "a schema, such as value.schema.file")),
    );
    for part in [Part::Key, Part::Value].map(Part::name) {
        let own = |name: &str| Known::text(format!("{part}.{name}"));
        known.extend(PROPERTIES.into_iter().chain(["format"]).map(own));
        known.push(own("serializer").needs(
            has_registry,
            "a schema registry. For a number, use --key-format or --value-format",
        ));
    }
    let arguments = [parsed.values("property"), parsed.values("reader-property")].concat();
    doubts::warn(
        "reader",
        properties,
        &arguments,
        &known,
        is_registry_property,
        err,
    );
}
