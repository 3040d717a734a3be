//! The tasks of a running mirror.

use std::{sync::Arc, time::Duration};

use tokio::{sync::watch, task::JoinSet};

use crate::{
    config::MirrorConfig,
    context::Context,
    error::MirrorError,
    probe::{self, Probe},
    status::{FlowStatus, Snapshot, TopicSnapshot},
    stop::Stop,
};

/// The running flows of a configuration. Dropping it ends them at once, as a crash would.
#[derive(Debug)]
pub struct Mirror {
    monitor: Monitor,
    stop: watch::Sender<bool>,
    tasks: JoinSet<Result<(), MirrorError>>,
}

impl Mirror {
    /// Starts the flows as tasks of the current Tokio runtime. Clusters that cannot be reached are retried without end.
    ///
    /// # Panics
    /// Outside a Tokio runtime.
    #[must_use]
    pub fn start(config: &MirrorConfig) -> Self {
        let (sender, stop) = Stop::channel();
        let mut tasks = JoinSet::new();
        let mut flows = Vec::new();
        for flow in config.flows() {
            let context = Context {
                flow: Arc::new(flow.clone()),
                enabled_flows: Arc::clone(&config.enabled_flows),
                status: FlowStatus::new(flow.to_string()),
                stop: stop.clone(),
                new_remote_id: Arc::default(),
                replaced_sources: Arc::default(),
            };
            flows.push(context.clone());
            tasks.spawn(async {
                run_flow(context).await;
                Ok(())
            });
        }
        let probes = probe::for_flows(config.flows());
        for probe in &probes {
            let (probe, stop) = (Arc::clone(probe), stop.clone());
            tasks.spawn(async move { stop.or(probe.run()).await.map_or(Ok(()), Err) });
        }
        Self {
            monitor: Monitor {
                flows: flows.into(),
                probes: probes.into(),
            },
            stop: sender,
            tasks,
        }
    }

    /// The current status.
    #[must_use]
    pub fn status(&self) -> Snapshot {
        self.monitor.status()
    }

    /// A handle that reads the status from other tasks or threads.
    #[must_use]
    pub fn monitor(&self) -> Monitor {
        self.monitor.clone()
    }

    /// Completes if the mirror cannot continue. Call [`Self::stop`] then. Cancel safe.
    pub async fn failed(&mut self) -> MirrorError {
        match self.next_failure().await {
            Some(error) => error,
            None => std::future::pending().await,
        }
    }

    /// Commits the transactions in progress, hands the partitions over to other processes and ends all tasks.
    ///
    /// # Errors
    /// [`MirrorError::StopTimedOut`] if that takes longer than `limit`, for example because the target is unreachable,
    /// or a failure that [`Self::failed`] has not returned.
    pub async fn stop(mut self, limit: Duration) -> Result<(), MirrorError> {
        self.stop.send_replace(true);
        let mut result = Ok(());
        let all_ended = async {
            while let Some(error) = self.next_failure().await {
                result = result.clone().and(Err(error));
            }
        };
        let in_time = tokio::time::timeout(limit, all_ended).await.is_ok();
        self.tasks.shutdown().await;
        result?;
        in_time
            .then_some(())
            .ok_or(MirrorError::StopTimedOut(limit))
    }

    /// The next error of a task, or `None` when all have ended.
    async fn next_failure(&mut self) -> Option<MirrorError> {
        loop {
            match self.tasks.join_next().await? {
                Ok(Ok(())) => {}
                Ok(Err(error)) => return Some(error),
                Err(error) => return Some(MirrorError::Task(error.to_string())),
            }
        }
    }
}

/// Runs one flow until the stop is requested.
async fn run_flow(context: Context) {
    let (topics, to_copy) = watch::channel(Arc::default());
    let (owns_slot_zero, is_owner) = watch::channel(false);
    let copy = async {
        if context.flow.enabled {
            crate::copy::run(context.clone(), to_copy, &owns_slot_zero).await;
        }
    };
    tokio::join!(copy, crate::sync::run(context.clone(), topics, is_owner));
}

/// A handle for reading the status of a [`Mirror`]. After the stop, it returns the last status.
#[derive(Clone, Debug)]
pub struct Monitor {
    pub(crate) flows: Arc<[Context]>,
    probes: Arc<[Arc<Probe>]>,
}

impl Monitor {
    /// The current status.
    #[must_use]
    pub fn status(&self) -> Snapshot {
        let flows = self.flows.iter().map(|context| {
            let Context { flow, status, .. } = context;
            let mut snapshot = status.snapshot(&flow.source.name, &flow.target.name, flow.enabled);
            // The partitions of this process are more recent than the survey.
            let topics = snapshot
                .topics
                .iter()
                .filter(|it| context.counts_as_lag(&it.name));
            let own = topics.map(TopicSnapshot::lag).fold(0, u64::saturating_add);
            snapshot.flow_lag = snapshot.flow_lag.map(|lag| lag.max(own));
            snapshot
        });
        Snapshot {
            clusters: self.probes.iter().map(|probe| probe.snapshot()).collect(),
            flows: flows.collect(),
        }
    }
}
