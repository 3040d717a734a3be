//! The query string that selects records. It stands for a [`Search`], as the options of `ottla search` do.

use std::ops::RangeInclusive;

use ottla_client::Uuid;
use ottla_operations::records::{
    Cursor, Direction, Filter, Keep, MAX_PARTITIONS, Plan, Resolved, Search, SearchKind, Topic,
};
use ottla_types::Saturate;

use super::{
    context::Context,
    views::{VIEWS, Views},
};
use crate::{
    error::{Error, Result},
    form::{Fields, missing},
    format, urls,
};

/// The field with the id of the topic to which the offsets in a link belong.
pub(super) const TOPIC_ID: &str = "topic_id";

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
    chosen.ok_or_else(|| {
        Error::invalid(format!("The field {name} must be one of: {}.", known())).at(name)
    })
}

/// The value of a field that holds a number from 1 to `max`.
pub(super) fn count(fields: &Fields, name: &str, default: usize, max: usize) -> Result<usize> {
    let count = Some(fields.number(name, 1)?.unwrap_or(default));
    let count = count.filter(|count| (1..=max).contains(count));
    count.ok_or_else(|| {
        Error::invalid(format!("The field {name} must be from 1 to {max}.")).at(name)
    })
}

/// Whether the offsets in `fields` belong to another topic than the one with `id`.
pub(super) fn is_of_other_topic(fields: &Fields, id: Uuid) -> bool {
    fields.get(TOPIC_ID).is_some_and(|it| it != id.to_string())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Start {
    Newest,
    /// The first record, or the first from the start time on.
    Beginning,
    /// Unlike a start time, this only says where the first page begins.
    Offset(i64),
}

#[derive(Clone, Debug)]
pub(super) struct Selection {
    topic_id: Uuid,
    /// `None` selects all partitions, or the first [`MAX_PARTITIONS`].
    partitions: Option<RangeInclusive<i32>>,
    pub(super) start: Start,
    /// The conditions and the cursors. Its direction and first offset are set from `start` when it is resolved.
    pub(super) search: Search,
    pub(super) views: Views,
    pub(super) limit: usize,
    /// The fields that links keep: those that differ from their defaults, except the cursors.
    kept: Vec<(&'static str, String)>,
}

/// The search in the fields `q` and `kind`.
pub(super) fn filter(fields: &Fields) -> Result<Filter> {
    let kind = SearchKind::named(choice(fields, "kind", &KINDS)?).unwrap_or(SearchKind::Text);
    Filter::new(kind, fields.text("q")).map_err(|error| Error::invalid(error.to_string()).at("q"))
}

/// The value of the field `from`. Without it, a time or an offset in `fields` is the start.
pub(super) fn start_of(fields: &Fields) -> Result<&'static str> {
    let implied = ["time", "offset"].into_iter().find(|it| fields.has(it));
    match implied.filter(|_| !fields.has("from")) {
        Some(implied) => Ok(implied),
        None => choice(fields, "from", &STARTS),
    }
}

impl Selection {
    /// Reads a selection of the topic that has `topic_id`.
    pub(super) fn parse(fields: &Fields, topic_id: Uuid) -> Result<Self> {
        if is_of_other_topic(fields, topic_id) {
            return Err(Error::outdated(
                "The topic was deleted and created again, or repartitioned, so the offsets in this link no longer apply.",
            ));
        }
        let from = start_of(fields)?;
        let mut search = Search::new(Direction::Forward);
        let start = match from {
            "newest" => Start::Newest,
            "offset" => Start::Offset(fields.required_number("offset", 0)?),
            _ => Start::Beginning,
        };
        if from == "time" {
            search.since = Some(fields.time("time")?.ok_or_else(|| missing("time"))?);
        }
        search.until = fields.time("until")?;
        if search.times().is_empty() {
            return Err(
                Error::invalid("The end time must be later than the start time.").at("until"),
            );
        }
        search.shows_aborted = choice(fields, "isolation", &ISOLATIONS)? == "all";
        search.filter = filter(fields)?;
        let cursor = |name| fields.read(name, |text| text.parse().map_err(Error::invalid));
        search.after = cursor("after")?;
        search.before = cursor("before")?;
        Ok(Self {
            topic_id,
            partitions: parse_partitions(fields.text("partition"))?,
            start,
            views: Views::parse(fields)?,
            limit: count(fields, "limit", DEFAULT_LIMIT, MAX_LIMIT)?,
            kept: kept(fields, from, &search),
            search,
        })
    }

    /// The one record at `offset`, whatever became of its transaction.
    pub(super) fn single(topic: &Topic, partition: i32, offset: i64) -> Self {
        Self::between(topic, partition, offset, offset)
    }

    /// The records from `first` to `last`, whatever became of their transactions.
    pub(super) fn between(topic: &Topic, partition: i32, first: i64, last: i64) -> Self {
        let at = |offset| Some(Cursor::from_iter([(partition, offset)]));
        let mut search = Search::new(Direction::Forward);
        search.shows_aborted = true;
        search.after = at(first);
        search.before = at(last.saturating_add(1));
        Self {
            topic_id: topic.metadata().id,
            partitions: Some(partition..=partition),
            start: Start::Beginning,
            search,
            views: Views::AUTOMATIC,
            limit: 1,
            kept: vec![
                ("partition", partition.to_string()),
                ("isolation", "all".into()),
            ],
        }
    }

    /// The same records in the order in which they were written, which keeps the history of each key when they are written again.
    pub(super) fn oldest_first(mut self) -> Result<Self> {
        if self.search.before.is_some() && self.search.after.is_none() {
            return Err(Error::invalid("The field before needs the field after."));
        }
        if self.start == Start::Newest {
            self.start = Start::Beginning;
        }
        Ok(self)
    }

    /// Whether the selection has a condition on the content of records.
    pub(super) const fn is_search(&self) -> bool {
        !self.search.filter.accepts_all()
    }

    pub(super) const fn has_cursor(&self) -> bool {
        self.search.after.is_some() || self.search.before.is_some()
    }

    /// The value of a field that differs from its default.
    pub(super) fn field(&self, name: &str) -> Option<&str> {
        let found = self.kept.iter().find(|(it, _)| *it == name);
        found.map(|(_, value)| value.as_str())
    }

    /// The direction in which the selection is read. A list may show it in the other one.
    pub(super) fn direction(&self) -> Direction {
        match (&self.search.after, &self.search.before) {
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
        let more = more.iter().copied().filter(|(_, value)| !value.is_empty());
        let id = self.topic_id.to_string();
        let has_cursor = more
            .clone()
            .any(|(name, _)| matches!(name, "after" | "before"));
        urls::with_query(
            path,
            kept.chain(more)
                .chain(has_cursor.then_some((TOPIC_ID, &*id))),
        )
    }

    /// Like [`link`](Self::link), with the cursors of this selection.
    pub(super) fn exact_link(&self, path: &str, more: &[(&str, &str)]) -> String {
        let fields = self.fields();
        let fields = fields.iter().map(|(name, value)| (*name, value.as_str()));
        urls::with_query(path, fields.chain(more.iter().copied()))
    }

    /// A link to `path` that goes on reading from `cursor`, in the direction of this selection.
    pub(super) fn continuation(&self, path: &str, cursor: &Cursor) -> String {
        let end = self.search.before.as_ref().map(Cursor::to_string);
        let end = end.unwrap_or_default();
        match self.direction() {
            Direction::Forward => {
                self.link(path, &[("after", &cursor.to_string()), ("before", &end)])
            }
            _ => self.link(path, &[("before", &cursor.to_string())]),
        }
    }

    /// The fields of this selection with its cursors, for a form or link that repeats it exactly.
    pub(super) fn fields(&self) -> Vec<(&'static str, String)> {
        let cursors = [
            ("after", &self.search.after),
            ("before", &self.search.before),
        ]
        .into_iter();
        let cursors = cursors.filter_map(|(name, it)| Some((name, it.as_ref()?.to_string())));
        let id = self
            .has_cursor()
            .then(|| (TOPIC_ID, self.topic_id.to_string()));
        self.kept.iter().cloned().chain(cursors).chain(id).collect()
    }

    /// The selection in words.
    pub(super) fn describe(&self) -> String {
        if let (Some(partitions), Some(after), Some(before)) =
            (&self.partitions, &self.search.after, &self.search.before)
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
        let search = &self.search;
        words += &match (self.start, &search.after, &search.before) {
            (_, Some(_), Some(_)) => " in the chosen range of offsets".to_owned(),
            (_, Some(_), _) | (_, _, Some(_)) => " from the position reached before".to_owned(),
            _ if search.since.is_some() => String::new(),
            (Start::Newest, ..) => " from the newest".to_owned(),
            (Start::Beginning, ..) => " from the beginning".to_owned(),
            (Start::Offset(offset), ..) => format!(" from offset {offset}"),
        };
        for (word, time) in [("from", search.since), ("until just before", search.until)] {
            words.extend(time.map(|it| format!(" {word} {} UTC", format::exact_time(it))));
        }
        if let Some(query) = self.field("q") {
            words += &format!(" that match “{query}”");
        }
        if search.shows_aborted {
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
            return Err(
                Error::not_found(format!("The topic has the partitions 0 to {last}."))
                    .at("partition"),
            );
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
        Ok(self
            .resolve_decoded(context, keep)
            .await?
            .into_complete_plan())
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
        let mut search = self.search.clone();
        search.direction = self.direction();
        if let Start::Offset(offset) = self.start
            && !self.has_cursor()
        {
            search.after = Some(partitions.iter().map(|it| (*it, offset)).collect());
        }
        let mut resolved = search.resolve(topic, partitions).await?;
        resolved.plan.keep = keep;
        if self.partitions.is_none() && topic.partition_count() > MAX_PARTITIONS {
            let text = "Not read, nor are those after it. Choose them as a range of partitions.";
            (resolved.plan.problems).add(MAX_PARTITIONS.saturate(), text.to_owned());
        }
        Ok(resolved)
    }
}

/// The fields that links keep. An age becomes the time that it stands for now, so that each page has the same selection.
fn kept(fields: &Fields, from: &str, search: &Search) -> Vec<(&'static str, String)> {
    let time = |time: Option<i64>| time.map(format::exact_time).unwrap_or_default();
    let offset = if from == "offset" {
        fields.text("offset")
    } else {
        ""
    };
    let all = [
        ("partition", fields.text("partition"), ""),
        ("from", from, STARTS[0].0),
        ("time", &time(search.since), ""),
        ("until", &time(search.until), ""),
        ("offset", offset, ""),
        ("isolation", fields.text("isolation"), ISOLATIONS[0].0),
        ("q", fields.text("q"), ""),
        ("kind", fields.text("kind"), KINDS[0].0),
        ("view", fields.text("view"), VIEWS[0].0),
        ("keys", fields.text("keys"), ""),
        ("limit", fields.text("limit"), &DEFAULT_LIMIT.to_string()),
    ];
    let set = all
        .into_iter()
        .filter(|(_, value, default)| !value.is_empty() && value != default);
    set.map(|(name, value, _)| (name, value.to_owned()))
        .collect()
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
        ))
        .at("partition")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(query: &str) -> Result<Selection> {
        Selection::parse(&Fields::decode(query.as_bytes()), Uuid::ZERO)
    }

    #[test]
    fn every_link_has_the_times_of_the_first_page() {
        let first = parse("time=1h&until=2999-01-01+00:00:07").unwrap();
        assert_eq!(first.start, Start::Beginning);
        assert!(
            first
                .describe()
                .ends_with("until just before 2999-01-01 00:00:07 UTC")
        );
        let next = parse(&first.link("", &[("after", "5")])[1..]).unwrap();
        assert_eq!(next.search.times(), first.search.times());
    }

    #[test]
    fn links_keep_the_selection_and_encode_it() {
        let selection =
            parse("q=a%26b+%3Cc%3E&kind=text&from=newest&time=1&limit=50&before=3").unwrap();
        assert_eq!(
            selection.link("/r", &[("after", "1.2")]),
            format!("/r?q=a%26b+%3Cc%3E&after=1.2&topic_id={}", Uuid::ZERO)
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
            "after=1&topic_id=other",
            "until=soon",
            "time=1h&until=2h",
        ] {
            assert!(parse(query).is_err(), "{query}");
        }
        assert!(parse("partition=3").unwrap().partitions(3).is_err());
    }
}
