//! The causes of a group's lag, given the facts.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::admin::{
    groups::{GroupKind, GroupMember, GroupState, PartitionLag, Waiting},
    quotas::{EntityType, Quotas},
    transactions::ProducerState,
};
use ottla_types::{
    ErrorCode, TopicPartition,
    text::{Escaped, Quoted, counted, duration},
};

use super::{Facts, progress::Progress};
use crate::{
    text::listed,
    why::{Cause, Diagnosis, Finding},
};

/// The seconds in which a working consumer is expected to commit. Kafka Streams commits every 30 by default.
const LONG_WATCH: f64 = 35.0;

/// A partition in which the group is behind.
struct Behind<'a> {
    id: &'a TopicPartition,
    position: &'a PartitionLag,
    member: Option<&'a GroupMember>,
    /// The progress of that member in all its partitions.
    progress: Progress,
}

pub(super) fn explain(facts: &Facts) -> Diagnosis {
    let group = &facts.now.group;
    let members = group.members.iter();
    let owners = members.flat_map(|member| {
        let progress = facts.progress_over(&member.assignment);
        member
            .assignment
            .iter()
            .map(move |id| (id, (member, progress)))
    });
    let owners = BTreeMap::from_iter(owners);
    let mut causes: BTreeMap<Cause, Vec<Behind<'_>>> = BTreeMap::new();
    for (id, position) in &facts.now.partitions {
        let (member, progress) = owners.get(id).copied().unzip();
        let partition = Behind {
            id,
            position,
            member,
            progress: progress.unwrap_or_default(),
        };
        if let Some(cause) = facts.cause_of(&partition) {
            causes.entry(cause).or_default().push(partition);
        }
    }
    let mut findings = Vec::from_iter(facts.topic_fault.clone());
    if facts.topic_fault.is_some() {
        causes
            .retain(|it, _| !matches!(it, Cause::Stalled | Cause::NoCommits | Cause::ClusterFault));
    }
    for (cause, partitions) in &mut causes {
        partitions.sort_by_key(|it| std::cmp::Reverse(it.position.lag));
        if let Some(worst) = partitions.first() {
            findings.push(facts.finding(*cause, worst, partitions));
        }
    }
    let stands_still = [Cause::Stalled, Cause::RemoteRead, Cause::NoMembers]
        .iter()
        .any(|it| causes.contains_key(it));
    if let Some(topic) = facts
        .dead_letter_topic
        .as_ref()
        .filter(|_| stands_still && facts.topic_fault.is_none())
    {
        let text = format!(
            "The group has the dead-letter topic {}. If its letters cannot be written, their records count as lag, and \
             deliveries stop although the consumers are healthy. The brokers then log the cause, and \
             ottla_dead_letter_stored_records is above 0.",
            Quoted(topic)
        );
        let finding = Finding::new(Cause::DeadLetters, text);
        findings.push(finding.step("Check the topic", "topics --describe --topic {}", &[topic]));
    }
    let slow = [
        Cause::Stalled,
        Cause::RemoteRead,
        Cause::Behind,
        Cause::TooSlow,
        Cause::CatchingUp,
    ]
    .into_iter();
    let slow = slow.filter_map(|cause| causes.get(&cause)).flatten();
    findings.extend(facts.quota(&slow.filter_map(|it| Some(&*it.member?.client_id)).collect()));
    Diagnosis::new(facts.summary(), findings)
}

impl Facts {
    fn summary(&self) -> String {
        let group = &self.now.group;
        let lagging = self.now.partitions.values().filter(|it| it.lag > Some(0));
        let unknown = self.now.unknown_partitions();
        let (at_least, caveat) = match unknown {
            0 => ("", String::new()),
            _ => (
                "at least ",
                format!("; {} unknown", counted(unknown, "partition")),
            ),
        };
        let lag = match self.now.total() {
            Some(0) if unknown == 0 => "has no lag".to_owned(),
            None | Some(0) => "has no known lag".to_owned(),
            Some(total) => format!(
                "is {at_least}{} behind, in {} of {}",
                counted(total, "record"),
                lagging.count(),
                counted(self.now.partitions.len(), "partition")
            ),
        };
        let members = counted(group.members.len(), "member");
        format!(
            "Group {} {lag}{caveat}. It is {}, with {members}.",
            Quoted(&group.id),
            group.state
        )
    }

