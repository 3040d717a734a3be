//! Resets the offsets of the input and intermediate topics.

use std::{cell::OnceCell, collections::BTreeMap};

use ottla_client::{
    Admin, AutoOffsetReset, ClientError, ConsumerConfig, TopicPartition,
    admin::groups::{GroupKind, OffsetReset, ResetError, ResetPlan, ResetTarget},
    relay,
};

use crate::{
    args::options::Parsed,
    io::Io,
    java::{
        exception::Exception,
        java_map::{JavaMap, partition_order},
    },
    shared::group_tools::{
        offsets_file::{self, OffsetsFile},
        reset::check_ends,
        session::Failure,
        time,
    },
};

/// The application that is reset.
#[derive(Debug)]
pub(super) struct Application<'a> {
    pub(super) admin: &'a Admin,
    pub(super) parsed: &'a Parsed,
    pub(super) io: &'a Io,
    pub(super) id: &'a str,
    pub(super) consumer: ConsumerConfig,
    pub(super) inputs: Vec<String>,
    pub(super) intermediates: Vec<String>,
    /// The contents of `--from-file`, which may be a pipe.
    pub(super) file: OnceCell<Result<OffsetsFile, Exception>>,
}

impl Application<'_> {
    /// Resets the topics that are among `existing`, and returns whether all are.
    pub(super) async fn reset_offsets(&self, existing: &[String]) -> Result<bool, Exception> {
        let (out, id) = (&self.io.out, self.id);
        self.announce();
        let has_inputs = self.report_missing(existing, &self.inputs, "input", "Topic: ");
        let has_all = self.report_missing(existing, &self.intermediates, "intermediate", "Topic:")
            && has_inputs;
        let named = self.inputs.iter().chain(&self.intermediates);
        let topics = named.filter(|topic| existing.contains(topic)).cloned();
        let topics =
            JavaMap::with_capacity(self.inputs.len() + self.intermediates.len()).order(topics);
        if topics.is_empty() {
            return Ok(has_all);
        }
        let mut found = self.admin.partitions_by_topic(&topics).await?;
        let (mut inputs, mut intermediates) = (Vec::new(), Vec::new());
        for (topic, partitions) in topics.iter().filter_map(|it| found.remove_entry(it)) {
            if self.inputs.contains(&topic) {
                inputs.extend(partitions?);
            } else {
                intermediates.extend(partitions?);
            }
        }
        let (inputs, intermediates) = (partition_order(inputs), partition_order(intermediates));
        let mut plan = self.plan(&intermediates, ResetTarget::Latest).await?;
        if !inputs.is_empty() {
            out.line(format_args!(
                "Following input topics offsets will be reset to (for consumer group {id})"
            ));
            let target = self.target(&inputs).await?;
            let planned = self.plan(&inputs, target.clone()).await?;
            self.print(&planned, &inputs, &target);
            plan.partitions.extend(planned.partitions);
        }
        if !intermediates.is_empty() {
            out.line(format_args!(
                "Following intermediate topics offsets will be reset to end (for consumer group {id})"
            ));
            for partition in &intermediates {
                out.line(format_args!("Topic: {}", partition.topic));
            }
        }
        if !self.parsed.has("dry-run") {
            let results = self.admin.apply_offset_reset(&plan).await?;
            results.into_values().collect::<Result<(), _>>()?;
        }
        out.line("Done.");
        Ok(has_all)
    }

    /// Refuses a target that is invalid, or beyond the end of an input partition.
    pub(super) async fn check_offsets(&self) -> Result<(), Exception> {
        if self.inputs.is_empty() {
            return Ok(());
        }
        let mut inputs = Vec::new();
        for partitions in self
            .admin
            .partitions_by_topic(&self.inputs)
            .await?
            .into_values()
        {
            inputs.extend(partitions?);
        }
        let target = self.target(&inputs).await?;
        check_ends(&self.plan(&inputs, target.clone()).await?, &target)
    }

    fn announce(&self) {
        let out = &self.io.out;
        if self.parsed.has("intermediate-topics") {
            out.line("WARN: `--intermediate-topics` is deprecated and will be removed in a future release");
        }
        if self.inputs.is_empty() && self.intermediates.is_empty() {
            out.line("No input or intermediate topics specified. Skipping seek.");
        }
        let lists = [
            ("Reset-offsets for input", &self.inputs),
            ("Seek-to-end for intermediate", &self.intermediates),
        ];
        for (action, topics) in lists.into_iter().filter(|it| !it.1.is_empty()) {
            out.line(format_args!("{action} topics [{}]", topics.join(", ")));
        }
    }

    /// Lists those of `topics` that do not exist, and returns whether all do.
    fn report_missing(
        &self,
        existing: &[String],
        topics: &[String],
        kind: &str,
        label: &str,
    ) -> bool {
        let missing: Vec<_> = topics.iter().filter(|it| !existing.contains(it)).collect();
        if !missing.is_empty() {
            (self.io.out).line(format_args!(
                "Following {kind} topics are not found, skipping them"
            ));
        }
        for topic in &missing {
            self.io.out.line(format_args!("{label}{topic}"));
        }
        missing.is_empty()
    }

    async fn plan(
        &self,
        partitions: &[TopicPartition],
        target: ResetTarget,
    ) -> Result<ResetPlan, Exception> {
        let mut reset = OffsetReset::new(GroupKind::Consumer, self.id, partitions.to_vec(), target);
        reset.isolation = self.consumer.isolation;
        let plan = self.admin.plan_offset_reset(&reset).await;
        plan.map_err(|error| match error {
            ResetError::Client(error) => error.into(),
            error => relay::Failure::of(error).into(),
        })
    }

    /// The target that the options name for the input partitions.
    async fn target(&self, partitions: &[TopicPartition]) -> Result<ResetTarget, Exception> {
        let parsed = self.parsed;
        let failed = |exception: Exception| {
            if !self.io.err.is_plain() {
                self.io.err.line("ERROR: Resetting offsets failed.");
            }
            exception
        };
        Ok(if let Some(offset) = parsed.number("to-offset")? {
            ResetTarget::Offset(offset)
        } else if let Some(shift) = parsed.number("shift-by")? {
            ResetTarget::Offsets(self.shifted(partitions, shift).await?)
        } else if let Some(text) = parsed.value("to-datetime")? {
            ResetTarget::Timestamp(time::datetime(text).map_err(failed)?)
        } else if let Some(text) = parsed.value("by-duration")? {
            ResetTarget::Timestamp(time::ago(text)?)
        } else if let Some(path) = parsed.value("from-file")? {
            ResetTarget::Offsets(self.offsets_in_file(path, partitions).map_err(failed)?)
        } else if parsed.has("to-latest") {
            ResetTarget::Latest
        } else {
            ResetTarget::Earliest
        })
    }

    /// The position that a consumer of the group would have, plus `shift`.
    async fn shifted(
        &self,
        partitions: &[TopicPartition],
        shift: i64,
    ) -> Result<BTreeMap<TopicPartition, i64>, Exception> {
        let mut offsets = BTreeMap::new();
        for (partition, it) in self
            .plan(partitions, ResetTarget::Current)
            .await?
            .partitions
        {
            let position = match (it.current, self.consumer.auto_offset_reset) {
                (Some(committed), _) => committed,
                (None, AutoOffsetReset::Earliest) => it.start,
                (None, AutoOffsetReset::None) => {
                    return Err(ClientError::NoOffset(partition.to_string().into()).into());
                }
                (None, _) => it.end,
            };
            offsets.insert(partition, position.saturating_add(shift));
        }
        Ok(offsets)
    }

    /// The offsets in the file at `path`, which must name exactly `partitions`.
    fn offsets_in_file(
        &self,
        path: &str,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, i64>, Exception> {
        let read = || offsets_file::read(path, Some(self.id)).map_err(Failure::into_exception);
        let mut file = self.file.get_or_init(read).clone()?;
        let mut offsets: BTreeMap<_, _> = file.remove(self.id).into_iter().flatten().collect();
        offsets.retain(|_, offset| *offset >= 0);
        if let Some(missing) = partitions.iter().find(|it| !offsets.contains_key(it)) {
            let message = format!("{path} has no offset for the input partition {missing}");
            return Err(Exception::illegal_argument(message));
        }
        if offsets.len() > partitions.len()
            && let Some(extra) = offsets.keys().find(|it| !partitions.contains(it))
        {
            let message = format!("{path} has an offset for {extra}, which is no input partition");
            return Err(Exception::illegal_argument(message));
        }
        Ok(offsets)
    }

    /// Prints the adjustments, and then the offsets.
    fn print(&self, plan: &ResetPlan, order: &[TopicPartition], target: &ResetTarget) {
        let out = &self.io.out;
        let rows = order
            .iter()
            .filter_map(|it| plan.partitions.get_key_value(it));
        let is_explicit = matches!(target, ResetTarget::Offset(_) | ResetTarget::Offsets(_));
        for (partition, planned) in rows.clone() {
            let (side, requested) = match planned.requested {
                Some(offset) if is_explicit && offset >= planned.end => {
                    ("higher than latest", offset)
                }
                Some(offset) if is_explicit && offset <= planned.start => {
                    ("lower than earliest", offset)
                }
                Some(_) => continue,
                None => {
                    out.line(format_args!(
                        "Partition {} from topic {} is empty, without a committed record. Falling back to latest \
                         known offset.",
                        partition.partition, partition.topic
                    ));
                    continue;
                }
            };
            let offset = planned.offset;
            out.line(format_args!(
                "New offset ({requested}) is {side} offset. Value will be set to {offset}"
            ));
        }
        for (partition, planned) in rows {
            let (topic, index, offset) = (&partition.topic, partition.partition, planned.offset);
            out.line(format_args!(
                "Topic: {topic} Partition: {index} Offset: {offset}"
            ));
        }
    }
}
