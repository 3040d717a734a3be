//! Parses a JSON text, and refuses the members that a tool would ignore: unknown ones, and those that a later value replaces.

use std::fmt;

use ottla_types::text::{Quoted, joined};
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

use crate::io::Sink;

/// The most characters of a member's name in a message.
const MAX_NAME_CHARS: usize = 80;

/// The members that the objects of a file may have. Each list comes after the name of the member that holds its objects, or
/// after "" for the outermost object. Other objects may have any members.
pub(crate) type Known = &'static [(&'static str, &'static [&'static str])];

/// The checks of a file's members.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Members {
    known: Known,
    refuses_contradictions: bool,
}

impl Members {
    /// Refuses unknown members, and a member that an object has with two values.
    pub(crate) const fn only(known: Known) -> Self {
        Self {
            known,
            refuses_contradictions: true,
        }
    }

    /// The checks for the plan of one of Apache Kafka's tools. Under its script's name, only a plan that
    /// `can_lose_data` is checked.
    pub(crate) const fn of_plan(known: Known, can_lose_data: bool, err: &Sink) -> Self {
        if err.is_ottla() || can_lose_data {
            return Self::only(known);
        }
        Self {
            known: &[],
            refuses_contradictions: false,
        }
    }

    /// The value of `text`. The error of a refused member [is of the category data](serde_json::Error::is_data).
    pub(super) fn parse(self, text: &str) -> Result<Value, serde_json::Error> {
        let mut parser = serde_json::Deserializer::from_str(text);
        let value = self.within("").deserialize(&mut parser)?;
        parser.end().map(|()| value)
    }

    fn within(self, holder: &str) -> Walk {
        let found = self.known.iter().find(|(name, _)| *name == holder);
        Walk {
            members: self,
            names: found.map(|(_, names)| *names),
        }
    }
}

#[derive(Clone, Copy)]
struct Walk {
    members: Members,
    /// The members that an object at this place may have; `None` for any.
    names: Option<&'static [&'static str]>,
}

impl<'de> DeserializeSeed<'de> for Walk {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(self)
    }
}

/// Accepts values of these types.
macro_rules! plain {
    ($($method:ident $kind:ty,)*) => {$(
        fn $method<E: Error>(self, value: $kind) -> Result<Value, E> {
            Ok(value.into())
        }
    )*};
}

impl<'de> Visitor<'de> for Walk {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    plain!(visit_bool bool, visit_i64 i64, visit_u64 u64, visit_f64 f64, visit_str &str,);

    fn visit_unit<E: Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Value, A::Error> {
        let mut values = Vec::new();
        while let Some(value) = elements.next_element_seed(self)? {
            values.push(value);
        }
        Ok(values.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Value, A::Error> {
        let mut object = Map::new();
        while let Some(name) = map.next_key::<String>()? {
            let shown = || Quoted(String::from_iter(name.chars().take(MAX_NAME_CHARS)));
            let inner = match self.names {
                Some(names) if !names.contains(&name.as_str()) => {
                    return Err(A::Error::custom(format_args!(
                        "the member {} is unknown. This object may have: {}",
                        shown(),
                        joined(names)
                    )));
                }
                Some(_) => self.members.within(&name),
                None => self,
            };
            let value = map.next_value_seed(inner)?;
            if self.members.refuses_contradictions
                && object.get(&name).is_some_and(|it| *it != value)
            {
                return Err(A::Error::custom(format_args!(
                    "an object has the member {} twice, with different values. Remove one",
                    shown()
                )));
            }
            object.insert(name, value);
        }
        Ok(object.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_and_contradictory_members_are_refused_at_their_line() {
        let members = Members::only(&[("", &["list"]), ("list", &["a", "free"])]);
        let valid = r#"{"list":[{"a":1,"a":1,"free":{"list":{"any":[1.5,null,true,-1,"x"]}}}]}"#;
        assert_eq!(members.parse(valid).ok(), serde_json::from_str(valid).ok());
        for (text, expected) in [
            (
                "{\n\"a\":1}",
                r#""a" is unknown. This object may have: list at line 2"#,
            ),
            (r#"{"list":[{"list":1}]}"#, "may have: a, free"),
            (r#"{"list":[{"a":1,"a":2}]}"#, r#""a" twice"#),
            (r#"{"list":[{"free":{"b":1,"b":2}}]}"#, r#""b" twice"#),
        ] {
            let error = members.parse(text).unwrap_err();
            assert!(
                error.is_data() && error.to_string().contains(expected),
                "{error}"
            );
        }
    }
}
