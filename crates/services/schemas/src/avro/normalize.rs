//! The changes that Confluent's `normalize=true` makes to properties, aliases and defaults.

use std::cmp::Ordering;

use serde_json::Value;

use super::{
    model::{Graph, Id, Kind, Name, Node, Properties},
    syntax,
};

/// The order of Java's strings.
pub(super) fn java_order(left: &str, right: &str) -> Ordering {
    left.encode_utf16().cmp(right.encode_utf16())
}

/// Sorts the aliases of a type in `namespace` by full name. An alias outside all namespaces has a leading dot for this.
pub(super) fn sort_aliases(aliases: &mut [&Name], namespace: &str) {
    aliases.sort_by_cached_key(|alias| {
        let dotted = alias.namespace().is_empty() && !namespace.is_empty();
        let dot = if dotted { "." } else { "" };
        let units = dot.encode_utf16().chain(alias.full().encode_utf16());
        units.collect::<Vec<_>>()
    });
}

/// The properties of a valid logical type of `owner`, and then the others, sorted at every depth.
pub(super) fn properties(properties: &Properties, owner: Option<&Node>) -> Properties {
    let mut rest = sorted_members(properties, |_, value| sorted(value));
    let mut all: Properties = (owner.map_or(&[][..], logical_keys).iter())
        .filter_map(|key| rest.shift_remove_entry(*key))
        .collect();
    all.append(&mut rest);
    all
}

/// The keys that describe the logical type. There are none if Java ignores it as invalid.
fn logical_keys(node: &Node) -> &'static [&'static str] {
    let name = node.properties.get("logicalType").and_then(Value::as_str);
    match (name.unwrap_or_default(), &node.kind) {
        ("decimal", Kind::Bytes | Kind::Fixed(_)) => match decimal_scale(node) {
            Some(0) => &["logicalType", "precision"],
            Some(_) => &["logicalType", "precision", "scale"],
            None => &[],
        },
        ("big-decimal", Kind::Bytes)
        | ("uuid", Kind::String | Kind::Fixed(16))
        | ("duration", Kind::Fixed(12))
        | ("date" | "time-millis", Kind::Int)
        | (
            "time-micros"
            | "timestamp-millis"
            | "timestamp-micros"
            | "timestamp-nanos"
            | "local-timestamp-millis"
            | "local-timestamp-micros"
            | "local-timestamp-nanos",
            Kind::Long,
        ) => &["logicalType"],
        _ => &[],
    }
}

/// The scale of a valid decimal.
fn decimal_scale(node: &Node) -> Option<i32> {
    let int = |value: &Value| i32::try_from(value.as_i64()?).ok();
    let precision = int(node.properties.get("precision")?)?;
    let scale = node.properties.get("scale").map_or(Some(0), int)?;
    let fits = match node.kind {
        Kind::Fixed(size) => {
            let bits = 8.0 * f64::from(u32::try_from(size).ok()?) - 1.0;
            f64::from(precision) <= bits * std::f64::consts::LOG10_2
        }
        _ => true,
    };
    (fits && precision > 0 && (0..=precision).contains(&scale)).then_some(scale)
}

/// A default, converted to its type. Java reads it as the first branch of a union. If a number or string does not fit that,
/// Confluent drops the default, and so does this.
pub(super) fn default(graph: &Graph, id: Id, value: &Value) -> Option<Value> {
    let inner = |id, value: &Value| default(graph, id, value).unwrap_or_else(|| sorted(value));
    Some(match (&graph[id].kind, value) {
        (Kind::Union(union), _) => return default(graph, *union.branches.first()?, value),
        _ if syntax::big_integer(value).is_some() => return None,
        (Kind::Int | Kind::Long, Value::Number(number)) if number.is_i64() => value.clone(),
        (Kind::Double, Value::Number(_)) => syntax::from_double(value.as_f64()?),
        (Kind::Float, Value::Number(_)) => {
            let shortest = format!("{:e}", syntax::to_float(value.as_f64()?));
            syntax::from_double(shortest.parse().ok()?)
        }
        (Kind::Float | Kind::Double, Value::String(_)) => {
            syntax::from_double(syntax::to_double(value)?)
        }
        (Kind::String | Kind::Enum(_), Value::String(_)) => value.clone(),
        (Kind::Bytes | Kind::Fixed(_), Value::String(text)) => {
            text.replace(|c| c > '\u{ff}', "?").into()
        }
        (_, Value::Number(_) | Value::String(_)) => return None,
        (Kind::Array(id), Value::Array(items)) => items.iter().map(|v| inner(*id, v)).collect(),
        (Kind::Map(id), Value::Object(members)) => {
            sorted_members(members, |_, value| inner(*id, value)).into()
        }
        (Kind::Record(record), Value::Object(members)) => {
            let member = |key: &str, value: &Value| match record.positions.get(key) {
                Some(position) => inner(record.fields[*position].schema, value),
                None => sorted(value),
            };
            sorted_members(members, member).into()
        }
        _ => sorted(value),
    })
}

fn sorted(value: &Value) -> Value {
    match value {
        Value::Array(items) => items.iter().map(sorted).collect(),
        Value::Object(members) => sorted_members(members, |_, value| sorted(value)).into(),
        _ => value.clone(),
    }
}

fn sorted_members(members: &Properties, convert: impl Fn(&str, &Value) -> Value) -> Properties {
    let mut members: Vec<_> = members.iter().collect();
    members.sort_by(|left, right| java_order(left.0, right.0));
    members
        .into_iter()
        .map(|(key, value)| (key.clone(), convert(key, value)))
        .collect()
}
