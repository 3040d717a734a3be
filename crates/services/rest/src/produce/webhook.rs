//! Takes the whole body of a request as the value of one record, so that a sender needs to know nothing about Kafka.

use std::{borrow::Cow, fmt};

use axum::{
    http::{HeaderMap, HeaderName, header},
    response::Response,
};
use ottla_client::{Header, ProduceRecord};
use ottla_operations::schemas::{self, Part};
use ottla_types::text::Quoted;
use serde::{
    Deserialize, Deserializer,
    de::{IgnoredAny, MapAccess, SeqAccess, Visitor},
};
use serde_json::{Value, json, value::RawValue};

use super::{
    destination::Destination,
    outlet::{Outlet, choose_partition},
};
use crate::{
    call::Call,
    error::{Result, code, refusal},
    json,
    limits::Claim,
    media::Notation,
    response,
    upload::Upload,
};

/// The most parts of the path in `key_field`. Each reads the body once more.
const MAX_STEPS: usize = 20;
/// These headers have the sender's credentials, which must not get into a topic.
const SECRET: [HeaderName; 3] = [
    header::AUTHORIZATION,
    header::PROXY_AUTHORIZATION,
    header::COOKIE,
];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Parameters {
    key: Option<String>,
    key_header: Option<String>,
    key_field: Option<String>,
    /// The names of the request's headers that the record gets, separated by commas.
    keep_headers: Option<String>,
    notation: Option<Notation>,
    deliver_in: Option<String>,
    deliver_at: Option<String>,
    deliver_id: Option<String>,
}

/// A key as the request has it.
enum Key<'a> {
    /// From the URL or from a header.
    Text(&'a [u8]),
    Json(&'a RawValue),
}

pub(crate) async fn receive(call: &Call<'_>, name: &str, mut upload: Upload) -> Result<Response> {
    let mut parameters = call.query::<Parameters>()?;
    let caller = &call.caller;
    let notation = parameters
        .notation
        .take()
        .unwrap_or_else(|| Notation(schemas::Notation::readable()));
    let timing = [
        &parameters.deliver_in,
        &parameters.deliver_at,
        &parameters.deliver_id,
    ];
    let outlet = Outlet::new(call, name, notation, timing.map(Option::as_deref))?;
    let headers = parameters.kept_headers(&call.head.headers)?;
    let mut claim = outlet.claim();
    let body = upload
        .bytes(call.shared.settings.max_body_bytes, &mut claim)
        .await?;
    let key = parameters.key(&call.head.headers, &body)?;
    let topic = outlet.find(None).await?;
    let key = match key {
        Some(key) => Some(key.encode(&outlet, &mut claim).await?),
        None => None,
    };
    let value = encode_value(&outlet, &body, &mut claim).await?;
    let now = super::now_ms();
    let mut record = ProduceRecord {
        topic: name,
        partition: None,
        timestamp: Some(now),
        key: key.as_deref(),
        value: Some(&value),
        headers: &headers,
    };
    let topic = match topic {
        Some(topic) => topic,
        None => {
            let planned = Destination::missing(caller, name).await?;
            planned.map(|it| it.check_record(&record)).transpose()?;
            caller.topics.create(name).await?
        }
    };
    record.partition = Some(choose_partition(&topic, None, record.key, now)?);
    let write = async {
        let written = outlet.send(&topic, record).await?.wait().await;
        written.map_err(|error| outlet.refusal(error))
    };
    let metrics = &call.shared.metrics;
    let written = write.await.inspect_err(|_| metrics.failed.add(1))?;
    metrics.written.add(1);
    Ok(response::json(
        &json!({"topic": name, "partition": written.partition, "offset": written.offset}),
    ))
}

/// The body as it is, or encoded with the topic's schema if it has one.
async fn encode_value<'a>(
    outlet: &Outlet,
    body: &'a [u8],
    claim: &mut Claim,
) -> Result<Cow<'a, [u8]>> {
    let Some(schema) = outlet
        .caller
        .schemas
        .latest(&outlet.schema_topic().await?, Part::Value, claim)
        .await?
    else {
        return Ok(body.into());
    };
    let json: &RawValue = json::parse(body, code::BAD_REQUEST)
        .map_err(|it| it.during("The topic has a schema, and so takes only JSON"))?;
    let encode = || schema.encode(Part::Value, json.get(), &outlet.notation(Part::Value));
    let value = outlet.shared.limits.convert(body.len(), encode).await?;
    claim.grow(value.len())?;
    Ok(value.into())
}

impl Parameters {
    fn kept_headers<'a>(&'a self, headers: &'a HeaderMap) -> Result<Vec<Header<'a>>> {
        let mut kept = Vec::new();
        for name in self
            .keep_headers
            .iter()
            .flat_map(|it| it.split(','))
            .map(str::trim)
        {
            if kept
                .iter()
                .any(|it: &Header<'_>| it.key.eq_ignore_ascii_case(name.as_bytes()))
            {
                continue;
            }
            let values = headers.get_all(public_name(name)?).into_iter();
            kept.extend(values.map(|it| Header {
                key: name.as_bytes(),
                value: Some(it.as_bytes()),
            }));
        }
        Ok(kept)
    }

    /// A key that the URL asks for must be present. Without it, the record would get another partition than its predecessors.
    fn key<'a>(&'a self, headers: &'a HeaderMap, body: &'a [u8]) -> Result<Option<Key<'a>>> {
        Ok(Some(match (&self.key, &self.key_header, &self.key_field) {
            (None, None, None) => return Ok(None),
            (Some(key), None, None) if key.is_empty() => {
                return Err(refusal!(INVALID, "The parameter key is empty"));
            }
            (Some(key), None, None) => Key::Text(key.as_bytes()),
            (None, Some(name), None) => {
                match Vec::from_iter(headers.get_all(public_name(name)?))[..] {
                    [value] if !value.is_empty() => Key::Text(value.as_bytes()),
                    _ => {
                        return Err(refusal!(
                            INVALID,
                            "The request needs exactly one header {} with the key",
                            Quoted(name)
                        ));
                    }
                }
            }
            (None, None, Some(path)) => Key::Json(field(body, path)?),
            _ => {
                return Err(refusal!(
                    BAD_REQUEST,
                    "key, key_header and key_field exclude each other"
                ));
            }
        }))
    }
}

