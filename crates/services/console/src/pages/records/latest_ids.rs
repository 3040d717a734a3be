//! The schema ids in the latest records of a topic.

use std::{collections::BTreeMap, time::Duration};

use ottla_operations::{
    records::{Budget, Keep, Scan, Stop, Topic},
    schemas::{Decoder, Part, SchemaId},
};

use super::selection::Selection;
use crate::{error::Result, form::Fields};

/// The number of records that are read, from all partitions together.
pub(in crate::pages) const LATEST_RECORDS: usize = 50;
const BUDGET: Budget = Budget::new(LATEST_RECORDS, 16 << 20, Duration::from_secs(5));
/// The most bytes of records that are held. Fewer large records are read.
const MAX_HELD_BYTES: usize = 4 << 20;

pub(in crate::pages) struct LatestIds {
    /// The number of records that were read.
    pub(in crate::pages) records: usize,
    /// The number of keys or values with each id.
    pub(in crate::pages) counts: BTreeMap<(Part, SchemaId), usize>,
    /// Sentences about the records that could not be read.
    pub(in crate::pages) problems: Vec<String>,
}

impl LatestIds {
    pub(in crate::pages) async fn read(topic: &Topic) -> Result<Self> {
        let newest = Selection::parse(&Fields::default(), topic.metadata().id)?;
        // A preview may lack the header with the id.
        let plan = newest.resolve(topic, Keep::Whole).await?.plan;
        let scan = Scan::new(topic.clone(), plan, BUDGET);
        let mut outcome = scan.collect(MAX_HELD_BYTES).await?;
        if outcome.stop == Stop::Time {
            let text = "Reading stopped at its time limit.";
            outcome.problems.push(text.to_owned());
        }
        let (decoder, mut counts) = (Decoder::new(topic.name(), None), BTreeMap::new());
        for record in &outcome.records {
            for part in [Part::Key, Part::Value] {
                if let Some(id) = decoder.schema_id(part, &record.content) {
                    *counts.entry((part, id)).or_default() += 1;
                }
            }
        }
        Ok(Self {
            records: outcome.records.len(),
            counts,
            problems: outcome.problems,
        })
    }
}
