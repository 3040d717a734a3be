//! Collects the problems of all subsystems for `ottla health`.

use std::sync::Arc;

use ottla_metadata::system_topics;
use ottla_types::{Mono, text::plural};

use super::{Node, lasting_errors::LastingErrors, state_machines::StateMachines};
use crate::{
    health::{HealthSource, Problem, ProblemBoard, Severity, Subject},
    support::Summary,
};

impl Node {
    /// Adds a subsystem outside this crate to the health report. It must not keep the node alive.
    pub fn add_health_source(&self, source: Arc<dyn HealthSource>) {
        self.health_sources.lock().push(source);
    }

    /// The board on which subsystems raise their problems.
    #[must_use]
    pub fn problems(&self) -> &ProblemBoard {
        self.context.problems()
    }

    /// Whether the published metadata lacks a change of settings that a broker or the bucket knows of. For the simulation.
    #[must_use]
    pub fn has_older_metadata(&self) -> bool {
        self.directories().lost_change(&self.image()).is_some()
    }

    pub(crate) const fn lasting_errors(&self) -> &LastingErrors {
        &self.lasting_errors
    }

    /// Adds a notice for each listener of this broker that others lack. Clients that it stops get `LISTENER_NOT_FOUND`.
    fn report_missing_listeners(&self, problems: &mut Vec<Problem>) {
        let image = self.image();
        for endpoint in self.config().listeners.broker_listeners() {
            let name = &endpoint.listener;
            let lacking = image
                .cluster()
                .brokers()
                .filter(|it| !it.fenced && it.listener(name).is_none());
            let lacking = Vec::from_iter(lacking.map(|it| it.id));
            if !lacking.is_empty() {
                let text = format!(
                    "Listener {name} is not in the advertised.listeners of broker{} {}, so its clients cannot reach the \
                     partitions and coordinators there.",
                    plural(lacking.len()),
                    Summary::from_iter(lacking)
                );
                problems.push(Problem::new(
                    Severity::Notice,
                    format!("some brokers lack the listener {name}"),
                    text,
                ));
            }
        }
    }

    pub(crate) fn current_problems(&self, now: Mono) -> Vec<Problem> {
        // The patterns have no `..`, so a new part of the node does not compile until its place in the report is chosen.
        let Self {
            context,
            partitions,
            machines,
            lasting_errors,
            health_sources,
            // `report_missing_topics` covers these.
            auto_creations: _,
            refused_creations: _,
            // The tools report topics with a single replica.
            growth: _,
            // The tools compare the `TieringReport` of all brokers.
            remote: _,
            backup: _,
            // The program that sets these adds their sources.
            admission: _,
            config_check: _,
            delivery_reporter: _,
            mirror_reporter: _,
            schema_validator: _,
            is_response_memory_low: _,
            // These cannot fail.
            node_id: _,
            cluster_id: _,
            features: _,
            fetch_sessions: _,
            clients: _,
            controller_replies: _,
            verdicts: _,
            coordinator_moves: _,
            random: _,
            loggers: _,
            quotas: _,
            error_counts: _,
        } = self;
        let StateMachines {
            // These raise their problems on the board.
            coordinators: _,
            shares: _,
            context: _,
            // A lack of ids shows in the errors of InitProducerId.
            producer_ids: _,
        } = &**machines;
        let (mut problems, outside) = (Vec::new(), health_sources.lock().clone());
        self.report_missing_topics(now, &mut problems);
        self.report_missing_listeners(&mut problems);
        problems.extend(self.missing_backup());
        self.report_stored_mistakes(&mut problems);
        for it in system_topics::deviations(&self.image(), &self.config()) {
            let problem = Problem::new(
                Severity::Degraded,
                "a system topic has the wrong shape",
                format!("{} {}", it.problem, it.remedy),
            );
            problems.push(problem.naming([Subject::Topic(it.topic.into())]));
        }
        let own: [&dyn HealthSource; _] = [context.problems(), partitions, lasting_errors];
        for source in own.into_iter().chain(outside.iter().map(|it| &**it)) {
            source.report(now, &mut problems);
        }
        // Every new leadership is unserved for a moment.
        if lasting_errors.keeps_redirecting(now) {
            partitions.report_unserved(&mut problems);
        }
        problems
    }
}