    /// The cause of the lag in one partition.
    fn cause_of(&self, partition: &Behind<'_>) -> Option<Cause> {
        let (group, position) = (&self.now.group, partition.position);
        if let Some(error) = &position.error {
            return (error.code() == Some(ErrorCode::LEADER_NOT_AVAILABLE))
                .then_some(Cause::NoLeader);
        }
        let start = self.log_starts.get(partition.id).copied();
        let committed = position
            .committed
            .filter(|_| group.kind != GroupKind::Share);
        let unread = position.end.zip(start).map(|(end, start)| end - start);
        Some(if position.waiting == Waiting::Unsubscribed {
            return (position.committed < position.end).then_some(Cause::Unassigned);
        } else if position.waiting == Waiting::MaybeUnsubscribed {
            Cause::Unassigned
        } else if committed.is_some() && self.lost.contains(partition.id) {
            // The log start is not looked up for a group that stands at the end.
            match committed < start {
                true => Cause::OffsetOutOfRange,
                false => Cause::RecordsSkipped,
            }
        } else if position.waiting == Waiting::Nothing
            || position.lag.or(unread).is_none_or(|lag| lag == 0)
        {
            return None;
        } else if committed.is_some() && (committed < start || committed > position.end) {
            Cause::OffsetOutOfRange
        } else if group.members.is_empty() {
            Cause::NoMembers
        } else if is_rebalancing(group.state) {
            Cause::Rebalancing
        } else if partition.member.is_none() {
            Cause::Unassigned
        } else if self.taken_over.contains(partition.id) {
            Cause::LeaderChange
        } else if self.blocker(partition).is_some() {
            Cause::OpenTransaction
        } else if position.waiting == Waiting::Unknown
            && position.lag == Some(1)
            && self.ends_with_marker(partition.id)
        {
            Cause::TransactionMarker
        } else {
            self.cause_by_progress(partition)
        })
    }

    /// The cause of the lag in a partition that its member is free to read.
    fn cause_by_progress(&self, partition: &Behind<'_>) -> Cause {
        let own = self.progress_in(partition.id);
        let is_uncommitted = partition.position.committed.is_none();
        let is_remote = self.remote_offset(partition).is_some();
        if !is_uncommitted && own.is_none_or(|it| it.waiting == 0) {
            own.map_or(Cause::Behind, |_| partition.progress.pace())
        } else if is_remote && self.store_troubles.contains_key(partition.id) {
            Cause::RemoteRead
        } else if partition.progress.busy > 0 {
            partition.progress.pace()
        } else if self.cluster_fault.is_some() {
            Cause::ClusterFault
        } else if is_uncommitted {
            Cause::NoCommits
        } else if is_remote {
            Cause::RemoteRead
        } else {
            Cause::Stalled
        }
    }

    /// The offset at which the group stands and the first local one, if the former is only in the object store.
    fn remote_offset(&self, partition: &Behind<'_>) -> Option<(i64, i64)> {
        let start = self.log_starts.get(partition.id).copied();
        let next = partition.position.committed.or(start)?;
        let local_start = *self.local_starts.get(partition.id)?;
        (next < local_start).then_some((next, local_start))
    }

    /// The producer whose open transaction begins where the group stands.
    fn blocker(&self, partition: &Behind<'_>) -> Option<&ProducerState> {
        let producers = self.producers.get(partition.id)?.iter();
        let open = producers.filter_map(|it| Some((it.transaction_start_offset?, it)));
        let (offset, producer) = open.min_by_key(|(offset, _)| *offset)?;
        let start = self.log_starts.get(partition.id).copied();
        let position = partition.position;
        let next = match (self.now.group.kind, position.end.zip(position.lag)) {
            // The stored start offset of a share group can precede records that it has finished.
            (GroupKind::Share, Some((end, lag))) => end - lag,
            _ => position.committed.or(start)?,
        };
        let has_moved = self
            .before(partition.id)
            .is_some_and(|it| it.committed != partition.position.committed);
        // The group may stand before the marker of the previous transaction.
        ((offset - 1..=offset).contains(&next) && !has_moved).then_some(producer)
    }

