//! Confluent's REST API as a function of the state.

mod compatibility;
mod delete;
mod draft;
mod errors;
mod read;
mod register;
mod request;
mod settings;

use std::collections::BTreeSet;

use serde_json::{Value, json};

pub use self::request::Request;
use self::request::Route;
use super::{
    config::Mode,
    name::{self, Name},
    record::Record,
    state::{Subjects, Version},
};

/// The number of referring versions that are searched for one that the caller may read.
const MAX_REFERRERS: usize = 1_000;

/// A right on a subject. It is named after the Kafka operation that grants it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Right {
    /// Seeing the subject, its version numbers and its settings.
    Describe,
    /// Reading its schemas. [`Self::Write`] allows that too.
    Read,
    /// Registering versions.
    Write,
    /// Deleting versions.
    Delete,
    /// Changing its settings and its mode.
    AlterConfigs,
}

/// The sender of a request.
pub trait Caller {
    /// Whether the caller has `right` on `topic`, which is the name of a subject without `-key` or `-value`.
    fn has(&self, right: Right, topic: &str) -> bool;

    /// Whether the caller may change the settings of whole contexts, and import schemas with their ids.
    fn is_administrator(&self) -> bool;

    /// Whether the request has used up its time. It is asked between the comparisons of a schema with earlier versions.
    fn is_out_of_time(&self) -> bool {
        false
    }
}

/// A caller with all rights.
#[derive(Clone, Copy, Debug, Default)]
pub struct Unrestricted;

impl Caller for Unrestricted {
    fn has(&self, _: Right, _: &str) -> bool {
        true
    }

    fn is_administrator(&self) -> bool {
        true
    }
}

/// The response to a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The HTTP status.
    pub status: u16,
    /// The body. It is JSON, except for the bare text of a schema.
    pub body: String,
    /// The records that must be appended, as one batch, before the response is sent.
    pub records: Vec<Record>,
    /// Whether later records can change the answer only by a deletion or an import. Such an answer may come from an old state.
    pub is_stable: bool,
}

impl Answer {
    /// An error in Confluent's form. The HTTP status is the first three digits of `code`.
    #[must_use]
    pub fn error(code: u32, message: &str) -> Self {
        let status = if code > 999 { code / 100 } else { code };
        Self {
            status: u16::try_from(status).unwrap_or(500),
            ..json!({"error_code": code, "message": message}).into()
        }
    }

    fn text(body: String) -> Self {
        Self {
            status: 200,
            body,
            records: Vec::new(),
            is_stable: false,
        }
    }

    fn after(records: Vec<Record>, body: Value) -> Self {
        Self {
            records,
            ..body.into()
        }
    }

    fn stable_if(self, is_stable: bool) -> Self {
        Self { is_stable, ..self }
    }
}

impl From<Value> for Answer {
    fn from(body: Value) -> Self {
        Self::text(body.to_string())
    }
}

/// An error is an answer too.
type Result<T = Answer> = std::result::Result<T, Answer>;

/// One request against one state.
struct Call<'a> {
    subjects: &'a Subjects,
    request: &'a Request,
    caller: &'a dyn Caller,
}

impl Subjects {
    /// Decides a request. This changes nothing: a change is in the [records](Answer::records) of the answer.
    #[must_use]
    pub fn answer(&self, request: &Request, caller: &dyn Caller) -> Answer {
        let call = Call {
            subjects: self,
            request,
            caller,
        };
        let mut answer = call.route().unwrap_or_else(|error| error);
        answer.records = self.completed(answer.records);
        answer
    }
}

