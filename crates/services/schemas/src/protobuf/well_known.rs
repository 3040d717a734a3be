//! The types in `google.protobuf` that have a JSON form of their own.

use std::sync::LazyLock;

use super::{
    builtin,
    check::packed_type,
    model::{Id, Kind, Model, Node, camel_case},
};
use crate::{
    calendar::{SECOND_NS, date_time, instant_ns},
    number::Exact,
};

/// The seconds of the longest duration: 10,000 years.
const MAX_DURATION: u64 = 315_576_000_000;

/// The types that an `Any` may hold although the schema does not import them.
static BUILT_IN: LazyLock<Option<Model>> = LazyLock::new(|| {
    let files = builtin::files().ok()?;
    Model::link(&Vec::from_iter(files.values())).ok()
});

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Special {
    Any,
    Empty,
    Timestamp,
    Duration,
    FieldMask,
    Value,
    /// The message appears as the value of its field 1, as `Struct` and `Int32Value` do.
    Wrapper,
}

impl Special {
    /// `None` for an ordinary message, and for a schema's own message of such a name that has other fields.
    pub(super) fn of(node: &Node) -> Option<Self> {
        let (special, fields) = match node.full_name.strip_prefix("google.protobuf.")? {
            "Any" => (Self::Any, 2),
            "Empty" => (Self::Empty, 0),
            "Timestamp" => (Self::Timestamp, 2),
            "Duration" => (Self::Duration, 2),
            "FieldMask" => (Self::FieldMask, 1),
            "Value" => (Self::Value, 6),
            "Struct" | "ListValue" | "DoubleValue" | "FloatValue" | "Int64Value"
            | "UInt64Value" | "Int32Value" | "UInt32Value" | "BoolValue" | "StringValue"
            | "BytesValue" => (Self::Wrapper, 1),
            _ => return None,
        };
        node.fields
            .keys()
            .copied()
            .eq(1..=fields)
            .then_some(special)
    }

    /// The text of a timestamp or duration. `None` if it is out of range.
    pub(super) fn time_text(self, seconds: i64, nanos: i64) -> Option<String> {
        let size = u32::try_from(nanos.unsigned_abs())
            .ok()
            .filter(|it| i128::from(*it) < SECOND_NS)?;
        let mut fraction = format!(".{size:09}");
        while let Some(shorter) = fraction.strip_suffix("000") {
            fraction.truncate(shorter.len());
        }
        let fraction = fraction.trim_end_matches('.');
        if self == Self::Timestamp {
            let time = date_time(i128::from(seconds) * SECOND_NS)
                .filter(|it| it.year() > 0 && nanos >= 0)?;
            return Some(format!("{time}{fraction}Z"));
        }
        let is_valid =
            seconds.signum() * nanos.signum() >= 0 && seconds.unsigned_abs() <= MAX_DURATION;
        let sign = if seconds < 0 || nanos < 0 { "-" } else { "" };
        is_valid.then(|| format!("{sign}{}{fraction}s", seconds.unsigned_abs()))
    }

    /// The seconds and nanoseconds in the text of a timestamp or duration.
    pub(super) fn time_parts(self, text: &str) -> Option<[i64; 2]> {
        let (seconds, nanos) = match self {
            Self::Timestamp => {
                instant_ns(text).map(|it| (it.div_euclid(SECOND_NS), it.rem_euclid(SECOND_NS)))?
            }
            _ => Exact::parse(text.strip_suffix('s')?)?
                .scaled(9)
                .map(|it| (it / SECOND_NS, it % SECOND_NS))?,
        };
        let parts @ [seconds, nanos] = [seconds.try_into().ok()?, nanos.try_into().ok()?];
        self.time_text(seconds, nanos).map(|_| parts)
    }
}

/// Whether `kind` is the enum whose one constant is JSON's null.
pub(super) fn is_null_value(model: &Model, kind: &Kind) -> bool {
    matches!(kind, Kind::Enum(id) if model.nodes[*id].full_name == "google.protobuf.NullValue")
}

/// The message that the URL of an `Any` names, in the schema or among the built-in types.
pub(super) fn packed<'a>(model: &'a Model, url: &str) -> Option<(&'a Model, Id)> {
    let find = |model: &'a Model| Some((model, packed_type(model, url)?));
    find(model).or_else(|| find(BUILT_IN.as_ref()?))
}

/// A path of a field mask as JSON has it. `None` if it could not be restored from that.
pub(super) fn path_in_json(path: &str) -> Option<String> {
    Some(camel_case(path, false))
        .filter(|it| !it.is_empty() && !it.contains(',') && path_from_json(it) == path)
}

pub(super) fn path_from_json(text: &str) -> String {
    let mut path = String::with_capacity(text.len());
    for character in text.chars() {
        path.extend(character.is_ascii_uppercase().then_some('_'));
        path.push(character.to_ascii_lowercase());
    }
    path
}
