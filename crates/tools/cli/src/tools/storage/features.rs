//! `version-mapping` and `feature-dependencies`: the feature levels of a release, and the features that
//! another one needs.

use ottla_metadata::MetadataVersion;

use crate::{
    args::argparse::Matches,
    io::Sink,
    print::output::Format,
    shared::{feature_levels, tool_error::ToolError},
};

/// `version-mapping`.
pub(super) fn version_mapping(matches: &Matches, out: &Sink) -> Result<i32, ToolError> {
    let name = matches.value("--release-version");
    let format = Format::parse(matches.value("--output"))?;
    feature_levels::print_mapping(name, format, out).map_err(ToolError::terse)?;
    Ok(0)
}

/// The metadata version of the release `name`, at most `newest`.
pub(super) fn release(
    name: &str,
    newest: Option<MetadataVersion>,
) -> Result<MetadataVersion, ToolError> {
    feature_levels::release(name, newest).map_err(ToolError::terse)
}

/// `feature-dependencies`.
pub(super) fn dependencies(matches: &Matches, out: &Sink) -> Result<i32, ToolError> {
    let format = Format::parse(matches.value("--output"))?;
    let levels = matches.values("--feature").iter().map(|it| split(it));
    feature_levels::print_dependencies(levels, format, out, |name, level| {
        format!("Feature level {level} is not supported for feature {name}")
    })?;
    Ok(0)
}

fn split(argument: &str) -> Result<(&str, i16), ToolError> {
    let Some((name, level)) = argument.split_once('=') else {
        return Err(ToolError::terse(format!(
            "Invalid feature format: {argument}. Expected format: 'feature=version' (e.g. 'group.version=1')"
        )));
    };
    match level.parse() {
        Ok(level) => Ok((name, level)),
        Err(_) => Err(ToolError::terse(format!(
            "Invalid version format: {level} for feature {name}"
        ))),
    }
}
