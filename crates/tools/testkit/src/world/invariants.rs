//! The checks of the nodes' state. The invariants are listed in the parent module.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use ottla_types::PartitionIndex;

use super::{
    Phase, World,
    clients::{TOPIC, partition},
    replicas,
    timeline::Change,
};
use crate::history::Anomaly;

impl World {
    /// Checks a node after an event (V1, V2, V9, V12, V13).
    pub(super) fn check_node(&mut self, place: usize) {
        let machine = &mut self.machines[place];
        let Some(node) = &machine.node else {
            return;
        };
        node.node().check_invariants();
        node.quorum().check_invariants();
        if let Some(epoch) = node.quorum().leads() {
            let is_new = !self.leaders.contains_key(&epoch.0);
            let leader = *self.leaders.entry(epoch.0).or_insert(place);
            assert_eq!(leader, place, "V1: two controllers in epoch {epoch}");
            if is_new {
                self.report.seen.elections += 1;
                self.timeline.add(self.now, Change::Elected(place, epoch.0));
            }
        }
        let image = node.quorum().image();
        let offset = image.position().offset;
        if offset <= machine.checked {
            return;
        }
        machine.checked = offset;
        assert!(
            self.has_rollback || !machine.is_running() || !node.node().has_older_metadata(),
            "V13: node {} takes its metadata for an older copy",
            place + 1
        );
        if offset > self.image.position().offset {
            self.timeline.compare(self.now, &self.image, image);
            self.image = image.clone();
        }
        // A difference does not go away, so that some images are enough, with the last one.
        if offset.0 % 16 == 0 || self.phase == Phase::Rest {
            let mut hasher = DefaultHasher::new();
            for written in image.snapshot_records() {
                let bytes = written.record.encode(written.version);
                bytes.expect("the version has all fields").hash(&mut hasher);
            }
            let own = hasher.finish();
            let (first, other) = *self.images.entry(offset.0).or_insert((own, place));
            let (one, two) = (other + 1, place + 1);
            assert_eq!(
                first, own,
                "V2: nodes {one} and {two} differ at offset {offset}"
            );
        }
        self.check_electable_replicas(place);
    }

    /// Checks that each replica of a broker that a clean election could choose has all acknowledged records (V9).
    fn check_electable_replicas(&self, place: usize) {
        let Some(node) = self.machines[place].node.as_ref().map(|it| it.node()) else {
            return;
        };
        let id = node.node_id();
        let registration = self.image.cluster().broker(id);
        // The controller judges the replicas of a restarted broker when it registers.
        let is_registered = registration.is_some_and(|it| it.epoch == node.broker_epoch());
        let Some(topic) = self.image.topics().by_name(TOPIC).filter(|_| is_registered) else {
            return;
        };
        for replica in node
            .all_partitions()
            .iter()
            .filter(|it| it.topic() == TOPIC)
        {
            let PartitionIndex(index) = replica.index();
            let state = topic
                .partition(replica.index())
                .expect("partitions are never removed");
            let is_electable =
                state.isr.contains(&id) || state.eligible_leader_replicas.contains(&id);
            let (end, needed) = (
                replica.log().log_end_offset().0,
                self.ledger.acknowledged_end(index),
            );
            assert!(
                !is_electable || end >= needed,
                "V9: broker {id} can be elected for {} with records up to {end} of {needed}: {state:?}",
                partition(index)
            );
        }
    }

    /// The first reason why the cluster is not healthy: a node that does not serve, or a partition that is not fully
    /// replicated.
    pub(super) fn ailment(&self) -> Option<String> {
        for (place, machine) in self.machines.iter().enumerate() {
            let is_active = self
                .image
                .cluster()
                .is_active(machine.config.identity.node_id);
            let serves = machine.is_running() && (is_active || !machine.is_broker());
            if !serves && !machine.stays_down {
                return Some(format!("node {} does not serve", place + 1));
            }
        }
        let mut partitions = self.image.topics().partitions();
        let (topic, index, state) = partitions.find(|(.., it)| {
            let is_moving = !it.adding_replicas.is_empty() || !it.removing_replicas.is_empty();
            it.leader.is_none() || it.isr.len() < it.replicas.len() || is_moving
        })?;
        Some(format!(
            "{}-{index} is not fully replicated: {state:?}",
            topic.name
        ))
    }

    /// Checks the invariants for the end of the run.
    pub(super) fn check_the_end(&mut self) {
        self.report.seen.decisions = self.workload.decisions() + self.report.seen.voter_changes;
        if let Some(ailment) = self.ailment() {
            panic!("V4, V7: {ailment}");
        }
        let nodes = self.machines.iter().enumerate();
        let nodes = nodes.filter_map(|(place, machine)| Some((place, machine.node.as_ref()?)));
        for (place, node) in nodes.clone() {
            self.workload.check(place, node.quorum().image());
            if let Some(voters) = &self.voters {
                voters.check(place, node);
            }
        }
        assert!(self.workload.has_recovered(), "V4: no topic can be created");
        let replicas = replicas::of_clients(nodes.clone());
        for (index, replica) in &replicas {
            self.history.keep(partition(*index), replica.clone());
        }
        let anomalies = self.history.check();
        let first: Vec<String> = anomalies.iter().take(5).map(Anomaly::to_string).collect();
        assert!(first.is_empty(), "V5, V6: {}", first.join("; "));
        let differences = replicas::differences(&self.image, &nodes.collect());
        assert!(differences.is_empty(), "V7: {}", differences.join("; "));
        for (index, replica) in &replicas {
            self.ledger.check_log_start(*index, replica.start);
            if let Some(deliveries) = &self.deliveries {
                deliveries.check(*index, replica, self.ledger.deleted_end(*index));
            }
        }
    }
}
