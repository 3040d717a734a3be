//! The paths, queries and bodies of requests.

use percent_encoding::percent_decode_str;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Map, Value, json};

use super::{Answer, Result, errors};
use crate::{
    limits,
    subjects::{
        config::Mode,
        name::{self, ANY_CONTEXT, DEFAULT_CONTEXT, GLOBAL, Name},
        stored::{Metadata, Reference, RuleSet, number, or_empty},
    },
    wire::Guid,
};

/// A request whose syntax is valid.
#[derive(Clone, Debug)]
pub struct Request {
    pub(super) route: Route,
    /// The context of a path below `/contexts/C`.
    pub(super) context: Option<Name>,
    query: Vec<(String, String)>,
}

/// A version is `None` for `latest`.
#[derive(Clone, Debug)]
pub(super) enum Route {
    Constant(Value),
    Subjects,
    Schemas,
    Contexts,
    Versions(Name),
    Version(Name, Option<i32>, Part),
    Metadata(Name),
    Id(i32, Part),
    Guid(Guid, Part),
    LookUp(Name, Body),
    Register(Name, Body),
    /// Without a version, the subject's level selects the versions.
    Check(Name, Option<Option<i32>>, Body),
    DeleteSubject(Name),
    DeleteVersion(Name, Option<i32>),
    DeleteContext(Name),
    GetConfig(Name),
    PutConfig(Name, Map<String, Value>),
    DeleteConfig(Name),
    GetMode(Name),
    PutMode(Name, Option<Mode>),
    DeleteMode(Name),
}

/// The last segment of the path of a version or an id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    Whole,
    Text,
    Referrers,
    Subjects,
    Versions,
    Ids,
}

/// The body of a registration, a look-up or a compatibility check.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Body {
    #[serde(deserialize_with = "or_empty")]
    pub(super) schema: String,
    pub(super) schema_type: Option<String>,
    #[serde(deserialize_with = "or_empty")]
    pub(super) references: Vec<Reference>,
    pub(super) metadata: Option<Box<Metadata>>,
    pub(super) rule_set: Option<Box<RuleSet>>,
    /// 0 if the request names none, and -1 for the next one.
    #[serde(deserialize_with = "number")]
    pub(super) version: i32,
    pub(super) id: Option<i32>,
    #[serde(deserialize_with = "or_empty")]
    schema_tags_to_add: Vec<Value>,
    #[serde(deserialize_with = "or_empty")]
    schema_tags_to_remove: Vec<Value>,
}

impl Request {
    /// Parses a request. `target` is the path with its query, still percent-encoded. The error is the response.
    pub fn parse(method: &str, target: &str, body: &[u8]) -> Result<Self> {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let segments = path
            .split('/')
            .filter(|it| !it.is_empty())
            .map(|it| percent_decode_str(it).decode_utf8());
        let segments: Vec<_> = segments
            .collect::<std::result::Result<_, _>>()
            .map_err(|_| Answer::error(400, "The path is not UTF-8"))?;
        let segments: Vec<&str> = segments.iter().map(|it| &**it).collect();
        let (context, segments) = match &segments[..] {
            ["contexts", context, rest @ ..] if !rest.is_empty() => {
                (Some(context_named(context)), rest)
            }
            all => (None, all),
        };
        let method = if method == "HEAD" { "GET" } else { method };
        let route = route(
            method,
            context.as_deref().unwrap_or(DEFAULT_CONTEXT),
            segments,
            body,
        )?;
        let query = form_urlencoded::parse(query.as_bytes())
            .into_owned()
            .collect();
        Ok(Self {
            route,
            context,
            query,
        })
    }

    /// Whether the answer can have records.
    #[must_use]
    pub const fn is_change(&self) -> bool {
        use Route::{
            DeleteConfig, DeleteContext, DeleteMode, DeleteSubject, DeleteVersion, PutConfig,
            PutMode, Register,
        };
        matches!(
            self.route,
            Register(..)
                | DeleteSubject(_)
                | DeleteVersion(..)
                | DeleteContext(_)
                | PutConfig(..)
                | DeleteConfig(_)
                | PutMode(..)
                | DeleteMode(_)
        )
    }

    /// Whether the request asks for an id or a GUID.
    #[must_use]
    pub const fn is_by_id(&self) -> bool {
        matches!(self.route, Route::Id(..) | Route::Guid(..))
    }

    /// Whether the answer is the same in every state.
    #[must_use]
    pub const fn is_constant(&self) -> bool {
        matches!(self.route, Route::Constant(_))
    }

