//! The comparison of a draft with the versions of its subject.

use serde_json::json;

use super::{Answer, Call, Result, Right, draft::Draft, errors, request::Body};
use crate::subjects::{config::Config, name::Name, state::Version, stored::Extras};

impl Call<'_> {
    pub(super) fn check(
        &self,
        subject: &Name,
        version: Option<Option<i32>>,
        body: &Body,
    ) -> Result {
        self.require(Right::Read, subject)?;
        let versions: Vec<_> = match version {
            None => self
                .subjects
                .versions_of(subject)
                .filter(|it| !it.is_deleted)
                .collect(),
            Some(number) => match self.select(subject, number, |it| !it.is_deleted) {
                None if number.is_some() => return Err(errors::no_version(number)),
                version => version.into_iter().collect(),
            },
        };
        let config = self.subjects.config_in_effect(subject);
        require_supported(&config)?;
        let is_verbose = self.request.flag("verbose");
        let findings = self.draft(subject, body, &config).and_then(|draft| {
            validate(&draft, &config)?;
            let extras = self.inherit(subject, &draft.extras, &config)?;
            self.findings(&draft, &extras, &versions, &config)
        });
        let messages = match findings {
            Err(error) if is_verbose && error.status == 422 => {
                let error: serde_json::Value =
                    serde_json::from_str(&error.body).map_err(|_| error.clone())?;
                vec![error["message"].as_str().unwrap_or_default().to_owned()]
            }
            findings => findings?,
        };
        let mut answer = json!({"is_compatible": messages.is_empty()});
        if is_verbose {
            answer["messages"] = json!(messages);
        }
        Ok(answer.into())
    }

    /// The reasons why `draft` may not follow `versions`, which are ordered oldest first.
    pub(super) fn findings(
        &self,
        draft: &Draft,
        extras: &Extras,
        versions: &[&Version],
        config: &Config,
    ) -> Result<Vec<String>> {
        let level = config.level();
        if !level.is_backward() && !level.is_forward() {
            return Ok(Vec::new());
        }
        let group = config.text("compatibilityGroup");
        let own = |key| extras.metadata.as_ref()?.properties.get(key);
        let versions = versions
            .iter()
            .rev()
            .filter(|it| group.is_none_or(|key| it.stored.property(key) == own(key)));
        for version in versions.take(if level.is_transitive() { usize::MAX } else { 1 }) {
            if self.caller.is_out_of_time() {
                return Err(errors::out_of_time());
            }
            let mut findings = self.compare(draft, version, config)?;
            if !findings.is_empty() {
                findings.push(format!(
                    "{{validateFields: 'false', compatibility: '{}'}}",
                    level.name()
                ));
                return Ok(findings);
            }
        }
        Ok(Vec::new())
    }

    fn compare(&self, draft: &Draft, version: &Version, config: &Config) -> Result<Vec<String>> {
        let (new, level, policy) = (&draft.schema, config.level(), config.policy());
        if new.format() != version.stored.format {
            return Ok(vec![
                "Incompatible because of different schema type".to_owned(),
            ]);
        }
        let failed = |error| {
            errors::invalid_schema(
                new.format(),
                &format!(
                    "It cannot be compared with version {}: {error}",
                    version.number
                ),
            )
        };
        let old = self
            .subjects
            .parse(version.context(), &version.stored)
            .map_err(failed)?;
        let mut findings = Vec::new();
        if level.is_backward() {
            findings = new.incompatibilities(&old, policy).map_err(failed)?;
        }
        if level.is_forward() {
            findings.extend(
                old.incompatibilities(new, policy)
                    .map_err(failed)?
                    .iter()
                    .map(|it| swap_sides(it)),
            );
        }
        if !findings.is_empty() {
            findings.push(format!("{{oldSchemaVersion: {}}}", version.number));
            findings.push(format!("{{oldSchema: '{}'}}", version.stored.text));
        }
        Ok(findings)
    }
}

/// Refuses a setting that another registry has stored, and that would have no effect.
pub(super) fn require_supported(config: &Config) -> Result<()> {
    if config.flag("validateFields") == Some(true) {
        return Err(Answer::error(
            42205,
            "The subject's config has validateFields, which is not supported. Set it to false.",
        ));
    }
    Ok(())
}

pub(super) fn validate(draft: &Draft, config: &Config) -> Result<()> {
    match config.flag("validateNewSchemas") {
        Some(false) => Ok(()),
        _ => draft
            .schema
            .validate()
            .map_err(|error| errors::invalid_schema(draft.schema.format(), &error)),
    }
}

/// A finding of a comparison in which the old schema was the reader.
fn swap_sides(finding: &str) -> String {
    let parts: Vec<_> = finding
        .split(" new schema")
        .map(|it| it.replace(" old schema", " new schema"))
        .collect();
    parts.join(" old schema")
}
