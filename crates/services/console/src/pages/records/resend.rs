//! Sends copies of the selected records to a topic, or back to the topics that their dead letter
//! headers name.
//!
//! The preview pins the range of offsets and the number of records in it. The confirmation reads
//! that range again, so records that arrive in between are never sent, not even the copies.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    hash::{DefaultHasher, Hash, Hasher},
    time::Duration,
};

use askama::Template;
use axum::{
    http::StatusCode,
    response::{IntoResponse, Response},
};
use ottla_client::TopicMetadata;
use ottla_operations::records::{Budget, Cursor, Outcome, Record, Scan, Stop, Topic, Transaction};
use ottla_types::{
    Saturate,
    text::{Escaped, Quoted},
};
use tokio::time::Instant;

use super::{
    commands,
    context::{self, Context},
    dead_letter::{self, Origin},
    originals::{Originals, Treatment},
    selection::{self, Selection, Start},
    text::Shown,
    write,
};
use crate::{
    change::{Change, Done},
    error::{Error, Result},
    form::Fields,
    format,
    ui::{Frame, Section, TopicHeader, render},
    urls,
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
    is_to_origin: bool,
    strips: bool,
    error: Option<Error>,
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
    /// The number of records that stay behind because no header names their origin.
    strays: usize,
    /// The number of selected records that this step covers, whether they are sent or not.
    covered: usize,
    originals: Originals,
}

fn parse(fields: &Fields) -> Result<Selection> {
    let mut selection = Selection::parse(fields)?;
    if selection.start == Start::Newest {
        selection.start = Start::Beginning;
    }
    if selection.before.is_some() && selection.after.is_none() {
        return Err(Error::invalid("The field before needs the field after."));
    }
    Ok(selection)
}

pub(super) async fn form(context: Context) -> Result<Response> {
    context.visit.check_writable()?;
    let query = &context.visit.query;
    show(&context, query, &parse(query)?, None)
}

fn show(
    context: &Context,
    fields: &Fields,
    selection: &Selection,
    error: Option<Error>,
) -> Result<Response> {
    let status = error.as_ref().map_or(StatusCode::OK, |it| it.status);
    let page = render(&Page {
        frame: context.frame("Send again"),
        header: context.header(),
        base: &context.base,
        selection,
        topic: fields.get("topic").unwrap_or_else(|| context.topic.name()),
        is_to_origin: fields.text("to") == "origin",
        strips: fields.has("strip"),
        error,
    })?;
    Ok((status, page).into_response())
}

pub(super) async fn submit(context: Context, form: Fields) -> Result<Response> {
    let mut selection = parse(&form)?;
    let _slot = context.slots.long().await?;
    let result = match form.has("confirmed") {
        true => confirm(&context, &form, &mut selection).await,
        false => preview(&context, &form, &selection).await,
    };
    match result {
        Err(error) if error.status != StatusCode::UNAUTHORIZED => {
            show(&context, &form, &selection, Some(error))
        }
        result => result,
    }
}

async fn read(context: &Context, selection: &Selection, factor: u8) -> Result<Outcome> {
    let plan = selection.resolve_whole(context).await?.plan;
    let bytes = BUDGET.bytes * u64::from(factor);
    let budget = Budget::new(BUDGET.records, bytes, BUDGET.time * factor.into());
    let scan = Scan::new(context.topic.clone(), plan, budget);
    let mut outcome = scan.collect(MAX_COPIED_BYTES * usize::from(factor)).await?;
    outcome.problems.extend(outcome.unexamined.sentences());
    Ok(outcome)
}

async fn preview(context: &Context, form: &Fields, selection: &Selection) -> Result<Response> {
    let outcome = read(context, selection, 1).await?;
    let places: Vec<_> = outcome
        .records
        .iter()
        .map(|it| (it.partition, it.offset))
        .collect();
    let shipment = Shipment::new(context, form, outcome.records, 1).await?;
    let has_more = outcome.stop != Stop::End || shipment.covered < places.len();
    let mut end = outcome.end;
    for (partition, offset) in places.into_iter().skip(shipment.covered).rev() {
        end.set(partition, offset);
    }
    if shipment.letters.is_empty() && !has_more {
        let reason = match shipment.strays {
            _ if !shipment.originals.treatments.is_empty() => "Nothing can be sent.",
            0 => "No record is selected.",
            _ => "No selected record has a header that names its original topic. Choose a topic.",
        };
        return Err(Error::invalid(
            [
                vec![reason.to_owned()],
                shipment.originals.warnings(),
                outcome.problems,
            ]
            .concat()
            .join(" "),
        ));
    }
    let mut change = shipment.describe(context, form, selection);
    for problem in outcome.problems {
        change = change.warning(format!("Some records are left out. {problem}"));
    }
    if has_more {
        change = change.pin("has_more", "yes").warning(
            "The selection is too large for one step. After this part, the console offers the next.",
        );
    }
    let change = change
        .pin("from_offsets", outcome.start)
        .pin("to_offsets", end)
        .pin("originals", shipment.fingerprint());
    // Without the field `confirmed`, the action does not run.
    change
        .pin("count", shipment.covered)
        .run(&context.visit, form, std::future::pending())
        .await
}

