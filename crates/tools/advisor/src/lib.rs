//! Judgements about a cluster: its health, the causes of its problems, and plans that even out its load.
//!
//! Everything here works through [`ottla_client::Admin`], so the cluster may be Ottla or Apache Kafka. The command-line
//! tools, the console and the broker's automatic balancing share this code.
//!
//! This crate is internal to Ottla. Its API may change in any release.

pub mod balance;
pub mod health;
pub mod overview;
mod text;
pub mod tiering;
pub mod why;
