//! The commands `--create`, `--alter`, `--list` and `--delete`.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_client::{Admin, ClientError, NewPartitions, NewTopic, TopicListing, TopicResult};
use ottla_config::{Scope, find};
use ottla_types::{
    ErrorCode,
    system_topics::{Protection, is_kafka_internal},
};
use tokio::time::sleep;

use super::{deleted::advice, delivery, usage};
use crate::{
    args::{lists::topic_pattern, options::Parsed},
    io::{Io, Sink},
    java::exception::Exception,
    print::output::{self, Format},
};

/// Under the name `ottla`, the command may name several topics. It stops at the first that fails.
pub(super) async fn create(admin: &Admin, parsed: &Parsed, out: &Sink) -> Result<(), Exception> {
    let names = parsed.values("topic");
    if names.len() < 2 || !out.is_ottla() {
        return create_one(
            admin,
            parsed,
            text(parsed, "topic")?.unwrap_or_default(),
            out,
        )
        .await;
    }
    let mut seen = BTreeSet::new();
    for name in names.into_iter().filter(|name| seen.insert(*name)) {
        create_one(admin, parsed, name, out).await?;
    }
    Ok(())
}

async fn create_one(
    admin: &Admin,
    parsed: &Parsed,
    name: &str,
    out: &Sink,
) -> Result<(), Exception> {
    let mut settings = parsed.values("config").into_iter();
    if let Some(wrong) = settings.find(|it| out.is_plain() && split_config(it).is_none()) {
        let wrong = ottla_types::text::Quoted(wrong);
        return Err(Exception::illegal_argument(format!(
            "--config needs KEY=VALUE, not {wrong}."
        )));
    }
    let topic = new_topic(parsed, name)?;
    if name.contains(['.', '_']) {
        out.line("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To avoid issues it is best to use either, but not both.");
    }
    if name.is_empty() {
        return Err(unrepresentable(name));
    }
    let results = admin.create_topics(&[topic]).await?;
    match first_error(results) {
        None => {
            until(admin, |topics| {
                topics.iter().any(|topic| topic.name == name)
            })
            .await;
            out.line(format_args!("Created topic {name}."));
            Ok(())
        }
        Some(error)
            if error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS)
                && parsed.has("if-not-exists") =>
        {
            Ok(())
        }
        Some(error) => Err(error.into()),
    }
}

fn new_topic(parsed: &Parsed, name: &str) -> Result<NewTopic, Exception> {
    let mut configs = configs(parsed)?;
    for (key, value) in delivery::settings(parsed)? {
        if configs.iter().any(|(other, _)| *other == key) {
            return Err(Exception::illegal_argument(format!(
                "--config repeats {key}, which another option sets."
            )));
        }
        configs.push((key, value));
    }
    let partitions = number(parsed, "partitions")?;
    let factor = number(parsed, "replication-factor")?;
    let assignments = text(parsed, "replica-assignment")?
        .filter(|list| !list.is_empty())
        .map(assignments)
        .transpose()?;
    let mut topic = NewTopic::new(name);
    if let Some(assignments) = assignments {
        let numbered = (0..).zip(assignments).collect::<BTreeMap<_, _>>();
        topic = topic.assignments(numbered);
    } else {
        if let Some(partitions) = partitions {
            if partitions < 1 {
                return Err(Exception::illegal_argument(
                    "The partitions must be greater than 0",
                ));
            }
            topic = topic.partitions(partitions);
        }
        if let Some(factor) = factor {
            let factor = i16::try_from(factor).ok().filter(|factor| *factor >= 1);
            topic = topic.replication_factor(factor.ok_or_else(|| {
                Exception::illegal_argument(
                    "The replication factor must be between 1 and 32767 inclusive",
                )
            })?);
        }
    }
    for (key, value) in configs {
        topic = topic.config(key, value);
    }
    Ok(topic)
}

/// `key=value` arguments, checked as the broker would.
fn configs(parsed: &Parsed) -> Result<Vec<(String, String)>, Exception> {
    let mut configs: Vec<(String, String)> = Vec::new();
    for argument in parsed.values("config") {
        match split_config(argument) {
            Some((key, value)) => {
                configs.retain(|(other, _)| other != key);
                let number = ottla_types::units::convert(key, value);
                configs.push((
                    key.to_owned(),
                    number.map_or_else(|| value.to_owned(), |it| it.to_string()),
                ));
            }
            None => {
                return Err(Exception::illegal_argument(
                    "requirement failed: Invalid topic config: all configs to be added must be in the format \"key=val\".",
                ));
            }
        }
    }
    for (key, _) in &configs {
        if find(Scope::Topic, key).is_none() {
            return Err(Exception::new(
                "org.apache.kafka.common.errors.InvalidConfigurationException",
                format!("Unknown topic config name: {key}"),
            ));
        }
    }
    for (key, value) in &configs {
        if let Some(known) = find(Scope::Topic, key) {
            known.parse(value)?;
        }
    }
    Ok(configs)
}

