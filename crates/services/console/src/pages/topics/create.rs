//! The creation of a topic.

use std::{collections::BTreeMap, fmt::Display};

use askama::Template;
use axum::response::Response;
use ottla_client::{
    Admin, ClientError, ConfigResource, ErrorCode, NewTopic, admin::ValidatedTopic,
};

use super::describe::{Described, all_succeeded};
use crate::{
    change::{self, Change, Done, settle},
    error::{Error, Result},
    form::Fields,
    pages::configs::{hazards::Proposal, units},
    ui::{Frame, Section, render},
    urls,
    visit::Visit,
};

const MAX_SETTINGS: usize = 100;
/// The settings that have a field of their own.
const MAIN_SETTINGS: [&str; 2] = ["cleanup.policy", "retention.ms"];

const HIDDEN_DEFAULTS: &str =
    "The cluster does not reveal its defaults without DescribeConfigs on the topic.";
const ONE_REPLICA: &str = "With one replica, a partition is offline while its broker is down, and its records are lost if that disk fails.";

#[derive(Template)]
#[template(path = "topics/create.html")]
struct Page {
    frame: Frame,
    brokers: usize,
}

pub(super) async fn form(visit: Visit) -> Result<Response> {
    visit.check_writable()?;
    let brokers = visit.admin().describe_cluster(false).await?.nodes.len();
    render(&Page {
        frame: visit.frame(Section::Topics, "Create topic"),
        brokers,
    })
}

/// The settings in the fields of their own, and in the lines of `settings`.
fn settings(form: &Fields) -> Result<Vec<(&str, String)>> {
    let named = MAIN_SETTINGS.into_iter();
    let mut pairs: Vec<_> = named
        .filter_map(|name| Some((name, form.get(name)?)))
        .collect();
    for line in form
        .text("settings")
        .lines()
        .filter(|it| !it.trim().is_empty())
    {
        let invalid = || {
            Error::invalid(format!(
                "The setting \"{line}\" is not of the form name=value."
            ))
            .at("settings")
        };
        let (name, value) = line.split_once('=').ok_or_else(invalid)?;
        if pairs.len() >= MAX_SETTINGS || pairs.iter().any(|(it, _)| *it == name.trim()) {
            return Err(Error::invalid(format!(
                "Give each setting once, and at most {MAX_SETTINGS}: \"{line}\"."
            ))
            .at("settings"));
        }
        pairs.push((name.trim(), value));
    }
    let field = |name| if form.has(name) { name } else { "settings" };
    let parsed = pairs.into_iter().map(|(name, value)| {
        Ok((
            name,
            units::parse(name, value).map_err(|it| it.at(field(name)))?,
        ))
    });
    parsed.collect()
}

/// Adds the values that the topic will have, given or inherited, and the warnings about them.
fn describe(
    mut change: Change,
    (partitions, replicas): (Option<i32>, Option<i16>),
    settings: &[(&str, String)],
    validated: Option<&ValidatedTopic>,
) -> Change {
    let factor = replicas.or_else(|| validated.map(|it| it.replication_factor));
    change = change
        .fact(
            "Partitions",
            or_default(partitions, validated.map(|it| it.partitions)),
        )
        .fact("Replication factor", or_default(replicas, factor))
        .informational(&[
            "Partitions",
            "Replication factor",
            MAIN_SETTINGS[0],
            MAIN_SETTINGS[1],
        ]);
    let mut proposal = Proposal {
        values: BTreeMap::new(),
        replicas: factor.map(i64::from),
    };
    for (key, value) in settings {
        change = change.fact(key, units::describe(key, value));
        proposal.values.insert(key, value);
    }
    for (key, value) in validated.into_iter().flat_map(|it| &it.configs) {
        let is_inherited = proposal.values.insert(key, value).is_none();
        if is_inherited && MAIN_SETTINGS.contains(&key.as_str()) {
            change = change.fact(key, or_default(None, Some(units::describe(key, value))));
        }
    }
    if factor == Some(1) {
        change = change.remark(ONE_REPLICA);
    }
    proposal
        .warnings(None)
        .into_iter()
        .fold(change, Change::remark)
}

