//! The result of a diagnosis, and its text.

use std::fmt;

use ottla_client::{Admin, ClientConfig, ClientError, admin::groups::GroupVerdict};
use ottla_types::text::shell_word;

/// The state that was examined, and its causes. `Display` gives the text that `ottla why` prints.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Diagnosis {
    /// The state, in a sentence or two.
    pub summary: String,
    /// The causes, the most important first. The list is empty if nothing is wrong.
    pub findings: Vec<Finding>,
    /// The checks that were skipped, and other limits of the diagnosis.
    pub notes: Vec<String>,
    /// The options with which each command connects: at first, `--bootstrap-server` with the client's addresses.
    pub connection: Vec<String>,
    /// The status of the group, in a diagnosis of lag.
    pub verdict: Option<GroupVerdict>,
}

/// One cause, with its remedies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The kind of cause.
    pub cause: Cause,
    /// The explanation. Names in it are quoted, with control characters escaped.
    pub text: String,
    /// The commands to run next.
    pub steps: Vec<Step>,
    /// The ids of the nodes that a finding of a health check is about.
    pub nodes: Vec<i32>,
}

/// A command that examines or removes a cause. [`Diagnosis::command_line`] gives its text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// The purpose of the command.
    pub purpose: String,
    arguments: Vec<String>,
    /// The index in `arguments` at which the connection's options belong.
    connection_at: usize,
}

