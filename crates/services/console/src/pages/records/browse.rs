//! The list of records, which is also the page around a search and a live tail.

use std::{collections::BTreeMap, ops::Range, time::Duration};

use askama::Template;
use axum::{
    http::StatusCode,
    response::{IntoResponse, Response},
};
use ottla_operations::records::{
    Bounds, Budget, Cursor, Direction, Filter, Keep, MAX_PARTITIONS, Outcome, Record, Resolved,
    Scan, SearchKind, Stop,
};

use super::{
    commands,
    context::Context,
    dead_letter::has_error_headers,
    row::Row,
    selection::{ISOLATIONS, KINDS, STARTS, Selection, Start, start_of},
    views::VIEWS,
};
use crate::{
    command::CommandLine,
    error::{Error, Result},
    format, linking,
    ui::{Frame, TopicHeader, render},
    urls,
};

const MAX_BYTES: u64 = 256 << 20;
const MAX_TIME: Duration = Duration::from_secs(15);
/// The most partitions for which a page shows command lines.
const MAX_COMMANDS: usize = 12;

#[derive(Template)]
#[template(path = "records/list.html")]
struct Page<'a> {
    frame: Frame,
    header: TopicHeader,
    context: &'a Context,
    is_live: bool,
    /// Whether a link has closed the topic to producers.
    is_closed: bool,
    /// Whether a field shows the error of `list`.
    is_refused: bool,
    /// `None` if the URL is invalid.
    selection: Option<Selection>,
    list: Result<List>,
}

#[derive(Default)]
struct List {
    rows: Vec<Row>,
    /// The URL from which the script gets the rows of a search or tail.
    source: Option<String>,
    warnings: Vec<String>,
    /// The size of the selected partitions.
    summary: String,
    is_log_empty: bool,
    /// The reason why a page of a topic with records has none.
    absence: &'static str,
    has_dead_letters: bool,
    /// Label, `rel` and URL of the links to other pages.
    pager: Vec<(&'static str, &'static str, String)>,
    commands: Vec<CommandLine>,
}

pub(super) async fn list(context: Context) -> Result<Response> {
    show(&context, false).await
}

pub(super) async fn live(context: Context) -> Result<Response> {
    show(&context, true).await
}

async fn show(context: &Context, is_live: bool) -> Result<Response> {
    let selection = context.selection(&context.visit.query);
    let list = match &selection {
        Err(error) => Err(error.clone()),
        Ok(selection) if is_live => Ok(tail(context, selection)),
        Ok(selection) if selection.is_search() => Ok(List {
            source: Some(selection.exact_link(&context.path("search"), &[])),
            commands: commands::search(context, selection).into_iter().collect(),
            ..List::default()
        }),
        Ok(selection) => read(context, selection).await,
    };
    let status = match &list {
        Err(error) if error.status == StatusCode::UNAUTHORIZED => return Err(error.clone()),
        Err(error) => error.status,
        Ok(_) => StatusCode::OK,
    };
    let state = linking::state_of(context.visit.admin(), context.topic.name()).await;
    let mut frame = context.frame(if is_live { "Live tail" } else { "Records" });
    let page = render(&Page {
        is_closed: linking::closure(state).is_some(),
        is_refused: frame.form.refuse(&context.visit.query, &list),
        frame,
        header: context.header(),
        context,
        is_live,
        selection: selection.ok(),
        list,
    })?;
    Ok((status, page).into_response())
}

fn tail(context: &Context, selection: &Selection) -> List {
    let mut command = commands::follow(
        &context.visit,
        context.topic.name(),
        selection.search.shows_aborted,
    );
    command = commands::decoding(command, context, selection.views, None);
    let partition = context.visit.query.text("partition");
    if !partition.is_empty() {
        command = command.option("--partition", partition);
    }
    let has_command = !selection.is_search() && !partition.contains('-');
    List {
        source: Some(selection.link(&context.path("live/next"), &[])),
        commands: has_command.then_some(command).into_iter().collect(),
        ..List::default()
    }
}

