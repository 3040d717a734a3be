//! The options that `ottla balance` and `ottla drain` share.

use clap::value_parser;

use crate::{print::output::Format, shared::connect::Connection};

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    #[command(flatten)]
    pub(super) connection: Connection,
    /// Carry out the plan, and wait for its end. Continues an interrupted run of the same command
    #[arg(long, group = "action")]
    pub(super) execute: bool,
    /// Continue an interrupted run, with the options that it had
    #[arg(long, group = "action", conflicts_with_all = ["exclude", "disable_rack_aware", "topics"])]
    pub(super) resume: bool,
    /// Revert the moves that a run has not finished, and remove its throttle
    #[arg(long, group = "action", conflicts_with_all = ["exclude", "disable_rack_aware", "topics", "throttle"])]
    pub(super) cancel: bool,
    /// Bytes per second that each broker may send and receive for the moves, such as 1048576, 20MB or 1GiB
    /// [default: the broker's own replication throttle, or else 50MiB]
    #[arg(long, value_name = "RATE", value_parser = rate)]
    pub(super) throttle: Option<u64>,
    /// Brokers that neither get nor lose replicas, separated by commas
    #[arg(long, value_name = "BROKER", value_delimiter = ',', value_parser = value_parser!(i32).range(0..))]
    pub(super) exclude: Vec<i32>,
    /// Change only these topics, separated by commas
    #[arg(
        long,
        visible_alias = "topic",
        value_name = "TOPIC",
        value_delimiter = ','
    )]
    pub(super) topics: Vec<String>,
    /// Ignore the racks of the brokers
    #[arg(long)]
    pub(super) disable_rack_aware: bool,
    /// The output format
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t)]
    pub(super) output: Format,
}

/// A whole number with an optional unit. `K`, `M` and `G` alone are powers of 1024.
pub(crate) fn rate(text: &str) -> Result<u64, String> {
    let bare = text.trim().trim_end_matches("/s").parse().ok();
    let rate = bare.or_else(|| ottla_types::units::Quantity::ByteRate.parse(text));
    let rate = rate.filter(|rate| *rate > 0).map(i64::cast_unsigned);
    rate.ok_or_else(|| {
        "expected a positive whole number of bytes, such as 1048576, 20MB or 1GiB".to_owned()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_have_units() {
        for (text, expected) in [
            ("7", 7),
            ("20MB", 20_000_000),
            ("1.5k", 1536),
            ("1 GiB/s", 1 << 30),
        ] {
            assert_eq!(rate(text), Ok(expected));
        }
        for text in ["", "0", "-1", "M", "5x", "99999999999G"] {
            assert!(rate(text).is_err(), "{text}");
        }
    }
}
