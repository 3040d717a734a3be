//! The query string that selects records, and the scan that it stands for.

use std::{collections::BTreeMap, ops::RangeInclusive};

use ottla_client::{Isolation, admin::OffsetQuery};
use ottla_operations::records::{
    Bounds, Cursor, Direction, Filter, Keep, MAX_PARTITIONS, Plan, Problems, Range, SearchKind,
    TIME_HINT, Topic, parse_time,
};
use ottla_types::Saturate;

use super::{
    context::Context,
    views::{VIEWS, Views},
};
use crate::{
    error::{Error, Result},
    form::Fields,
    format, urls,
};

/// The places at which a list starts: the value in links, and the label.
pub(super) const STARTS: [(&str, &str); 4] = [
    ("newest", "Newest"),
    ("beginning", "Beginning"),
    ("time", "Time"),
    ("offset", "Offset"),
];

/// The kinds of search: the value in links, and the label.
pub(super) const KINDS: [(&str, &str); 7] = [
    ("text", "Text anywhere"),
    ("key", "Text in key"),
    ("value", "Text in value"),
    ("headers", "Text in headers"),
    ("exact-key", "Exact key"),
    ("json", "JSON query"),
    ("regex", "Regular expression"),
];

pub(super) const ISOLATIONS: [(&str, &str); 2] =
    [("committed", "Committed"), ("all", "Also aborted and open")];

const DEFAULT_LIMIT: usize = 50;
const MAX_LIMIT: usize = 500;

