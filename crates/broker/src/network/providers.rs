//! The timer of OPA and the OAuth providers, and their lasting failures.
//!
//! Each request has a thread of its own, so that a provider that hangs delays neither another one nor the node's stop.

use std::{
    sync::Arc,
    thread::{self, JoinHandle},
    time::Duration,
};

use ottla_security::provider::{Provider, ProviderFailure};
use tokio::runtime::Runtime;
use tracing::{info, warn};

use super::{opa::Opa, sasl::Sasl};
use crate::{clock::Clock, failure::Failure};

const TICK: Duration = Duration::from_millis(500);

/// The providers of a node, including those of dynamic listeners.
#[derive(Clone, Debug)]
pub(crate) struct Providers {
    pub(crate) sasl: Arc<Sasl>,
    pub(crate) opa: Option<Arc<Opa>>,
    pub(crate) clock: Clock,
}

impl Providers {
    /// The current lasting failures, each with its listener, or `None` for OPA. It never waits for a provider.
    pub(crate) fn failures(&self) -> Vec<(Option<String>, ProviderFailure)> {
        let now = self.clock.now().wall;
        self.all()
            .filter_map(|(listener, it)| Some((listener, it.failure(now)?)))
            .collect()
    }

    fn all(&self) -> impl Iterator<Item = (Option<String>, Arc<dyn Provider>)> {
        let oauth = self.sasl.providers().into_iter();
        let opa = self.opa.iter().map(|it| (None, Arc::clone(it) as _));
        oauth.map(|(listener, it)| (Some(listener), it)).chain(opa)
    }

    /// Polls each provider when it is due, until the runtime ends or the node halts.
    pub(crate) fn start(&self, runtime: &Runtime, failure: &Failure) {
        runtime.spawn(failure.catch_task(self.clone().run(failure.clone())));
    }

    async fn run(self, failure: Failure) {
        let _closer = self.opa.clone().map(Closer);
        let mut polls: Vec<(Arc<dyn Provider>, JoinHandle<()>)> = Vec::new();
        let mut logged = Vec::new();
        loop {
            polls.retain(|(_, thread)| !thread.is_finished());
            let now = self.clock.now().wall;
            for (_, provider) in self.all().filter(|(_, it)| it.is_due(now)) {
                if polls.iter().any(|(it, _)| Arc::ptr_eq(it, &provider)) {
                    continue;
                }
                let (own, builder) = (
                    Arc::clone(&provider),
                    thread::Builder::new().name("provider".to_owned()),
                );
                match builder.spawn(failure.catch_thread(move || own.poll(now))) {
                    Ok(thread) => polls.push((provider, thread)),
                    Err(error) => {
                        warn!("Cannot start a thread to ask OPA or an OAuth provider: {error}")
                    }
                }
            }
            logged = self.log_changes(&logged);
            tokio::time::sleep(TICK).await;
        }
    }

    /// Logs the start and the end of lasting failures. Returns the names of the providers that fail.
    fn log_changes(&self, logged: &[String]) -> Vec<String> {
        let mut names = Vec::new();
        for (listener, failure) in self.failures() {
            let place = listener.map(|it| format!(" of listener {it}"));
            let name = format!("{}{}", failure.setting, place.unwrap_or_default());
            if !names.contains(&name) {
                if !logged.contains(&name) {
                    warn!(
                        "{name} has been failing for {} s: {}",
                        failure.lasted.as_secs(),
                        failure.error
                    );
                }
                names.push(name);
            }
        }
        for name in logged.iter().filter(|it| !names.contains(it)) {
            info!("{name} no longer fails.");
        }
        names
    }
}

/// Ends the queries to OPA when the node's runtime ends, which waits for the threads that send them.
struct Closer(Arc<Opa>);

impl Drop for Closer {
    fn drop(&mut self) {
        self.0.close();
    }
}
