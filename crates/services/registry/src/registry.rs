//! The course of a request: read the topic, decide, and append the change.

use std::{sync::Arc, time::Duration};

use ottla_client::Admin;
use ottla_http::logins::LoginError;
use ottla_schemas::subjects::{Answer, Request};
use ottla_types::text::Escaped;
use serde_json::{Value, json};
use tokio::{
    sync::Semaphore,
    task::spawn_blocking,
    time::{Instant, timeout, timeout_at},
};
use tracing::info;

use crate::{
    Catalog,
    rights::Rights,
    store::{Failure, Store, View},
};

/// The time within which a request is answered.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(15);
/// The time for which a request waits for the topic, before it tries to do without.
const PATIENCE: Duration = Duration::from_millis(500);
/// The number of requests with a body that are decided at once. They parse and compare schemas, and must not hold up the others.
const SLOW_DECISIONS: usize = 2;

/// Confluent's REST API on a [`Catalog`]. Clones share everything.
#[derive(Clone, Debug)]
pub struct Registry {
    catalog: Catalog,
    has_acls: bool,
    slow_decisions: Arc<Semaphore>,
}

impl Registry {
    /// A registry in which the rights of a caller follow from the ACLs of its Kafka connection.
    #[must_use]
    pub fn new(catalog: Catalog) -> Self {
        Self {
            catalog,
            has_acls: true,
            slow_decisions: Arc::new(Semaphore::new(SLOW_DECISIONS)),
        }
    }

    /// Grants all rights to every caller. This saves requests on a cluster that is known to have no authorizer.
    #[must_use]
    pub const fn without_acls(mut self) -> Self {
        self.has_acls = false;
        self
    }

    /// Answers a request without HTTP, with the rights of `caller`. Returns the status and the body.
    pub async fn call(
        &self,
        caller: &Admin,
        method: &str,
        path_and_query: &str,
        body: Option<&str>,
    ) -> (u16, String) {
        let sender = "a visitor of the console";
        self.call_as(caller, sender, method, path_and_query, body)
            .await
    }

    /// Like [`Self::call`]. `sender` describes the caller in the log of changes.
    pub async fn call_as(
        &self,
        caller: &Admin,
        sender: &str,
        method: &str,
        path_and_query: &str,
        body: Option<&str>,
    ) -> (u16, String) {
        let body = body.unwrap_or_default().as_bytes();
        let answer = self
            .answer(Some(caller.clone()), sender, method, path_and_query, body)
            .await;
        (answer.status, answer.body)
    }

    /// Without `caller`, the request has all rights. `sender` is for the log.
    pub(crate) async fn answer(
        &self,
        caller: Option<Admin>,
        sender: &str,
        method: &str,
        target: &str,
        body: &[u8],
    ) -> Answer {
        let start = Instant::now();
        let store = Arc::clone(self.catalog.store());
        let result = match (method, target.split('?').next().unwrap_or_default()) {
            ("GET", "/v1/metadata/version") => {
                Ok(json!({"version": env!("CARGO_PKG_VERSION"), "commitId": "ottla"}).into())
            }
            ("GET", "/v1/metadata/id") => self
                .catalog
                .run(async move { store.cluster_id().await })
                .await
                .map(|id| {
                    let clusters =
                        json!({"kafka-cluster": id, "schema-registry-cluster": "schema-registry"});
                    json!({"scope": {"path": [], "clusters": clusters}}).into()
                }),
            _ => match Request::parse(method, target, body) {
                Ok(request) => {
                    let call = Call {
                        store,
                        slow_decisions: (!body.is_empty())
                            .then(|| Arc::clone(&self.slow_decisions)),
                        request: Arc::new(request),
                        rights: Some(Rights::new(
                            caller.filter(|_| self.has_acls),
                            start + TIMEOUT,
                        )),
                        start,
                    };
                    self.catalog.run(call.run()).await
                }
                Err(answer) => Ok(answer),
            },
        };
        let answer = result.unwrap_or_else(|failure| Answer::error(failure.code, &failure.message));
        if !answer.records.is_empty() {
            info!(
                target: "ottla_registry::change",
                "The schema registry has applied {method} {} for {}{}.",
                Escaped(target),
                Escaped(sender),
                Escaped(outcome(&answer.body))
            );
        }
        answer
    }
}

