//! The formats `idn-hostname` and `idn-email`. A name is valid if UTS 46 maps it to a valid ASCII name, as in a browser.

use std::sync::LazyLock;

use jsonschema::Validator;
use serde_json::json;

/// The longest host name in UTF-8. Punycode takes quadratic time.
const MAX_HOST_BYTES: usize = 4 * 253;

fn ascii_host(host: &str) -> Option<String> {
    (host.len() <= MAX_HOST_BYTES).then(|| idna::domain_to_ascii_strict(host).ok())?
}

pub(super) fn is_idn_hostname(text: &str) -> bool {
    ascii_host(text).is_some()
}

pub(super) fn is_idn_email(text: &str) -> bool {
    static EMAIL: LazyLock<Option<Validator>> = LazyLock::new(|| {
        let options = jsonschema::draft7::options()
            .offline()
            .should_validate_formats(true);
        options.build(&json!({"format": "email"})).ok()
    });
    let Some((local, host)) = text.rsplit_once('@') else {
        return false;
    };
    let host = if host.is_ascii() {
        Some(host.to_owned())
    } else {
        ascii_host(host)
    };
    // RFC 6531 allows any character beyond ASCII where a letter may be.
    let local = local.replace(|c: char| !c.is_ascii(), "a");
    EMAIL
        .as_ref()
        .zip(host)
        .is_some_and(|(email, host)| email.is_valid(&format!("{local}@{host}").into()))
}
