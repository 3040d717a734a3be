//! [`Plan`]: the effects of a repartition, and the reasons against it.
//!
//! A plan takes the ranges in the journal, and divides the rest of the topic as the copy will. So its counts are exact
//! while producers and groups stand still.

use std::collections::BTreeMap;

use ottla_client::{Decompressor, relay::Failure};
use ottla_types::{
    Saturate,
    repartition::{Partitioner, Role},
    text::{Quoted, abridged, counted, joined},
};

use super::{
    MAX_PARTITIONS, Result, Step, Tool,
    checks::Facts,
    groups::Groups,
    job::Job,
    log::{Log, Slice},
    ranges::{Layout, MIXED_KEYS, Pass, Position, Range},
    require, spoiled,
    topics::{Settings, Topic},
    translation::{Placements, Translation},
};

/// The state in which a command finds a topic.
#[derive(Debug)]
pub enum Situation {
    /// There is nothing to do. The topic has this many partitions.
    Done(u32),
    /// The topics were swapped, but the finish was interrupted. [`Tool::complete`] ends it.
    Swapped,
    /// The repartition can be planned.
    Planned(Box<Plan>),
}

/// The plan of a repartition. Its texts are complete sentences.
#[derive(Debug)]
pub struct Plan {
    /// The topic's committed records.
    pub records: u64,
    /// Their stored size.
    pub bytes: u64,
    /// The records that an earlier run has copied.
    pub copied: u64,
    /// The groups that have offsets in the topic, or members that read it.
    pub groups: Vec<GroupPlan>,
    /// Facts to know before the run.
    pub warnings: Vec<String>,
    /// The reasons against both the copy and the finish.
    pub obstacles: Vec<String>,
    /// The further reasons against the finish.
    pub waits: Vec<String>,
    pub(super) job: Option<Job>,
    pub(super) facts: Facts,
    pub(super) layout: Layout,
}

/// The effect of a repartition on one group.
#[derive(Clone, Debug)]
pub struct GroupPlan {
    /// The group's id.
    pub id: String,
    /// Whether it is a share group.
    pub is_share: bool,
    /// Whether it has members.
    pub has_members: bool,
    /// The records that it has not consumed.
    pub unread: u64,
    /// The records that it has consumed, and gets again.
    pub repeats: u64,
    /// Its offsets in the new partitions.
    pub(super) offsets: Vec<(i32, i64)>,
}

impl Plan {
    /// The present and the new number of partitions.
    #[must_use]
    pub const fn partitions(&self) -> (u32, u32) {
        (self.layout.old, self.layout.new)
    }

    /// The producers' partitioner.
    #[must_use]
    pub const fn partitioner(&self) -> Partitioner {
        self.layout.partitioner
    }

    /// The time for which the original can be undeleted after the swap.
    #[must_use]
    pub const fn kept_ms(&self) -> i64 {
        self.facts.kept_ms
    }

    /// A sentence that names the topic's connected clients, if it has any.
    #[must_use]
    pub fn clients(&self) -> Option<String> {
        self.facts.clients.users_of(&self.facts.topic.name)
    }

    pub(super) fn require_no_obstacles(&self) -> Result<()> {
        require(self.obstacles.is_empty(), || self.obstacles.join(" "))
    }
}

/// The position of the copy and of each group in it, after some ranges.
pub(super) struct Survey<'a> {
    layout: Layout,
    groups: &'a Groups,
    translations: Vec<Translation>,
    pub(super) position: Position,
    /// An estimate of the bytes that the ranges outside the journal add to each new partition.
    growth: BTreeMap<i32, u64>,
}

impl<'a> Survey<'a> {
    pub(super) fn new(layout: Layout, groups: &'a Groups) -> Self {
        let each = groups.of_topic.values();
        Self {
            layout,
            groups,
            translations: each
                .map(|it| Translation::new(it.consumed(layout.old)))
                .collect(),
            position: Position::new(layout),
            growth: BTreeMap::new(),
        }
    }

