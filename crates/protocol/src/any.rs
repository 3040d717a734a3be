//! Requests and responses of any API, for proxies, brokers and tools that read traffic.
//!
//! The functions that cover all APIs are `#[inline]`, so that only the programs that call them compile them.

use std::{borrow::Cow, ops::RangeInclusive};

use bytes::Bytes;
use ottla_types::ErrorCode;
use ottla_wire::{DecodeError, DecodeErrorKind, EncodeError, Frame, Reader, Writer};

use crate::{
    ApiKey, Request as _, Response as _, generated::each_api, messages::*, parse_request,
    parse_response,
};

macro_rules! message_enum {
    ($(#[$doc:meta])* $name:ident { $($key:literal $variant:ident $($path:ident)::+,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq)]
        #[non_exhaustive]
        #[allow(clippy::large_enum_variant, reason = "a box would cost an allocation, and prevent patterns")]
        pub enum $name<'a> {
            $(
                #[doc = concat!("API key ", $key, ".")]
                $variant($($path)::+<'a>),
            )*
        }

        impl<'a> $name<'a> {
            /// The API of the message.
            #[inline]
            #[must_use]
            pub fn api_key(&self) -> ApiKey {
                ApiKey(match self {
                    $(Self::$variant(_) => $key,)*
                })
            }

            /// The same message, copied so that it borrows nothing.
            #[inline]
            #[must_use]
            pub fn into_owned(self) -> $name<'static> {
                match self {
                    $(Self::$variant(it) => $name::$variant(it.into_owned()),)*
                }
            }

            /// Calls `visit` with each [topic name](crate#topic-names) in the message. It may replace the name.
            pub fn for_each_topic_name(&mut self, mut visit: impl FnMut(&mut Cow<'_, str>)) {
                self.retain_topics(|name| {
                    visit(name);
                    true
                });
            }

            /// Like [`for_each_topic_name`](Self::for_each_topic_name), but also removes the topics for which `keep` returns false.
            pub fn retain_topics(&mut self, keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
                match self {
                    $(Self::$variant(it) => it.retain_topics(keep),)*
                }
            }

            #[inline]
            fn decode_body(r: &mut Reader<'a>, api: ApiKey, version: i16) -> Result<Self, DecodeError> {
                match api.0 {
                    $($key => $($path)::+::decode(r, version).map(Self::$variant),)*
                    key => Err(r.error("API", DecodeErrorKind::UnknownType(key.into()))),
                }
            }

            #[inline]
            fn encode_body(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
                match self {
                    $(Self::$variant(it) => it.encode(w, version),)*
                }
            }
        }
    };
}

macro_rules! message_enums {
    ($($key:literal $variant:ident $($request:ident)::+, $($response:ident)::+;)*) => {
        message_enum! {
            /// A request of any API and version of Kafka 4.4.
            ///
            /// Start with [`decode`](Self::decode) or [`decode_shared`](Self::decode_shared), match the variants that you
            /// handle, and pass the request on with [`encode`](Self::encode).
            AnyRequest { $($key $variant $($request)::+,)* }
        }

        message_enum! {
            /// A response of any API and version of Kafka 4.4.
            ///
            /// A response names neither its API nor its version, so [`decode`](Self::decode) needs those of the request.
            /// An ApiVersions response with `UNSUPPORTED_VERSION` is always decoded and encoded at version 0.
            AnyResponse { $($key $variant $($response)::+,)* }
        }

        impl AnyRequest<'_> {
            /// The versions of an API that this type and [`AnyResponse`] have; `None` if they lack the API. A proxy
            /// limits its clients to them with [`AnyResponse::hide_unknown_versions`].
            #[inline]
            #[must_use]
            pub fn versions(api: ApiKey) -> Option<RangeInclusive<i16>> {
                let (min, max) = match api.0 {
                    $($key => ($($request)::+::MIN_VERSION, $($request)::+::MAX_VERSION),)*
                    _ => return None,
                };
                Some(min..=max)
            }
        }
    };
}

impl<'a> AnyRequest<'a> {
    /// Decodes a request, which borrows from `frame`. The frame has no length prefix, as
    /// [`FrameSplitter`](crate::FrameSplitter) returns it. As in Apache Kafka, bytes after the last field are ignored.
    ///
    /// # Errors
    /// [`DecodeErrorKind::UnknownType`] for an unknown API, and [`DecodeErrorKind::UnknownVersion`] for an unknown version;
    /// [`parse_request`] still reads the header of such a request. Other kinds if the bytes are malformed, or exceed the
    /// memory budget of [`Reader::new`].
    #[inline]
    pub fn decode(frame: &'a [u8]) -> Result<(RequestHeader<'a>, Self), DecodeError> {
        let (header, mut body) = parse_request(frame)?;
        let (api, version) = (ApiKey(header.request_api_key), header.request_api_version);
        Ok((header, Self::decode_body(&mut body, api, version)?))
    }

