//! A metadata image as the tree of Apache Kafka's shell. Files hold the `toString` of its Java objects.

use std::{collections::BTreeMap, fmt::Display};

use data_encoding::HEXLOWER;
use jiff::Timestamp;
use ottla_config::Value;
use ottla_metadata::{
    Image, MetadataVersion, Position,
    state::{
        AccessControlEntry, Broker, DelegationToken, Endpoint, LeaderRecoveryState, LevelRange,
        Partition, QuotaEntity, RegisteredController, ScramCredential, Topic,
    },
};
use ottla_security::acl::{AclOperation, PatternType, Permission, ResourceType};

use super::tree::Node;
use crate::{args::argparse::KAFKA_COMMIT, java::KAFKA_VERSION};

/// The SCRAM mechanisms by their numbers.
const MECHANISMS: [(i8, &str); 2] = [(1, "SCRAM-SHA-256"), (2, "SCRAM-SHA-512")];

/// The security protocols, in the order of their numbers.
const PROTOCOLS: [&str; 4] = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];

pub(super) fn root(image: &Image) -> Node {
    let acls = image.acls().iter().map(|(id, entry)| (id, acl(entry)));
    let tokens = image.delegation_tokens().iter();
    let tokens = tokens.map(|(id, token)| (id, delegation_token(id, token)));
    // The first block of producer ids ends above 0.
    let next_producer_id = Some(image.producer_ids().next().0).filter(|id| *id > 0);
    let next_producer_id = Node::file(next_producer_id.unwrap_or(-1));
    let parts = [
        ("acls", Node::directory([("byId", Node::directory(acls))])),
        ("clientQuotas", quotas(image)),
        ("cluster", cluster(image)),
        ("configs", configs(image)),
        ("delegationToken", Node::directory(tokens)),
        ("features", features(image)),
        (
            "producerIds",
            Node::directory([("nextProducerId", next_producer_id)]),
        ),
        ("provenance", provenance(image.position())),
        ("scram", scram(image)),
        ("topics", topics(image)),
    ];
    let local = [
        ("commitId", Node::file(KAFKA_COMMIT)),
        ("version", Node::file(KAFKA_VERSION)),
    ];
    Node::directory([
        ("image", Node::directory(parts)),
        ("local", Node::directory(local)),
    ])
}

fn provenance(at: Position) -> Node {
    let time = Timestamp::from_millisecond(at.timestamp.0);
    let time = time.map_or_else(
        |_| at.timestamp.0.to_string(),
        |time| format!("{time}[UTC]"),
    );
    Node::file(format_args!(
        "offset {}, epoch {}, time {time}",
        at.offset.0, at.epoch.0
    ))
}

fn features(image: &Image) -> Node {
    let mut entries =
        BTreeMap::from([("metadataVersion".to_owned(), Node::file("Optional.empty"))]);
    for (name, level) in image.features().iter() {
        if name == MetadataVersion::FEATURE {
            let version = Node::file(format_args!("Optional[{}]", MetadataVersion(level)));
            entries.insert("metadataVersion".to_owned(), version);
        } else {
            entries.insert(format!("finalized_{name}"), Node::file(level));
        }
    }
    Node::directory(entries)
}

fn cluster(image: &Image) -> Node {
    let brokers = image.cluster().brokers().map(|it| (it.id.0, broker(it)));
    let controllers = image.cluster().controllers();
    let controllers = controllers.map(|it| (it.id.0, controller(it)));
    Node::directory([
        ("brokers", Node::directory(brokers)),
        ("controllers", Node::directory(controllers)),
    ])
}

fn broker(it: &Broker) -> Node {
    let rack = it.rack.as_ref().map(|rack| format!("Optional[{rack}]"));
    let cordoned = it.cordoned_log_dirs.as_ref().map(list);
    let mut directories = it.log_dirs.clone();
    directories.sort_unstable();
    Node::file(format_args!(
        "BrokerRegistration(id={}, epoch={}, incarnationId={}, listeners={}, supportedFeatures={}, rack={}, fenced={}, inControlledShutdown={}, isMigratingZkBroker={}, directories={}, cordonedDirectories={})",
        it.id.0,
        it.epoch.0,
        it.incarnation_id,
        listeners(&it.listeners),
        supported(&it.features),
        rack.as_deref().unwrap_or("Optional.empty"),
        it.fenced,
        it.in_controlled_shutdown,
        it.is_migrating_zk_broker,
        list(directories),
        cordoned.as_deref().unwrap_or("null"),
    ))
}

fn controller(it: &RegisteredController) -> Node {
    Node::file(format_args!(
        "ControllerRegistration(id={}, incarnationId={}, zkMigrationReady={}, listeners={}, supportedFeatures={})",
        it.id.0,
        it.incarnation_id,
        it.zk_migration_ready,
        listeners(&it.listeners),
        supported(&it.features),
    ))
}

fn listeners(endpoints: &[Endpoint]) -> String {
    let mut sorted: Vec<_> = endpoints.iter().collect();
    sorted.sort_by_key(|it| &it.name);
    list(sorted.into_iter().map(|it| {
        let index = usize::try_from(it.security_protocol).ok();
        let protocol = index
            .and_then(|index| PROTOCOLS.get(index))
            .unwrap_or(&"null");
        format!(
            "Endpoint(listenerName='{}', securityProtocol={protocol}, host='{}', port={})",
            it.name, it.host, it.port
        )
    }))
}

