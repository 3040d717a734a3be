//! The conditions under which the properties of the formatters have an effect.

use ottla_config::Properties;
use ottla_operations::schemas::is_registry_property;

use super::Kind;
use crate::{
    args::options::Parsed,
    java::exception::Exception,
    properties::{given, keys::Owner},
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

/// Refuses a property without an effect. A switch that is set to `false` shows that the user knows of it, and so counts as met.
pub(super) fn require_effects(
    parsed: &Parsed,
    properties: &Properties,
    kind: Kind,
    decodes: bool,
) -> Result<(), Exception> {
    let has = |key| properties.get(key).is_some();
    given::require_effects(Owner::Formatter, properties, |key| {
        let (is_met, addition) = match key {
            _ if matches!(kind, Kind::Coordinator(..) | Kind::NoOp) => {
                (false, "the default formatter")
            }
            "key.separator" => (COLUMNS.into_iter().any(has), "print.key=true"),
            // `--decode` sets both formats.
            "key.format" if parsed.has("decode") => return None,
            "key.format" | "key.deserializer" => (has("print.key"), "print.key=true"),
            "headers.deserializer" | "headers.separator" => {
                (has("print.headers"), "print.headers=true")
            }
            "schema.id.separator" => (has("print.schema.ids"), "print.schema.ids=true"),
            "print.schema.ids" => (decodes || !given::is_on(properties, key), "--decode"),
            _ => (decodes || !is_registry_property(key), "--decode"),
        };
        (!is_met).then_some(addition)
    })
}
