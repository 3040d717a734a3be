//! The banner with the health verdict, and the badges of its parts.

use askama::Template;
use ottla_advisor::health::{BrokerState, Check, CheckResult, Health, Status};
use ottla_types::text::Quoted;

use super::Explanation;
use crate::{urls, verdicts::lacks_controller, visit::Visit};

/// The most brokers that a banner links to.
const LINKED_BROKERS: usize = 5;
const LINKED_GROUPS: usize = 10;
/// The advice in the note on groups. The banner links to the groups instead.
const ADVICE_ON_GROUPS: &str = " Run `ottla why lag GROUP`.";

/// The verdict with links to the pages concerned: `{{ verdict }}`.
#[derive(Template)]
#[template(path = "ui/verdict.html")]
pub(crate) struct Verdict {
    status: Status,
    headline: String,
    is_stale: bool,
    is_live: bool,
    /// The label and the path of each link.
    links: Vec<(String, String)>,
    /// `None` if the banner is brief.
    details: Option<Details>,
}

struct Details {
    shown: Explanation,
    folded: Explanation,
    checks: Vec<CheckResult>,
}

impl askama::filters::HtmlSafe for Verdict {}

impl Verdict {
    /// The banner with the first cause. The other findings and the checks are folded.
    pub(crate) fn full(visit: &Visit, health: &Health) -> Self {
        let mut outline = health.outline();
        for note in outline
            .shown
            .notes
            .iter_mut()
            .filter(|it| it.ends_with(ADVICE_ON_GROUPS))
        {
            note.truncate(note.len() - ADVICE_ON_GROUPS.len());
        }
        let details = Details {
            shown: Explanation::new(visit, outline.shown)
                .without_summary()
                .with_others(outline.others),
            folded: Explanation::new(visit, outline.folded),
            checks: health.checks.clone(),
        };
        Self {
            links: links(health),
            details: Some(details),
            ..Self::brief(health)
        }
    }

    /// The headline, for other pages.
    pub(crate) fn brief(health: &Health) -> Self {
        Self {
            status: health.status,
            headline: health.headline().to_owned(),
            is_stale: lacks_controller(health) && health.partitions.is_some(),
            links: vec![("Details and next steps".to_owned(), "/".to_owned())],
            details: None,
            is_live: false,
        }
    }

    /// Makes the banner update itself.
    pub(crate) const fn live(mut self) -> Self {
        self.is_live = true;
        self
    }

    const fn tone(&self) -> &'static str {
        match self.status {
            Status::Healthy => "ok",
            Status::Degraded => "warn",
            Status::Failing => "bad",
            _ => "",
        }
    }
}

fn links(health: &Health) -> Vec<(String, String)> {
    let mut links = Vec::new();
    for result in &health.checks {
        let (label, path) = match result.check {
            _ if result.status < Status::Degraded => continue,
            Check::Brokers => {
                let brokers = health.brokers.iter();
                let brokers = brokers.filter(|(_, state)| **state != BrokerState::Running);
                let link = |(id, _)| (format!("Broker {id}"), format!("/brokers/{id}"));
                links.extend(brokers.take(LINKED_BROKERS).map(link));
                continue;
            }
            Check::Quorum => ("Metadata quorum", "/brokers#quorum"),
            Check::Disks => ("Brokers and their disks", "/brokers"),
            Check::Partitions => ("Unhealthy topics", "/topics?show=unhealthy"),
            Check::Transactions => ("Hanging transactions", "/transactions/hanging"),
            _ => continue,
        };
        links.push((label.to_owned(), path.to_owned()));
    }
    let link = |id: &str| {
        (
            format!("Group {}", Quoted(id.chars().take(60).collect::<String>())),
            urls::group(id),
        )
    };
    links.extend(health.troubled_groups().take(LINKED_GROUPS).map(link));
    links
}

/// The label of a broker's state. `None` is the state of a broker that the verdict does not know.
pub(crate) const fn broker_label(state: &Option<BrokerState>) -> &'static str {
    match state {
        Some(BrokerState::Running) => "Running",
        Some(BrokerState::Unreachable) => "No answer",
        Some(BrokerState::Down) => "Down",
        Some(BrokerState::CutOff) => "Cut off",
        _ => "Unknown",
    }
}

/// The class of the badge for a broker's state.
pub(crate) const fn broker_tone(state: &Option<BrokerState>) -> &'static str {
    match state {
        Some(BrokerState::Running) => "ok",
        Some(BrokerState::CutOff) => "warn",
        Some(_) => "bad",
        None => "",
    }
}
