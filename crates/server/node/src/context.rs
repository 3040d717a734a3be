//! [`NodeContext`]: the identity, configuration and metadata that all parts of a node read.

mod agent;
mod schemas;

use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicBool, AtomicI32, AtomicI64, AtomicU64, Ordering},
};

use arc_swap::ArcSwap;
use ottla_config::{BrokerConfig, ConfigMap, Described};
use ottla_interbroker::Address;
use ottla_metadata::{
    Image,
    state::{Broker, ConfigKind},
};
use ottla_records::OutputLimit;
use ottla_security::acl::Authorizer;
use ottla_types::{BrokerEpoch, BrokerId, Mono, Offset, Saturate};

pub(crate) use self::agent::Delegation;
pub use self::{
    agent::{PolicyAgent, PolicyQuery, PolicyVerdict},
    schemas::{CatchUp, RecordValidator, SchemaFault, SchemaValidator},
};
use crate::health::ProblemBoard;

/// The state that all parts of a node share. Reading it takes no lock.
#[derive(Debug)]
pub(crate) struct NodeContext {
    node_id: BrokerId,
    static_config: BrokerConfig,
    config: ArcSwap<BrokerConfig>,
    output_limit: OutputLimit,
    authorizer: Option<Authorizer>,
    delegation: Option<Delegation>,
    image: Arc<ArcSwap<Image>>,
    /// When the image was published, as a [`Mono`].
    published_at: AtomicU64,
    broker_epoch: AtomicI64,
    active_controller: AtomicI32,
    serves_tiering: AtomicBool,
    problems: ProblemBoard,
}

impl NodeContext {
    /// The context of a node that has no metadata and is not registered yet.
    pub(crate) fn new(config: BrokerConfig) -> Self {
        let (authorizer, delegation) = match config.authorizer() {
            Some(authorizer) if config.asks_opa() => {
                let agent = OnceLock::new();
                (None, Some(Delegation { authorizer, agent }))
            }
            authorizer => (authorizer, None),
        };
        Self {
            node_id: config.identity.node_id,
            output_limit: OutputLimit(config.logs.decompressed_max_bytes.saturate()),
            authorizer,
            delegation,
            image: Arc::new(ArcSwap::from_pointee(Image::default())),
            active_controller: AtomicI32::new(BrokerId::NONE.0),
            published_at: AtomicU64::new(0),
            broker_epoch: AtomicI64::new(-1),
            serves_tiering: AtomicBool::new(false),
            problems: ProblemBoard::default(),
            config: ArcSwap::from_pointee(config.clone()),
            static_config: config,
        }
    }

    pub(crate) const fn node_id(&self) -> BrokerId {
        self.node_id
    }

    pub(crate) const fn problems(&self) -> &ProblemBoard {
        &self.problems
    }

    /// The published metadata image.
    pub(crate) fn image(&self) -> Arc<Image> {
        self.image.load_full()
    }

    /// Replaces the published image.
    pub(crate) fn publish(&self, now: Mono, image: Arc<Image>) {
        self.image.store(image);
        self.published_at.store(now.0, Ordering::Release);
    }

    /// When the image was published. An idle controller commits a no-op record every 500 ms by default.
    pub(crate) fn published_at(&self) -> Mono {
        Mono(self.published_at.load(Ordering::Acquire))
    }

    /// The authorizer, unless ACLs are turned off.
    pub(crate) const fn authorizer(&self) -> Option<&Authorizer> {
        self.authorizer.as_ref()
    }

    /// Set if an agent decides in place of the ACLs.
    pub(crate) const fn delegation(&self) -> Option<&Delegation> {
        self.delegation.as_ref()
    }

    /// Whether ACLs apply but are not loaded yet. The first published image has all that were committed when this
    /// node joined the quorum.
    pub(crate) fn awaits_acls(&self) -> bool {
        self.authorizer.is_some() && !has_metadata(&self.image.load())
    }

    /// The cell that holds the published image.
    pub(crate) const fn image_cell(&self) -> &Arc<ArcSwap<Image>> {
        &self.image
    }

    /// The effective configuration: the static one, overridden by the dynamic configuration of the cluster.
    pub(crate) fn config(&self) -> Arc<BrokerConfig> {
        self.config.load_full()
    }

    /// A value of the effective configuration. Unlike [`Self::config`], this changes no shared reference count.
    pub(crate) fn setting<T>(&self, read: impl FnOnce(&BrokerConfig) -> T) -> T {
        read(&self.config.load())
    }

