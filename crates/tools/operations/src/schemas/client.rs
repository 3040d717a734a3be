//! The calls of Confluent's REST API.

use std::sync::Arc;

use ottla_schemas::wire::SchemaId;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, PercentEncode, utf8_percent_encode};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};

use super::{
    Compatibility, Config, Definition, Entry, Method, RegistryError, Request, SubjectVersion,
    Transport, Version,
};

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

type Result<T> = std::result::Result<T, RegistryError>;

/// A client of one registry. It caches nothing, and clones are cheap.
///
/// A `scope` is a subject, a context in the form `:.name:`, or `None` for the registry.
#[derive(Clone, Debug)]
pub struct RegistryClient(Arc<dyn Transport>);

/// The answer for an id.
#[derive(Deserialize)]
pub(super) struct Found {
    pub(super) subject: Option<String>,
    pub(super) guid: Option<String>,
    #[serde(flatten)]
    pub(super) definition: Definition,
}

#[derive(Deserialize)]
struct Id {
    id: i32,
}

#[derive(Deserialize)]
struct Mode {
    mode: String,
}

impl RegistryClient {
    /// A client that uses `transport`.
    pub fn new(transport: impl Transport + 'static) -> Self {
        Self(Arc::new(transport))
    }

    /// The subjects of all contexts. `deleted` includes those with only soft-deleted versions.
    pub async fn subjects(&self, deleted: bool) -> Result<Vec<String>> {
        self.get(format!("/subjects?deleted={deleted}")).await
    }

    /// The contexts, such as `.` and `.staging`.
    pub async fn contexts(&self) -> Result<Vec<String>> {
        self.get("/contexts".to_owned()).await
    }

    /// The version numbers of `subject`. `deleted` includes the soft-deleted ones.
    pub async fn versions(&self, subject: &str, deleted: bool) -> Result<Vec<i32>> {
        let subject = encoded(subject);
        self.get(format!("/subjects/{subject}/versions?deleted={deleted}"))
            .await
    }

    /// One version. With a number, it may be soft-deleted.
    pub async fn version(&self, subject: &str, version: Version) -> Result<Entry> {
        let (subject, deleted) = (encoded(subject), version != Version::Latest);
        let path = format!("/subjects/{subject}/versions/{version}?deleted={deleted}");
        self.get(path).await
    }

    /// The latest version of the subjects from number `offset` on. A registry returns at most 1,000 at once.
    pub async fn latest_versions(&self, offset: usize, limit: usize) -> Result<Vec<Entry>> {
        self.get(format!(
            "/schemas?latestOnly=true&offset={offset}&limit={limit}"
        ))
        .await
    }

    /// The schema with an id or a GUID. `subject` selects the context of an id.
    pub async fn definition(&self, id: SchemaId, subject: Option<&str>) -> Result<Definition> {
        Ok(self.find(id, subject).await?.definition)
    }

    pub(super) async fn find(&self, id: SchemaId, subject: Option<&str>) -> Result<Found> {
        self.get(match id {
            SchemaId::Number(id) => format!("/schemas/ids/{id}{}", subject_query(subject)),
            guid => format!("/schemas/guids/{guid}"),
        })
        .await
    }