impl<'a> Call<'a> {
    fn route(&self) -> Result {
        match &self.request.route {
            Route::Constant(body) => Ok(Answer::from(body.clone()).stable_if(true)),
            Route::Subjects => self.list_subjects(),
            Route::Schemas => self.list_schemas(),
            Route::Contexts => self.list_contexts(),
            Route::Versions(subject) => self.list_versions(&self.unalias(subject)),
            Route::Version(subject, version, part) => {
                self.get_version(&self.unalias(subject), *version, *part)
            }
            Route::Metadata(subject) => self.find_by_metadata(&self.unalias(subject)),
            Route::Id(id, part) => self.get_id(*id, *part),
            Route::Guid(guid, part) => self.get_guid(*guid, *part),
            Route::LookUp(subject, body) => self.look_up(&self.unalias(subject), body),
            Route::Register(subject, body) => self.register(&self.unalias(subject), body),
            Route::Check(subject, version, body) => {
                self.check(&self.unalias(subject), *version, body)
            }
            Route::DeleteSubject(subject) => self.delete_subject(&self.unalias(subject)),
            Route::DeleteVersion(subject, version) => {
                self.delete_version(&self.unalias(subject), *version)
            }
            Route::DeleteContext(context) => self.delete_context(context),
            Route::GetConfig(scope) => self.get_config(scope),
            Route::PutConfig(scope, members) => self.put_config(scope, members),
            Route::DeleteConfig(scope) => self.delete_config(scope),
            Route::GetMode(scope) => self.get_mode(scope),
            Route::PutMode(scope, mode) => self.put_mode(scope, *mode),
            Route::DeleteMode(scope) => self.delete_mode(scope),
        }
    }

    /// The subject that requests for `subject` go to. Rights are checked on that one.
    fn unalias(&self, subject: &Name) -> Name {
        self.subjects.unalias(subject)
    }

    fn has(&self, right: Right, subject: &str) -> bool {
        let topic = name::topic_of(subject);
        self.caller.has(right, topic)
            || right == Right::Read && self.caller.has(Right::Write, topic)
    }

    fn require(&self, right: Right, subject: &str) -> Result<()> {
        match self.has(right, subject) {
            true => Ok(()),
            false => Err(errors::denied(right, subject)),
        }
    }

    fn require_administrator(&self) -> Result<()> {
        match self.caller.is_administrator() {
            true => Ok(()),
            false => Err(Answer::error(
                40301,
                "This operation needs Describe and AlterConfigs on the cluster",
            )),
        }
    }

    /// Whether the caller may read `version`, or a version that cannot be used without it.
    fn may_read(&self, version: &'a Version) -> bool {
        let (mut pending, mut seen) = (vec![version], BTreeSet::new());
        while let Some(version) = pending.pop() {
            if self.has(Right::Read, &version.subject) {
                return true;
            }
            let room = MAX_REFERRERS - seen.len();
            pending.extend(
                self.subjects
                    .referrers(version)
                    .take(room)
                    .filter(|it| seen.insert(it.place())),
            );
        }
        false
    }

    fn require_writable(&self, scope: &str) -> Result<Mode> {
        match self.subjects.mode_in_effect(scope) {
            mode @ (Mode::ReadWrite | Mode::Import) => Ok(mode),
            _ => Err(errors::wrong_mode(scope, "is in read-only mode")),
        }
    }

    /// The text of a version, in the form that the query asks for.
    fn text_of(&self, version: &Version) -> Result<String> {
        let formatted = match self.request.text("format").filter(|it| !it.is_empty()) {
            Some(form) => {
                let schema = self.subjects.parse(version.context(), &version.stored);
                let formatted = schema.and_then(|it| it.formatted(form));
                formatted.map_err(|error| errors::invalid_schema(version.stored.format, &error))?
            }
            None => None,
        };
        Ok(formatted.unwrap_or_else(|| version.stored.text.to_string()))
    }

    /// `members`, followed by the GUID and the content of `version`.
    fn describe(&self, mut members: Value, version: &Version) -> Result<Value> {
        members["guid"] = version.stored.guid.to_string().into();
        version.stored.write(&mut members, &self.text_of(version)?);
        if self.request.text("referenceFormat") == Some("qualified") {
            for (index, reference) in version.stored.references.iter().enumerate() {
                members["references"][index]["subject"] =
                    json!(*name::qualify(version.context(), &reference.subject));
            }
        }
        Ok(members)
    }
}
