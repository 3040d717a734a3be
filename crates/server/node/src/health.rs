//! The interface through which subsystems report their problems to `ottla health`.
//!
//! A subsystem whose state can be read at any time implements [`HealthSource`]. One whose state is behind a busy lock, or
//! belongs to a thread, raises a [`Problem`] on the [`ProblemBoard`] instead, and keeps the handle in that state. The problem
//! ends when the handle is dropped, so it cannot outlive a deleted topic or a lost leadership.

use std::{
    fmt,
    sync::{Arc, Weak},
    time::Duration,
};

use ottla_protocol::broker::health_report;
pub use ottla_protocol::broker::health_report::Severity;
use ottla_types::Mono;
use parking_lot::Mutex;

/// The time after which a fault is reported that usually ends by itself, such as one during a failover.
pub const LASTING: Duration = Duration::from_secs(15);

/// A part of a node that can keep clients from being served.
pub trait HealthSource: fmt::Debug + Send + Sync {
    /// Adds the current problems. The call must wait for neither a disk nor the network.
    fn report(&self, now: Mono, problems: &mut Vec<Problem>);
}

/// A problem, and the resources that its text names.
#[derive(Clone, Debug)]
pub struct Problem {
    pub(crate) content: health_report::Problem,
    pub(crate) subjects: Vec<Subject>,
}

/// A resource that a client must be allowed to describe in order to read the text of a problem.
#[derive(Clone, Debug)]
pub(crate) enum Subject {
    Topic(Arc<str>),
    Group(Arc<str>),
    TransactionalId(Arc<str>),
}

impl Problem {
    /// `brief` is a clause for a headline, without names of users' resources. `text` has the details and the remedy.
    #[must_use]
    pub fn new(severity: Severity, brief: impl Into<String>, text: impl Into<String>) -> Self {
        let content = health_report::Problem {
            severity,
            is_symptom: false,
            brief: brief.into(),
            text: text.into(),
        };
        Self {
            content,
            subjects: Vec::new(),
        }
    }

    /// Marks the problem as an effect whose cause is unknown.
    pub(crate) const fn symptom(mut self) -> Self {
        self.content.is_symptom = true;
        self
    }

    /// Shows the text only to clients that may describe `topic`.
    #[must_use]
    pub fn of_topic(self, topic: &str) -> Self {
        self.naming([Subject::Topic(topic.into())])
    }

    /// Shows the text only to clients that may describe `group`.
    #[must_use]
    pub fn of_group(self, group: &str) -> Self {
        self.naming([Subject::Group(group.into())])
    }

    pub(crate) fn naming(mut self, subjects: impl IntoIterator<Item = Subject>) -> Self {
        self.subjects.extend(subjects);
        self
    }
}

/// The problems that are raised at present. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct ProblemBoard(Arc<Mutex<Vec<Weak<Problem>>>>);

/// The handle of a problem, which is reported until the handle is dropped.
#[derive(Debug)]
#[must_use]
pub struct Raised {
    _problem: Arc<Problem>,
}

impl ProblemBoard {
    /// Reports `problem` for as long as the result exists.
    pub fn raise(&self, problem: Problem) -> Raised {
        let (problem, mut all) = (Arc::new(problem), self.0.lock());
        if all.len() == all.capacity() {
            all.retain(|it| it.strong_count() > 0);
            // The spare room spreads the cost of this pass over as many calls.
            let live = all.len();
            all.reserve(live);
        }
        all.push(Arc::downgrade(&problem));
        Raised { _problem: problem }
    }
}

impl HealthSource for ProblemBoard {
    fn report(&self, _: Mono, problems: &mut Vec<Problem>) {
        problems.extend(
            self.0
                .lock()
                .iter()
                .filter_map(Weak::upgrade)
                .map(Arc::unwrap_or_clone),
        );
    }
}
