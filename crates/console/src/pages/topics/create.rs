//! The creation of a topic.

use std::num::{NonZeroI16, NonZeroI32};

use askama::Template;
use axum::response::Response;
use ottla_client::NewTopic;

use super::describe::{Described, all_succeeded};
use crate::{
    change::{Change, Done, settle},
    error::{Error, Result},
    form::Fields,
    links,
    pages::configs::units,
    ui::{Frame, Section, render},
    visit::Visit,
};

const MAX_SETTINGS: usize = 100;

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
    let named = ["cleanup.policy", "retention.ms"].into_iter();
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
        };
        let (name, value) = line.split_once('=').ok_or_else(invalid)?;
        if pairs.len() >= MAX_SETTINGS || pairs.iter().any(|(it, _)| *it == name.trim()) {
            return Err(Error::invalid(format!(
                "Give each setting once, and at most {MAX_SETTINGS}: \"{line}\"."
            )));
        }
        pairs.push((name.trim(), value));
    }
    pairs
        .into_iter()
        .map(|(name, value)| Ok((name, units::parse(name, value)?)))
        .collect()
}

pub(super) async fn create(visit: Visit, form: Fields) -> Result<Response> {
    let name: String = form.required("name")?;
    let partitions = form
        .optional::<NonZeroI32>("partitions")?
        .map(NonZeroI32::get);
    let replicas = form
        .optional::<NonZeroI16>("replication-factor")?
        .map(NonZeroI16::get);
    let or_default =
        |it: Option<i32>| it.map_or_else(|| "The broker's default".to_owned(), |it| it.to_string());
    let mut change = Change::new(Section::Topics, "Create topic", "/topics")
        .fact("Topic", &name)
        .fact("Partitions", or_default(partitions))
        .fact("Replication factor", or_default(replicas.map(i32::from)));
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
    for (key, value) in settings(&form)? {
        change = change.fact(key, units::describe(key, &value));
        command = command.option("--config", format_args!("{key}={value}"));
        topic = topic.config(key, value);
    }
    let admin = visit.admin();
    let action = async {
        all_succeeded(admin.create_topics(&[topic]).await?)?;
        settle(|| async { Described::load(admin, &name).await.is_ok() }).await;
        Ok(Done::new(
            format!("Created the topic {name}."),
            links::topic(&name) + "/partitions",
        ))
    };
    change.command(command).run(&visit, &form, action).await
}