/// Text around the first `=` with blanks around it; neither side may be empty.
fn split_config(argument: &str) -> Option<(&str, &str)> {
    let (key, value) = argument.split_once('=')?;
    let (key, value) = (key.trim(), value.trim());
    (!key.is_empty() && !value.is_empty()).then_some((key, value))
}

/// `1:2,3:4`: the brokers of each partition.
fn assignments(list: &str) -> Result<Vec<Vec<i32>>, Exception> {
    let mut partitions: Vec<Vec<i32>> = Vec::new();
    for part in list.split(',') {
        let brokers = part
            .split(':')
            .map(|broker| {
                let broker = broker.trim();
                broker
                    .parse::<i32>()
                    .map_err(|_| Exception::number_format(broker))
            })
            .collect::<Result<Vec<_>, _>>()?;
        let mut seen = BTreeSet::new();
        let twice: BTreeSet<_> = brokers.iter().filter(|id| !seen.insert(**id)).collect();
        if !twice.is_empty() {
            let twice: Vec<_> = twice.iter().map(ToString::to_string).collect();
            return Err(Exception::new(
                "org.apache.kafka.tools.AdminCommandFailedException",
                format!(
                    "Partition replica lists may not contain duplicate entries: {}",
                    twice.join(",")
                ),
            ));
        }
        if partitions
            .first()
            .is_some_and(|first| first.len() != brokers.len())
        {
            return Err(Exception::new(
                "org.apache.kafka.server.common.AdminOperationException",
                format!(
                    "Partition {} has different replication factor: {}",
                    partitions.len(),
                    array(&brokers)
                ),
            ));
        }
        partitions.push(brokers);
    }
    Ok(partitions)
}

fn array(items: &[i32]) -> String {
    let items: Vec<_> = items.iter().map(ToString::to_string).collect();
    format!("[{}]", items.join(", "))
}

pub(super) async fn alter(admin: &Admin, parsed: &Parsed, err: &Sink) -> Result<(), Exception> {
    let topics = changeable(admin, parsed, &[Protection::Full], err).await?;
    ensure_found(&topics, parsed)?;
    if topics.is_empty() {
        return Ok(());
    }
    let total = number(parsed, "partitions")?.unwrap_or_default();
    let assigned = text(parsed, "replica-assignment")?
        .filter(|list| !list.is_empty())
        .map(assignments)
        .transpose()?;
    let names: Vec<_> = topics.iter().map(|topic| topic.name.clone()).collect();
    let described = admin.describe_topics(&names, 2000).await?;
    let mut changes = Vec::new();
    for topic in described {
        let topic = topic?;
        // The list has all partitions of the topic; only those that do not exist yet are sent.
        let assignments = assigned.as_ref().map(|assigned| {
            let there = topic.partitions.len();
            assigned.iter().skip(there).cloned().collect()
        });
        changes.push(NewPartitions {
            topic: topic.name,
            total,
            assignments,
        });
    }
    let error = first_error(admin.create_partitions(&changes).await?);
    if err.is_terminal() {
        match error.as_ref().map(ClientError::code) {
            None => err.line(
                "note: Most keys now go to another partition, so consumers may get their new records before older ones. For a topic where that matters, use `ottla topics repartition` instead.",
            ),
            Some(Some(ErrorCode::INVALID_PARTITIONS)) => {
                err.line("note: `ottla topics repartition` can also lower the number of partitions.");
            }
            Some(_) => {}
        }
    }
    error.map_or(Ok(()), |it| Err(it.into()))
}

pub(super) async fn list(
    admin: &Admin,
    parsed: &Parsed,
    format: Format,
    io: &Io,
) -> Result<(), Exception> {
    let (mut topics, out) = (matching(admin, parsed).await?, &io.out);
    let period = text(parsed, "unused")?;
    if let Some(period) = period {
        Box::pin(usage::keep_unused(admin, period, &mut topics, &io.err)).await?;
    }
    let names: Vec<_> = topics.iter().map(|topic| topic.name.as_str()).collect();
    match format {
        Format::Text if names.is_empty() && period.is_some() => {}
        Format::Text => out.line(names.join("\n")),
        Format::Json => output::json(out, &names.into()),
    }
    Ok(())
}

pub(super) async fn delete(admin: &Admin, parsed: &Parsed, err: &Sink) -> Result<(), Exception> {
    let spared = [Protection::Full, Protection::KafkaInternal];
    let topics = changeable(admin, parsed, &spared, err).await?;
    ensure_found(&topics, parsed)?;
    if topics.is_empty() {
        return Ok(());
    }
    let names: Vec<_> = topics.iter().map(|topic| topic.name.clone()).collect();
    if err.is_ottla() {
        Box::pin(usage::name_clients(admin, &names, err)).await;
        let names = Vec::from_iter(names.iter().map(String::as_str));
        Box::pin(delivery::name_undelivered(admin, &names, err)).await?;
    }
    if let Some(error) = first_error(admin.delete_topics(&names).await?) {
        return Err(error.into());
    }
    until(admin, |topics| {
        !topics.iter().any(|topic| names.contains(&topic.name))
    })
    .await;
    if err.is_terminal() {
        Box::pin(advice::after_deletion(admin, parsed, &topics, err)).await?;
    }
    Ok(())
}

