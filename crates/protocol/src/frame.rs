//! Requests and responses with their headers, as they are sent over a connection.

use std::borrow::Cow;

use ottla_types::ErrorCode;
use ottla_wire::{DecodeError, EncodeError, Frame, Reader, Writer};

use crate::{
    ApiKey,
    messages::{RequestHeader, ResponseHeader},
};

/// A message that is sent as a request, for [`encode_request`].
pub trait Request {
    /// The API of the request.
    const API_KEY: ApiKey;

    /// Appends the message to `w`, without a header, at `version`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or the message has no such version.
    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError>;

    /// Calls `visit` with each [topic name](crate#topic-names) in the request. It may replace the name.
    fn for_each_topic_name(&mut self, mut visit: impl FnMut(&mut Cow<'_, str>)) {
        self.retain_topics(|name| {
            visit(name);
            true
        });
    }

    /// Like [`for_each_topic_name`](Self::for_each_topic_name), but also removes the topics for which `keep` returns false.
    fn retain_topics(&mut self, keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        // The generated code replaces this method in each message that has topic names.
        drop(keep);
    }
}

/// A message that is sent as a response, for [`encode_response`].
pub trait Response {
    /// The API of the response.
    const API_KEY: ApiKey;

    /// Appends the message to `w`, without a header, at `version`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or the message has no such version.
    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError>;

    /// Sets how long the client is throttled because of a quota. Does nothing for responses without
    /// a throttle time.
    fn set_throttle_time_ms(&mut self, _milliseconds: i32) {}

    /// Calls `visit` with each error code that the response has at `version`, including
    /// `ErrorCode::NONE`: that of the whole request, and those of its parts.
    fn for_each_error_code(&self, _version: i16, _visit: &mut impl FnMut(ErrorCode)) {}

    /// Calls `visit` with each [topic name](crate#topic-names) in the response. It may replace the name.
    fn for_each_topic_name(&mut self, mut visit: impl FnMut(&mut Cow<'_, str>)) {
        self.retain_topics(|name| {
            visit(name);
            true
        });
    }

    /// Like [`for_each_topic_name`](Self::for_each_topic_name), but also removes the topics for which `keep` returns false.
    fn retain_topics(&mut self, keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        // The generated code replaces this method in each message that has topic names.
        drop(keep);
    }
}

/// Encodes a request at `version`, with its header and the length prefix that precedes every
/// message on a connection.
///
/// `header` gives the correlation id and the client id. Its API key and version are ignored: those
/// of `R` and `version` are written. The broker's response has the same correlation id.
///
/// # Errors
/// If a field of `body` is set that `version` cannot express, or the message has no such version.
pub fn encode_request<R: Request>(
    version: i16,
    header: &RequestHeader<'_>,
    body: &R,
) -> Result<Frame, EncodeError> {
    let mut w = Writer::with_length_prefix();
    let header = RequestHeader {
        request_api_key: R::API_KEY.0,
        request_api_version: version,
        ..header.clone()
    };
    header.encode(&mut w, R::API_KEY.request_header_version(version))?;
    body.encode(&mut w, version)?;
    Ok(w.into_frame())
}

/// Encodes a response, with its header and the length prefix that precedes every message on a
/// connection. `version` and `correlation_id` must be those of the request.
///
/// # Errors
/// If a field of `body` is set that `version` cannot express, or the message has no such version.
pub fn encode_response<R: Response>(
    version: i16,
    correlation_id: i32,
    body: &R,
) -> Result<Frame, EncodeError> {
    let mut w = Writer::with_length_prefix();
    let header = ResponseHeader {
        correlation_id,
        ..ResponseHeader::default()
    };
    header.encode(&mut w, R::API_KEY.response_header_version(version))?;
    body.encode(&mut w, version)?;
    Ok(w.into_frame())
}

/// Decodes the header of a request. `frame` is the request without its length prefix, as
/// [`FrameSplitter`](crate::FrameSplitter) returns it.
///
/// Pass the returned reader to the `decode` of the message that the header's API key and version
/// name. Either may be unknown to [`ApiKey::versions`].
///
/// # Errors
/// If the header is incomplete or malformed.
pub fn parse_request(frame: &[u8]) -> Result<(RequestHeader<'_>, Reader<'_>), DecodeError> {
    let mut peek = Reader::new(frame);
    let key = ApiKey(peek.i16()?);
    let version = peek.i16()?;
    let mut reader = Reader::new(frame);
    let header = RequestHeader::decode(&mut reader, key.request_header_version(version))?;
    Ok((header, reader))
}

/// Decodes the header of a response. `frame` is the response without its length prefix, as
/// [`FrameSplitter`](crate::FrameSplitter) returns it.
///
/// `api` and `version` are those of the request: a response does not say what it responds to. The
/// header's correlation id is that of the request. Pass the returned reader to the `decode` of the
/// response's message.
///
/// # Errors
/// If the header is incomplete or malformed.
pub fn parse_response(
    api: ApiKey,
    version: i16,
    frame: &[u8],
) -> Result<(ResponseHeader<'_>, Reader<'_>), DecodeError> {
    let mut reader = Reader::new(frame);
    let header = ResponseHeader::decode(&mut reader, api.response_header_version(version))?;
    Ok((header, reader))
}
