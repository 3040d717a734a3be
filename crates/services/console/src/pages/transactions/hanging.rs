//! Hanging transactions: open in a partition, but unknown to every coordinator.

use std::time::Duration;

use askama::Template;
use axum::response::Response;
use ottla_client::admin::transactions::{
    AbortSpec, HangingSearch, HangingTransaction, SearchError,
};

use crate::{
    change::{Change, Done},
    error::{Error, Result},
    form::Fields,
    format,
    ui::{Frame, Listing, Section, SortKey, render},
    urls,
    visit::Visit,
};

const PATH: &str = "/transactions/hanging";

/// The default of `transaction.max.timeout.ms`.
const DEFAULT_MINUTES: u32 = 15;

#[derive(Template)]
#[template(path = "transactions/hanging.html")]
struct Page<'a> {
    frame: Frame,
    topic: &'a str,
    minutes: u32,
    list: Listing,
    rows: Result<Vec<HangingTransaction>>,
}

impl From<SearchError> for Error {
    fn from(error: SearchError) -> Self {
        let cause = Self::from(error.cause);
        Self::new(cause.status, format!("{}: {cause}", error.step))
    }
}

pub(super) async fn search(visit: Visit) -> Result<Response> {
    let minutes = visit.query.number("minutes", 0)?.unwrap_or(DEFAULT_MINUTES);
    let mut search = HangingSearch::default();
    search.topic = visit.query.get("topic").map(str::to_owned);
    search.max_timeout = Duration::from_mins(minutes.into());
    let mut list = visit.listing("name");
    let found = visit.admin().find_hanging_transactions(&search).await;
    let rows = found.map_err(Error::from).map(|mut rows| {
        list.sort(&mut rows, |row, column| match column {
            "written" => SortKey::number(row.producer.last_timestamp_ms),
            _ => SortKey::Text(&row.partition.topic),
        });
        list.page(rows)
    });
    render(&Page {
        frame: visit.frame(Section::Transactions, "Hanging transactions"),
        topic: visit.query.text("topic"),
        minutes,
        list,
        rows,
    })
}

pub(super) async fn abort(visit: Visit, form: Fields) -> Result<Response> {
    let producer_id: i64 = form.required("producer")?;
    let offset: i64 = form.required("offset")?;
    let mut search = HangingSearch::default();
    search.topic = Some(form.required("topic")?);
    search.partition = Some(form.required("partition")?);
    search.max_timeout = Duration::ZERO;
    // To abort one partition of a transaction that a coordinator will commit would break its atomicity.
    let mut found = visit
        .admin()
        .find_hanging_transactions(&search)
        .await?
        .into_iter();
    let found = found.find(|it| {
        (
            it.producer.producer_id,
            it.producer.transaction_start_offset,
        ) == (producer_id, Some(offset))
    });
    let HangingTransaction {
        partition,
        producer,
        ..
    } = found.ok_or_else(|| {
        Error::not_found(
            "This transaction is not hanging: it has ended, or a coordinator knows it.",
        )
    })?;
    let line = visit
        .command("transactions")
        .arg("abort")
        .option("--topic", &partition.topic)
        .option("--partition", partition.partition)
        .option("--start-offset", offset);
    let back = urls::with_query(PATH, form.get("minutes").map(|it| ("minutes", it)));
    let change = Change::new(Section::Transactions, "Abort transaction", &back)
        .fact("Partition", &partition)
        .fact("Producer id", producer_id)
        .fact("First offset", format::count(offset))
        .fact("Last write", format::time(producer.last_timestamp_ms))
        .command(line)
        .destructive(
            "An abort marker is written to this partition, so read_committed consumers never see the transaction's \
             records in it, even if the producer commits later. Abort only if the producer is gone. A transaction also \
             looks hanging if your ACLs hide its transactional id, or its coordinator is down.",
        );
    let action = async {
        visit
            .admin()
            .abort_transaction(&AbortSpec::of(partition.clone(), &producer))
            .await?;
        Ok(Done::new(
            format!("Aborted the transaction of producer {producer_id} in {partition}."),
            &back,
        ))
    };
    change.run(&visit, &form, action).await
}
