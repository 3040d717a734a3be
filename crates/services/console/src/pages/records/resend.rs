//! Sends copies of the selected records to a topic, or back to the topics that their dead letter
//! headers name.
//!
//! The preview pins the range of offsets. The confirmation reads
//! that range again, so records that arrive in between are never sent, not even the copies.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    hash::{DefaultHasher, Hash, Hasher},
    time::Duration,
};

use askama::Template;
use axum::{http::StatusCode, response::Response};
use ottla_operations::records::{Budget, Cursor, Outcome, Record, Scan, Stop, Topic, Transaction};
use tokio::time::Instant;

use super::{
    commands,
    context::{self, Context},
    dead_letter::{self, Origin},
    originals::{Originals, Treatment},
    placement::Placement,
    selection::{self, Selection},
    text::Shown,
    write,
};
use crate::{
    change::{self, Change, Done},
    error::{Error, Result},
    form::Fields,
    format,
    ui::{Frame, Section, TopicHeader, render},
};

const TARGETS: [(&str, &str); 2] = [("topic", "A topic"), ("origin", "Their original topics")];
/// The limits of one preview. The confirmation gets more time and memory, so that it gets as far.
const BUDGET: Budget = Budget::new(1000, 256 << 20, Duration::from_secs(6));
const MAX_COPIED_BYTES: usize = 16 << 20;
const MAX_TOPICS: usize = 50;
/// No further batch is sent after this time.
const MAX_SENDING_TIME: Duration = Duration::from_secs(20);
/// Records share a batch up to this size, which any practical `max.message.bytes` allows.
const MAX_BATCH_BYTES: usize = 32 << 10;
const MAX_COMMANDS: usize = 5;

#[derive(Template)]
#[template(path = "records/resend.html")]
struct Page<'a> {
    frame: Frame,
    header: TopicHeader,
    base: &'a str,
    selection: &'a Selection,
    topic: &'a str,
}

/// A record with its destination.
struct Letter {
    record: Record,
    topic: String,
    partition: i32,
    /// The source of the content, for the letter of a share group that is sent back.
    treatment: Option<Treatment>,
    /// Whether it is the letter of a share group, and has a null key and value.
    is_bare: bool,
}

/// The records of one confirmation, in the order in which they are sent.
struct Shipment {
    letters: Vec<Letter>,
    topics: BTreeMap<String, Topic>,
    placements: BTreeMap<String, Placement>,
    /// The number of records that stay behind because no header names their origin.
    strays: usize,
    /// The number of selected records that this step covers, whether they are sent or not.
    covered: usize,
    originals: Originals,
}

/// The offsets that one confirmation covers.
struct Step {
    start: Cursor,
    end: Cursor,
    /// Whether the selection goes on after `end`.
    has_more: bool,
    /// The end of the whole selection at the first preview. Later steps stop there, and so never reach the copies.
    limit: Cursor,
    /// Whether some selected records could not be read.
    has_gaps: bool,
}

impl Step {
    /// The step of the preview, if `form` confirms one.
    fn pinned(form: &Fields) -> Result<Option<Self>> {
        let Some((start, end)) = change::pinned(form, "start").zip(change::pinned(form, "end"))
        else {
            return Ok(None);
        };
        Ok(Some(Self {
            start: start.parse().map_err(Error::invalid)?,
            end: end.parse().map_err(Error::invalid)?,
            has_more: change::pinned(form, "has_more") == Some("true"),
            limit: (change::pinned(form, "limit").unwrap_or_default().parse())
                .map_err(Error::invalid)?,
            has_gaps: change::pinned(form, "has_gaps") == Some("true"),
        }))
    }
}

pub(super) async fn form(context: Context) -> Result<Response> {
    context.visit.check_writable()?;
    let selection = context.selection(&context.visit.query)?.oldest_first()?;
    render(&Page {
        frame: context.frame("Send again"),
        header: context.header(),
        base: &context.base,
        selection: &selection,
        topic: context
            .visit
            .typed()
            .get("topic")
            .unwrap_or_else(|| context.topic.name()),
    })
}

