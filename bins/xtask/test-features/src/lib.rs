//! An empty crate whose manifest lets `cargo run` and `cargo test --workspace` share their libraries.
//!
//! Cargo compiles a library once for each set of features, and all crates above it too. Dev-dependencies add features only
//! when tests are built. This crate enables the same features whenever the whole workspace is selected, as it is for
//! `cargo run` without `-p`. `cargo xtask tidy` reports a feature that is missing here.
//!
//! Nothing depends on this crate, so `cargo build --release -p ottla` has none of these features.

// Without these imports, Cargo warns of unused dependencies.
use {getrandom as _, ottla_raft as _, tokio as _, zerocopy as _};
