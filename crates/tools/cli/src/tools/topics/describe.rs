//! The command `--describe`.

use std::{collections::BTreeMap, fmt, sync::Arc, time::Duration};

use ottla_client::{
    Admin, ClientError, ConfigEntry, ConfigResource, DescribedPartition, DescribedTopic,
    Reassignment, TopicListing,
};
use ottla_operations::topic_use::TopicUse;
use ottla_types::{ErrorCode, Uuid, java::string_hash};
use serde_json::{Map, Value, json};

use super::{
    commands::{ensure_found, keep_matching, listed, not_listed, number, text},
    delivery::Deliveries,
    usage,
};
use crate::{
    args::options::Parsed,
    io::{Io, Sink},
    java::{exception::Exception, java_map::JavaMap},
    print::output::{self, Format},
};

/// Default number of partitions in one response (`--partition-size-limit-per-response`).
const PAGE: i32 = 2000;
/// The wait for the reassignments. Unlike the rest of a description, they need an active controller.
const CONTROLLER_WAIT: Duration = Duration::from_secs(10);

/// The reassignments under way. Like Kafka's tool, it does without them if the user may not list them, or the broker cannot.
async fn moves(admin: &Admin, err: &Sink) -> Moves {
    let reason = match tokio::time::timeout(CONTROLLER_WAIT, admin.reassignments()).await {
        Ok(Ok(moves)) => return moves,
        Ok(Err(ClientError::UnsupportedApi(_))) => return Moves::new(),
        Ok(Err(error)) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
            return Moves::new();
        }
        Ok(Err(error)) => error.to_string(),
        Err(_) => "The active controller does not answer, so leaders and ISRs may be out of date."
            .to_owned(),
    };
    err.line(format_args!(
        "Warning: Reassignments are not shown. {reason}"
    ));
    Moves::new()
}

pub(super) async fn describe(
    admin: &Admin,
    parsed: &Parsed,
    format: Format,
    io: &Io,
) -> Result<(), Exception> {
    let out = &io.out;
    let topics = match text(parsed, "topic-id")?.map(parse_id).transpose()? {
        Some(id) if !id.is_zero() => by_id(admin, parsed, id).await?,
        _ => by_name(admin, parsed).await?,
    };
    if topics.is_empty() && format == Format::Text {
        return Ok(());
    }
    let resources: Vec<_> = topics
        .iter()
        .map(|topic| ConfigResource::topic(topic.name.as_str()))
        .collect();
    let configs: BTreeMap<String, Vec<ConfigEntry>> = admin
        .describe_configs(&resources)
        .await?
        .into_iter()
        .map(|(resource, entries)| (resource.name, entries))
        .collect();
    let brokers = admin.brokers().await?;
    let filters = Filters::of(parsed);
    // Scripts parse the text, so it has the last use only on a terminal.
    let shows_use = format == Format::Json
        || out.is_terminal() && io.err.is_ottla() && !filters.looks_at_replicas();
    let names = Vec::from_iter(topics.iter().map(|it| it.name.as_str()));
    let uses = match shows_use && !names.is_empty() {
        true => Box::pin(usage::load(admin, &names, &io.err)).await,
        false => None,
    };
    let use_of = |topic: &DescribedTopic| uses.as_ref().map(|it| it.of(topic.id));
    let described = if filters.looks_at_replicas() && format == Format::Text {
        &[]
    } else {
        &topics[..]
    };
    let deliveries = Box::pin(Deliveries::load(admin, described, &configs)).await;
    // This request is the last, since an unanswered one blocks its connection.
    let moves = moves(admin, &io.err).await;
    let live: Vec<i32> = brokers.iter().map(|broker| broker.id).collect();
    let selected = topics.iter().filter_map(|topic| {
        let entries = configs.get(&topic.name).map_or(&[][..], Vec::as_slice);
        filters.select(topic, entries, &moves, &live)
    });
    if format == Format::Json {
        output::json(
            out,
            &selected
                .map(|it| {
                    let mut document = it.document(&moves, &use_of(it.topic).unwrap_or_default());
                    if let Some(delivery) = deliveries.document(&it.topic.name) {
                        document["delivery"] = delivery;
                    }
                    document
                })
                .collect(),
        );
        return Ok(());
    }
    let mut text = String::new();
    for it in selected {
        if !filters.looks_at_replicas() {
            print_topic(&mut text, it.topic, &it.configs, &moves);
            text.extend(use_of(it.topic).as_ref().map(usage::line));
            // Apache Kafka's tool has no such lines, and scripts parse its output.
            text.extend(
                deliveries
                    .lines(&it.topic.name)
                    .filter(|_| io.err.is_ottla()),
            );
        }
        for (partition, moving) in it.partitions {
            print_partition(&mut text, it.topic, partition, moving);
        }
    }
    out.text(text);
    Ok(())
}

type Moves = BTreeMap<(Arc<str>, i32), Reassignment>;

