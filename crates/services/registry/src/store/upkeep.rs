//! The upkeep of the topic between requests: its mark, its highest id, and the report of its problems.

use std::{sync::Arc, time::Duration};

use ottla_client::{ConfigResource, ErrorCode};
use ottla_types::text::Escaped;
use tokio::time::{Instant, timeout};
use tracing::{debug, warn};

use super::{Failure, Store, settings::TopicSettings, topic};
use crate::Problem;

/// The longest delay of an answer by a controller that is unavailable. The next inspection repeats the claim.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause after the cluster has refused a claim, as Apache Kafka always does.
const REFUSAL_PAUSE: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(super) struct Upkeep {
    /// The settings at the latest write or inspection.
    pub(super) settings: Option<Arc<TopicSettings>>,
    /// The finding of the latest inspection.
    problem: Option<Problem>,
    refused_at: Option<Instant>,
}

impl Store {
    pub(crate) fn problem(&self) -> Option<Problem> {
        let unreadable = self.problem.lock().as_ref().map(|cause| Problem {
            text: format!("The schema registry answers only from memory. {cause}"),
            remedy: format!(
                "Check that the topic {} has a leader, and that the registry may read it.",
                self.settings.topic
            ),
        });
        unreadable.or_else(|| {
            self.upkeep
                .lock()
                .problem
                .clone()
                .filter(|_| self.view().exists())
        })
    }

    /// Compares the topic with its settings, and claims it if this registry has written it.
    pub(crate) async fn inspect(&self, deadline: Instant) {
        let problem = match self.find_problem(deadline).await {
            Ok(problem) => problem,
            Err(failure) if failure.is_final => Some(Problem {
                text: failure.message,
                remedy: format!(
                    "Check the topic {}, and the registry's rights on it.",
                    self.settings.topic
                ),
            }),
            Err(failure) => {
                debug!(
                    "The schema registry cannot inspect its topic: {}",
                    Escaped(&failure.message)
                );
                return;
            }
        };
        let earlier = std::mem::replace(&mut self.upkeep.lock().problem, problem.clone());
        if let Some(new) = problem.filter(|it| earlier.as_ref() != Some(it)) {
            warn!("{}", Escaped(&new.to_string()));
        }
    }

    async fn find_problem(&self, deadline: Instant) -> Result<Option<Problem>, Failure> {
        if !self.view().exists() {
            return Ok(None);
        }
        let (connections, name) = (self.clients.get().await?, &self.settings.topic);
        let settings = Arc::new(TopicSettings::read(&connections, name).await?);
        let mut view = self.catch_up(Instant::now(), deadline).await?;
        self.upkeep.lock().settings = Some(Arc::clone(&settings));
        if settings.needs_gap(&view) && view.is_ours {
            // The write of a proof adds the gap, so that the claimed highest id includes it.
            view = self.confirm(Instant::now(), deadline).await?;
        }
        self.claim().await;
        topic::check_other_partitions(&connections, name, &view).await?;
        let policy = settings
            .wrong_policy()
            .filter(|_| !topic::is_adoptable(&settings, &view));
        Ok(policy.or_else(|| settings.loss(&view)))
    }

    /// Stores the topic's owner and highest id in its settings, where they outlive its records (G4).
    pub(crate) async fn claim(&self) {
        let changes = {
            let upkeep = self.upkeep.lock();
            let is_due = upkeep
                .refused_at
                .is_none_or(|it| it.elapsed() >= REFUSAL_PAUSE);
            let settings = upkeep.settings.as_ref().filter(|_| is_due);
            settings
                .map(|it| it.claim(&self.view()))
                .unwrap_or_default()
        };
        if changes.is_empty() {
            return;
        }
        let name = &self.settings.topic;
        let alter = async {
            let connections = self.clients.get().await?;
            let altered = connections
                .admin
                .alter_configs(&ConfigResource::topic(name), &changes)
                .await;
            altered.map_err(|error| match error.code() {
                Some(ErrorCode::INVALID_CONFIG) => Failure::refusal(50001, error),
                _ => error.into(),
            })
        };
        let late = |_| Err(Failure::timeout("The controller has not answered in time."));
        let Err(failure) = timeout(CLAIM_TIMEOUT, alter).await.unwrap_or_else(late) else {
            return;
        };
        let cause = Escaped(&failure.message);
        if failure.is_final
            && self
                .upkeep
                .lock()
                .refused_at
                .replace(Instant::now())
                .is_none()
        {
            warn!(
                "The schema registry cannot protect the topic {name} and its ids against a deletion. That needs Ottla 0.1.1 \
                 or later on the controllers, and AlterConfigs on the topic. {cause}"
            );
        } else {
            debug!("The schema registry cannot claim the topic {name} yet: {cause}");
        }
    }
}
