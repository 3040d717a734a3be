//! `ottla schemas delete`.

use ottla_operations::schemas::{Config, RegistryError};
use ottla_types::text::{Escaped, by_count, joined};
use serde_json::json;

use super::{Session, options::Delete};
use crate::java::exception::Exception;

pub(super) async fn run(delete: &Delete, session: &Session<'_>) -> Result<(), Exception> {
    let (client, subject, permanent) = (&session.client, &*delete.subject, delete.permanent);
    let config = match client.own_config(Some(subject)).await {
        // Other registries grant the right to delete without that to read settings.
        Err(error) if error.status() == Some(403) => None,
        config => config?,
    };
    if let Some(alias) = config.as_ref().and_then(Config::alias) {
        return Err(Exception::kafka(format!(
            "{} is an alias of {}. Name that subject to delete it, or remove the alias with `ottla schemas config --reset`.",
            Escaped(subject),
            Escaped(alias)
        )));
    }
    let versions = match delete.version {
        Some(version) => {
            (client.delete_version(subject, version, permanent).await).map(|()| vec![version])
        }
        None => client.delete_subject(subject, permanent).await,
    };
    let versions = versions.map_err(explain)?;
    let noun = by_count(versions.len(), "version", "versions");
    let which = format!("{noun} {} of {}", joined(&versions), Escaped(subject));
    let text = match permanent {
        true => format!("Permanently deleted {which}.\n"),
        false => format!("Soft-deleted {which}. Existing records can still be read.\n"),
    };
    let document = json!({"subject": subject, "versions": versions, "permanent": permanent});
    session.print(&text, &document);
    Ok(())
}

/// The error in terms of this command's options.
fn explain(error: RegistryError) -> Exception {
    Exception::kafka(match error.code() {
        Some(40404 | 40406) => "It is soft-deleted already. Add --permanent to remove it.",
        Some(40405 | 40407) => "It is not soft-deleted. Delete it without --permanent first.",
        _ => return error.into(),
    })
}