    /// Adds the ranges in the journal. Reads only those in which a group stands.
    pub(super) async fn add_journal(
        &mut self,
        tool: &Tool<'_>,
        job: &Job,
        source: &Log<'_>,
    ) -> Result<()> {
        let mut journal = tool.journal(job).await?;
        while !journal.is_at_end() {
            let rounds = journal.rounds(&job.copy.id.to_string()).await?;
            for range in rounds.iter().flat_map(|it| &it.ranges) {
                if self.translations.iter().any(|it| it.splits(range)) {
                    range.confirm(&self.add_slice(&range.read(source).await?)?)?;
                } else {
                    self.add(range, &Placements::new())?;
                }
            }
        }
        self.growth.clear();
        self.position.attach(source).await
    }

    fn add_slice(&mut self, slice: &Slice) -> Result<Range> {
        let (mut placements, mut sizes) = (Placements::new(), BTreeMap::<u32, u64>::new());
        let range = self
            .layout
            .divide(slice, &mut Decompressor::new(), |target, it| {
                placements.push((it.record.offset.0, target, it.record.timestamp));
                *sizes.entry(target).or_default() +=
                    Saturate::<u64>::saturate(it.record.size_in_bytes);
            })?;
        let total = sizes.values().sum::<u64>().max(1);
        for (target, size) in sizes {
            *self.growth.entry(target.saturate()).or_default() +=
                range.bytes.saturating_mul(size) / total;
        }
        self.add(&range, &placements).map(|()| range)
    }

    fn add(&mut self, range: &Range, placements: &Placements) -> Result<()> {
        for translation in &mut self.translations {
            translation.add(range, &self.position.ends, placements);
        }
        self.position.advance(range)
    }

    pub(super) fn group_plans(&self) -> Vec<GroupPlan> {
        let each = self.groups.of_topic.iter().zip(&self.translations);
        let plans = each.map(|((id, group), translation)| GroupPlan {
            id: id.clone(),
            is_share: group.is_share,
            has_members: group.has_members,
            unread: translation.unread,
            repeats: if group.is_share {
                0
            } else {
                translation.repeats
            },
            offsets: (0..)
                .zip(translation.offsets(&self.position.ends))
                .filter(|it| group.has_offset_for(it.0, self.layout))
                .collect(),
        });
        plans.collect()
    }

    /// A warning about the groups whose unread records are past `retention.ms`. Newer records in the same segments may
    /// have kept them so far.
    fn expired_note(&self, settings: &Settings, now_ms: i64) -> Option<String> {
        let oldest_kept = now_ms.saturating_sub(settings.retention("retention.ms")?);
        let each = self.groups.of_topic.keys().zip(&self.translations);
        let late = each.filter(|it| it.1.oldest_unread.is_some_and(|it| it < oldest_kept));
        let late = Vec::from_iter(late.map(|it| Quoted(it.0)));
        (!late.is_empty()).then(|| {
            format!(
                "These groups have unread records that are older than retention.ms: {}. Retention may delete those right \
                 after the swap. Let the groups catch up, or raise that setting first.",
                abridged(late, 10)
            )
        })
    }
}

