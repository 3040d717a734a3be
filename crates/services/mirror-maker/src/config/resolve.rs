//! MirrorMaker 2's precedence and defaults: from the file to the settings of one flow.
//!
//! A key has no prefix, the prefix of a cluster (`A.`) or that of a flow (`A->B.`). Each setting is read only at the
//! levels at which MirrorMaker 2 reads it, so that the same file has the same effect.

use std::{collections::BTreeMap, time::Duration};

use ottla_client::{Connector, Isolation};

use ottla_config::{Scope as ConfigScope, near_miss, patterns::Filter};

use super::{
    clients::{Clients, Role},
    file::{File, Scope, Setting, shown},
    flow::{
        Checkpoints, Flow, Guarantee, Heartbeats, InternalTopic, Location, OffsetSyncs,
        ProducerSettings, Side, Topics, Worker,
    },
};
use crate::policy::{HEARTBEATS, Policy};

const EXCLUDED_TOPICS: &str = r"mm2.*\.internal, .*\.replica, __.*";
const EXCLUDED_GROUPS: &str = "console-consumer-.*, connect-.*, __.*";
const EXCLUDED_CONFIGS: &str = "follower.replication.throttled.replicas, leader.replication.throttled.replicas, \
    message.timestamp.difference.max.ms, log.message.timestamp.before.max.ms, log.message.timestamp.after.max.ms, \
    message.timestamp.type, unclean.leader.election.enable, min.insync.replicas";

/// The keys after `offset.storage.` that are not passed on as settings of the positions topic.
const OWN_STORAGE_KEYS: [&str; 5] = [
    "topic",
    "partitions",
    "replication.factor",
    "cleanup.policy",
    "file.filename",
];

/// The reader of the settings for one ordered pair of clusters.
pub(super) struct Pair<'a> {
    file: &'a File,
    clients: &'a Clients<'a>,
    source: &'a str,
    target: &'a str,
    /// `SOURCE->TARGET.`
    prefix: String,
    /// The settings with the flow's prefix, then those without a prefix.
    settings: Scope<'a>,
}

impl<'a> Pair<'a> {
    pub(super) fn new(
        file: &'a File,
        clients: &'a Clients<'a>,
        source: &'a str,
        target: &'a str,
    ) -> Self {
        let prefix = format!("{source}->{target}.");
        Self {
            file,
            clients,
            source,
            target,
            settings: file.scope([&prefix, ""]),
            prefix,
        }
    }

    /// The flow, or `None` if it has nothing to do. Its settings are checked in any case, but key stores are read only
    /// if it `is_selected`.
    pub(super) fn flow(&self, is_selected: bool) -> Option<Flow> {
        let heartbeats = self.heartbeats();
        let is_named = self.file.scope([&self.prefix]).flag("enabled") == Some(true);
        let emits = self
            .settings
            .flag("emit.heartbeats.enabled")
            .unwrap_or(true);
        // An `enabled` without a prefix applies only to the flows that exist for their heartbeats.
        let enabled = self.settings.flag("enabled") == Some(true) && (is_named || emits);
        let is_active = enabled || heartbeats.is_some();
        let is_used = is_selected && is_active;

        let source = self.side("source", self.source, is_used && enabled);
        let target = self.side("target", self.target, is_used);
        let policy = self.policy(&source.alias);
        let offset_syncs = self.offset_syncs(&policy, &source.alias, &target.alias);
        let checkpoints = self.checkpoints(&policy, &source.alias, enabled, offset_syncs.is_some());
        let flow = Flow {
            enabled,
            writer: self.writer(is_used),
            worker: self.worker(is_used),
            guarantee: self.guarantee(),
            start_group: self
                .settings
                .text("ottla.start.group")
                .filter(|it| !it.is_empty())
                .map(str::to_owned),
            topics: self.topics(),
            offset_syncs: offset_syncs.filter(|_| enabled),
            heartbeats,
            checkpoints,
            policy,
            source,
            target,
        };
        self.check(&flow);
        is_active.then_some(flow)
    }

