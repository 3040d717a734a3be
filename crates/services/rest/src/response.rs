//! The responses of the API.

use std::{convert::Infallible, io};

use axum::{
    body::Body,
    http::{HeaderValue, StatusCode, header},
    response::Response,
};
use bytes::Bytes;
use futures_util::{Stream, stream};
use serde_json::Value;

use crate::{error::Refusal, limits::Claim, media};

/// The size of the pieces of a large body. The server copies each piece to a buffer that lives as long as the connection.
const PIECE_BYTES: usize = 32 << 10;

/// A body with the claim that accounts for it.
struct Claimed {
    text: String,
    _claim: Option<Claim>,
}

impl AsRef<[u8]> for Claimed {
    fn as_ref(&self) -> &[u8] {
        self.text.as_bytes()
    }
}

fn pieces(text: String, claim: Option<Claim>) -> impl Stream<Item = Result<Bytes, Infallible>> {
    let mut rest = Bytes::from_owner(Claimed {
        text,
        _claim: claim,
    });
    stream::iter(std::iter::from_fn(move || {
        let piece = rest.split_to(rest.len().min(PIECE_BYTES));
        (!piece.is_empty()).then_some(Ok(piece))
    }))
}

fn with_type(media_type: &'static str, body: Body) -> Response {
    let mut response = Response::new(body);
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
    response
}

/// A response with `text`. `claim` is kept until the text is written.
pub(crate) fn text(media_type: &'static str, text: String, claim: Option<Claim>) -> Response {
    let length = text.len();
    if length <= PIECE_BYTES {
        return with_type(media_type, text.into());
    }
    let mut response = with_type(media_type, Body::from_stream(pieces(text, claim)));
    response
        .headers_mut()
        .insert(header::CONTENT_LENGTH, length.into());
    response
}

/// A response whose body is produced while the client reads it. An error breaks the connection off.
pub(crate) fn stream(
    media_type: &'static str,
    pieces: impl Stream<Item = io::Result<Bytes>> + Send + 'static,
) -> Response {
    let mut response = with_type(media_type, Body::from_stream(pieces));
    // Without this header, nginx holds the chunks back.
    response
        .headers_mut()
        .insert("x-accel-buffering", HeaderValue::from_static("no"));
    response
}

pub(crate) fn json(body: &Value) -> Response {
    text(media::V2, body.to_string(), None)
}

pub(crate) fn with_status(status: StatusCode, mut response: Response) -> Response {
    *response.status_mut() = status;
    response
}

pub(crate) fn refusal(refusal: &Refusal) -> Response {
    let mut response = with_status(refusal.status(), json(&refusal.to_json()));
    if refusal.is_temporary() {
        response.headers_mut().insert(header::RETRY_AFTER, 1.into());
    }
    response
}