pub(super) async fn submit(context: Context, form: Fields) -> Result<Response> {
    let selection = context.selection(&form)?.oldest_first()?;
    let _slot = context.slots.long().await?;
    let pinned = Step::pinned(&form)?;
    let factor = if pinned.is_some() { 3 } else { 1 };
    let (mut outcome, ends) = read(&context, &selection, pinned.as_ref(), factor).await?;
    let places = Vec::from_iter(outcome.records.iter().map(|it| (it.partition, it.offset)));
    let shipment = Shipment::new(&context, &form, outcome.records, factor).await?;
    let has_more = outcome.stop != Stop::End || shipment.covered < places.len();
    for (partition, offset) in places.into_iter().skip(shipment.covered).rev() {
        outcome.end.set(partition, offset);
    }
    let step = pinned.unwrap_or_else(|| Step {
        start: outcome.start,
        end: outcome.end,
        has_more,
        limit: selection.search.before.clone().unwrap_or(ends),
        has_gaps: !outcome.problems.is_empty(),
    });
    if shipment.letters.is_empty() && !step.has_more {
        return Err(shipment.emptiness(outcome.problems));
    }
    let mut change = shipment
        .describe(&context, &form, &selection)
        .pin("start", &step.start)
        .pin("end", &step.end)
        .pin("has_more", step.has_more)
        .pin("limit", &step.limit)
        .pin("has_gaps", step.has_gaps);
    for problem in outcome.problems {
        change = change.remark(format!("Some records are left out. {problem}"));
    }
    if step.has_more {
        change = change.warning(
            "The selection is too large for one step. After this part, the console offers the next.",
        );
    }
    let action = async {
        let mut position = step.start;
        let rest = |position| {
            let mut rest = selection.clone();
            rest.search.after = Some(position);
            rest.search.before = Some(step.limit.clone());
            form_link(&context, &form, &rest)
        };
        if let Err(mut error) = shipment.send(&mut position).await {
            error.rest = Some(rest(position).into());
            return Err(error);
        }
        Ok(shipment.receipt(
            &context,
            step.has_more.then(|| rest(step.end)),
            step.has_gaps,
        ))
    };
    change.run(&context.visit, &form, action).await
}

/// Reads the `step`, or else as much as one step may have. `factor` multiplies the limits. Also returns the
/// end of the selection in each partition.
async fn read(
    context: &Context,
    selection: &Selection,
    step: Option<&Step>,
    factor: u8,
) -> Result<(Outcome, Cursor)> {
    let mut selection = selection.clone();
    if let Some(step) = step {
        selection.search.after = Some(step.start.clone());
        selection.search.before = Some(step.end.clone());
    }
    let resolved = selection.resolve_whole(context).await?;
    let ends = resolved
        .extents
        .iter()
        .map(|(partition, extent)| (*partition, extent.end))
        .collect();
    let plan = resolved.into_complete_plan();
    let bytes = BUDGET.bytes * u64::from(factor);
    let budget = Budget::new(BUDGET.records, bytes, BUDGET.time * factor.into());
    let scan = Scan::new(context.topic.clone(), plan, budget);
    let mut outcome = scan.collect(MAX_COPIED_BYTES * usize::from(factor)).await?;
    outcome.problems.extend(outcome.unexamined.sentences());
    Ok((outcome, ends))
}

/// The link to the form, with the choices in `form`.
fn form_link(context: &Context, form: &Fields, selection: &Selection) -> String {
    let choices = ["to", "topic", "strip", "former"].map(|name| (name, form.text(name)));
    selection.exact_link(&context.path("resend"), &choices)
}

