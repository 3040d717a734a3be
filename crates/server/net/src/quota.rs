//! Limits on the number of connections.

use std::{collections::BTreeMap, fmt, net::IpAddr, sync::Arc};

use ottla_types::text::counted;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tracing::{info, warn};

use crate::{
    listener::ListenerRole,
    outages::{Ongoing, Outages},
    wakers::{Mailbox, Registration},
};

/// Counts the connections of all listeners that share it. Clones share the count.
///
/// As in Apache Kafka, a connection above the limit of the broker waits, and one above the limit of its
/// address is closed. Clients cannot lock out other nodes: see [`ListenerRole`].
#[derive(Clone, Debug)]
pub struct ConnectionQuota {
    shared: Arc<Shared>,
}

/// The limits of a [`ConnectionQuota`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuotaLimits {
    /// Connections in all (`max.connections`).
    pub connections: usize,
    /// Connections from one address (`max.connections.per.ip`).
    pub per_address: usize,
    /// Exceptions from `per_address` (`max.connections.per.ip.overrides`).
    pub overrides: BTreeMap<IpAddr, usize>,
}

/// File descriptors that connections share with other users.
pub trait DescriptorBudget: fmt::Debug + Send + Sync {
    /// Notes that the quota has `open` connections, and returns the number of descriptors for all of its connections.
    /// It is called before a connection is admitted, and whenever their number changes. The quota is locked meanwhile, so
    /// the call must neither block nor use the quota.
    fn claim(&self, open: usize) -> usize;
}

impl Default for QuotaLimits {
    fn default() -> Self {
        Self {
            connections: usize::MAX,
            per_address: usize::MAX,
            overrides: BTreeMap::new(),
        }
    }
}

impl ConnectionQuota {
    /// A quota with these limits and no connections.
    #[must_use]
    pub fn new(limits: QuotaLimits) -> Self {
        Self {
            shared: Arc::new(Shared {
                counts: Mutex::new(Counts {
                    controller_limits: limits.clone(),
                    limits,
                    descriptors: usize::MAX,
                    ..Counts::default()
                }),
                changed: Notify::new(),
                by_listener: watch::Sender::default(),
                waits: Outages::default(),
                rejections: Outages::default(),
            }),
        }
    }

    /// A quota that refuses nothing.
    #[must_use]
    pub fn unlimited() -> Self {
        Self::new(QuotaLimits::default())
    }

    /// Changes the limits. Connections that exist stay. Controller listeners keep the first limits, so that an operator can
    /// take a wrong change back through them.
    pub fn set_limits(&self, limits: QuotaLimits) {
        self.shared.counts.lock().limits = limits;
        self.shared.changed.notify_waiters();
    }

    /// Sets the limits of single listeners, by name. Further connections of such a listener wait, whatever its role.
    /// Connections that exist stay.
    pub fn set_listener_limits(&self, limits: BTreeMap<String, usize>) {
        self.shared.by_listener.send_replace(limits);
    }

    pub(crate) fn listener_limits(&self) -> watch::Receiver<BTreeMap<String, usize>> {
        self.shared.by_listener.subscribe()
    }

    /// Sets the number of file descriptors for the connections of all roles. A sixteenth of them is reserved for
    /// controller listeners, and another one for these and the inter-broker listener.
    pub fn set_descriptors(&self, descriptors: usize) {
        self.shared.counts.lock().descriptors = descriptors;
        self.shared.changed.notify_waiters();
    }

    /// Takes the number of file descriptors from `budget`, instead of [`Self::set_descriptors`]. The same parts of it
    /// are reserved.
    pub fn share_descriptors(&self, budget: Arc<dyn DescriptorBudget>) {
        self.shared.counts.lock().budget = Some(budget);
        self.retry_waiting();
    }

    /// Lets waiting connections try again. Call it when the [`DescriptorBudget`] may have grown.
    pub fn retry_waiting(&self) {
        self.shared.changed.notify_waiters();
    }

