//! The command line of `ottla restore`.

use clap::{Parser, value_parser};
use jiff::Timestamp;
use ottla_backup::restore::Options;
use ottla_operations::records::{InvalidTime, parse_time};
use ottla_types::Uuid;

use crate::{
    print::output::Format,
    shared::{bucket::BucketOptions, connect::Connection},
};

/// Rebuild topics, or a whole lost cluster, from the bucket of tiered storage
///
/// Shows a plan with everything that will be missing. With --execute, it writes the records to a running cluster at their
/// original offsets, with the topics' settings, ACLs and group offsets. The bucket is only read. An interrupted restore
/// continues when the same command is run again.
#[derive(Debug, Parser)]
#[command(
    name = "restore",
    bin_name = "ottla restore",
    mut_arg("bucket", |it| it.required_unless_present("enable_retention")),
    after_help = "Exit codes: 0 nothing is known to be missing, 1 obstacles or failures, 2 wrong arguments, 3 success, but the plan names something as missing."
)]
#[expect(clippy::struct_excessive_bools, reason = "options of a command line")]
pub(super) struct Arguments {
    #[command(flatten)]
    pub(super) connection: Connection,
    #[command(flatten)]
    pub(super) bucket: BucketOptions,
    /// Carry the plan out
    #[arg(long)]
    pub(super) execute: bool,
    /// Restore only this topic; may be repeated. The id chooses among deleted topics of one name
    #[arg(long, value_name = "NAME[:ID]")]
    topic: Vec<String>,
    /// Leave this topic out; may be repeated
    #[arg(long, value_name = "NAME", conflicts_with = "topic")]
    exclude: Vec<String>,
    /// Give the only --topic this name
    #[arg(long = "as", value_name = "NAME", requires = "topic")]
    new_name: Option<String>,
    /// Restore up to this time: 2026-03-01T14:30Z, an age such as 2h, or milliseconds since the epoch
    #[arg(long, value_name = "TIME", value_parser = time)]
    until: Option<i64>,
    /// The backup: NAME/TIME as `ottla backup list` shows it, NAME for a cluster's newest, or none for the segments alone
    #[arg(long, value_name = "BACKUP", allow_hyphen_values = true)]
    backup: Option<String>,
    /// The least number of partitions of a topic that no backup lists
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(i32).range(1..))]
    partitions: Option<i32>,
    /// The replication factor, in place of the original one
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(i16).range(1..))]
    replication_factor: Option<i16>,
    /// A topic setting, in place of the original one; may be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = setting)]
    config: Vec<(String, String)>,
    /// Leave out the unreadable segment with this id; may be repeated
    #[arg(long, value_name = "ID", allow_hyphen_values = true, value_parser = segment_id)]
    skip_segment: Vec<Uuid>,
    /// Restore no ACLs
    #[arg(long)]
    no_acls: bool,
    /// Restore no group offsets
    #[arg(long)]
    no_groups: bool,
    /// Restore nothing, but give restored topics their retention back
    #[arg(long, conflicts_with_all = [
        "bucket", "server_config", "bucket_property", "new_name", "until", "backup", "partitions",
        "replication_factor", "config", "skip_segment", "no_acls", "no_groups",
    ])]
    pub(super) enable_retention: bool,
    /// The format of the answer
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    pub(super) output: Format,
}

fn time(text: &str) -> Result<i64, InvalidTime> {
    parse_time(text, Timestamp::now().as_millisecond())
}

fn setting(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE")?;
    Ok((key.to_owned(), value.to_owned()))
}

fn segment_id(text: &str) -> Result<Uuid, &'static str> {
    text.parse().or(Err("expected an id of 22 characters"))
}

impl Arguments {
    pub(super) fn options(&self) -> Options {
        let mut options = Options::default();
        options.topics.clone_from(&self.topic);
        options.excluded.clone_from(&self.exclude);
        options.new_name.clone_from(&self.new_name);
        options.until = self.until;
        options.backup.clone_from(&self.backup);
        options.partitions = self.partitions;
        options.replication_factor = self.replication_factor;
        options.settings.clone_from(&self.config);
        options.skipped_segments.clone_from(&self.skip_segment);
        options.skips_acls = self.no_acls;
        options.skips_groups = self.no_groups;
        options
    }
}
