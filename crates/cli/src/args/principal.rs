//! Principals on the command line.

use ottla_client::admin::tokens::Principal;

use crate::{args::options::Parsed, java::exception::Exception};

/// The values of `option`, each of the form `User:alice`.
pub(crate) fn principals(parsed: &Parsed, option: &str) -> Result<Vec<Principal>, Exception> {
    let parse = |text: &str| {
        let text = text.trim();
        Principal::parse(text).ok_or_else(|| {
            Exception::illegal_argument(format!(
                "expected a string in format principalType:principalName but got {text}"
            ))
        })
    };
    parsed.values(option).into_iter().map(parse).collect()
}
