//! Option values that are lists: of numbers, of addresses, and of topic patterns.

use ottla_client::host_and_port;
use regex::Regex;

use crate::java::exception::Exception;

/// The elements between commas. As in Java, empty ones at the end are dropped, unless the whole text is empty.
pub(crate) fn elements(list: &str) -> Vec<&str> {
    match list.trim_end_matches(',') {
        "" if !list.is_empty() => Vec::new(),
        list => list.split(',').collect(),
    }
}

/// A number as `Integer.parseInt` reads it.
pub(crate) fn integer(text: &str) -> Result<i32, Exception> {
    text.parse().map_err(|_| {
        let message = format!("For input string: \"{text}\"");
        Exception::new("java.lang.NumberFormatException", message)
    })
}

/// Checks that each address has a port. The error is the message that precedes the usage table.
pub(crate) fn check_addresses(list: &str) -> Result<(), &'static str> {
    let addresses = elements(list);
    if list.trim().is_empty() {
        Err("Error while validating the bootstrap address\n")
    } else if addresses.is_empty() || addresses.iter().any(|it| host_and_port(it).is_none()) {
        Err("Please provide valid host:port like host1:9091,host2:9092\n")
    } else {
        Ok(())
    }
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
