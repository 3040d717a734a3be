//! The messages of Apache Kafka's protocol: encode and decode every request, response and stored
//! record of Kafka 4.4, at every version.
//!
//! | To | Use |
//! |---|---|
//! | split the bytes of a connection into messages | [`read_frame`], or [`FrameSplitter`] without blocking |
//! | decode, change and encode any message, as a proxy does | [`AnyRequest`], [`AnyResponse`] |
//! | call one API, as a client does | [`encode_request`], [`parse_response`], [`messages`] |
//! | answer one API, as a broker does | [`parse_request`], [`encode_response`] |
//! | send an encoded message | [`Frame::write_to`] |
//! | rename or hide topics | [`AnyRequest::for_each_topic_name`], [`AnyResponse::retain_topics`] |
//!
//! A proxy changes a request and passes it on, without a copy of its record batches. The examples `prefixing_proxy`
//! and `logging_proxy` are complete ones, which also rewrite the addresses of brokers.
//!
//! ```
//! use std::{error::Error, net::TcpStream};
//!
//! use ottla_protocol::{AnyRequest, Bytes};
//!
//! fn forward(frame: &Bytes, broker: &TcpStream) -> Result<(), Box<dyn Error>> {
//!     let (header, mut request) = AnyRequest::decode_shared(frame)?;
//!     if let AnyRequest::Metadata(metadata) = &mut request && header.request_api_version >= 4 {
//!         metadata.allow_auto_topic_creation = false;
//!     }
//!     Ok(request.encode(&header)?.write_to(broker)?)
//! }
//! ```
//!
//! A client asks a broker for its topics:
//!
//! ```no_run
//! use std::{error::Error, net::TcpStream};
//!
//! use ottla_protocol::{
//!     ApiKey, Bytes, Request, encode_request, parse_response, read_frame,
//!     messages::{MetadataRequest, MetadataResponse, RequestHeader},
//! };
//!
//! /// Sends a request of any API, and returns the response, without its length prefix.
//! fn call(
//!     broker: &mut TcpStream,
//!     version: i16,
//!     request: &impl Request,
//! ) -> Result<Bytes, Box<dyn Error>> {
//!     let header = RequestHeader {
//!         correlation_id: 1,
//!         client_id: Some("example".into()),
//!         ..RequestHeader::default()
//!     };
//!     encode_request(version, &header, request)?.write_to(&*broker)?;
//!     Ok(read_frame(broker, 100 << 20)?.ok_or("the broker has closed the connection")?)
//! }
//!
//! let mut broker = TcpStream::connect("localhost:9092")?;
//! let request = MetadataRequest { topics: None, ..MetadataRequest::default() };
//! let frame = call(&mut broker, 12, &request)?;
//! let (header, mut body) = parse_response(ApiKey::METADATA, 12, &frame)?;
//! assert_eq!(header.correlation_id, 1);
//! for topic in MetadataResponse::decode(&mut body, 12)?.topics {
//!     println!("{}: {} partitions", topic.name.unwrap_or_default(), topic.partitions.len());
//! }
//! # Ok::<(), Box<dyn Error>>(())
//! ```
//!
//! A broker decodes requests and encodes responses:
//!
//! ```
//! use ottla_protocol::{
//!     ApiKey, ErrorCode, FrameSplitter, encode_response, parse_request,
//!     messages::{MetadataRequest, MetadataResponse, metadata_response::MetadataResponseTopic},
//! };
//! # use ottla_protocol::{
//! #     encode_request, messages::{RequestHeader, metadata_request::MetadataRequestTopic},
//! # };
//! # let topic = MetadataRequestTopic { name: Some("orders".into()), ..Default::default() };
//! # let request = MetadataRequest { topics: Some(vec![topic]), ..Default::default() };
//! # let received = encode_request(12, &RequestHeader::default(), &request)?.to_vec()?;
//!
//! // The splitter takes bytes as they arrive, and returns whole requests.
//! let mut splitter = FrameSplitter::new(100 << 20);
//! splitter.push(&received);
//! while let Some(frame) = splitter.next_frame()? {
//!     let (header, mut body) = parse_request(&frame)?;
//!     let (version, id) = (header.request_api_version, header.correlation_id);
//!     assert_eq!(ApiKey(header.request_api_key), ApiKey::METADATA);
//!     let request = MetadataRequest::decode(&mut body, version)?;
//!
//!     let unknown_topics = request.topics.unwrap_or_default().into_iter().map(|topic| {
//!         MetadataResponseTopic {
//!             name: topic.name,
//!             error_code: ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
//!             ..MetadataResponseTopic::default()
//!         }
//!     });
//!     let response = MetadataResponse {
//!         topics: unknown_topics.collect(),
//!         ..MetadataResponse::default()
//!     };
//!     let answer = encode_response(version, id, &response)?.to_vec()?;
//! #   let (_, mut body) = ottla_protocol::parse_response(ApiKey::METADATA, 12, &answer[4..])?;
//! #   let decoded = MetadataResponse::decode(&mut body, 12)?;
//! #   assert_eq!(decoded.topics[0].name.as_deref(), Some("orders"));
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Messages
//!
//! The module [`messages`] has a struct for each message, such as [`messages::FetchRequest`]. The
//! structs that a message consists of are in a module of its name, such as
//! [`messages::fetch_request`]. All names are those of Kafka's message definitions. Start from
//! `default()`, and set the fields that you need. Its values are those of the protocol, and not always
//! useful: with a `timeout_ms` of 0 a broker deletes topics, but answers `REQUEST_TIMED_OUT`.
//!
//! Decoded strings and byte arrays are `Cow`s that borrow from the frame; `into_owned` returns a
//! value without that borrow. To set such a field, write `"text".into()`.
//!
//! A `records` field holds [`Records`]: record batches as bytes, which this crate neither reads nor
//! builds. The crate `ottla-records` does: pass it the bytes of [`Records::as_slice`], which
//! decoded records always have, and put the batch that it builds in `Some(Records::View(&batch))`.
//!
//! # Versions
//!
//! Each API has a number, its [`ApiKey`], and a range of versions; [`ApiKey::versions`] has those of this
//! crate. A client first asks which versions the broker supports, with an
//! [`ApiVersionsRequest`](messages::ApiVersionsRequest) at the highest version it knows, and then uses the
//! highest version that both support:
//!
//! ```
//! use ottla_protocol::{
//!     ApiKey,
//!     messages::{ApiVersionsRequest, ApiVersionsResponse},
//! };
//!
//! let request = ApiVersionsRequest {
//!     client_software_name: "my-client".into(),
//!     client_software_version: "1.0".into(),
//!     ..ApiVersionsRequest::default()
//! };
//!
//! fn version_for(api: ApiKey, broker: &ApiVersionsResponse<'_>) -> Option<i16> {
//!     let range = broker.api_keys.iter().find(|range| range.api_key == api.0)?;
//!     api.highest_common_version(range.min_version..=range.max_version)
//! }
//! ```
//!
//! A broker that does not support the version of the ApiVersions request itself responds at version 0, with
//! the error code `UNSUPPORTED_VERSION` and its versions. A client that cannot decode the response at the
//! version of its request decodes it at version 0, and asks again at a version that both support, or at
//! version 0 if the broker gave none, as those before Kafka 2.4 do.
//!
//! Encoding or decoding a request or response fails at a version that its type does not have. [`parse_request`] reads the
//! header at every API and version, because a broker has to respond to some that it does not support. To refuse a
//! request with bytes after its last field, call [`Reader::finish`] after decoding it. The types of stored records and
//! of the consumer protocol do not check the version, since Kafka reads some of them at versions that it does not know.
//!
//! The documentation of each field gives its versions. If you set a field that the chosen version lacks, encoding fails with
//! an [`EncodeError`] that names it, unless the message means the same without it. Hints such as `rack_id` are left out, and
//! so are `unknown_tags` and checks that an older broker cannot make, such as `current_leader_epoch`.
//!
//! Newer versions of several APIs identify a topic by its id instead of its name. Set both, and the request can be encoded
//! at every version:
//!
//! ```
//! use ottla_protocol::{
//!     Uuid, encode_request,
//!     messages::{ProduceRequest, RequestHeader, produce_request::TopicProduceData},
//! };
//!
//! let topic = TopicProduceData { name: "orders".into(), ..Default::default() };
//! let mut request = ProduceRequest { topic_data: vec![topic], ..Default::default() };
//! let header = RequestHeader::default();
//! assert_eq!(
//!     encode_request(13, &header, &request).unwrap_err().to_string(),
//!     "TopicProduceData::name: is not sent in version 13. Set `topic_id`, or choose another version"
//! );
//!
//! request.topic_data[0].topic_id = Uuid([7; 16]); // From a Metadata response.
//! assert!(encode_request(13, &header, &request).is_ok());
//! assert!(encode_request(12, &header, &request).is_ok());
//! ```
//!
//! # Topic names
//!
//! `for_each_topic_name` visits and may replace the topic names of any request or response. `retain_topics` can also remove
//! a topic: the innermost list entry or nullable struct that holds its name. Both are methods of [`AnyRequest`] and
//! [`AnyResponse`], and of the traits [`Request`] and [`Response`].
//!
//! ```
//! use ottla_protocol::{Request, messages::DeleteTopicsRequest};
//!
//! let topic_names = vec!["orders".into(), "payroll".into()];
//! let mut request = DeleteTopicsRequest { topic_names, ..Default::default() };
//! request.retain_topics(|name| name != "payroll");
//! request.for_each_topic_name(|name| name.to_mut().insert_str(0, "test."));
//! assert_eq!(request.topic_names, ["test.orders"]);
//! ```
//!
//! Both methods reach every field that holds a topic's name, and the names of config and ACL resources whose type is topic. The name
//! of a prefixed ACL is only the beginning of topic names. They do not reach:
//!
//! - null and empty names, and topics that a message identifies only by id;
//! - the ACL wildcard `*`, and ACL filters for any resource type;
//! - regular expressions, such as `subscribed_topic_regex`;
//! - names within bytes or text, other than the subscriptions and assignments of consumers in classic groups: an assignor's user
//!   data, the request in an `Envelope`, records, unknown tags, config values and error messages.
//!
//! A name of over 32 KiB cannot be encoded, and leaves a classic group's subscription or assignment empty.
//! Removing the topic of `next_cursor` in a DescribeTopicPartitions response removes the cursor, so the client stops at that
//! page. The filter of a DescribeAcls request can be renamed, but not removed.
//!
//! # Stored records
//!
//! [`metadata`], [`group`], [`transaction`] and [`share`] decode the records of Kafka's internal
//! topics. With the feature `json`, the module `json` converts messages and records from and to the JSON form that
//! Kafka's tools print.
//!
//! # Guarantees
//!
//! - P1: decoding never panics, and `decode` does not copy text and bytes.
//! - P2: a value that can be encoded at a version is decoded to the same value at that version,
//!   also the tagged fields that this crate does not know.
//!
//! This crate opens no connections, and does not know what a message does. Only Ottla itself needs the module [`broker`].
//! The code of the messages is generated from `schema/` by `cargo xtask codegen`.
//!
//! Spec: the message definitions of Apache Kafka 4.4; KIP-482 (flexible versions).

