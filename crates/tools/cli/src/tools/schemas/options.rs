//! The options of `ottla schemas`.

use clap::{ArgGroup, Args, Parser, Subcommand, ValueHint, value_parser};
use ottla_operations::schemas::{Format, Guid, Reference, SchemaId, Version};
use serde_json::Value;

use crate::{args::syntax::profile_option, print::output, shared::registry::format_named};

const CONNECTION: &str = "Connection";
const LEVELS: [&str; 7] = [
    "BACKWARD",
    "BACKWARD_TRANSITIVE",
    "FORWARD",
    "FORWARD_TRANSITIVE",
    "FULL",
    "FULL_TRANSITIVE",
    "NONE",
];
const MODES: [&str; 4] = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"];

/// List, register, check, delete and copy the schemas of a registry
///
/// The command works with any registry that has Confluent's REST API.
#[derive(Debug, Parser)]
#[command(
    name = "schemas",
    bin_name = "ottla schemas",
    arg = profile_option().global(true).help_heading(CONNECTION),
    after_help = "Examples:
  ottla schemas register orders-value order.avsc
  ottla schemas check orders-value order.avsc
  ottla schemas import --from http://old-registry:8081 --execute

Exit codes: 0 done; 1 failed; 2 wrong arguments; 3 the schema is incompatible, or the import has conflicts."
)]
pub(super) struct Arguments {
    #[command(subcommand)]
    pub(super) action: Action,
    /// The format of the result
    #[arg(
        long,
        global = true,
        value_enum,
        value_name = "FORMAT",
        default_value_t
    )]
    pub(super) output: output::Format,
    /// The URLs of the registry, separated by commas [default: schema.registry.url of the properties, SCHEMA_REGISTRY_URL, or the local registry]
    #[arg(long, global = true, value_name = "URL", help_heading = CONNECTION)]
    pub(super) schema_registry: Option<String>,
    /// A properties file with basic.auth.user.info, schema.registry.ssl.* and the like
    #[arg(long, global = true, value_name = "FILE", help_heading = CONNECTION)]
    pub(super) command_config: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(super) enum Action {
    /// List the subjects, or the versions of one
    List(List),
    /// Print a schema
    #[command(alias = "describe", alias = "get")]
    Show(Show),
    /// Add a schema to a subject
    #[command(alias = "add", alias = "create")]
    Register(Draft),
    /// Check whether a schema is compatible with a subject, and change nothing
    Check {
        #[command(flatten)]
        draft: Draft,
        /// Compare with this version only [default: those that the compatibility level names]
        #[arg(long, value_parser = version)]
        version: Option<Version>,
        /// Accept a subject that does not exist yet, and check only that the schema is valid
        #[arg(long)]
        new_subject: bool,
    },
    /// Delete a subject or one of its versions
    #[command(alias = "remove")]
    Delete(Delete),
    /// Show or change the compatibility level, the mode and other settings
    Config(Config),
    /// Print all schemas and settings as JSON
    Export,
    /// Copy the schemas and settings of an export or another registry, with their ids
    Import(Import),
}

impl Action {
    /// The file that the action reads.
    pub(super) fn file(&self) -> Option<&str> {
        match self {
            Self::Register(draft) | Self::Check { draft, .. } => Some(&draft.file),
            Self::Import(import) => import.file.as_deref(),
            _ => None,
        }
    }
}

#[derive(Debug, Args)]
pub(super) struct List {
    /// The subject whose versions are listed
    pub(super) subject: Option<String>,
    /// Only the subjects that start with this text
    #[arg(long, value_name = "TEXT", conflicts_with = "subject")]
    pub(super) prefix: Option<String>,
    /// Include soft-deleted subjects and versions
    #[arg(long)]
    pub(super) deleted: bool,
}

#[derive(Debug, Args)]
pub(super) struct Show {
    /// The subject. With --id, it only selects the context
    #[arg(required_unless_present = "id")]
    pub(super) subject: Option<String>,
    /// A version number, or latest
    #[arg(long, default_value = "latest", value_parser = version, conflicts_with = "id")]
    pub(super) version: Version,
    /// The id or the GUID of the schema
    #[arg(long, value_parser = id)]
    pub(super) id: Option<SchemaId>,
}