    pub(crate) fn set_config(&self, config: BrokerConfig) {
        self.config.store(Arc::new(config));
    }

    /// The configuration with which the node was started.
    pub(crate) const fn static_config(&self) -> &BrokerConfig {
        &self.static_config
    }

    /// The maximum size of a decompressed batch.
    pub(crate) const fn output_limit(&self) -> OutputLimit {
        self.output_limit
    }

    /// Epoch of this broker's registration, -1 before it is registered.
    pub(crate) fn broker_epoch(&self) -> BrokerEpoch {
        BrokerEpoch(self.broker_epoch.load(Ordering::Acquire))
    }

    /// The leader of the metadata quorum; `NONE` while it is not known.
    pub(crate) fn active_controller(&self) -> BrokerId {
        BrokerId(self.active_controller.load(Ordering::Acquire))
    }

    pub(crate) fn set_active_controller(&self, id: BrokerId) {
        self.active_controller.store(id.0, Ordering::Release);
    }

    pub(crate) fn set_broker_epoch(&self, epoch: BrokerEpoch) {
        self.broker_epoch.store(epoch.0, Ordering::Release);
    }

    /// Whether tiered storage is enabled, and the node has an object store.
    pub(crate) fn serves_tiering(&self) -> bool {
        self.serves_tiering.load(Ordering::Acquire)
    }

    pub(crate) fn serve_tiering(&self) {
        self.serves_tiering.store(true, Ordering::Release);
    }

    /// The registration of this process in an image; `None` if the image is older.
    pub(crate) fn own_registration<'a>(&self, image: &'a Image) -> Option<&'a Broker> {
        let own = image.cluster().broker(self.node_id);
        own.filter(|own| own.epoch == self.broker_epoch())
    }

    /// Whether a listener is bound to all addresses and `advertised.listeners` is not set.
    pub(crate) fn advertises_local_address(&self, listener: &str) -> bool {
        let listeners = &self.config.load().listeners;
        !listeners.advertised_given
            && listeners
                .listeners
                .iter()
                .find(|endpoint| endpoint.listener == listener)
                .is_some_and(|endpoint| {
                    matches!(endpoint.host.as_deref(), None | Some("" | "0.0.0.0" | "::"))
                })
    }

    /// Address at which this broker reaches another one, or itself.
    pub(crate) fn address_of(&self, broker: BrokerId) -> Option<Address> {
        let image = self.image();
        let listeners = &self.static_config.listeners;
        let endpoint = image
            .cluster()
            .broker(broker)?
            .listener(&listeners.inter_broker)?;
        let advertised = Address {
            host: endpoint.host.clone(),
            port: endpoint.port,
        };
        if broker != self.node_id || self.verifies_host_names() {
            return Some(advertised);
        }
        // The advertised address may be one that works only from outside, such as that of a container.
        let mut own = listeners.listeners.iter();
        let own = own.find(|own| own.listener == listeners.inter_broker);
        let (host, port) = own.map_or((None, 0), |own| (own.host.as_deref(), own.port));
        Some(Address {
            host: match host {
                None | Some("" | "0.0.0.0" | "::") => LOOPBACK.to_owned(),
                Some(host) => host.to_owned(),
            },
            port: if port == 0 { advertised.port } else { port },
        })
    }

    /// Whether connections between brokers need the advertised name: certificates and Kerberos principals contain it.
    fn verifies_host_names(&self) -> bool {
        let config = self.config.load();
        let mechanism = || config.text("sasl.mechanism.inter.broker.protocol");
        let protocol = config.listeners.protocol_of(&config.listeners.inter_broker);
        protocol.is_some_and(|it| {
            it.uses_tls() || it.uses_sasl() && mechanism().as_deref() == Some("GSSAPI")
        })
    }

    /// The configuration of a topic as responses show it.
    pub(crate) fn describe_topic(&self, overrides: &ConfigMap) -> Vec<Described> {
        ottla_config::describe_topic(&self.config.load(), overrides, None)
    }
}

/// Whether an image was published, as opposed to the empty one with which a node starts.
pub(crate) fn has_metadata(image: &Image) -> bool {
    image.position().offset != Offset::NONE
}

/// The address of this machine for itself.
const LOOPBACK: &str = "127.0.0.1";

/// The stored configuration of a resource; empty if it has none.
pub(crate) fn stored_config<'a>(image: &'a Image, kind: ConfigKind, name: &str) -> &'a ConfigMap {
    static NONE: ConfigMap = ConfigMap::new();
    image.configs().of(kind, name).map_or(&NONE, |map| map)
}
