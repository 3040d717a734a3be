//! Subscriptions to the topics that match a regular expression (`--include`).

use std::sync::Arc;

use ottla_client::Subscription;
use regex::Regex;

use crate::java::exception::Exception;

/// A subscription to the topics whose whole names match `pattern`.
pub(crate) fn pattern_subscription(pattern: &str) -> Result<Subscription, Exception> {
    let regex = Regex::new(pattern).and_then(|_| Regex::new(&format!("^(?:{pattern})$")));
    let regex = regex.map_err(|_| bad_pattern(pattern))?;
    Ok(Subscription::Matching(Arc::new(move |name| {
        regex.is_match(name)
    })))
}

/// The exception for an invalid pattern: with Java's message for an unclosed group, the most common mistake;
/// for other mistakes without the position.
pub(crate) fn bad_pattern(pattern: &str) -> Exception {
    let text = if pattern.matches('(').count() > pattern.matches(')').count() {
        format!(
            "Unclosed group near index {}\n{pattern}",
            pattern.chars().count()
        )
    } else {
        format!("Illegal pattern\n{pattern}")
    };
    Exception::new("java.util.regex.PatternSyntaxException", text)
}
