//! `info`: prints the log directories and their `meta.properties`.

use std::{collections::BTreeMap, path::Path};

use ottla_storage::{
    broker::directory::{
        Layout,
        meta_properties::{META_PROPERTIES, MetaProperties},
    },
    fs::OsFileSystem,
};
use serde_json::json;

use super::{directories, settings::Settings};
use crate::{
    args::argparse::Matches,
    io::Sink,
    print::output::{self, Format},
    shared::tool_error::ToolError,
};

pub(super) fn run(matches: &Matches, out: &Sink) -> Result<i32, ToolError> {
    let settings = Settings::of_kraft_node(matches)?;
    let listed = directories::of(&settings.config);
    let format = Format::parse(matches.value("--output"))?;
    if listed.is_empty() && format == Format::Text {
        out.line("No directories specified.");
        return Ok(0);
    }
    let mut found = Vec::new();
    let mut problems = Vec::new();
    let mut first: Option<MetaProperties> = None;
    for directory in &listed {
        let path = Path::new(directory);
        if !path.is_dir() {
            let what = if path.exists() {
                "is not a directory"
            } else {
                "does not exist"
            };
            problems.push(format!("{directory} {what}"));
            continue;
        }
        found.push(directory.as_str());
        match directories::read(directory) {
            Ok(None) => problems.push(format!("{directory} is not formatted.")),
            Ok(Some(properties)) => match &first {
                None => first = Some(properties),
                Some(first) => problems.extend(mismatch(first, &properties)),
            },
            Err(exception) => {
                if format == Format::Text && !out.is_plain() {
                    out.line(&exception);
                }
                let path = path.join(META_PROPERTIES);
                problems.push(format!(
                    "Error loading {}: {}",
                    path.display(),
                    exception.text()
                ));
            }
        }
    }
    if let Some(first) = first.as_ref().filter(|_| problems.is_empty()) {
        problems = problems_of_node(&settings, first);
    }
    if format == Format::Json {
        let document = json!({
            "logDirs": found,
            "clusterId": first.as_ref().map(|it| &it.cluster_id),
            "nodeId": first.as_ref().and_then(|it| Some(it.node_id?.0)),
            "problems": problems,
        });
        output::json(out, &document);
        return Ok(i32::from(!problems.is_empty()));
    }
    if !found.is_empty() {
        print_list(
            out,
            ["Found log directory:", "Found log directories:"],
            &found,
        );
    }
    if let Some(properties) = first {
        out.text(format_args!("Found metadata: {}\n\n", text(&properties)));
    }
    if problems.is_empty() {
        return Ok(0);
    }
    let problems: Vec<_> = problems.iter().map(String::as_str).collect();
    print_list(out, ["Found problem:", "Found problems:"], &problems);
    Ok(1)
}

/// The signs that formatted directories, which agree on `found`, are not the ones that the configuration means.
fn problems_of_node(settings: &Settings, found: &MetaProperties) -> Vec<String> {
    let (expected, layout) = (settings.expected(), Layout::of(&settings.config));
    let mut problems = Vec::new();
    if let Some((found, expected)) = found.node_id.zip(expected.node_id).filter(|(a, b)| a != b) {
        problems.push(format!(
            "The directories are of node {found}, but node.id is {expected}."
        ));
    }
    let clusters = found.cluster_id.as_ref().zip(expected.cluster_id.as_ref());
    if let Some((found, expected)) = clusters.filter(|(a, b)| a != b) {
        problems.push(format!(
            "The directories are of cluster {found}, but the environment names cluster {expected}."
        ));
    }
    let checks = [
        layout.check_metadata_log(&OsFileSystem).map(|()| None),
        layout.check_confirmed(&OsFileSystem).map(|()| None),
        directories::absence(&layout),
    ];
    let found = checks
        .into_iter()
        .map(|it| it.unwrap_or_else(|error| Some(error.to_string())));
    problems.extend(found.flatten());
    problems
}

fn mismatch(first: &MetaProperties, other: &MetaProperties) -> Option<String> {
    if first.cluster_id != other.cluster_id {
        Some("Mismatched cluster IDs between storage directories.".to_owned())
    } else if first.node_id != other.node_id {
        Some("Mismatched node IDs between storage directories.".to_owned())
    } else {
        None
    }
}

fn print_list(out: &Sink, [one, many]: [&str; 2], items: &[&str]) {
    let mut text = format!("{}\n", if items.len() == 1 { one } else { many });
    for item in items {
        text.push_str(&format!("  {item}\n"));
    }
    out.text(format_args!("{text}\n"));
}

/// The properties in the order of their keys.
fn text(properties: &MetaProperties) -> String {
    let mut pairs = BTreeMap::new();
    pairs.insert("version", properties.version.to_string());
    if let Some(cluster) = &properties.cluster_id {
        pairs.insert("cluster.id", cluster.clone());
    }
    if let Some(id) = properties.directory_id {
        pairs.insert("directory.id", id.to_string());
    }
    if let Some(node) = properties.node_id {
        let key = if properties.version == 0 {
            "broker.id"
        } else {
            "node.id"
        };
        pairs.insert(key, node.to_string());
    }
    let pairs: Vec<_> = pairs
        .iter()
        .map(|(key, value)| format!("{key}={value}"))
        .collect();
    format!("{{{}}}", pairs.join(", "))
}
