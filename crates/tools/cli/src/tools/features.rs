//! `kafka-features`: describes and changes the feature levels of a cluster.

mod options;

use std::{collections::BTreeMap, ffi::OsString};

use ottla_client::{
    Admin, ClientError,
    admin::cluster::{FeatureUpdate, UpdateKind},
};
use ottla_metadata::{MetadataVersion, state::FEATURES};
use serde_json::json;

use crate::{
    args::{argparse::Matches, syntax::Syntax},
    io::{Io, Sink, lossy},
    print::output::{self, Format},
    shared::{
        admin_tool, connect,
        feature_levels::{print_dependencies, print_mapping, release},
        runtime,
        tool_error::ToolError,
    },
};
use options::PROGRAM;

pub(crate) const SYNTAX: Syntax = Syntax::Argparse(&PROGRAM);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let matches = match PROGRAM.parse(&lossy(arguments), &io.out, &io.err) {
        Ok(matches) => matches,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        let result = execute(&matches, &io).await;
        result.unwrap_or_else(|error| error.report_message(&io))
    })
}

async fn execute(matches: &Matches, io: &Io) -> Result<i32, ToolError> {
    let format = admin_tool::format(
        matches,
        &["describe", "version-mapping", "feature-dependencies"],
    )?;
    match matches.command {
        "version-mapping" => print_mapping(matches.value("--release-version"), format, &io.out)?,
        "feature-dependencies" => {
            let levels = matches
                .values("--feature")
                .iter()
                .map(|it| name_and_level(it));
            print_dependencies(levels, format, &io.out, |name, level| {
                format!("No feature:{name} with feature level {level}")
            })?;
        }
        command => {
            let properties = connect::properties_of(matches.value("--command-config"), &io.err)?;
            let admin = match admin_tool::bootstrap(matches) {
                Ok(bootstrap) => connect::admin(bootstrap, &properties, &io.err)?,
                Err(message) => return Ok(PROGRAM.refuse(message, &io.err)),
            };
            match command {
                "describe" => {
                    describe(&admin, matches.integer("--node-id"), format, &io.out).await?;
                }
                _ => update(&admin, matches, &io.out).await?,
            }
        }
    }
    Ok(0)
}

async fn describe(
    admin: &Admin,
    node: Option<i32>,
    format: Format,
    out: &Sink,
) -> Result<(), ToolError> {
    if let Some(id @ ..0) = node {
        return Err(format!("Invalid node id {id}: must be non-negative.").into());
    }
    let features = admin.describe_features(node).await?;
    if format == Format::Json {
        let levels = features.levels.iter().map(|(name, levels)| {
            let version = MetadataVersion(levels.finalized).name();
            json!({
                "feature": name,
                "supportedMinVersion": levels.min,
                "supportedMaxVersion": levels.max,
                "finalizedVersionLevel": levels.finalized,
                "finalizedVersionName": version.filter(|_| name == MetadataVersion::FEATURE),
            })
        });
        let levels: Vec<_> = levels.collect();
        output::json(out, &json!({ "epoch": features.epoch, "features": levels }));
        return Ok(());
    }
    let epoch = features.epoch.map(|epoch| epoch.to_string());
    let epoch = epoch.as_deref().unwrap_or("-");
    for (name, levels) in &features.levels {
        let [min, max, finalized] =
            [levels.min, levels.max, levels.finalized].map(|level| level_text(name, level));
        out.line(format_args!(
            "Feature: {name:40}  SupportedMinVersion: {min:15}  SupportedMaxVersion: {max:15}  FinalizedVersionLevel: {finalized:15}  Epoch: {epoch}"
        ));
    }
    Ok(())
}

fn level_text(feature: &str, level: i16) -> String {
    if feature != MetadataVersion::FEATURE {
        return level.to_string();
    }
    let known = MetadataVersion::known().find(|version| version.0 == level);
    known.map_or_else(|| format!("UNKNOWN {level}"), |it| it.to_string())
}

/// `upgrade`, `downgrade` and `disable`.
async fn update(admin: &Admin, matches: &Matches, out: &Sink) -> Result<(), ToolError> {
    let verb = matches.command;
    let updates = updates(matches, out)?;
    if updates.is_empty() {
        return Err(format!("You must specify at least one feature to {verb}").into());
    }
    let is_dry_run = matches.has("--dry-run");
    let results = match admin.update_features(&updates, is_dry_run).await {
        Ok(results) => results,
        Err(ClientError::Argument(message)) => return Err(message.as_ref().into()),
        Err(error) => {
            let names = updates.keys().cloned();
            names.map(|name| (name, Err(error.clone()))).collect()
        }
    };
    let (can_not, was) = if is_dry_run {
        ("Can not", "can be")
    } else {
        ("Could not", "was")
    };
    for ((name, update), result) in updates.iter().zip(results.values()) {
        let target = match verb {
            "disable" => String::new(),
            _ => format!(" to {}", update.level()),
        };
        match result {
            Ok(()) => out.line(format_args!("{name} {was} {verb}d{target}.")),
            Err(error) => out.line(format_args!("{can_not} {verb} {name}{target}. {error}")),
        }
    }
    match results.values().filter(|result| result.is_err()).count() {
        0 => Ok(()),
        failed => Err(format!("{failed} out of {} operation(s) failed.", updates.len()).into()),
    }
}

/// The changes that the command line asks for.
fn updates(matches: &Matches, out: &Sink) -> Result<BTreeMap<String, FeatureUpdate>, String> {
    let kind = match matches.command {
        "upgrade" => UpdateKind::Upgrade,
        _ if matches.has("--unsafe") => UpdateKind::UnsafeDowngrade,
        _ => UpdateKind::SafeDowngrade,
    };
    let mut updates = BTreeMap::new();
    let mut add = |name: &str, level| {
        let update = FeatureUpdate::new(level, kind).map_err(|error| error.to_string())?;
        match updates.insert(name.to_owned(), update) {
            Some(_) => Err(format!("Feature {name} was specified more than once.")),
            None => Ok(()),
        }
    };
    if let Some(name) = matches.value("--release-version") {
        if matches.has("--metadata") || matches.has("--feature") {
            return Err("Can not specify `release-version` with other feature flags.".to_owned());
        }
        let version = release(name, None)?;
        add(MetadataVersion::FEATURE, version.0)?;
        for feature in &FEATURES {
            let level = feature.default_level(version);
            if level > 0 || kind != UpdateKind::Upgrade {
                add(feature.name, level)?;
            }
        }
    }
    if let Some(name) = matches.value("--metadata") {
        out.line(" `metadata` flag is deprecated and may be removed in a future release.");
        add(MetadataVersion::FEATURE, release(name, None)?.0)?;
    }
    for argument in matches.values("--feature") {
        let (name, level) = match matches.command {
            "disable" => (argument.as_str(), 0),
            _ => name_and_level(argument)?,
        };
        add(name, level)?;
    }
    Ok(updates)
}

fn name_and_level(argument: &str) -> Result<(&str, i16), String> {
    let mistake = |reason: &str| format!("Can't parse feature=level string {argument}: {reason}.");
    let (name, level) = argument
        .split_once('=')
        .ok_or_else(|| mistake("equals sign not found"))?;
    let level = level.trim();
    let number = level
        .parse()
        .map_err(|_| mistake(&format!("unable to parse {level} as a short")))?;
    Ok((name.trim(), number))
}
