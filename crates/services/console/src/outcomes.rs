//! The results of a change that the cluster accepts or refuses part by part.

use std::fmt::Display;

use ottla_client::ClientError;

use crate::error::{Error, Result};

/// The most parts that an error names.
const NAMED: usize = 5;

/// The number of parts, if all have succeeded. Otherwise an error that says how much has taken effect.
pub(crate) fn require_all<K: Display, T>(
    results: impl IntoIterator<Item = (K, Result<T, ClientError>)>,
) -> Result<usize> {
    let (mut succeeded, mut failed) = (0, Vec::new());
    for (part, result) in results {
        match result {
            Ok(_) => succeeded += 1,
            Err(error) => failed.push((part, error)),
        }
    }
    let Some((_, first)) = failed.first() else {
        return Ok(succeeded);
    };
    let mut error = Error::from(first.clone());
    if succeeded == 0 && failed.iter().all(|(_, it)| it.to_string() == error.message) {
        return Err(error);
    }
    let named = failed.iter().take(NAMED);
    let named: Vec<_> = named.map(|(part, it)| format!("{part}: {it}")).collect();
    error.message = format!(
        "{succeeded} of {} changes took effect. {}{}",
        succeeded + failed.len(),
        named.join(" "),
        if failed.len() > NAMED { " …" } else { "" }
    );
    Err(error)
}

#[cfg(test)]
mod tests {
    use ottla_client::ErrorCode;

    use super::*;

    #[test]
    fn a_partial_failure_says_what_took_effect() {
        let denied = || {
            Err(ClientError::api_with(
                ErrorCode::TOPIC_AUTHORIZATION_FAILED,
                Some("No."),
            ))
        };
        assert_eq!(require_all([("a", Ok(())), ("b", Ok(()))]).ok(), Some(2));
        let error = require_all([("a", denied()), ("b", denied())]).expect_err("denied");
        assert_eq!((error.is_forbidden(), &*error.message), (true, "No."));
        let error = require_all([("a", Ok(())), ("b", denied())]).expect_err("denied");
        assert_eq!(error.message, "1 of 2 changes took effect. b: No.");
    }
}