    /// Whether the last producer that wrote to the partition has ended a transaction there. Apache Kafka tells no more.
    fn ends_with_marker(&self, partition: &TopicPartition) -> bool {
        let producers = self.producers.get(partition).into_iter().flatten();
        let last = producers.max_by_key(|it| it.last_timestamp_ms);
        last.is_some_and(|it| {
            it.coordinator_epoch.is_some() && it.transaction_start_offset.is_none()
        })
    }

    /// The start of a command for the group's tool.
    fn command(&self, rest: &str) -> String {
        let tool = match self.now.group.kind {
            GroupKind::Share => "share-groups",
            GroupKind::Streams => "streams-groups",
            _ => "consumer-groups",
        };
        format!("{tool} --group {{}} {rest}")
    }

    /// The command that previews a reset of one partition to `target`.
    fn reset(&self, target: &str) -> String {
        let option = match self.now.group.kind {
            GroupKind::Streams => "--input-topic",
            _ => "--topic",
        };
        self.command(&format!("--reset-offsets {option} {{}} {target} --dry-run"))
    }

    /// The purpose of a step that resets offsets, with what to do about running consumers.
    fn reset_purpose(&self, purpose: &str) -> String {
        let group = &self.now.group;
        match (group.members.is_empty(), group.allows_forced_reset()) {
            (false, true) => format!("{purpose}. Stop the consumers first, or add --force"),
            _ => format!("{purpose}, once the consumers are stopped"),
        }
    }