    /// The highest id that the context of `entry` has given out. `None` if the registry does not say.
    pub(super) async fn highest_id(&self, entry: &Entry) -> Result<Option<i32>> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Answer {
            max_id: Option<i32>,
        }
        let query = subject_query(Some(&entry.subject));
        let path = format!("/schemas/ids/{}{query}&fetchMaxId=true", entry.id);
        Ok(optional(self.get::<Answer>(path).await)?.and_then(|it| it.max_id))
    }

    /// The ids of the schema with a GUID, each with its context in the form `:.name:`.
    pub async fn ids_of(&self, guid: super::Guid) -> Result<Vec<(String, i32)>> {
        #[derive(Deserialize)]
        struct Place {
            context: String,
            id: i32,
        }
        let places: Vec<Place> = self.get(format!("/schemas/guids/{guid}/ids")).await?;
        let pair = |it: Place| (format!(":{}:", it.context), it.id);
        Ok(places.into_iter().map(pair).collect())
    }

    /// The versions that have the schema `id`. `subject` selects the context.
    pub async fn versions_of(&self, id: i32, subject: Option<&str>) -> Result<Vec<SubjectVersion>> {
        let query = subject_query(subject);
        self.get(format!("/schemas/ids/{id}/versions{query}")).await
    }

    /// The ids of the schemas that refer to a version.
    pub async fn referenced_by(&self, subject: &str, version: Version) -> Result<Vec<i32>> {
        let subject = encoded(subject);
        self.get(format!(
            "/subjects/{subject}/versions/{version}/referencedby"
        ))
        .await
    }

    /// Registers a schema, unless `subject` has it already, and returns its id.
    pub async fn register(
        &self,
        subject: &str,
        definition: &Definition,
        normalize: bool,
    ) -> Result<i32> {
        let query = normalize_query('?', normalize);
        let path = format!("/subjects/{}/versions{query}", encoded(subject));
        let answer: Id = self.post(path, json!(definition)).await?;
        Ok(answer.id)
    }

    /// Stores a version with its id and number. The subject must be in the mode `IMPORT`.
    pub async fn import(&self, entry: &Entry) -> Result<i32> {
        let mut body = json!(entry.definition);
        body["id"] = entry.id.into();
        body["version"] = entry.version.into();
        let path = format!("/subjects/{}/versions", encoded(&entry.subject));
        Ok(self.post::<Id>(path, body).await?.id)
    }

    /// The version of `subject` that has this schema.
    pub async fn look_up(
        &self,
        subject: &str,
        definition: &Definition,
        normalize: bool,
    ) -> Result<Entry> {
        let query = normalize_query('?', normalize);
        let path = format!("/subjects/{}{query}", encoded(subject));
        self.post(path, json!(definition)).await
    }

    /// Compares a schema with one version, or without one as registering would.
    pub async fn compatibility(
        &self,
        subject: &str,
        version: Option<Version>,
        definition: &Definition,
        normalize: bool,
    ) -> Result<Compatibility> {
        let version = version.map(|it| format!("/{it}")).unwrap_or_default();
        let (subject, query) = (encoded(subject), normalize_query('&', normalize));
        let path =
            format!("/compatibility/subjects/{subject}/versions{version}?verbose=true{query}");
        self.post(path, json!(definition)).await
    }

    /// Deletes all versions, and returns their numbers. `permanent` needs an earlier soft deletion.
    pub async fn delete_subject(&self, subject: &str, permanent: bool) -> Result<Vec<i32>> {
        let path = format!("/subjects/{}?permanent={permanent}", encoded(subject));
        self.call(Method::Delete, path, None).await
    }

    /// Deletes one version. `permanent` needs an earlier soft deletion.
    pub async fn delete_version(&self, subject: &str, version: i32, permanent: bool) -> Result<()> {
        let subject = encoded(subject);
        let path = format!("/subjects/{subject}/versions/{version}?permanent={permanent}");
        self.change(Method::Delete, path, None).await
    }

    /// The settings that apply to `scope`.
    pub async fn config(&self, scope: Option<&str>) -> Result<Config> {
        self.get(scoped("config", scope) + "?defaultToGlobal=true")
            .await
    }

    /// The settings of `scope` itself. The registry always has some.
    pub async fn own_config(&self, scope: Option<&str>) -> Result<Option<Config>> {
        optional(self.get(scoped("config", scope)).await)
    }

    /// Changes the settings that `config` has, and keeps the others.
    pub async fn set_config(&self, scope: Option<&str>, config: &Config) -> Result<()> {
        self.change(Method::Put, scoped("config", scope), Some(json!(config)))
            .await
    }

    /// Removes the settings of `scope`.
    pub async fn delete_config(&self, scope: Option<&str>) -> Result<()> {
        self.change(Method::Delete, scoped("config", scope), None)
            .await
    }

    /// The mode that applies to `scope`, such as `READWRITE`.
    pub async fn mode(&self, scope: Option<&str>) -> Result<String> {
        let path = scoped("mode", scope) + "?defaultToGlobal=true";
        Ok(self.get::<Mode>(path).await?.mode)
    }

    /// The mode of `scope` itself. The registry always has one.
    pub async fn own_mode(&self, scope: Option<&str>) -> Result<Option<String>> {
        let mode = optional(self.get::<Mode>(scoped("mode", scope)).await)?;
        Ok(mode.map(|it| it.mode))
    }

    /// Sets the mode. `force` allows `IMPORT` although `scope` has schemas.
    pub async fn set_mode(&self, scope: Option<&str>, mode: &str, force: bool) -> Result<()> {
        let path = format!("{}?force={force}", scoped("mode", scope));
        self.change(Method::Put, path, Some(json!({"mode": mode})))
            .await
    }

    /// Removes the mode of a subject or context.
    pub async fn delete_mode(&self, scope: &str) -> Result<()> {
        self.change(Method::Delete, scoped("mode", Some(scope)), None)
            .await
    }

    async fn get<T: DeserializeOwned>(&self, path: String) -> Result<T> {
        self.call(Method::Get, path, None).await
    }

    async fn post<T: DeserializeOwned>(&self, path: String, body: Value) -> Result<T> {
        self.call(Method::Post, path, Some(body)).await
    }

    async fn change(&self, method: Method, path: String, body: Option<Value>) -> Result<()> {
        self.send(method, path, body).await.map(drop)
    }

    async fn call<T: DeserializeOwned>(
        &self,
        method: Method,
        path: String,
        body: Option<Value>,
    ) -> Result<T> {
        let answer = self.send(method, path, body).await?;
        serde_json::from_slice(&answer).map_err(|error| {
            RegistryError::unreachable(format!(
                "The answer is not that of a schema registry (line {}, column {}).",
                error.line(),
                error.column()
            ))
        })
    }

    async fn send(&self, method: Method, path: String, body: Option<Value>) -> Result<Vec<u8>> {
        // A server or proxy would resolve such a segment, and the call would address something else.
        let mut segments = path
            .split('?')
            .next()
            .unwrap_or_default()
            .split('/')
            .skip(1);
        if segments.any(|it| matches!(it, "" | "." | "..")) {
            return Err(RegistryError::invalid(
                "A subject cannot be empty, \".\" or \"..\".",
            ));
        }
        let body = body.map(|it| it.to_string());
        let response = self.0.send(Request { method, path, body }).await?;
        match response.status {
            200..300 => Ok(response.body),
            _ => Err(RegistryError::refused(&response)),
        }
    }
}

/// `None` in place of the error for something that the registry lacks.
pub fn optional<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if error.is_not_found() => Ok(None),
        other => other.map(Some),
    }
}

fn encoded(text: &str) -> PercentEncode<'_> {
    utf8_percent_encode(text, RESERVED)
}

fn scoped(resource: &str, scope: Option<&str>) -> String {
    match scope {
        Some(scope) => format!("/{resource}/{}", encoded(scope)),
        None => format!("/{resource}"),
    }
}

fn subject_query(subject: Option<&str>) -> String {
    let query = subject.map(|it| format!("?subject={}", encoded(it)));
    query.unwrap_or_default()
}

/// Without the parameter, the subject's setting decides.
fn normalize_query(separator: char, normalize: bool) -> String {
    match normalize {
        true => format!("{separator}normalize=true"),
        false => String::new(),
    }
}
