//! The remote sizes and upload lags of tiered topics, as their leaders report them.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use axum::http::StatusCode;
use futures_util::{StreamExt as _, stream::FuturesUnordered};
use ottla_advisor::tiering::{self, PartitionReport, TieringReport};
use ottla_client::{Admin, ClientError, ConfigEntry, ConfigResource, TopicPartition};
use ottla_types::Saturate;
use tokio::time::{Instant, timeout_at};

use crate::{error::Error, format, snapshot::Topic};

const ENABLE: &str = "remote.storage.enable";
/// The longest wait. The values that take longer are unknown.
const PATIENCE: Duration = Duration::from_secs(3);

/// The tiered ones among some topics.
#[derive(Default)]
pub(super) struct Tiers {
    topics: BTreeMap<Arc<str>, Tiered>,
    /// The first error that has left a value of a tiered topic unknown.
    pub(super) error: Option<Error>,
}

/// A tiered topic.
pub(super) struct Tiered {
    partitions: usize,
    /// The reports of the leaders, by partition.
    reports: BTreeMap<i32, PartitionReport>,
}

impl Tiers {
    /// A topic counts as tiered if its settings or its leaders say so.
    pub(super) async fn load(admin: &Admin, topics: &[(&str, &Topic)]) -> Self {
        let deadline = Instant::now() + PATIENCE;
        let resources = Vec::from_iter(topics.iter().map(|it| ConfigResource::topic(it.0)));
        let settings = timeout_at(deadline, admin.describe_config_keys(&resources, &[ENABLE]));
        let mut settings = settings.await.into_iter().flatten();
        let mut tiers = Self::default();
        let mut led = BTreeMap::<_, Vec<_>>::new();
        for (name, topic) in topics {
            // The leaders decide about a topic whose settings are unknown.
            let is_tiered = settings
                .next()
                .and_then(Result::ok)
                .map(|it| is_enabled(&it));
            let name = Arc::<str>::from(*name);
            if is_tiered == Some(true) {
                tiers.topics.insert(Arc::clone(&name), Tiered::new(topic));
            }
            for (index, leader) in topic.leaders().filter(|_| is_tiered != Some(false)) {
                let partition = TopicPartition::new(Arc::clone(&name), index);
                led.entry(leader).or_default().push(partition);
            }
        }
        let mut answers = FuturesUnordered::new();
        for (&leader, partitions) in &led {
            let answer = timeout_at(deadline, tiering::describe(admin, leader, partitions));
            answers.push(async move { (leader, answer.await.ok()) });
        }
        let topics = BTreeMap::from_iter(topics.iter().copied());
        while let Some((leader, answer)) = answers.next().await {
            match report_of(leader, answer) {
                Ok(report) => tiers.add(&topics, report),
                Err(error) => tiers.error = tiers.error.take().or(Some(error)),
            }
        }
        tiers.error = tiers.error.take().filter(|_| !tiers.topics.is_empty());
        tiers
    }

    fn add(&mut self, topics: &BTreeMap<&str, &Topic>, report: TieringReport) {
        for partition in report.partitions.into_iter().filter(|it| it.is_leader) {
            if let Some(topic) = topics.get(&*partition.topic) {
                let tiered = self.topics.entry(Arc::clone(&partition.topic));
                let tiered = tiered.or_insert_with(|| Tiered::new(topic));
                tiered.reports.insert(partition.partition.0, partition);
            }
        }
    }

    pub(super) fn topic(&self, name: &str) -> Option<&Tiered> {
        self.topics.get(name)
    }
}

fn is_enabled(entries: &[ConfigEntry]) -> bool {
    let entry = entries.iter().find(|it| it.name == ENABLE);
    let value = entry.and_then(|it| it.value.as_deref());
    value.is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
}