async fn read(context: &Context, selection: &Selection) -> Result<List> {
    let _slot = context.slots.short().await?;
    let Resolved {
        plan,
        bounds,
        extents,
        ..
    } = selection.resolve_decoded(context, Keep::Preview).await?;
    let budget = Budget::new(selection.limit, MAX_BYTES, MAX_TIME);
    let scan = Scan::new(context.topic.clone(), plan, budget);
    let mut outcome = scan.collect(usize::MAX).await?;
    if (selection.start == Start::Newest) != (selection.direction() == Direction::Backward) {
        outcome.records.reverse();
    }
    let pager = pager(&context.base, selection, &outcome, &extents);
    let Outcome {
        records,
        stop,
        problems: mut warnings,
        ..
    } = outcome;
    if matches!(stop, Stop::Bytes | Stop::Time) {
        warnings.push(format!(
            "Reading stopped at the limit of {} or {} seconds, so this page may lack records that \
             the next one has. Choose one partition to read less.",
            format::bytes(MAX_BYTES),
            MAX_TIME.as_secs()
        ));
    }
    let sum = |part: fn(&Bounds) -> i64| bounds.values().map(part).fold(0, i64::saturating_add);
    let (offsets, unstable) = (sum(|it| it.end - it.start), sum(|it| it.end - it.stable));
    if unstable > 0 && !selection.search.shows_aborted {
        warnings.push(format!(
            "An open transaction hides the last {}. Choose “{}” under “More filters”.",
            format::plural(unstable, "offset"),
            ISOLATIONS[1].1
        ));
    }
    let summary = match (bounds.first_key_value(), bounds.len()) {
        (Some((_, only)), 1) if offsets > 0 => {
            format!("Offsets {} to {}", only.start, only.end - 1)
        }
        (_, count) => format!(
            "{} in {}",
            format::plural(offsets, "offset"),
            format::plural(count, "partition")
        ),
    };
    let row = |record| Row::new(context.topic.name(), record, selection);
    Ok(List {
        rows: records.iter().map(row).collect(),
        source: None,
        is_log_empty: offsets == 0 && warnings.is_empty(),
        absence: match selection.start {
            _ if stop != Stop::End || !warnings.is_empty() => "Some offsets were not read.",
            _ if selection.search.has_times() => {
                "No further record has a timestamp within the chosen times."
            }
            Start::Offset(offset) if bounds.values().all(|it| it.end <= offset) => {
                "The log ends before this offset."
            }
            _ => {
                "Any remaining offsets hold transaction markers or aborted records, or were compacted."
            }
        },
        warnings,
        summary,
        has_dead_letters: records.iter().any(|it| has_error_headers(&it.content)),
        pager,
        commands: read_commands(context, selection, &records),
    })
}

pub(super) fn pager(
    base: &str,
    selection: &Selection,
    outcome: &Outcome,
    extents: &BTreeMap<i32, Range<i64>>,
) -> Vec<(&'static str, &'static str, String)> {
    let (low, high) = match selection.direction() {
        Direction::Forward => (&outcome.start, &outcome.end),
        _ => (&outcome.end, &outcome.start),
    };
    let link = |name: &str, cursor: &Cursor, edge: fn(&Range<i64>) -> i64| {
        let has_more =
            |(partition, it): (&i32, &Range<i64>)| cursor.get(*partition) != Some(edge(it));
        let link = || selection.link(base, &[(name, &cursor.to_string())]);
        extents.iter().any(has_more).then(link)
    };
    let older = ("Older", link("before", low, |it| it.start));
    let newer = ("Newer", link("after", high, |it| it.end));
    let links = match selection.start {
        Start::Newest => [newer, older],
        _ => [older, newer],
    };
    let links = links.into_iter().zip(["prev", "next"]);
    links
        .filter_map(|((label, link), rel)| Some((label, rel, link?)))
        .collect()
}

/// Returns a command for each partition that has records on the page. A consumer would not skip the records of other times, so a
/// selection with times gets the search for all its pages.
fn read_commands(context: &Context, selection: &Selection, records: &[Record]) -> Vec<CommandLine> {
    if selection.search.has_times() {
        return commands::search(context, selection).into_iter().collect();
    }
    let mut runs = BTreeMap::new();
    for record in records {
        let (first, count) = runs.entry(record.partition).or_insert((record.offset, 0));
        (*first, *count) = (record.offset.min(*first), *count + 1);
    }
    if runs.len() > MAX_COMMANDS {
        return Vec::new();
    }
    let follow = commands::follow(
        &context.visit,
        context.topic.name(),
        selection.search.shows_aborted,
    );
    let follow = commands::decoding(follow, context, selection.views, Some(records));
    let command =
        |(partition, (first, count))| commands::at(follow.clone(), partition, first, count);
    runs.into_iter().map(command).collect()
}

