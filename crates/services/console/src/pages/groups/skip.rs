//! Makes a group skip one record: the first that waits for it, or a later one that the visitor names.

use axum::{Extension, http::StatusCode, response::Response};
use ottla_client::{
    TopicPartition,
    admin::groups::{GroupDescription, GroupKind, PartitionLag, Waiting},
};

use super::{find, reset::plan::Reset};
use crate::{
    change::{Alternative, Change},
    error::{Error, Result},
    form::Fields,
    pages::records::{Context, Excerpt, Slots},
    urls::Name,
    visit::Visit,
};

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
    let topic: String = form.required("topic")?;
    let partition = TopicPartition::new(&*topic, form.required_number::<i32>("partition", 0)?);
    let found = find(visit.admin(), &id).await?;
    let position = found.partitions.get(&partition);
    let committed = position.and_then(|it| it.committed);
    let next = position.map_or(Some(0), |it| next_offset(&found.group, it));
    let named: Option<i64> = form.number("offset", 0)?;
    if named.is_some_and(|it| Some(it) < committed) {
        return Err(Error::invalid("The group has passed this record already."));
    }
    let nothing = || Error::not_found(format!("No record waits for the group in {partition}."));
    let from = named.or(next).ok_or_else(nothing)?;
    let context = Context::new(visit.clone(), slots, &topic).await?;
    let index = partition.partition.0;
    let record = match named {
        Some(offset) => Excerpt::at(&context, index, offset).await.map(Some),
        None => Excerpt::first_from(&context, index, from).await,
    };
    let record = match record {
        // A record that cannot be read is the one that most needs skipping.
        Err(error) if error.status == StatusCode::UNPROCESSABLE_ENTITY => Err(error),
        record => Ok(record?.ok_or_else(nothing)?),
    };
    let offset = record.as_ref().map_or(from, |it| it.offset);
    let reset = Reset::skipping(&visit, &form, &found.group, partition.clone(), offset).await?;
    let mut change = reset.describe("Skip the record").await?;
    change = change.fact("Record", format!("{partition}, offset {offset}"));
    change = match record {
        Ok(record) => record.add_to(change),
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
    let change = offer_later_record(change, &form);
    change.run(&visit, &form, reset.apply()).await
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
