//! The context of one request.

use std::sync::Arc;

use axum::{
    extract::FromRequestParts,
    http::{Method, StatusCode, request::Parts},
};
use ottla_advisor::health::Health;
use ottla_client::Admin;

use crate::{
    command::CommandLine,
    error::{Error, Result},
    form::Fields,
    history::History,
    refusal::Refusal,
    session::Session,
    settings::Settings,
    snapshot::Snapshot,
    verdicts::{lacks_controller, unreachable},
};

/// The visitor and the URL of a request that has passed the guard. Every handler extracts one.
#[derive(Clone)]
pub(crate) struct Visit {
    pub(crate) settings: Arc<Settings>,
    pub(crate) session: Arc<Session>,
    /// The path, still percent-encoded.
    pub(crate) path: String,
    /// The fields of the query string.
    pub(crate) query: Fields,
    /// The verdict at the start of a GET request.
    pub(crate) health: Option<Arc<Health>>,
    /// The form from this page that has just been refused.
    pub(crate) refusal: Option<Arc<Refusal>>,
    /// The reason why a confirmation has turned into a new preview.
    pub(crate) outdated: Option<Error>,
}

impl Visit {
    /// The values for the page's form: those that were typed if it was refused, or else those of the URL.
    pub(crate) fn typed(&self) -> &Fields {
        self.refusal.as_ref().map_or(&self.query, |it| &it.fields)
    }

    /// The visitor's own connections. Those of a GET request do not wait for brokers that are known not to answer.
    pub(crate) fn admin(&self) -> &Admin {
        match &self.health {
            Some(health) if lacks_controller(health) || unreachable(health).next().is_some() => {
                self.session.sampler.admin(health)
            }
            _ => &self.session.admin,
        }
    }

    /// The health of the cluster, as far as the visitor may see it.
    pub(crate) async fn health(&self) -> Arc<Health> {
        match &self.health {
            Some(health) => Arc::clone(health),
            None => self.session.sampler.verdicts.current().await,
        }
    }

    /// Fails if the verdict is that there is no active controller, so that a page does not wait for one.
    pub(crate) fn check_controller(&self) -> Result<()> {
        if self.health.as_deref().is_some_and(lacks_controller) {
            let message = "No active controller answers.";
            return Err(Error::new(StatusCode::GATEWAY_TIMEOUT, message));
        }
        Ok(())
    }

    /// The visitor's own history.
    pub(crate) fn history(&self) -> &History {
        &self.session.sampler.history
    }

    /// The state of the whole cluster, as far as the visitor may see it.
    pub(crate) async fn snapshot(&self) -> Result<Arc<Snapshot>> {
        self.session.sampler.current(&*self.health().await).await
    }

    /// Completes at logout, at expiry, or when the credentials are revoked. A streamed response must stop then.
    pub(crate) fn ended(&self) -> impl Future<Output = ()> + Send + use<> {
        self.session.ended()
    }

    /// Fails in read-only mode. For pages that consist of a form; the guard refuses the POST itself.
    pub(crate) fn check_writable(&self) -> Result<()> {
        if self.settings.read_only {
            return Err(Error::forbidden("This console is read-only."));
        }
        Ok(())
    }

    /// `ottla TOOL --bootstrap-server ...`, for this cluster.
    pub(crate) fn command(&self, tool: &str) -> CommandLine {
        let line = CommandLine::verbatim(format!("ottla {tool}"))
            .option("--bootstrap-server", self.settings.bootstrap_servers());
        if self.settings.needs_command_config {
            return line.option("--command-config", "client.properties");
        }
        line
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Visit {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self> {
        let visit = parts.extensions.get::<Self>().cloned();
        let mut visit =
            visit.ok_or_else(|| Error::internal("the route is not behind the guard"))?;
        if parts.method == Method::GET {
            let verdicts = &visit.session.sampler.verdicts;
            visit.health = Some(match &*visit.path {
                "/" | "/brokers" => verdicts.fresh().await,
                _ => verdicts.current().await,
            });
        }
        Ok(visit)
    }
}
