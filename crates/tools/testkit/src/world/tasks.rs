//! Runs the simulated clients and the operator, which are written as `async` functions.
//!
//! A task waits only for simulated time or for a response, and is polled only by an [`Event::Resume`]. So the seed
//! determines the order in which tasks run.

use std::{
    cell::{RefCell, RefMut},
    future::poll_fn,
    pin::Pin,
    rc::Rc,
    sync::Arc,
    task::{Context, Poll, Waker},
    time::Duration,
};

use ottla_metadata::Image;
use ottla_protocol::Request;
use ottla_types::{BrokerId, ErrorCode, Mono, RequestToken, Saturate as _, SplitMix64};

use super::{Event, Phase, World, layout::place_of};
use crate::{Answer, Response, history};

/// The request timeout of a client.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);
/// The interval at which a condition is tested.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// In the phase with faults, one of so many responses to clients is lost.
const LOSS_PERIOD: u64 = 40;

/// The index of a task in its [`Executor`].
pub(super) type TaskId = usize;

/// A world and the tasks that act on it.
pub(super) struct Executor {
    world: Rc<RefCell<World>>,
    /// `None` for a task that has ended.
    tasks: Vec<Option<Pin<Box<dyn Future<Output = ()>>>>>,
    seeds: SplitMix64,
}

impl Executor {
    pub(super) fn new(world: World, seed: u64) -> Self {
        Self {
            world: Rc::new(RefCell::new(world)),
            tasks: Vec::new(),
            seeds: SplitMix64::new(seed),
        }
    }

    pub(super) fn world(&self) -> RefMut<'_, World> {
        self.world.borrow_mut()
    }

    pub(super) fn spawn(&mut self, script: impl AsyncFnOnce(&Client) + 'static) -> TaskId {
        let task = self.tasks.len();
        let client = Client {
            world: Rc::clone(&self.world),
            task,
            random: RefCell::new(SplitMix64::new(self.seeds.next())),
        };
        self.tasks
            .push(Some(Box::pin(async move { script(&client).await })));
        self.world().after(Duration::ZERO, Event::Resume(task));
        task
    }

    pub(super) fn has_ended(&self, task: TaskId) -> bool {
        self.tasks[task].is_none()
    }

    pub(super) fn run_for(&mut self, time: Duration) {
        let end = self.world().now + time;
        loop {
            let Some(task) = self.world().run_to_next_task(end) else {
                return;
            };
            let mut context = Context::from_waker(Waker::noop());
            self.tasks[task].take_if(|future| future.as_mut().poll(&mut context).is_ready());
        }
    }

    /// Lets time pass until `condition` holds. Returns false if it does not within `limit`.
    pub(super) fn run_until(&mut self, limit: Duration, condition: impl Fn(&Self) -> bool) -> bool {
        let deadline = self.world().now + limit;
        while !condition(self) {
            if self.world().now >= deadline {
                return false;
            }
            self.run_for(POLL_INTERVAL);
        }
        true
    }
}

/// The request for whose response a task waits.
#[derive(Debug)]
pub(super) struct PendingCall {
    place: usize,
    token: RequestToken,
    answer: Option<Answer>,
}

impl World {
    /// Resumes the tasks whose requests a node has answered. If its process has ended, their connections are closed.
    pub(super) fn resume_callers(&mut self, place: usize) {
        let mut node = self.machines[place].node.as_mut();
        let mut answered = Vec::new();
        for (task, call) in &mut self.calls {
            if call.place == place && call.answer.is_none() {
                call.answer = match &mut node {
                    Some(node) => node.answer(call.token),
                    None => Some(Answer::Closed),
                };
                answered.extend(call.answer.is_some().then_some(*task));
            }
        }
        for task in answered {
            self.after(Duration::ZERO, Event::Resume(task));
        }
    }
}

/// The access of one task to the world.
pub(super) struct Client {
    world: Rc<RefCell<World>>,
    task: TaskId,
    random: RefCell<SplitMix64>,
}

