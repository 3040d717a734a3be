//! The verdict on the log directories.

use std::collections::BTreeSet;

use ottla_client::{ClientError, admin::partitions::LogDir};
use ottla_types::text::{Quoted, counted, size};

use super::{BrokerStates, Report, scrub};
use crate::{
    health::{
        BrokerState, Status,
        observations::{Observations, too_slow},
    },
    text::{listed, named},
    why::{Cause, Finding},
};

/// The free space below which a volume counts as full: about one fetch response. On a small volume it is a 32nd of its size.
const FULL: i64 = 10 << 20;
/// The free space at which a broker resumes writing to a volume that was full, unless 5% is less.
const RESUMED: i64 = 128 << 20;
/// The percentage of free space below which a volume counts as nearly full.
const NEARLY_FULL_PERCENT: i64 = 5;

pub(super) fn check(seen: &Observations, states: &BrokerStates) -> Report {
    let mut report = Report::default();
    for (id, broker) in seen.brokers.iter().filter(|(id, _)| seen.answers(**id)) {
        match &broker.directories {
            Ok(directories) => {
                check_broker(&mut report, seen, *id, directories);
                let is_unmeasured = |it: &LogDir| it.error.is_none() && it.usable_bytes.is_none();
                if directories.iter().any(is_unmeasured) {
                    report.skipped.get_or_insert_with(|| {
                        format!(
                            "The free space of broker {id} was not checked: it does not report it."
                        )
                    });
                }
            }
            Err(ClientError::Timeout(_)) if !broker.is_responsive => {
                report.skip(
                    &format!("The disks of broker {id} were not checked"),
                    &too_slow(),
                );
            }
            Err(ClientError::Timeout(_)) => {
                let text = format!(
                    "Broker {id} answers, but does not describe its log directories in time. A disk probably hangs. \
                     Check the kernel's log on its host."
                );
                let brief = format!("a disk of broker {id} hangs");
                let finding = Finding::new(Cause::DiskStalled, text).about([*id]);
                report.add(
                    Status::Degraded,
                    brief,
                    finding.step("Check again", "health", &[]),
                );
            }
            Err(error) => report.skip(&format!("The disks of broker {id} were not checked"), error),
        }
    }
    let silent = Vec::from_iter(states.keys().copied().filter(|id| !seen.answers(*id)));
    if !silent.is_empty() {
        let text = || {
            format!(
                "The disks of {} were not checked.",
                named("broker", &silent)
            )
        };
        report.skipped.get_or_insert_with(text);
    }
    let all = Vec::from_iter(states.keys().flat_map(|id| seen.directories(*id)));
    if !all.is_empty() {
        let online = all.iter().filter(|it| it.error.is_none()).count();
        report.detail = format!("{online} of {} online", counted(all.len(), "data disk"));
    }
    if let Some(least) = all.iter().filter_map(|it| free_percent(it)).min() {
        report.detail += &format!("; the fullest has {least}% free");
    }
    scrub::check(&mut report, seen);
    report
}

fn check_broker(report: &mut Report, seen: &Observations, broker: i32, directories: &[LogDir]) {
    // A broker withdraws the replicas of a full or hanging disk, but only where another replica can lead.
    let is_running = seen.state_of_broker(broker) == BrokerState::Running;
    let withdrawn = seen.partitions().iter().filter(|it| {
        let has_leader = it.metadata.leader >= 0;
        has_leader && it.offline.contains(&broker) && is_running
    });
    let withdrawn = Vec::from_iter(withdrawn.map(|it| &it.id));
    let mut is_explained = false;
    for directory in directories.iter().filter(|it| it.hangs()) {
        is_explained = true;
        add_hanging(report, seen, broker, directory);
    }
    let id = broker.to_string();
    let mut add = |cause, brief: String, text: String| {
        let finding = Finding::new(cause, text).about([broker]);
        let command = "log-dirs --describe --broker-list {}";
        let finding = finding.step("Show its log directories", command, &[&id]);
        report.add(Status::Degraded, brief, finding);
    };
    for directory in directories.iter().filter(|it| !it.hangs()) {
        let path = Quoted(&directory.path);
        let is_low = free_percent(directory).is_some_and(|it| it < NEARLY_FULL_PERCENT);
        let free = directory.usable_bytes.unwrap_or(i64::MAX);
        let remedy =
            "Enlarge the disk, lower the retention of the largest topics, or move partitions away.";
        if directory.error.is_some() {
            is_explained = true;
            let text = format!(
                "Broker {broker} has an offline log directory, {path}. Repair or replace the disk, and restart the \
                 broker."
            );
            let brief = format!("a disk of broker {broker} has failed");
            add(Cause::LogDirOffline, brief, text);
        } else if has_no_space(directory) || (is_low && free < RESUMED && !withdrawn.is_empty()) {
            is_explained = true;
            let text = format!(
                "Broker {broker} has no space left in {path}, and cannot append there. {remedy}"
            );
            let brief = format!("a disk of broker {broker} is full");
            add(Cause::DiskFull, brief, text);
        } else if is_low {
            let text = format!(
                "Broker {broker} has only {} left in {path}. {remedy}",
                size(free)
            );
            let brief = format!("a disk of broker {broker} is nearly full");
            add(Cause::DiskNearlyFull, brief, text);
        }
    }
    if !withdrawn.is_empty() && !is_explained {
        let text = format!(
            "Broker {broker} has taken its replicas of {} out of service. Probably a disk hangs, or is far \
             slower than those of the other brokers; its log names the directory. For a moment this also happens when \
             it shuts down, has a new disk, or loses all its followers.",
            listed(withdrawn)
        );
        let brief = format!("a disk of broker {broker} hangs or is too slow");
        add(Cause::DiskStalled, brief, text);
    }
}

/// Reports a directory that its broker describes as hanging. The partitions that are still led from it take no writes.
fn add_hanging(report: &mut Report, seen: &Observations, broker: i32, directory: &LogDir) {
    let current = directory.replicas.iter().filter(|it| !it.is_future);
    let inside = BTreeSet::from_iter(current.map(|it| &it.partition));
    let all = seen.partitions().iter();
    let led = all.filter(|it| it.metadata.leader == broker && inside.contains(&it.id));
    let led = Vec::from_iter(led.map(|it| &it.id));
    let (status, consequence) = match led.is_empty() {
        true => (Status::Degraded, String::new()),
        false => (
            Status::Failing,
            format!(" It still leads {}, so writes there time out.", listed(led)),
        ),
    };
    let text = format!(
        "Broker {broker} reports that the disk of {} hangs.{consequence} Check the kernel's log on its host.",
        Quoted(&directory.path)
    );
    let finding = Finding::new(Cause::DiskStalled, text).about([broker]);
    let command = "log-dirs --describe --broker-list {}";
    let finding = finding.step("Show its log directories", command, &[&broker.to_string()]);
    report.add(status, format!("a disk of broker {broker} hangs"), finding);
}

fn free_percent(directory: &LogDir) -> Option<i64> {
    let free = directory.usable_bytes?.saturating_mul(100);
    free.checked_div(directory.total_bytes?)
}

/// Whether `broker` has log directories, and no space in any of them.
pub(super) fn is_full(seen: &Observations, broker: i32) -> bool {
    let online = seen
        .directories(broker)
        .iter()
        .filter(|it| it.error.is_none());
    online.map(has_no_space).min() == Some(true)
}

fn has_no_space(directory: &LogDir) -> bool {
    let limit = directory.total_bytes.map_or(FULL, |it| FULL.min(it / 32));
    directory.usable_bytes.is_some_and(|free| free < limit)
}