    /// `end` is `source` or `target`, and `kind` is `admin`, `consumer` or `producer`.
    fn role(&self, end: &str, cluster: &'a str, kind: &str, is_used: bool) -> Role<'a> {
        let flow = &self.prefix;
        let of_end = format!("{flow}{end}.{kind}.");
        let of_cluster = format!("{cluster}.{kind}.");
        let of_flow = format!("{flow}{kind}.");
        let (cluster_wide, last) = (format!("{cluster}."), format!("{flow}{end}.cluster."));
        Role {
            cluster,
            client_id: format!("{}->{}|{end}-{kind}", self.source, self.target),
            is_used,
            access: (self.file).scope([&of_end, &of_cluster, &cluster_wide, "", &of_flow, &last]),
            own: self.file.scope([of_end, of_cluster, of_flow]),
        }
    }

    fn side(&self, end: &str, name: &'a str, is_used: bool) -> Side {
        let places = [
            format!("{}{end}.cluster.", self.prefix),
            format!("{name}."),
            format!("{end}.cluster."),
        ];
        let mut admin = self
            .clients
            .connector(&self.role(end, name, "admin", is_used));
        if let Some(limit) = self.settings.millis("admin.timeout.ms", 1) {
            admin.config.api_timeout = admin.config.api_timeout.min(limit);
        }
        Side {
            name: name.to_owned(),
            alias: name_part(self.file.scope(places).get("alias"))
                .unwrap_or(name)
                .to_owned(),
            admin,
            consumer: self
                .clients
                .consumer(&self.role(end, name, "consumer", is_used)),
            producer: self
                .clients
                .producer(&self.role(end, name, "producer", is_used)),
        }
    }

    fn writer(&self, is_used: bool) -> ProducerSettings {
        let overrides = format!("{}producer.override.", self.prefix);
        let of_cluster = format!("{}.producer.", self.target);
        let cluster_wide = format!("{}.", self.target);
        self.clients.producer(&Role {
            cluster: self.target,
            client_id: format!("{}->{}|writer", self.source, self.target),
            is_used,
            access: self
                .file
                .scope([&overrides, &of_cluster, &cluster_wide, ""]),
            own: self.file.scope([overrides, of_cluster]),
        })
    }

    fn worker(&self, is_used: bool) -> Worker {
        let (source, cluster_wide) = (self.source, format!("{}.", self.target));
        let own = self.file.scope([&cluster_wide]);
        let connector: Connector = self.clients.connector(&Role {
            cluster: self.target,
            client_id: format!("{source}->{}", self.target),
            is_used,
            access: self.file.scope([&cluster_wide, ""]),
            own: own.clone(),
        });
        let millis = |name, default| {
            own.millis(name, 1)
                .unwrap_or_else(|| Duration::from_millis(default))
        };
        let name = own.text("group.id").filter(|it| !it.is_empty());
        Worker {
            connector,
            group_id: name.map_or_else(|| format!("{source}-mm2"), str::to_owned),
            session_timeout: millis("session.timeout.ms", 10_000),
            heartbeat_interval: millis("heartbeat.interval.ms", 3_000),
            rebalance_timeout: millis("rebalance.timeout.ms", 60_000),
            connector_name: "MirrorSourceConnector".to_owned(),
            // Here a key without a prefix overrides that of the cluster.
            positions: self.positions(&self.file.scope(["", &cluster_wide])),
            flush_interval: own.millis("offset.flush.interval.ms", 1),
        }
    }

    fn positions(&self, scope: &Scope<'a>) -> InternalTopic {
        let name = name_part(scope.get("offset.storage.topic")).filter(|it| !it.is_empty());
        let mut settings = BTreeMap::new();
        for (name, setting) in scope.starting_with("offset.storage.") {
            let name = name.trim_start_matches("offset.storage.");
            if OWN_STORAGE_KEYS.contains(&name) {
                continue;
            }
            setting.mark_read();
            // The target may know topic settings that Ottla does not.
            let topic_keys = ottla_config::keys(ConfigScope::Topic)
                .iter()
                .map(|key| key.name);
            match near_miss(name, topic_keys.chain(OWN_STORAGE_KEYS)).filter(|meant| *meant != name)
            {
                Some(meant) => {
                    let prefix = shown(&setting.key[..setting.key.len() - name.len()]);
                    setting.refuse(format_args!("is unknown. Did you mean {prefix}{meant}?"));
                }
                None => drop(settings.insert(name.to_owned(), setting.value.to_owned())),
            }
        }
        InternalTopic {
            name: name.map_or_else(
                || format!("mm2-offsets.{}.internal", self.source),
                str::to_owned,
            ),
            partitions: scope
                .count("offset.storage.partitions")
                .unwrap_or(25)
                .into(),
            replication_factor: scope
                .count("offset.storage.replication.factor")
                .unwrap_or(3),
            settings,
        }
    }

    /// MirrorMaker 2 reads the setting only with the target's prefix. Elsewhere it is honoured too, because `disabled`
    /// is also what MirrorMaker 2 does then.
    fn guarantee(&self) -> Guarantee {
        let choices = [
            ("enabled", Guarantee::ExactlyOnce),
            ("preparing", Guarantee::AtLeastOnce),
            ("disabled", Guarantee::AtLeastOnce),
        ];
        let scope = self
            .file
            .scope([&format!("{}.", self.target), &self.prefix, ""]);
        let guarantee = scope.choice("exactly.once.source.support", &choices);
        let guarantee = guarantee.unwrap_or(Guarantee::ExactlyOnce);
        let demands = [("required", true), ("requested", false)];
        if self.settings.choice("exactly.once.support", &demands) == Some(true)
            && guarantee == Guarantee::AtLeastOnce
            && let Some(setting) = self.settings.get("exactly.once.support")
        {
            setting.invalid("exactly.once.source.support turns transactions off");
        }
        guarantee
    }

    fn policy(&self, source_alias: &str) -> Policy {
        let settings = &self.settings;
        let is_identity = settings.get("replication.policy.class").is_some_and(|class| {
            let name = class.value.strip_prefix("org.apache.kafka.connect.mirror.");
            if !matches!(name, Some("DefaultReplicationPolicy" | "IdentityReplicationPolicy")) {
                class.invalid(
                    "Java classes cannot be loaded. Use org.apache.kafka.connect.mirror.DefaultReplicationPolicy or \
                     org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
                );
            }
            name == Some("IdentityReplicationPolicy")
        });
        let separator = name_part(settings.get("replication.policy.separator")).unwrap_or(".");
        let is_everywhere = settings.flag("replication.policy.internal.topic.separator.enabled");
        Policy {
            identity: is_identity.then(|| source_alias.to_owned()),
            separator: separator.to_owned(),
            internal_separator: if is_everywhere == Some(false) {
                "."
            } else {
                separator
            }
            .to_owned(),
        }
    }

    /// An exclusion under its name, or under the name that it had before Kafka 4.0.
    fn exclusion(&self, name: &'static str, old_name: &'static str) -> Option<Setting<'a>> {
        let (current, old) = (self.settings.get(name), self.settings.get(old_name));
        match old {
            Some(old) if current.is_some() => {
                old.warn(format_args!("has no effect where {name} is set"))
            }
            Some(old) => old.warn(format_args!(
                "is read as {name}. MirrorMaker 2 ignores it since Kafka 4.0"
            )),
            None => {}
        }
        current.or(old)
    }