mod any;
mod api_key;
pub mod broker;
mod frame;
#[allow(
    missing_docs,
    unused_variables,
    unused_mut,
    unreachable_pub,
    clippy::all,
    clippy::too_many_lines,
    clippy::use_self,
    reason = "generated: fields carry the names of the protocol"
)]
#[rustfmt::skip]
mod generated;
pub mod hash;
#[cfg(feature = "json")]
pub mod json;
mod persisted;
mod prelude;
mod proxying;
mod records;
mod splitter;
mod topic_names;

/// Every message and stored record: a struct for each, and a module for the structs within it.
pub mod messages {
    pub use crate::generated::*;
}

pub use any::{AnyRequest, AnyResponse};
pub use api_key::ApiKey;
#[doc(no_inline)]
pub use bytes::Bytes;
pub use frame::{
    Request, Response, encode_request, encode_response, parse_request, parse_response,
};
pub use ottla_types::{ErrorCode, Uuid};
pub use ottla_wire::{
    Chunk, DecodeError, DecodeErrorKind, EncodeError, EncodeErrorKind, Frame, Reader, UnknownTags,
    Writer,
};
pub use persisted::{RecordError, group, metadata, share, transaction};
pub use records::Records;
pub use splitter::{FrameError, FrameSplitter, read_frame};

/// Runs the program in the README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
