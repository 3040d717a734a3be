//! The verdict on the brokers.

use ottla_types::text::{Escaped, counted};

use super::{BrokerStates, Report, reason};
use crate::{
    health::{
        BrokerState, Status,
        observations::{Observations, Progress},
    },
    text::{capitalized, named},
    why::{Cause, Finding},
};

pub(super) fn check(seen: &Observations, states: &BrokerStates) -> Report {
    let with = |state| {
        let found = states.iter().filter(|(_, it)| **it == state);
        Vec::from_iter(found.map(|(id, _)| *id))
    };
    let running = with(BrokerState::Running).len();
    let mut report = Report {
        detail: format!("{running} of {} running", counted(states.len(), "broker")),
        ..Report::default()
    };
    let status = match states.keys().any(|id| seen.may_be_running(*id)) {
        true => Status::Degraded,
        false => Status::Failing,
    };
    // A broker lists only those brokers that advertise the listener of the request.
    let is_unlisted = |id: &i32| {
        !seen.brokers.contains_key(id)
            && !seen.is_unfenced(*id)
            && seen.quorum.progress(*id) == Some(Progress::CaughtUp)
    };
    let (unlisted, down): (Vec<_>, Vec<_>) =
        with(BrokerState::Down).into_iter().partition(is_unlisted);
    for broker in unlisted {
        let brief = format!("broker {broker} is not listed on this listener");
        let text = format!(
            "{}, but follows the quorum. Unless it is starting, check its advertised.listeners, and read its log.",
            capitalized(&brief)
        );
        report.add(
            status,
            brief,
            Finding::new(Cause::BrokerUnreachable, text).about([broker]),
        );
    }
    let brief = clause(&down, "is down", "are down");
    for broker in down {
        report.add(status, brief.clone(), is_down(seen, broker, running));
    }
    let mut unreachable = Vec::new();
    for broker in with(BrokerState::Unreachable) {
        match shares_address(seen, broker) {
            Some((brief, finding)) => report.add(status, brief, finding),
            None => unreachable.push(broker),
        }
    }
    let brief = clause(&unreachable, "does not answer", "do not answer");
    for broker in unreachable {
        let is_unknown = seen.is_unobserved(broker) && seen.may_be_out_of_reach(broker);
        let status = if is_unknown { Status::Unknown } else { status };
        report.add(status, brief.clone(), is_unreachable(seen, broker));
    }
    for broker in with(BrokerState::CutOff) {
        let (brief, finding) = is_cut_off(seen, broker);
        report.add(status, brief, finding);
    }
    report
}

fn clause(brokers: &[i32], singular: &str, plural: &str) -> String {
    let predicate = if brokers.len() == 1 { singular } else { plural };
    format!("{} {predicate}", named("broker", brokers))
}

fn is_down(seen: &Observations, broker: i32, running: usize) -> Finding {
    let id = broker.to_string();
    let all = seen.partitions().iter().map(|it| &it.metadata);
    let hosted = Vec::from_iter(all.filter(|it| it.replicas.contains(&broker)));
    let is_complete = seen.topology.as_ref().is_ok_and(|it| it.omission.is_none());
    // Hidden topics are noticed only in the log directories of brokers that answer.
    let replicas = match hosted.len() {
        _ if seen.topology.is_err() => String::new(),
        0 => " It has no replicas that this user can see.".to_owned(),
        count if is_complete => format!(" It has {}.", counted(count, "replica")),
        count => format!(" It has at least {}.", counted(count, "replica")),
    };
    let mut text =
        format!("Broker {broker} is down.{replicas} Start it, or read its log if it is running.");
    if seen.times_out(broker) {
        text += " Connections to it time out, so it may be paused, or running but cut off.";
    }
    let finding = Finding::new(Cause::BrokerDown, text).about([broker]);
    let command = "topics --describe --under-replicated-partitions";
    let finding = match hosted.is_empty() {
        true => finding,
        false => finding.step("List the partitions", command, &[]),
    };
    // A copy needs a leader, and a broker that has no replica yet.
    let can_move =
        (hosted.iter()).all(|it| seen.is_running(it.leader) && it.replicas.len() <= running);
    if seen.quorum.is_lost() || !can_move {
        finding
    } else if hosted.is_empty() && is_complete {
        let command = "cluster unregister {connection} --id {}";
        let purpose = "Unregister it, if it is gone for good and your ACLs hide no topic";
        finding.step(purpose, command, &[&id])
    } else {
        let purpose = "Plan to move its replicas, if it is gone for good";
        finding.step(purpose, "drain {}", &[&id])
    }
}