/// A topic with the partitions that the filters select.
struct Selected<'a> {
    topic: &'a DescribedTopic,
    /// The settings that do not have their default.
    configs: Vec<&'a ConfigEntry>,
    partitions: Vec<(&'a DescribedPartition, Option<&'a Reassignment>)>,
}

impl Selected<'_> {
    fn document(&self, moves: &Moves, last: &TopicUse) -> Value {
        let configs = self
            .configs
            .iter()
            .map(|it| (it.name.clone(), json!(it.value)));
        let partitions = self.partitions.iter().map(|(partition, moving)| {
            json!({
                "partition": partition.index,
                "leader": partition.leader,
                "replicas": partition.replicas,
                "isr": partition.isr,
                "addingReplicas": moving.map_or(&[][..], |it| &it.adding),
                "removingReplicas": moving.map_or(&[][..], |it| &it.removing),
                "elr": partition.elr,
                "lastKnownElr": partition.last_known_elr,
            })
        });
        json!({
            "topic": self.topic.name,
            "topicId": self.topic.id.to_string(),
            "internal": self.topic.is_internal,
            "partitionCount": self.topic.partitions.len(),
            "replicationFactor": replication_factor(self.topic, moves),
            "lastWritten": usage::document(last.written()),
            "lastRead": usage::document(last.read()),
            "configs": configs.collect::<Map<_, _>>(),
            "partitions": partitions.collect::<Value>(),
        })
    }
}

async fn by_id(admin: &Admin, parsed: &Parsed, id: Uuid) -> Result<Vec<DescribedTopic>, Exception> {
    let listed = admin.list_topics().await?;
    if !listed.iter().any(|topic| topic.id == id) {
        if parsed.has("if-exists") {
            return Ok(Vec::new());
        }
        return Err(not_listed(&format!("TopicId '{id}'")));
    }
    let described = admin.describe_topics_by_id(&[id]).await?;
    Ok(described.into_iter().collect::<Result<_, _>>()?)
}

async fn by_name(admin: &Admin, parsed: &Parsed) -> Result<Vec<DescribedTopic>, Exception> {
    let mut listed = in_order_of_listing(listed(admin, parsed).await?);
    keep_matching(parsed, &mut listed)?;
    ensure_found(&listed, parsed)?;
    if listed.is_empty() {
        return Ok(Vec::new());
    }
    let names: Vec<_> = listed.into_iter().map(|topic| topic.name).collect();
    let page = number(parsed, "partition-size-limit-per-response")?.unwrap_or(PAGE);
    let mut described = BTreeMap::new();
    for topic in admin.describe_topics(&names, page).await? {
        match topic {
            Ok(topic) => {
                described.insert(topic.name.clone(), topic);
            }
            // The topic was deleted after it was listed.
            Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {}
            Err(error) => return Err(error.into()),
        }
    }
    let ordered = printing_order(names);
    Ok(ordered
        .into_iter()
        .filter_map(|name| described.remove(&name))
        .collect())
}

/// The order in which Apache Kafka's tool lists topics: that of a hash map.
fn in_order_of_listing(topics: Vec<TopicListing>) -> Vec<TopicListing> {
    let mut listing = JavaMap::with_capacity(16);
    for topic in topics {
        listing.put(string_hash(&topic.name), topic);
    }
    listing.into_keys().collect()
}

/// The order in which Apache Kafka's tool describes topics: it copies them into three more hash maps, and
/// iterates over the last.
fn printing_order(mut names: Vec<String>) -> Vec<String> {
    let count = names.len();
    for mut map in [
        JavaMap::with_capacity(count),
        JavaMap::for_all_of(count),
        JavaMap::with_capacity(count),
    ] {
        for name in names {
            map.put(string_hash(&name), name);
        }
        names = map.into_keys().collect();
    }
    names
}

/// The filters that select the topics and partitions to print.
struct Filters {
    overrides: bool,
    under_replicated: bool,
    unavailable: bool,
    under_min_isr: bool,
    at_min_isr: bool,
}

impl Filters {
    fn of(parsed: &Parsed) -> Self {
        Self {
            overrides: parsed.has("topics-with-overrides"),
            under_replicated: parsed.has("under-replicated-partitions"),
            unavailable: parsed.has("unavailable-partitions"),
            under_min_isr: parsed.has("under-min-isr-partitions"),
            at_min_isr: parsed.has("at-min-isr-partitions"),
        }
    }

    const fn looks_at_replicas(&self) -> bool {
        self.under_replicated || self.unavailable || self.under_min_isr || self.at_min_isr
    }

