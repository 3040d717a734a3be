//! The tab with a topic's settings.

use askama::Template;
use axum::response::Response;
use ottla_client::ConfigResource;

use super::describe::Described;
use crate::{
    error::Result,
    form::Fields,
    pages::configs::{self, ConfigTable},
    ui::{Frame, TopicHeader, TopicTab, render},
    urls::Name,
    visit::Visit,
};

#[derive(Template)]
#[template(path = "topics/settings.html")]
struct Page {
    frame: Frame,
    header: TopicHeader,
    settings: Result<ConfigTable>,
}

pub(super) async fn page(visit: Visit, Name(name): Name) -> Result<Response> {
    let described = Described::load(visit.admin(), &name).await?;
    let settings = ConfigTable::load(&visit, &ConfigResource::topic(name)).await;
    let (frame, header) = described.heading(&visit, TopicTab::Settings);
    render(&Page {
        frame,
        header,
        settings,
    })
}

pub(super) async fn change(visit: Visit, Name(name): Name, form: Fields) -> Result<Response> {
    configs::change(&visit, &ConfigResource::topic(name), &form).await
}
