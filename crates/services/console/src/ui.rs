//! The parts that pages are made of. Each renders itself in a template: `{{ chart }}`.

mod chart;
mod diagnosis;
mod form_state;
mod frame;
mod listing;
mod meter;
mod options;
mod prose;
mod topic_header;
mod verdict;

use askama::Template;
use axum::response::{Html, IntoResponse, Response};

pub(crate) use chart::{Chart, Unit};
pub(crate) use diagnosis::{Explanation, with_operands};
pub(crate) use form_state::FormState;
pub(crate) use frame::{Frame, Section};
pub(crate) use listing::{Listing, SortKey};
pub(crate) use meter::{DiskUse, StateBadge};
pub(crate) use options::Options;
pub(crate) use prose::prose;
pub(crate) use topic_header::{TopicHeader, TopicTab};
pub(crate) use verdict::{Verdict, broker_label, broker_tone};

use crate::error::Result;

/// The response with a page.
pub(crate) fn render(page: &impl Template) -> Result<Response> {
    Ok(Html(page.render()?).into_response())
}