    /// Closes the least recently used connections of clients until the broker is within its limit.
    pub fn close_excess(&self) {
        let mut counts = self.shared.counts.lock();
        let (limit, excess) = (counts.limits.connections, counts.take_excess());
        drop(counts);
        if !excess.is_empty() {
            let count = excess.len();
            info!(
                "Closing {} to stay within max.connections={limit}.",
                counted(count, "least recently used client connection")
            );
            excess.iter().for_each(|mailbox| mailbox.evict());
        }
    }

    /// Connections that exist.
    #[must_use]
    pub fn open(&self) -> usize {
        self.shared.counts.lock().open()
    }

    /// A permit for a connection from `address`. Waits while the broker has its maximum of connections;
    /// `None` if the address has its maximum.
    pub(crate) async fn acquire(&self, address: IpAddr, role: ListenerRole) -> Option<Permit> {
        let address = address.to_canonical();
        let mut waiting = None;
        loop {
            // Created before the check, so that no change between the two is missed.
            let changed = self.shared.changed.notified();
            match self.try_acquire(address, role) {
                Answer::Permit(permit) => {
                    if role == ListenerRole::InterBroker {
                        self.close_excess();
                    }
                    return Some(permit);
                }
                Answer::AddressFull { limit } => {
                    self.report_rejected(address, limit);
                    return None;
                }
                Answer::Full { limit, setting } => {
                    waiting.get_or_insert_with(|| self.report_full(address, role, limit, setting));
                    changed.await;
                }
            }
        }
    }

    pub(crate) fn waits(&self) -> &Outages {
        &self.shared.waits
    }

    fn report_rejected(&self, address: IpAddr, limit: usize) {
        let end = format!("Connections from {address} are no longer being rejected.");
        self.shared.rejections.report(end, || {
            info!(
                "Rejected connection from {address}, address already has the configured maximum of {limit} \
                 connections. Close unused ones, or raise max.connections.per.ip or max.connections.per.ip.overrides."
            );
        });
    }

    fn report_full(
        &self,
        address: IpAddr,
        role: ListenerRole,
        limit: usize,
        setting: &str,
    ) -> Ongoing {
        let server = match role {
            ListenerRole::Controller => "controller",
            ListenerRole::Client | ListenerRole::InterBroker => "broker",
        };
        let end = format!("Connections to the {server} no longer wait because of {setting}.");
        let warning = format!(
            "A connection from {address} waits: the {server} has its maximum of {limit} connections. Close \
                 unused ones, or raise {setting}."
        );
        self.shared.waits.warn(end, warning, |it| warn!("{it}"))
    }

    fn try_acquire(&self, address: IpAddr, role: ListenerRole) -> Answer {
        let address = address.to_canonical();
        let mut counts = self.shared.counts.lock();
        let from_address = counts
            .of(role)
            .by_address
            .get(&address)
            .copied()
            .unwrap_or(0);
        let limits = match role {
            ListenerRole::Controller => &counts.controller_limits,
            ListenerRole::Client | ListenerRole::InterBroker => &counts.limits,
        };
        let per_address = limits.overrides.get(&address);
        let limit = *per_address.unwrap_or(&limits.per_address);
        if from_address >= limit {
            return Answer::AddressFull { limit };
        }
        let limit = limits.connections;
        if role != ListenerRole::InterBroker && counts.of(role).open >= limit {
            let setting = "max.connections";
            return Answer::Full { limit, setting };
        }
        counts.claim_descriptors();
        let limit = counts.descriptors_for(role);
        if counts.open() >= limit {
            let setting = "the limit of open files (ulimit -n)";
            return Answer::Full { limit, setting };
        }
        let count = counts.of(role);
        count.open += 1;
        count.by_address.insert(address, from_address + 1);
        counts.claim_descriptors();
        Answer::Permit(Permit {
            quota: self.clone(),
            address,
            role,
            evictable_id: None,
        })
    }
}

/// Counts a connection in its quota until it is dropped.
#[derive(Debug)]
pub(crate) struct Permit {
    quota: ConnectionQuota,
    address: IpAddr,
    role: ListenerRole,
    evictable_id: Option<u64>,
}

