//! The advice that follows an error, if a person reads it.

/// The remedy for a mistake on the command line.
pub(crate) const SEE_HELP: &str = "Use --help to see the options.";

/// Remedies by the end of an exception's class name. The first match counts.
const REMEDIES: &[(&str, &str)] = &[
    (
        "SaslAuthenticationException",
        "Check the user and password of sasl.jaas.config in the file of --command-config.",
    ),
    (
        "SslAuthenticationException",
        "Check the ssl.* settings in the file of --command-config, and that the listener uses TLS.",
    ),
    (
        "UnsupportedSaslMechanismException",
        "Set sasl.mechanism in the file of --command-config to an enabled mechanism.",
    ),
    (
        "SecurityDisabledException",
        "Set authorizer.class.name on all nodes to use ACLs.",
    ),
    (
        "DelegationTokenDisabledException",
        "Set delegation.token.secret.key on all nodes to use delegation tokens.",
    ),
    (
        "UnknownTopicOrPartitionException",
        "`ottla topics describe` shows the topics and their partitions.",
    ),
    (
        "TopicExistsException",
        "Add --if-not-exists to accept a topic that exists.",
    ),
    (
        "GroupIdNotFoundException",
        "`ottla groups list` shows the groups and their types.",
    ),
    (
        "GroupNotEmptyException",
        "Stop the group's consumers first.",
    ),
    (
        "InvalidReplicationFactorException",
        "`ottla cluster list-endpoints` shows the brokers.",
    ),
    (
        "UnsupportedVersionException",
        "`ottla broker-api-versions` shows what the brokers support.",
    ),
    (
        "DateTimeParseException",
        "Write the duration as 30m, 1h or 7d, or as in ISO 8601: PT30M, PT1H or P7D.",
    ),
    (
        "java.text.ParseException",
        "Write the time of --to-datetime as 2026-01-31T12:00:00.000, with an optional zone such as +01:00.",
    ),
    ("TimeoutException", UNREACHABLE),
    ("DisconnectException", UNREACHABLE),
];

pub(crate) const UNREACHABLE: &str = "Check that the brokers run, and that this machine can reach their advertised addresses. A listener with TLS or SASL needs --command-config. `ottla health` checks the brokers and the quorum.";

pub(crate) const NAME_BROKERS: &str = "Name the brokers with --bootstrap-server HOST:PORT or --profile NAME, or set KAFKA_BOOTSTRAP_SERVERS.";

pub(super) fn of_class(class: &str) -> Option<&'static str> {
    let known = REMEDIES.iter().find(|(end, _)| class.ends_with(end));
    let remedy = known.map(|(_, remedy)| *remedy);
    remedy.or_else(|| class.starts_with("joptsimple.").then_some(SEE_HELP))
}

/// The remedy for a value of the setting `key` that is not a number.
pub(crate) fn of_number(key: &str) -> Option<&'static str> {
    match key.rsplit('.').next()? {
        "ms" => Some(
            "Give whole milliseconds. A topic's setting may have a unit instead: s, min, h or d.",
        ),
        "bytes" => Some(
            "Give whole bytes, at most 2147483647 for an INT. A topic's setting may have a unit instead: KiB, MiB, GiB or TiB.",
        ),
        _ => None,
    }
}

/// Like [`of_number`], for a broker's refusal. The protocol has no field for the key.
pub(super) fn of_refused_number(message: &str) -> Option<&'static str> {
    of_number(message.split_once(": Not a number")?.0)
}
