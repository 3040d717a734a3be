//! Finds the records that the dead letters of share groups stand for.
//!
//! Such a letter never has the headers of its record, and may lack its key and value. So the record is read from its
//! topic, with the visitor's rights. The headers of a letter may be forged, so a record is only read from the topic
//! to which it is sent, or from one that the visitor has named.
//!
//! An offset means nothing in a topic that was created again or repartitioned, so the letter must have the id of the topic that
//! is read. Apache Kafka's letters have no id, and count unless the topic shows a sign of such a change.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use axum::http::StatusCode;
use ottla_operations::records::{Budget, Keep, Record, Scan, Stop, Topic};
use tokio::time::Instant;

use super::{
    dead_letter::{Origin, has_copy},
    selection::Selection,
};
use crate::{
    error::{Error, Result},
    format,
};

/// The most offsets that one read covers.
const SPAN: u16 = 500;
const READ_BUDGET: Budget = Budget::new(SPAN as usize, 64 << 20, Duration::from_secs(3));
/// The limits of a preview on the records that are kept, and on the time after which no read begins.
const MAX_BYTES: usize = 16 << 20;
const MAX_TIME: Duration = Duration::from_secs(4);

/// The place of a record, in the words of a letter.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    topic: String,
    topic_id: Option<String>,
    partition: i32,
    offset: i64,
}

impl Place {
    fn of(origin: &Origin) -> Option<Self> {
        Some(Self {
            topic: origin.topic.clone(),
            topic_id: origin.topic_id.clone(),
            partition: origin.partition?,
            offset: origin.offset?,
        })
    }

    fn at(&self, offset: i64) -> Self {
        Self {
            offset,
            ..self.clone()
        }
    }
}

/// The result of looking for a record.
#[derive(Clone, Debug)]
enum Found {
    Record(Box<Record>),
    Gone,
    /// The reason why it cannot be read.
    Unreadable(String),
}

/// The treatment of a letter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Treatment {
    /// The original record is sent.
    Original,
    /// The key and value of the letter are sent.
    Copy,
    /// Nothing is sent, since there is neither a record nor a copy.
    Lost,
    /// Nothing is sent, since there is no copy, and the letter's offset belongs to a former topic.
    Replaced,
    /// Nothing is sent, since an earlier letter stands for the same record.
    Duplicate,
}

impl Treatment {
    /// The description of what is sent; `None` if nothing is.
    pub(super) const fn label(self) -> Option<&'static str> {
        match self {
            Self::Original => Some("Original record"),
            Self::Copy => Some("Copy, no headers"),
            Self::Lost | Self::Replaced | Self::Duplicate => None,
        }
    }

    fn warning(self, count: usize) -> Option<String> {
        let letters = format::plural(count, "letter");
        Some(match self {
            Self::Original => return None,
            Self::Replaced => format!(
                "Left out: {letters} without a copy, whose topic has been repartitioned, restored or created again. If you can \
                 undelete the former topic under another name, enter that name as “Former topic”."
            ),
            Self::Copy => format!(
                "For {letters}, the original record is gone, was replaced, or cannot be read. The copy of key and value is sent, without the record's headers."
            ),
            Self::Lost => format!(
                "Left out: {letters} without a copy, whose original record is gone or cannot be read."
            ),
            Self::Duplicate => {
                format!("Left out: {letters} for a record that an earlier letter names too.")
            }
        })
    }
}

/// The original records of one preview or confirmation.
pub(super) struct Originals {
    /// A topic that the visitor has named, and that has the records of letters with its id or without any.
    former: Option<Topic>,
    /// The places that were not read yet.
    wanted: BTreeSet<Place>,
    found: BTreeMap<Place, Found>,
    /// The place, key and value of each record that is sent.
    sent: BTreeSet<(Place, [Option<Vec<u8>>; 2])>,
    bytes_left: usize,
    deadline: Instant,
    /// The treatment of each letter so far.
    pub(super) treatments: Vec<Treatment>,
    /// The first reason why a record could not be read.
    problem: Option<String>,
    /// The reasons to doubt that the records are those of the letters.
    doubts: BTreeSet<String>,
}