macro_rules! causes {
    ($($(#[$doc:meta])* $variant:ident = $name:literal,)*) => {
        /// A kind of cause.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Cause {
            $($(#[$doc])* $variant,)*
        }

        impl Cause {
            /// A stable name for scripts, such as `no-members`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }
        }
    };
}

// Findings are sorted in this order.
causes! {
    /// A partition has no leader.
    NoLeader = "no-leader",
    /// An internal topic that the group needs cannot be created.
    NoCoordinatorTopic = "no-coordinator-topic",
    /// The group stands still while the cluster has a fault that can stop consumers.
    ClusterFault = "cluster-fault",
    /// A share group's dead-letter topic is missing, or cannot take letters.
    DeadLetterTopic = "dead-letter-topic",
    /// The group has no members.
    NoMembers = "no-members",
    /// The group is rebalancing.
    Rebalancing = "rebalancing",
    /// A committed offset is outside the log.
    OffsetOutOfRange = "offset-out-of-range",
    /// An open transaction blocks `read_committed` consumers.
    OpenTransaction = "open-transaction",
    /// No member reads a partition in which the group has an offset.
    Unassigned = "unassigned",
    /// A committed offset does not advance, and its consumer is not busy with other partitions.
    Stalled = "stalled",
    /// A group stands still at an offset that is only in the object store.
    RemoteRead = "remote-read",
    /// A member has not committed any offset for its partition.
    NoCommits = "no-commits",
    /// Records arrive at least as fast as the group consumes them.
    TooSlow = "too-slow",
    /// A fetch quota applies to members of the group.
    Quota = "quota",
    /// The only offset that remains is a transaction marker.
    TransactionMarker = "transaction-marker",
    /// A broker is fenced or unregistered.
    BrokerDown = "broker-down",
    /// A broker that is not fenced does not answer.
    BrokerUnreachable = "broker-unreachable",
    /// A log directory is offline.
    LogDirOffline = "log-dir-offline",
    /// A volume is full.
    DiskFull = "disk-full",
    /// A follower's log does not grow.
    NotFetching = "not-fetching",
    /// A follower cannot fetch past offsets that are lost.
    BlockedByDamage = "blocked-by-damage",
    /// A replication throttle slows a follower.
    Throttled = "throttled",
    /// A reassignment is adding replicas.
    Reassignment = "reassignment",
    /// Topics have one replica, although the cluster has several brokers.
    SingleReplica = "single-replica",
    /// A group or a follower is behind, and catching up.
    CatchingUp = "catching-up",
    /// The group's lag consists of records that have just arrived.
    KeepingUp = "keeping-up",
    /// A group or a follower is behind, and its progress is not known.
    Behind = "behind",
    /// A DENY ACL matches.
    DenyAcl = "deny-acl",
    /// The ACL that would allow the request is for another host.
    OtherHost = "other-host",
    /// The ACL that would allow the request spells the principal differently.
    OtherSpelling = "other-spelling",
    /// A literal ACL has a name that was meant as a prefix.
    LiteralPattern = "literal-pattern",
    /// The principal has only other operations on the resource.
    OtherOperation = "other-operation",
    /// No ACL allows the request.
    NoAcl = "no-acl",
    /// The request is allowed, but clients need another permission with it.
    RelatedPermission = "related-permission",
    /// No broker answers, or none accepts the client.
    NoBroker = "no-broker",
    /// The metadata quorum has no leader.
    QuorumLost = "quorum-lost",
    /// A voter does not fetch from the leader of the quorum.
    VoterDown = "voter-down",
    /// A voter fetches, but lacks committed records.
    VoterBehind = "voter-behind",
    /// A broker answers, but is fenced or does not follow the metadata log.
    BrokerCutOff = "broker-cut-off",
    /// Followers are out of sync with one leader only.
    BrokenLink = "broken-link",
    /// A volume has little space left.
    DiskNearlyFull = "disk-nearly-full",
    /// A disk hangs, or is far slower than those of other brokers.
    DiskStalled = "disk-stalled",
    /// The logs of all replicas of a partition are gone.
    ReplicasLost = "replicas-lost",
    /// The leader that the metadata names does not answer.
    DeadLeader = "dead-leader",
    /// A partition has fewer in-sync replicas than `min.insync.replicas`.
    UnderMinIsr = "under-min-isr",
    /// A partition has a leader and enough in-sync replicas, but cannot take writes.
    WritesFail = "writes-fail",
    /// A replica is not in sync.
    UnderReplicated = "under-replicated",
    /// A transaction is open in a partition, and no coordinator will end it.
    HangingTransaction = "hanging-transaction",
    /// A certificate or a revocation list expires soon, or has expired.
    CertificateExpiring = "certificate-expiring",
    /// The group belongs to a mirror, whose lag it does not show.
    Mirror = "mirror",
    /// A share group stands still, and has a dead-letter topic.
    DeadLetters = "dead-letters",
    /// A broker has replicas of tiered topics, but no tiered storage.
    TieringOff = "tiering-off",
    /// A broker's calls to the object store fail.
    StoreFailing = "store-failing",
    /// The object store has left a call unanswered for long.
    StoreSlow = "store-slow",
    /// A broker cannot read or use the catalogue of remote segments.
    CatalogueProblem = "catalogue-problem",
    /// A broker has not read the catalogue of remote segments to its end.
    CatalogueLoading = "catalogue-loading",
    /// A broker reports a problem with a tiered replica.
    TieredPartition = "tiered-partition",
    /// Records have waited too long for their upload.
    UploadOverdue = "upload-overdue",
    /// The last backup is too old.
    BackupOverdue = "backup-overdue",
    /// The last attempt at a backup has failed in whole or in part, but the backup is not overdue.
    BackupProblem = "backup-problem",
    /// The object store answers, but an object that a broker needs is missing or cannot be decoded.
    ObjectFault = "object-fault",
    /// An empty replica of a tiered topic waits for the object store.
    WaitingForStore = "waiting-for-store",
    /// Topics refuse writes, because their restore has not finished.
    Restoring = "restoring",
    /// Records are damaged, and neither another replica nor the bucket has them.
    RecordsLost = "records-lost",
    /// Records of a replica are damaged, and their repair is under way or waits for a copy.
    RecordsDamaged = "records-damaged",
    /// A replica has moved committed records that its leader lacks to `.truncated` files.
    RecordsSetAside = "records-set-aside",
    /// A subsystem of a broker reports a problem, such as a coordinator, the schema registry or a login provider.
    ServiceFault = "service-fault",
    /// A broker sees its clients' requests fail or wait, and does not know why.
    RequestsFail = "requests-fail",
    /// The clocks of a broker and of this client are far apart.
    ClockSkew = "clock-skew",
    /// A write, read, offset commit or transaction of the probe has failed.
    ProbeFailed = "probe-failed",
    /// Records of a share group wait for an earlier record with the same key.
    KeyBlocked = "key-blocked",
    /// Released records of a share group wait for their retry.
    RetryBackoff = "retry-backoff",
    /// A new leader waits for the members of a share group with key order.
    LeaderChange = "leader-change",
    /// The group has committed past records that were deleted before it committed them.
    RecordsSkipped = "records-skipped",
}

impl Diagnosis {
    /// The command of `step`, quoted for sh, bash, zsh and fish.
    #[must_use]
    pub fn command_line(&self, step: &Step) -> String {
        let (head, tail) = step.arguments.split_at(step.connection_at);
        let words = head.iter().chain(&self.connection).chain(tail);
        words.fold("ottla".to_owned(), |line, word| {
            line + " " + &shell_word(word)
        })
    }

    pub(super) fn new(summary: String, mut findings: Vec<Finding>) -> Self {
        findings.sort_by_key(|finding| finding.cause);
        Self {
            summary,
            findings,
            ..Self::default()
        }
    }

    /// Adds the addresses of `admin`, and the checks that failed.
    pub(super) fn completed(mut self, admin: &Admin, skipped: Skipped) -> Self {
        let addresses = bootstrap_servers(admin.cluster().config());
        self.connection = vec!["--bootstrap-server".to_owned(), addresses];
        self.notes.extend(skipped.0);
        self
    }
}

/// The addresses of `config`, as `--bootstrap-server` takes them.
pub(crate) fn bootstrap_servers(config: &ClientConfig) -> String {
    let address = |(host, port): &(String, u16)| match host.contains(':') {
        true => format!("[{host}]:{port}"),
        false => format!("{host}:{port}"),
    };
    Vec::from_iter(config.bootstrap.iter().map(address)).join(",")
}

impl fmt::Display for Diagnosis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.summary)?;
        for finding in &self.findings {
            write!(f, "\n\n{}", finding.text)?;
            for step in &finding.steps {
                write!(f, "\n  {}:\n    {}", step.purpose, self.command_line(step))?;
            }
        }
        if !self.notes.is_empty() {
            f.write_str("\n")?;
        }
        let mut notes = self.notes.iter();
        notes.try_for_each(|note| write!(f, "\nNote: {note}"))
    }
}

