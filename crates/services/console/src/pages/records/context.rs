//! The parts that all handlers of this tab need: the visitor, the topic and the shared limits.

use std::{sync::Arc, time::Duration};

use axum::{
    extract::FromRequestParts,
    http::{StatusCode, request::Parts},
};
use ottla_operations::records::Topic;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::timeout,
};

use super::{dead_letter::is_topic_name, selection::Selection};
use crate::{
    error::{Error, Result},
    form::Fields,
    ui::{Frame, Section, TopicHeader, TopicTab},
    urls::{self, Name},
    visit::Visit,
};

/// Searches, exports and resends that run at the same time, for all visitors together.
const LONG_SCANS: usize = 4;
/// The same for pages and the polls of live tails.
const SHORT_SCANS: usize = 8;
/// The longest wait for a free slot.
const PATIENCE: Duration = Duration::from_secs(3);

/// The limit on concurrent scans, which bounds their memory.
#[derive(Clone)]
pub(in crate::pages) struct Slots {
    long: Arc<Semaphore>,
    short: Arc<Semaphore>,
}

impl Slots {
    pub(in crate::pages) fn new() -> Self {
        Self {
            long: Arc::new(Semaphore::new(LONG_SCANS)),
            short: Arc::new(Semaphore::new(SHORT_SCANS)),
        }
    }

    pub(in crate::pages) async fn long(&self) -> Result<OwnedSemaphorePermit> {
        acquire(&self.long, LONG_SCANS, "searches, exports or resends").await
    }

    pub(in crate::pages) async fn short(&self) -> Result<OwnedSemaphorePermit> {
        acquire(&self.short, SHORT_SCANS, "other reads").await
    }
}

async fn acquire(slots: &Arc<Semaphore>, count: usize, what: &str) -> Result<OwnedSemaphorePermit> {
    let permit = timeout(PATIENCE, Arc::clone(slots).acquire_owned()).await;
    permit.ok().and_then(Result::ok).ok_or_else(|| {
        let message = format!("The console is running {count} {what}. Try again in a moment.");
        Error::new(StatusCode::TOO_MANY_REQUESTS, message)
    })
}

/// A request for a page of an existing topic that the visitor may describe.
pub(in crate::pages) struct Context {
    pub(in crate::pages) visit: Visit,
    pub(in crate::pages) topic: Topic,
    pub(in crate::pages) slots: Slots,
    /// The path of the tab.
    pub(super) base: String,
}

impl Context {
    pub(in crate::pages) async fn new(visit: Visit, slots: Slots, topic: &str) -> Result<Self> {
        Ok(Self {
            topic: open(&visit, topic).await?,
            slots,
            base: tab(topic),
            visit,
        })
    }

    /// The selection of this topic's records in `fields`.
    pub(super) fn selection(&self, fields: &Fields) -> Result<Selection> {
        Selection::parse(fields, self.topic.metadata().id)
    }

    pub(in crate::pages) fn frame(&self, title: &str) -> Frame {
        let title = format!("{title} · {}", self.topic.name());
        self.visit.frame(Section::Topics, title)
    }

    pub(super) fn header(&self) -> TopicHeader {
        TopicHeader::new(&self.frame(""), self.topic.name(), TopicTab::Records)
    }

    pub(super) fn path(&self, rest: &str) -> String {
        format!("{}/{rest}", self.base)
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Context {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self> {
        let visit = Visit::from_request_parts(parts, state).await?;
        let Name(name) = Name::from_request_parts(parts, state).await?;
        let slots = parts.extensions.get().cloned();
        let slots = slots.ok_or_else(|| Error::internal("the route has no limit on scans"))?;
        Self::new(visit, slots, &name).await
    }
}

/// Looks up a topic, with errors that name it.
pub(super) async fn open(visit: &Visit, name: &str) -> Result<Topic> {
    if !is_topic_name(name) {
        return Err(Error::invalid(
            "A topic name has 1 to 249 letters, digits, periods, underscores and hyphens.",
        ));
    }
    let topic = Topic::open(visit.admin(), name).await;
    topic
        .map_err(Error::from)
        .map_err(|error| match error.status {
            StatusCode::NOT_FOUND => Error::not_found(format!("The topic {name} does not exist.")),
            StatusCode::FORBIDDEN => Error::forbidden(format!(
                "Your ACLs do not allow you to use the topic {name}."
            )),
            _ => error,
        })
}

/// The path of a topic's Records tab.
pub(super) fn tab(topic: &str) -> String {
    format!("{}/records", urls::topic(topic))
}
