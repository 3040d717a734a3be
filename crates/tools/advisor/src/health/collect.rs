//! The collection of observations.
//!
//! Responsible for the order and the time limits of the requests, and for what is remembered between checks. Not
//! responsible for their interpretation.
//!
//! A check has three phases, each with a deadline of its own, so that a silent broker cannot use up the time of a later
//! one: all brokers are asked at once, then the quorum is watched, and then the most current broker lists the topics.

mod groups;
mod pool;
mod quorum;
mod survey;
mod topics;
mod transactions;

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures_util::future::join4;
use ottla_client::{Admin, ClientError, Connector, Notices, internal::clock};
use tokio::time::Instant;

use self::pool::{Address, Pool};
use super::{
    Expiring, Health,
    judge::judge,
    observations::{Groups, Observations, QuorumView, Transactions},
    probe,
};
use crate::why::bootstrap_servers;

/// The default time limit of a check.
pub const TIME_LIMIT: Duration = Duration::from_secs(4);
/// The shortest limit in which an idle voter is sure to fetch, and the longest that is of any use.
const LIMITS: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(600));
/// The time for which the results of expensive requests are reused.
const REFRESH_INTERVAL: Duration = Duration::from_secs(60);

/// Checks the health of a cluster. Clones share their connections and their memory.
///
/// A monitor has connections of its own, up to four for each broker. It remembers the addresses of brokers and
/// voters, and repeats expensive requests only once a minute, so keep one for repeated checks.
#[derive(Clone, Debug)]
pub struct Monitor {
    pool: Arc<Pool>,
    memory: Arc<Mutex<Memory>>,
    limit: Duration,
}

#[derive(Debug, Default)]
struct Memory {
    /// The brokers of the last check that found any.
    brokers: Vec<Address>,
    /// The voters of the last quorum that had a leader, with their addresses.
    voters: BTreeMap<i32, Option<String>>,
    settings: topics::Settings,
    /// The time of the last search for topics that the ACLs hide, and its result.
    hidden: Option<(Instant, Option<ClientError>)>,
    transactions: transactions::History,
    /// The time at which the offsets of groups are due to be read again, and the last result.
    groups: Option<(Instant, Groups)>,
    expiring: Vec<Expiring>,
}

impl Monitor {
    /// A monitor with the addresses and the credentials of `admin`. Connects at the first check.
    #[must_use]
    pub fn new(admin: &Admin) -> Self {
        Self {
            pool: Self::pool(admin.cluster().connector(), TIME_LIMIT),
            memory: Arc::default(),
            limit: TIME_LIMIT,
        }
    }

    fn pool(connector: &Connector, limit: Duration) -> Arc<Pool> {
        let mut connector = connector.clone();
        // Failures are part of the verdict.
        connector.config.notices = Notices::default();
        connector.config.request_timeout = limit;
        connector.config.api_timeout = limit;
        Arc::new(Pool::new(connector))
    }

    /// Sets the time limit of a check, within 2 seconds and 10 minutes. Brokers get five eighths of it to answer.
    #[must_use]
    pub fn with_time_limit(mut self, limit: Duration) -> Self {
        self.limit = limit.clamp(LIMITS.0, LIMITS.1);
        self.pool = Self::pool(self.pool.connector(), self.limit);
        self
    }

    /// Replaces the certificates and revocation lists that are checked in addition to those that brokers present.
    pub fn set_expiring(&self, expiring: Vec<Expiring>) {
        self.memory().expiring = expiring;
    }

    /// Checks the cluster. Failures of requests become part of the verdict.
    ///
    /// In a healthy cluster this takes about half a second, in which every voter and broker fetches from the quorum's
    /// leader.
    pub async fn check(&self) -> Health {
        let started = Instant::now();
        // Boxed, since it would make the future of every caller large.
        judge(Box::pin(self.observe(started)).await, started)
    }

