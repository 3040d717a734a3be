//! The threads and listeners of a node, and the order in which they end.

use tracing::{error, info, warn};

use crate::{
    error::{StartError, with_causes},
    listeners::Servers,
    runtime::{NodeRuntime, outside_async},
    threads::{
        Threads,
        dispatch::Dispatch,
        housekeeping::Timers,
        metadata::{MetadataMessage, MetadataThread},
        publisher::log_faults,
    },
    tiering::StoreRuntime,
};

/// How a node ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// Other brokers take over its partitions first. Then its logs are closed and marked as clean.
    Controlled,
    /// Its logs are closed and marked as clean without asking the controller.
    Uncontrolled,
    /// The node halts, and its files stay as after a crash.
    Abrupt,
}

/// The parts of a node that have been started. Dropping it stops them cleanly.
#[derive(Debug)]
pub(crate) struct Running {
    pub(crate) dispatch: Dispatch,
    pub(crate) servers: Servers,
    pub(crate) timers: Option<Timers>,
    pub(crate) metadata: Option<MetadataThread>,
    pub(crate) messenger: Option<Threads>,
    /// The log movers and the log cleaners.
    pub(crate) log_workers: Vec<Threads>,
    pub(crate) runtime: NodeRuntime,
    /// Only a broker with tiered storage has one.
    pub(crate) store: Option<StoreRuntime>,
    has_ended: bool,
}

impl Running {
    pub(crate) const fn new(
        dispatch: Dispatch,
        servers: Servers,
        runtime: NodeRuntime,
        store: Option<StoreRuntime>,
    ) -> Self {
        Self {
            dispatch,
            servers,
            timers: None,
            metadata: None,
            messenger: None,
            log_workers: Vec::new(),
            runtime,
            store,
            has_ended: false,
        }
    }

    /// Waits until the controller has approved the shutdown of the broker. The node stays a voter, so that the last broker
    /// of a cluster gets that approval too.
    pub(crate) fn shut_down_broker(&self) {
        let (done, is_done) = crossbeam_channel::bounded(0);
        // If the thread has ended or ends first, the message is dropped with its sender.
        drop(
            self.dispatch
                .metadata
                .send(MetadataMessage::ShutDownBroker(done)),
        );
        is_done.recv().unwrap_or_default();
    }

    /// Ends all threads except those of the runtime. Only the first call has an effect.
    pub(crate) fn end(&mut self, ending: Ending) -> Result<(), StartError> {
        if std::mem::replace(&mut self.has_ended, true) {
            return Ok(());
        }
        let failure = self.dispatch.failed.clone();
        let earlier = failure.cause().map(str::to_owned);
        if ending == Ending::Abrupt {
            failure.set("it was halted");
        }
        let ended = outside_async(|| failure.catch(|| self.end_in_order(ending)));
        let ended = ended
            .map_err(StartError::system("start a thread for the stop"))
            .inspect_err(|error| failure.set(error.to_string()))?;
        ended.unwrap_or(Ok(()))?;
        let cause = match ending {
            Ending::Abrupt => earlier,
            _ => failure.cause().map(str::to_owned),
        };
        cause.map_or(Ok(()), |cause| Err(StartError::Failed { cause }))
    }

    fn end_in_order(&mut self, ending: Ending) -> Result<(), StartError> {
        let Dispatch { node, clock, .. } = &self.dispatch;
        let message = match ending {
            Ending::Controlled => MetadataMessage::ShutDown,
            Ending::Uncontrolled | Ending::Abrupt => MetadataMessage::End,
        };
        // Fails only if the thread has ended already.
        drop(self.dispatch.metadata.send(message));
        // During the controlled shutdown this broker still serves clients, until other brokers lead its partitions.
        let metadata_outcome = self.metadata.take().map_or(Ok(()), MetadataThread::join);
        self.dispatch.fetchers.stop();
        if let Some(messenger) = self.messenger.take() {
            messenger.stop();
        }
        self.servers.stop(self.runtime.get(), false);
        self.servers.stop(self.runtime.get(), true);
        if let Some(store) = self.store.take() {
            store.stop();
        }
        self.log_workers.drain(..).for_each(Threads::stop);
        if let Some(timers) = self.timers.take() {
            timers.stop();
        }
        self.dispatch.disks.stop();
        if self.dispatch.failed.is_set() {
            return metadata_outcome;
        }
        // A disk that hung may have created logs after the publisher thread had ended. They must be closed too.
        log_faults(&node.host_created(clock.now(), &mut Vec::new()));
        node.store_last_topic_use(clock.now());
        node.close()?;
        metadata_outcome?;
        let id = node.node_id().0;
        info!(target: "ottla_broker::broker", "[KafkaRaftServer nodeId={id}] shut down completed");
        Ok(())
    }

    /// Halts a node whose start has failed with `error`. Logs that are open stay as after a crash.
    pub(crate) fn abandon(mut self, error: &StartError) {
        self.dispatch.failed.set(error.to_string());
        let is_late = matches!(error, StartError::Cancelled | StartError::TimedOut);
        let must_not_wait = is_late && self.dispatch.owns_process;
        // The caller returns the cause.
        let mut end = move || drop(self.end(Ending::Abrupt));
        if !must_not_wait {
            return end();
        }
        // The start may be late because a thread waits for a disk that hangs.
        let thread = std::thread::Builder::new().name("broker-stop".to_owned());
        if let Err(error) = thread.spawn(end) {
            warn!("Cannot start a thread for the stop: {error}");
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if let Err(error) = self.end(Ending::Controlled) {
            error!("The shutdown was not clean: {}", with_causes(&error));
        }
    }
}
