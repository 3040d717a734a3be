//! The threads of the replica fetchers: one for each [`FetcherGroup`], started when the group first has work.
//!
//! Each thread has its own runtime for its sockets. So it reads a response, appends the records, commits the journal and sends
//! the next request without waking another thread. While it waits for its disk, only its own sockets are not read.

use std::{
    collections::BTreeMap,
    io,
    sync::Arc,
    thread::{self, JoinHandle},
    time::Duration,
};

use ottla_interbroker::{LinkEvent, LinkId};
use ottla_node::{FetcherGroup, Node, PeerClient as _};
use parking_lot::RwLock;
use tokio::{
    runtime::{Builder, Handle, Runtime},
    sync::{
        Notify,
        mpsc::{UnboundedReceiver, unbounded_channel},
    },
    task::yield_now,
    time::sleep,
};
use tracing::error;

use super::{
    dispatch::Dispatch,
    peer_clients::{MAX_SLEEP, peers_of},
};
use crate::{
    descriptors::{Descriptors, for_fetcher_threads},
    network::peers::Peers,
};

/// Leaders share threads above two threads for each processor, or above this number on a small machine.
const LEAST_THREAD_LIMIT: usize = 16;
/// A runtime has two descriptors for its poller, one for wake-ups, and one for signals.
const RUNTIME_DESCRIPTORS: usize = 4;
/// The pause after the system has refused a thread or its descriptors.
const START_PAUSE: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(crate) struct FetcherThreads {
    /// The threads by the ids of their groups; `None` after the stop.
    started: RwLock<Option<BTreeMap<usize, Started>>>,
    /// The runtime of the node, which repeats failed starts.
    runtime: Handle,
    descriptors: Arc<Descriptors>,
}

#[derive(Debug)]
struct Started {
    news: Arc<Notify>,
    stop: Arc<Notify>,
    /// `None` while a failed start waits for its repetition.
    handle: Option<JoinHandle<()>>,
}

impl FetcherThreads {
    /// A node that shares its process uses as few threads and descriptors as its settings allow.
    pub(crate) fn new(
        node: &Node,
        runtime: &Runtime,
        descriptors: &Arc<Descriptors>,
        owns_process: bool,
    ) -> Arc<Self> {
        node.limit_fetchers(for_fetcher_threads() / RUNTIME_DESCRIPTORS);
        if owns_process {
            let processors = thread::available_parallelism().map_or(1, usize::from);
            node.size_fetchers(processors, LEAST_THREAD_LIMIT.max(2 * processors));
        }
        Arc::new(Self {
            started: RwLock::new(Some(BTreeMap::new())),
            runtime: runtime.handle().clone(),
            descriptors: Arc::clone(descriptors),
        })
    }

    /// Wakes the threads whose groups have news.
    pub(crate) fn wake(&self, dispatch: &Dispatch) {
        for id in dispatch.node.take_due_fetchers() {
            if let Some(thread) = self.started.read().as_ref().and_then(|all| all.get(&id)) {
                thread.news.notify_one();
            } else if let Some(all) = &mut *self.started.write() {
                all.entry(id)
                    .or_insert_with(|| start(dispatch, id))
                    .news
                    .notify_one();
            }
        }
    }

    /// Ends all threads, and waits for them.
    pub(crate) fn stop(&self) {
        let all = self.started.write().take().unwrap_or_default();
        for thread in all.values() {
            thread.stop.notify_one();
        }
        for handle in all.into_values().filter_map(|it| it.handle) {
            if handle.join().is_err() {
                error!("A thread of the replica fetchers has panicked.");
            }
        }
    }
}

