//! The record of a run in the cluster.
//!
//! Kafka has no place for an administrator's notes. A client metrics subscription comes closest: it
//! has a free name and a free list of strings, is replicated with the metadata, and needs the same
//! permission as a throttle. Each element of its `metrics` is one entry, with fields separated by
//! `:`, and node ids and topics by `+`:
//!
//! ```text
//! version:2
//! goal:DRAINED:EXCLUDED:IGNORES_RACKS
//! topics:TOPICS
//! factor:REPLICATION_FACTOR
//! auto:NODE:BROKER_EPOCH
//! throttle:BYTES_PER_SECOND
//! rate:BROKER:SIDE:OURS:FORMER
//! move:TOPIC:PARTITION:SIZE:FROM:TO:THROTTLED_LEADERS:THROTTLED_FOLLOWERS
//! ```
//!
//! A record without `topics`, `factor` and `auto` has no `version`, so that earlier releases can finish its run.

use std::{collections::BTreeMap, str::FromStr, time::Duration};

use futures_util::future::join_all;
use ottla_client::{AlterConfig, ClientError, ConfigResource, Reply, internal::longer};
use ottla_protocol::messages::{
    DescribeConfigsRequest, DescribeConfigsResponse,
    describe_configs_request::DescribeConfigsResource,
};
use ottla_types::{TopicPartition, extensions::subscriptions};
use tokio::time::{sleep, timeout};

use super::{BalanceError, Balancer, Goal, Move};

/// Name of the subscription.
pub(super) const NAME: &str = subscriptions::BALANCE;

/// A condition that no client meets, because an instance id is a UUID.
const NO_CLIENT: &str = "client_instance_id=none";

/// How long a broker may take to apply a change before the run continues without it.
const PROPAGATION_LIMIT: Duration = Duration::from_secs(5);

/// A run that has not ended: another client is executing it, or was interrupted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Run {
    pub(super) goal: Goal,
    pub(super) throttle: Option<u64>,
    /// The rates that the run has set, by broker and side (0 leader, 1 follower).
    pub(super) rates: BTreeMap<(i32, usize), Rate>,
    /// The current wave.
    pub(super) steps: Vec<Step>,
    /// The broker that executes the run, if the automatic mode has started it.
    pub(super) owner: Option<Owner>,
}

/// One incarnation of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Owner {
    pub(super) node: i32,
    pub(super) epoch: i64,
}

/// A rate of a broker that a run has set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Rate {
    pub(super) ours: u64,
    /// The broker's own value before the run. An automatic run replaces no such value; it has its own previous rate here.
    pub(super) former: Option<u64>,
}

/// A move in the current wave.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) change: Move,
    /// The replicas that the run has added to the topic's lists of throttled leaders and followers.
    pub(super) throttled: [Vec<i32>; 2],
}

impl Run {
    /// The goal of the run.
    #[must_use]
    pub const fn goal(&self) -> &Goal {
        &self.goal
    }

    /// The rate that was requested for the run, in bytes per second.
    #[must_use]
    pub const fn throttle(&self) -> Option<u64> {
        self.throttle
    }

    /// Whether the automatic mode has started the run. The cluster then finishes it itself.
    #[must_use]
    pub const fn is_automatic(&self) -> bool {
        self.owner.is_some()
    }

    /// The moves that the run has started last. Some may have ended.
    pub fn moves(&self) -> impl Iterator<Item = &Move> {
        self.steps.iter().map(|step| &step.change)
    }

    pub(super) fn encode(&self) -> String {
        let goal = &self.goal;
        let (drained, excluded) = (join(&goal.drained), join(&goal.excluded));
        let mut entries = vec![format!("goal:{drained}:{excluded}:{}", goal.ignores_racks)];
        if !goal.topics.is_empty() {
            entries.push(format!("topics:{}", join(&goal.topics)));
        }
        entries.extend(goal.replication_factor.map(|it| format!("factor:{it}")));
        entries.extend(
            self.owner
                .map(|it| format!("auto:{}:{}", it.node, it.epoch)),
        );
        if entries.len() > 1 {
            entries.insert(0, "version:2".to_owned());
        }
        entries.extend(self.throttle.map(|rate| format!("throttle:{rate}")));
        for ((broker, side), rate) in &self.rates {
            let former = rate.former.map(|it| it.to_string()).unwrap_or_default();
            entries.push(format!("rate:{broker}:{side}:{}:{former}", rate.ours));
        }
        entries.extend(self.steps.iter().map(Step::encode));
        entries.join(",")
    }

    pub(super) fn decode(text: &str) -> Result<Self, BalanceError> {
        let mut run = Self::default();
        for entry in text.split(',') {
            let unreadable = || BalanceError::Unreadable(entry.to_owned());
            run.add_entry(entry).ok_or_else(unreadable)?;
        }
        Ok(run)
    }

