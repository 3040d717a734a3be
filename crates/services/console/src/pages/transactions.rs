//! Transactions: the list, the state of a transactional id, and its termination.

mod hanging;

use askama::Template;
use axum::{Router, response::Response};
use futures_util::future::join_all;
use ottla_client::{
    TopicPartition,
    admin::transactions::{
        TransactionDescription, TransactionFilter, TransactionListing, TransactionState,
    },
};

use crate::{
    change::{Change, Done},
    command::CommandLine,
    error::{Error, Result},
    form::Fields,
    format,
    routing::{get, post},
    ui::{Frame, Listing, Section, SortKey, render},
    urls::{self, Name},
    visit::Visit,
};

pub(super) fn routes() -> Router {
    Router::new()
        .route("/transactions", get(list))
        .route("/transactions/hanging", get(hanging::search))
        .route("/transactions/hanging/abort", post(hanging::abort))
        .route("/transactions/ids/{id}", get(detail))
        .route("/transactions/ids/{id}/terminate", post(terminate))
}

/// The path of a transactional id.
fn path_of(id: &str) -> String {
    format!("/transactions/ids/{}", urls::segment(id))
}

const fn is_open(state: TransactionState) -> bool {
    !matches!(
        state,
        TransactionState::Empty
            | TransactionState::CompleteCommit
            | TransactionState::CompleteAbort
    )
}

/// The class of the badge for `state`.
const fn tone(state: TransactionState) -> &'static str {
    match state {
        TransactionState::Ongoing => "info",
        TransactionState::CompleteCommit => "ok",
        TransactionState::Empty | TransactionState::CompleteAbort => "",
        _ => "warn",
    }
}

#[derive(Template)]
#[template(path = "transactions/list.html")]
struct ListPage {
    frame: Frame,
    list: Listing,
    only_open: bool,
    rows: Vec<Row>,
    /// The reason why transactions may be missing.
    error: Option<Error>,
}

struct Row {
    listing: TransactionListing,
    tone: &'static str,
    /// The details of an open transaction.
    details: Option<Result<TransactionDescription>>,
}

async fn list(visit: Visit) -> Result<Response> {
    let admin = visit.admin();
    let mut list = visit.listing("state");
    let only_open = visit.query.get("state") == Some("open");
    let mut listings = admin
        .list_transactions(&TransactionFilter::default())
        .await?;
    listings.retain(|it| {
        (!only_open || is_open(it.state))
            && (list.matches(&it.transactional_id) || list.matches(&it.producer_id.to_string()))
    });
    listings.sort_unstable_by(|left, right| left.transactional_id.cmp(&right.transactional_id));
    list.sort(&mut listings, |it, column| match column {
        "state" => SortKey::number(i32::from(!is_open(it.state))),
        "producer" => SortKey::number(it.producer_id),
        "coordinator" => SortKey::number(it.coordinator),
        _ => SortKey::Text(&it.transactional_id),
    });
    let rows = list.page(listings).into_iter().map(|listing| async move {
        let mut details = None;
        if is_open(listing.state) {
            details = Some(
                admin
                    .describe_transaction(&listing.transactional_id)
                    .await
                    .map_err(Into::into),
            );
        }
        Row {
            tone: tone(listing.state),
            listing,
            details,
        }
    });
    let rows = join_all(rows).await;
    let all_run = match visit.health().await.partitions {
        Some(partitions) if partitions.offline == 0 => Ok(()),
        _ => admin.check_transaction_coordinators().await,
    };
    render(&ListPage {
        frame: visit.frame(Section::Transactions, "Transactions"),
        list,
        only_open,
        rows,
        error: all_run.err().map(Into::into),
    })
}

#[derive(Template)]
#[template(path = "transactions/detail.html")]
struct DetailPage<'a> {
    frame: Frame,
    id: &'a str,
    transaction: &'a TransactionDescription,
    tone: &'static str,
    is_open: bool,
    list: Listing,
    partitions: Vec<&'a TopicPartition>,
    command: CommandLine,
}

async fn detail(visit: Visit, Name(id): Name) -> Result<Response> {
    let transaction = visit.admin().describe_transaction(&id).await?;
    let mut list = visit.listing("");
    render(&DetailPage {
        frame: visit.frame(Section::Transactions, &id),
        id: &id,
        transaction: &transaction,
        tone: tone(transaction.state),
        is_open: is_open(transaction.state),
        partitions: list.page(transaction.partitions.iter().collect()),
        list,
        command: visit
            .command("transactions")
            .arg("describe")
            .option("--transactional-id", &id),
    })
}

async fn terminate(visit: Visit, Name(id): Name, form: Fields) -> Result<Response> {
    // The termination of an unknown id would create it.
    let transaction = visit.admin().describe_transaction(&id).await?;
    let line = visit
        .command("transactions")
        .arg("forceTerminateTransaction")
        .option("--transactionalId", &id);
    let (effect, result) = match transaction.state {
        TransactionState::Ongoing => (
            "The open transaction is aborted, so read_committed consumers never see its records.",
            "Aborted its open transaction.",
        ),
        state if is_open(state) => (
            "The transaction is ending already, and keeps its outcome.",
            "Its transaction was ending already.",
        ),
        _ => (
            "No transaction is open, so no record is affected.",
            "It had no open transaction.",
        ),
    };
    let change = Change::new(Section::Transactions, "Terminate transaction", path_of(&id))
        .fact("Transactional id", &id)
        .fact("State", transaction.state)
        .table(
            &["Partition"],
            transaction.partitions.iter().map(|it| vec![it.to_string()]),
        )
        .command(line)
        .depends_on(
            "the producer has restarted or begun another transaction",
            format_args!(
                "{} {} {}",
                transaction.producer_id,
                transaction.producer_epoch,
                transaction.start_time_ms.unwrap_or(-1)
            ),
        )
        .destructive(format!(
            "{effect} The producer is fenced, and fails until it is restarted."
        ));
    let action = async {
        visit.admin().force_terminate_transaction(&id).await?;
        Ok(Done::new(
            format!("Fenced the producer {id}. {result}"),
            path_of(&id),
        ))
    };
    change.run(&visit, &form, action).await
}
