//! The deleted topics, their undelete and purge, and the consequences that the preview of a deletion shows.

use askama::Template;
use axum::response::Response;
use ottla_client::{Admin, ClientError, ErrorCode};
use ottla_operations::deleted::{self, DeletedTopic, DeletionPolicy, Options, Plan, Selector};
use ottla_types::text::joined;

use crate::{
    change::{Change, Done},
    error::{Error, Result},
    form::Fields,
    format,
    ui::{Frame, Listing, Section, SortKey, render},
    urls,
    visit::Visit,
};

const PATH: &str = "/deleted-topics";

#[derive(Template)]
#[template(path = "topics/deleted.html")]
struct Page {
    frame: Frame,
    list: Listing,
    /// False if no broker keeps deleted topics, as with Apache Kafka.
    is_supported: bool,
    policy: Result<Policy>,
    unanswered: Vec<String>,
    count: usize,
    bytes: i64,
    topics: Vec<DeletedTopic>,
}

struct Policy {
    brokers: DeletionPolicy,
    /// The time for which the brokers and the controller keep a deleted topic.
    retention_ms: i64,
}

impl Policy {
    async fn load(admin: &Admin, topics: &[String]) -> Result<Self, ClientError> {
        let brokers = DeletionPolicy::load(admin).await?;
        let retention_ms = brokers.retention_ms(admin, topics).await?;
        Ok(Self {
            brokers,
            retention_ms,
        })
    }
}

pub(super) async fn page(visit: Visit) -> Result<Response> {
    let admin = visit.admin();
    let (listing, policy) = tokio::join!(deleted::Listing::load(admin), Policy::load(admin, &[]));
    let listing = match listing {
        Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => None,
        Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
            let text = "The list of deleted topics needs Describe on the cluster.";
            return Err(
                ClientError::api_with(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, Some(text)).into(),
            );
        }
        listing => Some(listing?),
    };
    let is_supported = listing.is_some();
    let (mut topics, unanswered) = listing
        .map(|it| (it.topics, it.unanswered))
        .unwrap_or_default();
    let mut list = visit.listing("deleted");
    topics.retain(|it| list.matches(&it.kept.name));
    let mut rows = Vec::from_iter(&topics);
    list.sort(&mut rows, |topic, column| match column {
        "name" => SortKey::Text(&topic.kept.name),
        "size" => SortKey::number(topic.kept.bytes),
        _ => SortKey::number(topic.kept.deleted_at.0.saturating_neg()),
    });
    render(&Page {
        frame: visit.frame(Section::Topics, "Deleted topics"),
        is_supported,
        policy: policy.map_err(Error::from),
        unanswered,
        count: topics.len(),
        bytes: topics
            .iter()
            .map(|it| it.kept.bytes)
            .fold(0, i64::saturating_add),
        topics: list.page(rows).into_iter().cloned().collect(),
        list,
    })
}

pub(super) async fn undelete(visit: Visit, form: Fields) -> Result<Response> {
    let (admin, selector) = (visit.admin(), form.required::<Selector>("topic")?);
    let options = Options {
        new_name: form.optional("name")?.filter(|it| *it != selector.name),
        name_field: Some("Undelete as"),
        ..Options::default()
    };
    let plan = Plan::make(admin, &selector, &options).await?;
    if plan.topic.kept.is_open {
        let unknown = String::from_iter(plan.unknown.iter().flat_map(|it| [" ", it]));
        return Err(Error::invalid(format!(
            "The topic is undeleted already.{unknown}"
        )));
    }
    let lossy = plan.lossy_partitions();
    let action = async {
        let result = plan.run(admin, &lossy).await?;
        let is_complete = result.unknown.is_empty();
        let mut sentences = vec![format!("Undeleted {}.", plan.name)];
        sentences.extend(result.unknown);
        if !result.transactions.is_empty() {
            sentences.push(
                "Open transactions with a known outcome were ended as in their other topics."
                    .to_owned(),
            );
        }
        sentences
            .extend(deleted::wait_for_followers(admin, std::slice::from_ref(&plan.name)).await);
        if result.is_retention_off {
            sentences.push("Its retention is off until you enable it.".to_owned());
        }
        Ok(
            Done::new(sentences.join(" "), urls::topic(&plan.name) + "/partitions")
                .complete_if(is_complete),
        )
    };
    preview(&visit, &plan)
        .depends_on("the available copies have changed", joined(&lossy))
        .run(&visit, &form, action)
        .await
}

