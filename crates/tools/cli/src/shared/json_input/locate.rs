//! Finds the line of a value in a JSON text. `serde_json` keeps no positions but those of errors, so the text is
//! read again, up to that value, which is then refused.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};

/// A step from a value to one inside it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Field(&'static str),
    Element(usize),
}

/// The line on which the value at `path` starts. The first line is 1.
pub(super) fn line_of(text: &str, path: &[Step]) -> usize {
    let result = Path(path).deserialize(&mut serde_json::Deserializer::from_str(text));
    result.err().map_or(1, |error| error.line().max(1))
}

/// The remaining steps to the value.
struct Path<'a>(&'a [Step]);

impl<'de> DeserializeSeed<'de> for Path<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        if self.0.is_empty() {
            // A request for the wrong type fails at the first character of an array or object.
            return deserializer.deserialize_unit(self);
        }
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Path<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array or an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        while let Some(key) = map.next_key::<String>()? {
            match self.0 {
                [Step::Field(name), rest @ ..] if key == *name => {
                    map.next_value_seed(Path(rest))?
                }
                _ => map.next_value::<IgnoredAny>().map(drop)?,
            }
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<(), A::Error> {
        if let [Step::Element(index), rest @ ..] = self.0 {
            for _ in 0..*index {
                elements.next_element::<IgnoredAny>()?;
            }
            elements.next_element_seed(Path(rest))?;
        }
        Ok(())
    }
}
