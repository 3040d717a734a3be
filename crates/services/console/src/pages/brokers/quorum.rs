//! The card with the members of the metadata quorum.

use std::collections::BTreeMap;

use askama::Template;
use axum::http::StatusCode;
use ottla_advisor::health::{BrokerState, Check, Health, Voters};
use ottla_client::admin::cluster::Quorum;

use crate::{
    error::{Error, Result},
    format,
};

#[derive(Template)]
#[template(path = "brokers/quorum.html")]
pub(crate) struct QuorumTable {
    quorum: Result<Quorum>,
    voters: Option<Voters>,
    brokers: BTreeMap<i32, BrokerState>,
}

impl askama::filters::HtmlSafe for QuorumTable {}

impl QuorumTable {
    pub(crate) fn new(health: &Health) -> Self {
        let missing = || {
            let check = health.checks.iter().find(|it| it.check == Check::Quorum);
            let reason = check.and_then(|it| it.skipped.as_deref());
            let status = match check.is_some_and(|it| it.is_forbidden) {
                true => StatusCode::FORBIDDEN,
                false => StatusCode::GATEWAY_TIMEOUT,
            };
            Error::new(status, reason.unwrap_or("No active controller answers."))
        };
        Self {
            quorum: health.quorum.clone().ok_or_else(missing),
            voters: health.voters.clone(),
            brokers: health.brokers.clone(),
        }
    }

    /// Whether the verdict has a voter with this id, and does not count it as answering.
    fn is_silent(&self, id: &i32) -> bool {
        let voters = self.voters.as_ref();
        voters.is_some_and(|it| it.all.contains(id) && !it.answering.contains(id))
    }
}
