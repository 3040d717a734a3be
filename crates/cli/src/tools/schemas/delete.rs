//! `ottla schemas delete`.

use ottla_operations::schemas::RegistryError;
use ottla_types::text::{Escaped, joined};
use serde_json::json;

use super::{Session, options::Delete};
use crate::java::exception::Exception;

pub(super) async fn run(delete: &Delete, session: &Session<'_>) -> Result<(), Exception> {
    let (client, subject, permanent) = (&session.client, &*delete.subject, delete.permanent);
    let versions = match delete.version {
        Some(version) => {
            (client.delete_version(subject, version, permanent).await).map(|()| vec![version])
        }
        None => client.delete_subject(subject, permanent).await,
    };
    let versions = versions.map_err(explain)?;
    let noun = if versions.len() == 1 {
        "version"
    } else {
        "versions"
    };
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