    fn add_entry(&mut self, entry: &str) -> Option<()> {
        match entry.split(':').collect::<Vec<_>>()[..] {
            ["goal", drained, excluded, ignores_racks] => {
                let goal = Goal::drain(split(drained)?).excluding(split(excluded)?);
                self.goal = goal.ignoring_racks(parse(ignores_racks)?);
            }
            ["version", "2"] => {}
            ["topics", topics] => self.goal.topics = topics.split('+').map(str::to_owned).collect(),
            ["factor", factor] => self.goal.replication_factor = Some(parse(factor)?),
            ["auto", node, epoch] => {
                let (node, epoch) = (parse(node)?, parse(epoch)?);
                self.owner = Some(Owner { node, epoch });
            }
            ["throttle", rate] => self.throttle = Some(parse(rate)?),
            ["rate", broker, side @ ("0" | "1"), ours, former] => {
                let rate = Rate {
                    ours: parse(ours)?,
                    former: if former.is_empty() {
                        None
                    } else {
                        Some(parse(former)?)
                    },
                };
                self.rates.insert((parse(broker)?, parse(side)?), rate);
            }
            ["move", topic, index, size, from, to, leaders, followers] => self.steps.push(Step {
                change: Move {
                    partition: TopicPartition::new(topic, parse::<i32>(index)?),
                    from: split(from)?,
                    to: split(to)?,
                    size: parse(size)?,
                },
                throttled: [split(leaders)?, split(followers)?],
            }),
            _ => return None,
        }
        Some(())
    }
}

impl Step {
    pub(super) fn encode(&self) -> String {
        let Move {
            partition,
            from,
            to,
            size,
        } = &self.change;
        let lists = [from, to, &self.throttled[0], &self.throttled[1]].map(join);
        let (topic, index) = (&partition.topic, partition.partition);
        format!("move:{topic}:{index}:{size}:{}", lists.join(":"))
    }
}

fn join(items: impl IntoIterator<Item: ToString>) -> String {
    let items: Vec<_> = items.into_iter().map(|it| it.to_string()).collect();
    items.join("+")
}

fn split(ids: &str) -> Option<Vec<i32>> {
    ids.split_terminator('+').map(parse).collect()
}

pub(super) fn parse<T: FromStr>(text: &str) -> Option<T> {
    text.parse().ok()
}

impl Balancer<'_> {
    /// The run that has not ended, if there is one.
    ///
    /// # Errors
    /// The errors of [`Admin::describe_configs`](ottla_client::Admin::describe_configs), and [`BalanceError::Unreadable`].
    pub async fn unfinished_run(self) -> Result<Option<Run>, BalanceError> {
        let text = self.read_record(NAME, None).await?;
        text.as_deref().map(Run::decode).transpose()
    }

    /// Replaces the record of the run, or removes it.
    pub(super) async fn write_journal(self, run: Option<&Run>) -> Result<(), ClientError> {
        self.write_record(NAME, run.map(Run::encode)).await
    }

    /// Replaces the record `name`, or removes it. Then waits until all brokers have applied that change,
    /// and so all earlier ones: what the next step or the next run reads is not stale.
    pub(super) async fn write_record(
        self,
        name: &str,
        text: Option<String>,
    ) -> Result<(), ClientError> {
        let changes = match &text {
            Some(text) => [
                AlterConfig::set("match", NO_CLIENT),
                AlterConfig::set("metrics", text),
            ],
            None => ["match", "metrics"].map(AlterConfig::delete),
        };
        let resource = ConfigResource::new(ConfigResource::CLIENT_METRICS, name);
        self.admin.alter_configs(&resource, &changes).await?;
        let mut waits = Vec::new();
        for broker in self
            .admin
            .describe_partitions(&[])
            .await?
            .brokers
            .into_keys()
        {
            let applied = self.await_record(name, broker, text.as_deref());
            waits.push(timeout(PROPAGATION_LIMIT, applied));
        }
        join_all(waits).await.into_iter().flatten().collect()
    }

    async fn await_record(
        self,
        name: &str,
        broker: i32,
        expected: Option<&str>,
    ) -> Result<(), ClientError> {
        let mut pause = Duration::from_millis(5);
        while self.read_record(name, Some(broker)).await?.as_deref() != expected {
            sleep(pause).await;
            pause = longer(pause);
        }
        Ok(())
    }

    pub(super) async fn read_record(
        self,
        name: &str,
        broker: Option<i32>,
    ) -> Result<Option<String>, ClientError> {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: ConfigResource::CLIENT_METRICS,
                resource_name: name.to_owned().into(),
                configuration_keys: Some(vec!["metrics".into()]),
                ..DescribeConfigsResource::default()
            }],
            ..DescribeConfigsRequest::default()
        };
        self.admin
            .call_node(broker, "describeConfigs", request, record_in)
            .await
    }
}

fn record_in(reply: &Reply) -> Result<Option<String>, ClientError> {
    let mut text = None;
    for result in reply.decode(DescribeConfigsResponse::decode)?.results {
        ClientError::check(result.error_code, result.error_message.as_deref())?;
        let entry = result.configs.iter().find(|entry| entry.name == "metrics");
        text = entry.and_then(|entry| entry.value.as_deref().map(str::to_owned));
    }
    Ok(text.filter(|text| !text.is_empty()))
}