    fn topics(&self) -> Topics {
        let settings = &self.settings;
        let every_ten_minutes = |switch, name| settings.interval((switch, true), (name, 600));
        let excluded = self.exclusion("topics.exclude", "topics.blacklist");
        let excluded_configs =
            self.exclusion("config.properties.exclude", "config.properties.blacklist");
        let of_flow = self.file.scope([&self.prefix]);
        Topics {
            filter: Filter {
                include: settings.patterns(settings.get("topics"), ".*"),
                exclude: settings.patterns(excluded, EXCLUDED_TOPICS),
            },
            copies_heartbeats: settings
                .flag("heartbeats.replication.enabled")
                .unwrap_or(true),
            replication_factor: settings.count("replication.factor").unwrap_or(2),
            refresh: every_ten_minutes("refresh.topics.enabled", "refresh.topics.interval.seconds"),
            sync_configs: every_ten_minutes(
                "sync.topic.configs.enabled",
                "sync.topic.configs.interval.seconds",
            ),
            sync_acls: every_ten_minutes(
                "sync.topic.acls.enabled",
                "sync.topic.acls.interval.seconds",
            ),
            excluded_configs: settings.patterns(excluded_configs, EXCLUDED_CONFIGS),
            copies_source_defaults: of_flow
                .choice("use.defaults.from", &[("source", true), ("target", false)])
                .unwrap_or(false),
        }
    }

