//! The check of a posted form: its size and its CSRF token.

use axum::{
    body::{Bytes, to_bytes},
    extract::Request,
    http::{HeaderValue, StatusCode},
};
use subtle::ConstantTimeEq as _;

use crate::error::{Error, Result};

/// The most fields of a form.
const MAX_FIELDS: usize = 50_000;

/// Reads a body of at most `limit` bytes, and requires `expected` in its field `csrf` or in `x-csrf-token`.
pub(super) async fn check(
    request: Request,
    expected: &str,
    limit: usize,
) -> Result<Request<Bytes>> {
    let (parts, body) = request.into_parts();
    let too_large = || {
        let size = crate::format::bytes(limit);
        let message =
            format!("The request is incomplete, or has more than {size} or {MAX_FIELDS} fields.");
        Error::new(StatusCode::PAYLOAD_TOO_LARGE, message)
    };
    let body = to_bytes(body, limit).await.map_err(|_| too_large())?;
    if body.split(|it| *it == b'&').count() > MAX_FIELDS {
        return Err(too_large());
    }
    let field = form_urlencoded::parse(&body).find(|(name, _)| name == "csrf");
    let header = parts.headers.get("x-csrf-token").map(HeaderValue::as_bytes);
    let token = header.or_else(|| field.as_ref().map(|(_, value)| value.as_bytes()));
    if !bool::from(token.unwrap_or_default().ct_eq(expected.as_bytes())) {
        return Err(Error::forbidden(
            "The form is out of date. Reload its page and try again.",
        ));
    }
    Ok(Request::from_parts(parts, body))
}