/// The value of a field that has `choices`, the first of which is the default.
pub(super) fn choice(
    fields: &Fields,
    name: &str,
    choices: &[(&'static str, &str)],
) -> Result<&'static str> {
    let values = || choices.iter().map(|(value, _)| *value);
    let chosen = values().find(|value| fields.get(name).is_none_or(|given| given == *value));
    let known = || format::list(values());
    chosen.ok_or_else(|| Error::invalid(format!("The field {name} must be one of: {}.", known())))
}

/// The value of a field that holds a number from 1 to `max`.
pub(super) fn count(fields: &Fields, name: &str, default: usize, max: usize) -> Result<usize> {
    let count = Some(fields.optional(name)?.unwrap_or(default));
    let count = count.filter(|count| (1..=max).contains(count));
    count.ok_or_else(|| Error::invalid(format!("The field {name} must be from 1 to {max}.")))
}

pub(super) fn cursor(fields: &Fields, name: &str) -> Result<Option<Cursor>> {
    fields
        .get(name)
        .map(str::parse)
        .transpose()
        .map_err(Error::invalid)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Start {
    Newest,
    Beginning,
    Time(i64),
    Offset(i64),
}

#[derive(Clone, Debug)]
pub(super) struct Selection {
    /// `None` selects all partitions, or the first [`MAX_PARTITIONS`].
    partitions: Option<RangeInclusive<i32>>,
    pub(super) start: Start,
    pub(super) shows_aborted: bool,
    pub(super) filter: Filter,
    pub(super) views: Views,
    pub(super) limit: usize,
    /// Only records from these offsets on. It takes the place of `start`.
    pub(super) after: Option<Cursor>,
    /// Only records below these offsets.
    pub(super) before: Option<Cursor>,
    /// The fields that links keep: those that differ from their defaults, except the cursors.
    kept: Vec<(&'static str, String)>,
}

/// A selection, applied to the current state of a topic.
#[derive(Debug)]
pub(super) struct Resolved {
    pub(super) plan: Plan,
    /// The bounds of the selected partitions that can be read.
    pub(super) bounds: BTreeMap<i32, Bounds>,
}

/// The search in the fields `q` and `kind`.
pub(super) fn filter(fields: &Fields) -> Result<Filter> {
    let kind = SearchKind::named(choice(fields, "kind", &KINDS)?).unwrap_or(SearchKind::Text);
    Filter::new(kind, fields.text("q")).map_err(|error| Error::invalid(error.to_string()))
}

impl Selection {
    pub(super) fn parse(fields: &Fields) -> Result<Self> {
        let from = choice(fields, "from", &STARTS)?;
        let start = match from {
            "beginning" => Start::Beginning,
            "time" => Start::Time(
                parse_time(fields.text("time"), format::now_ms())
                    .ok_or_else(|| Error::invalid(TIME_HINT))?,
            ),
            "offset" => {
                let offset = fields.text("offset").trim().parse().ok();
                let offset = offset.filter(|offset| *offset >= 0);
                Start::Offset(
                    offset
                        .ok_or_else(|| Error::invalid("Enter an offset: a whole number from 0."))?,
                )
            }
            _ => Start::Newest,
        };
        let limit = count(fields, "limit", DEFAULT_LIMIT, MAX_LIMIT)?;
        let kept = [
            ("partition", ""),
            ("from", STARTS[0].0),
            (
                "time",
                if from == "time" {
                    ""
                } else {
                    fields.text("time")
                },
            ),
            (
                "offset",
                if from == "offset" {
                    ""
                } else {
                    fields.text("offset")
                },
            ),
            ("isolation", ISOLATIONS[0].0),
            ("q", ""),
            ("kind", KINDS[0].0),
            ("view", VIEWS[0].0),
            ("keys", ""),
            ("limit", &DEFAULT_LIMIT.to_string()),
        ];
        let kept = kept
            .iter()
            .filter(|(name, default)| !["", default].contains(&fields.text(name)));
        Ok(Self {
            partitions: parse_partitions(fields.text("partition"))?,
            start,
            shows_aborted: choice(fields, "isolation", &ISOLATIONS)? == "all",
            filter: filter(fields)?,
            views: Views::parse(fields)?,
            limit,
            after: cursor(fields, "after")?,
            before: cursor(fields, "before")?,
            kept: kept
                .map(|(name, _)| (*name, fields.text(name).to_owned()))
                .collect(),
        })
    }

    /// The one record at `offset`, whatever became of its transaction.
    pub(super) fn single(partition: i32, offset: i64) -> Self {
        Self::between(partition, offset, offset)
    }

    /// The records from `first` to `last`, whatever became of their transactions.
    pub(super) fn between(partition: i32, first: i64, last: i64) -> Self {
        let at = |offset| Some(Cursor::from_iter([(partition, offset)]));
        Self {
            partitions: Some(partition..=partition),
            start: Start::Beginning,
            shows_aborted: true,
            filter: Filter::default(),
            views: Views::AUTOMATIC,
            limit: 1,
            after: at(first),
            before: at(last.saturating_add(1)),
            kept: vec![
                ("partition", partition.to_string()),
                ("isolation", "all".into()),
            ],
        }
    }

    pub(super) const fn is_search(&self) -> bool {
        !self.filter.accepts_all()
    }

    /// The direction in which the selection is read. A list may show it in the other one.
    pub(super) fn direction(&self) -> Direction {
        match (&self.after, &self.before) {
            (None, Some(_)) => Direction::Backward,
            (None, None) if self.start == Start::Newest => Direction::Backward,
            _ => Direction::Forward,
        }
    }

    /// A link to `path` with this selection. The cursors are left out, and `more` is added.
    pub(super) fn link(&self, path: &str, more: &[(&str, &str)]) -> String {
        let kept = self
            .kept
            .iter()
            .map(|(name, value)| (*name, value.as_str()));
        let kept = kept.filter(|(name, _)| more.iter().all(|(other, _)| name != other));
        let pairs = kept.chain(more.iter().copied().filter(|(_, value)| !value.is_empty()));
        urls::with_query(path, pairs)
    }

    /// A link to `path` that goes on reading from `cursor`, in the direction of this selection.
    pub(super) fn continuation(&self, path: &str, cursor: &Cursor) -> String {
        let end = self
            .before
            .as_ref()
            .map(Cursor::to_string)
            .unwrap_or_default();
        match self.direction() {
            Direction::Forward => {
                self.link(path, &[("after", &cursor.to_string()), ("before", &end)])
            }
            _ => self.link(path, &[("before", &cursor.to_string())]),
        }
    }

    /// The fields of this selection with its cursors, for a form or link that repeats it exactly.
    pub(super) fn fields(&self) -> Vec<(&'static str, String)> {
        let cursors = [("after", &self.after), ("before", &self.before)].into_iter();
        let cursors = cursors.filter_map(|(name, it)| Some((name, it.as_ref()?.to_string())));
        self.kept.iter().cloned().chain(cursors).collect()
    }

    /// Starts at the beginning, if the selection has the default start. Returns whether it had.
    pub(super) fn prefer_beginning(&mut self, fields: &Fields) -> bool {
        let is_default = ["from", "after", "before"]
            .iter()
            .all(|it| fields.get(it).is_none());
        if is_default {
            self.start = Start::Beginning;
            self.kept.push(("from", "beginning".to_owned()));
        }
        is_default
    }

    /// The selection in words.
    pub(super) fn describe(&self) -> String {
        if let (Some(partitions), Some(after), Some(before)) =
            (&self.partitions, &self.after, &self.before)
            && let partition = *partitions.start()
            && partition == *partitions.end()
            && let Some(offset) = after.get(partition)
            && before.get(partition) == offset.checked_add(1)
        {
            return format!("The record in partition {partition} at offset {offset}");
        }
        let mut words = match &self.partitions {
            None => "Records".to_owned(),
            Some(it) if it.start() == it.end() => format!("Records of partition {}", it.start()),
            Some(it) => format!("Records of partitions {} to {}", it.start(), it.end()),
        };
        words += &match (self.start, &self.after, &self.before) {
            (_, Some(_), Some(_)) => " in the chosen range of offsets".to_owned(),
            (_, Some(_), _) | (_, _, Some(_)) => " from the position reached before".to_owned(),
            (Start::Newest, ..) => " from the newest".to_owned(),
            (Start::Beginning, ..) => " from the beginning".to_owned(),
            (Start::Time(time), ..) => format!(" from {}", format::time(time)),
            (Start::Offset(offset), ..) => format!(" from offset {offset}"),
        };
        if let Some((_, query)) = self.kept.iter().find(|(name, _)| *name == "q") {
            words += &format!(" that match “{query}”");
        }
        if self.shows_aborted {
            words += ", including those of aborted and open transactions";
        }
        words
    }

    /// The indexes of the selected partitions, in a topic that has `count`.
    fn partitions(&self, count: usize) -> Result<Vec<i32>> {
        let Some(range) = &self.partitions else {
            return Ok((0..count.min(MAX_PARTITIONS).saturate()).collect());
        };
        let last = Saturate::<i32>::saturate(count) - 1;
        if *range.end() > last {
            return Err(Error::not_found(format!(
                "The topic has the partitions 0 to {last}."
            )));
        }
        Ok(range.clone().collect())
    }

    /// Like [`resolve`](Self::resolve), with keys and values that are decoded as the views say.
    pub(super) async fn resolve_decoded(&self, context: &Context, keep: Keep) -> Result<Resolved> {
        let mut resolved = self.resolve(&context.topic, keep).await?;
        resolved.plan.decoder = Some(self.views.decoder(context));
        Ok(resolved)
    }

    /// Like [`resolve_decoded`](Self::resolve_decoded), for a result that is incomplete if an open transaction hides records.
    pub(super) async fn plan_all(&self, context: &Context, keep: Keep) -> Result<Plan> {
        let Resolved { mut plan, bounds } = self.resolve_decoded(context, keep).await?;
        // A read that continues backward has reported the end of the log already.
        if !self.shows_aborted && self.before.is_none() {
            for (partition, bounds) in bounds {
                plan.problems.add_open_transaction(partition, bounds);
            }
        }
        Ok(plan)
    }

    /// Like [`resolve`](Self::resolve), for a use of the bytes alone. It selects the same records as a list.
    pub(super) async fn resolve_whole(&self, context: &Context) -> Result<Resolved> {
        match self.is_search() {
            true => self.resolve_decoded(context, Keep::Whole).await,
            false => self.resolve(&context.topic, Keep::Whole).await,
        }
    }

    /// Looks up the offsets of the selected partitions. Fails only if none of them can be read.
    pub(super) async fn resolve(&self, topic: &Topic, keep: Keep) -> Result<Resolved> {
        let partitions = &self.partitions(topic.partition_count())?;
        let mut times = BTreeMap::new();
        // The time comes first, so that its offsets are within the bounds.
        if let (Start::Time(time), None, None) = (self.start, &self.after, &self.before) {
            let query = OffsetQuery::Timestamp(time);
            let offsets = topic
                .offsets(partitions, query, Isolation::ReadUncommitted)
                .await;
            times = partitions.iter().copied().zip(offsets).collect();
        }
        let direction = self.direction();
        let (mut ranges, mut bounds, mut errors) = (Vec::new(), BTreeMap::new(), Vec::new());
        for (partition, found) in topic.bounds(partitions).await {
            let time = times.remove(&partition).transpose();
            match found.and_then(|found| Ok((found, time?.flatten()))) {
                Ok((found, time)) => {
                    ranges.push(self.range(partition, found, time));
                    bounds.insert(partition, found);
                }
                Err(error) => errors.push((partition, error)),
            }
        }
        if let Some((_, error)) = errors.first().filter(|_| ranges.is_empty()) {
            return Err(error.clone().into());
        }
        let origin = self.after.as_ref().or(self.before.as_ref());
        let origin = errors
            .iter()
            .filter_map(|it| Some((it.0, origin?.get(it.0)?)));
        let mut problems = Problems::default();
        if self.partitions.is_none() && topic.partition_count() > MAX_PARTITIONS {
            let text = "Not read, nor are those after it. Choose them as a range of partitions.";
            problems.add(MAX_PARTITIONS.saturate(), text.to_owned());
        }
        for (partition, error) in &errors {
            problems.add(*partition, error.to_string());
        }
        let mut plan = Plan::new(ranges, direction);
        (plan.filter, plan.keep) = (self.filter.clone(), keep);
        plan.shows_aborted = self.shows_aborted;
        (plan.origin, plan.problems) = (origin.collect(), problems);
        Ok(Resolved { plan, bounds })
    }

    /// The offset after the last record that this selection can see.
    pub(super) const fn end(&self, bounds: Bounds) -> i64 {
        if self.shows_aborted {
            bounds.end
        } else {
            bounds.stable
        }
    }

    /// `time` is the offset of the first record at or after the start time, if there is one.
    fn range(&self, partition: i32, bounds: Bounds, time: Option<i64>) -> Range {
        let end = self.end(bounds);
        let low = match (&self.after, &self.before, self.start) {
            (Some(after), ..) => after.get(partition).unwrap_or(0),
            (None, None, Start::Time(_)) => time.unwrap_or(end),
            (None, None, Start::Offset(offset)) => offset,
            _ => 0,
        };
        let low = low.clamp(bounds.start, end);
        // A partition that a closed range does not mention is not part of it.
        let unmentioned = if self.after.is_some() { low } else { end };
        let high = self
            .before
            .as_ref()
            .map(|it| it.get(partition).unwrap_or(unmentioned));
        let high = high.unwrap_or(end).clamp(low, end);
        Range::new(partition, low, high, bounds.stable)
    }
}

fn parse_partitions(text: &str) -> Result<Option<RangeInclusive<i32>>> {
    if text.is_empty() {
        return Ok(None);
    }
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let range = first.parse::<i32>().ok().zip(last.parse::<i32>().ok());
    let most: i32 = MAX_PARTITIONS.saturate();
    match range {
        Some((first, last)) if first <= last && last - first < most => Ok(Some(first..=last)),
        _ => Err(Error::invalid(format!(
            "Choose one partition, or a range of up to {most}, such as 0-9."
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(query: &str) -> Result<Selection> {
        Selection::parse(&Fields::decode(query.as_bytes()))
    }

    #[test]
    fn ranges_stay_within_the_log() {
        let bounds = Bounds::new(10, 80, 90);
        for (query, expected) in [
            ("", (10, 80)),
            ("isolation=all", (10, 90)),
            ("from=offset&offset=3", (10, 80)),
            ("from=offset&offset=500", (80, 80)),
            ("from=time&time=5", (80, 80)),
            ("from=offset&offset=50&before=0.40", (10, 40)),
            ("before=0.4", (10, 10)),
            ("after=0.20&before=0.30", (20, 30)),
            ("after=0&before=5", (10, 10)),
        ] {
            let range = parse(query).unwrap().range(1, bounds, None);
            assert_eq!((range.low, range.high), expected, "{query}");
        }
    }

    #[test]
    fn links_keep_the_selection_and_encode_it() {
        let selection =
            parse("q=a%26b+%3Cc%3E&kind=text&from=newest&time=1&limit=50&before=3").unwrap();
        assert_eq!(
            selection.link("/r", &[("after", "1.2")]),
            "/r?q=a%26b+%3Cc%3E&after=1.2"
        );
        assert_eq!(selection.link("/r", &[("q", "")]), "/r");
    }

    #[test]
    fn bad_fields_are_refused() {
        for query in [
            "from=x",
            "from=time",
            "from=time&time=-1",
            "from=time&time=1969-01-01",
            "from=offset&offset=-2",
            "partition=-1",
            "partition=1--2147483648",
            "partition=0-1000",
            "limit=0",
            "limit=501",
            "view=x",
            "after=x",
        ] {
            assert!(parse(query).is_err(), "{query}");
        }
        assert!(parse("partition=3").unwrap().partitions(3).is_err());
    }
}
