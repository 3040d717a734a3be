//! Closes drained brokers to new replicas, and reopens them.

use ottla_client::{ClientError, NewTopic, internal::drain_mark};
use ottla_types::ErrorCode;

use super::{BalanceError, Balancer, Event, Goal, Run};

impl Balancer<'_> {
    /// Lets a drained broker get new replicas again. No replica moves back before the next balance.
    ///
    /// # Errors
    /// The errors of [`Admin::alter_configs`](ottla_client::Admin::alter_configs), and [`BalanceError::Unfinished`] while a run drains the broker.
    pub async fn undo_drain(self, broker: i32) -> Result<(), BalanceError> {
        match self.unfinished_run().await? {
            Some(run) if run.goal.emptied().contains(&broker) => {
                Err(BalanceError::Unfinished(Box::new(run)))
            }
            _ => Ok(self.write_record(&drain_mark(broker), None).await?),
        }
    }

    /// Marks the brokers that `goal` empties.
    pub(super) async fn close_brokers(
        self,
        goal: &Goal,
        on_event: &mut impl FnMut(Event),
    ) -> Result<(), ClientError> {
        for broker in goal.emptied() {
            self.write_record(&drain_mark(broker), Some("version:1".to_owned()))
                .await?;
            if !self.refuses_replicas_on(broker).await? {
                on_event(Event::Warning(format!(
                    "The controller has not confirmed that broker {broker} gets no new topics: it is Apache Kafka or an \
                     earlier Ottla, or this user may not create topics. Cordon the broker with cordoned.log.dirs=*, or \
                     repeat the drain just before you stop it."
                )));
            }
        }
        Ok(())
    }

    /// Whether the controller would refuse a topic on `broker`. No topic is created.
    async fn refuses_replicas_on(self, broker: i32) -> Result<bool, ClientError> {
        let topic = NewTopic::new(drain_mark(broker)).assignments([(0, vec![broker])].into());
        match self.admin.validate_topic(&topic).await {
            Ok(_) => Ok(false),
            Err(error) if error.code().is_none() => Err(error),
            // A fenced broker cannot have the only replica, but still gets others.
            Err(error) => Ok(error.code() == Some(ErrorCode::INVALID_REPLICA_ASSIGNMENT)
                && !error.to_string().contains("fenced")),
        }
    }

    /// Removes the marks of a cancelled run. A broker that is already empty stays drained.
    pub(super) async fn reopen_brokers(self, run: &Run) -> Result<(), ClientError> {
        if !run.is_automatic() {
            for broker in self.not_yet_empty(&run.goal).await? {
                self.write_record(&drain_mark(broker), None).await?;
            }
        }
        Ok(())
    }

    /// The brokers that `goal` empties, and that still have replicas.
    pub(super) async fn not_yet_empty(self, goal: &Goal) -> Result<Vec<i32>, ClientError> {
        let mut brokers = goal.emptied();
        if !brokers.is_empty() {
            let metadata = self.admin.describe_all_partitions().await?;
            let partitions = || metadata.topics.values().flat_map(|it| &it.partitions);
            brokers.retain(|id| partitions().any(|it| it.replicas.contains(id)));
        }
        Ok(brokers)
    }
}