impl Page<'_> {
    fn field(&self, name: &str) -> &str {
        self.frame.form.text(name)
    }

    /// The value and label of each option of the field `name`, and whether it is selected.
    fn options(&self, name: &str) -> Vec<(String, String, bool)> {
        let fixed: &[(&str, &str)] = match name {
            "from" => &STARTS,
            "kind" => &KINDS,
            "isolation" => &ISOLATIONS,
            "view" | "keys" => &VIEWS,
            _ => &[],
        };
        let mut options: Vec<_> = fixed
            .iter()
            .map(|it| (it.0.to_owned(), it.1.to_owned()))
            .collect();
        if name == "partition" {
            options = partition_options(self.context.topic.partition_count());
        }
        if name == "keys" {
            options.insert(0, (String::new(), "Default".to_owned()));
        }
        let chosen = match name {
            "from" => start_of(self.context.visit.typed()).unwrap_or_else(|_| self.field(name)),
            _ => self.field(name),
        };
        if !chosen.is_empty() && options.iter().all(|(value, _)| value != chosen) {
            options.push((chosen.to_owned(), chosen.to_owned()));
        }
        let options = options.into_iter();
        options
            .map(|(value, label)| (value.clone(), label, value == chosen))
            .collect()
    }

    /// A link to another page of the tab, with the same selection.
    fn link(&self, rest: &str) -> String {
        let path = format!("{}{rest}", self.context.base);
        let link = self.selection.as_ref().map(|it| it.link(&path, &[]));
        link.unwrap_or(path)
    }

    /// The link to the live tail, which has no start and no end.
    fn live_link(&self) -> String {
        let path = self.context.path("live");
        let ends = ["from", "time", "offset", "until"].map(|it| (it, ""));
        let link = self.selection.as_ref().map(|it| it.link(&path, &ends));
        link.unwrap_or(path)
    }

    fn reading(&self) -> Option<String> {
        self.selection.as_ref()?.search.filter.reading()
    }

    /// The link that repeats a search for text in values as a JSON query, if the text is one.
    fn query_link(&self) -> Option<String> {
        let selection = self.selection.as_ref().filter(|it| it.is_search())?;
        let is_query = matches!(self.field("kind"), "" | "text" | "value")
            && Filter::new(SearchKind::Json, self.field("q")).is_ok();
        let path = format!(
            "{}{}",
            self.context.base,
            if self.is_live { "/live" } else { "" }
        );
        is_query.then(|| selection.link(&path, &[("kind", "json")]))
    }

    /// Whether a filter that is usually folded differs from its default.
    fn uses_rare_filter(&self) -> bool {
        let defaults = [
            ("isolation", ISOLATIONS[0].0),
            ("view", VIEWS[0].0),
            ("keys", ""),
        ];
        defaults
            .into_iter()
            .any(|(name, default)| !["", default].contains(&self.field(name)))
    }

    fn send_back_link(&self) -> String {
        urls::with_query(&self.link("/resend"), [("to", "origin"), ("strip", "yes")])
    }

    fn is_invalid(error: &Error) -> bool {
        matches!(
            error.status,
            StatusCode::BAD_REQUEST | StatusCode::NOT_FOUND | StatusCode::CONFLICT
        )
    }
}

fn partition_options(count: usize) -> Vec<(String, String)> {
    let mut options = vec![(String::new(), "All".to_owned())];
    if count > MAX_PARTITIONS {
        options[0].1 = format!("First {MAX_PARTITIONS}");
        for first in (0..count).step_by(MAX_PARTITIONS) {
            let range = format!("{first}-{}", count.min(first + MAX_PARTITIONS) - 1);
            options.push((range.clone(), range));
        }
    }
    options.extend((0..count).map(|index| (index.to_string(), index.to_string())));
    options
}
