//! A plan and its changes.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
};

use ottla_client::{
    Secret,
    admin::{acls::Acl, credentials::ScramMechanism},
};
use ottla_operations::cluster_file::{ClusterFile, Subject, Topic};
use ottla_types::delivery::TARGET;

/// The changes that take a cluster to the state of the files.
#[derive(Debug, Default)]
pub(super) struct Plan {
    pub(super) changes: Vec<Change>,
    /// The reasons why the plan cannot run.
    pub(super) obstacles: Vec<String>,
    /// Differences that stay, and checks that were not made.
    pub(super) notes: Vec<String>,
    /// All ACLs of the cluster, if the files describe rights.
    pub(super) acls: BTreeSet<Acl>,
    /// The mechanisms of all SCRAM users, if the files describe passwords.
    pub(super) credentials: BTreeMap<String, BTreeSet<ScramMechanism>>,
}

impl Plan {
    pub(super) fn add(&mut self, subject: Subject, action: Action, losses: Vec<String>) {
        self.changes.push(Change {
            subject,
            action,
            losses,
        });
    }

    /// Adds an obstacle, with the line of the files that it concerns.
    pub(super) fn refuse(&mut self, file: &ClusterFile, subject: &Subject, reason: impl Display) {
        self.obstacles.push(obstacle(file, subject, reason));
    }

    /// The number of changes that lose something.
    pub(super) fn losses(&self) -> usize {
        self.changes
            .iter()
            .filter(|it| !it.losses.is_empty())
            .count()
    }

    /// The changes of each phase, in the order in which they run.
    pub(super) fn phases(&self) -> BTreeMap<Phase, Vec<&Change>> {
        let mut phases: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for change in &self.changes {
            phases
                .entry(change.action.phase())
                .or_default()
                .push(change);
        }
        phases
    }
}

pub(super) fn obstacle(file: &ClusterFile, subject: &Subject, reason: impl Display) -> String {
    let reason = reason.to_string();
    match file.place(subject, &reason) {
        Some(place) => format!("{place}: {subject}: {reason}"),
        None => format!("{subject}: {reason}"),
    }
}

#[derive(Debug)]
pub(super) struct Change {
    pub(super) subject: Subject,
    pub(super) action: Action,
    /// The things that the change loses, each as a sentence. They need consent.
    pub(super) losses: Vec<String>,
}

#[derive(Debug)]
pub(super) enum Action {
    CreateTopic(Topic),
    AddPartitions {
        from: i32,
        to: i32,
    },
    /// `from` has the fewest and the most replicas of a partition.
    SetReplicas {
        from: [i16; 2],
        to: i16,
    },
    DeleteTopic,
    Configure(Phase, Vec<Difference<String>>),
    SetQuotas(Vec<Difference<f64>>),
    Grant(Vec<Acl>),
    Revoke(Vec<Acl>),
    SetPassword(NewPassword),
    /// Deletes credentials. `is_last` says that the user keeps none.
    DeleteCredentials {
        mechanisms: BTreeSet<ScramMechanism>,
        is_last: bool,
    },
}

#[derive(Debug)]
pub(super) struct NewPassword {
    pub(super) password: Secret,
    /// The mechanisms, in the order in which they get the password.
    pub(super) mechanisms: Vec<ScramMechanism>,
    pub(super) is_new_user: bool,
}

/// The steps of a run, in their order.
///
/// Topics change before any rights do, since those could take the caller's own access to them. Rights are granted before a
/// user can log in, and before others are revoked. Moves come last, since they may take hours.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    /// A topic sets its own retention or cleanup policy before the default that it has inherited so far changes.
    SettingsBeforeDefaults,
    BrokerDefaults,
    CreateTopics,
    /// The target of a waiting topic must exist.
    CreateWaitingTopics,
    Settings,
    Partitions,
    DeleteTopics,
    Quotas,
    Grants,
    Passwords,
    DeleteCredentials,
    Revocations,
    Replicas,
    /// A higher `min.insync.replicas` would block writes while the new replicas catch up.
    SettingsAfterMoves,
}

impl Action {
    pub(super) fn phase(&self) -> Phase {
        match self {
            Self::CreateTopic(topic) if topic.config.contains_key(TARGET) => {
                Phase::CreateWaitingTopics
            }
            Self::CreateTopic(_) => Phase::CreateTopics,
            Self::AddPartitions { .. } => Phase::Partitions,
            Self::SetReplicas { .. } => Phase::Replicas,
            Self::DeleteTopic => Phase::DeleteTopics,
            Self::Configure(phase, _) => *phase,
            Self::SetQuotas(_) => Phase::Quotas,
            Self::Grant(_) => Phase::Grants,
            Self::Revoke(_) => Phase::Revocations,
            Self::SetPassword(_) => Phase::Passwords,
            Self::DeleteCredentials { .. } => Phase::DeleteCredentials,
        }
    }
}

/// A key whose value changes. `None` stands for a key that is not set.
#[derive(Clone, Debug)]
pub(super) struct Difference<V> {
    pub(super) key: String,
    pub(super) old: Option<V>,
    pub(super) new: Option<V>,
}

pub(super) fn differences<V: Clone + PartialEq>(
    old: &BTreeMap<String, V>,
    new: &BTreeMap<String, V>,
) -> Vec<Difference<V>> {
    let keys = BTreeSet::from_iter(old.keys().chain(new.keys())).into_iter();
    let changed = keys.filter(|key| old.get(*key) != new.get(*key));
    let differences = changed.map(|key| Difference {
        key: key.clone(),
        old: old.get(key).cloned(),
        new: new.get(key).cloned(),
    });
    differences.collect()
}
