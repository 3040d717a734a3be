//! DescribeLogDirs (key 35), versions 1-5: sizes of the log directories and the replicas in them.
//!
//! KIPs: 113, 827 (total and usable bytes), 1066 (cordoned).
//!
//! Unlike in Kafka, a directory whose disk hangs has the error `REQUEST_TIMED_OUT`, in addition to its replicas.
//! Ottla's tools also get the reports on tiered storage, damaged records, health, links, clients and the use of topics here.

mod deleted;
mod health;
mod scrub;
mod tiering;
mod uploads;
mod usage;

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use ottla_config::absolute_dir;
use ottla_protocol::{
    UnknownTags,
    broker::{
        deleted_topics::{self, Message},
        health_report::HealthReport,
        scrub_report::ScrubReport,
    },
    messages::{
        DescribeLogDirsRequest, DescribeLogDirsResponse,
        describe_log_dirs_response::{
            DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
        },
    },
};
use ottla_tiering::TieringReport;
use ottla_types::{ErrorCode, Saturate, cluster_mirror::REPORT_TAG};

use crate::{
    admission::{Admitted, Operation, Resource},
    partitions::Partition,
    request::{Call, Reply},
};

pub(crate) fn refuse(call: &Call<'_>, request: &DescribeLogDirsRequest<'_>) -> Reply {
    let mut response = DescribeLogDirsResponse {
        error_code: ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
        ..DescribeLogDirsResponse::default()
    };
    if (request.unknown_tags.get(ScrubReport::TAG)).is_some_and(ScrubReport::answers) {
        let report = scrub::losses(call, request).encode();
        response.unknown_tags.push(ScrubReport::TAG, &report);
    }
    call.respond(response)
}

pub(crate) fn handle(call: &mut Call<'_>, request: Admitted<DescribeLogDirsRequest<'_>>) -> Reply {
    let tags = &request.unknown_tags;
    let own = uploads::answer(call, tags).or_else(|| links(call, &request));
    if let Some(reply) = own.or_else(|| usage::answer(call, &request)) {
        return reply;
    }
    let asked = request.topics.as_ref().map(|topics| {
        let asked = topics.iter().flat_map(|topic| {
            let of_topic = |index: &i32| (&*topic.topic, *index);
            topic.partitions.iter().map(of_topic)
        });
        asked.collect::<BTreeSet<_>>()
    });
    let wanted = |partition: &Partition| {
        let partition = (partition.topic(), partition.index().0);
        asked
            .as_ref()
            .is_none_or(|asked| asked.contains(&partition))
    };
    // Kafka's `describeReplicaLogDirs`, which names partitions, throws on any error but `KAFKA_STORAGE_ERROR`.
    let reports_hangs = asked.as_ref().is_none_or(BTreeSet::is_empty);
    let partitions = call.node.all_partitions();
    let moves = call.node.partitions().moves().moves_to_show();
    let directories = call.node.directories();
    let lost = directories.failed().map(|(directory, _)| directory.path());
    let lost = lost.chain(directories.mount_points().map(|dir| dir.path()));
    let lost = lost.chain(directories.unopened().iter().map(PathBuf::as_path));
    let lost = lost.map(|path| DescribeLogDirsResult {
        error_code: ErrorCode::KAFKA_STORAGE_ERROR,
        log_dir: Cow::Owned(absolute_dir(path)),
        total_bytes: UNKNOWN,
        usable_bytes: UNKNOWN,
        ..DescribeLogDirsResult::default()
    });
    let results = directories
        .online()
        .filter(|dir| !dir.is_mount_point())
        .map(|dir| {
            let mut topics: BTreeMap<&str, Vec<DescribeLogDirsPartition<'static>>> =
                BTreeMap::new();
            let inside = partitions
                .iter()
                .filter(|partition| partition.directory() == dir.id());
            for partition in inside.filter(|partition| wanted(partition)) {
                topics
                    .entry(partition.topic())
                    .or_default()
                    .push(describe(partition));
            }
            let here = moves.iter().filter(|(id, _)| *id == dir.id());
            for (_, moving) in here {
                let partition = moving.partition();
                if wanted(partition) {
                    let (size, lag) = moving.progress();
                    topics
                        .entry(partition.topic())
                        .or_default()
                        .push(DescribeLogDirsPartition {
                            partition_index: partition.index().0,
                            partition_size: size.saturate(),
                            offset_lag: lag,
                            is_future_key: true,
                            ..DescribeLogDirsPartition::default()
                        });
                }
            }
            let account = dir.space().volume().measure();
            let total = account.map_or(UNKNOWN, |it| it.bytes.total.saturate());
            let usable = account.map_or(UNKNOWN, |it| dir.space().usable_bytes(&it).saturate());
            DescribeLogDirsResult {
                error_code: match reports_hangs && dir.hangs() {
                    true => ErrorCode::REQUEST_TIMED_OUT,
                    false => ErrorCode::NONE,
                },
                log_dir: Cow::Owned(absolute_dir(dir.path())),
                topics: topics
                    .into_iter()
                    .map(|(name, partitions)| DescribeLogDirsTopic {
                        name: Cow::Owned(name.to_owned()),
                        partitions,
                        ..DescribeLogDirsTopic::default()
                    })
                    .collect(),
                total_bytes: total,
                usable_bytes: usable,
                is_cordoned: dir.is_cordoned(),
                ..DescribeLogDirsResult::default()
            }
        })
        .chain(lost)
        .collect();
    let response = DescribeLogDirsResponse {
        results,
        unknown_tags: reports(call, &request, asked.as_ref()),
        ..DescribeLogDirsResponse::default()
    };
    call.respond(response)
}

/// The reports that the tagged fields of a request ask for, in the ascending order of their tags.
fn reports(
    call: &Call<'_>,
    request: &DescribeLogDirsRequest<'_>,
    asked: Option<&BTreeSet<(&str, i32)>>,
) -> UnknownTags<'static> {
    let mut reports = UnknownTags::default();
    for (tag, question) in BTreeMap::from_iter(request.unknown_tags.iter()) {
        let report = match tag {
            TieringReport::TAG if TieringReport::answers(question) => {
                tiering::report(call, asked.filter(|it| !it.is_empty())).encode()
            }
            ScrubReport::TAG if ScrubReport::answers(question) => {
                scrub::report(call, request).encode()
            }
            HealthReport::TAG if HealthReport::answers(question) => health::report(call).encode(),
            deleted_topics::TAG => deleted::answer(call, question).encode(),
            _ => continue,
        };
        reports.push(tag, &report);
    }
    reports
}

/// The report on the links to other clusters, if the request asks for it.
fn links(call: &Call<'_>, request: &DescribeLogDirsRequest<'_>) -> Option<Reply> {
    request.unknown_tags.get(REPORT_TAG)?;
    let may_describe = |resource: Resource<'_>| {
        call.access()
            .probing()
            .allows(Operation::Describe, resource)
    };
    let report = call.node.mirror_reporter()?.report(&may_describe);
    let mut response = DescribeLogDirsResponse::default();
    response.unknown_tags.push(REPORT_TAG, &report);
    Some(call.respond(response))
}

fn describe(partition: &Partition) -> DescribeLogDirsPartition<'static> {
    DescribeLogDirsPartition {
        partition_index: partition.index().0,
        partition_size: partition.size_bytes().saturate(),
        offset_lag: partition.lag(),
        is_future_key: false,
        ..DescribeLogDirsPartition::default()
    }
}

/// Total and usable bytes of a volume whose size is unknown.
const UNKNOWN: i64 = -1;
