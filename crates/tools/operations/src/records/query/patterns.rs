//! The functions `match` and `search` of JSONPath.
//!
//! They replace those of `serde_json_path`, which compile their pattern for each value, without a
//! limit on its size, and take an invalid one for a mismatch.

use std::{cell::RefCell, collections::BTreeMap};

use regex::{Regex, RegexBuilder};
use serde_json::Value;
use serde_json_path::functions::{LogicalType, ValueType};

use crate::records::filter::{MAX_REGEX_BYTES, regex_fault};

/// More patterns than fit in one query.
const MAX_CACHED: usize = 64;

thread_local! {
    /// Compiled patterns, by their text and whether they must match the whole string.
    static CACHE: RefCell<BTreeMap<(String, bool), Option<Regex>>> = RefCell::default();
}

pub(super) fn compile(pattern: &str, is_whole: bool) -> Result<Regex, String> {
    let build = |pattern: &str| {
        let mut builder = RegexBuilder::new(pattern);
        let regex = builder.crlf(true).size_limit(MAX_REGEX_BYTES).build();
        regex.map_err(|error| regex_fault(&error))
    };
    // Parentheses that do not pair up in the pattern could do so in the anchored form.
    let regex = build(pattern)?;
    match is_whole {
        true => build(&format!(r"\A(?:{pattern})\z")),
        false => Ok(regex),
    }
}

fn is_match(text: &ValueType<'_>, pattern: &ValueType<'_>, is_whole: bool) -> LogicalType {
    let (Some(Value::String(text)), Some(Value::String(pattern))) =
        (text.as_value(), pattern.as_value())
    else {
        return LogicalType::False;
    };
    CACHE.with_borrow_mut(|cache| {
        if cache.len() > MAX_CACHED {
            cache.clear();
        }
        let regex = cache.entry((pattern.clone(), is_whole));
        // A query with an invalid pattern has been refused.
        let regex = regex.or_insert_with(|| compile(pattern, is_whole).ok());
        regex.as_ref().is_some_and(|it| it.is_match(text)).into()
    })
}

#[serde_json_path::function(name = "match")]
fn match_whole(text: ValueType<'_>, pattern: ValueType<'_>) -> LogicalType {
    is_match(&text, &pattern, true)
}

#[serde_json_path::function(name = "search")]
fn match_part(text: ValueType<'_>, pattern: ValueType<'_>) -> LogicalType {
    is_match(&text, &pattern, false)
}
