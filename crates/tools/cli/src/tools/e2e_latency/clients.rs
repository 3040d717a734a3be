//! The producer and the consumer of a run.

use std::time::Duration;

use jiff::Timestamp;
use ottla_client::{Admin, ClientError, Consumer, NewTopic, OffsetSpec, Producer, TopicPartition};
use tokio::time::{sleep, timeout};

use crate::{
    args::options::Parsed,
    io::{Io, Sink},
    java::exception::Exception,
    properties::{
        consumer::ConsumerSettings,
        producer::ProducerSettings,
        support::{self, Client},
    },
    shared::{connect, new_topic::Destination},
};

/// The pause between checks while the topic is being prepared.
const PAUSE: Duration = Duration::from_millis(10);

pub(super) struct Clients {
    pub(super) producer: Producer,
    pub(super) consumer: Consumer,
}

impl Clients {
    /// Creates `topic` if it is missing. The consumer starts at the end of all its partitions.
    pub(super) async fn open(parsed: &Parsed, topic: &str, io: &Io) -> Result<Self, Exception> {
        let (producer, consumer) = settings(parsed, &io.err)?;
        // The tool creates its topic with one replica, as Apache Kafka's does.
        Destination::of(&producer, topic, parsed.has("create-topic"))
            .check(&io.err)
            .await?;
        let admin = Admin::new(consumer.client.clone());
        let mut clients = Self {
            producer: producer.open().await?,
            consumer: consumer.open()?,
        };
        if partitions(&admin, topic).await?.is_empty() {
            create(&admin, topic, &io.out).await?;
        }
        let limit = admin.cluster().config().api_timeout;
        let positioned = timeout(limit, clients.seek_to_end(&admin, topic)).await;
        positioned.map_err(|_| {
            let millis = limit.as_millis();
            let text = format!("Timeout of {millis}ms expired before the positions in topic {topic} could be determined");
            ClientError::Timeout(text.into())
        })??;
        Ok(clients)
    }

    async fn seek_to_end(&mut self, admin: &Admin, topic: &str) -> Result<(), ClientError> {
        let mut all = partitions(admin, topic).await?;
        while all.is_empty() {
            sleep(PAUSE).await;
            all = partitions(admin, topic).await?;
        }
        self.consumer.assign(all.iter().cloned());
        for partition in &all {
            self.consumer.seek_to(partition, OffsetSpec::Latest);
        }
        while all.iter().any(|it| self.consumer.position(it).is_none()) {
            // Records that arrive now were sent by others before the test.
            self.consumer.poll(PAUSE * 10).await?;
        }
        Ok(())
    }

    pub(super) async fn close(mut self) -> Result<(), Exception> {
        self.consumer.commit().await?;
        self.producer.close().await;
        self.consumer.close().await;
        Ok(())
    }
}

fn settings(
    parsed: &Parsed,
    err: &Sink,
) -> Result<(ProducerSettings, ConsumerSettings), Exception> {
    let mut properties = connect::properties_of(parsed.value("command-config")?, err)?;
    for (key, option) in [
        ("bootstrap.servers", "bootstrap-server"),
        ("acks", "producer-acks"),
    ] {
        let value = parsed.value(option)?.unwrap_or_default();
        support::set_from_option(&mut properties, key, option, value, err)?;
    }
    let group = format!("test-group-{}", Timestamp::now().as_millisecond());
    for (key, value) in [
        ("group.id", group.as_str()),
        ("enable.auto.commit", "false"),
        ("auto.offset.reset", "latest"),
        ("fetch.max.wait.ms", "0"),
        ("linger.ms", "0"),
        ("max.block.ms", &i64::MAX.to_string()),
    ] {
        support::set_fixed(&mut properties, key, value, err)?;
    }
    support::check_all(&[Client::Producer, Client::Consumer], &[], &properties, err)?;
    let consumer = ConsumerSettings::of(&properties, err)?;
    Ok((ProducerSettings::of(&properties, err)?, consumer))
}

/// The partitions of `topic`; none if it does not exist.
async fn partitions(admin: &Admin, topic: &str) -> Result<Vec<TopicPartition>, ClientError> {
    admin.list_topics().await.map_err(|error| match error {
        ClientError::Timeout(_) => {
            ClientError::Timeout("Timeout expired while fetching topic metadata".into())
        }
        error => error,
    })?;
    let metadata = admin.cluster().metadata();
    let known = metadata.topics.get(topic).into_iter();
    let partitions = known.flat_map(|known| &known.partitions);
    Ok(partitions
        .map(|it| TopicPartition::new(topic, it.index))
        .collect())
}

async fn create(admin: &Admin, topic: &str, out: &Sink) -> Result<(), Exception> {
    out.line(format_args!(
        "Topic \"{topic}\" does not exist. Will create topic with 1 partition(s) and replication factor = 1"
    ));
    let new = [NewTopic::new(topic).partitions(1).replication_factor(1)];
    let created = admin.create_topics(&new).await;
    let created = created.and_then(|all| all.into_iter().try_for_each(|it| it.result.map(drop)));
    created.map_err(|error| {
        out.line(format_args!("Creation of topic {topic} failed"));
        let cause = Exception::from(error).in_execution();
        cause.in_runtime()
    })
}