fn shares_address(seen: &Observations, broker: i32) -> Option<(String, Finding)> {
    let other = seen.shares_address_with(broker)?;
    let node = &seen.brokers.get(&broker)?.node;
    let text = format!(
        "Broker {broker} advertises {}:{}, and so does broker {other}. Clients reach at most one of them. Correct \
         advertised.listeners, and restart that broker.",
        Escaped(&node.host),
        node.port
    );
    let pair = named("broker", &[broker.min(other), broker.max(other)]);
    let finding = Finding::new(Cause::BrokerUnreachable, text).about([broker]);
    let finding = finding.step("Check again", "health", &[]);
    Some((format!("{pair} advertise the same address"), finding))
}

fn is_unreachable(seen: &Observations, broker: i32) -> Finding {
    let attempt = seen.brokers.get(&broker).and_then(|it| {
        let (host, port) = (Escaped(&it.node.host), it.node.port);
        Some(format!(
            " at {host}:{port}. {}",
            reason(it.silence.as_ref()?)
        ))
    });
    let advice = match seen.quorum.progress(broker) {
        None if !seen.brokers.keys().any(|id| seen.answers(*id)) => {
            "A bootstrap address has answered, but no advertised one. Unless the machines are overloaded, check that \
             this client can reach the addresses in advertised.listeners."
        }
        _ if seen.is_unobserved(broker) && seen.times_out(broker) => {
            "It is not fenced, and may only be slow. Raise --timeout-ms of ottla health, and check its load, its \
             advertised.listeners, and the network between it and this client."
        }
        None | Some(Progress::Silent) => "Check its process, its host and the network.",
        Some(_) => {
            "It has contact with the quorum. Unless it is starting, check its advertised.listeners, and the network \
             between it and this client."
        }
    };
    let attempt = attempt.unwrap_or_else(|| ".".to_owned());
    let text = format!("Broker {broker} does not answer{attempt} {advice}");
    let finding = Finding::new(Cause::BrokerUnreachable, text).about([broker]);
    let id = broker.to_string();
    finding.step("See whether it is back", "health --in-sync {}", &[&id])
}

fn is_cut_off(seen: &Observations, broker: i32) -> (String, Finding) {
    let (state, advice) = match seen.quorum.progress(broker) {
        Some(Progress::Silent) => (
            "is cut off from the quorum",
            "It answers clients, with metadata that may be out of date. Check its network to the controllers, and \
             the disk of its metadata log.",
        ),
        Some(Progress::Behind) => (
            "is behind the metadata log",
            "Unless it has just started, check its network to the controllers, and the disk of its metadata log.",
        ),
        _ => (
            "is fenced",
            "It answers clients, but leads no partition. Unless it is starting or stopping, read its log and that of the \
             active controller, which keeps a broker fenced for a while if it fails often.",
        ),
    };
    let brief = format!("broker {broker} {state}");
    let text = format!("{}. {advice}", capitalized(&brief));
    let finding = Finding::new(Cause::BrokerCutOff, text).about([broker]);
    let id = broker.to_string();
    let finding = finding.step("See whether it is back", "health --in-sync {}", &[&id]);
    (brief, finding)
}
