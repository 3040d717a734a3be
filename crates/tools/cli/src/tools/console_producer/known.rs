//! The conditions under which the properties of the reader have an effect.

use ottla_config::Properties;
use ottla_operations::schemas::{URL_PROPERTY, is_registry_property};

use crate::{
    io::Sink,
    java::exception::Exception,
    properties::{
        given,
        keys::{Owner, UNSUPPORTED},
    },
};

const OF_SCHEMAS: [&str; 4] = [
    "auto.register.schemas",
    "auto.register",
    "use.latest.version",
    "normalize.schemas",
];

/// Refuses a property without an effect. A switch that is set to `false` shows that the user knows of it, and so counts as met.
///
/// `has_schema` says whether keys or values are written with a schema.
pub(super) fn require_effects(
    properties: &Properties,
    has_schema: bool,
    err: &Sink,
) -> Result<(), Exception> {
    let has = |key| properties.get(key).is_some();
    given::require_effects(Owner::Reader, properties, |key| {
        let (is_met, addition) = match key {
            "key.separator" => (has("parse.key"), "parse.key=true"),
            "headers.delimiter" | "headers.separator" | "headers.key.separator" => {
                (has("parse.headers"), "parse.headers=true")
            }
            // Only a separator without its switch loses the keys or headers of records.
            _ if !err.is_ottla() => return None,
            "ignore.error" => (has("parse.key") || has("parse.headers"), "parse.key=true"),
            "key.serializer" | "value.serializer" => (
                has_schema || has(URL_PROPERTY),
                "a schema registry. For a number, use --key-format or --value-format",
            ),
            // The URL turns on `key.serializer` and `value.serializer`.
            URL_PROPERTY => return None,
            _ if OF_SCHEMAS.contains(&key)
                || UNSUPPORTED.contains(&key)
                || is_registry_property(key) =>
            {
                (has_schema, "a schema, such as value.schema.file")
            }
            _ => return None,
        };
        (!is_met).then_some(addition)
    })
}