fn change_of(title: &str, topic: &DeletedTopic) -> Change {
    Change::new(Section::Topics, title, PATH)
        .fact("Topic", &topic.kept.name)
        .fact("Id", topic.kept.id)
        .fact("Deleted", format::time(topic.kept.deleted_at.0))
        .fact("On disk", format::bytes(topic.kept.bytes))
        .informational(&["On disk"])
}

fn preview(visit: &Visit, plan: &Plan) -> Change {
    let settings = plan.topic.kept.settings.iter();
    let mut command = visit
        .command("topics")
        .arg("--undelete")
        .option("--topic", plan.topic.selector());
    let mut change = change_of("Undelete topic", &plan.topic)
        .fact(
            "Settings",
            format::list(settings.map(|(key, value)| format!("{key}={value}"))),
        )
        .fact("Groups", format::list(plan.groups.iter().map(|it| &it.id)))
        .fact(
            "Retention",
            "Off until you enable it, so that old records can be read first",
        )
        .table(
            &["Partition", "Broker", "First offset", "End offset", "Copy"],
            plan.partition_rows().map(Vec::from),
        );
    if plan.name != plan.topic.kept.name {
        (change, command) = (
            change.fact("New name", &plan.name),
            command.option("--as", &plan.name),
        );
    }
    change = plan
        .acls
        .iter()
        .fold(change, |change, acl| change.fact("New ACL", acl));
    change = plan.notes.iter().fold(change, Change::warning);
    change = plan.unknown.iter().fold(change, Change::unchecked);
    if !plan.obstacles.is_empty() {
        return change.refused(Error::invalid(plan.obstacles.join(" ")));
    }
    if let Some(loss) = plan.loss() {
        change = change.destructive(loss).confirm_by_typing("accept loss");
        command = command.arg("--accept-loss");
    }
    change.command(command.arg("--execute"))
}

pub(super) async fn purge(visit: Visit, form: Fields) -> Result<Response> {
    let admin = visit.admin();
    let listing = deleted::Listing::load(admin).await?;
    let topic = listing.find(&form.required("topic")?)?;
    let selector = topic.selector();
    let backups = deleted::backup_advice(admin, &selector).await;
    let change = change_of("Purge topic", topic)
        .destructive("The records and the saved offsets of the groups will be erased. The topic can then not be undeleted.")
        .confirm_by_typing(&selector.name)
        .command(visit.command("topics").arg("--purge").option("--topic", &selector));
    let action = async {
        Ok(Done::new(
            deleted::purge(admin, &selector).await?.join(" "),
            PATH,
        ))
    };
    backups
        .into_iter()
        .fold(change, Change::warning)
        .run(&visit, &form, action)
        .await
}

/// Names the connected clients of `topics` in a preview.
async fn with_clients(change: Change, admin: &Admin, topics: &[String]) -> Change {
    match ottla_operations::clients::Listing::load(admin).await {
        Ok(listing) => {
            let users = topics.iter().filter_map(|it| listing.users_of(it));
            let unknown = listing.unanswered.iter();
            let change = unknown.fold(change, |change, broker| {
                change.unchecked(format!("{broker} Its clients are unknown."))
            });
            users.fold(change, Change::remark)
        }
        Err(error) => change.unchecked(format!("The connected clients are unknown. {error}")),
    }
}

/// Adds the consequences of deleting `topics` to a preview, or refuses it for a protected topic.
pub(super) async fn with_consequences(change: Change, admin: &Admin, topics: &[String]) -> Change {
    let subject = match topics {
        [_] => "The topic, its records and the offsets of its groups",
        _ => "These topics, their records and the offsets of their groups",
    };
    let change = Box::pin(with_clients(change, admin, topics)).await;
    let policy = match Policy::load(admin, topics).await {
        Ok(policy) => policy,
        Err(error) => {
            return change
                .destructive(format!("{subject} will be deleted, perhaps for good."))
                .unchecked(format!(
                    "The cluster did not say whether it keeps deleted topics: {error}"
                ));
        }
    };
    if let Some(reason) = topics.iter().find_map(|it| policy.brokers.refusal(it)) {
        return change.refused(Error::invalid(reason));
    }
    if policy.retention_ms == 0 {
        return change.destructive(format!("{subject} will be deleted for good."));
    }
    let unknown = policy.brokers.unanswered.iter();
    let change = unknown.fold(change, |change, broker| {
        change.unchecked(format!("{broker} Its copies may not be kept."))
    });
    change.destructive(format!(
        "{subject} will be gone for clients at once. The data stays on disk for {}, or until the space is needed. Until \
         then, you can undelete or purge it under Deleted topics.",
        format::duration(policy.retention_ms)
    ))
}
