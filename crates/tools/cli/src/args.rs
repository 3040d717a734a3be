//! Command lines: the two parsers that reproduce Apache Kafka's, the slips that all parsers refuse, and the forms of
//! option values.

pub(crate) mod argparse;
pub(crate) mod lists;
pub(crate) mod options;
pub(crate) mod own;
pub(crate) mod principal;
pub(crate) mod slips;
pub(crate) mod suggest;
pub(crate) mod syntax;