impl Originals {
    /// `factor` multiplies the limits.
    pub(super) fn new(letters: &[Record], former: Option<Topic>, factor: u8) -> Self {
        let origins = letters.iter().filter_map(|it| Origin::of(&it.content));
        Self {
            former,
            wanted: origins
                .filter(Origin::is_of_share_group)
                .filter_map(|it| Place::of(&it))
                .collect(),
            found: BTreeMap::new(),
            sent: BTreeSet::new(),
            bytes_left: MAX_BYTES * usize::from(factor),
            deadline: Instant::now() + MAX_TIME * factor.into(),
            treatments: Vec::new(),
            problem: None,
            doubts: BTreeSet::new(),
        }
    }

    /// Decides what is sent for `letter`, and gives it that content.
    /// `topic` is the one that `origin` names. Returns `None` if a limit is reached.
    pub(super) async fn restore(
        &mut self,
        topic: &Topic,
        origin: &Origin,
        letter: &mut Record,
    ) -> Result<Option<Treatment>> {
        let place = Place::of(origin);
        let source = [Some(topic), self.former.as_ref()]
            .into_iter()
            .flatten()
            .find(|it| origin.is_in(it) == Some(true));
        let without_id = origin
            .topic_id
            .is_none()
            .then(|| self.former.as_ref().unwrap_or(topic));
        let source = source.or(without_id).cloned();
        if let Some(former) = &self.former {
            self.doubts.extend(match (&origin.topic_id, &source) {
                (None, _) => Some(format!(
                    "Some letters have no topic id, so nothing shows that their records are those of {}.",
                    former.name()
                )),
                (Some(_), None) => Some(format!("The topic {} is not the one that some letters name by its id.", former.name())),
                (Some(_), Some(_)) => None,
            });
        }
        if let Some(source) = &source
            && let Some(place) = place.as_ref().filter(|it| !self.found.contains_key(it))
        {
            if !self.treatments.is_empty()
                && (self.bytes_left == 0 || Instant::now() >= self.deadline)
            {
                return Ok(None);
            }
            self.read(source, place).await?;
        }
        let found = place.as_ref().and_then(|place| self.found.get(place));
        if let Some(Found::Unreadable(reason)) = found {
            self.problem
                .get_or_insert_with(|| format!("{}: {reason}", topic.name()));
        }
        let original = match found {
            Some(Found::Record(record)) => Some(&**record),
            _ => None,
        };
        let is_newer = original.is_some_and(|it| it.timestamp > letter.timestamp);
        let is_replaced = match origin.topic_id {
            Some(_) => source.is_none(),
            // A repartition records the partitioner, and keeps the timestamps.
            None => is_newer || (self.former.is_none() && topic.metadata().partitioner.is_some()),
        };
        if is_newer && !is_replaced && !has_copy(&letter.content) {
            let doubt = "Some records are newer than their letters. Either a producer's clock ran ahead, or an unclean election has \
                         put other records at their offsets. Check the values below.";
            self.doubts.insert(doubt.to_owned());
        }
        let mut treatment = treatment(letter, original, is_replaced);
        let original = original.filter(|_| treatment == Treatment::Original);
        let content = original.map_or(&letter.content, |it| &it.content);
        if treatment.label().is_some()
            && let Some(place) = place
            && !self
                .sent
                .insert((place, [content.key.clone(), content.value.clone()]))
        {
            treatment = Treatment::Duplicate;
        } else if let Some(original) = original {
            // The letter's own headers follow those of the record.
            let own = std::mem::replace(&mut letter.content, original.content.clone());
            letter.content.headers.extend(own.headers);
            letter.transaction = original.transaction;
        }
        self.treatments.push(treatment);
        Ok(Some(treatment))
    }

