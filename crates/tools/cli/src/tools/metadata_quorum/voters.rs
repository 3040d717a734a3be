//! `add-controller` and `remove-controller`.

use std::{collections::BTreeMap, fs, io, path::Path};

use ottla_client::{
    Admin, ClientError, ErrorCode, Uuid, admin::cluster::VoterEndpoint, host_and_port,
};
use ottla_config::Properties;
use ottla_storage::broker::directory::meta_properties::{META_PROPERTIES, MetaProperties};

use crate::{
    args::argparse::Matches, io::Sink, java::exception::Exception, shared::tool_error::ToolError,
};

/// Adds the controller whose configuration is `properties`.
pub(super) async fn add(
    admin: &Admin,
    matches: &Matches,
    properties: &Properties,
    out: &Sink,
) -> Result<(), ToolError> {
    let id = node_id(properties)?;
    let directory_id = directory_id(properties)?;
    let endpoints = endpoints(properties)?;
    let verb = if matches.has("--dry-run") {
        "DRY RUN of adding"
    } else {
        admin.add_voter(id, directory_id, &endpoints).await?;
        "Added"
    };
    let endpoints: Vec<_> = endpoints.iter().map(ToString::to_string).collect();
    out.line(format_args!(
        "{verb} controller {id} with directory id {directory_id} and endpoints: {}",
        endpoints.join(", ")
    ));
    Ok(())
}

pub(super) async fn remove(admin: &Admin, matches: &Matches, out: &Sink) -> Result<(), ToolError> {
    let id = matches.integer("--controller-id").unwrap_or(-1);
    if id < 0 {
        return Err(format!("Invalid negative --controller-id: {id}").into());
    }
    let text = matches.value("--controller-directory-id");
    let directory_id = uuid(text.unwrap_or_default())
        .map_err(|reason| format!("Failed to parse --controller-directory-id: {reason}"))?;
    let (is_dry, unregisters) = (matches.has("--dry-run"), matches.has("--unregister"));
    let failed = |step: &str, error: ClientError| -> ToolError {
        format!(
            "Failed to {step} {id}: {error}. To unregister the controller from the cluster, run \
             `kafka-cluster.sh unregister-controller --id {id}`."
        )
        .into()
    };
    let verb = if is_dry {
        "DRY RUN of removing"
    } else {
        let is_no_voter = [ErrorCode::UNSUPPORTED_VERSION, ErrorCode::VOTER_NOT_FOUND].map(Some);
        match admin.remove_voter(id, directory_id).await {
            Err(error) if unregisters && is_no_voter.contains(&error.code()) => {
                return Err(failed("remove KRaft voter", error));
            }
            outcome => outcome?,
        }
        "Removed"
    };
    out.line(format_args!(
        "{verb}  KRaft controller {id} with directory id {directory_id}"
    ));
    if unregisters && is_dry {
        out.line(format_args!(
            "DRY RUN of unregistering KRaft controller {id}"
        ));
    } else if unregisters {
        let outcome = admin.unregister_controller(id).await;
        outcome.map_err(|error| failed("unregister controller", error))?;
        out.line(format_args!("Unregistered KRaft controller {id}"));
    }
    Ok(())
}

fn invalid_file(reason: &str) -> ToolError {
    format!("{reason}. Is this a valid controller configuration file?").into()
}

fn node_id(properties: &Properties) -> Result<i32, ToolError> {
    let text = properties.get("node.id");
    let text = text.ok_or_else(|| invalid_file("node.id not found in configuration file"))?;
    let id = text.parse().map_err(|_| Exception::number_format(text))?;
    if id < 0 {
        return Err(invalid_file("node.id was negative in configuration file"));
    }
    let roles = properties.get("process.roles").unwrap_or_default();
    if !roles.contains("controller") {
        return Err(invalid_file(
            "process.roles did not contain 'controller' in configuration file",
        ));
    }
    Ok(id)
}

/// The id of the directory that holds the metadata log.
fn directory_id(properties: &Properties) -> Result<Uuid, ToolError> {
    let first = || properties.get("log.dirs")?.split(',').next();
    let directory = properties.get("metadata.log.dir").or_else(first);
    let directory = directory
        .ok_or_else(|| invalid_file("Neither metadata.log.dir nor log.dirs were found"))?;
    let bytes = fs::read(Path::new(directory).join(META_PROPERTIES)).map_err(|error| {
        let unable = format!("Unable to read meta.properties from {directory}");
        match error.kind() {
            io::ErrorKind::NotFound => unable,
            _ => format!("{unable}: {error}"),
        }
    })?;
    let stored = MetaProperties::parse(&bytes)
        .map_err(|error| Exception::new("java.lang.RuntimeException", error.to_string()))?;
    let missing = || format!("No directory id found in {directory}").into();
    stored.directory_id.ok_or_else(missing)
}

/// The advertised endpoints of the controller listeners.
fn endpoints(properties: &Properties) -> Result<Vec<VoterEndpoint>, ToolError> {
    let mut listeners = BTreeMap::new();
    for key in ["listeners", "advertised.listeners"] {
        let items = properties.get(key).unwrap_or_default().split(',');
        for item in items.map(str::trim).filter(|item| !item.is_empty()) {
            let endpoint = endpoint(item).ok_or_else(|| {
                Exception::kafka(format!("Unable to parse {item} to a broker endpoint"))
            })?;
            listeners.insert(endpoint.listener.clone(), endpoint);
        }
    }
    let names = properties.get("controller.listener.names");
    let names = names.ok_or_else(|| invalid_file("controller.listener.names was not found"))?;
    let mut endpoints = Vec::new();
    for name in names.split(',').map(|name| name.trim().to_uppercase()) {
        let endpoint = listeners.get(&name).ok_or_else(|| {
            format!("Cannot find information about controller listener name: {name}")
        })?;
        if !endpoints.contains(endpoint) {
            endpoints.push(endpoint.clone());
        }
    }
    Ok(endpoints)
}

/// `NAME://host:port`. Without a host, it is `localhost`.
fn endpoint(item: &str) -> Option<VoterEndpoint> {
    let (name, address) = item.split_once("://")?;
    let (host, port) = host_and_port(address)?;
    let host = if host.is_empty() { "localhost" } else { host };
    Some(VoterEndpoint::new(name, host, port.parse().ok()?))
}

/// Parses an id. The error is the message of Java's decoder.
fn uuid(text: &str) -> Result<Uuid, String> {
    if text.chars().count() > 24 {
        let prefix: String = text.chars().take(24).collect();
        return Err(format!(
            "Input string with prefix `{prefix}` is too long to be decoded as a base64 UUID"
        ));
    }
    text.parse().map_err(|_| {
        let digits = text.trim_end_matches('=');
        let is_digit = |c: &char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
        match (digits.chars().find(|c| !is_digit(c)), digits.len()) {
            _ if text.len() == 1 => {
                "Input byte[] should at least have 2 bytes for base64 bytes".to_owned()
            }
            (Some(c), _) => format!("Illegal base64 character {:x}", u32::from(c)),
            (None, 22) => "Last unit has bits that are not part of the id".to_owned(),
            (None, length) if length % 4 == 1 => {
                "Last unit does not have enough valid bits".to_owned()
            }
            (None, length) => format!(
                "Input string `{text}` decoded as {} bytes, which is not equal to the expected 16 bytes of a base64-encoded UUID",
                length * 3 / 4
            ),
        }
    })
}