    pub(super) fn texts<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        self.query
            .iter()
            .filter(move |it| it.0 == key)
            .map(|it| &*it.1)
    }

    pub(super) fn text<'a>(&'a self, key: &'a str) -> Option<&'a str> {
        self.texts(key).next()
    }

    pub(super) fn flag(&self, key: &str) -> bool {
        self.text(key)
            .is_some_and(|it| it.eq_ignore_ascii_case("true"))
    }

    /// The items that `offset` and `limit` select, and at most `most`.
    pub(super) fn page<T>(
        &self,
        items: impl IntoIterator<Item = T>,
        most: usize,
    ) -> Result<Vec<T>> {
        let number = |key| match self.text(key).map(str::parse::<i32>) {
            Some(Err(_)) => Err(Answer::error(
                400,
                &format!("The parameter {key} must be a number"),
            )),
            number => Ok(number.and_then(|it| usize::try_from(it.ok()?).ok())),
        };
        let limit = number("limit")?
            .filter(|it| *it > 0)
            .map_or(most, |it| it.min(most));
        Ok(items
            .into_iter()
            .skip(number("offset")?.unwrap_or(0))
            .take(limit)
            .collect())
    }
}

fn route(method: &str, context: &str, path: &[&str], body: &[u8]) -> Result<Route> {
    let subject = |text| subject_named(context, text);
    let scope = |rest: &[&str]| scope_named(context, rest.first().copied().unwrap_or_default());
    let number = |text: &str| text.parse().map_err(|_| not_found());
    let guid = |text| Guid::parse(text).ok_or_else(|| errors::no_schema(text));
    Ok(match (method, path) {
        ("GET" | "POST", []) => Route::Constant(json!({})),
        ("GET", ["schemas", "types"]) => Route::Constant(json!(["JSON", "PROTOBUF", "AVRO"])),
        // Serializers ask this first, and use the topic's name if there is no association.
        (
            "GET",
            ["associations", "resources", _]
            | ["associations", "resources", _, _]
            | ["associations", "subjects", _],
        ) => Route::Constant(json!([])),
        ("GET", ["subjects"]) => Route::Subjects,
        ("GET", ["schemas"]) => Route::Schemas,
        ("GET", ["contexts"]) => Route::Contexts,
        ("DELETE", ["contexts", name]) => Route::DeleteContext(context_named(name)),
        ("POST", ["subjects", name]) => Route::LookUp(subject(name)?, schema_body(body)?),
        ("DELETE", ["subjects", name]) => Route::DeleteSubject(subject(name)?),
        ("GET", ["subjects", name, "metadata"]) => Route::Metadata(subject(name)?),
        ("GET", ["subjects", name, "versions"]) => Route::Versions(subject(name)?),
        ("POST", ["subjects", name, "versions"]) => {
            Route::Register(subject(name)?, schema_body(body)?)
        }
        ("DELETE", ["subjects", name, "versions", v]) => {
            Route::DeleteVersion(subject(name)?, version(v)?)
        }
        ("POST", ["subjects", _, "versions", _, "tags"]) => return Err(no_tags()),
        ("GET", ["subjects", name, "versions", v, rest @ ..]) => {
            let part = part(
                rest,
                &[("schema", Part::Text), ("referencedby", Part::Referrers)],
            )?;
            Route::Version(subject(name)?, version(v)?, part)
        }
        ("GET", ["schemas", "ids", id, rest @ ..]) => {
            let parts = [
                ("schema", Part::Text),
                ("subjects", Part::Subjects),
                ("versions", Part::Versions),
            ];
            Route::Id(number(id)?, part(rest, &parts)?)
        }
        ("GET", ["schemas", "guids", text, rest @ ..]) => {
            Route::Guid(guid(text)?, part(rest, &[("ids", Part::Ids)])?)
        }
        ("POST", ["compatibility", "subjects", name, "versions", rest @ ..]) if rest.len() < 2 => {
            Route::Check(
                subject(name)?,
                rest.first().map(|it| version(it)).transpose()?,
                schema_body(body)?,
            )
        }
        ("GET", ["config", rest @ ..]) if rest.len() < 2 => Route::GetConfig(scope(rest)?),
        ("PUT", ["config", rest @ ..]) if rest.len() < 2 => {
            Route::PutConfig(scope(rest)?, object(body)?)
        }
        ("DELETE", ["config", rest @ ..]) if rest.len() < 2 => Route::DeleteConfig(scope(rest)?),
        ("GET", ["mode", rest @ ..]) if rest.len() < 2 => Route::GetMode(scope(rest)?),
        ("PUT", ["mode", rest @ ..]) if rest.len() < 2 => {
            Route::PutMode(scope(rest)?, mode(&object(body)?)?)
        }
        ("DELETE", ["mode", rest @ ..]) if rest.len() < 2 => Route::DeleteMode(scope(rest)?),
        (
            _,
            []
            | ["subjects" | "schemas" | "contexts" | "config" | "mode"]
            | ["subjects" | "contexts" | "config" | "mode", _]
            | ["subjects", _, "versions" | "metadata", ..]
            | ["schemas", "types"]
            | ["schemas", "ids" | "guids", _, ..]
            | ["compatibility", "subjects", _, "versions"]
            | ["compatibility", "subjects", _, "versions", _],
        ) => return Err(Answer::error(405, "HTTP 405 Method Not Allowed")),
        _ => return Err(not_found()),
    })
}