    /// Reads the record at `place`, and the wanted ones shortly after it.
    async fn read(&mut self, topic: &Topic, place: &Place) -> Result<()> {
        let first = place.offset;
        let limit = place.at(first.saturating_add((SPAN - 1).into()));
        let last = self.wanted.range(place..=&limit).next_back();
        let last = last.map_or(first, |it| it.offset);
        let scan = async {
            let resolved = Selection::between(topic, place.partition, first, last)
                .resolve(topic, Keep::Whole)
                .await?;
            let scan = Scan::new(topic.clone(), resolved.plan, READ_BUDGET);
            Ok::<_, Error>(scan.collect(MAX_BYTES).await?)
        };
        // The result for the offsets without a record, and the last offset that it applies to.
        let (records, absent, end) = match scan.await {
            Ok(it) if !it.problems.is_empty() => {
                (it.records, Found::Unreadable(it.problems.join(" ")), last)
            }
            Ok(it) if it.stop == Stop::End => (it.records, Found::Gone, last),
            Ok(it) => match it.records.last().map(|record| record.offset) {
                Some(end) => (it.records, Found::Gone, end),
                None => (
                    it.records,
                    Found::Unreadable("The leader did not answer in time.".into()),
                    last,
                ),
            },
            Err(error) if error.status == StatusCode::UNAUTHORIZED => return Err(error),
            Err(error) => (Vec::new(), Found::Unreadable(error.message), last),
        };
        let mut records: BTreeMap<_, _> = records.into_iter().map(|it| (it.offset, it)).collect();
        let covered = place.clone()..=place.at(end.max(first));
        for place in self.wanted.extract_if(covered, |_| true) {
            let record = records.remove(&place.offset);
            let weight = record.as_ref().map_or(0, |it| it.content.weight());
            self.bytes_left = self.bytes_left.saturating_sub(weight);
            self.found.insert(
                place,
                record.map_or_else(|| absent.clone(), |it| Found::Record(Box::new(it))),
            );
        }
        Ok(())
    }

    /// The sentences of the preview about the letters so far.
    pub(super) fn warnings(&self) -> Vec<String> {
        let mut counts = BTreeMap::new();
        for treatment in &self.treatments {
            *counts.entry(*treatment).or_insert(0) += 1;
        }
        let warnings = counts
            .into_iter()
            .filter_map(|(treatment, count)| treatment.warning(count));
        let problem = self
            .problem
            .iter()
            .map(|it| format!("Original records cannot be read from {it}"));
        warnings
            .chain(problem)
            .chain(self.doubts.iter().cloned())
            .collect()
    }
}

/// The treatment of a letter whose offset holds `original`, in a topic that `is_replaced` or is the letter's own.
fn treatment(letter: &Record, original: Option<&Record>, is_replaced: bool) -> Treatment {
    let own = &letter.content;
    match (original, has_copy(own)) {
        (Some(it), true) if (&it.content.key, &it.content.value) == (&own.key, &own.value) => {
            Treatment::Original
        }
        (_, true) => Treatment::Copy,
        (_, false) if is_replaced => Treatment::Replaced,
        (Some(_), false) => Treatment::Original,
        (None, false) => Treatment::Lost,
    }
}

#[cfg(test)]
mod tests {
    use ottla_operations::records::Content;

    use super::*;
    use crate::pages::records::sample;

    #[test]
    fn a_record_is_sent_only_if_it_can_be_that_of_the_letter() {
        let record =
            |value: Option<&str>| sample(Content::new(None, value.map(Vec::from), Vec::new()));
        let (bare, copy, other) = (record(None), record(Some("a")), record(Some("b")));
        for (letter, original, is_replaced, expected) in [
            (&bare, Some(&copy), false, Treatment::Original),
            (&bare, Some(&copy), true, Treatment::Replaced),
            (&bare, None, false, Treatment::Lost),
            (&copy, Some(&copy), true, Treatment::Original),
            (&copy, Some(&other), false, Treatment::Copy),
            (&copy, None, true, Treatment::Copy),
        ] {
            assert_eq!(treatment(letter, original, is_replaced), expected);
        }
    }
}
