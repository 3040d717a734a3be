//! The deletion of versions, subjects and contexts.

use std::collections::BTreeSet;

use serde_json::json;

use super::{Answer, Call, Result, Right, errors};
use crate::subjects::{
    name::{self, DEFAULT_CONTEXT, Name},
    record::Record,
    state::Version,
};

impl Call<'_> {
    pub(super) fn delete_version(&self, subject: &Name, number: Option<i32>) -> Result {
        self.require(Right::Delete, subject)?;
        let is_permanent = self.request.flag("permanent");
        let count = self.subjects.versions_of(subject).count();
        let version = match self.select(subject, number, |it| {
            number.is_some() || is_permanent || !it.is_deleted
        }) {
            Some(version) => version,
            None if count == 0 || number.is_none() => return Err(errors::no_subject(subject)),
            None => return Err(errors::no_version(number)),
        };
        let name = format!("Subject '{subject}' Version {}", version.number);
        if version.is_deleted != is_permanent {
            return Err(match is_permanent {
                true => Answer::error(
                    40407,
                    &format!("{name} was not deleted first before being permanently deleted"),
                ),
                false => Answer::error(
                    40406,
                    &format!("{name} was soft deleted.Set permanent=true to delete permanently"),
                ),
            });
        }
        self.require_writable(subject)?;
        let mut records = if is_permanent {
            self.purge(&[version])?
        } else {
            self.require_unreferenced(&[version], false)?;
            vec![Record::version(
                subject,
                version.number,
                Some((version.id, &version.stored, true)),
            )]
        };
        if is_permanent && count == 1 {
            records.extend(self.settings_tombstones(subject));
        }
        Ok(Answer::after(records, json!(version.number)))
    }

    pub(super) fn delete_subject(&self, subject: &str) -> Result {
        self.require(Right::Delete, subject)?;
        let is_permanent = self.request.flag("permanent");
        let mut versions: Vec<_> = self.subjects.versions_of(subject).collect();
        let highest = versions
            .last()
            .ok_or_else(|| errors::no_subject(subject))?
            .number;
        if versions.iter().all(|it| it.is_deleted) != is_permanent {
            return Err(match is_permanent {
                true => Answer::error(
                    40405,
                    &format!(
                        "Subject '{subject}' was not deleted first before being permanently deleted"
                    ),
                ),
                false => Answer::error(
                    40404,
                    &format!(
                        "Subject '{subject}' was soft deleted.Set permanent=true to delete permanently"
                    ),
                ),
            });
        }
        self.require_writable(subject)?;
        let records = if is_permanent {
            self.purge(&versions)?
                .into_iter()
                .chain(self.settings_tombstones(subject))
                .collect()
        } else {
            versions.retain(|it| !it.is_deleted);
            self.require_unreferenced(&versions, false)?;
            // The record replaces an earlier one at compaction, so it covers the soft-deleted versions too.
            vec![Record::delete_subject(subject, highest)]
        };
        Ok(Answer::after(
            records,
            versions.iter().map(|it| it.number).collect(),
        ))
    }

    pub(super) fn delete_context(&self, context: &str) -> Result {
        self.require_administrator()?;
        let scope = name::join(context, "");
        if context == DEFAULT_CONTEXT {
            return Err(errors::not_permitted(
                "The default context cannot be deleted",
            ));
        }
        if self.subjects.versions_within(&scope).next().is_some() {
            return Err(Answer::error(
                42211,
                &format!("The specified context '{scope}' is not empty."),
            ));
        }
        let records = self
            .subjects
            .contexts
            .get(context)
            .map(|()| Record::context(context, false));
        Ok(Answer {
            status: 204,
            records: records.into_iter().collect(),
            ..Answer::text(String::new())
        })
    }

    /// The records that delete `versions` permanently.
    pub(super) fn purge(&self, versions: &[&Version]) -> Result<Vec<Record>> {
        self.require_unreferenced(versions, true)?;
        let tombstones = versions
            .iter()
            .map(|it| Record::version(&it.subject, it.number, None));
        Ok([self.subjects.highest_ids_record()]
            .into_iter()
            .chain(tombstones)
            .collect())
    }

    /// References among `versions` do not count. Those of soft-deleted versions count for a permanent deletion.
    fn require_unreferenced(&self, versions: &[&Version], is_permanent: bool) -> Result<()> {
        let places: BTreeSet<_> = versions.iter().map(|it| it.place()).collect();
        let counts =
            |it: &Version| (is_permanent || !it.is_deleted) && !places.contains(&it.place());
        match versions
            .iter()
            .find(|it| self.subjects.referrers(it).any(counts))
        {
            Some(version) => Err(errors::referenced(version)),
            None => Ok(()),
        }
    }

    fn settings_tombstones(&self, subject: &str) -> impl Iterator<Item = Record> {
        let config = self
            .subjects
            .configs
            .get(subject)
            .map(|_| Record::config(subject, None));
        config.into_iter().chain(
            self.subjects
                .modes
                .get(subject)
                .map(|_| Record::mode(subject, None)),
        )
    }
}
