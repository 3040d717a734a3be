//! Queries on Avro and Protobuf, whose names and values have several spellings in JSON.
//!
//! Each comparison sees the record in its own notation: `due=2027-01-15` sees dates as text, and `due=20833` as numbers.
//! Trying all notations would not do, since a negation in a filter holds in each wrong one. Within a filter, each field has
//! the notation of the literal with which it is compared.

use std::sync::LazyLock;

use ottla_schemas::{Format, Notation, Numbers};
use regex::Regex;
use serde_json::Value;

use super::{Comparison, Query, Reason, Seen, document::Document, literal::Literal};

/// A comparison in a filter, in both directions. It captures the last `name` of the path, and the literal's `text` if that is quoted.
static COMPARED: LazyLock<Vec<Regex>> = LazyLock::new(|| {
    let path = r#"[@$][\w.\[\]'"-]*?(?<name>[A-Za-z_]\w*)(?:['"]\])?(?:\[-?\d+\])*"#;
    let literal = r#"(?:['"](?<text>[^'"]*)['"]|-?\d)"#;
    let operator = r"\s*(?:[=!]=|[<>]=?)\s*";
    let patterns = [
        format!("{path}{operator}{literal}"),
        format!(r"{literal}{operator}{path}[\s&|),\]]"),
    ];
    patterns.iter().flat_map(|it| Regex::new(it)).collect()
});

impl Query {
    /// Like [`Self::matches`], for a record that `decode` converts to JSON.
    pub(in crate::records) fn matches_typed(
        &self,
        format: Format,
        seen: &mut Seen,
        decode: &dyn Fn(&Notation) -> Result<String, Reason>,
    ) -> Result<bool, Reason> {
        let mut last: Option<(Notation, String)> = None;
        let mut evaluate = |comparison: &Comparison, notation: Notation| {
            let (notation, text) = match last.take().filter(|(it, _)| *it == notation) {
                Some(known) => last.insert(known),
                None => {
                    let text = decode(&notation)?;
                    last.insert((notation, text))
                }
            };
            let mut document = Document::parse(text.as_bytes())?;
            document.has_times = notation.has_times_as_text;
            for (name, notation) in exceptions(comparison, notation) {
                let other = Document::parse(decode(&notation)?.as_bytes())?
                    .root()
                    .to_value();
                let mut value = document.root().to_value();
                replace_members(&mut value, other, name);
                document = document.with_value(value)?;
            }
            comparison.evaluate(&document, &mut |_| {})
        };
        self.holds(seen, &mut |comparison| {
            let mut notation = notation_of(comparison);
            if format != Format::Avro || comparison.path.has_filter() {
                return evaluate(comparison, notation);
            }
            // A path may name none of its unions' branches, all of them, or some.
            let names = std::mem::take(&mut notation.names);
            for (is_bare, names) in [(true, Vec::new()), (false, Vec::new()), (true, names)] {
                (notation.has_bare_unions, notation.names) = (is_bare, names);
                if let Some(result) = evaluate(comparison, notation.clone())? {
                    return Ok(Some(result));
                }
            }
            Ok(None)
        })
    }
}

/// The fields that a filter compares in another notation than `common`.
fn exceptions<'a>(comparison: &'a Comparison, common: &Notation) -> Vec<(&'a str, Notation)> {
    if !comparison.path.has_filter()
        || common.numbers == Numbers::Plain && !common.has_times_as_text
    {
        return Vec::new();
    }
    let compared = COMPARED
        .iter()
        .flat_map(|it| it.captures_iter(&comparison.name));
    let fields = compared.filter_map(|found| {
        let mut notation = common.clone();
        match found.name("text") {
            Some(text) => {
                notation.numbers =
                    Numbers::Places(Literal::quoted(text.as_str().to_owned()).places()?)
            }
            None => (notation.numbers, notation.has_times_as_text) = (Numbers::Plain, false),
        }
        Some((found.name("name")?.as_str(), notation))
    });
    fields.filter(|it| it.1 != *common).collect()
}

/// Takes the members called `name` from `other`, which is the same record in another notation.
fn replace_members(value: &mut Value, other: Value, name: &str) {
    match (value, other) {
        (Value::Array(items), Value::Array(others)) => {
            for (item, other) in items.iter_mut().zip(others) {
                replace_members(item, other, name);
            }
        }
        (Value::Object(members), Value::Object(others)) => {
            for (key, other) in others {
                match members.get_mut(&key) {
                    Some(member) if key == name && !other.is_object() => *member = other,
                    Some(member) => replace_members(member, other, name),
                    None => {}
                }
            }
        }
        _ => {}
    }
}

