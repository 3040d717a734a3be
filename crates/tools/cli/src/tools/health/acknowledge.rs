//! `ottla health --acknowledge-losses`.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use ottla_client::{AlterConfig, ClientError, ConfigResource, ErrorCode};
use ottla_types::{
    LeaderEpoch, Offset, PartitionIndex, Uuid, WallMs,
    loss::{Loss, cause},
    text::{Escaped, by_count},
};
use serde_json::{Value, json};

use crate::{
    io::Io,
    print::output::{self, Format},
    shared::diagnosis::{Examiner, loss_document},
};

/// Acknowledges the losses that were found until a time, in one topic or in all, and prints them.
pub(super) async fn run(
    io: &Io,
    format: Format,
    examiner: &Examiner,
    until: Option<Timestamp>,
    topic: Option<&str>,
) -> Result<(), ClientError> {
    let (admin, cluster) = (
        &examiner.admin,
        ConfigResource::new(ConfigResource::BROKER, ""),
    );
    let now = WallMs(Timestamp::now().as_millisecond());
    let until = WallMs(until.map_or(i64::MAX, Timestamp::as_millisecond));
    let mut names = BTreeMap::from_iter(
        admin
            .list_topics()
            .await?
            .into_iter()
            .map(|it| (it.id, it.name)),
    );
    let mut scope = Uuid::ZERO;
    if let Some(topic) = topic {
        names.retain(|_, name| name == topic);
        let unknown = format!("The topic {} does not exist.", Escaped(topic));
        scope = *names.keys().next().ok_or_else(|| {
            ClientError::api_with(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, Some(&unknown))
        })?;
    }
    let settings = admin
        .describe_configs(std::slice::from_ref(&cluster))
        .await?;
    let stored = settings.into_iter().flat_map(|it| it.1).map(|it| it.name);
    // The reports also have the records that the brokers could not store.
    let health = examiner.monitor.check().await;
    let reports = health
        .brokers
        .keys()
        .filter_map(|id| health.scrub_report(*id));
    let reported = reports.flat_map(|it| &it.losses).map(|it| it.loss.key());
    let mut losses = Loss::all(BTreeSet::from_iter(stored.chain(reported)));
    losses.retain(|it| it.is_open() && it.time <= until && names.contains_key(&it.id.0));

    let of_backup = Loss::new(
        (scope, PartitionIndex(-1)),
        Offset(0)..Loss::UNKNOWN_END,
        LeaderEpoch::NONE,
        cause::BACKUP,
        until.min(now),
    );
    let changes = Vec::from_iter(losses.iter().chain([&of_backup]).map(|it| {
        [
            AlterConfig::set(it.with_acknowledgement(Some(now)).key(), Loss::VALUE),
            AlterConfig::delete(it.key()),
        ]
    }));
    for changes in changes.chunks(Loss::PER_REQUEST) {
        admin
            .alter_configs(&cluster, changes.as_flattened())
            .await?;
    }
    let named = losses
        .iter()
        .filter_map(|it| Some((names.get(&it.id.0)?, it)));
    match format {
        Format::Json => {
            let all = Value::from_iter(named.map(|(name, it)| loss_document(name, it)));
            output::json(&io.out, &json!({ "acknowledged": all }));
        }
        Format::Text => {
            for (name, it) in named {
                io.out
                    .line(format_args!("{}-{}: {it}", Escaped(name), it.id.1.0));
            }
            io.out.line(format_args!(
                "Acknowledged {} recorded {}. A backup drops its marks of losses in its next round.",
                losses.len(),
                by_count(losses.len(), "loss", "losses")
            ));
        }
    }
    Ok(())
}
