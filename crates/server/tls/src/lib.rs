//! TLS for Kafka's connections, configured with the `ssl.*` settings of Apache Kafka.
//!
//! [`Settings`] describes the stores and protocols. [`Context::load`] reads and checks the stores, and the context then
//! opens [`TlsStream`]s as a client or as a server. The protocol is implemented by rustls, the cryptography by aws-lc.
//!
//! ```no_run
//! use ottla_tls::{Context, Settings, TrustStore};
//! use tokio::net::TcpStream;
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let mut settings = Settings::default();
//! settings.trust_store = Some(TrustStore::PemFile("ca.pem".into()));
//! let context = Context::load(&settings)?;
//!
//! let socket = TcpStream::connect("kafka.example.com:9093").await?;
//! let stream = context.connect("kafka.example.com", socket).await?;
//! println!("connected to {:?}", stream.peer_subject());
//! # Ok(())
//! # }
//! ```

mod authority;
mod ber;
mod certificate;
mod context;
mod error;
mod fuzzing;
mod host;
mod https;
mod keys;
mod name;
mod peer_trust;
mod protocols;
mod revocation;
mod rotation;
mod settings;
mod store;
mod stream;
mod trust;
mod verifier;

pub use authority::{Authority, Issued};
pub use certificate::Certificate;
pub use context::Context;
pub use error::{ConfigError, TlsError};
pub use fuzzing::fuzz_chain;
pub use https::https_agent;
pub use rotation::{RotationRules, SharedContext};
pub use settings::{ClientAuth, KeyStore, Settings, TrustStore};
pub use store::fuzz;
pub use stream::TlsStream;
/// The HTTP client of [`https_agent`].
pub use ureq;
