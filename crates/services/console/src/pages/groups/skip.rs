//! Makes a group skip one record: the first that waits for it, or a later one that the visitor names.

use axum::{Extension, http::StatusCode, response::Response};
use ottla_client::{
    Isolation, TopicPartition,
    admin::groups::{GroupDescription, GroupKind, PartitionLag, Waiting},
};
use ottla_operations::records::Transaction;

use super::{find, reset::plan::Reset};
use crate::{
    change::{Alternative, Change},
    error::{Error, Result},
    form::Fields,
    pages::records::{Context, Excerpt, Slots},
    ui::Section,
    urls::{self, Name},
    visit::Visit,
};

const TITLE: &str = "Skip the record";

/// The offset from which to look for the record that a skip would pass.
pub(super) fn next_offset(group: &GroupDescription, position: &PartitionLag) -> Option<i64> {
    // A share group may have finished the record at its start offset.
    let is_unclear = group.kind == GroupKind::Share && position.waiting == Waiting::Unknown;
    position.next_offset().filter(|_| !is_unclear)
}

pub(super) async fn apply(
    visit: Visit,
    Name(id): Name,
    Extension(slots): Extension<Slots>,
    form: Fields,
) -> Result<Response> {
    match preview_or_skip(&visit, &id, slots, &form).await {
        // A slip in the offset returns to its field.
        Err(error)
            if form.has("offset")
                && !form.has("confirmed")
                && [StatusCode::BAD_REQUEST, StatusCode::NOT_FOUND].contains(&error.status) =>
        {
            let change = Change::new(Section::Groups, TITLE, urls::group(&id))
                .fact("Group", &id)
                .fact("Offset", form.text("offset"))
                .refused(error.clone());
            offer_later_record(change, &form)
                .run(&visit, &form, async { Err(error) })
                .await
        }
        result => result,
    }
}

async fn preview_or_skip(visit: &Visit, id: &str, slots: Slots, form: &Fields) -> Result<Response> {
    let topic: String = form.required("topic")?;
    let partition = TopicPartition::new(&*topic, form.required_number::<i32>("partition", 0)?);
    let found = find(visit.admin(), id).await?;
    let position = found.partitions.get(&partition);
    let committed = position.and_then(|it| it.committed);
    let next = position.map_or(Some(0), |it| next_offset(&found.group, it));
    let named: Option<i64> = form.number("offset", 0)?;
    if let Some(committed) = committed.filter(|it| named.is_some_and(|named| named < *it)) {
        return Err(Error::invalid(format!(
            "The group has passed this record already. It is at offset {committed}."
        )));
    }
    let nothing = || Error::not_found(format!("No record waits for the group in {partition}."));
    // A consumer with read_uncommitted also gets the records of aborted and open transactions, which do not count as waiting.
    let uncommitted_from =
        committed.filter(|_| named.is_none() && found.group.kind != GroupKind::Share);
    let from = named.or(next).or(uncommitted_from).ok_or_else(nothing)?;
    let context = Context::new(visit.clone(), slots, &topic).await?;
    let index = partition.partition.0;
    let first_from = |offset, isolation| Excerpt::first_from(&context, index, offset, isolation);
    let mut record = match named {
        Some(offset) => Excerpt::at(&context, index, offset).await.map(Some),
        None => first_from(from, Isolation::ReadCommitted).await,
    };
    let mut passed = None;
    if let (Some(committed), Ok(waiting)) = (uncommitted_from, &mut record) {
        let first = first_from(committed, Isolation::ReadUncommitted).await?;
        let first = first.filter(|it| {
            matches!(
                it.transaction,
                Transaction::Aborted | Transaction::Undecided
            )
        });
        match waiting {
            Some(_) => passed = first.map(|it| it.offset),
            None => *waiting = first,
        }
    }
    let record = match record {
        // A record that cannot be read is the one that most needs skipping.
        Err(error) if error.status == StatusCode::UNPROCESSABLE_ENTITY => Err(error),
        record => Ok(record?.ok_or_else(nothing)?),
    };
    let offset = record.as_ref().map_or(from, |it| it.offset);
    let reset = Reset::skipping(visit, form, &found.group, partition.clone(), offset).await?;
    let mut change = reset.describe(TITLE).await?;
    change = change.fact("Record", format!("{partition}, offset {offset}"));
    if let Some(offset) = passed {
        change = offer_aborted_record(change, form, offset);
    }
    change = match record {
        Ok(record) => warn_of_transaction(record.transaction, record.add_to(change)),
        Err(error) => change.unchecked(format!("The record cannot be shown. {error}")),
    };
    if named.is_some() && next.is_some_and(|it| it < offset) {
        change = change.warning(
            "The group also skips any records before this one that it has not committed. Its consumer may not have processed them.",
        );
    }
    if committed.is_none() {
        change = change.warning(
            "The group has committed nothing here, so its position is unknown. It will read all records after this one, even if \
             its consumer began at the end of the log.",
        );
    }
    let change = offer_later_record(change, form);
    change.run(visit, form, reset.apply()).await
}

fn warn_of_transaction(transaction: Transaction, change: Change) -> Change {
    match transaction {
        Transaction::Aborted => change.warning("The record is aborted, so only a consumer with read_uncommitted receives it."),
        Transaction::Undecided => change.warning(
            "An open transaction holds this record back. A consumer with read_committed waits for that transaction, not for the \
             record, and a skip does not free it. The page Transactions shows the transaction.",
        ),
        _ => change,
    }
}

fn offer_aborted_record(change: Change, form: &Fields, offset: i64) -> Change {
    let mut named = form.clone();
    named.set("offset", [offset.to_string()]);
    change
        .warning(format!(
            "An aborted record comes first, at offset {offset}. A consumer with read_uncommitted, the default of Java's client, \
             may be stuck on that one, and has then not processed the previewed record."
        ))
        .alternative(Alternative {
            text: format!("Skip only the aborted record at offset {offset}."),
            button: "Preview the aborted record",
            form: named,
            input: None,
        })
}

fn offer_later_record(change: Change, form: &Fields) -> Change {
    change.alternative(Alternative {
        text: "A consumer commits only from time to time, so it may be stuck on a later record. If its log names another offset, \
               enter that."
            .to_owned(),
        button: "Preview that record",
        form: form.clone(),
        input: Some(("Offset", "offset")),
    })
}