    /// Like [`decode`](Self::decode), but the result borrows nothing, so it can be queued or sent to another thread.
    /// Its record batches share the buffer of `frame`, and keep it alive. The other fields are copied.
    ///
    /// # Errors
    /// Those of [`decode`](Self::decode).
    #[inline]
    pub fn decode_shared(
        frame: &Bytes,
    ) -> Result<(RequestHeader<'static>, AnyRequest<'static>), DecodeError> {
        let (header, mut request) = AnyRequest::decode(frame)?;
        if let AnyRequest::Produce(it) = &mut request {
            let partitions = it
                .topic_data
                .iter_mut()
                .flat_map(|it| &mut it.partition_data);
            partitions
                .flat_map(|it| &mut it.records)
                .for_each(|it| it.share(frame));
        }
        Ok((header.into_owned(), request.into_owned()))
    }

    /// Encodes the request at the version in `header`, with that header and a length prefix. The header's API key is ignored.
    ///
    /// # Errors
    /// If the API has no such version, or a field is set that the version cannot express.
    #[inline]
    pub fn encode(&self, header: &RequestHeader<'_>) -> Result<Frame, EncodeError> {
        let (api, version) = (self.api_key(), header.request_api_version);
        let header = RequestHeader {
            request_api_key: api.0,
            ..header.clone()
        };
        let mut w = Writer::with_length_prefix();
        header.encode(&mut w, api.request_header_version(version))?;
        self.encode_body(&mut w, version)?;
        Ok(w.into_frame())
    }

    /// Whether a broker answers the request. It answers all but Produce requests with `acks` 0.
    #[must_use]
    pub fn expects_response(&self) -> bool {
        !matches!(self, Self::Produce(it) if it.acks == 0)
    }
}

impl<'a> AnyResponse<'a> {
    /// Decodes the response to a request of `api` and `version`, as [`AnyRequest::decode`] does a request.
    ///
    /// # Errors
    /// Those of [`AnyRequest::decode`].
    #[inline]
    pub fn decode(
        api: ApiKey,
        version: i16,
        frame: &'a [u8],
    ) -> Result<(ResponseHeader<'a>, Self), DecodeError> {
        let (header, mut body) = parse_response(api, version, frame)?;
        let unsupported = ErrorCode::UNSUPPORTED_VERSION.0.to_be_bytes();
        let is_fallback = api == ApiKey::API_VERSIONS && body.rest().starts_with(&unsupported);
        let version = if is_fallback { 0 } else { version };
        Ok((header, Self::decode_body(&mut body, api, version)?))
    }

    /// Like [`decode`](Self::decode), but the result borrows nothing, so it can be queued or sent to another thread.
    /// Its record batches share the buffer of `frame`, and keep it alive. The other fields are copied.
    ///
    /// # Errors
    /// Those of [`AnyRequest::decode`].
    #[inline]
    pub fn decode_shared(
        api: ApiKey,
        version: i16,
        frame: &Bytes,
    ) -> Result<(ResponseHeader<'static>, AnyResponse<'static>), DecodeError> {
        let (header, mut response) = AnyResponse::decode(api, version, frame)?;
        match &mut response {
            AnyResponse::Fetch(it) => {
                let partitions = it.responses.iter_mut().flat_map(|it| &mut it.partitions);
                partitions
                    .flat_map(|it| &mut it.records)
                    .for_each(|it| it.share(frame));
            }
            AnyResponse::ShareFetch(it) => {
                let partitions = it.responses.iter_mut().flat_map(|it| &mut it.partitions);
                partitions
                    .flat_map(|it| &mut it.records)
                    .for_each(|it| it.share(frame));
            }
            AnyResponse::FetchSnapshot(it) => {
                let partitions = it.topics.iter_mut().flat_map(|it| &mut it.partitions);
                partitions.for_each(|it| it.unaligned_records.share(frame));
            }
            _ => {}
        }
        Ok((header.into_owned(), response.into_owned()))
    }

    /// Encodes the response, with `header` and a length prefix. `version` and the correlation id must be those of the request.
    ///
    /// # Errors
    /// If the API has no such version, or a field is set that the version cannot express.
    #[inline]
    pub fn encode(&self, version: i16, header: &ResponseHeader<'_>) -> Result<Frame, EncodeError> {
        let version = match self {
            Self::ApiVersions(it) if it.error_code == ErrorCode::UNSUPPORTED_VERSION => 0,
            _ => version,
        };
        let mut w = Writer::with_length_prefix();
        header.encode(&mut w, self.api_key().response_header_version(version))?;
        self.encode_body(&mut w, version)?;
        Ok(w.into_frame())
    }
}

each_api! { message_enums }
