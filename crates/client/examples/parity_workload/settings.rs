//! Translates the properties of Apache Kafka's clients that the scenario uses.

use std::time::Duration;

use ottla_client::{
    Acks, Assignor, AutoOffsetReset, ClientConfig, ConsumerConfig, GroupProtocol, Isolation,
    Notices, ProducerConfig, TransactionConfig,
};

use crate::Failure;

/// The settings of a producer or consumer.
pub(crate) struct Settings {
    pub(crate) client: ClientConfig,
    pub(crate) producer: ProducerConfig,
    /// The transactional id is empty unless the producer is transactional.
    pub(crate) transactions: TransactionConfig,
    pub(crate) consumer: ConsumerConfig,
    pub(crate) protocol: GroupProtocol,
}

impl Settings {
    /// Parses `KEY=VALUE` words, of which the first is `bootstrap.servers`.
    pub(crate) fn parse(name: &str, properties: &str) -> Result<Self, Failure> {
        let mut words = properties.split(' ');
        let servers = words
            .next()
            .and_then(|word| word.strip_prefix("bootstrap.servers="));
        let mut client = ClientConfig::new(servers.ok_or("bootstrap.servers must be first")?)?;
        name.clone_into(&mut client.client_id);
        let name = name.to_owned();
        client.notices = Notices::new(move |notice| eprintln!("{name}: {}", notice.text));
        let mut settings = Self {
            client,
            producer: ProducerConfig::default(),
            transactions: TransactionConfig::new(""),
            consumer: ConsumerConfig::default(),
            protocol: GroupProtocol::default(),
        };
        for word in words {
            let (key, value) = word.split_once('=').ok_or("a property without a value")?;
            settings.set(key, value)?;
        }
        Ok(settings)
    }

    fn set(&mut self, key: &str, value: &str) -> Result<(), Failure> {
        let millis = || value.parse().map(Duration::from_millis);
        let (producer, consumer) = (&mut self.producer, &mut self.consumer);
        match (key, value) {
            ("metadata.max.age.ms", _) => self.client.metadata_max_age = millis()?,
            ("request.timeout.ms", _) => self.client.request_timeout = millis()?,
            ("acks", "0") => producer.acks = Acks::None,
            ("acks", "1") => producer.acks = Acks::Leader,
            ("acks", "all") => producer.acks = Acks::All,
            ("enable.idempotence", _) => producer.idempotent = value.parse()?,
            ("batch.size", _) => producer.batch_size = value.parse()?,
            ("delivery.timeout.ms", _) => producer.delivery_timeout = millis()?,
            ("max.block.ms", _) => producer.max_block = millis()?,
            ("transactional.id", _) => self.transactions.transactional_id = value.into(),
            ("transaction.timeout.ms", _) => self.transactions.timeout = millis()?,
            // The Java client has no such property: it uses the cluster's version.
            ("transaction.version", "1") => self.transactions.allow_version_2 = false,
            ("group.id", _) => consumer.group_id = Some(value.into()),
            ("group.instance.id", _) => consumer.group_instance_id = Some(value.into()),
            ("group.protocol", "consumer") => self.protocol = GroupProtocol::Consumer(None),
            ("partition.assignment.strategy", _) if value.ends_with(".RangeAssignor") => {
                self.protocol = GroupProtocol::Classic(vec![Assignor::Range]);
            }
            ("partition.assignment.strategy", _)
                if value.ends_with(".CooperativeStickyAssignor") =>
            {
                self.protocol = GroupProtocol::Classic(vec![Assignor::CooperativeSticky]);
            }
            ("heartbeat.interval.ms", _) => consumer.heartbeat_interval = millis()?,
            ("session.timeout.ms", _) => consumer.session_timeout = millis()?,
            ("auto.commit.interval.ms", _) => consumer.auto_commit = Some(millis()?),
            ("auto.offset.reset", "earliest") => {
                consumer.auto_offset_reset = AutoOffsetReset::Earliest;
            }
            ("isolation.level", "read_committed") => consumer.isolation = Isolation::ReadCommitted,
            ("fetch.min.bytes", _) => consumer.fetch_min_bytes = value.parse()?,
            _ => return Err(format!("{key}={value} is not supported").into()),
        }
        Ok(())
    }
}
