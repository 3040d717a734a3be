//! Small indicators for table cells.

use askama::{Template, filters::HtmlSafe};
use ottla_client::admin::groups::GroupState;

use crate::format;

/// The used fraction of a disk, as a percentage and a bar.
#[derive(Template)]
#[template(path = "ui/disk_use.html")]
pub(crate) struct DiskUse {
    fraction: Option<f64>,
}

impl HtmlSafe for DiskUse {}

impl DiskUse {
    pub(crate) const fn new(fraction: Option<f64>) -> Self {
        Self { fraction }
    }

    fn tone(&self) -> &'static str {
        match self.fraction {
            Some(0.9..) => "bad",
            Some(0.8..) => "warn",
            _ => "",
        }
    }
}

/// The state of a group, as a badge.
#[derive(Template)]
#[template(
    source = r#"<span class="badge {{ self.tone() }}">{{ state }}</span>"#,
    ext = "html"
)]
pub(crate) struct StateBadge {
    state: GroupState,
}

impl HtmlSafe for StateBadge {}

impl StateBadge {
    pub(crate) const fn new(state: &GroupState) -> Self {
        Self { state: *state }
    }

    const fn tone(&self) -> &'static str {
        match self.state {
            GroupState::Stable => "ok",
            GroupState::Empty | GroupState::Dead | GroupState::Unknown => "",
            _ => "warn",
        }
    }
}
