//! The feature levels of releases and the dependencies between features, as `storage` and `features` print
//! them. Errors are messages in the words of Apache Kafka.

use ottla_metadata::{FEATURES, Feature, MetadataVersion};

use crate::io::Sink;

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
pub(crate) fn print_mapping(name: Option<&str>, out: &Sink) -> Result<(), String> {
    let latest = MetadataVersion::LATEST.to_string();
    let name = name.unwrap_or(&latest);
    let version = release(name, None)?;
    out.line(format_args!("metadata.version={} ({name})", version.0));
    for feature in &FEATURES {
        let level = feature.default_level(version);
        out.line(format_args!("{}={level}", feature.name));
    }
    Ok(())
}

/// Prints the dependencies of a feature level. `unknown_level` returns the tool's message for a level that the
/// feature does not have.
pub(crate) fn print_dependencies(
    name: &str,
    level: i16,
    out: &Sink,
    unknown_level: impl FnOnce() -> String,
) -> Result<(), String> {
    if name == MetadataVersion::FEATURE {
        let version = MetadataVersion(level);
        if !MetadataVersion::known().any(|known| known == version) {
            return Err(format!("Unknown metadata.version {level}"));
        }
        let text = version.name().unwrap_or_default();
        out.line(format_args!("{name}={level} ({text}) has no dependencies."));
        return Ok(());
    }
    let feature = Feature::named(name).ok_or_else(|| format!("Unknown feature: {name}"))?;
    if !(0..=feature.max).contains(&level) {
        return Err(unknown_level());
    }
    if level == 0 || feature.needs <= MetadataVersion::MINIMUM {
        out.line(format_args!("{name}={level} has no dependencies."));
    } else {
        let needs = feature.needs;
        let text = needs.name().unwrap_or_default();
        out.line(format_args!("{name}={level} requires:"));
        out.line(format_args!("    metadata.version={} ({text})", needs.0));
    }
    Ok(())
}
