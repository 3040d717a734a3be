//! Schema validation: connects the node's check of produced records to the broker's copy of the schema registry.

mod check;

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use ottla_config::SchemaValidation;
use ottla_net::Wakers;
use ottla_node::{CatchUp, RecordValidator, SchemaFault, SchemaValidator};
use ottla_records::RecordView;
use ottla_registry::Catalog;
use ottla_schemas::{Schema, SchemaError, subjects::Stored, wire::SchemaId};
use ottla_types::{Mono, effort};

use self::check::{BatchCheck, Lookup};
use crate::{clock::Clock, threads::dispatch::Dispatch};

/// The usual time for checking a byte of data.
const NANOS_PER_BYTE: u64 = 4;
/// The interval at which a check that is slower than usual reports to the scheduler, which measures its time.
const REPORT_INTERVAL: Duration = Duration::from_millis(5);

/// Lets the node check records against `catalog`. That causes no read until a topic with validation gets a record.
pub(crate) fn attach(dispatch: &Dispatch, catalog: Catalog) {
    dispatch.node.set_schema_validator(Arc::new(Validator {
        catalog,
        wakers: dispatch.wakers.clone(),
        clock: dispatch.clock,
        checks: AtomicUsize::new(0),
        processors: std::thread::available_parallelism().map_or(1, usize::from),
    }));
}

#[derive(Debug)]
struct Validator {
    catalog: Catalog,
    wakers: Wakers,
    clock: Clock,
    /// The number of batches whose data is being checked.
    checks: AtomicUsize,
    processors: usize,
}

impl SchemaValidator for Validator {
    fn begin<'a>(
        &'a self,
        topic: &'a str,
        settings: SchemaValidation,
    ) -> Box<dyn RecordValidator + 'a> {
        let check = BatchCheck::new(&self.catalog, topic, settings);
        let mut rules = settings.key.iter().chain(&settings.value);
        if !rules.any(|rule| rule.checks_data) {
            return Box::new(check);
        }
        // The cost of a record shows only afterwards. Checks that pile up are slow ones, so further ones take turns at once.
        let is_crowded = self.checks.fetch_add(1, Relaxed) >= self.processors;
        Box::new(Metered {
            check,
            clock: self.clock,
            checks: &self.checks,
            report_at: if is_crowded {
                Mono(0)
            } else {
                self.clock.mono() + REPORT_INTERVAL
            },
        })
    }

    fn catch_up(&self, request: CatchUp) {
        let wakers = self.wakers.clone();
        self.catalog
            .refresh(move |outcome| wakers.wake(request.finish(outcome)));
    }
}

impl Lookup for Catalog {
    fn find(&self, subject: &str, id: SchemaId) -> Option<Arc<Stored>> {
        self.find(subject, id)
    }

    fn get(&self, id: SchemaId) -> Option<Arc<Stored>> {
        self.get(id)
    }

    fn schema(&self, stored: &Stored) -> Result<Schema, SchemaError> {
        self.schema(stored)
    }
}

/// A check that announces its work, and gives up when its request is interrupted. The limits of schemas bound the time
/// for one record.
struct Metered<'a, C> {
    check: C,
    clock: Clock,
    checks: &'a AtomicUsize,
    report_at: Mono,
}

impl<C: RecordValidator> RecordValidator for Metered<'_, C> {
    fn check(&mut self, record: &RecordView<'_>) -> Result<(), SchemaFault> {
        let work = effort::estimate(record.size_in_bytes, NANOS_PER_BYTE) + self.unreported();
        effort::spend(work).map_err(|reason| {
            SchemaFault::Unchecked(format!("The check was given up, since {reason}"))
        })?;
        self.check.check(record)
    }
}

impl<C> Metered<'_, C> {
    /// Enough work to reach the scheduler, if a report is due.
    fn unreported(&mut self) -> Duration {
        let now = self.clock.mono();
        if now < self.report_at {
            return Duration::ZERO;
        }
        self.report_at = now + REPORT_INTERVAL;
        effort::QUANTUM
    }
}

impl<C> Drop for Metered<'_, C> {
    fn drop(&mut self) {
        self.checks.fetch_sub(1, Relaxed);
        // The last record counts towards the next batch of the request.
        effort::defer(self.unreported());
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::Headers;
    use ottla_types::Offset;

    use super::*;

    struct Accept;

    impl RecordValidator for Accept {
        fn check(&mut self, _: &RecordView<'_>) -> Result<(), SchemaFault> {
            Ok(())
        }
    }

    struct Exhausted;

    impl effort::Scheduler for Exhausted {
        fn admit(&mut self, _: effort::Demand) -> Result<(), effort::Interrupted> {
            Err(effort::Interrupted::TimeLimit)
        }

        fn release(&mut self) {}
    }

    #[test]
    fn a_record_after_the_time_limit_is_unchecked() {
        let record = RecordView {
            offset: Offset(0),
            timestamp: 0,
            key: None,
            value: None,
            headers: Headers::default(),
            size_in_bytes: 0,
            attributes: 0,
        };
        effort::set_scheduler(Box::new(Exhausted));
        let check = |report_at| {
            let mut timed = Metered {
                check: Accept,
                clock: Clock::start(),
                checks: &AtomicUsize::new(1),
                report_at,
            };
            timed.check(&record)
        };
        assert_eq!(check(Mono(u64::MAX)), Ok(()));
        assert!(matches!(check(Mono(0)), Err(SchemaFault::Unchecked(_))));
    }
}