/// Waits for a short time until the brokers know of a change that the controller has made, so that the next
/// command sees it. Apache Kafka's tools need no such wait, since the Java virtual machine takes longer to
/// start.
async fn until(admin: &Admin, is_seen: impl Fn(&[TopicListing]) -> bool) {
    const TRIES: usize = 50;
    for _ in 0..TRIES {
        match admin.list_topics().await {
            Ok(topics) if !is_seen(&topics) => sleep(Duration::from_millis(20)).await,
            _ => return,
        }
    }
}

/// The topics whose whole name the pattern of `--topic` accepts, by name.
pub(super) async fn matching(
    admin: &Admin,
    parsed: &Parsed,
) -> Result<Vec<TopicListing>, Exception> {
    let mut topics = listed(admin, parsed).await?;
    keep_matching(parsed, &mut topics)?;
    Ok(topics)
}

/// Like [`matching`], but a system topic with a protection in `spared` is left out unless `--topic` is its name. Its
/// refusal would fail the whole command.
async fn changeable(
    admin: &Admin,
    parsed: &Parsed,
    spared: &[Protection],
    err: &Sink,
) -> Result<Vec<TopicListing>, Exception> {
    let (matched, pattern) = (matching(admin, parsed).await?, text(parsed, "topic")?);
    let names = Vec::from_iter(matched.iter().map(|it| &*it.name));
    let rows = admin.system_topics(&names).await;
    let mut topics = Vec::new();
    for (topic, row) in matched.into_iter().zip(rows) {
        match row?.filter(|it| spared.contains(&it.protection) && pattern != Some(&*topic.name)) {
            Some(row) => err.line(format_args!(
                "warning: {} is left unchanged, since it holds {}.",
                topic.name, row.holds
            )),
            None => topics.push(topic),
        }
    }
    Ok(topics)
}

/// The topics that the options select for a listing, by name.
pub(super) async fn listed(admin: &Admin, parsed: &Parsed) -> Result<Vec<TopicListing>, Exception> {
    let mut topics = admin.list_topics().await?;
    if parsed.has("exclude-internal") {
        topics.retain(|topic| !topic.is_internal && !is_kafka_internal(&topic.name));
    }
    Ok(topics)
}

/// Drops the topics that the pattern of `--topic` does not accept.
pub(super) fn keep_matching(
    parsed: &Parsed,
    topics: &mut Vec<TopicListing>,
) -> Result<(), Exception> {
    if let Some(name) = text(parsed, "topic")?.filter(|_| parsed.has("exact")) {
        topics.retain(|topic| topic.name == name);
    } else if let Some(pattern) = text(parsed, "topic")? {
        let accepts = topic_pattern(pattern)?;
        topics.retain(|topic| accepts.is_match(&topic.name));
    }
    Ok(())
}

/// Fails if no topic matches `--topic`, unless `--if-exists` is given.
pub(super) fn ensure_found(topics: &[TopicListing], parsed: &Parsed) -> Result<(), Exception> {
    let Some(pattern) = text(parsed, "topic")? else {
        return Ok(());
    };
    if topics.is_empty() && !parsed.has("if-exists") {
        return Err(not_listed(&format!("Topic '{pattern}'")));
    }
    Ok(())
}

/// The error for a topic that is not in the list of topics, which leaves out those that ACLs hide.
pub(super) fn not_listed(topic: &str) -> Exception {
    Exception::illegal_argument(format!("{topic} does not exist as expected"))
        .in_words(format!(
            "{topic} does not exist, or you may not describe it."
        ))
        .with_remedy("`ottla topics list` shows the topics.")
}

pub(super) fn text<'a>(parsed: &'a Parsed, name: &str) -> Result<Option<&'a str>, Exception> {
    parsed.value(name).map_err(Exception::from)
}

pub(super) fn number(parsed: &Parsed, name: &str) -> Result<Option<i32>, Exception> {
    let number = parsed.number(name).map_err(Exception::from)?;
    Ok(number.and_then(|number| i32::try_from(number).ok()))
}

fn first_error(results: Vec<TopicResult>) -> Option<ClientError> {
    results.into_iter().find_map(|topic| topic.result.err())
}

fn unrepresentable(name: &str) -> Exception {
    Exception::new(
        "org.apache.kafka.common.errors.InvalidTopicException",
        format!("The given topic name '{name}' cannot be represented in a request."),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_accept_whole_names() {
        let accepts = topic_pattern("a.*,beta").expect("valid");
        assert!(accepts.is_match("alpha") && accepts.is_match("beta"));
        assert!(!accepts.is_match("beta2") && !accepts.is_match("gamma"));
        assert_eq!(
            topic_pattern("(").expect_err("open").text(),
            "( is an invalid regex."
        );
    }

    #[test]
    fn assignments_are_lists_of_equal_length() {
        assert_eq!(assignments("1:2,2:3"), Ok(vec![vec![1, 2], vec![2, 3]]));
        for wrong in ["a", "1:1", "1,2:3"] {
            assert!(assignments(wrong).is_err(), "{wrong}");
        }
    }
}