/// `answer` is `None` if it did not come in time.
fn report_of(
    broker: i32,
    answer: Option<Result<Option<TieringReport>, ClientError>>,
) -> Result<TieringReport, Error> {
    let missing = |status, why| Error::new(status, format!("Broker {broker} {why}."));
    let answer =
        answer.ok_or_else(|| missing(StatusCode::GATEWAY_TIMEOUT, "did not answer in time"))?;
    let why = match answer? {
        Some(report) if report.is_catalogue_loaded => return Ok(report),
        Some(report) if report.is_enabled => "has not loaded the catalogue of remote segments",
        Some(_) => "has tiered storage turned off",
        None => "does not report the state of tiered storage; only Ottla does",
    };
    Err(missing(StatusCode::BAD_GATEWAY, why))
}

impl Tiered {
    fn new(topic: &Topic) -> Self {
        Self {
            partitions: topic.partitions(),
            reports: BTreeMap::new(),
        }
    }

    pub(super) fn partition(&self, index: i32) -> Option<&PartitionReport> {
        self.reports.get(&index)
    }

    /// `text`, qualified if it lacks partitions.
    fn figure(&self, text: String) -> String {
        match self.reports.len() {
            0 => "Unknown".to_owned(),
            count if count < self.partitions => format!("at least {text}"),
            _ => text,
        }
    }

    fn sum(&self, bytes: fn(&PartitionReport) -> u64) -> String {
        let sum = self
            .reports
            .values()
            .map(bytes)
            .fold(0, u64::saturating_add);
        self.figure(format::bytes(sum))
    }

    /// The size of the leaders' local segments.
    pub(super) fn local_size(&self) -> String {
        self.sum(|it| it.local_bytes)
    }

    pub(super) fn remote_size(&self) -> String {
        self.sum(|it| it.remote_bytes)
    }

    /// The size of the closed segments that wait for their upload.
    pub(super) fn waiting_size(&self) -> String {
        self.sum(|it| it.copy_lag_bytes)
    }

    /// The longest time for which a record has waited for its upload.
    pub(super) fn upload_lag(&self) -> String {
        match self.reports.values().filter_map(|it| it.upload_lag).max() {
            None if self.reports.len() < self.partitions => "Unknown".to_owned(),
            lag => self.figure(lag_text(lag)),
        }
    }

    pub(super) fn overdue(&self) -> usize {
        self.reports
            .values()
            .filter(|it| it.is_upload_overdue)
            .count()
    }
}

/// The upload lag of a partition that has a report.
pub(super) fn lag_text(lag: Option<Duration>) -> String {
    let Some(lag) = lag else {
        return "None".to_owned();
    };
    let milliseconds: i64 = lag.as_millis().saturate();
    format::duration(milliseconds)
}

#[cfg(test)]
mod tests {
    use ottla_client::PartitionIndex;

    use super::*;

    #[test]
    fn figures_that_lack_a_partition_say_so() {
        let mut tiered = Tiered {
            partitions: 2,
            reports: BTreeMap::new(),
        };
        let mut figures = Vec::new();
        for (index, lag) in [(0, None), (1, Some(Duration::from_hours(1)))] {
            figures.push([tiered.remote_size(), tiered.upload_lag()]);
            let mut report = PartitionReport::new("t".into(), PartitionIndex(index));
            (report.remote_bytes, report.upload_lag) = (1024, lag);
            tiered.reports.insert(index, report);
        }
        figures.push([tiered.remote_size(), tiered.upload_lag()]);
        let expected = [
            ["Unknown"; 2],
            ["at least 1 KiB", "Unknown"],
            ["2 KiB", "1 h"],
        ];
        assert_eq!(figures, expected);
    }

    #[test]
    fn sizes_need_a_report_with_a_loaded_catalogue() {
        let loading = TieringReport {
            is_enabled: true,
            ..TieringReport::default()
        };
        for (answer, words) in [
            (None, "in time"),
            (Some(Ok(None)), "only Ottla"),
            (Some(Ok(Some(loading))), "catalogue"),
        ] {
            assert!(report_of(1, answer).unwrap_err().message.contains(words));
        }
    }
}
