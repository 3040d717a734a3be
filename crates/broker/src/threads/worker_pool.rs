//! A pool of threads for jobs of one kind, such as the syncs of one log directory.
//!
//! A thread is started when there is a job for it, and ends after [`IDLE_TIMEOUT`] without one: a node may have many
//! log directories, and most of these pools are idle most of the time.
//!
//! The queue is a mutex with a condition variable. Receivers of crossbeam's channels spin and yield before they sleep,
//! which takes a tenth of the time of a thread that waits for its next sync.

use std::{
    collections::{BTreeMap, VecDeque, btree_map::Entry},
    fmt,
    sync::Arc,
    thread::{self, JoinHandle},
    time::Duration,
};

use parking_lot::{Condvar, Mutex};
use tracing::error;

use crate::failure::Failure;

/// How long a thread without a job waits for one before it ends.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

/// Does one job. `C` is the context that all jobs share; each thread has a clone of it.
type Handler<C, J> = fn(&C, J);

/// The key of a job, if it must not run at the same time as other jobs with that key.
type KeyOf<J> = fn(&J) -> Option<usize>;

/// The threads, and the queue of their jobs.
pub(crate) struct WorkerPool<C, J> {
    shared: Arc<Shared<C, J>>,
}

struct Shared<C, J> {
    name: String,
    max_threads: usize,
    handler: Handler<C, J>,
    key_of: KeyOf<J>,
    state: Mutex<State<J>>,
    /// Notified when a job was added, and when the pool is being stopped.
    changed: Condvar,
}

struct State<J> {
    jobs: VecDeque<J>,
    /// For each key with a job that runs or is in `jobs`: the later jobs with that key.
    successors: BTreeMap<usize, VecDeque<J>>,
    /// Threads that wait for a job.
    idle: usize,
    /// Threads that have been started and are not ending.
    running: usize,
    handles: Vec<JoinHandle<()>>,
    is_stopped: bool,
}

impl<J> State<J> {
    /// Adds a job. Returns false if it has to wait for another one with its key.
    fn add(&mut self, key: Option<usize>, job: J) -> bool {
        match key.map(|key| self.successors.entry(key)) {
            Some(Entry::Occupied(later)) => {
                later.into_mut().push_back(job);
                return false;
            }
            Some(Entry::Vacant(later)) => {
                later.insert(VecDeque::new());
            }
            None => {}
        }
        self.jobs.push_back(job);
        true
    }

    /// Moves the next job with this key to the end of the queue, so that the keys take turns.
    fn finished(&mut self, key: usize) {
        match self.successors.get_mut(&key).and_then(VecDeque::pop_front) {
            Some(job) => self.jobs.push_back(job),
            None => drop(self.successors.remove(&key)),
        }
    }
}

impl<C: AsRef<Failure> + Clone + Send + 'static, J: Send + 'static> WorkerPool<C, J> {
    /// A pool of at most `max_threads` threads, without starting any.
    pub(crate) fn new(name: String, max_threads: usize, handler: Handler<C, J>) -> Self {
        Self::keyed(name, max_threads, handler, |_| None)
    }

    /// Like [`Self::new`], but jobs with the same key run one after another, and occupy no thread while they wait.
    pub(crate) fn keyed(
        name: String,
        max_threads: usize,
        handler: Handler<C, J>,
        key_of: KeyOf<J>,
    ) -> Self {
        let state = State {
            jobs: VecDeque::new(),
            successors: BTreeMap::new(),
            idle: 0,
            running: 0,
            handles: Vec::new(),
            is_stopped: false,
        };
        Self {
            shared: Arc::new(Shared {
                name,
                max_threads,
                handler,
                key_of,
                state: Mutex::new(state),
                changed: Condvar::new(),
            }),
        }
    }

    /// Adds a job to the end of the queue. Does not wait for it.
    pub(crate) fn submit(&self, context: &C, job: J) {
        let mut state = self.shared.state.lock();
        self.submit_locked(&mut state, context, job);
    }

    /// Like [`Self::submit`], unless an equal job is in the queue.
    pub(crate) fn submit_once(&self, context: &C, job: J)
    where
        J: PartialEq,
    {
        let mut state = self.shared.state.lock();
        if !state.jobs.contains(&job) {
            self.submit_locked(&mut state, context, job);
        }
    }

    fn submit_locked(&self, state: &mut State<J>, context: &C, job: J) {
        if state.is_stopped {
            return;
        }
        let is_ready = state.add((self.shared.key_of)(&job), job);
        if !is_ready && state.running > 0 {
            return;
        }
        // A thread that was notified still counts as idle until it has taken its job from the queue.
        if state.idle >= state.jobs.len() {
            self.shared.changed.notify_one();
        } else if state.running < self.shared.max_threads {
            self.start_thread(state, context.clone());
        }
    }