    fn finding(&self, cause: Cause, worst: &Behind<'_>, all: &[Behind<'_>]) -> Finding {
        let (group, names) = (&*self.now.group.id, listed(all.iter().map(|it| it.id)));
        let (topic, scope) = (
            &*worst.id.topic,
            format!("{}:{}", worst.id.topic, worst.id.partition),
        );
        let about = |text: String| Finding::new(cause, text);
        let show = |finding: Finding, purpose, options| {
            finding.step(purpose, &self.command(options), &[group])
        };
        match cause {
            Cause::NoLeader => about(format!("No leader answers for {names}, so that lag is unknown."))
                .step("Find the cause", "why under-replicated", &[]),
            Cause::NoMembers => show(
                about(format!(
                    "The group has no members, so nothing reads {names}{}. Start them. If they are running, check \
                     their group.id and their logs.",
                    match self.now.group.kind {
                        GroupKind::Share => " until its consumers run",
                        _ => ", unless its consumers assign their partitions themselves",
                    }
                )),
                "See whether they join or commit",
                "--describe",
            ),
            Cause::Rebalancing => show(about(self.rebalance()), "List the members", "--describe --members"),
            // The ends of the log may come from a leader that is out of date.
            Cause::OffsetOutOfRange if self.cluster_fault.is_some() => about(self.out_of_range(worst, &names))
                .step("Repair the cluster before any reset", "health", &[]),
            Cause::OffsetOutOfRange => about(self.out_of_range(worst, &names)).step(
                &self.reset_purpose("Preview a reset"),
                &self.reset("--to-earliest"),
                &[group, &scope],
            ),
            Cause::RecordsSkipped => about(format!(
                "The group has continued after records of {names} that retention or DeleteRecords had deleted. Speed up \
                 its consumers, or keep the records longer."
            ))
            .step("Show the retention", "configs --describe --all --topic {}", &[topic]),
            Cause::LeaderChange => about(format!(
                "The leader of {names} has changed. To keep key order, a new leader delivers nothing until each member has \
                 fetched from it or left the group, for at most share.record.lock.duration.ms. No action is needed."
            )),
            Cause::Unassigned => about(match worst.position.waiting {
                Waiting::MaybeUnsubscribed => format!(
                    "The group ignored the records in {names} while it last ran. It has offsets there, but may no longer subscribe."
                ),
                _ => format!("No member is assigned {names}. The group has offsets there, but no longer subscribes."),
            })
            .step(
                "Remove the offsets, if that is intended",
                &self.command(match self.now.group.kind {
                    GroupKind::Streams => "--delete-offsets --input-topic {}",
                    _ => "--delete-offsets --topic {}",
                }),
                &[group, topic],
            ),
            Cause::OpenTransaction => self.open_transaction(worst, &names),
            Cause::RemoteRead => self.remote_read(worst, &names),
            Cause::NoCommits => show(
                about(format!(
                    "The group has not committed an offset for {names}, so its progress there is unknown. Check \
                     enable.auto.commit, or the commits of {}.",
                    who(worst)
                )),
                "Watch the offsets",
                "--describe",
            ),
            Cause::TransactionMarker => about(format!(
                "The one offset that remains in {names} is probably a transaction marker, which consumers never \
                 receive. No action is needed."
            )),
            Cause::ClusterFault => about(format!(
                "The group does not advance in {names}, and the cluster has a fault that can stop fetches or commits. \
                 {} The consumers may be sound, so do not skip records. Ask again after the repair.",
                self.cluster_fault.as_deref().unwrap_or_default()
            ))
            .step("Show the fault", "health", &[]),
            Cause::Stalled => self.stalled(worst, &names, &scope),
            Cause::Behind => about(format!(
                "The group is behind in {names}. The largest lag is in {}, which belongs to {}.",
                worst.id,
                who(worst)
            ))
            .step("Measure its progress", "why lag {connection} -- {}", &[group]),
            _ => self.pace(cause, worst, all, &names),
        }
    }

    fn stalled(&self, worst: &Behind<'_>, names: &str, scope: &str) -> Finding {
        let group = &*self.now.group.id;
        let next = worst.position.next_offset().unwrap_or_default();
        let offset = next.to_string();
        let verdict = match worst.progress.consumed > 0.0 {
            true => {
                "keeps up in other partitions, so it may have paused this one, or fail on a record"
            }
            false => {
                "has advanced in no partition: it is blocked, fails on a record, or needs longer for a batch or a commit"
            }
        };
        let text = format!(
            "The offset has not advanced for {} in {names}. Partition {} stands at offset {offset}, and belongs to {}. \
             That consumer {verdict}. Read its log.",
            duration(self.seconds() * 1000.0),
            worst.id,
            who(worst)
        );
        let finding = Finding::new(Cause::Stalled, text).step(
            "Read the next record",
            "console-consumer --topic {} --partition {} --offset {} --max-messages 1",
            &[&worst.id.topic, &worst.id.partition.to_string(), &offset],
        );
        if self.seconds() < LONG_WATCH {
            finding.step(
                "Watch for longer, if the consumer commits rarely",
                "why lag --interval-ms 35000 {connection} -- {}",
                &[group],
            )
        } else if self.points_to_record(worst) {
            finding.step(
                &self.reset_purpose("If its log names this record, preview skipping it"),
                &self.reset(&format!("--to-offset {}", next + 1)),
                &[group, scope],
            )
        } else {
            finding
        }
    }

    /// Whether a stall is specific to one partition: the cluster is sound, and the same member has had the partition
    /// throughout, and keeps up in all its others.
    fn points_to_record(&self, stalled: &Behind<'_>) -> bool {
        let mut former = self.earlier.iter().flat_map(|it| &it.0.group.members);
        let owner = former.find(|it| it.assignment.contains(stalled.id));
        self.is_cluster_sound
            && self.now.group.kind != GroupKind::Share
            && owner.map(|it| &it.id) == stalled.member.map(|it| &it.id)
            && stalled.progress.consumed > 0.0
            && stalled.progress.waiting == 1
    }

    fn seconds(&self) -> f64 {
        let elapsed = self
            .earlier
            .as_ref()
            .map(|(_, elapsed)| elapsed.as_secs_f64());
        elapsed.unwrap_or_default()
    }

    fn rebalance(&self) -> String {
        let was = self
            .earlier
            .as_ref()
            .is_some_and(|(it, _)| is_rebalancing(it.group.state));
        let since = match was {
            true => format!(", as it was {} ago", duration(self.seconds() * 1000.0)),
            false => String::new(),
        };
        format!(
            "The group is rebalancing{since}. A rebalance waits for the slowest member to poll, for up to \
             max.poll.interval.ms. Look for members that restart, or that process one batch for a long time."
        )
    }

    fn out_of_range(&self, worst: &Behind<'_>, names: &str) -> String {
        let committed = worst.position.committed.unwrap_or_default();
        let detail = match self
            .log_starts
            .get(worst.id)
            .filter(|start| **start > committed)
        {
            Some(start) => format!(
                "In {}, {} had been deleted before the group committed them",
                worst.id,
                counted(start - committed, "record")
            ),
            None => format!(
                "Partition {} ends before offset {committed}: it was truncated or recreated",
                worst.id
            ),
        };
        format!(
            "The committed offset is outside the log in {names}. {detail}. Consumers continue where \
             auto.offset.reset says, or fail if it is none."
        )
    }

    /// It never proposes to skip the record, which a consumer may not have received yet.
    fn remote_read(&self, worst: &Behind<'_>, names: &str) -> Finding {
        let (offset, local_start) = self.remote_offset(worst).unwrap_or_default();
        let cause = match self.store_troubles.get(worst.id) {
            Some(trouble) => format!(
                "{trouble} The consumer probably waits for the store, so do not skip records."
            ),
            None => format!(
                "If the next record cannot be read, the cause is the store. Otherwise {} is blocked, fails on a \
                 record, or commits rarely.",
                who(worst)
            ),
        };
        let text = format!(
            "The group does not advance in {names}. Offset {offset} of {} is only in the object store; the first \
             local offset is {local_start}. {cause}",
            worst.id
        );
        Finding::new(Cause::RemoteRead, text)
            .step(
                "Read the next record",
                "console-consumer --topic {} --partition {} --offset {} --max-messages 1",
                &[
                    &worst.id.topic,
                    &worst.id.partition.to_string(),
                    &offset.to_string(),
                ],
            )
            .step("Check the store", "health", &[])
    }

    fn open_transaction(&self, worst: &Behind<'_>, names: &str) -> Finding {
        let producer = self.blocker(worst).map_or(-1, |it| it.producer_id);
        let id = self
            .transactional_ids
            .as_ref()
            .and_then(|ids| ids.get(&producer));
        let owner = id.map_or_else(
            || format!("producer {producer}"),
            |id| format!("transactional id {}", Quoted(&id)),
        );
        let mut finding = Finding::new(
            Cause::OpenTransaction,
            format!(
                "The group stands at the start of an open transaction in {names}. Consumers with \
                 isolation.level=read_committed wait until it ends. In {} it belongs to {owner}.",
                worst.id
            ),
        );
        // The options of this tool come before its subcommand.
        if let Some(id) = id {
            finding = finding.step(
                "Show the transaction",
                "transactions {connection} describe --transactional-id {}",
                &[id],
            );
        }
        finding.step(
            "Check whether it hangs",
            "transactions {connection} find-hanging --topic {}",
            &[&worst.id.topic],
        )
    }

    /// The finding for the members whose pace is `cause`.
    fn pace(&self, cause: Cause, worst: &Behind<'_>, all: &[Behind<'_>], names: &str) -> Finding {
        let group = &self.now.group;
        let describe = self.command("--describe");
        let rates = self.rates(cause, all, names);
        if cause == Cause::KeepingUp {
            let text = format!(
                "{rates} It keeps up: the lag consists of records that arrived in the last {}.",
                duration(self.seconds() * 1000.0)
            );
            return Finding::new(cause, text);
        }
        let waiting = all.iter().map(|it| it.id);
        let waiting =
            listed(waiting.filter(|id| self.progress_in(id).is_some_and(|it| it.waiting > 0)));
        let remark = match waiting.is_empty() {
            true => String::new(),
            false => format!(
                " The consumers were busy with other partitions, and did not advance in {waiting}."
            ),
        };
        if cause == Cause::CatchingUp {
            let watches = all
                .iter()
                .map(|it| it.progress.lag / (it.progress.consumed - it.progress.arrived));
            let time = duration(watches.fold(0.0, f64::max) * self.seconds() * 1000.0);
            let text = format!("{rates} At this pace it catches up in about {time}.{remark}");
            return Finding::new(cause, text).step("Watch the lag", &describe, &[&group.id]);
        }
        let owned = worst.member.map_or(0, |it| it.assignment.len());
        let advice = if group.kind == GroupKind::Share || owned > 1 {
            format!(
                "Add consumers: {} reads {}.",
                who(worst),
                counted(owned, "partition")
            )
        } else {
            format!(
                "Partition {} has a consumer of its own, so more consumers do not help: speed up {}, spread the keys \
                 more evenly, or add partitions.",
                worst.id,
                who(worst)
            )
        };
        Finding::new(
            Cause::TooSlow,
            format!("{rates} It is too slow to catch up. {advice}{remark}"),
        )
        .step("Show the lag of each partition", &describe, &[&group.id])
    }

    /// A sentence with the rates of the members that read `all`. Those of a busy member cover all its partitions.
    fn rates(&self, cause: Cause, all: &[Behind<'_>], names: &str) -> String {
        let mut partitions = BTreeSet::from_iter(all.iter().map(|it| it.id));
        if cause != Cause::KeepingUp {
            let members = all.iter().filter_map(|it| it.member);
            let members = BTreeMap::from_iter(members.map(|it| (&it.id, &it.assignment)));
            partitions.extend(members.into_values().flatten());
        }
        let sum = self.progress_over(partitions);
        let [consumed, arrived] = [sum.consumed, sum.arrived].map(|it| it / self.seconds());
        format!(
            "The group is behind in {names}. Its consumers there take {consumed:.1} records/s, and {arrived:.1} records/s arrive."
        )
    }

    /// The fetch quotas that may apply to members with these client ids. Coordinators do not report principals.
    fn quota(&self, client_ids: &BTreeSet<&str>) -> Option<Finding> {
        let applying = |quotas: &Quotas| {
            let (_, rate) = quotas
                .values
                .iter()
                .find(|(key, _)| key == "consumer_byte_rate")?;
            let client = quotas
                .entity
                .names
                .get(&EntityType::ClientId)
                .and_then(Option::as_deref);
            let parts = quotas.entity.names.iter().map(|(kind, name)| match name {
                Some(name) => format!("{} {}", kind.name(), Quoted(&name)),
                None => format!("every {}", kind.name()),
            });
            let applies = !client_ids.is_empty() && client.is_none_or(|it| client_ids.contains(it));
            applies.then(|| {
                format!(
                    "{rate} bytes/s for {}",
                    Vec::from_iter(parts).join(" with ")
                )
            })
        };
        let quotas = Vec::from_iter(self.quotas.iter().filter_map(applying));
        let text = format!(
            "A fetch quota may slow the consumers. Each broker allows {}.",
            listed(&quotas)
        );
        (!quotas.is_empty()).then(|| {
            Finding::new(Cause::Quota, text)
                .step(
                    "Show the quotas of client ids",
                    "configs --describe --entity-type clients",
                    &[],
                )
                .step(
                    "Show the quotas of users",
                    "configs --describe --entity-type users",
                    &[],
                )
        })
    }
}

const fn is_rebalancing(state: GroupState) -> bool {
    use GroupState::{Assigning, CompletingRebalance, PreparingRebalance, Reconciling};
    matches!(
        state,
        PreparingRebalance | CompletingRebalance | Assigning | Reconciling
    )
}

/// The consumer of a partition.
fn who(partition: &Behind<'_>) -> String {
    partition.member.map_or_else(
        || "no member".to_owned(),
        |it| {
            format!(
                "client {} at {}",
                Quoted(&it.client_id),
                Escaped(it.host.trim_start_matches('/'))
            )
        },
    )
}
