//! The rights that each command needs. A command that is refused names them.

use crate::io::Io;

const DESCRIBE_CLUSTER: &str = "Describe on the cluster";
const ALTER_CLUSTER: &str = "Alter on the cluster";
const DELETE_TOPIC: &str = "Delete on the topic";
const WRITE: &str = "Write on the topic, and Create on it if it does not exist";
const READ: &str = "Read on the topic and on the consumer group";
const ALTER_GROUP: &str = "Read on the group and on its topics";

/// The rights of a command with one of these actions, which are separated by blanks. The empty action stands for all others.
type Actions = &'static [(&'static str, &'static str)];

const OF_GROUPS: Actions = &[
    (
        "force",
        "Read and Delete on the group, and Read on its topics",
    ),
    (
        "from-group",
        "Read on the group and on the topics, and Describe on the group that is copied",
    ),
    ("reset-offsets", ALTER_GROUP),
    (
        "delete-offsets",
        "Delete on the group, and Read on the topic",
    ),
    ("delete", "Delete on the group"),
    ("", "Describe on the group and on its topics"),
];

/// The names of tools, separated by blanks, with their actions. The first action that the command line has counts.
const RIGHTS: &[(&str, Actions)] = &[
    (
        "topics",
        &[
            ("create", "Create on the topic or on the cluster"),
            ("alter", "Alter on the topic"),
            (
                "repartition",
                "Alter and DescribeConfigs on the cluster; Read, Delete and AlterConfigs on the topic; Describe on all groups, and Read on the topic's groups",
            ),
            ("set", "AlterConfigs and DescribeConfigs on the topic"),
            ("delete", DELETE_TOPIC),
            ("trim", DELETE_TOPIC),
            (
                "undelete",
                "Alter on the cluster, and Describe on the topic",
            ),
            ("purge", "Alter on the cluster, and Describe on the topic"),
            ("list-deleted", DESCRIBE_CLUSTER),
            ("unused", DESCRIBE_CLUSTER),
            ("", "Describe and DescribeConfigs on the topic"),
        ],
    ),
    (
        "configs",
        &[
            (
                "alter",
                "AlterConfigs and DescribeConfigs on the topic or group, or else on the cluster. SCRAM credentials need Alter on the cluster",
            ),
            (
                "",
                "DescribeConfigs on the topic or group, or else on the cluster. SCRAM credentials need Describe on the cluster",
            ),
        ],
    ),
    ("get-offsets", &[("", "Describe on the topic")]),
    ("delete-records", &[("", DELETE_TOPIC)]),
    (
        "produce console-producer verifiable-producer",
        &[("", WRITE)],
    ),
    (
        "producer-perf-test",
        &[(
            "",
            "Write on the topic, and on the transactional id if it has one",
        )],
    ),
    (
        "consume console-consumer",
        &[
            ("group", READ),
            (
                "until-end since until last offset partition partitions",
                "Read on the topic",
            ),
            (
                "",
                "Read on the topic and on its group. Without --group, that is a new group with the prefix console-consumer-",
            ),
        ],
    ),
    (
        "console-share-consumer share-consumer-perf-test verifiable-share-consumer",
        &[("", "Read on the topic and on the share group")],
    ),
    ("consumer-perf-test verifiable-consumer", &[("", READ)]),
    (
        "e2e-latency",
        &[("", "Write and Read on the topic, and Read on its group")],
    ),
    ("search replica-verification", &[("", "Read on the topic")]),
    (
        "groups consumer-groups share-groups streams-groups",
        OF_GROUPS,
    ),
    (
        "streams-application-reset",
        &[(
            "",
            "Read on the group and on its input topics, and Delete on its internal topics",
        )],
    ),
    (
        "transactions",
        &[
            ("abort", "Read on the topic, and Alter on the cluster"),
            ("forceTerminateTransaction", "Write on the transactional id"),
            (
                "",
                "Describe on the transactional ids, and Read on the topics",
            ),
        ],
    ),
    (
        "health",
        &[
            (
                "acknowledge-losses",
                "DescribeConfigs and AlterConfigs on the cluster, and Describe on the topics",
            ),
            (
                "confirm-settings",
                "DescribeConfigs and AlterConfigs on the cluster",
            ),
            (
                "",
                "Describe on the cluster and on the transactional ids, and Read and DescribeConfigs on the topics",
            ),
        ],
    ),
    (
        "why top",
        &[("", "Describe on the cluster, the topics and the groups")],
    ),
    ("log-dirs tiering", &[("", DESCRIBE_CLUSTER)]),
    (
        "cluster",
        &[("unregister", ALTER_CLUSTER), ("", DESCRIBE_CLUSTER)],
    ),
    (
        "balance drain reassign-partitions",
        &[(
            "",
            "Alter on the cluster, and AlterConfigs and DescribeConfigs on the cluster and the topics",
        )],
    ),
    ("leader-election", &[("", ALTER_CLUSTER)]),
    (
        "metadata-quorum features",
        &[("describe", DESCRIBE_CLUSTER), ("", ALTER_CLUSTER)],
    ),
    (
        "export",
        &[(
            "",
            "Describe and DescribeConfigs on the topics and groups, and on the cluster for users, ACLs and quotas",
        )],
    ),
    (
        "apply",
        &[(
            "",
            "Describe and DescribeConfigs on the files' topics and groups, and the rights to change them. Users, ACLs, quotas and the brokers' defaults need the same on the cluster",
        )],
    ),
    (
        "users",
        &[
            (
                "list describe",
                "Describe and DescribeConfigs on the cluster",
            ),
            ("", "Alter and AlterConfigs on the cluster"),
        ],
    ),
    ("acls", &[("list", DESCRIBE_CLUSTER), ("", ALTER_CLUSTER)]),
    (
        "client-metrics",
        &[(
            "",
            "DescribeConfigs on the cluster, and AlterConfigs on it for a change",
        )],
    ),
    (
        "delegation-tokens",
        &[(
            "",
            "CreateTokens or DescribeTokens on the user, for the tokens of another user",
        )],
    ),
    (
        "restore",
        &[(
            "",
            "an administrator's rights, including Alter on the cluster",
        )],
    ),
    (
        "backup",
        &[("", "Describe on the cluster and on the topics")],
    ),
    (
        "cluster-links cluster-mirrors",
        &[
            ("list", "Describe on the cluster, the topics and the groups"),
            (
                "describe",
                "Describe on the cluster, the topics and the groups",
            ),
            (
                "",
                "an administrator's rights, including Alter on the cluster, and Read and Write on the topic __ottla_mirrors",
            ),
        ],
    ),
];

fn of(tool: &str, words: &[String]) -> Option<&'static str> {
    let (_, actions) = RIGHTS
        .iter()
        .find(|it| it.0.split(' ').any(|name| name == tool))?;
    let names = || {
        words
            .iter()
            .filter_map(|it| it.trim_start_matches('-').split('=').next())
    };
    let is_given = |action: &str| {
        action.is_empty() || names().any(|it| action.split(' ').any(|own| own == it))
    };
    Some(actions.iter().find(|it| is_given(it.0))?.1)
}

/// Runs the command of `tool` with these `words`. If ACLs have refused it, a person is told the rights that it needs.
pub(super) fn name_if_refused(
    tool: &str,
    words: &[String],
    io: Io,
    run: impl FnOnce(Io) -> i32,
) -> i32 {
    let (out, err) = (io.out.clone(), io.err.clone());
    let code = run(io);
    if (out.has_refusal() || err.has_refusal())
        && err.is_plain()
        && let Some(rights) = of(tool, words)
    {
        err.line(format_args!(
            "This command needs {rights}. `ottla acls --list` shows the existing ACLs."
        ));
    }
    code
}