impl Tool<'_> {
    /// Plans the repartition, or the rest of it. Reads all records that are not copied yet, and changes nothing.
    ///
    /// # Errors
    /// If the topic cannot be repartitioned, or the cluster cannot be asked.
    pub async fn plan(&self) -> Result<Situation> {
        self.check_name()?;
        let name = &self.names.topic;
        let topic = self.look_up(name).await?;
        let job = self.find().await?;
        let topic = topic.ok_or_else(|| match job {
            Some(_) => spoiled(format_args!("The topic {name} was deleted.")),
            None => Failure::new(format!("The topic {name} does not exist.")),
        })?;
        let count = match (&job, self.options.partitions) {
            (Some(job), _) if job.copy.id == topic.id => return Ok(Situation::Swapped),
            (Some(job), _) => self.check_terms(job, &topic).map(|()| job.layout.new)?,
            (None, Some(count)) if count == topic.partitions => {
                return self.check_unchanged(&topic).await;
            }
            (None, Some(count)) => count,
            (None, None) => return self.check_finished(&topic).await,
        };
        require((1..=MAX_PARTITIONS).contains(&count), || {
            format!("The new number of partitions must be between 1 and {MAX_PARTITIONS}.")
        })?;
        let facts = self.check(topic, count).await?;
        if job.is_some() && facts.settings.role().is_none() {
            return Err(spoiled(format_args!(
                "{name} was released from its repartition, so it may have lost records since."
            )));
        }
        let groups = self.groups(&facts.topic).await?;
        self.check_group_rights(&groups).await?;
        let plan = Box::pin(self.survey(job, facts, count, &groups)).await?;
        Ok(Situation::Planned(Box::new(plan)))
    }

    /// The situation of a topic that has the wanted number of partitions.
    async fn check_unchanged(&self, topic: &Topic) -> Result<Situation> {
        let settings = self.settings(&topic.name).await?;
        let set = settings
            .get(Partitioner::SETTING)
            .and_then(Partitioner::named);
        let is_other = set
            .zip(self.options.partitioner)
            .is_some_and(|it| it.0 != it.1);
        require(!is_other, || {
            format!(
                "The keys of {} are placed by another partitioner. To change it, go to 1 partition, and from there to {} with --partitioner.",
                topic.name, topic.partitions
            )
        })
        .map(|()| Situation::Done(topic.partitions))
    }

    fn check_terms(&self, job: &Job, topic: &Topic) -> Result<()> {
        if (topic.id, topic.partitions) != (job.source.id, job.layout.old) {
            return Err(spoiled(format_args!(
                "The topic {} was replaced or has grown since its copy began.",
                topic.name
            )));
        }
        let Layout {
            new, partitioner, ..
        } = job.layout;
        let options = &self.options;
        let is_same = options.partitions.is_none_or(|it| it == new)
            && options.partitioner.is_none_or(|it| it == partitioner);
        require(is_same, || {
            format!(
                "{} is being repartitioned to {} with the partitioner {}. To change that, first run {}.",
                topic.name,
                counted(new, "partition"),
                partitioner.name(),
                self.command("--cancel")
            )
        })
    }

    async fn survey(
        &self,
        job: Option<Job>,
        facts: Facts,
        count: u32,
        groups: &Groups,
    ) -> Result<Plan> {
        self.begin(Step::Check);
        let source = Log::new(&self.records, &facts.topic);
        let (ends, open) = source.ends_and_transaction().await?;
        let layout = match &job {
            Some(job) => job.layout,
            None => Layout {
                old: facts.topic.partitions,
                new: count,
                partitioner: self.choose_partitioner(&facts, &source, &ends).await?,
            },
        };
        let mut survey = Survey::new(layout, groups);
        match &job {
            Some(job) => survey.add_journal(self, job, &source).await?,
            None => survey.position.attach(&source).await?,
        }
        let copied = survey.position.records();
        let mut pass = Pass::new(self, &source, &survey.position, ends);
        while let Some(slice) = pass.next(&survey.position).await? {
            survey.add_slice(&slice)?;
        }
        let plans = survey.group_plans();
        let mut waits = self.waits_for(&plans);
        waits.extend(open.map(|it| {
            format!("{it} has an open transaction. Stop its producers, and let it end.")
        }));
        waits.extend(self.wait_for_readers(&facts.clients));
        waits.extend(self.wait_for_writers(&facts.clients));
        let mut warnings = Vec::from_iter(groups.hidden_note());
        warnings.extend(survey.expired_note(&facts.settings, self.options.now_ms));
        if facts.settings.role().is_some_and(Role::is_sealed) {
            warnings.push("An interrupted finish has sealed the topic. It refuses producers until --finish or --cancel.".to_owned());
        }
        let excess = self.excess(&facts, job.as_ref(), survey.growth).await?;
        let lack = self.lack_of_space(&facts, count, pass.bytes).await?;
        Ok(Plan {
            records: survey.position.records(),
            bytes: survey.position.bytes(),
            copied,
            groups: plans,
            warnings,
            obstacles: lack.into_iter().chain(excess).collect(),
            waits,
            job,
            facts,
            layout,
        })
    }

    /// The partitioner that was given or set, or else the only one that explains the first keys. The rest of the plan
    /// tests it against all other keys.
    async fn choose_partitioner(
        &self,
        facts: &Facts,
        source: &Log<'_>,
        ends: &[i64],
    ) -> Result<Partitioner> {
        let set = || {
            facts
                .settings
                .get(Partitioner::SETTING)
                .and_then(Partitioner::named)
        };
        if let Some(given) = self.options.partitioner.or_else(set) {
            return Ok(given);
        }
        let old = facts.topic.partitions;
        let layout = |partitioner| Layout {
            old,
            new: 1,
            partitioner,
        };
        let mut candidates = Vec::from(Partitioner::ALL);
        let mut position = Position::new(layout(Partitioner::Murmur2));
        position.attach(source).await?;
        let mut pass = Pass::new(self, source, &position, ends.to_vec());
        while old > 1
            && candidates.len() > 1
            && let Some(slice) = pass.next(&position).await?
        {
            slice.for_each(&mut Decompressor::new(), |record| {
                candidates.retain(|it| {
                    layout(*it)
                        .place(slice.partition, record.record.key)
                        .is_ok()
                });
            })?;
            position.pass_over(&slice);
        }
        match candidates.as_slice() {
            [only] => Ok(*only),
            [] => Err(Failure::new(format!(
                "No known partitioner explains the partitions of the stored keys. {MIXED_KEYS}"
            ))),
            several => Err(Failure::new(format!(
                "The stored keys do not show which partitioner the producers use. Add --partitioner with one of: {}.",
                joined(
                    several
                        .iter()
                        .map(|it| format!("{} ({})", it.name(), it.libraries()))
                )
            ))),
        }
    }

    /// The reasons why the groups do not allow the swap yet.
    pub(super) fn waits_for(&self, groups: &[GroupPlan]) -> Vec<String> {
        let named = |has: &dyn Fn(&GroupPlan) -> bool| {
            let ids = Vec::from_iter(groups.iter().filter(|it| has(it)).map(|it| Quoted(&it.id)));
            (!ids.is_empty()).then(|| abridged(ids, 10))
        };
        let active = named(&|it| it.has_members)
            .map(|it| format!("These groups have members: {it}. Stop their consumers."));
        let unfinished = named(&|it| it.is_share && it.unread > 0).map(|it| {
            format!(
                "These share groups have unfinished records: {it}. Let them finish all records."
            )
        });
        let repeating = named(&|it| it.repeats > 0 && !self.options.allows_repeats).map(|it| {
            format!("These groups would repeat records: {it}. Let them catch up, or add --allow-repeats to --finish.")
        });
        [active, unfinished, repeating]
            .into_iter()
            .flatten()
            .collect()
    }

    /// The reason why `retention.bytes`, which limits each partition, would delete records because of the repartition.
    /// `sizes` has the bytes that the copy of `job` lacks.
    async fn excess(
        &self,
        facts: &Facts,
        job: Option<&Job>,
        mut sizes: BTreeMap<i32, u64>,
    ) -> Result<Option<String>> {
        let Some(limit) = facts.settings.retention("retention.bytes") else {
            return Ok(None);
        };
        if let Some(job) = job {
            for (index, size) in self.sizes(&job.copy).await? {
                *sizes.entry(index).or_default() += size;
            }
        }
        let before = self
            .sizes(&facts.topic)
            .await?
            .into_values()
            .max()
            .unwrap_or(0);
        let after = sizes.into_values().max().unwrap_or(0);
        Ok((after > before.max(limit.saturate())).then(|| {
            format!(
                "A new partition would have about {after} bytes, so retention.bytes={limit} would delete its older records. Raise that setting first."
            )
        }))
    }
}
