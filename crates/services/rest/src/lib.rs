//! A REST proxy: producing and consuming over HTTP, for Ottla or Apache Kafka.
//!
//! A [`Proxy`] serves version 2 of the API of Confluent's REST Proxy, version 3 for producing, reads by offset, server-sent
//! events and webhooks. It is only a client of the cluster, which a [`Remote`] describes. `openapi.yaml` describes the API.
//!
//! ```no_run
//! use ottla_client::{ClientConfig, Connector};
//! use ottla_rest::{Proxy, Remote, Settings};
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let cluster = Remote::new(Connector::from(ClientConfig::new("localhost:9092")?), []);
//! let listener = tokio::net::TcpListener::bind("127.0.0.1:8082").await?;
//! let proxy = Proxy::new(Settings::default(), listener.local_addr()?, cluster)?;
//! ottla_http::serve(listener, proxy.router(), proxy.options(), std::future::pending()).await;
//! # Ok(())
//! # }
//! ```
//!
//! - H1 Every Kafka request has the credentials of the HTTP caller. A consumer instance is visible only with the credentials that
//!   created it.
//! - H2 A reader never gets past a record that it was not given. A record that cannot be decoded ends the response.
//! - H3 An automatic commit covers only responses that were completely written. A response that was not is read again.
//!   With explicit commits, each read first returns the records that no commit has covered.
//! - H4 Bodies, instances, streams and buffered bytes are limited, and no login gets more than a quarter of a limit. A reader that is
//!   not read from gives its fetched records up when memory is scarce.

mod backend;
mod call;
mod caller;
mod error;
mod guard;
mod instances;
mod json;
mod limits;
mod media;
mod metrics;
mod produce;
mod proxy;
mod read;
mod response;
mod route;
mod settings;
mod topics;
mod upload;

pub use backend::Remote;
pub use backend::{Admission, Backend, Denial, logins};
pub use proxy::Proxy;
pub use settings::{InvalidSetting, Settings};