impl Client {
    /// The world. The borrow must end before the task waits.
    pub(super) fn world(&self) -> RefMut<'_, World> {
        self.world.borrow_mut()
    }

    pub(super) fn now(&self) -> Mono {
        self.world().now
    }

    pub(super) fn phase(&self) -> Phase {
        self.world().phase
    }

    /// Adds an event to the history.
    pub(super) fn note(&self, event: history::Event) {
        let now = self.now();
        self.world().history.note(now, event);
    }

    /// Increments a counter of the [`Report`](super::Report).
    pub(super) fn count(&self, name: &'static str) {
        *self.world().report.counts.entry(name).or_default() += 1;
    }

    /// A random number below `end`.
    pub(super) fn below(&self, end: u64) -> u64 {
        self.random.borrow_mut().below(end)
    }

    /// Returns true for one of `count` calls on average.
    pub(super) fn one_in(&self, count: u64) -> bool {
        self.below(count) == 0
    }

    /// The items in random order.
    pub(super) fn shuffled<T>(&self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut items: Vec<T> = items.into_iter().collect();
        for last in 1..items.len() {
            items.swap(last, self.below(last as u64 + 1).saturate());
        }
        items
    }

    /// A random item, or `None` if there is none.
    pub(super) fn choose<T>(&self, items: impl IntoIterator<Item = T>) -> Option<T> {
        self.shuffled(items).pop()
    }

    pub(super) async fn sleep(&self, time: Duration) {
        self.wait(time, |_| false).await;
    }

    /// Sleeps for a random time of up to `millis`.
    pub(super) async fn pause(&self, millis: u64) {
        self.sleep(Duration::from_millis(1 + self.below(millis)))
            .await;
    }

    /// Waits until `time` has passed, or until the task is resumed and `is_ready` holds.
    async fn wait(&self, time: Duration, is_ready: impl Fn(&World) -> bool) {
        let deadline = self.now() + time;
        self.world().at(deadline, Event::Resume(self.task));
        poll_fn(|_| {
            let world = self.world();
            if world.now >= deadline || is_ready(&world) {
                Poll::Ready(())
            } else {
                Poll::Pending
            }
        })
        .await;
    }

    /// Waits until `condition` holds. Returns false if it does not within `limit`.
    pub(super) async fn within(&self, limit: Duration, condition: impl Fn(&World) -> bool) -> bool {
        let deadline = self.now() + limit;
        while !condition(&self.world()) {
            if self.now() >= deadline {
                return false;
            }
            self.sleep(POLL_INTERVAL).await;
        }
        true
    }

    /// A random broker that serves clients, and its metadata, which may be stale. Waits until there is one.
    pub(super) async fn bootstrap(&self) -> (BrokerId, Arc<Image>) {
        loop {
            let brokers = self.world().serving_brokers();
            if let Some(place) = self.choose(brokers)
                && let Some(node) = &self.world().machines[place].node
            {
                return (node.node().node_id(), node.node().image());
            }
            self.sleep(POLL_INTERVAL).await;
        }
    }

    /// Sends a request after a short pause, and waits for the response. Fails with `NETWORK_EXCEPTION` if the broker
    /// does not serve, or the response is lost or late.
    pub(super) async fn call<R: Request>(
        &self,
        broker: BrokerId,
        version: i16,
        request: &R,
    ) -> Result<Response, ErrorCode> {
        self.pause(100).await;
        let response = self
            .exchange(place_of(broker.0), version, request, REQUEST_TIMEOUT)
            .await;
        let is_lost = self.phase() == Phase::Trouble && self.one_in(LOSS_PERIOD);
        let response = response.filter(|_| !is_lost);
        response.ok_or(ErrorCode::NETWORK_EXCEPTION)
    }

    /// Sends a request, and waits for the response. Returns `None` if the node does not serve, or does not respond
    /// within `timeout`.
    pub(super) async fn exchange<R: Request>(
        &self,
        place: usize,
        version: i16,
        request: &R,
        timeout: Duration,
    ) -> Option<Response> {
        {
            let mut world = self.world();
            let call = PendingCall {
                place,
                token: world.put(place, version, request)?,
                answer: None,
            };
            world.calls.insert(self.task, call);
            world.resume_callers(place);
        }
        let is_answered = |world: &World| world.calls[&self.task].answer.is_some();
        self.wait(timeout, is_answered).await;
        let call = self.world().calls.remove(&self.task);
        let PendingCall { token, answer, .. } = call.expect("only this task removes its call");
        match answer {
            Some(Answer::Response(response)) => return Some(response),
            Some(_) => {}
            None => {
                if let Some(node) = &mut self.world().machines[place].node {
                    node.cancel(token);
                }
            }
        }
        None
    }
}