impl Shipment {
    /// Covers as many of `records` as the limits on original records allow. `factor` multiplies these.
    async fn new(
        context: &Context,
        form: &Fields,
        records: Vec<Record>,
        factor: u8,
    ) -> Result<Self> {
        let is_to_origin = selection::choice(form, "to", &TARGETS)? == "origin";
        let mut former = None;
        if let Some(name) = form.get("former") {
            former = Some(
                context::open(&context.visit, name)
                    .await
                    .map_err(|it| it.at("former"))?,
            );
        }
        let mut shipment = Self {
            letters: Vec::new(),
            topics: BTreeMap::new(),
            placements: BTreeMap::new(),
            strays: 0,
            covered: records.len(),
            originals: Originals::new(&records, former, factor),
        };
        for (index, mut record) in records.into_iter().enumerate() {
            let origin = Origin::of(&record.content);
            let name = match &origin {
                _ if !is_to_origin => form.text("topic").trim(),
                Some(origin) => &origin.topic,
                None => {
                    shipment.strays += 1;
                    continue;
                }
            };
            let is_full = shipment.topics.len() == MAX_TOPICS;
            let topic = match shipment.topics.entry(name.to_owned()) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(_) if is_full => {
                    return Err(Error::invalid(format!(
                        "The records name more than {MAX_TOPICS} topics. Select fewer with a search."
                    )));
                }
                Entry::Vacant(place) => match context::open(&context.visit, name).await {
                    Err(error) if !is_to_origin => return Err(error.at("topic")),
                    topic => place.insert(topic?),
                },
            };
            let home = match &origin {
                _ if name == context.topic.name() => Some(record.partition),
                Some(origin) if origin.topic == name && origin.is_in(topic) != Some(false) => {
                    origin.partition
                }
                _ => None,
            };
            if form.has("strip") {
                dead_letter::strip_headers(&mut record.content);
            }
            let mut treatment = None;
            if let Some(origin) = origin
                .as_ref()
                .filter(|it| it.is_of_share_group() && it.topic == name)
            {
                treatment = shipment
                    .originals
                    .restore(topic, origin, &mut record)
                    .await?;
                match treatment.map(Treatment::label) {
                    Some(Some(_)) => {}
                    Some(None) => continue,
                    None => {
                        shipment.covered = index;
                        break;
                    }
                }
            }
            let placement = match shipment.placements.entry(name.to_owned()) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(place) => place.insert(Placement::of(topic).await?),
            };
            shipment.letters.push(Letter {
                partition: placement.destination(&record, home),
                topic: name.to_owned(),
                is_bare: origin.as_ref().is_some_and(Origin::is_of_share_group)
                    && !dead_letter::has_copy(&record.content),
                record,
                treatment,
            });
        }
        let letters = &shipment.letters;
        shipment
            .topics
            .retain(|name, _| letters.iter().any(|it| it.topic == *name));
        Ok(shipment)
    }

    /// A digest of all that is sent, of which the preview shows only excerpts.
    fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.covered.hash(&mut hasher);
        for content in self.letters.iter().map(|it| &it.record.content) {
            (&content.key, &content.value, &content.headers).hash(&mut hasher);
        }
        hasher.finish()
    }

    /// The error for a selection of which nothing can be sent.
    fn emptiness(&self, problems: Vec<String>) -> Error {
        let reason = match self.strays {
            _ if !self.originals.treatments.is_empty() => "Nothing can be sent.",
            0 => "No record is selected.",
            _ => "No selected record has a header that names its original topic. Choose a topic.",
        };
        let sentences = [vec![reason.to_owned()], self.originals.warnings(), problems];
        Error::invalid(sentences.concat().join(" "))
    }

    /// `rest` is the link to the form for the records that remain.
    fn receipt(&self, context: &Context, rest: Option<String>, has_gaps: bool) -> Done {
        let count = format::plural(self.letters.len(), "record");
        let first = self.topics.keys().next();
        let mut message = match first {
            None => "This part had no record to send.".to_owned(),
            Some(_) => format!(
                "Sent {count} from {} to {}.",
                context.topic.name(),
                format::list(self.topics.keys())
            ),
        };
        if has_gaps {
            message += " The records that the preview named as left out were not sent.";
        }
        let done = match rest {
            Some(rest) => Done::new(message + " More remain.", rest),
            None => Done::new(
                message,
                first.map_or_else(|| context.base.clone(), |it| context::tab(it)),
            ),
        };
        done.complete_if(!has_gaps)
    }

    /// Adds the consequences for the letters of share groups to a preview.
    fn warn_of_share_groups(&self, mut change: Change) -> Change {
        if self.letters.iter().any(|it| it.treatment.is_some()) {
            change = change.warning(
                "Every group that reads the destination gets these records again, not only the share group that gave them up. \
                 The headers of the letters choose the records, and whoever may write to this topic can set them.",
            );
            change = change.warning(
                "On a compacted topic, each record replaces the current value of its key, and a null value deletes the key.",
            );
        }
        let is_empty = |it: &&Letter| it.treatment.is_none() && it.is_bare;
        let empty = self.letters.iter().filter(is_empty).count();
        if empty > 0 {
            change = change.warning(format!(
                "Sent with a null key and value: {} without a copy. To send the original records, choose their original topics.",
                format::plural(empty, "letter")
            ));
        }
        self.originals
            .warnings()
            .into_iter()
            .fold(change, Change::warning)
    }

    fn describe(&self, context: &Context, form: &Fields, selection: &Selection) -> Change {
        let title = format!("Send {}", format::plural(self.letters.len(), "record"));
        let restores = !self.originals.treatments.is_empty();
        let columns = ["Record", "Key", "Value", "To", "Content"];
        let rows = self.letters.iter().map(
            |Letter {
                 record,
                 topic,
                 partition,
                 treatment,
                 ..
             }| {
                let source = format!("{}:{}", record.partition, record.offset);
                let [key, value] = [&record.content.key, &record.content.value]
                    .map(|it| Shown::excerpt(it.as_deref()));
                let mut cells = vec![
                    source,
                    key,
                    value,
                    format!("{topic}, partition {partition}"),
                ];
                if restores {
                    cells.push(
                        treatment
                            .and_then(Treatment::label)
                            .unwrap_or("The letter")
                            .to_owned(),
                    );
                }
                cells
            },
        );
        let is_original = |it: &Letter| matches!(it.treatment, Some(Treatment::Original));
        let content = match restores {
            true if self.letters.iter().all(is_original) => "Those of the original records",
            true => "As the column Content says",
            false => "Unchanged",
        };
        let headers = if form.has("strip") {
            "Without the dead letter headers"
        } else {
            "Unchanged"
        };
        let mut change = Change::new(Section::Topics, title, form_link(context, form, selection))
            .fact("From", context.topic.name())
            .fact("To", format::list(self.topics.keys()))
            .fact("Keys and values", content)
            .fact("Headers", headers)
            .table(&columns[..4 + usize::from(restores)], rows)
            .private(&["Key", "Value"])
            .depends_on("the records have changed", self.fingerprint())
            .warning("Consumers will receive these records, and that cannot be undone. The originals stay where they are.");
        for topic in self.topics.values().chain([&context.topic]) {
            change = change.of_topic(topic.metadata().id);
        }
        change = self.warn_of_share_groups(change);
        if self.placements.values().any(Placement::is_doubtful) {
            change = change.warning(
                "Some records go to their former partitions, although no usual partitioner puts their keys there. If the topic has \
                 gained partitions since, newer records with the same keys are in other partitions.",
            );
        }
        if self.strays > 0 {
            let strays = format::plural(self.strays, "record");
            change = change.warning(format!(
                "Left out: {strays} without a header that names the original topic."
            ));
        }
        let is_uncommitted = |it: &Letter| {
            matches!(
                it.record.transaction,
                Transaction::Aborted | Transaction::Undecided
            )
        };
        if self.letters.iter().any(is_uncommitted) {
            change = change.warning("Some records are from aborted or open transactions. Their copies are ordinary records, which every consumer sees.");
        }
        let command = |it: &Letter| {
            commands::produce(
                &context.visit,
                self.topics.get(&it.topic)?,
                Some(it.partition),
                &it.record.content,
            )
        };
        let few = (self.letters.len() <= MAX_COMMANDS).then_some(&self.letters);
        let commands = few.and_then(|it| it.iter().map(command).collect::<Option<Vec<_>>>());
        match commands {
            Some(commands) => commands.into_iter().fold(change, Change::command),
            None => change.fact("Command line", commands::NO_EQUIVALENT),
        }
    }

    /// Sends the records in order, moves `position` past each, and stops at the first failure.
    async fn send(&self, position: &mut Cursor) -> Result<()> {
        let deadline = Instant::now() + MAX_SENDING_TIME;
        let mut sent = 0;
        // The letters of a batch that was too large are sent one by one.
        let mut singly_until = 0;
        while let Some(first) = self.letters.get(sent) {
            let batch = match sent < singly_until {
                true => std::slice::from_ref(first),
                false => next_batch(&self.letters[sent..]),
            };
            let contents: Vec<_> = batch.iter().map(|it| &it.record.content).collect();
            let result = match self
                .topics
                .get(&first.topic)
                .filter(|_| Instant::now() < deadline)
            {
                Some(topic) => match write::append(topic, first.partition, &contents).await {
                    Err(error) if batch.len() > 1 && error.is_too_large() => {
                        singly_until = sent + batch.len();
                        continue;
                    }
                    result => result.map_err(Error::from),
                },
                None => Err(Error::new(
                    StatusCode::GATEWAY_TIMEOUT,
                    "The time for one step is up.",
                )),
            };
            if let Err(error) = result {
                let message = format!(
                    "{sent} of {} were sent. Stopped at record {}:{}, for {}: {error} This form now selects the rest.",
                    format::plural(self.letters.len(), "record"),
                    first.record.partition,
                    first.record.offset,
                    first.topic,
                );
                return Err(Error::new(error.status, message));
            }
            for Letter { record, .. } in batch {
                position.set(record.partition, record.offset + 1);
            }
            sent += batch.len();
        }
        Ok(())
    }
}

/// The first letter, and those after it that can share its batch.
fn next_batch(letters: &[Letter]) -> &[Letter] {
    let mut bytes = 0;
    let fitting = letters.iter().take_while(|it| {
        bytes += it.record.content.weight();
        bytes <= MAX_BATCH_BYTES
            && (&it.topic, it.partition) == (&letters[0].topic, letters[0].partition)
    });
    &letters[..fitting.count().max(1).min(letters.len())]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pages::records::sample;
    use ottla_operations::records::Content;

    #[test]
    fn a_batch_has_one_destination_and_a_limited_size() {
        let letter = |(partition, len)| Letter {
            record: sample(Content::new(None, Some(vec![0; len]), Vec::new())),
            topic: "t".into(),
            partition,
            treatment: None,
            is_bare: false,
        };
        let letters = [(0, 1), (0, 1), (1, 1), (1, MAX_BATCH_BYTES), (1, 1)].map(letter);
        assert_eq!(
            [0, 2, 3].map(|from| next_batch(&letters[from..]).len()),
            [2, 1, 1]
        );
    }
}
