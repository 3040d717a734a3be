//! The choice of an id for a cluster that has recorded none (I3).

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use ottla_tiering::StoreCause;
use ottla_types::{Uuid, text::Escaped};
use tokio::time::{Instant, sleep};

use super::{Identity, Known, MARKERS, NEW, POLL, Traces, UNUSED, is_id, wrong_bucket};
use crate::{
    Bucket, ObjectKind, ObjectName,
    error::{StoreResult, unavailable},
    keys::random,
};

const MARKER: &str = "version 1\nAn Ottla cluster recognizes its bucket by this object. Keep it, and copy it with the bucket.\n";
/// The longest wait for the catalogue, and for the controller.
const WAIT: Duration = Duration::from_secs(5);
/// The time in which the id of another broker that has chosen one too may still replace the recorded one.
const SETTLE_TIME: Duration = Duration::from_millis(300);

impl Identity {
    /// The id that the location must have. If there is none, this marks `bucket`, which is not guarded.
    pub(super) async fn id(&self, bucket: &Bucket) -> StoreResult<String> {
        let _claiming = self.claiming.lock().await;
        if let Some(id) = self.expected() {
            return Ok(id);
        }
        let facts = wait_for(|| self.cluster.setting().zip(self.cluster.traces())).await;
        let (setting, traces) = facts.ok_or_else(|| {
            unavailable("The bucket cannot be recognized until __remote_log_metadata is read")
        })?;
        if is_id(&setting) {
            return Ok(setting);
        }
        let is_replacement = setting == NEW;
        let mut found = None;
        if !is_replacement {
            found = own_marker(bucket, &traces).await?;
            check_segments(bucket, &traces).await?;
            if found.is_none() && traces.segments.is_empty() && setting != UNUSED {
                check_backup(bucket, &traces).await?;
            }
        }
        let id = match found {
            Some(id) => id,
            None => mark(bucket, &traces).await?,
        };
        // Another broker may have recorded an id meanwhile.
        if self.expected().is_none() {
            self.cluster.record(&id);
            // A broker that may not change the setting goes on, and looks for evidence again at its next start.
            wait_for(|| self.expected()).await;
        }
        if traces.has_other_brokers {
            sleep(SETTLE_TIME).await;
        }
        self.known.lock().get_or_insert_with(|| Known {
            id: id.clone(),
            is_replacement,
        });
        Ok(self.expected().unwrap_or(id))
    }
}

async fn wait_for<T>(value: impl Fn() -> Option<T>) -> Option<T> {
    let deadline = Instant::now() + WAIT;
    loop {
        match value() {
            None if Instant::now() < deadline => {}
            result => return result,
        }
        sleep(POLL).await;
    }
}

/// The id of a marker that this cluster has written, but not recorded.
async fn own_marker(bucket: &Bucket, traces: &Traces) -> StoreResult<Option<String>> {
    let prefix = format!("{MARKERS}{}.", traces.incarnation);
    match bucket.list_after(&prefix, "", 1).await {
        // Aiven's plugin works without the right to list.
        Err(error) if error.reason() == StoreCause::Refused => Ok(None),
        listed => Ok(listed?
            .first()
            .and_then(|it| it.key.strip_prefix(MARKERS))
            .map(str::to_owned)),
    }
}

/// Checks that the location has most of the sampled segments. Some may have just expired, and a wrong location may have got
/// some from an older release.
async fn check_segments(bucket: &Bucket, traces: &Traces) -> StoreResult<()> {
    let names = traces
        .segments
        .iter()
        .map(|it| ObjectName::of(it, ObjectKind::Manifest).to_string());
    let keys = Vec::from_iter(names);
    let answers = join_all(keys.iter().map(|key| bucket.has(key))).await;
    let found = answers.iter().filter(|it| **it == Ok(true)).count();
    if keys.is_empty() || found * 2 > keys.len() {
        return Ok(());
    }
    let (missing, all) = (keys.len() - found, keys.len());
    let lacking = || wrong_bucket(bucket, format_args!("{missing} of {all} sampled segments"));
    Err(answers
        .into_iter()
        .find_map(Result::err)
        .unwrap_or_else(lacking))
}

async fn check_backup(bucket: &Bucket, traces: &Traces) -> StoreResult<()> {
    match &traces.backup_prefix {
        Some(prefix) if bucket.list_after(prefix, "", 1).await?.is_empty() => Err(wrong_bucket(
            bucket,
            format_args!("the backup {}", Escaped(prefix)),
        )),
        _ => Ok(()),
    }
}

/// Writes a new marker, and returns its id. Its random part tells apart locations that are marked at the same time.
async fn mark(bucket: &Bucket, traces: &Traces) -> StoreResult<String> {
    let id = format!("{}.{}", traces.incarnation, Uuid(random()?));
    bucket
        .put(&format!("{MARKERS}{id}"), Bytes::from(MARKER))
        .await?;
    tracing::info!(
        "{} is marked as this cluster's bucket, with the id {id}.",
        bucket.location()
    );
    Ok(id)
}