fn supported(features: &BTreeMap<String, LevelRange>) -> String {
    let ranges = features
        .iter()
        .map(|(name, &LevelRange { min, max })| match max {
            _ if min == max => format!("{name}: {min}"),
            i16::MAX => format!("{name}: {min}+"),
            _ => format!("{name}: {min}-{max}"),
        });
    format!("{{{}}}", ranges.collect::<Vec<_>>().join(", "))
}

fn topics(image: &Image) -> Node {
    let topics: Vec<_> = image.topics().iter().map(|it| (it, topic(it))).collect();
    let by_id = topics.iter().map(|(it, node)| (it.id, node.clone()));
    let by_name = topics.iter().map(|(it, node)| (&it.name, node.clone()));
    Node::directory([
        ("byId", Node::directory(by_id)),
        ("byName", Node::directory(by_name)),
    ])
}

fn topic(topic: &Topic) -> Node {
    let partitions = topic.partitions.iter();
    let partitions = partitions.map(|(index, it)| (index.0.to_string(), partition(it)));
    Node::directory(partitions.chain([
        ("id".to_owned(), Node::file(topic.id)),
        ("name".to_owned(), Node::file(&topic.name)),
    ]))
}

fn partition(it: &Partition) -> Node {
    let recovery = match it.leader_recovery_state {
        LeaderRecoveryState::Recovered => "RECOVERED",
        LeaderRecoveryState::Recovering => "RECOVERING",
    };
    Node::file(format_args!(
        "PartitionRegistration(replicas={}, directories={}, isr={}, removingReplicas={}, addingReplicas={}, elr={}, lastKnownElr={}, leader={}, leaderRecoveryState={recovery}, leaderEpoch={}, partitionEpoch={})",
        list(&it.replicas),
        list(&it.directories),
        list(&it.isr),
        list(&it.removing_replicas),
        list(&it.adding_replicas),
        list(&it.eligible_leader_replicas),
        list(&it.last_known_elr),
        it.leader.map_or(-1, |leader| leader.0),
        it.leader_epoch.0,
        it.partition_epoch.0,
    ))
}

fn configs(image: &Image) -> Node {
    Node::directory(image.configs().iter().map(|(kind, name, values)| {
        let colon = if name.is_empty() { "" } else { ":" };
        let values = values.iter().map(|(key, value)| (key, Node::file(value)));
        (format!("{kind}{colon}{name}"), Node::directory(values))
    }))
}

fn quotas(image: &Image) -> Node {
    Node::directory(image.client_quotas().iter().map(|(entity, quotas)| {
        let quotas = quotas.iter();
        let quotas = quotas.map(|(key, quota)| (key, Node::file(Value::Double(*quota))));
        (entity_name(entity), Node::directory(quotas))
    }))
}

/// `clientId(a)_user(b)`. Apache's shell leaves out a default, which makes names ambiguous or empty; here it is
/// `user(<default>)`.
fn entity_name(entity: &QuotaEntity) -> String {
    let parts = entity.iter().map(|(kind, name)| {
        let kind = if kind == "client-id" {
            "clientId"
        } else {
            kind
        };
        let name = name.as_deref().unwrap_or("<default>").replace('\\', "\\\\");
        format!("{kind}({})", name.replace('(', "\\(").replace(')', "\\)"))
    });
    parts.collect::<Vec<_>>().join("_")
}

fn acl(it: &AccessControlEntry) -> Node {
    Node::file(format_args!(
        "StandardAcl[resourceType={}, resourceName={}, patternType={}, principal={}, host={}, operation={}, permissionType={}]",
        ResourceType(it.resource_type),
        it.resource_name,
        PatternType(it.pattern_type),
        it.principal,
        it.host,
        AclOperation(it.operation),
        Permission(it.permission_type),
    ))
}

fn scram(image: &Image) -> Node {
    Node::directory(MECHANISMS.map(|(number, name)| {
        let users = image.scram().iter().filter(|(it, ..)| *it == number);
        let users = users.map(|(_, user, it)| (user, credential(it)));
        (name, Node::directory(users))
    }))
}

fn credential(it: &ScramCredential) -> Node {
    let hex = |bytes| HEXLOWER.encode(bytes);
    Node::file(format_args!(
        "ScramCredentialData(salt={}, storedKey={}, serverKey={}, iterations={})",
        hex(&it.salt),
        hex(&it.stored_key),
        hex(&it.server_key),
        it.iterations,
    ))
}

/// The unbalanced parentheses are those of Apache Kafka.
fn delegation_token(id: &str, it: &DelegationToken) -> Node {
    Node::file(format_args!(
        "DelegationTokenDatatokenId={id}(owner={}(tokenRequester={}(renewers={}, issueTimestamp={}, maxTimestamp={}), expiryTimestamp={}",
        it.owner,
        it.requester,
        it.renewers.join(" "),
        it.issue_timestamp,
        it.max_timestamp,
        it.expiration_timestamp,
    ))
}

fn list(items: impl IntoIterator<Item = impl Display>) -> String {
    let items: Vec<_> = items.into_iter().map(|item| item.to_string()).collect();
    format!("[{}]", items.join(", "))
}
