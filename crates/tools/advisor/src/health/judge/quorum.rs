//! The verdict on the metadata quorum.

use std::collections::BTreeMap;

use ottla_client::admin::cluster::{Quorum, QuorumReplica};
use ottla_types::text::{Escaped, counted, duration};

use super::Report;
use crate::{
    health::{
        Status, Voters,
        observations::{Observations, Progress, QuorumView, majority},
    },
    text::{enumerated, named},
    why::{Cause, Finding},
};

const SHOW_VOTERS: &str = "metadata-quorum {connection} describe --replication";

pub(super) fn voters(seen: &Observations) -> Option<Voters> {
    match &seen.quorum {
        QuorumView::Led { quorum, voters, .. } => {
            let answering = voters.iter().filter(|(_, it)| **it != Progress::Silent);
            Some(Voters {
                leader: (!seen.quorum.is_lost()).then_some(quorum.leader.id),
                all: voters.keys().copied().collect(),
                answering: answering.map(|(id, _)| *id).collect(),
            })
        }
        QuorumView::Leaderless(voters) if !voters.is_empty() => Some(Voters {
            leader: None,
            all: voters.keys().copied().collect(),
            answering: Vec::from_iter(voters.keys().copied().filter(|id| seen.answers(*id))),
        }),
        _ => None,
    }
}

pub(super) fn check(seen: &Observations) -> Report {
    let mut report = Report::default();
    match &seen.quorum {
        QuorumView::Skipped(error) => report.skip("The quorum was not checked", error),
        QuorumView::Leaderless(voters) => {
            let addresses = voters.iter().map(|(id, address)| match address {
                Some(address) => format!("{id} at {}", Escaped(address)),
                None => id.to_string(),
            });
            let mut evidence = match voters.len() {
                0 => String::new(),
                1 => format!(" Its only voter is node {}.", enumerated(addresses)),
                all => format!(
                    " It needs {} of the voters {}.",
                    majority(all),
                    enumerated(addresses)
                ),
            };
            let others = Vec::from_iter(seen.brokers.keys().filter(|id| !seen.answers(**id)));
            // A voter that is only a controller is not asked, so its state is unknown.
            let silent = Vec::from_iter(voters.keys().copied().filter(|id| others.contains(&id)));
            if !silent.is_empty() {
                evidence += &format!(" No answer came from {}.", named("voter", &silent));
            }
            if !others.is_empty()
                && others.len() + 1 == seen.brokers.len()
                && others.iter().all(|id| seen.times_out(**id))
            {
                evidence += " All brokers but one time out, so that one may be cut off instead: check from another host.";
            }
            lost(&mut report, &evidence);
        }
        QuorumView::Led { quorum, voters, .. } if seen.quorum.is_lost() => {
            lost(&mut report, &silences(quorum, voters));
        }
        QuorumView::Led { quorum, voters, .. } => working(&mut report, quorum, voters),
    }
    report
}

fn lost(report: &mut Report, evidence: &str) {
    let text = format!(
        "The metadata quorum has no leader that the brokers can reach.{evidence} Leaders, ISRs and topics cannot \
         change. Start the missing voters, or repair the network. Do not restart a working broker now: it could not \
         register."
    );
    let finding = Finding::new(Cause::QuorumLost, text).step("Check again", "health", &[]);
    let brief = "the metadata quorum has no leader".to_owned();
    report.add(Status::Failing, brief, finding);
    "no leader".clone_into(&mut report.detail);
}

fn working(report: &mut Report, quorum: &Quorum, voters: &BTreeMap<i32, Progress>) {
    let with = |progress| {
        let found = voters.iter().filter(|(_, it)| **it == progress);
        Vec::from_iter(found.map(|(id, _)| *id))
    };
    let (silent, behind) = (with(Progress::Silent), with(Progress::Behind));
    let answering = voters.len() - silent.len();
    let count = match voters.len() {
        1 => "the only voter answers".to_owned(),
        all => format!("{answering} of {all} voters answer"),
    };
    report.detail = format!("{count}; node {} leads", quorum.leader.id);
    if !silent.is_empty() {
        let margin = match answering.saturating_sub(majority(voters.len())) {
            0 => "One more failure stops the cluster.".to_owned(),
            spare => format!("The quorum survives {}.", counted(spare, "more failure")),
        };
        let text = format!("{count}. {margin}{}", silences(quorum, voters));
        let finding = Finding::new(Cause::VoterDown, text).about(silent);
        let finding = finding.step("Show the voters", SHOW_VOTERS, &[]);
        report.add(Status::Degraded, count, finding);
    }
    for voter in quorum.voters.iter().filter(|it| behind.contains(&it.id)) {
        let text = format!(
            "Voter {} is {} behind the leader of the quorum. Unless it has just started, check its disk and its \
             network.",
            voter.id,
            counted(quorum.lag(voter), "record")
        );
        let finding = Finding::new(Cause::VoterBehind, text).about([voter.id]);
        let finding = finding.step("Show the voters", SHOW_VOTERS, &[]);
        let brief = format!("voter {} is behind", voter.id);
        report.add(Status::Degraded, brief, finding);
    }
}

/// A sentence for each voter that does not fetch.
fn silences(quorum: &Quorum, voters: &BTreeMap<i32, Progress>) -> String {
    let sentence = |voter: &QuorumReplica| {
        let address = voter.endpoints.first();
        let address = address.map(|it| format!(" at {}:{}", Escaped(&it.host), it.port));
        // A new leader knows nothing about the time before its election.
        let time = match quorum.leader.last_fetch_ms.zip(voter.last_fetch_ms) {
            Some((now, last)) => format!("for {}", duration(now.saturating_sub(last))),
            None => "since its election".to_owned(),
        };
        format!(
            " The leader has not heard from voter {}{} {time}.",
            voter.id,
            address.unwrap_or_default()
        )
    };
    let all = quorum.voters.iter();
    let silent = all.filter(|it| voters.get(&it.id) == Some(&Progress::Silent));
    silent.map(sentence).collect()
}
