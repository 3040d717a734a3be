//! Creates a link.

use ottla_client::{
    AlterConfig, ConfigResource, ErrorCode, NewTopic,
    relay::producer_floor::{producer_floor, wait_for_floor},
};
use ottla_types::{
    Saturate,
    cluster_mirror::{STATE_TOPIC, is_link_name},
    system_topics::PRODUCER_ID_FLOOR,
};

use super::{Tool, first_problem};
use crate::{
    Context as _, Failure, Settings, listed,
    report::Round,
    store::{Key, Link},
};

/// The most links of a cluster.
const MAX_LINKS: usize = 100;

impl Tool<'_> {
    /// Creates the link, after a broker has checked its source.
    ///
    /// # Errors
    /// When the link exists with other settings, or the source is too old or has a broker that cannot be reached. No link is left then.
    pub async fn create(&self, settings: &Settings) -> Result<(), Failure> {
        if !is_link_name(&self.name) {
            return Err(Failure::new(
                "The name of a link has 1 to 64 letters, digits, dots, dashes and underscores.",
            ));
        }
        self.load().await?;
        self.reports().await.map_err(|it| {
            it.reworded(format!(
                "The link was not created, since every broker of this cluster must take part in it. {it}"
            ))
        })?;
        let (existing, count) = {
            let records = self.store.read();
            (records.link(&self.name).cloned(), records.links().count())
        };
        match existing.filter(|it| it.cluster.is_some()) {
            Some(link) if link.settings == settings.given => {
                self.say(format_args!(
                    "The link {} exists with these settings.",
                    self.name
                ));
                return Ok(());
            }
            Some(_) => {
                return Err(Failure::new(format!(
                    "The link {} exists. --alter changes its settings.",
                    self.name
                )));
            }
            None if count >= MAX_LINKS => {
                return Err(Failure::new(format!(
                    "A cluster has at most {MAX_LINKS} links."
                )));
            }
            None => self.create_state_topic().await?,
        }
        let mut link = Link {
            settings: settings.given.clone(),
            cluster: None,
            is_paused: false,
        };
        let checked = match self.prepare(&link).await {
            Ok(round) => round,
            Err(failure) => {
                let removed = match self.write(&[(Key::Link(self.name.clone()), None)]).await {
                    Ok(()) => self.await_visible(&[]).await,
                    failed => failed,
                };
                let rest = removed.err().map(|it| format!(" {it}")).unwrap_or_default();
                return Err(failure.reworded(format!("The link was not created. {failure}{rest}")));
            }
        };
        link.cluster.clone_from(&checked.cluster);
        let round = self.store_and_await_round(&link).await;
        let cluster = link.cluster.unwrap_or_default();
        self.say(format_args!(
            "Created the link {} from the cluster {cluster}.",
            self.name
        ));
        let mut round = round?;
        round.remarks.retain(|it| !checked.remarks.contains(it));
        self.show(&round);
        if let Some(text) = round.lockout(|_| true) {
            self.say(format_args!("Note: {text}"));
        }
        if !round.excluded.is_empty() {
            self.say(format_args!("Not selected: {}", listed(&round.excluded)));
        }
        self.await_visible(&[]).await
    }

    /// Lets a broker check the source and find its cluster id, and moves this cluster's producer ids beyond the source's.
    async fn prepare(&self, link: &Link) -> Result<Round, Failure> {
        let round = self.store_and_await_round(link).await?;
        let cluster = round.cluster.clone().ok_or_else(|| first_problem(&round))?;
        let own = self
            .target
            .describe_partitions(&[])
            .await
            .context_at(&self.target, "reach the cluster")?;
        if own.cluster_id.as_ref() == Some(&cluster) {
            return Err(Failure::new(format!(
                "The source has the id of this cluster, {cluster}."
            )));
        }
        self.show(&round);
        let (brokers, action) = (
            ConfigResource::new(ConfigResource::BROKER, ""),
            "raise the producer ids",
        );
        let current = self
            .target
            .describe_configs(std::slice::from_ref(&brokers))
            .await
            .context_at(&self.target, action)?;
        let current = current
            .into_iter()
            .flat_map(|it| it.1)
            .find(|it| it.name == PRODUCER_ID_FLOOR);
        let current = current.and_then(|it| it.value?.trim().parse().ok());
        let floor = producer_floor((self.clock)(), current.map(|it| (it, (self.clock)())));
        let change = [AlterConfig::set(PRODUCER_ID_FLOOR, floor.to_string())];
        self.target
            .alter_configs(&brokers, &change)
            .await
            .context_at(&self.target, action)?;
        wait_for_floor(&self.target, floor, "linked").await?;
        Ok(round)
    }

    async fn create_state_topic(&self) -> Result<(), Failure> {
        if self.store.read().offset > 0 {
            return Ok(());
        }
        // A stop needs this topic, so brokers that are down now count too.
        let brokers = self
            .target
            .describe_cluster(true)
            .await
            .context_at(&self.target, "list the brokers")?
            .nodes
            .len();
        let topic = NewTopic::new(STATE_TOPIC)
            .partitions(1)
            .replication_factor(brokers.min(3).saturate());
        // Small segments are compacted soon, which keeps a broker's start short.
        let topic = topic.config("segment.bytes", "16777216");
        let action = format!("create {STATE_TOPIC}");
        for created in self
            .target
            .create_topics(&[topic])
            .await
            .context_at(&self.target, &action)?
        {
            match created.result {
                Err(error) if error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS) => {}
                result => result.context_at(&self.target, &action)?,
            }
        }
        Ok(())
    }
}
