//! Changes of settings, and the check that a command removes the only copy of a record only if its plan says so.

use std::{collections::BTreeSet, ops::RangeInclusive};

use ottla_client::{ConfigResource, Isolation::ReadCommitted, OffsetSpec, TopicPartition};
use ottla_test_wait as wait;

use super::{
    history::{EVENTS, History, TABLE},
    ledger::by_offset,
};
use crate::side::Side;

/// Values of `retention.ms` by which no record of a history expires. DeleteRecords steps move the log starts instead.
const RETENTIONS: [i64; 3] = [-1, 1_000_000_000_000, 2_000_000_000_000];

/// The committed records of [`EVENTS`] and of its saved topics, each with its partition and offset.
type Records = BTreeSet<(i32, i64, String)>;

fn records(side: &Side) -> Records {
    let mut all = Records::new();
    for topic in side
        .tool("topics --list")
        .lines()
        .filter(|it| it.starts_with(EVENTS))
    {
        for index in (0..).take(side.offsets(topic, OffsetSpec::Latest).len()) {
            let words =
                side.read_partition(&TopicPartition::new(topic, index), ReadCommitted, true);
            all.extend(
                by_offset(&words)
                    .into_iter()
                    .map(|(offset, text)| (index, offset, text.to_owned())),
            );
        }
    }
    all
}

/// Whether a copy has its own retention.
fn keeps_history(side: &Side, topic: &str) -> bool {
    let topic = [ConfigResource::topic(topic)];
    let found = side.admin(async |it| {
        it.describe_config_keys(&topic, &["ottla.mirror.link"])
            .await
    });
    let mut values = found
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|it| it.value);
    values.any(|it| it.contains(":keep:"))
}

/// The plan of a command, and the records that only the target had before the command.
pub(super) struct Planned {
    plan: String,
    own: Records,
}

impl Planned {
    /// The state before a command that may delete no record.
    pub(super) fn nothing((source, target): (&Side, &Side)) -> Self {
        Self {
            plan: String::new(),
            own: &records(target) - &records(source),
        }
    }

    /// Shows the plan of a command, and executes it.
    pub(super) fn execute((source, target): (&Side, &Side), options: &str) -> Self {
        let before = records(target);
        let (code, plan) = target.try_tool(&format!("cluster-mirrors --mirror dr {options}"));
        let needs_execute = plan.contains("Add --execute");
        assert!(code == 0 || needs_execute, "{options}: {plan}");
        // A running link may have deleted records before the plan was made.
        let is_running = options.starts_with("--recover");
        let own = &(if is_running { records(target) } else { before }) - &records(source);
        if needs_execute {
            target.mirrors(&format!("{options} --execute"));
        }
        let plan = if needs_execute { plan } else { String::new() };
        Self { plan, own }
    }

    fn deleted(&self, index: i32) -> Vec<RangeInclusive<i64>> {
        let start = format!("{EVENTS}-{index}: deletes offsets ");
        let ranges = self.plan.lines().filter_map(|line| {
            let (first, last) = line
                .strip_prefix(&start)?
                .split_once(',')?
                .0
                .split_once(" to ")?;
            Some(first.parse().unwrap()..=last.parse().unwrap())
        });
        ranges.collect()
    }

    /// Checks the target, once the command has had all its effects.
    pub(super) fn check(&self, target: &Side) {
        for (index, offset, text) in self.own.difference(&records(target)) {
            assert!(
                self.deleted(*index).iter().any(|it| it.contains(offset)),
                "the only copy of {EVENTS}-{index} {offset}:{text} is gone, after this plan: {}",
                self.plan
            );
        }
    }
}

impl History<'_> {
    pub(super) fn link_settings(&self) -> String {
        format!(
            "topics.include={EVENTS},{TABLE}\nfollow.log.start={}",
            self.follows_start
        )
    }

    /// Executes a command that leaves copies, and checks it against its plan.
    pub(super) fn command(&mut self, options: &str) {
        self.set_quota(false);
        self.source.whole().kafka.clear_faults();
        let planned = Planned::execute((&self.source.side, self.target.whole()), options);
        self.steps
            .push(format!("{options}, with {} own records", planned.own.len()));
        self.await_copies();
        self.await_starts();
        planned.check(&self.target.side);
    }

    /// Changes the link's rate limit, and mostly `follow.log.start` too.
    pub(super) fn alter_link(&mut self) {
        self.await_starts();
        self.follows_start ^= !self.random.one_in(3);
        let limit = self.random.pick(&["", "\nmax.bytes.per.second=16384"]);
        let file = self.source.side.link_file(&(self.link_settings() + limit));
        self.steps
            .push(format!("follow start {}", self.follows_start));
        self.command(&format!("--alter --mirror-config {file}"));
    }

    pub(super) fn change_retention(&mut self) {
        for site in [&mut self.source, &mut self.target] {
            let value = self.random.pick(&RETENTIONS);
            self.steps.push(format!("retention {value}"));
            site.whole().tool(&format!(
                "configs --alter --topic {EVENTS} --add-config retention.ms={value}"
            ));
        }
    }

    /// Sets or lifts the source's quota for the link.
    pub(super) fn set_quota(&mut self, is_throttled: bool) {
        if std::mem::replace(&mut self.is_throttled, is_throttled) != is_throttled {
            let rate = if is_throttled { 512 } else { 1 << 30 };
            self.steps.push(format!("quota {rate}"));
            self.source.whole().tool(&format!(
                "configs --alter --client ottla-link-dr --add-config consumer_byte_rate={rate}"
            ));
        }
    }

    /// Waits for complete copies that have deleted what they are going to.
    pub(super) fn await_starts(&mut self) {
        self.catch_up();
        let (source, target) = (&self.source.side, &self.target.side);
        source.kafka.clear_faults();
        for partition in self.logs.keys().filter(|_| self.follows_start) {
            let start = |side: &Side| side.offset(partition, OffsetSpec::Earliest, ReadCommitted);
            wait::until("the copy has followed the log start", || {
                start(target) >= start(source)
                    || self.is_reversed && keeps_history(target, &partition.topic)
            });
        }
    }
}
