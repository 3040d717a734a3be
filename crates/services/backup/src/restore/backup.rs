//! [`Backup`]: the restore point that a plan uses, loaded for the wanted topics.

use std::{collections::BTreeSet, sync::Arc};

use ottla_tiering::StoreError;
use ottla_types::{
    TopicId,
    text::{Escaped, joined},
};

use super::{
    Source,
    choice::{Pin, Request},
    earlier, marks, reach,
    series::{Point, Series, Unreadable},
    text::backup_option,
    whole::{Objects, Search},
};
use crate::{
    Context, Error,
    archive::{Archive, is_lasting},
    state::{Mark, MarkKind, State, Topic, Version},
    utc,
};

#[derive(Debug)]
pub(super) struct Backup {
    pub(super) archive: Archive,
    /// The restore point.
    pub(super) base: State,
    /// The newest state, or the named one, whose topics have only names and ids. It supplies the ACLs and quotas, so that a
    /// point in time revives no revoked right.
    pub(super) newest: State,
    /// The first state after the point in time, if records may be added from it.
    pub(super) next: Option<State>,
    /// The outline of the first restore point after `base`, after any that was passed over, and after the point in time.
    pub(super) following: Option<Arc<Point>>,
    /// Whether `base` is later than the point in time, since no earlier state has the topics.
    pub(super) is_late: bool,
    /// Whether `--backup` has a time.
    pub(super) is_named: bool,
    /// Whether a part of the manifest that concerns no single topic is missing, such as the ACLs.
    pub(super) lacks_parts: bool,
    /// The time by which a working job would have written another backup.
    pub(super) overdue_at: i64,
    /// The time that a restore with `--until` must reach to be complete.
    pub(super) required: Option<i64>,
    /// Sentences about what the restore point lacks, each with its topic unless it concerns all.
    missing: Vec<(Option<TopicId>, String)>,
}

impl Backup {
    /// The value of `--backup` that selects the same restore point.
    pub(super) fn name(&self) -> String {
        format!("{}/{}", self.archive.id, self.base.time)
    }

    /// The state that has the group offsets; `None` if they were all read after the point in time.
    pub(super) fn groups(&self) -> Option<&State> {
        (!self.is_late).then_some(&self.base)
    }

    /// The sentences about what the restore point lacks of one topic, or with `None` of the cluster.
    pub(super) fn missing_of(&self, topic: Option<TopicId>) -> Vec<String> {
        let own = self.missing.iter().filter(|it| it.0 == topic);
        own.map(|it| it.1.clone()).collect()
    }

    /// Whether a later backup knows what became of the topic.
    pub(super) fn is_followed(&self, id: TopicId) -> bool {
        self.following.as_ref().is_some_and(|it| it.has(id))
    }

