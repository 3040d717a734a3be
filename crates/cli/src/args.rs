//! Command lines: the two parsers that reproduce Apache Kafka's, and the forms of option values.

pub(crate) mod argparse;
pub(crate) mod lists;
pub(crate) mod options;
pub(crate) mod principal;
pub(crate) mod suggest;
pub(crate) mod syntax;