    /// Like [`Self::check`], and also writes, reads, commits an offset and commits a transaction through each running broker.
    ///
    /// The probe creates the topic `__ottla_probe`, and replaces it when a broker leads none of its partitions. Its groups and
    /// transactional ids begin with the same name. Each step may take the time limit of a check, and at least 10 seconds.
    pub async fn probe(&self) -> Health {
        let mut started = Instant::now();
        let mut seen = Box::pin(self.observe(started)).await;
        let outcomes = Box::pin(probe::run(self.pool.connector(), &seen, self.limit)).await;
        if outcomes.iter().any(|it| it.result.is_err()) {
            // The brokers may know the cause by now.
            started = Instant::now();
            seen = Box::pin(self.observe(started)).await;
        }
        seen.probe = Some(outcomes);
        judge(seen, started)
    }

    async fn observe(&self, started: Instant) -> Observations {
        let at_ms = clock::wall_ms();
        let eighths = |count| started + self.limit * count / 8;
        let (known, lists_replicas, mut expiring) = {
            let memory = self.memory();
            let hidden = memory.hidden.as_ref();
            let is_due = hidden.is_none_or(|(at, _)| at.elapsed() >= REFRESH_INTERVAL);
            (memory.brokers.clone(), is_due, memory.expiring.clone())
        };
        let plan = survey::Plan {
            known,
            lists_replicas,
            known_from: eighths(1),
            control_after: self.limit / 4,
            fenced_until: eighths(2),
            until: eighths(5),
        };
        let mut survey = survey::run(&self.pool, &plan).await;
        let quorum = quorum::watch(&self.pool, &survey, eighths(6)).await;
        let mut seen = Observations {
            at_ms,
            bootstrap: bootstrap_servers(&self.pool.connector().config),
            brokers: BTreeMap::new(),
            topology: Err(survey.failure()),
            quorum,
            transactions: Transactions::default(),
            groups: Groups::default(),
            expiring: Vec::new(),
            probe: None,
        };
        let deadline = eighths(8);
        let source = loop {
            let Some((id, address)) = quorum::most_current(&survey, &seen.quorum) else {
                break None;
            };
            let source = topics::Source {
                monitor: self,
                id,
                address,
                deadline,
            };
            seen.topology = source.topology().await;
            match &seen.topology {
                Err(ClientError::Disconnected) => survey.lose(id, ClientError::Disconnected),
                _ => break Some(source),
            }
        };
        seen.brokers = survey.brokers(source.as_ref().map(|it| it.id));
        seen.discard_foreign_answers();
        expiring.extend(survey.certificates());
        seen.expiring = expiring;
        if let Some(source) = source {
            self.observe_details(&mut seen, &source, lists_replicas)
                .await;
        }
        if let Err(error) = &seen.topology {
            seen.transactions.omission = Some(error.clone());
        }
        self.remember(&mut seen);
        seen
    }

    async fn observe_details(
        &self,
        seen: &mut Observations,
        source: &topics::Source<'_>,
        has_replicas: bool,
    ) {
        let configured = async {
            match &seen.quorum {
                QuorumView::Leaderless(_) => quorum::configured_voters(source).await,
                _ => BTreeMap::new(),
            }
        };
        let (details, transactions, groups, configured) = join4(
            source.details(seen, has_replicas),
            transactions::search(self, seen, source.deadline),
            groups::search(source, seen),
            configured,
        )
        .await;
        (seen.transactions, seen.groups) = (transactions, groups);
        if let QuorumView::Leaderless(voters) = &mut seen.quorum {
            *voters = configured;
        }
        if let Ok(topology) = &mut seen.topology {
            details.add_to(topology);
        }
    }

    /// Stores the brokers and voters of `seen`, or else completes it with those that are stored.
    fn remember(&self, seen: &mut Observations) {
        let mut memory = self.memory();
        if !seen.brokers.is_empty() {
            let brokers = seen.brokers.values();
            memory.brokers = brokers.map(|it| pool::address_of(&it.node)).collect();
        }
        match &mut seen.quorum {
            QuorumView::Led { quorum, .. } => {
                let voters = quorum.voters.iter().map(|voter| {
                    let endpoint = voter.endpoints.first();
                    (
                        voter.id,
                        endpoint.map(|it| format!("{}:{}", it.host, it.port)),
                    )
                });
                memory.voters = voters.collect();
            }
            QuorumView::Leaderless(voters) if !memory.voters.is_empty() => {
                voters.clone_from(&memory.voters);
            }
            _ => {}
        }
    }

    fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
