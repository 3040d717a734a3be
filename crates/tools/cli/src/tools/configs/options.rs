//! The options of `kafka-configs`.

use crate::{
    args::options::{HELP, OUTPUT, Parsed, Usage, VERSION, flag, text},
    io::Io,
    java::exception::Exception,
};

pub(super) const USAGE: Usage = Usage {
    purpose: "This tool helps to manipulate and describe entity config for a topic, client, user, broker, ip, client-metrics or group",
    options: &[
        text("add-config", "", include_str!("add-config.txt")),
        text(
            "add-config-file",
            "",
            "Path to a properties file with configs to add. See add-config for a list of valid configurations.",
        ),
        flag(
            "all",
            "List all configs for the given entity, including static configs if available.",
        ),
        flag("alter", "Alter the configuration for the entity."),
        text(
            "bootstrap-controller",
            "controller to connect to",
            "The Kafka controllers to connect to.",
        ),
        text(
            "bootstrap-server",
            "server to connect to",
            "The Kafka servers to connect to.",
        ),
        text("broker", "", "The broker's ID."),
        flag("broker-defaults", "The config defaults for all brokers."),
        text(
            "broker-logger",
            "",
            "The broker's ID for its logger config.",
        ),
        text("client", "", "The client's ID."),
        flag("client-defaults", "The config defaults for all clients."),
        text(
            "client-metrics",
            "",
            "The client metrics config resource name.",
        ),
        text(
            "command-config",
            "command config property file",
            "Property file containing configs to be passed to Admin Client. This is used only with --bootstrap-server option for describing and altering broker configs.",
        ),
        text("delete-config", "", "config keys to remove 'k1,k2'"),
        flag("describe", "List configs for the given entity."),
        flag(
            "entity-default",
            "Default entity name for clients/users/brokers/ips (applies to corresponding entity type)",
        ),
        text(
            "entity-name",
            "",
            "Name of entity (topic name/client id/user principal name/broker id/ip/client metrics/group id)",
        ),
        text(
            "entity-type",
            "",
            "Type of entity (topics/clients/users/brokers/broker-loggers/ips/client-metrics/groups)",
        ),
        text("group", "", "The group's ID."),
        text("ip", "", "The IP address."),
        flag("ip-defaults", "The config defaults for all IPs."),
        text("topic", "", "The topic's name."),
        text("user", "", "The user's principal name."),
        flag("user-defaults", "The config defaults for all users."),
        OUTPUT,
        HELP,
        VERSION,
    ],
};

/// Answers `--help` and `--version`, and checks that there is one action. The error is the exit code.
pub(super) fn check_action(parsed: &Parsed, io: &Io) -> Result<(), i32> {
    if let Some(code) = USAGE.answer(parsed, &io.out, &io.err) {
        return Err(code);
    }
    if parsed.has("alter") == parsed.has("describe") {
        let message = "Command must include exactly one action: --describe, --alter";
        return Err(USAGE.refuse(&io.err, message));
    }
    let changes = ["add-config", "delete-config", "add-config-file"];
    USAGE.exclude(parsed, "describe", &changes, &io.err)
}

/// Checks that `--alter` has something to change.
pub(super) fn check_changes(parsed: &Parsed) -> Result<(), Exception> {
    let given = ["add-config", "add-config-file", "delete-config"].map(|name| parsed.has(name));
    let message = match given {
        [true, true, _] => "Only one of --add-config or --add-config-file must be specified",
        [false, false, false] if parsed.has("alter") => {
            "At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter"
        }
        _ => return Ok(()),
    };
    Err(Exception::illegal_argument(message))
}
