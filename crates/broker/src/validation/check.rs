//! The check of the keys and values of one batch against registered schemas.
//!
//! Each id is looked up once per batch. A reason never names the subject or record type of an id, since the producer may
//! lack the right to see them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_config::{SchemaRule, SchemaValidation, SubjectStrategy};
use ottla_node::{RecordValidator, SchemaFault};
use ottla_records::{Headers, RecordView};
use ottla_schemas::{
    DataError, Format, Schema, SchemaError,
    subjects::Stored,
    wire::{Framed, KEY_HEADER, SchemaId, VALUE_HEADER},
};

/// The schemas of the default context, in memory.
pub(super) trait Lookup {
    /// The schema with this id, if it is a version of `subject`.
    fn find(&self, subject: &str, id: SchemaId) -> Option<Arc<Stored>>;
    /// The schema with this id, under any subject.
    fn get(&self, id: SchemaId) -> Option<Arc<Stored>>;
    /// The schema, parsed with its references.
    fn schema(&self, stored: &Stored) -> Result<Schema, SchemaError>;
}

/// The check of one batch.
pub(super) struct BatchCheck<'a, L> {
    key: Option<PartCheck<'a, L>>,
    value: Option<PartCheck<'a, L>>,
}

impl<'a, L> BatchCheck<'a, L> {
    pub(super) fn new(lookup: &'a L, topic: &'a str, settings: SchemaValidation) -> Self {
        let check = |rule, part, header| PartCheck {
            lookup,
            topic,
            rule,
            part,
            header,
            sufficient: None,
            found: BTreeMap::new(),
            named: BTreeSet::new(),
        };
        Self {
            key: settings.key.map(|it| check(it, "key", KEY_HEADER)),
            value: settings.value.map(|it| check(it, "value", VALUE_HEADER)),
        }
    }
}

impl<L: Lookup> RecordValidator for BatchCheck<'_, L> {
    fn check(&mut self, record: &RecordView<'_>) -> Result<(), SchemaFault> {
        if let (Some(check), Some(key)) = (&mut self.key, record.key) {
            check.check(key, &record.headers)?;
        }
        if let (Some(check), Some(value)) = (&mut self.value, record.value) {
            check.check(value, &record.headers)?;
        }
        Ok(())
    }
}

/// The check of a batch's keys, or of its values.
struct PartCheck<'a, L> {
    lookup: &'a L,
    topic: &'a str,
    rule: SchemaRule,
    /// `key` or `value`.
    part: &'static str,
    header: &'static str,
    /// The latest accepted id, if nothing but the id has to be checked.
    sufficient: Option<SchemaId>,
    /// The ids that were found, with their schemas if the rule needs those.
    found: BTreeMap<SchemaId, Option<Schema>>,
    /// The ids and Protobuf message paths that are registered under the subject of their record name.
    named: BTreeSet<(SchemaId, Vec<i32>)>,
}

impl<L: Lookup> PartCheck<'_, L> {
    #[inline]
    fn check(&mut self, data: &[u8], headers: &Headers<'_>) -> Result<(), SchemaFault> {
        // Like Confluent's deserializers, this uses the last header, and the prefix if that header is null.
        let mut header = None;
        if headers.count_left() > 0 {
            let named = headers.filter(|it| it.key == self.header.as_bytes());
            header = named.last().and_then(|it| it.value);
        }
        match Framed::read(header, data) {
            Some(framed) if self.sufficient == Some(framed.id()) => Ok(()),
            Some(framed) => self.check_framed(framed),
            None => Err(self.without_id(header.is_some())),
        }
    }

    #[inline(never)]
    fn check_framed(&mut self, framed: Framed<'_>) -> Result<(), SchemaFault> {
        let id = framed.id();
        if !self.found.contains_key(&id) {
            let schema = self.look_up(id)?;
            self.found.insert(id, schema);
        }
        let Some(Some(schema)) = self.found.get(&id) else {
            self.sufficient = Some(id);
            return Ok(());
        };
        let content = framed.content(schema.format());
        let (message, data) = content.map_err(|error| self.mismatch(id, &error))?;
        let place = (id, message);
        if self.rule.strategy != Some(SubjectStrategy::Topic) && !self.named.contains(&place) {
            self.check_name(id, schema.name(&place.1))?;
            self.named.insert(place.clone());
        }
        if self.rule.checks_data {
            let checked = schema.check(&place.1, data);
            return checked.map_err(|error| self.mismatch(id, &error));
        }
        if schema.format() != Format::Protobuf {
            self.sufficient = Some(id);
        }
        Ok(())
    }

    /// Finds an id, and parses its schema if the rule needs that. With the topic strategy, this checks the subject too.
    fn look_up(&self, id: SchemaId) -> Result<Option<Schema>, SchemaFault> {
        let Self { topic, part, .. } = self;
        let stored = match self.rule.strategy {
            Some(SubjectStrategy::Topic) => self.lookup.find(&[topic, "-", part].concat(), id),
            Some(SubjectStrategy::Record | SubjectStrategy::TopicRecord) => self.lookup.get(id),
            _ => {
                return Err(SchemaFault::Unchecked(format!(
                    "The topic's confluent.{part}.subject.name.strategy is not known to this broker"
                )));
            }
        };
        let stored = stored.ok_or_else(|| self.not_registered(id))?;
        if self.rule.strategy == Some(SubjectStrategy::Topic) && !self.rule.checks_data {
            return Ok(None);
        }
        let schema = self.lookup.schema(&stored);
        let schema = schema.and_then(|it| {
            if self.rule.checks_data {
                it.resolve().map(|()| it)
            } else {
                Ok(it)
            }
        });
        schema.map(Some).map_err(|error| {
            SchemaFault::Unchecked(format!("The schema {id} cannot be parsed: {error}"))
        })
    }

    /// Checks that an id is registered under the subject for its record name.
    fn check_name(&self, id: SchemaId, name: Option<String>) -> Result<(), SchemaFault> {
        let name = name.ok_or_else(|| {
            SchemaFault::Invalid(format!(
                "The {} has no record name in its schema {id}, and the topic's subject name strategy needs one",
                self.part
            ))
        })?;
        let subject = match self.rule.strategy {
            Some(SubjectStrategy::TopicRecord) => format!("{}-{name}", self.topic),
            _ => name,
        };
        let found = self.lookup.find(&subject, id);
        found.map(drop).ok_or_else(|| self.not_registered(id))
    }

    #[cold]
    fn without_id(&self, has_header: bool) -> SchemaFault {
        let Self { part, header, .. } = self;
        SchemaFault::Invalid(match has_header {
            true => format!("The header {header} does not hold a schema id"),
            false => format!(
                "The {part} has no schema id, neither as a prefix nor in the header {header}"
            ),
        })
    }

    #[cold]
    fn not_registered(&self, id: SchemaId) -> SchemaFault {
        let Self { topic, part, .. } = self;
        let subject = match self.rule.strategy {
            Some(SubjectStrategy::Topic) => format!("the subject {topic}-{part}"),
            Some(SubjectStrategy::TopicRecord) => {
                format!("the subject {topic}-NAME, where NAME is its record name")
            }
            _ => "its record name".to_owned(),
        };
        SchemaFault::NotRegistered(format!(
            "The schema {id} of the {part} is not registered under {subject}"
        ))
    }

    #[cold]
    fn mismatch(&self, id: SchemaId, error: &DataError) -> SchemaFault {
        SchemaFault::Invalid(format!(
            "The {} does not match its schema {id}: {error}",
            self.part
        ))
    }
}