fn public_name(name: &str) -> Result<HeaderName> {
    match HeaderName::try_from(name) {
        Ok(known) if SECRET.contains(&known) => Err(refusal!(
            BAD_REQUEST,
            "The header {known} has credentials, and is never stored"
        )),
        parsed => parsed
            .map_err(|_| refusal!(BAD_REQUEST, "{} is not the name of a header", Quoted(name))),
    }
}

impl<'a> Key<'a> {
    /// Without a schema for the topic's keys, a key is its text without quotes, as other producers write strings.
    async fn encode(self, outlet: &Outlet, claim: &mut Claim) -> Result<Cow<'a, [u8]>> {
        let Some(schema) = outlet
            .caller
            .schemas
            .latest(&outlet.schema_topic().await?, Part::Key, claim)
            .await?
        else {
            return match self {
                Self::Text(text) => Ok(text.into()),
                Self::Json(raw) if raw.get().starts_with(['{', '[']) => Err(refusal!(
                    INVALID,
                    "key_field must name a string, a number or a boolean, unless the topic's keys have a schema"
                )),
                Self::Json(raw) if raw.get().starts_with('"') => super::string(raw)
                    .map(super::into_bytes)
                    .ok_or_else(|| refusal!(INVALID, "The key has half of a surrogate pair")),
                Self::Json(raw) => Ok(raw.get().as_bytes().into()),
            };
        };
        let notation = outlet.notation(Part::Key);
        let encode = |json: &str| schema.encode(Part::Key, json, &notation);
        let limits = &outlet.shared.limits;
        let key = match self {
            Self::Json(raw) => {
                limits
                    .convert(raw.get().len(), || encode(raw.get()))
                    .await?
            }
            Self::Text(text) => {
                let text =
                    str::from_utf8(text).map_err(|_| refusal!(INVALID, "The key is not UTF-8"))?;
                // A URL or a header has no types, so the text of a number or a record is taken as JSON if the schema wants no string.
                let as_either = || {
                    encode(&Value::from(text).to_string())
                        .or_else(|refusal| encode(text).map_err(|_| refusal))
                };
                limits.convert(text.len(), as_either).await?
            }
        };
        claim.grow(key.len())?;
        Ok(key.into())
    }
}

/// The value at a `path` such as `data.items.0.id` in a JSON body.
fn field<'a>(body: &'a [u8], path: &str) -> Result<&'a RawValue> {
    if path.split('.').count() > MAX_STEPS {
        return Err(refusal!(
            BAD_REQUEST,
            "key_field has more than {MAX_STEPS} parts"
        ));
    }
    let whole: &RawValue =
        json::parse(body, code::BAD_REQUEST).map_err(|it| it.during("key_field needs JSON"))?;
    let step = |outer: &'a RawValue, name| {
        serde_json::Deserializer::from_str(outer.get())
            .deserialize_any(Step(name))
            .ok()?
    };
    let found = path
        .split('.')
        .try_fold(whole, step)
        .filter(|it| it.get() != "null");
    found.ok_or_else(|| {
        refusal!(
            INVALID,
            "The body needs exactly one value at {} for the key, which is not null",
            Quoted(path)
        )
    })
}

/// Finds the member of an object with this name, or the item of an array with this index, and builds nothing else.
struct Step<'n>(&'n str);

impl<'de> Visitor<'de> for Step<'_> {
    type Value = Option<&'de RawValue>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object or an array")
    }

    fn visit_map<A: MapAccess<'de>>(
        self,
        mut object: A,
    ) -> std::result::Result<Self::Value, A::Error> {
        let mut found = None;
        let mut count = 0;
        while let Some((name, value)) = object.next_entry::<String, &RawValue>()? {
            if name == self.0 {
                found = Some(value);
                count += 1;
            }
        }
        Ok(found.filter(|_| count == 1))
    }

    fn visit_seq<A: SeqAccess<'de>>(
        self,
        mut array: A,
    ) -> std::result::Result<Self::Value, A::Error> {
        let mut found = None;
        let wanted = self.0.parse::<usize>().ok();
        for index in 0.. {
            if Some(index) == wanted {
                found = array.next_element()?;
            } else if array.next_element::<IgnoredAny>()?.is_none() {
                break;
            }
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_leads_through_objects_and_arrays_to_one_value() {
        let body = br#"{"a": [1, {"\u0062": 12345678901234567890123}], "c": null, "d": 1, "d": 2}"#;
        assert_eq!(
            field(body, "a.1.b").unwrap().get(),
            "12345678901234567890123"
        );
        for path in ["a.2", "a.b", "a.0.x", "c", "d", "e", ""] {
            assert_eq!(field(body, path).unwrap_err().code, code::INVALID, "{path}");
        }
        assert_eq!(field(b"a=1", "a").unwrap_err().code, code::BAD_REQUEST);
    }
}