    fn internal_topic(&self, name: String, replication_factor: &'static str) -> InternalTopic {
        InternalTopic {
            name,
            partitions: 1,
            replication_factor: self.settings.count(replication_factor).unwrap_or(3),
            settings: BTreeMap::new(),
        }
    }

    fn heartbeats(&self) -> Option<Heartbeats> {
        let topic =
            self.internal_topic(HEARTBEATS.to_owned(), "heartbeats.topic.replication.factor");
        let switch = ("emit.heartbeats.enabled", true);
        let interval = self
            .settings
            .interval(switch, ("emit.heartbeats.interval.seconds", 1))?;
        Some(Heartbeats { topic, interval })
    }

    fn offset_syncs(&self, policy: &Policy, source: &str, target: &str) -> Option<OffsetSyncs> {
        let settings = &self.settings;
        let locations = [("source", Location::Source), ("target", Location::Target)];
        let location = settings.choice("offset-syncs.topic.location", &locations);
        let location = location.unwrap_or(Location::Source);
        let name = policy.offset_syncs_topic(if location == Location::Source {
            target
        } else {
            source
        });
        let syncs = OffsetSyncs {
            topic: self.internal_topic(name, "offset-syncs.topic.replication.factor"),
            location,
            max_lag: settings
                .number("offset.lag.max", 0..=i64::MAX)
                .unwrap_or(100),
        };
        settings
            .flag("emit.offset-syncs.enabled")
            .unwrap_or(true)
            .then_some(syncs)
    }

    fn checkpoints(
        &self,
        policy: &Policy,
        source: &str,
        enabled: bool,
        has_syncs: bool,
    ) -> Option<Checkpoints> {
        let settings = &self.settings;
        let topic = self.internal_topic(
            policy.checkpoints_topic(source),
            "checkpoints.topic.replication.factor",
        );
        let groups = Filter {
            include: settings.patterns(settings.get("groups"), ".*"),
            exclude: settings.patterns(
                self.exclusion("groups.exclude", "groups.blacklist"),
                EXCLUDED_GROUPS,
            ),
        };
        let refresh_groups = settings.interval(
            ("refresh.groups.enabled", true),
            ("refresh.groups.interval.seconds", 600),
        );
        let sync_group_offsets = settings.interval(
            ("sync.group.offsets.enabled", false),
            ("sync.group.offsets.interval.seconds", 60),
        );
        let interval = settings.interval(
            ("emit.checkpoints.enabled", true),
            ("emit.checkpoints.interval.seconds", 60),
        );
        if !enabled {
            return None;
        }
        if !has_syncs && interval.is_some() {
            settings
                .get("emit.offset-syncs.enabled")?
                .warn("is false, so no checkpoints are written");
        }
        let interval = interval.filter(|_| has_syncs);
        if interval.is_none() && sync_group_offsets.is_some() {
            settings
                .get("sync.group.offsets.enabled")?
                .warn("has no effect without checkpoints and offset syncs");
        }
        Some(Checkpoints {
            topic,
            interval: interval?,
            groups,
            refresh_groups,
            sync_group_offsets,
        })
    }

    /// Reports combinations of settings that are invalid, or that weaken a guarantee.
    fn check(&self, flow: &Flow) {
        let Worker {
            session_timeout,
            heartbeat_interval,
            ..
        } = flow.worker;
        if heartbeat_interval >= session_timeout {
            let target = self.target;
            self.file.problem(format!(
                "{target}.heartbeat.interval.ms must be less than {target}.session.timeout.ms"
            ));
        }
        let consumer = self.role("source", self.source, "consumer", false).own;
        if flow.enabled
            && flow.source.consumer.config.isolation == Isolation::ReadUncommitted
            && let Some(setting) = consumer.get("isolation.level")
        {
            setting
                .warn("is read_uncommitted, so the records of aborted transactions are copied too");
        }
    }
}

/// The value of a setting that becomes part of topic names.
fn name_part(setting: Option<Setting<'_>>) -> Option<&str> {
    let setting = setting?;
    if !is_name_part(setting.value) {
        setting.invalid(NAME_RULE);
    }
    Some(setting.value).filter(|it| is_name_part(it))
}

pub(super) const NAME_RULE: &str =
    "topic names may have only ASCII letters, digits, '.', '_' and '-', and at most 249 of them";

pub(super) fn is_name_part(text: &str) -> bool {
    text.len() <= 249
        && text
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || b"._-".contains(&it))
}
