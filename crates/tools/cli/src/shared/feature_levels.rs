//! The feature levels of releases and the dependencies between features, as `storage` and `features` print
//! them. Errors are messages in the words of Apache Kafka.

use ottla_metadata::{
    MetadataVersion,
    state::{FEATURES, Feature},
};
use serde_json::{Value, json};

use crate::{
    io::Sink,
    print::output::{self, Format},
    shared::tool_error::ToolError,
};

/// The metadata version of the release `name`, at most `newest`.
pub(crate) fn release(
    name: &str,
    newest: Option<MetadataVersion>,
) -> Result<MetadataVersion, String> {
    let allowed = |version: &MetadataVersion| newest.is_none_or(|newest| *version <= newest);
    let version: Option<MetadataVersion> = name.parse().ok();
    version.filter(allowed).ok_or_else(|| {
        let names: Vec<_> = MetadataVersion::known()
            .filter(allowed)
            .filter_map(MetadataVersion::name)
            .collect();
        format!(
            "Unknown metadata.version '{name}'. Supported metadata.version are: {}",
            names.join(", ")
        )
    })
}

/// Prints the level of each feature in the release `name`, or else in the latest one.
pub(crate) fn print_mapping(name: Option<&str>, format: Format, out: &Sink) -> Result<(), String> {
    let latest = MetadataVersion::LATEST.to_string();
    let name = name.unwrap_or(&latest);
    let version = release(name, None)?;
    if format == Format::Json {
        let levels = FEATURES
            .iter()
            .map(|it| (it.name, it.default_level(version)));
        let levels = std::iter::once((MetadataVersion::FEATURE, version.0)).chain(levels);
        output::json(out, &levels.collect());
        return Ok(());
    }
    out.line(format_args!("metadata.version={} ({name})", version.0));
    for feature in &FEATURES {
        let level = feature.default_level(version);
        out.line(format_args!("{}={level}", feature.name));
    }
    Ok(())
}

/// Prints the dependencies of feature levels. `unknown_level` returns the tool's message for a level that a
/// feature does not have.
pub(crate) fn print_dependencies<'a, E: Into<ToolError>>(
    levels: impl Iterator<Item = Result<(&'a str, i16), E>>,
    format: Format,
    out: &Sink,
    unknown_level: fn(&str, i16) -> String,
) -> Result<(), ToolError> {
    let mut documents = Vec::new();
    for level in levels {
        let (name, level) = level.map_err(Into::<ToolError>::into)?;
        match (format, dependency(name, level, unknown_level)?) {
            (Format::Json, needs) => {
                let needs = needs.map(|it| (MetadataVersion::FEATURE, it.0));
                documents.push(
                    json!({"feature": name, "level": level, "requires": Value::from_iter(needs)}),
                );
            }
            (Format::Text, Some(needs)) => {
                let text = needs.name().unwrap_or_default();
                out.line(format_args!("{name}={level} requires:"));
                out.line(format_args!("    metadata.version={} ({text})", needs.0));
            }
            (Format::Text, None) if name == MetadataVersion::FEATURE => {
                let text = MetadataVersion(level).name().unwrap_or_default();
                out.line(format_args!("{name}={level} ({text}) has no dependencies."));
            }
            (Format::Text, None) => out.line(format_args!("{name}={level} has no dependencies.")),
        }
    }
    if format == Format::Json {
        output::json(out, &documents.into());
    }
    Ok(())
}

/// The metadata version that a feature level needs, if any.
fn dependency(
    name: &str,
    level: i16,
    unknown_level: fn(&str, i16) -> String,
) -> Result<Option<MetadataVersion>, String> {
    if name == MetadataVersion::FEATURE {
        if !MetadataVersion::known().any(|known| known.0 == level) {
            return Err(format!("Unknown metadata.version {level}"));
        }
        return Ok(None);
    }
    let feature = Feature::named(name).ok_or_else(|| format!("Unknown feature: {name}"))?;
    if !(0..=feature.max).contains(&level) {
        return Err(unknown_level(name, level));
    }
    Ok((level > 0 && feature.needs > MetadataVersion::MINIMUM).then_some(feature.needs))
}
