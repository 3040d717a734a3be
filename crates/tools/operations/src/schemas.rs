//! A client for schema registries with Confluent's REST API, and the conversion of keys and values to and from JSON.
//!
//! [`RegistryClient`] makes the calls, over any [`Transport`]. [`Codec`] caches the schemas that records name. [`Decoder`] reads
//! the records of one topic as a [`Reading`] says, with or without a registry. [`Snapshot`] and [`ImportPlan`] copy a registry.
//!
//! ```no_run
//! use ottla_operations::{
//!     records::Content,
//!     schemas::{Codec, Credentials, Decoder, HttpTransport, IdPlace, Part, RegistryClient, Version},
//! };
//!
//! # async fn round_trip() -> Result<(), Box<dyn std::error::Error>> {
//! let tls = ottla_tls::Settings::from_properties(|_| None)?;
//! let transport = HttpTransport::new("http://localhost:8081", &tls, Credentials::None)?;
//! let codec = Codec::new(RegistryClient::new(transport));
//! let schema = codec.version("orders-value", Version::Latest).await?;
//! let encoded = schema.encode(r#"{"amount": 3}"#, None, IdPlace::Prefix)?;
//! let content = Content::new(None, Some(encoded.data), Vec::new());
//! if let Some(decoded) = Decoder::new("orders", Some(codec)).decode(Part::Value, &content).await {
//!     println!("{}", decoded?.text);
//! }
//! # Ok(())
//! # }
//! ```

mod client;
mod codec;
mod decoder;
mod entry;
mod error;
mod http;
mod import;
mod reading;
mod references;
mod settings;
mod snapshot;
mod transport;

pub use client::{RegistryClient, optional};
pub use codec::{Codec, Encoded, IdPlace, LoadedSchema};
pub(crate) use decoder::Raw;
pub use decoder::{DecodeError, Decoded, Decoder, Decoding, Part, SchemaUse};
pub use entry::{
    Compatibility, Config, Definition, Entry, Reference, SubjectVersion, Version, qualified,
};
pub use error::RegistryError;
pub use http::{Credentials, HttpTransport, MAX_RESPONSE_BYTES, REQUEST_TIMEOUT, TokenSource};
pub use import::ImportPlan;
pub use ottla_schemas::{
    Format,
    wire::{Guid, SchemaId},
};
pub use ottla_schemas::{
    Notation, Schema, json_key, limits,
    subjects::{context_prefix, topic_of},
};
pub use reading::Reading;
pub use settings::{URL_PROPERTY, is_registry_property};
pub use snapshot::Snapshot;
pub use transport::{Method, Request, Response, ResponseFuture, Transport};