    fn select<'a>(
        &self,
        topic: &'a DescribedTopic,
        configs: &'a [ConfigEntry],
        moves: &'a Moves,
        live: &[i32],
    ) -> Option<Selected<'a>> {
        let mut selected = Selected {
            topic,
            configs: configs.iter().filter(|entry| !entry.is_default()).collect(),
            partitions: Vec::new(),
        };
        if self.overrides {
            return (!selected.configs.is_empty()).then_some(selected);
        }
        let min_isr = configs
            .iter()
            .find(|entry| entry.name == "min.insync.replicas")
            .and_then(|entry| entry.value.as_deref()?.parse().ok())
            .unwrap_or(1);
        for partition in &topic.partitions {
            let moving = moves.get(&(Arc::from(topic.name.as_str()), partition.index));
            if !self.looks_at_replicas() || self.accepts(partition, moving, min_isr, live) {
                selected.partitions.push((partition, moving));
            }
        }
        (!selected.partitions.is_empty() || !self.looks_at_replicas()).then_some(selected)
    }

    fn accepts(
        &self,
        partition: &DescribedPartition,
        moving: Option<&Reassignment>,
        min_isr: usize,
        live: &[i32],
    ) -> bool {
        let isr = partition.isr.len();
        let adding = moving.map_or(0, |moving| moving.adding.len());
        let led = partition
            .leader
            .is_some_and(|leader| live.contains(&leader));
        (self.under_replicated && isr < partition.replicas.len().saturating_sub(adding))
            || (self.unavailable && !led)
            || (self.under_min_isr && (partition.leader.is_none() || isr < min_isr))
            || (self.at_min_isr && isr == min_isr)
    }
}

/// The number of replicas of the first partition, without those that a reassignment adds.
fn replication_factor(topic: &DescribedTopic, moves: &Moves) -> usize {
    topic.partitions.first().map_or(0, |first| {
        let moving = moves.get(&(Arc::from(topic.name.as_str()), first.index));
        let adding = moving.map_or(0, |moving| moving.adding.len());
        first.replicas.len().saturating_sub(adding)
    })
}

fn print_topic(out: &mut String, topic: &DescribedTopic, set: &[&ConfigEntry], moves: &Moves) {
    let replicas = replication_factor(topic, moves);
    let mut line = format!("Topic: {}", topic.name);
    if !topic.id.is_zero() {
        push(&mut line, format_args!("\tTopicId: {}", topic.id));
    }
    let configs: Vec<_> = set
        .iter()
        .map(|entry| {
            let value = entry.value.as_deref().unwrap_or("null");
            format!("{}={value}", entry.name)
        })
        .collect();
    push(
        &mut line,
        format_args!(
            "\tPartitionCount: {}\tReplicationFactor: {replicas}\tConfigs: {}\n",
            topic.partitions.len(),
            configs.join(",")
        ),
    );
    out.push_str(&line);
}

fn print_partition(
    out: &mut String,
    topic: &DescribedTopic,
    partition: &DescribedPartition,
    moving: Option<&Reassignment>,
) {
    let leader = match partition.leader {
        Some(leader) => leader.to_string(),
        None => "none".to_owned(),
    };
    push(
        out,
        format_args!(
            "\tTopic: {}\tPartition: {}\tLeader: {leader}\tReplicas: {}\tIsr: {}",
            topic.name,
            partition.index,
            list(&partition.replicas),
            list(&partition.isr)
        ),
    );
    if let Some(moving) = moving {
        push(
            out,
            format_args!(
                "\tAdding Replicas: {}\tRemoving Replicas: {}",
                list(&moving.adding),
                list(&moving.removing)
            ),
        );
    }
    let or_none = |ids: Option<&Vec<i32>>| ids.map_or_else(|| "N/A".to_owned(), |ids| list(ids));
    push(
        out,
        format_args!(
            "\tElr: {}\tLastKnownElr: {}\n",
            or_none(partition.elr.as_ref()),
            or_none(partition.last_known_elr.as_ref())
        ),
    );
}

fn push(out: &mut String, text: fmt::Arguments<'_>) {
    out.push_str(&fmt::format(text));
}

fn list(ids: &[i32]) -> String {
    let ids: Vec<_> = ids.iter().map(ToString::to_string).collect();
    ids.join(",")
}

/// Parses an id, with the error messages of Apache Kafka's `Uuid.fromString`.
fn parse_id(text: &str) -> Result<Uuid, Exception> {
    if text.len() > 24 {
        return Err(Exception::illegal_argument(format!(
            "Input string with prefix `{}` is too long to be decoded as a base64 UUID",
            text.chars().take(24).collect::<String>()
        )));
    }
    text.parse().map_err(|_| {
        let decoded = text.trim_end_matches('=').len() * 3 / 4;
        Exception::illegal_argument(format!(
            "Input string `{text}` decoded as {decoded} bytes, which is not equal to the expected 16 bytes of a base64-encoded UUID"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_are_printed_in_the_order_seen_in_apaches_tool() {
        let long = "a".repeat(245);
        let names = ["a.b", &long, "exists"].map(str::to_owned).to_vec();
        assert_eq!(printing_order(names), [&*long, "a.b", "exists"]);
        let names = [
            "alpha", "assigned", "beta", "equals", "gamma", "max", "my_topic",
        ];
        assert_eq!(
            printing_order(names.map(str::to_owned).to_vec()),
            [
                "max", "alpha", "equals", "my_topic", "assigned", "beta", "gamma"
            ]
        );
    }
}