fn not_found() -> Answer {
    Answer::error(404, "HTTP 404 Not Found")
}

fn no_tags() -> Answer {
    errors::not_permitted("Editing tags is not supported. Register a schema that contains them.")
}

fn part(rest: &[&str], parts: &[(&str, Part)]) -> Result<Part> {
    match rest {
        [] => Ok(Part::Whole),
        _ => parts
            .iter()
            .find(|it| rest == [it.0])
            .map(|it| it.1)
            .ok_or_else(not_found),
    }
}

/// `c`, `.c` and `:.c:` all name the context `.c`.
fn context_named(text: &str) -> Name {
    let text = text.trim_matches(':');
    format!(".{}", text.strip_prefix('.').unwrap_or(text)).into()
}

fn invalid_subject(text: &str) -> Answer {
    Answer::error(
        42208,
        &format!("The specified subject '{text}' is not a valid."),
    )
}

/// A subject, or a context.
pub(super) fn scope_named(context: &str, text: &str) -> Result<Name> {
    let scope = name::qualify(context, text);
    if scope.len() > limits::SUBJECT_BYTES {
        return Err(Answer::error(
            42208,
            &format!("A subject may have at most {} bytes", limits::SUBJECT_BYTES),
        ));
    }
    let (context, subject) = name::split(&scope);
    let is_valid = context != ANY_CONTEXT
        && !matches!(subject, "__GLOBAL" | "__EMPTY")
        && !scope.contains(char::is_control)
        && (&*scope == GLOBAL || !scope.starts_with(GLOBAL))
        // `:.::.c:s` would otherwise be a second spelling of a subject in `.c`.
        && name::qualify(DEFAULT_CONTEXT, &scope) == scope
        && name::split(subject).1 == subject;
    is_valid
        .then_some(scope)
        .ok_or_else(|| invalid_subject(text))
}

pub(super) fn subject_named(context: &str, text: &str) -> Result<Name> {
    let subject = scope_named(context, text)?;
    match name::split(&subject).1 {
        "" => Err(invalid_subject(text)),
        _ => Ok(subject),
    }
}

fn version(text: &str) -> Result<Option<i32>> {
    match text.parse() {
        Ok(number @ 1..) => Ok(Some(number)),
        Ok(-1) => Ok(None),
        _ if text.trim().eq_ignore_ascii_case("latest") => Ok(None),
        _ => Err(Answer::error(
            42202,
            &format!(
                "The specified version '{text}' is not a valid version id. Allowed values are between [1, 2^31-1] and the string \"latest\""
            ),
        )),
    }
}

fn object<T: DeserializeOwned>(body: &[u8]) -> Result<T> {
    match body.trim_ascii() {
        b"" | b"null" => Err(Answer::error(422, "The request needs a body")),
        [b'[', ..] => Err(Answer::error(400, "The body must be a JSON object")),
        _ => serde_json::from_slice(body)
            .map_err(|error| Answer::error(400, &format!("The body is malformed: {error}"))),
    }
}

fn schema_body(body: &[u8]) -> Result<Body> {
    let mut body: Body = object(body)?;
    if !body.schema_tags_to_add.is_empty() || !body.schema_tags_to_remove.is_empty() {
        return Err(no_tags());
    }
    if let Some(rules) = &mut body.rule_set {
        rules
            .check()
            .map_err(|reason| Answer::error(42210, &reason))?;
    }
    body.id = body.id.filter(|id| *id >= 0);
    Ok(body)
}

fn mode(body: &Map<String, Value>) -> Result<Option<Mode>> {
    let invalid = || {
        Answer::error(
            42204,
            "Invalid mode. Valid values are READWRITE, READONLY, IMPORT and FORWARD.",
        )
    };
    match body.get("mode").ok_or_else(invalid)? {
        Value::Null => Ok(None),
        mode => match mode
            .as_str()
            .and_then(Mode::from_name)
            .ok_or_else(invalid)?
        {
            Mode::Forward => Err(Answer::error(42204, "The mode FORWARD is not supported.")),
            mode => Ok(Some(mode)),
        },
    }
}
