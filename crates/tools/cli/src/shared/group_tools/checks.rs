//! The checks of a command line that the group tools share.

use super::session::Failure;
use crate::{
    args::options::{Opt, Parsed, flag},
    java::exception::Exception,
};

/// The options that name the new offsets of a reset.
pub(crate) const TARGETS: [&str; 8] = [
    "to-offset",
    "to-datetime",
    "by-duration",
    "to-earliest",
    "to-latest",
    "to-current",
    "shift-by",
    "from-file",
];

pub(crate) const NEW_GROUP: Opt = flag(
    "new-group",
    "Allow the reset to create a group that does not exist.",
)
.extension();

/// The further targets that only Ottla's tools have.
pub(crate) const OWN_TARGETS: [&str; 3] = ["since", "offset", "from-group"];

/// Refuses Ottla's options of a reset without a reset, or beside another of the `targets`.
pub(crate) fn own_targets(parsed: &Parsed, targets: &[&str]) -> Result<(), Failure> {
    for option in OWN_TARGETS {
        excludes(parsed, option, &[targets, &OWN_TARGETS].concat())?;
    }
    excludes(parsed, "partitions", &["from-file"])?;
    let mut options = OWN_TARGETS.into_iter().chain(["partitions", "new-group"]);
    options.try_for_each(|option| needs_one(parsed, option, &["reset-offsets"]))
}

/// Refuses the options that belong to `--describe` or `--list` without these, as jopt-simple does.
pub(crate) fn available(parsed: &Parsed) -> Result<(), Exception> {
    let (describes, lists) = (parsed.has("describe"), parsed.has("list"));
    // In the order in which jopt-simple names them.
    let options = [
        ("members", describes),
        ("offsets", describes),
        ("state", describes || lists),
        ("topology", describes),
        ("verbose", describes),
        ("type", lists),
    ];
    let unavailable: Vec<_> = (options.into_iter())
        .filter(|(name, is_available)| parsed.has(name) && !is_available)
        .map(|(name, _)| name)
        .collect();
    if unavailable.is_empty() || parsed.has("help") || parsed.has("version") {
        return Ok(());
    }
    let names = unavailable.join(", ");
    Err(Exception::new(
        "joptsimple.UnavailableOptionException",
        format!("Option(s) [{names}] are unavailable given other options on the command line"),
    ))
}

/// Refuses the command line with `message` if `is_wrong`.
pub(crate) fn refuse_if(is_wrong: bool, message: impl Into<String>) -> Result<(), Failure> {
    if is_wrong {
        return Err(Failure::Usage(message.into()));
    }
    Ok(())
}

pub(crate) fn count(parsed: &Parsed, options: &[&str]) -> usize {
    options.iter().filter(|name| parsed.has(name)).count()
}

/// The options as `[a], [b]`.
pub(crate) fn names(options: &[&str]) -> String {
    format!("[{}]", options.join("], ["))
}

pub(crate) fn bootstrap_server(parsed: &Parsed) -> Result<(), Failure> {
    let message = "Missing required argument \"[bootstrap-server]\"";
    refuse_if(!parsed.has("bootstrap-server"), message)
}

/// Refuses `option` without any of `needed`.
pub(crate) fn needs_one(parsed: &Parsed, option: &str, needed: &[&str]) -> Result<(), Failure> {
    let message = format!(
        "Option [{option}] takes one of these options: {}",
        names(needed)
    );
    refuse_if(parsed.has(option) && count(parsed, needed) == 0, message)
}

/// Refuses `option` together with any of `others`.
pub(crate) fn excludes(parsed: &Parsed, option: &str, others: &[&str]) -> Result<(), Failure> {
    for other in others.iter().filter(|other| **other != option) {
        let message = format!("Option \"[{option}]\" can't be used with option \"[{other}]\"");
        refuse_if(parsed.has(option) && parsed.has(other), message)?;
    }
    Ok(())
}

/// Refuses more than one of `options`.
pub(crate) fn at_most_one(parsed: &Parsed, options: &[&str]) -> Result<(), Failure> {
    (options.iter()).try_for_each(|option| excludes(parsed, option, options))
}

/// The checks of `--describe`. `groups` are the options that select groups.
pub(crate) fn describe(parsed: &Parsed, groups: &[&str]) -> Result<(), Failure> {
    const VIEWS: [&str; 3] = ["members", "offsets", "state"];
    if !parsed.has("describe") {
        return Ok(());
    }
    needs_one(parsed, "describe", groups)?;
    let message = format!(
        "Option [describe] takes at most one of these options: {}",
        names(&VIEWS)
    );
    refuse_if(count(parsed, &VIEWS) > 1, message)?;
    let message = "Option [describe] does not take a value for [state]";
    refuse_if(!parsed.values("state").is_empty(), message)
}

/// Refuses a reset with both `--dry-run` and `--execute`, or with neither if `needs_mode`.
pub(crate) fn reset_mode(parsed: &Parsed, needs_mode: bool) -> Result<(), Failure> {
    let modes = count(parsed, &["dry-run", "execute"]);
    let message = "Option [reset-offsets] only accepts one of [execute] and [dry-run]";
    refuse_if(modes > 1, message)?;
    let message = "Option [reset-offsets] takes the option: [execute] or [dry-run]";
    refuse_if(modes == 0 && needs_mode, message)
}
