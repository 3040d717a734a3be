//! The former logger names of modules that have moved.
//!
//! Operators name loggers in `OTTLA_LOG` and with `kafka-configs.sh`, so a former name still sets the level.

/// Module paths, and their former paths. The first row that matches applies.
const MOVED: &[(&str, &str)] = &[
    ("ottla_quorum", "ottla_node::quorum"),
    (
        "ottla_storage::log::open::apply",
        "ottla_storage::log::open::missing",
    ),
    ("ottla_node::shares", "ottla_node::share_partitions"),
    ("ottla_node::request::slow", "ottla_node::slow"),
    ("ottla_node::request::call", "ottla_node::call"),
    ("ottla_node::publish::log_messages", "ottla_node::announce"),
    ("ottla_node::publish", "ottla_node::apply"),
    (
        "ottla_node::peers::replica_fetchers",
        "ottla_node::replicas",
    ),
    ("ottla_node::peers::messenger", "ottla_node::messenger"),
    ("ottla_node::partitions::storage", "ottla_node::storage"),
    ("ottla_node::partitions::roles", "ottla_node::replicas"),
    ("ottla_node::partitions::partition", "ottla_node::partition"),
    ("ottla_node::partitions::moves", "ottla_node::moves"),
    (
        "ottla_node::partitions::log_creation",
        "ottla_node::creations",
    ),
    ("ottla_node::partitions::journals", "ottla_node::journals"),
    (
        "ottla_node::partitions::isr_proposals",
        "ottla_node::in_sync_changes",
    ),
    (
        "ottla_node::partitions::disk_space",
        "ottla_node::disk_space",
    ),
    (
        "ottla_node::partitions::directories",
        "ottla_node::directories",
    ),
    ("ottla_node::partitions::cleaning", "ottla_node::cleaning"),
    (
        "ottla_node::partitions::assignments",
        "ottla_node::assignments",
    ),
    (
        "ottla_node::node::auto_creations",
        "ottla_node::topics::auto_creations",
    ),
    (
        "ottla_node::coordinators::producer_ids",
        "ottla_node::producer_ids",
    ),
    ("ottla_node::admission::connection", "ottla_node::call"),
    ("ottla_broker::network::memory", "ottla_broker::memory"),
    ("ottla_broker::network::peers", "ottla_broker::peers"),
    ("ottla_broker::network::sasl", "ottla_broker::sasl"),
    ("ottla_broker::network::sockets", "ottla_broker::sockets"),
    ("ottla_broker::network::tls", "ottla_broker::tls"),
    ("ottla_broker::services", "ottla_broker::admin"),
    ("ottla_broker::threads::cleaner", "ottla_broker::cleaner"),
    ("ottla_broker::threads::disks", "ottla_broker::disk_threads"),
    ("ottla_broker::threads::dispatch", "ottla_broker::dispatch"),
    (
        "ottla_broker::threads::housekeeping",
        "ottla_broker::housekeeping",
    ),
    ("ottla_broker::threads::metadata", "ottla_broker::metadata"),
    ("ottla_broker::threads::movers", "ottla_broker::movers"),
    ("ottla_broker::threads::new_logs", "ottla_broker::new_logs"),
    (
        "ottla_broker::threads::publisher",
        "ottla_broker::publisher",
    ),
    (
        "ottla_broker::threads::worker_pool",
        "ottla_broker::worker_pool",
    ),
    (
        "ottla_storage::log::producers::snapshot",
        "ottla_storage::log::snapshot",
    ),
    (
        "ottla_storage::log::recovery::quarantine",
        "ottla_storage::log::quarantine",
    ),
    (
        "ottla_storage::log::recovery::replay",
        "ottla_storage::log::replay",
    ),
    (
        "ottla_storage::log::recovery::unsynced",
        "ottla_storage::log::unsynced",
    ),
];

/// The former name of a module's logger, if the module has moved.
pub(super) fn of(module: &str) -> Option<String> {
    MOVED.iter().find_map(|(path, former)| {
        let rest = module.strip_prefix(path)?;
        (rest.is_empty() || rest.starts_with("::")).then(|| format!("{former}{rest}"))
    })
}
