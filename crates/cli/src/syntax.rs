//! The option definitions of a tool, from which help, shell completion and man pages are derived.

use crate::{argparse::Program, options::Usage};

/// The option definitions of a tool, for the parser that the tool uses.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Syntax {
    /// A tool of Apache Kafka that uses jopt-simple.
    Jopt(&'static Usage),
    /// A tool of Apache Kafka that uses argparse4j.
    Argparse(&'static Program),
    /// A tool that only Ottla has.
    Clap(fn() -> clap::Command),
}