/// The members of a change's answer that belong in the log, such as `, id 3, version 1`.
fn outcome(body: &str) -> String {
    let members: Value = serde_json::from_str(body).unwrap_or_default();
    let shown = |key| Some(format!(", {key} {}", members.get(key)?));
    ["id", "version", "compatibility", "alias", "mode"]
        .into_iter()
        .filter_map(shown)
        .collect()
}

struct Call {
    store: Arc<Store>,
    slow_decisions: Option<Arc<Semaphore>>,
    request: Arc<Request>,
    /// `None` only while a decision has them.
    rights: Option<Rights>,
    start: Instant,
}

impl Call {
    async fn run(mut self) -> Result<Answer, Failure> {
        let (store, deadline) = (Arc::clone(&self.store), self.start + TIMEOUT);
        if self.request.is_constant() {
            return self.decide(&store.view()).await;
        }
        let mut read = tokio::spawn({
            let (store, start) = (Arc::clone(&store), self.start);
            async move { store.catch_up(start, deadline).await }
        });
        let patience = if store.is_failing() {
            Duration::ZERO
        } else {
            PATIENCE
        };
        let view = match timeout(patience, &mut read).await {
            Ok(Ok(Ok(view))) => view,
            early => {
                let answer = self.decide(&store.view()).await?;
                match early {
                    _ if answer.is_stable => return Ok(answer),
                    Ok(failed) => failed.map_err(Failure::store)??,
                    Err(_) => read.await.map_err(Failure::store)??,
                }
            }
        };
        let answer = self.decide(&view).await?;
        if answer.status == 404 && self.request.is_by_id() {
            return self
                .decide(&*store.confirm(self.start, deadline).await?)
                .await;
        }
        if answer.records.is_empty() {
            Ok(answer)
        } else {
            self.change(view, answer).await
        }
    }

    /// Appends the records of `answer`, which was decided from `view`. Decides again whenever the topic has moved on.
    async fn change(&mut self, mut view: Arc<View>, mut answer: Answer) -> Result<Answer, Failure> {
        let (store, deadline) = (Arc::clone(&self.store), self.start + TIMEOUT);
        let mut writer = store.writer(deadline).await?;
        let mut current = store.view();
        loop {
            if !current.is_same_as(&view) {
                answer = self.decide(&current).await?;
            }
            view = current;
            if answer.records.is_empty()
                || store
                    .append(&mut writer, &view, &answer.records, deadline)
                    .await?
            {
                drop(writer);
                store.claim().await;
                return Ok(answer);
            }
            current = store.catch_up(Instant::now(), deadline).await?;
        }
    }

    async fn decide(&mut self, view: &View) -> Result<Answer, Failure> {
        let late = |_| {
            Failure::timeout(
                "The registry is too busy, or the cluster does not report the caller's rights. Nothing was changed.",
            )
        };
        timeout_at(self.start + TIMEOUT, self.decide_with_rights(view))
            .await
            .map_err(late)?
    }

    async fn decide_with_rights(&mut self, view: &View) -> Result<Answer, Failure> {
        loop {
            let rights = self
                .rights
                .take()
                .ok_or_else(|| Failure::store("An earlier decision has failed."))?;
            let permit = match &self.slow_decisions {
                Some(permits) => Some(
                    Arc::clone(permits)
                        .acquire_owned()
                        .await
                        .map_err(Failure::store)?,
                ),
                None => None,
            };
            let (subjects, request) = (view.subjects.clone(), Arc::clone(&self.request));
            let decision = spawn_blocking(move || {
                let _permit = permit;
                (subjects.answer(&request, &rights), rights)
            });
            let (answer, rights) = decision.await.map_err(Failure::store)?;
            match self.rights.insert(rights).complete().await {
                Ok(true) => {}
                Ok(false) => return Ok(answer),
                Err(error) if error.is_authentication_failure() => {
                    return Err(LoginError::Refused.into());
                }
                Err(error) => {
                    return Err(Failure::store(format_args!(
                        "The caller's rights cannot be checked: {error}"
                    )));
                }
            }
        }
    }
}
