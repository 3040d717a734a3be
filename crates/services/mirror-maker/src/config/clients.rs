//! The settings of the Kafka clients of a flow.

use std::{cell::RefCell, collections::BTreeMap, time::Duration};

use ottla_client::{
    AutoOffsetReset, ClientConfig, Compression, Connector, ConsumerConfig, Isolation, Notices,
    ProducerConfig, host_and_port,
};

use super::{
    file::{File, Scope, shown},
    flow::{ConsumerSettings, ProducerSettings},
    unread::is_client_security_key,
};

/// The places in which the settings of one client are looked up.
pub(super) struct Role<'a> {
    /// The name of the cluster in `clusters`.
    pub(super) cluster: &'a str,
    /// The default `client.id`.
    pub(super) client_id: String,
    /// Whether this process ever connects with these settings. If not, key stores are not read.
    pub(super) is_used: bool,
    /// For `bootstrap.servers`, `security.protocol`, `ssl.*` and `sasl.*`, which a client inherits from its cluster.
    pub(super) access: Scope<'a>,
    /// For all other settings.
    pub(super) own: Scope<'a>,
}

/// `security.protocol` and the settings that it uses.
type Security<'a> = BTreeMap<&'a str, &'a str>;

/// The factory of connectors. Clients with the same security settings share their key stores and tokens.
pub(super) struct Clients<'a> {
    file: &'a File,
    defaults: ClientConfig,
    secured: RefCell<BTreeMap<Security<'a>, Result<Connector, String>>>,
}

impl<'a> Clients<'a> {
    pub(super) fn new(file: &'a File) -> Result<Self, String> {
        // Host names are looked up at each connection, not now: an unknown host is an outage like any other.
        let mut defaults = ClientConfig::new("127.0.0.1:9092").map_err(|it| it.to_string())?;
        defaults.bootstrap.clear();
        Ok(Self {
            file,
            defaults,
            secured: RefCell::default(),
        })
    }

    pub(super) fn connector(&self, role: &Role<'a>) -> Connector {
        let (own, default) = (&role.own, &self.defaults);
        let client_id = own.text("client.id").unwrap_or(&role.client_id);
        let millis = |name, min, default| own.millis(name, min).unwrap_or(default);
        let config = ClientConfig {
            bootstrap: self.bootstrap(role),
            client_id: client_id.to_owned(),
            role: shown(client_id),
            request_timeout: millis("request.timeout.ms", 1, default.request_timeout),
            api_timeout: millis("default.api.timeout.ms", 1, default.api_timeout),
            retry_backoff: millis("retry.backoff.ms", 0, default.retry_backoff),
            reconnect_backoff: millis("reconnect.backoff.ms", 0, default.reconnect_backoff),
            reconnect_backoff_max: millis(
                "reconnect.backoff.max.ms",
                0,
                default.reconnect_backoff_max,
            ),
            metadata_max_age: millis("metadata.max.age.ms", 0, default.metadata_max_age),
            // Clients repeat their notices at each attempt. The errors that result are logged at a limited rate.
            notices: Notices::new(|notice| tracing::debug!("{}", notice.text)),
        };
        let mut connector = self.secure(role).unwrap_or_else(|| config.clone().into());
        connector.config = config;
        connector
    }

    pub(super) fn consumer(&self, role: &Role<'a>) -> ConsumerSettings {
        let (own, default) = (&role.own, ConsumerConfig::default());
        let resets = [
            ("earliest", AutoOffsetReset::Earliest),
            ("latest", AutoOffsetReset::Latest),
            ("none", AutoOffsetReset::None),
        ];
        let levels = [
            ("read_committed", Isolation::ReadCommitted),
            ("read_uncommitted", Isolation::ReadUncommitted),
        ];
        let config = ConsumerConfig {
            auto_offset_reset: own
                .choice("auto.offset.reset", &resets)
                .unwrap_or(resets[0].1),
            isolation: own
                .choice("isolation.level", &levels)
                .unwrap_or(levels[0].1),
            auto_commit: None,
            allow_auto_create: false,
            fetch_min_bytes: own
                .int("fetch.min.bytes", 0)
                .unwrap_or(default.fetch_min_bytes),
            fetch_max_bytes: own
                .int("fetch.max.bytes", 0)
                .unwrap_or(default.fetch_max_bytes),
            max_partition_fetch_bytes: (own.int("max.partition.fetch.bytes", 0))
                .unwrap_or(default.max_partition_fetch_bytes),
            fetch_max_wait: own
                .millis("fetch.max.wait.ms", 0)
                .unwrap_or(default.fetch_max_wait),
            check_crcs: own.flag("check.crcs").unwrap_or(default.check_crcs),
            rack: own.text("client.rack").unwrap_or_default().to_owned(),
            ..default
        };
        ConsumerSettings {
            connector: self.connector(role),
            config,
        }
    }