fn or_default<T: Display>(given: Option<T>, default: Option<T>) -> String {
    match (given, default) {
        (Some(given), _) => given.to_string(),
        (None, Some(default)) => format!("{default}, the cluster's default"),
        (None, None) => "The cluster's default".to_owned(),
    }
}

/// The field that the cluster's refusal of a topic is about.
fn blamed_field(error: &ClientError, form: &Fields) -> Option<&'static str> {
    match error.code()? {
        ErrorCode::TOPIC_ALREADY_EXISTS | ErrorCode::INVALID_TOPIC_EXCEPTION => Some("name"),
        ErrorCode::INVALID_PARTITIONS => Some("partitions"),
        ErrorCode::INVALID_REPLICATION_FACTOR => Some("replication-factor"),
        ErrorCode::INVALID_CONFIG if form.has("settings") => Some("settings"),
        ErrorCode::INVALID_CONFIG => Some("retention.ms"),
        _ => None,
    }
}

/// The dynamic defaults of the main settings, as text. It is empty for a visitor who may not read them.
async fn main_defaults(admin: &Admin) -> Result<String> {
    let brokers = ConfigResource::new(ConfigResource::BROKER, "");
    match admin
        .config_values(brokers, &["log.cleanup.policy", "log.retention.ms"])
        .await
    {
        Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
            Ok(String::new())
        }
        values => Ok(values?
            .iter()
            .map(|(key, value)| format!("{key}={value}\n"))
            .collect()),
    }
}

pub(super) async fn create(visit: Visit, form: Fields) -> Result<Response> {
    let name: String = form.required("name")?;
    let partitions: Option<i32> = form.number("partitions", 1)?;
    let replicas: Option<i16> = form.number("replication-factor", 1)?;
    let settings = settings(&form)?;
    let mut topic = NewTopic::new(&name);
    let mut command = visit
        .command("topics")
        .arg("--create")
        .option("--topic", &name);
    if let Some(count) = partitions {
        topic = topic.partitions(count);
        command = command.option("--partitions", count);
    }
    if let Some(factor) = replicas {
        topic = topic.replication_factor(factor);
        command = command.option("--replication-factor", factor);
    }
    for (key, value) in &settings {
        command = command.option("--config", format_args!("{key}={value}"));
        topic = topic.config(*key, value);
    }
    let admin = visit.admin();
    let mut change = Change::new(Section::Topics, "Create topic", "/topics").fact("Topic", &name);
    change = change.depends_on(
        "the brokers' default retention or cleanup policy has changed",
        main_defaults(admin).await?,
    );
    let mut validated = None;
    // A validation counts against the quota of partition changes, so the confirmation does not repeat it. It asks for the
    // previewed numbers instead, since the cluster's defaults may have changed.
    if form.has("confirmed") {
        let sizes = Fields::decode(
            change::pinned(&form, "sizes")
                .unwrap_or_default()
                .as_bytes(),
        );
        if let Some(count) = sizes.number("partitions", 1)? {
            topic = topic.partitions(count);
        }
        if let Some(factor) = sizes.number("replicas", 1)? {
            topic = topic.replication_factor(factor);
        }
    } else {
        match admin.validate_topic(&topic).await {
            Ok(None) => change = change.unchecked(HIDDEN_DEFAULTS),
            Ok(described) => validated = described,
            Err(error) => match blamed_field(&error, &form) {
                Some(field) => return Err(Error::from(error).at(field)),
                None => change = change.failed_validation(error),
            },
        }
    }
    if let Some(it) = &validated {
        change = change.pin(
            "sizes",
            format_args!(
                "partitions={}&replicas={}",
                it.partitions, it.replication_factor
            ),
        );
    }
    let change = describe(
        change,
        (partitions, replicas),
        &settings,
        validated.as_ref(),
    );
    let action = async {
        all_succeeded(admin.create_topics(&[topic]).await?)?;
        settle(|| async { Described::load(admin, &name).await.is_ok() }).await;
        Ok(Done::new(
            format!("Created the topic {name}."),
            urls::topic(&name) + "/partitions",
        ))
    };
    change.command(command).run(&visit, &form, action).await
}