impl Permit {
    /// Lets the quota close the connection, if it is one of a client.
    pub(crate) fn attach(&mut self, connection: &Registration) {
        if self.role == ListenerRole::Client {
            let mut counts = self.quota.shared.counts.lock();
            let id = counts.next_id;
            counts.next_id += 1;
            counts
                .evictable
                .insert(id, Arc::clone(connection.mailbox()));
            self.evictable_id = Some(id);
        }
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut counts = self.quota.shared.counts.lock();
        if let Some(id) = self.evictable_id
            && counts.evictable.remove(&id).is_none()
        {
            counts.evicted -= 1;
        }
        let Count { open, by_address } = counts.of(self.role);
        *open -= 1;
        if let Some(count) = by_address.get_mut(&self.address) {
            *count -= 1;
            if *count == 0 {
                by_address.remove(&self.address);
            }
        }
        counts.claim_descriptors();
        drop(counts);
        self.quota.shared.changed.notify_waiters();
    }
}

#[derive(Debug)]
enum Answer {
    Permit(Permit),
    AddressFull { limit: usize },
    Full { limit: usize, setting: &'static str },
}

#[derive(Debug)]
struct Shared {
    counts: Mutex<Counts>,
    changed: Notify,
    by_listener: watch::Sender<BTreeMap<String, usize>>,
    waits: Outages,
    rejections: Outages,
}

#[derive(Debug, Default)]
struct Counts {
    limits: QuotaLimits,
    controller_limits: QuotaLimits,
    descriptors: usize,
    budget: Option<Arc<dyn DescriptorBudget>>,
    broker: Count,
    controller: Count,
    /// The connections of clients, except the evicted ones.
    evictable: BTreeMap<u64, Arc<Mailbox>>,
    next_id: u64,
    /// Connections that were told to close, and are still counted.
    evicted: usize,
}

#[derive(Debug, Default)]
struct Count {
    open: usize,
    by_address: BTreeMap<IpAddr, usize>,
}

impl Counts {
    fn open(&self) -> usize {
        self.broker.open + self.controller.open
    }

    fn of(&mut self, role: ListenerRole) -> &mut Count {
        match role {
            ListenerRole::Controller => &mut self.controller,
            ListenerRole::Client | ListenerRole::InterBroker => &mut self.broker,
        }
    }

    fn claim_descriptors(&mut self) {
        if let Some(budget) = &self.budget {
            self.descriptors = budget.claim(self.open());
        }
    }

    /// The number of connections of all roles at which those of `role` wait.
    fn descriptors_for(&self, role: ListenerRole) -> usize {
        let reserve = self.descriptors / 16;
        match role {
            ListenerRole::Controller => self.descriptors,
            ListenerRole::InterBroker => self.descriptors - reserve,
            ListenerRole::Client => self.descriptors - 2 * reserve,
        }
    }

