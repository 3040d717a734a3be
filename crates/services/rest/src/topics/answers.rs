//! The answers to questions about brokers, topics and the cluster.

use axum::response::Response;
use ottla_client::{ConfigResource, Isolation, PartitionMetadata, admin::OffsetQuery};
use ottla_types::text::Quoted;
use serde_json::{Map, Value, json};

use super::Topic;
use crate::{
    call::Call,
    error::{Result, refusal},
    response,
    route::Metadata,
};

pub(crate) async fn answer(call: &Call<'_>, question: Metadata) -> Result<Response> {
    let (admin, topics) = (&call.caller.admin, &call.caller.topics);
    let body = match question {
        Metadata::Brokers => {
            let brokers = admin.describe_cluster(false).await?.nodes;
            json!({"brokers": Vec::from_iter(brokers.iter().map(|it| it.id))})
        }
        Metadata::Topics => {
            let listed = admin.list_topics().await?.into_iter();
            listed
                .filter(|it| !it.is_internal)
                .map(|it| it.name)
                .collect()
        }
        Metadata::Topic(name) => {
            let topic = topics.describe(&name).await?;
            let described = admin
                .describe_configs(&[ConfigResource::topic(&name)])
                .await?;
            let entries = described.into_iter().flat_map(|(_, entries)| entries);
            let configs = Map::from_iter(entries.map(|it| (it.name, it.value.into())));
            json!({"name": name, "configs": configs, "partitions": partitions(&topic)})
        }
        Metadata::Partitions(name) => partitions(&topics.describe(&name).await?),
        Metadata::Partition(name, index) => {
            partition(topics.describe(&name).await?.partition(index)?)
        }
        Metadata::Offsets(name, index) => {
            let topic = topics.describe(&name).await?;
            let (key, isolation) = (
                topic.key(topic.partition(index)?.index),
                Isolation::default(),
            );
            let beginning = topics
                .offset(&key, OffsetQuery::Earliest, isolation)
                .await?;
            let end = topics.offset(&key, OffsetQuery::Latest, isolation).await?;
            json!({"beginning_offset": beginning, "end_offset": end})
        }
        Metadata::Clusters => {
            let metadata =
                json!({"self": format!("{}/v3/clusters", call.base_url()), "next": null});
            json!({"kind": "KafkaClusterList", "metadata": metadata, "data": [cluster(call).await?]})
        }
        Metadata::Cluster(id) => {
            check_cluster(call, &id).await?;
            cluster(call).await?
        }
    };
    Ok(response::json(&body))
}

/// Fails unless the cluster has the id `id`.
pub(crate) async fn check_cluster(call: &Call<'_>, id: &str) -> Result<()> {
    match call.caller.topics.cluster_id().await? {
        own if own == id => Ok(()),
        own => Err(refusal!(
            NOT_FOUND,
            "The id of the cluster is {own}, not {}",
            Quoted(id)
        )),
    }
}

async fn cluster(call: &Call<'_>) -> Result<Value> {
    let id = call.caller.topics.cluster_id().await?;
    let metadata = json!({
        "self": format!("{}/v3/clusters/{id}", call.base_url()),
        "resource_name": format!("crn:///kafka={id}"),
    });
    Ok(json!({"kind": "KafkaCluster", "metadata": metadata, "cluster_id": id}))
}

fn partitions(topic: &Topic) -> Value {
    topic.metadata.partitions.iter().map(partition).collect()
}

fn partition(partition: &PartitionMetadata) -> Value {
    let replica = |id: &i32| json!({"broker": id, "leader": *id == partition.leader, "in_sync": partition.isr.contains(id)});
    let replicas = Value::from_iter(partition.replicas.iter().map(replica));
    json!({"partition": partition.index, "leader": partition.leader, "replicas": replicas})
}
