//! Option values that are lists: of numbers, of addresses, and of topic patterns.

use ottla_client::host_and_port;
use ottla_types::text::Quoted;
use regex::Regex;

use crate::{io::Sink, java::exception::Exception};

/// The elements between commas. As in Java, empty ones at the end are dropped, unless the whole text is empty.
pub(crate) fn elements(list: &str) -> Vec<&str> {
    match list.trim_end_matches(',') {
        "" if !list.is_empty() => Vec::new(),
        list => list.split(',').collect(),
    }
}

/// A number as `Integer.parseInt` reads it.
pub(crate) fn integer(text: &str) -> Result<i32, Exception> {
    text.parse().map_err(|_| Exception::number_format(text))
}

/// Checks that each address in the value of `option` has a port. The error is in Kafka's words, unless `err` takes plain ones.
pub(crate) fn check_addresses(option: &str, list: &str, err: &Sink) -> Result<(), String> {
    let addresses = elements(list);
    let wrong = addresses.iter().find(|it| host_and_port(it).is_none());
    let (plain, kafkas) = if list.trim().is_empty() {
        (
            format!("--{option} must be specified"),
            "Error while validating the bootstrap address\n",
        )
    } else if addresses.is_empty() || wrong.is_some() {
        let wrong = Quoted(wrong.unwrap_or(&list));
        (
            format!("{wrong} in --{option} is not of the form HOST:PORT"),
            "Please provide valid host:port like host1:9091,host2:9092\n",
        )
    } else {
        return Ok(());
    };
    Err(if err.is_plain() { plain } else { kafkas.into() })
}

/// A pattern for whole topic names. Commas mean "or"; blanks and enclosing quotes are dropped.
pub(crate) fn topic_pattern(patterns: &str) -> Result<Regex, Exception> {
    let pattern = patterns.trim().replace(',', "|").replace(' ', "");
    let pattern = pattern.trim_matches(['"', '\'']);
    // Alone first, because `a)(b` is valid inside parentheses.
    let whole = Regex::new(pattern).and_then(|_| Regex::new(&format!("^(?:{pattern})$")));
    whole.map_err(|_| {
        let message = format!("{pattern} is an invalid regex.");
        Exception::new("java.lang.RuntimeException", message)
    })
}