    fn start_thread(&self, state: &mut State<J>, context: C) {
        let shared = Arc::clone(&self.shared);
        let thread = thread::Builder::new().name(self.shared.name.clone());
        match thread.spawn(move || shared.run(&context)) {
            Ok(handle) => {
                state.running += 1;
                state.handles.retain(|handle| !handle.is_finished());
                state.handles.push(handle);
            }
            // The job stays in the queue. The next one that is submitted tries again to start a thread.
            Err(fault) => error!("Cannot start a {} thread: {fault}", self.shared.name),
        }
    }

    /// Waits until all jobs in the queue are done and the threads have ended. Later jobs are dropped.
    pub(crate) fn stop(&self) {
        let mut state = self.shared.state.lock();
        state.is_stopped = true;
        let handles = std::mem::take(&mut state.handles);
        drop(state);
        self.shared.changed.notify_all();
        for handle in handles {
            if handle.join().is_err() {
                error!("A {} thread has panicked.", self.shared.name);
            }
        }
    }
}

impl<C: AsRef<Failure>, J> Shared<C, J> {
    fn run(&self, context: &C) {
        let failure = context.as_ref();
        let mut key = None;
        while let Some(job) = self.next(key) {
            key = (self.key_of)(&job);
            // A node that has halted drops its jobs.
            if !failure.is_set() {
                failure.catch(|| (self.handler)(context, job));
            }
        }
    }

    /// Waits for the next job; `None` if the thread must end. `finished` is the key of its previous job.
    fn next(&self, finished: Option<usize>) -> Option<J> {
        let mut state = self.state.lock();
        if let Some(key) = finished {
            state.finished(key);
        }
        loop {
            if let Some(job) = state.jobs.pop_front() {
                return Some(job);
            }
            let mut is_over = state.is_stopped;
            if !is_over {
                state.idle += 1;
                is_over = self.changed.wait_for(&mut state, IDLE_TIMEOUT).timed_out();
                state.idle -= 1;
            }
            if is_over && state.jobs.is_empty() {
                state.running -= 1;
                return None;
            }
        }
    }
}

impl<C, J> fmt::Debug for WorkerPool<C, J> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("WorkerPool")
            .field(&self.shared.name)
            .finish()
    }
}

#[cfg(test)]
mod tests {
    use crossbeam_channel::{Receiver, Sender, unbounded};

    use super::*;

    /// A job that sends a message when it begins, and ends when the other channel is closed.
    type Job = (Sender<()>, Receiver<()>);

    fn handler((begun, end): Job) {
        begun.send(()).unwrap();
        end.recv().unwrap_err();
    }

    fn pool(max_threads: usize) -> WorkerPool<Failure, Job> {
        WorkerPool::new("test".to_owned(), max_threads, |_, job| handler(job))
    }

    #[test]
    fn a_job_that_hangs_occupies_only_its_own_thread() {
        let pool = pool(2);
        let (begun, has_begun) = unbounded();
        let (release, hanging) = unbounded();
        pool.submit(&Failure::default(), (begun.clone(), hanging));
        has_begun.recv().unwrap();
        for _ in 0..10 {
            let (ended, at_once) = unbounded();
            drop(ended);
            pool.submit(&Failure::default(), (begun.clone(), at_once));
            has_begun.recv().unwrap();
        }
        drop(release);
        pool.stop();
    }

    #[test]
    fn jobs_with_one_key_keep_their_order_and_occupy_one_thread() {
        type Keyed = (usize, Box<dyn FnOnce() + Send>);
        let pool = WorkerPool::<Failure, Keyed>::keyed(
            "test".to_owned(),
            2,
            |_, job| (job.1)(),
            |job| Some(job.0),
        );
        let (done, is_done) = unbounded();
        let (release, hanging) = unbounded::<()>();
        for number in 0..10_usize {
            let (key, done, hanging) = (number / 5, done.clone(), hanging.clone());
            let work = move || {
                if key == 0 {
                    hanging.recv().unwrap_err();
                }
                done.send(number).unwrap();
            };
            pool.submit(&Failure::default(), (key, Box::new(work)));
        }
        for number in 5..10 {
            assert_eq!(is_done.recv_timeout(Duration::from_secs(30)), Ok(number));
        }
        drop(release);
        pool.stop();
        assert!(is_done.try_iter().eq(0..5));
        assert!(pool.shared.state.lock().successors.is_empty());
    }

    #[test]
    fn a_stop_waits_for_the_jobs_in_the_queue() {
        let pool = pool(1);
        let (begun, has_begun) = unbounded();
        for _ in 0..100 {
            let (ended, at_once) = unbounded();
            drop(ended);
            pool.submit(&Failure::default(), (begun.clone(), at_once));
        }
        pool.stop();
        assert_eq!(has_begun.len(), 100);
        let (_release, hanging) = unbounded();
        pool.submit(&Failure::default(), (begun, hanging));
        assert_eq!(has_begun.len(), 100, "a job after the stop was done");
    }
}
