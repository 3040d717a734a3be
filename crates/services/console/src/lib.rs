//! A web console for Ottla and Apache Kafka clusters.
//!
//! [`Console`] builds an [`axum::Router`]. The console is an ordinary Kafka client: it can do what the listener allows
//! the visitor to do, and nothing more. It opens no connection and starts no task until somebody visits.
//!
//! ```no_run
//! use ottla_client::ClientConfig;
//! use ottla_console::Console;
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let router = Console::new(ClientConfig::new("localhost:9092")?).read_only(true).router();
//! axum::serve(tokio::net::TcpListener::bind("127.0.0.1:8080").await?, router).await?;
//! # Ok(())
//! # }
//! ```
//!
//! The module `pages` describes how to add a page.

mod assets;
pub mod backups;
mod change;
mod command;
mod console;
mod error;
mod exporter;
mod form;
mod format;
mod guard;
mod history;
mod lag;
mod linking;
mod mirrors;
mod node_identity;
mod outcomes;
mod pages;
mod refusal;
mod registry;
mod routing;
mod sampler;
mod session;
mod settings;
mod snapshot;
mod time_lag;
mod ui;
mod urls;
mod verdicts;
mod visit;

pub use console::Console;
pub use exporter::Exporter;
pub use node_identity::{NodeIdentity, Peers};
