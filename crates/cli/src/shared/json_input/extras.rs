//! Finds the fields of a JSON text that a tool would ignore: unknown ones, and all but the last of a repeated one.

use std::{collections::BTreeSet, fmt};

use ottla_types::text::Quoted;
use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};

use crate::args::suggest::closest;

/// The most doubts that are reported.
const MAX_DOUBTS: usize = 20;

/// A sentence for each such field. The text must be valid JSON, or blank.
pub(super) fn find(text: &str, known: &[&str]) -> BTreeSet<String> {
    let mut doubts = BTreeSet::new();
    let walk = Walk {
        known,
        doubts: &mut doubts,
    };
    match walk.deserialize(&mut serde_json::Deserializer::from_str(text)) {
        Ok(()) => doubts,
        // A blank text has no fields, and the caller reports it.
        Err(_) => BTreeSet::new(),
    }
}

struct Walk<'a> {
    known: &'a [&'a str],
    doubts: &'a mut BTreeSet<String>,
}

impl Walk<'_> {
    fn inner(&mut self) -> Walk<'_> {
        Walk {
            known: self.known,
            doubts: self.doubts,
        }
    }

    fn doubt(&mut self, name: &str, text: &str) {
        if self.doubts.len() < MAX_DOUBTS {
            let name = String::from_iter(name.chars().take(80));
            self.doubts
                .insert(format!("The field {} {text}", Quoted(name)));
        }
    }
}

impl<'de> DeserializeSeed<'de> for Walk<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

/// Accepts values of these types.
macro_rules! plain {
    ($($method:ident $kind:ty,)*) => {$(
        fn $method<E: Error>(self, _: $kind) -> Result<(), E> {
            Ok(())
        }
    )*};
}

impl<'de> Visitor<'de> for Walk<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    plain!(visit_bool bool, visit_i64 i64, visit_u64 u64, visit_f64 f64, visit_str &str,);

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut elements: A) -> Result<(), A::Error> {
        while elements.next_element_seed(self.inner())?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<(), A::Error> {
        let mut seen = BTreeSet::new();
        while let Some(name) = map.next_key::<String>()? {
            if !self.known.contains(&name.as_str()) {
                let near = Some(&name).filter(|it| it.len() < 80);
                let near =
                    near.and_then(|it| closest(&it.to_lowercase(), self.known.iter().copied()));
                let advice = near
                    .map(|it| format!(" Did you mean \"{it}\"?"))
                    .unwrap_or_default();
                self.doubt(&name, &format!("is unknown, and is ignored.{advice}"));
                map.next_value::<IgnoredAny>()?;
                continue;
            }
            if !seen.insert(name.clone()) {
                self.doubt(&name, "is repeated in an object. The last value counts.");
            }
            map.next_value_seed(self.inner())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_and_repeated_fields_are_named_once() {
        let text = r#"{"partitions":[{"log_dir":[1.5,null]},{"log_dir":{"x":1}},{"log_dirs":"a","log_dirs":true}]}"#;
        assert_eq!(
            Vec::from_iter(find(text, &["partitions", "log_dirs"])),
            [
                r#"The field "log_dir" is unknown, and is ignored. Did you mean "log_dirs"?"#,
                r#"The field "log_dirs" is repeated in an object. The last value counts."#
            ]
        );
    }
}
