//! The links that copy to this cluster, and the topics that links have closed.

use std::{cmp::Reverse, time::Duration};

use axum::http::StatusCode;
use futures_util::future::join_all;
use ottla_client::Admin;
use ottla_cluster_links::{LinkStatus, Report, State, Status, TopicStatus};
use ottla_types::{cluster_mirror::MirrorState, text::abridged};
use tokio::time::timeout;

use crate::{
    error::{Error, Result},
    format,
    snapshot::Snapshot,
};

/// The longest wait for a broker.
const PATIENCE: Duration = Duration::from_secs(2);
/// The most copies, remarks and sealed topics that a list shows.
pub(crate) const SHOWN: usize = 50;
/// The most names in one line.
const SHOWN_NAMES: usize = 10;

/// All links, as far as the visitor may see them.
pub(crate) struct Links {
    pub(crate) all: Vec<Link>,
    pub(crate) sealed: Vec<String>,
    /// The first reason why a broker's report is missing or outdated.
    pub(crate) error: Option<Error>,
}

/// One link. Its topics are ordered by their need for attention.
pub(crate) struct Link(pub(crate) LinkStatus);

/// The text and the class of a badge.
pub(crate) struct Badge {
    pub(crate) label: &'static str,
    pub(crate) tone: &'static str,
}

impl Links {
    /// Asks the brokers that answer. The partitions of the others have an unknown lag.
    pub(crate) async fn load(admin: &Admin, snapshot: &Snapshot) -> Self {
        let brokers = snapshot.brokers.values().filter(|it| it.answers());
        let (mut reports, mut error) = (Vec::new(), None);
        for answer in join_all(brokers.map(|it| report(admin, it.id))).await {
            match answer {
                Ok(report) => reports.extend(report),
                Err(cause) => error = error.or(Some(cause)),
            }
        }
        let status = Status::of(&reports);
        let omission = status.omissions.first();
        Self {
            error: error.or_else(|| omission.map(|it| Error::new(StatusCode::BAD_GATEWAY, it))),
            all: status.links.into_iter().map(Link::new).collect(),
            sealed: status.sealed,
        }
    }
}

/// `None` if the broker has no links, as with Apache Kafka.
async fn report(admin: &Admin, broker: i32) -> Result<Option<Report>> {
    let answer = timeout(PATIENCE, admin.mirror_report(broker)).await;
    let bytes = answer.map_err(|_| {
        let text = format!("Broker {broker} did not answer in time.");
        Error::new(StatusCode::GATEWAY_TIMEOUT, text)
    })??;
    let report = bytes.map(|it| serde_json::from_slice(&it)).transpose();
    report.map_err(|error| {
        let text = format!("The report of broker {broker} cannot be read: {error}");
        Error::new(StatusCode::BAD_GATEWAY, text)
    })
}

/// A copy's rank in the need for attention, and its badge.
fn verdict(topic: &TopicStatus) -> (u8, Badge) {
    let (rank, label, tone) = match (topic.state, topic.lag) {
        (State::Failed, _) => (0, "Failed", "bad"),
        (State::Stopping, _) => (1, "Stopping", "warn"),
        (State::Paused, _) => (3, "Paused", "warn"),
        _ if topic.stall().is_some() && topic.lag.is_some() => (2, "Stalled", "warn"),
        (State::Mirroring, Some(0)) => (5, "Caught up", "ok"),
        (State::Mirroring, Some(_)) => (4, "Copying", "info"),
        (State::Stopped, _) => (6, "Stopped", ""),
        _ => (2, "Unknown", "warn"),
    };
    (rank, Badge { label, tone })
}

fn lag_text(lag: Option<i64>) -> String {
    lag.map_or_else(|| "unknown".to_owned(), format::count)
}

impl Link {
    fn new(mut status: LinkStatus) -> Self {
        (status.topics).sort_by_key(|it| (verdict(it).0, Reverse(it.lag)));
        status.remarks.sort_by_key(|it| !it.is_problem);
        Self(status)
    }

    /// The state of the copy that needs attention most, unless the link itself does.
    pub(crate) fn badge(&self) -> Badge {
        let (link, warning) = (&self.0, |label| Badge {
            label,
            tone: "warn",
        });
        match link.topics.first().map(verdict) {
            Some((..=1, badge)) => badge,
            _ if link.is_paused => warning("Paused"),
            Some((..=3, badge)) => badge,
            _ if link.remarks.iter().any(|it| it.is_problem) => warning("Has errors"),
            Some((_, badge)) => badge,
            None => warning("No topics"),
        }
    }

    pub(crate) fn lag_text(&self) -> String {
        match self.0.copies().next() {
            None if !self.0.topics.is_empty() => "none".to_owned(),
            _ => lag_text(self.0.lag()),
        }
    }

    pub(crate) fn groups_text(&self) -> String {
        abridged(self.0.groups.iter().map(|it| &it.name), SHOWN_NAMES)
    }

    pub(crate) fn excluded_text(&self) -> String {
        abridged(&self.0.excluded, SHOWN_NAMES)
    }

    pub(crate) fn rows(&self) -> impl Iterator<Item = Row<'_>> {
        self.0.topics.iter().take(SHOWN).map(|topic| Row {
            topic,
            badge: verdict(topic).1,
        })
    }
}

/// One copy in a link's table.
pub(crate) struct Row<'a> {
    pub(crate) topic: &'a TopicStatus,
    pub(crate) badge: Badge,
}

impl Row<'_> {
    pub(crate) fn lag_text(&self) -> String {
        match self.topic.state {
            State::Stopped => "none".to_owned(),
            _ => lag_text(self.topic.lag),
        }
    }

    /// The sentences that explain its state.
    pub(crate) fn notes(&self) -> String {
        let (topic, lost) = (self.topic, self.topic.lost_offsets());
        let unreported = topic.partitions.len() - topic.reported().count();
        let age = topic.source_age().filter(|_| topic.lag.is_none());
        let notes = [
            topic
                .problem
                .as_ref()
                .map(|it| it.text.clone())
                .or_else(|| topic.stall()),
            topic.throttle().map(|it| format!("It is {it}.")),
            (topic.state == State::Stopping)
                .then(|| "It is not open yet. Repeat its --promote or --stop.".to_owned()),
            (unreported > 0).then(|| {
                format!(
                    "No leader reports on {}.",
                    format::plural(unreported, "partition")
                )
            }),
            age.map(|it| {
                format!(
                    "The source last answered {} ago.",
                    format::duration(it.as_secs_f64() * 1000.0)
                )
            }),
            (lost > 0).then(|| {
                format!(
                    "The source deleted or lost {} before the link could copy them.",
                    format::plural(lost, "offset")
                )
            }),
        ];
        Vec::from_iter(notes.into_iter().flatten()).join(" ")
    }
}

/// The state of one topic. It counts as open if its settings cannot be read, and the brokers then refuse what it does not allow.
pub(crate) async fn state_of(admin: &Admin, topic: &str) -> MirrorState {
    let states = timeout(PATIENCE, admin.mirror_states(&[topic])).await;
    let state = states.ok().and_then(|mut it| it.pop()?.ok());
    state.unwrap_or_default()
}

/// The sentence that says why a topic refuses producers; `None` if it is open.
pub(crate) const fn closure(state: MirrorState) -> Option<&'static str> {
    match state {
        MirrorState::Open => None,
        MirrorState::Sealed => {
            Some("The topic is sealed for a switch to another cluster. It refuses producers.")
        }
        _ => Some(
            "The topic is a link's copy of another cluster's topic. It refuses producers until a promote or a stop.",
        ),
    }
}