/// Sends the previewed records. If it fails, `selection` has moved past those that were sent.
async fn confirm(context: &Context, form: &Fields, selection: &mut Selection) -> Result<Response> {
    let pinned = |name| {
        selection::cursor(form, name)?.ok_or_else(|| Error::invalid("Preview the records first."))
    };
    let (start, end) = (pinned("from_offsets")?, pinned("to_offsets")?);
    let mut previewed = selection.clone();
    (previewed.after, previewed.before) = (Some(start.clone()), Some(end.clone()));
    let outcome = read(context, &previewed, 3).await?;
    let count = outcome.records.len();
    let shipment = Shipment::new(context, form, outcome.records, 3).await?;
    if count != form.required::<usize>("count")?
        || shipment.covered != count
        || shipment.fingerprint() != form.text("originals")
    {
        let message =
            "The records differ from the preview, so nothing was sent. Preview them again.";
        return Err(Error::new(StatusCode::CONFLICT, message));
    }
    let change = shipment.describe(context, form, selection);
    let action = async {
        let mut position = start;
        if let Err(error) = shipment.send(context, &mut position).await {
            selection.after = Some(position);
            return Err(error);
        }
        let names = format::list(shipment.topics.keys());
        let count = format::plural(shipment.letters.len(), "record");
        let message = match names.is_empty() {
            true => "This part had no record to send.".to_owned(),
            false => format!("Sent {count} from {} to {names}.", context.topic.name()),
        };
        if form.has("has_more") {
            selection.after = Some(end);
            return Ok(Done::new(
                message + " More remain.",
                form_link(context, form, selection),
            ));
        }
        let first = shipment.topics.keys().next();
        Ok(Done::new(
            message,
            first.map_or_else(|| context.base.clone(), |it| context::tab(it)),
        ))
    };
    change.apply(&context.visit, action).await
}

/// The link to the form, with the choices in `form`.
fn form_link(context: &Context, form: &Fields, selection: &Selection) -> String {
    let fields = selection.fields();
    let fields = fields.iter().map(|(name, value)| (*name, value.as_str()));
    let choices = ["to", "topic", "strip"].map(|name| (name, form.text(name)));
    urls::with_query(&context.path("resend"), fields.chain(choices))
}

/// The partition for a copy of `record`: the one that it came from if that is in the same topic, or
/// else the one for its key. Records without a key stay together, and so in order.
fn destination(record: &Record, home: Option<i32>, topic: &TopicMetadata) -> i32 {
    let count = topic.partitions.len();
    let exists = |partition: &i32| Saturate::<usize>::saturate(*partition) < count;
    home.filter(exists).unwrap_or_else(|| {
        let source: usize = record.partition.saturate();
        let by_key = record
            .content
            .key
            .as_deref()
            .and_then(|key| topic.partition_for_key(key));
        by_key.unwrap_or_else(|| source % count.max(1)).saturate()
    })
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
        let mut shipment = Self {
            letters: Vec::new(),
            topics: BTreeMap::new(),
            strays: 0,
            covered: records.len(),
            originals: Originals::new(&records, factor),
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
                Entry::Vacant(place) => place.insert(context::open(&context.visit, name).await?),
            };
            let home = match &origin {
                _ if name == context.topic.name() => Some(record.partition),
                Some(origin) if origin.topic == name => origin.partition,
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
            shipment.letters.push(Letter {
                partition: destination(&record, home, topic.metadata()),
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

    /// A digest of what is sent for the letters of share groups; empty if there are none. Their original records may
    /// change after the preview.
    fn fingerprint(&self) -> String {
        if self.originals.treatments.is_empty() {
            return String::new();
        }
        let mut hasher = DefaultHasher::new();
        self.originals.treatments.hash(&mut hasher);
        for content in self.letters.iter().map(|it| &it.record.content) {
            (&content.key, &content.value, &content.headers).hash(&mut hasher);
        }
        hasher.finish().to_string()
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
            .private_columns(&["Key", "Value"])
            .warning("Consumers will receive these records, and that cannot be undone. The originals stay where they are.");
        change = self.warn_of_share_groups(change);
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
    async fn send(&self, context: &Context, position: &mut Cursor) -> Result<()> {
        let deadline = Instant::now() + MAX_SENDING_TIME;
        let mut sent = 0;
        while let Some(first) = self.letters.get(sent) {
            let batch = next_batch(&self.letters[sent..]);
            let contents: Vec<_> = batch.iter().map(|it| &it.record.content).collect();
            let result = match self
                .topics
                .get(&first.topic)
                .filter(|_| Instant::now() < deadline)
            {
                Some(topic) => write::append(topic, first.partition, &contents)
                    .await
                    .map_err(Error::from),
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
                tracing::warn!(user = %context.visit.session.logged_user(), path = %Escaped(&context.visit.path), result = %Quoted(&message), "Console: Send records");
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
    use ottla_client::{ErrorCode, PartitionMetadata, Uuid, partition_for_key};
    use ottla_operations::records::Content;

    #[test]
    fn a_copy_returns_to_its_partition_or_follows_its_key() {
        let destination = |record: &Record, home, count| {
            let partition = |index| PartitionMetadata {
                index,
                error: ErrorCode::NONE,
                leader: 0,
                leader_epoch: 0,
                replicas: Vec::new(),
                isr: Vec::new(),
            };
            let topic = TopicMetadata {
                error: ErrorCode::NONE,
                id: Uuid::ZERO,
                is_internal: false,
                partitions: (0..count).map(partition).collect(),
                partitioner: None,
            };
            destination(record, home, &topic)
        };
        let mut record = sample(Content::default());
        assert_eq!(destination(&record, Some(4), 5), 4);
        assert_eq!(destination(&record, Some(5), 5), 2);
        assert_eq!(destination(&record, None, 2), 0);
        record.content.key = Some("k".into());
        assert_eq!(
            Saturate::<usize>::saturate(destination(&record, None, 97)),
            partition_for_key(b"k", 97)
        );
    }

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