    /// Loads the restore point to use. `found` is the one that the options select, whatever its marks are.
    pub(super) async fn load(
        source: &Source,
        series: &mut Series<'_>,
        request: Request<'_>,
        mut found: Arc<Point>,
        pin: Pin,
        notes: &mut Vec<String>,
    ) -> Result<Self, Error> {
        if found.version == Version::V1 {
            series.infer_marks(found.time).await?;
            found = series.point(found.time).await?;
        }
        if pin == Pin::Newest {
            check_new_topics(series, request, &found).await?;
        }
        let point = match pin {
            Pin::Newest => marks::settle(series, request, &found).await?,
            Pin::Named(_) | Pin::Resumed(_) => Arc::clone(&found),
        };
        let last = match pin {
            Pin::Named(time) => time,
            _ => series.times.last().copied().unwrap_or(point.time),
        };
        let loaded = async {
            let base = load_base(series, request, &point, notes).await?;
            Ok::<_, Error>((load_newest(series, &base.state, last).await?, base))
        };
        let (newest, base) = match loaded.await {
            Err(error) if pin == Pin::Newest => {
                return Err(with_offer(error, source, series, request, &point).await);
            }
            loaded => loaded?,
        };
        let following = following(series, request, found.time, last).await?;
        let marks = marks::describe(request, &point).into_iter();
        let mut backup = Self {
            archive: series.archive.clone(),
            newest,
            base: base.state,
            lacks_parts: base.lacks_parts,
            next: None,
            following,
            required: None,
            is_late: !request.is_in_time(&point),
            is_named: matches!(pin, Pin::Named(_)),
            overdue_at: point
                .cut_ended_at
                .saturating_add(series.interval(&point).saturating_mul(4)),
            missing: marks
                .map(|(id, text)| (id, format!("The backup is marked {text}.")))
                .chain(base.later_only.into_iter().map(|text| (None, text)))
                .collect(),
        };
        if point.time != found.time {
            backup.report_step_back(series, request, [&point, &found], notes);
        }
        backup.report_damaged_rights();
        backup.report_unmarked_age();
        let last_good = marks::relevant(request, &point)
            .into_iter()
            .filter_map(|it| it.last_good)
            .min();
        notes.extend(
            last_good
                .filter(|it| series.times.contains(it))
                .map(|time| {
                    format!(
                        "The last backup before the marks, of {}, is {}",
                        utc(time),
                        series.option(time)
                    )
                }),
        );
        if backup.is_late {
            notes.push(
                "No backup of the topics is as old as the point in time, so the first later one is cut by timestamps. Unknown: \
                 the settings at that time, records that were deleted since, and whether records with earlier timestamps were \
                 written later. A transaction at the cut may be split."
                    .to_owned(),
            );
        } else if let Some(until) = request.options.until {
            backup.required = Some(reach::required(series, request, &point, until).await?);
            backup.next = backup.load_next(series, request, &point, notes).await?;
        }
        notes.extend(earlier::short_retentions(&point, &backup.base));
        if !backup.is_named {
            notes.extend(earlier::notes(series, request, &point, &backup.base).await?);
        } else if let Some(newest) = series.times.last().filter(|it| **it > last) {
            notes.push(format!(
                "The bucket has later backups, up to that of {}. Their records and topics are not restored, and access that was \
                 revoked in between may be back.",
                utc(*newest)
            ));
        }
        Ok(backup)
    }

    /// Reports the parts that a backup of version 1 could not read. Later versions have marks for them.
    fn report_unmarked_age(&mut self) {
        let base = &self.base;
        if base.version == Version::V1
            && let Some(time) = base.complete_at().filter(|it| *it < base.time)
        {
            let text = format!("Parts of the backup lack the changes since {}.", utc(time));
            self.missing.push((None, text));
        }
    }

    /// Reports ACLs or quotas that come from a later backup of a cluster which has lost its metadata since the restore point.
    fn report_damaged_rights(&mut self) {
        let (base, newest) = (&self.base, &self.newest);
        let is_loss = |it: &Mark| {
            it.kind == MarkKind::RecordsLost && it.topic.is_none() && it.since > base.time
        };
        let [before, after] = [base, newest].map(|state| {
            (
                state.acls.as_ref().map(|it| &it.value),
                state.quotas.as_ref().map(|it| &it.value),
            )
        });
        if before != after && newest.marks.iter().any(is_loss) {
            let text = format!(
                "The ACLs and quotas come from the newest backup, which is marked records-lost and has others. For those of \
                 this backup, add {}",
                backup_option(self.name())
            );
            self.missing.push((None, text));
        }
    }

    fn report_step_back(
        &mut self,
        series: &Series<'_>,
        request: Request<'_>,
        [used, newer]: [&Point; 2],
        notes: &mut Vec<String>,
    ) {
        let [before, after] = [used, newer].map(|point| {
            let topics = request.topics(point).into_iter();
            Vec::from_iter(topics.map(|it| (it.id, it.partitions, it.offsets)))
        });
        let (time, option) = (utc(newer.time), series.option(newer.time));
        // A stale point repeats the old offsets, so equal ones say little after a long time.
        if before == after && newer.time <= self.overdue_at {
            notes.push(format!(
                "The later backup of {time} is passed over, since it may be inconsistent: {option}"
            ));
        } else {
            let text = format!(
                "The changes up to the later backup of {time}, which may split transactions. To take that one, add {option}"
            );
            self.missing.push((None, text));
        }
    }