#[derive(Debug, Args)]
pub(super) struct Draft {
    /// The subject, such as orders-value for the values of the topic orders
    pub(super) subject: String,
    /// The file with the schema, or - for standard input
    #[arg(value_hint = ValueHint::FilePath)]
    pub(super) file: String,
    /// avro, json or protobuf [default: recognized from the file's name and text]
    #[arg(long = "type", value_name = "TYPE", value_parser = format_named)]
    pub(super) format: Option<Format>,
    /// A schema that this one uses, by its Avro name, $ref or import path; may be repeated
    #[arg(long = "reference", value_name = "NAME=SUBJECT[@VERSION]", value_parser = reference)]
    pub(super) references: Vec<Reference>,
    /// Bring the schema into its normal form first
    #[arg(long)]
    pub(super) normalize: bool,
}

#[derive(Debug, Args)]
pub(super) struct Delete {
    /// The subject
    pub(super) subject: String,
    /// Only the version with this number
    #[arg(long, value_parser = value_parser!(i32).range(1..))]
    pub(super) version: Option<i32>,
    /// Remove what has been soft-deleted before. Records with these schemas may become unreadable
    #[arg(long)]
    pub(super) permanent: bool,
}

#[derive(Debug, Args)]
pub(super) struct Config {
    /// A subject, or a context such as :.staging: [default: the registry]
    pub(super) subject: Option<String>,
    /// Set the compatibility level
    #[arg(long, value_name = "LEVEL", value_parser = LEVELS, ignore_case = true)]
    pub(super) compatibility: Option<String>,
    /// Set the mode
    #[arg(long, value_parser = MODES, ignore_case = true)]
    pub(super) mode: Option<String>,
    /// Set another setting, such as normalize=true; may be repeated
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = setting)]
    pub(super) settings: Vec<(String, Value)>,
    /// Remove the subject's own settings and mode
    #[arg(long, requires = "subject", conflicts_with_all = ["compatibility", "mode", "settings"])]
    pub(super) reset: bool,
    /// Change the settings of a subject that has no schema yet
    #[arg(long, requires = "subject")]
    pub(super) new_subject: bool,
}

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("source").required(true))]
pub(super) struct Import {
    /// The file that `ottla schemas export` has written, or - for standard input
    #[arg(group = "source", value_hint = ValueHint::FilePath)]
    pub(super) file: Option<String>,
    /// The URLs of the registry to copy
    #[arg(long, group = "source", value_name = "URL")]
    pub(super) from: Option<String>,
    /// A properties file with the credentials and TLS settings for --from
    #[arg(long, value_name = "FILE", conflicts_with = "file")]
    pub(super) from_config: Option<String>,
    /// Make the changes. Without it, they are only counted
    #[arg(long)]
    pub(super) execute: bool,
}

fn version(text: &str) -> Result<Version, &'static str> {
    Version::parse(text).ok_or("expected latest or a number from 1")
}

fn id(text: &str) -> Result<SchemaId, &'static str> {
    let number = text.parse().ok().map(SchemaId::Number);
    (number.or_else(|| Guid::parse(text).map(SchemaId::Guid))).ok_or("expected a number or a GUID")
}

/// A reference. Its version is -1 for the latest.
fn reference(text: &str) -> Result<Reference, &'static str> {
    let (name, target) = text.split_once('=').unwrap_or_default();
    let versioned = target.rsplit_once('@');
    let versioned = versioned.and_then(|(subject, it)| Some((subject, Version::parse(it)?)));
    match versioned.unwrap_or((target, Version::Latest)) {
        (subject, _) if name.is_empty() || subject.is_empty() => {
            Err("expected NAME=SUBJECT or NAME=SUBJECT@VERSION")
        }
        (subject, Version::Number(number)) => Ok(Reference::new(name, subject, number)),
        (subject, _) => Ok(Reference::new(name, subject, -1)),
    }
}

/// A setting. Its value is a boolean, a JSON object, or else a string.
fn setting(text: &str) -> Result<(String, Value), &'static str> {
    let pair = text.split_once('=').filter(|(key, _)| !key.is_empty());
    let (key, value) = pair.ok_or("expected KEY=VALUE")?;
    if matches!(key, "compatibility" | "compatibilityLevel" | "mode") {
        return Err("use --compatibility or --mode");
    }
    let parsed = serde_json::from_str::<Value>(value).ok();
    let parsed = parsed.filter(|it| it.is_boolean() || it.is_object());
    Ok((key.to_owned(), parsed.unwrap_or_else(|| value.into())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_subject_of_a_reference_may_have_colons_and_at_signs() {
        assert_eq!(reference("a=:.c:s@2"), Ok(Reference::new("a", ":.c:s", 2)));
        assert_eq!(reference("a=s@t"), Ok(Reference::new("a", "s@t", -1)));
        for text in ["a", "=s", "a=", "a=@1"] {
            assert!(reference(text).is_err(), "{text}");
        }
    }
}