    /// Chooses the connections to evict.
    fn take_excess(&mut self) -> Vec<Arc<Mailbox>> {
        let excess = (self.broker.open - self.evicted).saturating_sub(self.limits.connections);
        if excess == 0 {
            return Vec::new();
        }
        let mut by_use: Vec<_> = self
            .evictable
            .iter()
            .map(|(id, mailbox)| (mailbox.active_at(), *id))
            .collect();
        by_use.sort_unstable();
        by_use.truncate(excess);
        self.evicted += by_use.len();
        by_use
            .iter()
            .filter_map(|(_, id)| self.evictable.remove(id))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use ottla_types::Mono;

    use super::{
        ListenerRole::{Client, Controller, InterBroker},
        *,
    };
    use crate::Wakers;

    fn address(last: u8) -> IpAddr {
        IpAddr::from([10, 0, 0, last])
    }

    fn permit(answer: Answer) -> Permit {
        match answer {
            Answer::Permit(permit) => permit,
            full => panic!("{full:?}"),
        }
    }

    #[test]
    fn a_change_of_the_limits_cannot_close_a_controller_listener() {
        let quota = ConnectionQuota::unlimited();
        quota.set_limits(QuotaLimits {
            connections: 0,
            per_address: 0,
            overrides: BTreeMap::new(),
        });
        assert!(matches!(
            quota.try_acquire(address(1), Client),
            Answer::AddressFull { .. }
        ));
        permit(quota.try_acquire(address(1), Controller));
    }

    #[test]
    fn counts_in_all_and_by_address() {
        let quota = ConnectionQuota::new(QuotaLimits {
            connections: 4,
            per_address: 1,
            overrides: BTreeMap::from([(address(2), 2), (address(3), 0)]),
        });
        let first = permit(quota.try_acquire(address(1), Client));
        assert!(matches!(
            quota.try_acquire(address(1), Client),
            Answer::AddressFull { .. }
        ));
        assert!(matches!(
            quota.try_acquire(address(3), Client),
            Answer::AddressFull { .. }
        ));
        let mapped = IpAddr::from(std::net::Ipv4Addr::new(10, 0, 0, 2).to_ipv6_mapped());
        let second = permit(quota.try_acquire(mapped, Client));
        let third = permit(quota.try_acquire(address(2), Client));
        assert!(matches!(
            quota.try_acquire(address(2), Client),
            Answer::AddressFull { .. }
        ));
        let fourth = permit(quota.try_acquire(address(4), Client));
        assert!(matches!(
            quota.try_acquire(address(5), Client),
            Answer::Full { .. }
        ));
        assert_eq!(quota.open(), 4);

        drop(first);
        assert!(matches!(
            quota.try_acquire(address(5), Client),
            Answer::Permit(_)
        ));
        drop((second, third, fourth));
        assert_eq!(quota.open(), 0);
        assert!(quota.shared.counts.lock().broker.by_address.is_empty());
    }

    #[test]
    fn descriptors_are_reserved_for_other_nodes() {
        let quota = ConnectionQuota::unlimited();
        quota.set_descriptors(32);
        let mut permits = Vec::new();
        for (role, total) in [(Client, 28), (InterBroker, 30), (Controller, 32)] {
            while let Answer::Permit(permit) = quota.try_acquire(address(1), role) {
                permits.push(permit);
            }
            assert_eq!(permits.len(), total);
        }
    }

    #[derive(Debug, Default)]
    struct Budget {
        open: Mutex<usize>,
        descriptors: Mutex<usize>,
    }

    impl DescriptorBudget for Budget {
        fn claim(&self, open: usize) -> usize {
            *self.open.lock() = open;
            *self.descriptors.lock()
        }
    }

    #[tokio::test]
    async fn a_connection_waits_until_the_budget_has_grown() {
        let (quota, budget) = (ConnectionQuota::unlimited(), Arc::new(Budget::default()));
        quota.share_descriptors(budget.clone());
        let mut waiting = std::pin::pin!(quota.acquire(address(1), Client));
        let mut context = std::task::Context::from_waker(std::task::Waker::noop());
        assert!(waiting.as_mut().poll(&mut context).is_pending());
        *budget.descriptors.lock() = 1;
        quota.retry_waiting();
        let permit = waiting.await.unwrap();
        assert_eq!(*budget.open.lock(), 1);
        drop(permit);
        assert_eq!(*budget.open.lock(), 0);
    }

    #[tokio::test]
    async fn a_broker_replaces_the_least_recently_used_client() {
        let quota = ConnectionQuota::new(QuotaLimits {
            connections: 3,
            ..QuotaLimits::default()
        });
        let wakers = Wakers::new();
        let clients = [20, 10, 30].map(|active_at| {
            let connection = wakers.register(wakers.new_group());
            connection.mailbox().set_active_at(Mono(active_at));
            let mut permit = permit(quota.try_acquire(address(1), Client));
            permit.attach(&connection);
            (connection, permit)
        });
        let evicted = || clients.each_ref().map(|(it, _)| it.mailbox().is_evicted());
        let _controller = quota.acquire(address(1), Controller).await.unwrap();
        assert_eq!(evicted(), [false; 3]);
        let _first = quota.acquire(address(1), InterBroker).await.unwrap();
        assert_eq!(evicted(), [false, true, false]);
        let _second = quota.acquire(address(1), InterBroker).await.unwrap();
        assert_eq!(evicted(), [true, true, false]);
        drop(clients);
        assert_eq!(quota.shared.counts.lock().evicted, 0);
    }
}