    /// The state from which records up to the point in time are added.
    async fn load_next(
        &self,
        series: &Series<'_>,
        request: Request<'_>,
        point: &Point,
        notes: &mut Vec<String>,
    ) -> Result<Option<State>, Error> {
        let Some(next) = &self.following else {
            return Ok(None);
        };
        let keeps_registry = request.is_own && !self.base.topics.iter().any(|it| it.is_registry);
        let reason = if (next.version == Version::V1) != (point.version == Version::V1) {
            "it has another format".to_owned()
        } else if next.registries != point.registries && !keeps_registry {
            "they may need schemas that were registered in between".to_owned()
        } else {
            let erased = series
                .archive
                .erased(next.time)
                .await
                .context_at(&series.archive, "list the backups")?;
            let ids = request.topics(next).into_iter().map(|it| it.id);
            match series
                .state(next.time, &ids.filter(|it| !erased.contains(it)).collect())
                .await
            {
                Ok(state) => return Ok(Some(state)),
                Err(error) => {
                    let (time, option) = (utc(next.time), series.option(point.time));
                    return Err(series.archive.failure(&error, format!(
                        "Cannot read the backup of {time}, which has the last records before the point in time: {error}. To \
                         restore without them, add {option}"
                    )));
                }
            }
        };
        let (time, option) = (utc(next.time), series.option(next.time));
        notes.push(format!("No records are added from the next backup, of {time}, since {reason}. Without --until, it is {option}"));
        Ok(None)
    }
}

/// Fails if `point` is after the point in time only because some of the topics are newer. The others would get their later
/// settings and records, although an earlier restore point has them as they were.
async fn check_new_topics(
    series: &mut Series<'_>,
    request: Request<'_>,
    point: &Point,
) -> Result<(), Error> {
    let Some(until) = request.options.until.filter(|_| !request.is_in_time(point)) else {
        return Ok(());
    };
    let earlier = series.last(until, Unreadable::Skip, |it| request.is_in_time(it));
    let Some(earlier) = earlier.await? else {
        return Ok(());
    };
    let (old, mut new) = (request.topics(&earlier), request.topics(point));
    new.retain(|topic| old.iter().all(|it| it.name != topic.name));
    if old.is_empty() || new.is_empty() {
        return Ok(());
    }
    Err(Error::new(format!(
        "The last backup before the point in time, of {}, does not have these topics yet: {}. Leave them out, and restore \
         them separately if you need them.",
        utc(earlier.time),
        joined(new.iter().map(|it| Escaped(&it.name)))
    )))
}

/// The restore point that follows both `time` and the point in time, unless it is later than `last`.
async fn following(
    series: &mut Series<'_>,
    request: Request<'_>,
    time: i64,
    last: i64,
) -> Result<Option<Arc<Point>>, Error> {
    if time >= last {
        return Ok(None);
    }
    let has_until = request.options.until.is_some();
    let is_after = |it: &Point| !has_until || !request.is_in_time(it);
    let first = series.first_after(time, is_after).await?;
    Ok(match first.filter(|it| it.time <= last) {
        Some(first) if has_until => Some(marks::first_whole(series, request, first, last).await?),
        first => first,
    })
}

/// Adds the newest whole restore point to the error of one that cannot be loaded.
async fn with_offer(
    error: Error,
    source: &Source,
    series: &mut Series<'_>,
    request: Request<'_>,
    point: &Point,
) -> Error {
    let search = Search {
        source,
        series,
        request,
        point,
        objects: Objects::default(),
    };
    match Box::pin(search.offer(point.time)).await {
        Ok(Some(offer)) => error.reworded(format!("{error}\n{offer}")),
        Ok(None) => error,
        Err(second) => error.reworded(format!(
            "{error}\nIt is unknown which backup is whole. {second}"
        )),
    }
}

