//! Schema validation: connects the node's check of produced records to the broker's copy of the schema registry.

mod check;

use std::{sync::Arc, time::Duration};

use ottla_config::SchemaValidation;
use ottla_net::Wakers;
use ottla_node::{CatchUp, RecordValidator, SchemaFault, SchemaValidator};
use ottla_records::RecordView;
use ottla_registry::Catalog;
use ottla_schemas::{Schema, SchemaError, subjects::Stored, wire::SchemaId};
use ottla_types::Mono;

use self::check::{BatchCheck, Lookup};
use crate::{clock::Clock, threads::dispatch::Dispatch};

/// The time after which the check of a batch's data ends. The limits of schemas bound only the time for one record.
const DATA_CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// Lets the node check records against `catalog`. That causes no read until a topic with validation gets a record.
pub(crate) fn attach(dispatch: &Dispatch, catalog: Catalog) {
    dispatch.node.set_schema_validator(Arc::new(Validator {
        catalog,
        wakers: dispatch.wakers.clone(),
        clock: dispatch.clock,
    }));
}

#[derive(Debug)]
struct Validator {
    catalog: Catalog,
    wakers: Wakers,
    clock: Clock,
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
        Box::new(Timed {
            check,
            clock: self.clock,
            deadline: self.clock.mono() + DATA_CHECK_TIMEOUT,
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

/// A check that gives up at a deadline.
struct Timed<C> {
    check: C,
    clock: Clock,
    deadline: Mono,
}

impl<C: RecordValidator> RecordValidator for Timed<C> {
    fn check(&mut self, record: &RecordView<'_>) -> Result<(), SchemaFault> {
        if self.clock.mono() >= self.deadline {
            return Err(SchemaFault::Unchecked(format!(
                "Checking its data takes more than {} seconds. Send smaller batches",
                DATA_CHECK_TIMEOUT.as_secs()
            )));
        }
        self.check.check(record)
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

    #[test]
    fn a_record_after_the_deadline_is_unchecked() {
        let record = RecordView {
            offset: Offset(0),
            timestamp: 0,
            key: None,
            value: None,
            headers: Headers::default(),
            size_in_bytes: 0,
            attributes: 0,
        };
        let check = |deadline| {
            let mut timed = Timed {
                check: Accept,
                clock: Clock::start(),
                deadline,
            };
            timed.check(&record)
        };
        assert_eq!(check(Mono(u64::MAX)), Ok(()));
        assert!(matches!(check(Mono(0)), Err(SchemaFault::Unchecked(_))));
    }
}
