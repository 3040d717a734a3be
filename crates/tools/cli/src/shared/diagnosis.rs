//! The parts that `health`, `why` and `top` have in common: their client, and their JSON.

use std::time::Duration;

use ottla_advisor::{
    health::{CheckResult, Health, Monitor},
    why::{Diagnosis, Finding, Step},
};
use ottla_client::{
    Admin, Notices,
    admin::scrub::{DamagedRange, ScrubReport, SetAsideRecords},
};
use ottla_types::{Saturate, loss::Loss};
use serde_json::{Value, json};

use crate::{io::Sink, java::exception::Exception, shared::connect::Connection};

/// The time limit of each call, so that a broker that is down does not hold up the answer.
const PATIENCE: Duration = Duration::from_secs(5);

/// A client for a cluster that may be failing.
#[derive(Debug)]
pub(crate) struct Examiner {
    pub(crate) admin: Admin,
    pub(crate) monitor: Monitor,
    command_config: Option<String>,
}

impl Examiner {
    pub(crate) fn new(connection: &Connection, err: &Sink) -> Result<Self, Exception> {
        let mut connector = connection.admin(err)?.cluster().connector().clone();
        let config = &mut connector.config;
        config.api_timeout = config.api_timeout.min(PATIENCE);
        config.request_timeout = config.request_timeout.min(PATIENCE);
        // The verdict names the brokers that do not answer, and log lines would bury it.
        config.notices = Notices::default();
        let admin = Admin::new(connector);
        Ok(Self {
            monitor: Monitor::new(&admin),
            admin,
            command_config: connection.command_config.clone(),
        })
    }

    /// The verdict, with commands that run as printed.
    pub(crate) async fn health(&self) -> Health {
        let mut health = self.monitor.check().await;
        self.complete(&mut health.diagnosis);
        health
    }

    /// Adds the user's `--command-config` to the commands of `diagnosis`.
    pub(crate) fn complete(&self, diagnosis: &mut Diagnosis) {
        match &self.command_config {
            // On its own, such a value would be taken for an option.
            Some(file) if file.starts_with('-') => diagnosis
                .connection
                .push(format!("--command-config={file}")),
            Some(file) => diagnosis
                .connection
                .extend(["--command-config".to_owned(), file.clone()]),
            None => {}
        }
    }
}

pub(crate) fn document(diagnosis: &Diagnosis) -> Value {
    let step =
        |step: &Step| json!({"purpose": step.purpose, "command": diagnosis.command_line(step)});
    let finding = |finding: &Finding| {
        json!({
            "cause": finding.cause.name(),
            "text": finding.text,
            "nodes": finding.nodes,
            "steps": Value::from_iter(finding.steps.iter().map(step)),
        })
    };
    json!({
        "summary": diagnosis.summary,
        "findings": Value::from_iter(diagnosis.findings.iter().map(finding)),
        "notes": diagnosis.notes,
    })
}

pub(crate) fn health_document(health: &Health) -> Value {
    let check = |it: &CheckResult| {
        let age_ms: u64 = it.age.as_millis().saturate();
        json!({
            "name": it.check.name(),
            "status": it.status.name(),
            "detail": it.detail,
            "skipped": it.skipped,
            "ageMs": age_ms,
        })
    };
    let brokers = health.brokers.iter();
    let brokers = brokers.map(|(id, state)| json!({"id": id, "state": state.name()}));
    let voters = health.voters.as_ref();
    let voters =
        voters.map(|it| json!({"leader": it.leader, "all": it.all, "answering": it.answering}));
    let partitions = health.partitions.map(|it| {
        json!({
            "total": it.total,
            "offline": it.offline,
            "underReplicated": it.under_replicated,
            "underMinIsr": it.under_min_isr,
        })
    });
    let ids = health.brokers.keys().copied();
    let scrub = ids.filter_map(|id| Some(scrub_document(id, health.scrub_report(id)?)));
    let mut verdict = document(&health.diagnosis);
    verdict["status"] = health.status.name().into();
    verdict["observedAtMs"] = health.observed_at_ms.into();
    verdict["checks"] = health.checks.iter().map(check).collect();
    verdict["brokers"] = brokers.collect();
    verdict["voters"] = voters.into();
    verdict["partitions"] = partitions.into();
    verdict["scrub"] = scrub.collect();
    verdict["stale"] = health.is_stale.into();
    verdict
}

pub(crate) fn loss_document(topic: &str, loss: &Loss) -> Value {
    json!({
        "topic": topic,
        "partition": loss.id.1.0,
        "firstOffset": loss.start.0,
        "lastOffset": (loss.end != Loss::UNKNOWN_END).then(|| loss.end.0 - 1),
        "cause": loss.cause,
        "foundAtMs": loss.time.0,
    })
}

fn scrub_document(broker: i32, report: &ScrubReport) -> Value {
    let range = |it: &DamagedRange| {
        json!({
            "topic": &*it.topic,
            "partition": it.partition.0,
            "firstOffset": it.first.0,
            "lastOffset": it.last.0,
            "lost": it.is_lost,
        })
    };
    let replica = |it: &SetAsideRecords| {
        json!({
            "topic": &*it.topic,
            "partition": it.partition.0,
            "files": it.files,
        })
    };
    let age_ms: Option<u64> = report.scan_age.map(|it| it.as_millis().saturate());
    let totals = report.totals();
    json!({
        "broker": broker,
        "enabled": report.is_enabled,
        "scanAgeMs": age_ms,
        "scannedBytes": report.scanned_bytes,
        "repairs": report.repairs,
        "repairedBytes": report.repaired_bytes,
        "damaged": Value::from_iter(report.damaged.iter().map(range)),
        "setAside": Value::from_iter(report.set_aside.iter().map(replica)),
        "losses": Value::from_iter(report.losses.iter().map(|it| loss_document(&it.topic, &it.loss))),
        "totals": {
            "repairingRanges": totals.repairing_ranges,
            "lostRanges": totals.lost_ranges,
            "lostOffsets": totals.lost_offsets,
            "setAsideFiles": totals.set_aside_files,
        },
    })
}