impl Finding {
    pub(crate) const fn new(cause: Cause, text: String) -> Self {
        Self {
            cause,
            text,
            steps: Vec::new(),
            nodes: Vec::new(),
        }
    }

    pub(crate) fn about(mut self, nodes: impl IntoIterator<Item = i32>) -> Self {
        self.nodes.extend(nodes);
        self
    }

    /// Adds a step. `template` has the arguments, separated by spaces; each `{}` is the next of `values`.
    /// The connection's options replace `{connection}`, or else come last.
    pub(crate) fn step(mut self, purpose: &str, template: &str, values: &[&str]) -> Self {
        let (mut arguments, mut values) = (Vec::<String>::new(), values.iter());
        let mut connection_at = None;
        for word in template.split(' ') {
            if word == "{connection}" {
                connection_at = Some(arguments.len());
                continue;
            }
            let value = (word == "{}").then(|| values.next()).flatten();
            match (value, arguments.last_mut()) {
                // On its own, such a value would be taken for an option.
                (Some(value), Some(option))
                    if value.starts_with('-') && option.len() > 2 && option.starts_with("--") =>
                {
                    option.extend(["=", value]);
                }
                (value, _) => arguments.push(value.map_or(word, |it| it).to_owned()),
            }
        }
        self.steps.push(Step {
            purpose: purpose.to_owned(),
            connection_at: connection_at.unwrap_or(arguments.len()),
            arguments,
        });
        self
    }
}

/// Notes about the checks that failed, one for each kind of check.
#[derive(Debug, Default)]
pub(super) struct Skipped(Vec<String>);

impl Skipped {
    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The value of `result`. An error becomes a note about `subject`, a plural such as "Quotas".
    pub(super) fn note<T>(&mut self, subject: &str, result: Result<T, ClientError>) -> Option<T> {
        let note = |error: ClientError| {
            let start = format!("{subject} were not checked: ");
            if !self.0.iter().any(|note| note.starts_with(&start)) {
                self.0
                    .push(start + &error.to_string().replace(char::is_control, " "));
            }
        };
        result.map_err(note).ok()
    }
}
