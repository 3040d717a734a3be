//! The order and the retries of a share group.

use ottla_client::{
    Admin, ConfigResource,
    admin::groups::{GroupDescription, GroupKind},
};

use super::dead_letters::values;
use crate::{error::Result, format};

/// The default of `ottla.share.retry.backoff.max.ms`. Brokers describe Ottla's settings of a group only if they are set.
const MAX_BACKOFF_MS: i64 = 60_000;

pub(super) struct Queue {
    pub(super) order: &'static str,
    pub(super) retries: String,
    /// The number of deliveries after which a record is given up.
    pub(super) deliveries: Option<String>,
}

impl Queue {
    /// `None` for other kinds of groups.
    pub(super) async fn load(admin: &Admin, group: &GroupDescription) -> Option<Result<Self>> {
        if group.kind != GroupKind::Share {
            return None;
        }
        let keys = [
            "ottla.share.ordering",
            "ottla.share.retry.backoff.ms",
            "ottla.share.retry.backoff.max.ms",
            "share.delivery.count.limit",
        ];
        let found = values(
            admin,
            ConfigResource::new(ConfigResource::GROUP, &group.id),
            keys,
        );
        Some(found.await.map(|[ordering, backoff, most, deliveries]| {
            let [backoff, most] = [backoff, most].map(|it| it?.parse::<i64>().ok());
            Self {
                order: match ordering.as_deref() {
                    Some("key") => "Records with the same key are delivered one after the other",
                    _ => "None",
                },
                retries: match backoff.filter(|it| *it > 0) {
                    Some(first) => format!(
                        "{}, doubled with each retry up to {}",
                        format::duration(first),
                        format::duration(most.unwrap_or(MAX_BACKOFF_MS))
                    ),
                    None => "None".to_owned(),
                },
                deliveries,
            }
        }))
    }
}
