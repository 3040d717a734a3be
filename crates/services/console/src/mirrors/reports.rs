//! Reads the reports that mirrors write to their positions topics. `crates/services/mirror-maker/src/copy/report.rs` has the format.

use std::{collections::BTreeMap, time::Duration};

use axum::http::StatusCode;
use ottla_client::{Admin, Uuid};
use ottla_operations::records::{
    Budget, Content, Direction, Filter, Plan, Range, Scan, SearchKind, Step, Stop, Topic,
};
use serde::Deserialize;

use super::MAX_FLOWS;
use crate::error::{Error, Result};

const KEY_NAME: &str = "OttlaMirrorReport";
/// Twice the segment size of a positions topic, whose older segments are compacted.
const BUDGET: Budget = Budget::new(usize::MAX, 8 << 20, Duration::from_secs(3));
const MAX_REPORT_BYTES: usize = 32 << 10;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub(super) struct FlowId {
    pub(super) source: String,
    pub(super) target: String,
    pub(super) group: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
pub(crate) struct Report {
    /// The time of the measurement, by the mirror's clock.
    pub(crate) time: i64,
    pub(crate) lag: Option<u64>,
    /// The number of partitions that do not advance.
    pub(crate) stuck: u64,
    pub(crate) problems: Vec<String>,
    pub(crate) topic_count: usize,
    /// The topics that are furthest behind.
    pub(crate) topics: Vec<TopicReport>,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct TopicReport {
    pub(crate) name: String,
    pub(crate) copy: String,
    pub(crate) lag: Option<u64>,
    pub(crate) stuck: u64,
}

/// The latest report of each flow in one topic, as far as it has been read.
#[derive(Clone, Default)]
pub(super) struct Reports {
    topic_id: Uuid,
    end: i64,
    /// Each with its offset. `None` is a tombstone.
    pub(super) latest: BTreeMap<FlowId, (i64, Option<Result<Report>>)>,
    /// Whether a limit or an unreadable key may have hidden a flow.
    pub(super) is_partial: bool,
}

impl Reports {
    /// Reads the records since the last call, newest first.
    pub(super) async fn update(&mut self, admin: &Admin, name: &str) -> Result<()> {
        let topic = Topic::open(admin, name).await?;
        let bounds = topic.bounds(&[0]).await.remove(&0);
        let bounds = bounds.ok_or_else(|| Error::internal("a partition has no bounds"))??;
        let topic_id = topic.metadata().id;
        if topic_id != self.topic_id || bounds.end < self.end {
            *self = Self {
                topic_id,
                ..Self::default()
            };
        }
        // Reports are not transactional, and an open transaction must not hide them.
        let range = Range::new(0, self.end.max(bounds.start), bounds.end, 0);
        let mut plan = Plan::new(vec![range], Direction::Backward);
        plan.filter = Filter::new(SearchKind::KeyText, &format!("[\"{KEY_NAME}\","))
            .map_err(Error::internal)?;
        let mut scan = Scan::new(topic, plan, BUDGET);
        let stop = loop {
            match scan.step().await? {
                Step::Record(record) => self.add(record.offset, &record.content),
                Step::Stopped(stop) => break stop,
                _ => {}
            }
        };
        if let Some(problem) = scan.problems().first() {
            return Err(Error::new(StatusCode::BAD_GATEWAY, problem));
        }
        if stop == Stop::Time && scan.bytes() == 0 {
            return Err(super::timed_out());
        }
        self.is_partial |= stop != Stop::End;
        self.end = bounds.end;
        Ok(())
    }

    fn add(&mut self, offset: i64, content: &Content) {
        let key = decode::<(String, FlowId)>(content.key.as_deref().unwrap_or_default());
        match key.map(|(_, id)| (self.latest.get(&id).map(|it| it.0), id)) {
            Ok((Some(newer), _)) if newer >= offset => {}
            Ok((known, id)) if known.is_some() || self.latest.len() < MAX_FLOWS => {
                self.latest
                    .insert(id, (offset, content.value.as_deref().map(decode)));
            }
            _ => self.is_partial = true,
        }
    }
}

fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T> {
    if bytes.len() > MAX_REPORT_BYTES {
        return Err(Error::invalid(format!(
            "The report has more than {MAX_REPORT_BYTES} bytes."
        )));
    }
    serde_json::from_slice(bytes)
        .map_err(|error| Error::invalid(format!("The report is invalid: {error}.")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_record_counts_even_if_it_is_invalid() {
        let mut reports = Reports::default();
        let mut add = |offset, value: Option<&str>| {
            let key = r#"["OttlaMirrorReport",{"group":"g","source":"a","target":"b"}]"#;
            reports.add(
                offset,
                &Content::new(Some(key.into()), value.map(Vec::from), Vec::new()),
            );
            let (_, report) = reports.latest.values().next().unwrap();
            report.as_ref().map(Result::is_ok)
        };
        let valid = r#"{"time":1,"lag":null,"stuck":0,"topic_count":0,"problems":[],"topics":[],"later":1}"#;
        assert_eq!(add(5, Some(valid)), Some(true));
        assert_eq!(add(4, None), Some(true));
        assert_eq!(add(6, Some("{}")), Some(false));
        assert_eq!(
            add(7, Some(&(" ".repeat(MAX_REPORT_BYTES) + valid))),
            Some(false)
        );
        assert_eq!(add(8, None), None);
    }
}