fn notation_of(comparison: &Comparison) -> Notation {
    let (mut notation, path) = (Notation::default(), &comparison.name);
    let mut quoted = Vec::new();
    for (index, (part, before)) in path
        .split(['\'', '"'])
        .zip([""].into_iter().chain(path.split(['\'', '"'])))
        .enumerate()
    {
        // A string is a name only in brackets.
        if index % 2 == 1 && !before.trim_end().ends_with(['[', ',']) {
            quoted.push(Literal::quoted(part.to_owned()));
        } else {
            let words = part.split(|c: char| !c.is_alphanumeric() && c != '_');
            notation.names.extend(words.map(str::to_owned));
        }
    }
    let tested = comparison.test.as_ref().map(|it| &it.literal);
    let places = match comparison.path.has_filter() {
        true => quoted.iter().find_map(Literal::places),
        false => tested.and_then(Literal::places),
    };
    notation.has_bare_unions = true;
    notation.has_times_as_text = quoted.iter().chain(tested).any(Literal::is_time);
    notation.numbers = match places {
        Some(places) => Numbers::Places(places),
        None if comparison.path.has_filter() || tested.and_then(Literal::number).is_some() => {
            Numbers::Plain
        }
        None => Numbers::Digits,
    };
    notation
}

#[cfg(test)]
mod tests {
    use ottla_schemas::Schema;

    use super::*;

    /// Each of `queries` must match, or after `NO ` must not.
    fn check(format: Format, schema: &str, json: &str, queries: &str) {
        let schema = Schema::parse(format, schema, &[]).unwrap();
        let data = schema.encode(&[], json).unwrap();
        let decode = |notation: &Notation| Ok(schema.decode_as(&[], &data, notation).unwrap());
        for line in queries.split(';').map(str::trim) {
            let text = line.trim_start_matches("NO ");
            let found =
                Query::parse(text)
                    .unwrap()
                    .matches_typed(format, &mut Seen::default(), &decode);
            assert_eq!(found, Ok(text == line), "{line}");
        }
    }

    #[test]
    fn avro_values_are_found_in_each_spelling() {
        let schema = r#"{"type":"record","name":"R","fields":[{"name":"v","type":["null","string"]},
            {"name":"due","type":["null",{"type":"int","logicalType":"date"}]},
            {"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}},
            {"name":"t","type":{"type":"int","logicalType":"time-millis"}},
            {"name":"sum","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}}]}"#;
        let json =
            r#"{"v":"1.10","due":20833,"at":"2027-01-15T10:00:00.5Z","t":60000,"sum":"120.50"}"#;
        let queries = "due=2027-01-15; due=20833; due.int=20833; NO due=2027-01-16; NO due!=2027-01-15; due>=2027-01;
            due>20000 and due<2027-02-01; at=2027-01-15; at>2027-01-15T10:00:00Z; at=2027-01-15T11:00:00.500+01:00; t=00:01;
            sum=120.5; sum=120.500; sum=1.205e2; sum>99; NO sum=120; NO v=1.1; v.string=1.10;
            $[?@.sum>99]; $[?@.sum=='120.50']; $[?@.due=='2027-01-15']; NO $[?@.due!='2027-01-15']; $[?@.due.int==20833];
            $[?@.v=='1.10' && @.sum>99]; $[?@.v=='1.10' && 99<@['sum']]; NO $[?@.v=='1.10' && @.sum!=120.5];
            $[?@.v!='7' && @.sum=='120.50']; $[?@.due=='2027-01-15' && @.t==60000]";
        check(Format::Avro, schema, json, queries);
    }

    #[test]
    fn protobuf_fields_are_found_by_both_names() {
        let schema = "syntax = 'proto3'; message M { int64 order_id = 1; M next_one = 2; map<string, bool> flags = 3; }";
        let json = r#"{"orderId":7,"nextOne":{"orderId":8},"flags":{"isNew":true}}"#;
        let queries =
            "order_id=7; orderId=7; next_one.orderId=8; NO order_id!=7; NO flags.is_new=true;
            $..order_id=8; $[?@.order_id==7]; $[?@.orderId=='7']; NO $[?@['order_id']!=7]";
        check(Format::Protobuf, schema, json, queries);
    }
}