    pub(super) fn producer(&self, role: &Role<'a>) -> ProducerSettings {
        let (own, default) = (&role.own, ProducerConfig::default());
        let codecs = Compression::ALL.map(|it| (it.name(), it));
        let compression = own.choice("compression.type", &codecs);
        let compression_level = match compression {
            Some(Compression::Gzip) => own
                .number("compression.gzip.level", -1..=9)
                .filter(|it| *it != -1),
            Some(Compression::Lz4) => own.number("compression.lz4.level", 1..=17),
            Some(Compression::Zstd) => own.number("compression.zstd.level", -131_072..=22),
            _ => None,
        };
        let max_request_size = own.int("max.request.size", 1);
        let max_in_flight = own.int("max.in.flight.requests.per.connection", 1);
        let config = ProducerConfig {
            compression: compression.unwrap_or(default.compression),
            compression_level,
            batch_size: own.int("batch.size", 0).unwrap_or(default.batch_size),
            linger: own.millis("linger.ms", 0).unwrap_or(default.linger),
            max_request_size: max_request_size.unwrap_or(default.max_request_size),
            // The default is also the most that idempotence allows.
            max_in_flight: default
                .max_in_flight
                .min(max_in_flight.unwrap_or(usize::MAX)),
            ..default
        };
        ProducerSettings {
            connector: self.connector(role),
            config,
            has_compression: compression.is_some(),
            has_max_request_size: max_request_size.is_some(),
            transaction_timeout: (own.millis("transaction.timeout.ms", 1))
                .unwrap_or(Duration::from_secs(60)),
        }
    }

    fn bootstrap(&self, role: &Role<'a>) -> Vec<(String, u16)> {
        let Some(setting) = role.access.get("bootstrap.servers") else {
            if role.is_used {
                self.file
                    .problem(format!("{}.bootstrap.servers is missing", role.cluster));
            }
            return Vec::new();
        };
        let address = |text| {
            let (host, port) = host_and_port(text)?;
            let host = if host.is_empty() { "localhost" } else { host };
            Some((host.to_owned(), port.parse().ok()?))
        };
        let list = setting
            .value
            .split(',')
            .map(str::trim)
            .filter(|it| !it.is_empty());
        let addresses = list
            .map(address)
            .collect::<Option<Vec<_>>>()
            .unwrap_or_default();
        if addresses.is_empty() {
            setting.invalid("expected addresses such as host1:9092,host2:9092");
        }
        addresses
    }

    /// A connector with the role's TLS and SASL settings. `None` if it needs none, or they are invalid.
    fn secure(&self, role: &Role<'a>) -> Option<Connector> {
        let protocols: [(_, &[_]); 4] = [
            ("PLAINTEXT", &[]),
            ("SSL", &["ssl.", "ottla.ssl."]),
            ("SASL_PLAINTEXT", &["sasl."]),
            ("SASL_SSL", &["ssl.", "ottla.ssl.", "sasl."]),
        ];
        let families = role.access.choice("security.protocol", &protocols)?;
        let mut properties =
            BTreeMap::from([("security.protocol", role.access.text("security.protocol")?)]);
        for family in ["ssl.", "ottla.ssl.", "sasl."]
            .iter()
            .filter(|family| !families.contains(family))
        {
            for (_, setting) in role.access.starting_with(family) {
                setting.excuse();
            }
        }
        // A token endpoint is reached over TLS, whatever the protocol is.
        let has_endpoint = families.contains(&"sasl.")
            && role
                .access
                .text("sasl.oauthbearer.token.endpoint.url")
                .is_some();
        let families = families.iter().chain(has_endpoint.then_some(&"ssl."));
        for (name, setting) in families.flat_map(|it| role.access.starting_with(it)) {
            if is_client_security_key(name) {
                setting.mark_read();
                properties.insert(name, setting.value);
            }
        }
        if !role.is_used {
            return None;
        }
        let mut secured = self.secured.borrow_mut();
        let connector = secured.entry(properties).or_insert_with_key(|properties| {
            let notices = Notices::new(|notice| tracing::warn!("{}", notice.text));
            let config = ClientConfig {
                role: role.cluster.to_owned(),
                notices,
                ..self.defaults.clone()
            };
            let properties = properties.iter().map(|(name, value)| (*name, *value));
            Connector::from(config)
                .with_properties(properties)
                .map_err(|it| it.to_string())
        });
        let report = |error: &String| {
            let cluster = role.cluster;
            self.file.problem(format!(
                "the security settings of {cluster} cannot be used: {error}"
            ));
        };
        connector.clone().inspect_err(report).ok()
    }
}