/// The result of [`load_base`].
struct Base {
    state: State,
    /// A sentence for each topic that an erasure has left only in later restore points.
    later_only: Vec<String>,
    lacks_parts: bool,
}

async fn load_base(
    series: &Series<'_>,
    request: Request<'_>,
    point: &Point,
    notes: &mut Vec<String>,
) -> Result<Base, Error> {
    let (archive, options) = (&series.archive, request.options);
    let erased = archive
        .erased(point.time)
        .await
        .context_at(archive, "list the backups")?;
    let (mut ids, mut later_only) = (BTreeSet::new(), Vec::new());
    for topic in request.topics(point) {
        if !erased.contains(&topic.id) {
            ids.insert(topic.id);
            continue;
        }
        let later = newest_with(series, topic.id)
            .await
            .context_at(archive, "read the newest restore point")?;
        let name = Escaped(&topic.name);
        let text = later.map_or_else(
            || format!("The topic {name} was erased from the backups."),
            |time| {
                format!(
                    "The history of the topic {name} was erased. Restore its newest state with {}",
                    series.option(time)
                )
            },
        );
        match later {
            _ if !options.topics.is_empty() => return Err(Error::new(text)),
            Some(_) => later_only.push(text),
            None => notes.push(text),
        }
    }
    let failure = |error| series.failure(point.time, &error);
    let root = archive.root(point.time).await.map_err(failure)?;
    let loaded = archive
        .load_readable(&root, |it| ids.contains(&it.id))
        .await;
    let (state, unreadable) = loaded.map_err(failure)?;
    // A topic that is opened without its group offsets never gets them. Missing ACLs become an obstacle of the plan.
    let lacks_groups = state.groups_listed_at.is_none() && !options.skips_groups;
    notes.extend(
        unreadable
            .iter()
            .map(|it| format!("Cannot read {}: {}.", it.what, it.error)),
    );
    let lacks_parts = unreadable.iter().any(|it| is_lasting(&it.error));
    let Some(part) = unreadable
        .into_iter()
        .find(|it| it.topic.is_some() || lacks_groups)
    else {
        return Ok(Base {
            state,
            later_only,
            lacks_parts,
        });
    };
    let topic = point.topics.iter().find(|it| Some(it.id) == part.topic);
    let option = topic.map_or_else(
        || "--no-groups".to_owned(),
        |it| format!("--exclude={}", Escaped(&it.name)),
    );
    Err(Error::new(format!(
        "The backup lacks {}; {option} restores the rest. {}",
        part.what,
        failure(part.error)
    )))
}

/// The time of the newest restore point, if it is readable and has the topic.
async fn newest_with(series: &Series<'_>, id: TopicId) -> Result<Option<i64>, StoreError> {
    let Some(&time) = series.times.last() else {
        return Ok(None);
    };
    let has_topic = match series.archive.root(time).await {
        Err(error) if crate::archive::is_unreadable(&error) => false,
        root => root?.topics.iter().any(|it| it.id == id),
    };
    Ok((has_topic && !series.archive.erased(time).await?.contains(&id)).then_some(time))
}

async fn load_newest(series: &mut Series<'_>, base: &State, time: i64) -> Result<State, Error> {
    let point = series.point(time).await?;
    let (acls, quotas) = if time == base.time {
        (base.acls.clone(), base.quotas.clone())
    } else {
        let state = series.state(time, &BTreeSet::new()).await;
        let state = state.map_err(|error| series.failure(time, &error))?;
        (state.acls, state.quotas)
    };
    let topics = point.topics.iter().map(|it| Topic {
        name: it.name.clone(),
        id: it.id,
        ..Topic::default()
    });
    Ok(State {
        time,
        marks: point.marks.clone(),
        acls,
        quotas,
        topics: topics.collect(),
        ..State::default()
    })
}
