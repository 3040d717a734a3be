//! Distinguishes calls that wait for a disk, or compute for long, from calls that wait for a processor.
//!
//! On a busy machine a call can take long without waiting for a disk. More active workers would then make the
//! machine busier, and the calls slower still. The state of each thread in `/proc` shows what it waits for.

use std::{
    cell::OnceCell,
    sync::{
        Arc, Weak,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

use parking_lot::Mutex;

use crate::platform;

/// The ticks of processor time from which a call computes for long. A single tick can fall into any call.
const LONG_TICKS: u64 = 2;

/// The reason why a call takes long.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WaitsFor {
    /// A processor.
    Processor,
    /// Another thread, which may itself want a processor or wait for a disk.
    Thread,
    /// A disk.
    Disk,
    /// The end of its own long computation.
    Computation,
}

/// The threads that make calls.
#[derive(Debug, Default)]
pub(super) struct Callers(Mutex<Vec<Weak<Caller>>>);

#[derive(Debug)]
struct Caller {
    thread: String,
    /// The round in which the thread's call began, plus 1; 0 while it makes no call.
    began: AtomicUsize,
    /// The value of `began` of the last call that was found to hang.
    hangs: AtomicUsize,
    /// The value of `began` of the last call that was found running, and the thread's ticks then.
    first_seen: Mutex<(usize, u64)>,
}

/// Calls that take long.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Late {
    /// Whether there are any that were found to hang before.
    pub(super) hang: bool,
    /// Why the others take long, if there are any.
    pub(super) others: Option<WaitsFor>,
}

thread_local! {
    static OWN: OnceCell<Arc<Caller>> = const { OnceCell::new() };
}

impl Callers {
    /// Notes that this thread begins a call. Before its first one, `on_first` runs.
    pub(super) fn begin(&self, round: usize, on_first: impl FnOnce()) {
        OWN.with(|own| {
            let own = own.get_or_init(|| {
                on_first();
                self.join()
            });
            own.began.store(round.wrapping_add(1), Relaxed);
        });
    }

    /// Notes that the call of this thread ended.
    pub(super) fn end() {
        OWN.with(|own| {
            if let Some(own) = own.get() {
                own.began.store(0, Relaxed);
            }
        });
    }

    /// Notes that the call of this thread will take long.
    pub(super) fn note_own_hanging() {
        OWN.with(|own| {
            if let Some(own) = own.get() {
                own.hangs.store(own.began.load(Relaxed), Relaxed);
            }
        });
    }

    /// The calls that began before `round` and have not ended.
    pub(super) fn late(&self, round: usize) -> Late {
        let mut callers = self.0.lock();
        callers.retain(|caller| caller.strong_count() > 0);
        let late = callers.iter().filter_map(Weak::upgrade);
        let late = late.filter(|caller| caller.is_late(round));
        let (hanging, others): (Vec<_>, Vec<_>) = late.partition(|caller| caller.is_known());
        Late {
            hang: !hanging.is_empty(),
            others: reason(&others),
        }
    }

    /// Notes that the calls which began before `round` and have not ended hang.
    pub(super) fn note_hanging(&self, round: usize) {
        let callers = self.0.lock();
        for caller in callers.iter().filter_map(Weak::upgrade) {
            if caller.is_late(round) {
                caller.hangs.store(caller.began.load(Relaxed), Relaxed);
            }
        }
    }

    fn join(&self) -> Arc<Caller> {
        let caller = Arc::new(Caller {
            thread: platform::own_thread(),
            began: AtomicUsize::new(0),
            hangs: AtomicUsize::new(0),
            first_seen: Mutex::default(),
        });
        self.0.lock().push(Arc::downgrade(&caller));
        caller
    }
}

impl Caller {
    /// Whether its call began before `round` and has not ended.
    fn is_late(&self, round: usize) -> bool {
        let began = self.began.load(Relaxed);
        began != 0 && began != round.wrapping_add(1)
    }

    /// Whether its call has used much processor time since the first time that this was asked.
    fn computes(&self) -> bool {
        let began = self.began.load(Relaxed);
        let ticks = platform::thread_ticks(&self.thread).unwrap_or_default();
        let mut first = self.first_seen.lock();
        if first.0 != began {
            *first = (began, ticks);
        }
        began != 0 && ticks >= first.1 + LONG_TICKS
    }

    /// Whether its call was found to hang.
    fn is_known(&self) -> bool {
        self.hangs.load(Relaxed) == self.began.load(Relaxed)
    }
}

/// Why the calls of these threads take long.
fn reason(callers: &[Arc<Caller>]) -> Option<WaitsFor> {
    let mut reason = None;
    for caller in callers {
        match platform::thread_state(&caller.thread) {
            Some('R') if caller.computes() => return Some(WaitsFor::Computation),
            // Calls that sleep may wait for a lock that this thread holds.
            Some('R') => reason = Some(WaitsFor::Processor),
            Some('S') => reason = reason.or(Some(WaitsFor::Thread)),
            _ if reason == Some(WaitsFor::Processor) => {}
            _ => return Some(WaitsFor::Disk),
        }
    }
    if reason == Some(WaitsFor::Thread) && platform::has_free_processor() {
        // A thread that wanted a processor would have one, so the lock's holder waits for a disk.
        return Some(WaitsFor::Disk);
    }
    reason
}

#[cfg(all(test, target_os = "linux", not(feature = "portable")))]
mod tests {
    use std::{sync::mpsc, thread};

    use super::*;

    #[test]
    fn a_call_that_works_waits_for_a_processor_at_most() {
        let callers = Callers::default();
        callers.begin(4, || ());
        assert_eq!(callers.late(5).others, Some(WaitsFor::Processor));
        Callers::end();
        assert_eq!(callers.late(5).others, None);
    }

    #[test]
    fn a_call_that_sleeps_waits_for_more() {
        let callers = Callers::default();
        let (wake, sleeper) = mpsc::channel::<()>();
        thread::scope(|scope| {
            let callers = &callers;
            scope.spawn(move || {
                callers.begin(4, || ());
                sleeper.recv().unwrap_err();
                Callers::end();
            });
            while matches!(callers.late(5).others, None | Some(WaitsFor::Processor)) {
                thread::yield_now();
            }
            assert_eq!(callers.late(4).others, None, "it began in this round");
            callers.note_hanging(5);
            let known = Late {
                hang: true,
                others: None,
            };
            assert_eq!(callers.late(6), known);
            drop(wake);
        });
        let none = Late {
            hang: false,
            others: None,
        };
        assert_eq!(callers.late(7), none);
    }
}
