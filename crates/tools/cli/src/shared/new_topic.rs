//! Keeps a mistyped name from creating a topic: the producing tools of `ottla` create one only with `--create-topic`.

use std::{slice, time::Duration};

use ottla_client::{Admin, ClientError, Connector, ErrorCode, NewTopic};
use ottla_config::Properties;
use ottla_types::text::{Quoted, shell_word};
use tokio::time::timeout;

use super::waiting;
use crate::{
    args::{
        argparse::{self, Argument},
        options::{self, Opt},
        suggest::closest,
    },
    io::Sink,
    java::exception::Exception,
    properties::producer::ProducerSettings,
};

const HELP: &str = "Create the topic with the cluster's defaults if it does not exist.";
pub(crate) const OPTION: Opt = options::flag("create-topic", HELP).extension();
pub(crate) const ARGUMENT: Argument = Argument {
    is_extension: true,
    ..argparse::flag("--create-topic", HELP)
};

/// The topic to which a tool writes.
#[derive(Debug)]
pub(crate) struct Destination<'a> {
    pub(crate) topic: &'a str,
    /// Whether `--create-topic` is given.
    pub(crate) may_create: bool,
    pub(crate) client: &'a Connector,
    /// The longest wait for the cluster: the producer's `max.block.ms`.
    pub(crate) patience: Duration,
}

impl<'a> Destination<'a> {
    pub(crate) const fn of(
        producer: &'a ProducerSettings,
        topic: &'a str,
        may_create: bool,
    ) -> Self {
        Self {
            topic,
            may_create,
            client: &producer.client,
            patience: producer.config.max_block,
        }
    }

    /// Whether the tool has to [create](Self::create) the topic. Under the names of Apache Kafka's scripts, brokers may do that
    /// without the option.
    pub(crate) async fn check(&self, err: &Sink) -> Result<bool, Exception> {
        if !err.is_ottla() && !self.may_create {
            return Ok(false);
        }
        let admin = Admin::new(self.client.clone());
        let patience = self.patience.min(self.client.config.api_timeout);
        let Ok(is_missing) = timeout(patience, self.is_missing(&admin)).await else {
            let (topic, millis) = (Quoted(self.topic), patience.as_millis());
            let text = format!("No broker has described the topic {topic} within {millis} ms.");
            return Err(ClientError::Timeout(text.into()).into());
        };
        match is_missing? {
            true if !self.may_create => Err(self.refusal(&admin).await),
            is_missing => Ok(is_missing),
        }
    }

    /// The producer reports every other problem of the topic, such as a missing right.
    async fn is_missing(&self, admin: &Admin) -> Result<bool, ClientError> {
        let found = admin.partitions_by_topic(&[self.topic.to_owned()]).await?;
        let mut errors = found.values().filter_map(|it| it.as_ref().err());
        if !errors.any(|it| it.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)) {
            return Ok(false);
        }
        // The controller knows of a new topic before the brokers do.
        let validated = admin.validate_topic(&NewTopic::new(self.topic)).await;
        Ok(!validated.is_err_and(|error| exists(&error)))
    }

    async fn refusal(&self, admin: &Admin) -> Exception {
        let topics = timeout(waiting::PATIENCE, admin.list_topics()).await;
        let names = topics.iter().flatten().flatten().map(|it| it.name.as_str());
        let suggestion = closest(self.topic, names).map(|it| format!(" Did you mean {it}?"));
        Exception::kafka(format!(
            "The topic {} does not exist.{} To create it, add --create-topic, or run `ottla topics create {}`.",
            Quoted(self.topic),
            suggestion.unwrap_or_default(),
            shell_word(self.topic)
        ))
    }

    pub(crate) async fn create(&self) -> Result<(), Exception> {
        let (admin, topic) = (Admin::new(self.client.clone()), NewTopic::new(self.topic));
        let results = admin.create_topics(slice::from_ref(&topic)).await?;
        let mut errors = results.into_iter().filter_map(|it| it.result.err());
        errors
            .find(|error| !exists(error))
            .map_or(Ok(()), |error| Err(error.into()))
    }

    /// [Checks](Self::check) the topic, and creates it if that is due.
    pub(crate) async fn prepare(&self, err: &Sink) -> Result<(), Exception> {
        if self.check(err).await? {
            self.create().await?;
        }
        Ok(())
    }
}

/// Under the name `ottla`, reading a topic creates it only if the consumer's `properties` ask for that.
pub(crate) fn forbid_creation(properties: &mut Properties, err: &Sink) {
    const KEY: &str = "allow.auto.create.topics";
    if err.is_ottla() && properties.get(KEY).is_none() {
        properties.set(KEY, "false");
    }
}

fn exists(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS)
}
