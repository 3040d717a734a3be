//! `ottla health --confirm-settings`.

use ottla_client::{Admin, AlterConfig, ClientError, ConfigResource};
use ottla_types::{rollback::Rollback, text::utc};
use serde_json::{Value, json};

use crate::{
    io::Io,
    print::output::{self, Format},
};

/// Confirms the settings after each rollback of the metadata that a broker has reported.
pub(super) async fn run(io: &Io, format: Format, admin: &Admin) -> Result<(), ClientError> {
    let cluster = ConfigResource::new(ConfigResource::BROKER, "");
    let settings = admin
        .describe_configs(std::slice::from_ref(&cluster))
        .await?;
    let records =
        (settings.into_iter().flat_map(|it| it.1)).filter_map(|it| Rollback::parse(&it.name));
    let open = Vec::from_iter(records.filter(|it| !it.is_confirmed));
    let changes = Vec::from_iter(open.iter().flat_map(|it| {
        [
            AlterConfig::set(it.confirmed().key(), Rollback::VALUE),
            AlterConfig::delete(it.key()),
        ]
    }));
    if !changes.is_empty() {
        admin.alter_configs(&cluster, &changes).await?;
    }
    match format {
        Format::Json => {
            let times = Value::from_iter(open.iter().map(|it| utc(it.lost.0)));
            output::json(&io.out, &json!({ "confirmed": times }));
        }
        Format::Text if open.is_empty() => {
            (io.out).line("The cluster has no record of older metadata. Nothing was changed.");
        }
        Format::Text => io.out.line(
            "Confirmed the settings. Retention, compaction and the expiry of deleted topics continue.",
        ),
    }
    Ok(())
}