fn start(dispatch: &Dispatch, id: usize) -> Started {
    let (news, stop) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
    let run = {
        let (dispatch, news, stop) = (dispatch.clone(), Arc::clone(&news), Arc::clone(&stop));
        move || match Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => {
                let thread = FetcherThread::new(&dispatch, id, &runtime);
                dispatch
                    .metrics
                    .threads()
                    .dead_peer_clients
                    .watch(|| thread.run(&runtime, &news, &stop));
                // A lookup of a host name may still be running.
                runtime.shutdown_background();
            }
            Err(error) => start_later(&dispatch, id, &error),
        }
    };
    let thread = thread::Builder::new().name(format!("replica-fetcher-{id}"));
    let handle = thread.spawn(dispatch.failed.catch_thread(run));
    let handle = handle
        .inspect_err(|error| start_later(dispatch, id, error))
        .ok();
    Started { news, stop, handle }
}

fn start_later(dispatch: &Dispatch, id: usize, error: &io::Error) {
    error!(
        "Cannot start a replica fetcher, so some partitions are not replicated: {error}. Raise the limits of threads and open \
         files, or lower num.replica.fetchers."
    );
    let later = dispatch.clone();
    dispatch
        .fetchers
        .runtime
        .spawn(dispatch.failed.catch_task(async move {
            sleep(START_PAUSE).await;
            if let Some(all) = &mut *later.fetchers.started.write() {
                all.insert(id, start(&later, id));
            }
        }));
}

struct FetcherThread<'a> {
    dispatch: &'a Dispatch,
    group: FetcherGroup,
    peers: Peers,
    events: UnboundedReceiver<(LinkId, LinkEvent)>,
}

impl<'a> FetcherThread<'a> {
    fn new(dispatch: &'a Dispatch, id: usize, runtime: &Runtime) -> Self {
        let (sender, events) = unbounded_channel();
        let on_event = move |link, event| drop(sender.send((link, event)));
        Self {
            dispatch,
            group: FetcherGroup::new(&dispatch.node.config(), id),
            peers: peers_of("replica-fetcher", dispatch, runtime.handle(), on_event),
            events,
        }
    }

    /// Alternates between the sockets, inside the runtime, and the disk, outside of it.
    fn run(mut self, runtime: &Runtime, news: &Notify, stop: &Arc<Notify>) {
        let Dispatch {
            node,
            clock,
            failed,
            ..
        } = self.dispatch;
        let on_failure = Arc::clone(stop);
        failed.on_set(move || on_failure.notify_one());
        let mut descriptors = self.dispatch.fetchers.descriptors.reservation();
        while !failed.is_set() {
            // Waiting responses share a turn, so that the records of several leaders share a commit.
            while let Ok(event) = self.events.try_recv() {
                self.link_event(event);
            }
            let mut out = Vec::new();
            let orders = self.group.turn(node, clock.now(), &mut out);
            if !orders.is_empty() {
                runtime.block_on(async {
                    for order in orders {
                        self.peers.carry_out(order);
                    }
                    // The requests must leave before this thread waits for the disk again.
                    yield_now().await;
                });
            }
            descriptors.raise_to(RUNTIME_DESCRIPTORS + self.peers.connection_count());
            // A commit on this thread saves two thread switches, but would delay the responses that wait.
            if self.events.is_empty() {
                self.dispatch.carry_out_waiting(out);
            } else {
                self.dispatch.carry_out(out);
            }
            if !runtime.block_on(self.wait(news, stop)) {
                return;
            }
        }
    }

    /// Serves the sockets until the group needs a turn. Returns false if the thread must end.
    async fn wait(&mut self, news: &Notify, stop: &Notify) -> bool {
        let time = self
            .dispatch
            .clock
            .until(self.group.next_deadline(), MAX_SLEEP);
        tokio::select! {
            biased;
            () = stop.notified() => return false,
            () = news.notified() => {}
            Some(event) = self.events.recv() => self.link_event(event),
            () = sleep(time) => {}
        }
        true
    }

    fn link_event(&mut self, (link, event): (LinkId, LinkEvent)) {
        if matches!(event, LinkEvent::Closed) {
            self.peers.closed(link);
        }
        self.group
            .link_event(self.dispatch.clock.now(), link, event);
    }
}
