//! The options of `kafka-acls`.

use crate::{
    args::options::{HELP, Kind, OUTPUT, Parsed, Usage, VERSION, flag, text},
    io::Io,
};

pub(super) const USAGE: Usage = Usage {
    purpose: "This tool helps to manage acls on kafka.",
    options: &[
        flag("add", "Indicates you are trying to add ACLs."),
        text("allow-host", "allow-host", "Host from which principals listed in --allow-principal will have access. If you have specified --allow-principal then the default for this option will be set to '*' which allows access from all hosts."),
        text("allow-principal", "allow-principal", "principal is in principalType:name format. Note that principalType must be supported by the Authorizer being used. For example, User:'*' is the wild card indicating all users."),
        text("bootstrap-controller", "controller to connect to", "A list of host/port pairs to use for establishing the connection to the Kafka cluster. This list should be in the form host1:port1,host2:port2,... This config is required for acl management using admin client API."),
        text("bootstrap-server", "server to connect to", "A list of host/port pairs to use for establishing the connection to the Kafka cluster. This list should be in the form host1:port1,host2:port2,... This config is required for acl management using admin client API."),
        flag("cluster", "Add/Remove cluster ACLs."),
        text("command-config", "command-config", "A property file containing configs to be passed to Admin Client.").optional(),
        flag("consumer", "Convenience option to add/remove ACLs for consumer role. This will generate ACLs that allows READ,DESCRIBE on topic and READ on group."),
        text("delegation-token", "delegation-token", "Delegation token to which ACLs should be added or removed. A value of '*' indicates ACL should apply to all tokens."),
        text("deny-host", "deny-host", "Host from which principals listed in --deny-principal will be denied access. If you have specified --deny-principal then the default for this option will be set to '*' which denies access from all hosts."),
        text("deny-principal", "deny-principal", "principal is in principalType:name format. By default anyone not added through --allow-principal is denied access. You only need to use this option as negation to already allowed set. Note that principalType must be supported by the Authorizer being used. For example if you wanted to allow access to all users in the system but not test-user you can define an ACL that allows access to User:'*' and specify --deny-principal=User:test@EXAMPLE.COM. AND PLEASE REMEMBER DENY RULES TAKES PRECEDENCE OVER ALLOW RULES."),
        flag("force", "Assume Yes to all queries and do not prompt."),
        text("group", "group", "Consumer Group to which the ACLs should be added or removed. A value of '*' indicates the ACLs should apply to all groups."),
        flag("idempotent", "Enable idempotence for the producer. This should be used in combination with the --producer option. Note that idempotence is enabled automatically if the producer is authorized to a particular transactional-id."),
        flag("list", "List ACLs for the specified resource, use --topic <topic> or --group <group> or --cluster to specify a resource."),
        text("operation", "", "Operation that is being allowed or denied. Valid operation names are: \n\tAll\n\tRead\n\tWrite\n\tCreate\n\tDelete\n\tAlter\n\tDescribe\n\tClusterAction\n\tDescribeConfigs\n\tAlterConfigs\n\tIdempotentWrite\n\tCreateTokens\n\tDescribeTokens\n\tTwoPhaseCommit\n").or("All"),
        text("principal", "principal", "List ACLs for the specified principal. principal is in principalType:name format. Note that principalType must be supported by the Authorizer being used. Multiple --principal option can be passed.").optional(),
        flag("producer", "Convenience option to add/remove ACLs for producer role. This will generate ACLs that allows WRITE,DESCRIBE and CREATE on topic."),
        flag("remove", "Indicates you are trying to remove ACLs."),
        text("resource-pattern-type", "", "The type of the resource pattern or pattern filter. When adding acls, this should be a specific pattern type, e.g. 'literal' or 'prefixed'. When listing or removing acls, a specific pattern type can be used to list or remove acls from specific resource patterns, or use the filter values of 'any' or 'match', where 'any' will match any pattern type, but will match the resource name exactly, where as 'match' will perform pattern matching to list or remove all acls that affect the supplied resource(s). WARNING: 'match', when used in combination with the '--remove' switch, should be used with care.").of(Kind::Named("ANY|MATCH|LITERAL|PREFIXED")).or("LITERAL"),
        text("topic", "topic", "topic to which ACLs should be added or removed. A value of '*' indicates ACL should apply to all topics."),
        text("transactional-id", "transactional-id", "The transactionalId to which ACLs should be added or removed. A value of '*' indicates the ACLs should apply to all transactionalIds."),
        text("user-principal", "user-principal", "Specifies a user principal as a resource in relation with the operation. For instance one could grant CreateTokens or DescribeTokens permission on a given user principal."),
        flag("if-exists", "With --remove, succeed although an ACL does not exist.").extension(),
        OUTPUT,
        HELP,
        VERSION,
    ],
};

/// Answers `--help` and `--version`, and checks the combination of options. The error is the exit code.
pub(super) fn check(parsed: &Parsed, io: &Io) -> Result<(), i32> {
    if let Some(code) = USAGE.answer(parsed, &io.out, &io.err) {
        return Err(code);
    }
    let has = |name| parsed.has(name);
    let refuse = |is_wrong: bool, message: &str| match is_wrong {
        true => Err(USAGE.refuse(&io.err, message)),
        false => Ok(()),
    };
    let bootstraps = parsed.count(&["bootstrap-server", "bootstrap-controller"]);
    refuse(
        bootstraps == 2,
        "Only one of --bootstrap-server or --bootstrap-controller must be specified",
    )?;
    refuse(
        bootstraps == 0,
        "One of --bootstrap-server or --bootstrap-controller must be specified",
    )?;
    refuse(
        parsed.count(&["add", "remove", "list"]) != 1,
        "Command must include exactly one action: --list, --add, --remove. ",
    )?;
    let entries = [
        "producer",
        "consumer",
        "allow-host",
        "allow-principal",
        "deny-host",
        "deny-principal",
    ];
    USAGE.exclude(parsed, "list", &entries, &io.err)?;
    USAGE.exclude(parsed, "if-exists", &["add", "list"], &io.err)?;
    for role in ["producer", "consumer"] {
        USAGE.exclude(
            parsed,
            role,
            &["operation", "deny-principal", "deny-host"],
            &io.err,
        )?;
    }
    if has("principal") && has("remove") && io.err.is_ottla() {
        let narrowing = [&entries[..], &["operation", "idempotent"]].concat();
        return USAGE.exclude(parsed, "principal", &narrowing, &io.err);
    }
    refuse(
        has("principal") && !has("list"),
        match io.err.is_ottla() {
            true => {
                "--principal selects ACLs to list or remove. To add one, use --allow-principal or --deny-principal."
            }
            false => "The --principal option is only available if --list is set",
        },
    )?;
    refuse(
        has("producer") && !has("topic"),
        "With --producer you must specify a --topic",
    )?;
    refuse(
        has("idempotent") && !has("producer"),
        "The --idempotent option is only available if --producer is set",
    )?;
    let has_other = !has("producer") && (has("cluster") || has("transactional-id"));
    refuse(
        has("consumer") && (!has("topic") || !has("group") || has_other),
        "With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should be specified.",
    )
}
