//! Producing with version 3 of the API: one record with its report, and `records:batch`.

use std::sync::Arc;

use axum::{http::StatusCode, response::Response};
use ottla_client::{Delivery, Header, ProduceRecord};
use ottla_operations::schemas::{Format, Part, Version};
use ottla_types::text::utc;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json, value::RawValue};

use super::{
    Data,
    destination::Destination,
    outlet::{Outlet, choose_partition},
    schemas::{NewSchema, Selected, Selector, Source, Strategy},
};
use crate::{
    call::Call,
    error::{Result, code, refusal},
    json::{self, Lenient, List, Time},
    limits::{Claim, SMALL_BYTES},
    media, response,
    topics::{Topic, answers::check_cluster},
    upload::Upload,
};

const MAX_ENTRIES: usize = 10;
const MAX_HEADERS: usize = 10_000;
const MAX_ID_BYTES: usize = 80;

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `entries`")]
struct Batch<'a> {
    #[serde(borrow)]
    entries: List<Record<'a>, MAX_ENTRIES>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a record")]
pub(super) struct Record<'a> {
    /// Only in a batch.
    #[serde(borrow)]
    id: Option<&'a RawValue>,
    partition_id: Option<Lenient<i32>>,
    #[serde(borrow)]
    headers: Option<List<RecordHeader<'a>, MAX_HEADERS>>,
    #[serde(borrow)]
    key: Option<Field<'a>>,
    #[serde(borrow)]
    value: Option<Field<'a>>,
    timestamp: Option<Time>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `name` and `value`")]
struct RecordHeader<'a> {
    name: String,
    #[serde(borrow)]
    value: Option<&'a RawValue>,
}

/// A key or a value.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `type` and `data`")]
struct Field<'a> {
    #[serde(rename = "type")]
    kind: Option<Kind>,
    #[serde(borrow)]
    data: Option<&'a RawValue>,
    subject: Option<String>,
    subject_name_strategy: Option<Strategy>,
    schema: Option<String>,
    schema_id: Option<Lenient<i32>>,
    schema_version: Option<Lenient<i32>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "UPPERCASE")]
enum Kind {
    Binary,
    Json,
    String,
    Avro,
    JsonSchema,
    Protobuf,
}

impl Kind {
    const WITH_SCHEMAS: [(Self, Format); 3] = [
        (Self::Avro, Format::Avro),
        (Self::JsonSchema, Format::Json),
        (Self::Protobuf, Format::Protobuf),
    ];

    fn language(self) -> Option<Format> {
        Self::WITH_SCHEMAS
            .into_iter()
            .find(|it| it.0 == self)
            .map(|it| it.1)
    }

    fn of_language(language: Format) -> Option<Self> {
        Self::WITH_SCHEMAS
            .into_iter()
            .find(|it| it.1 == language)
            .map(|it| it.0)
    }
}

/// The description of a key or a value in a record's delivery report.
struct Summary {
    kind: Option<Kind>,
    size: usize,
    schema: Option<Arc<Selected>>,
}

/// The content of a record as bytes.
struct Encoded<'r> {
    key: Data<'r>,
    value: Data<'r>,
    headers: Vec<(&'r str, Option<Vec<u8>>)>,
    parts: [Option<Summary>; 2],
}

impl Encoded<'_> {
    fn has_new_schema(&self) -> bool {
        let mut schemas = self.parts.iter().flatten().flat_map(|it| &it.schema);
        schemas.any(|it| it.is_new())
    }

    fn headers(&self) -> Vec<Header<'_>> {
        let headers = self.headers.iter().map(|(name, value)| Header {
            key: name.as_bytes(),
            value: value.as_deref(),
        });
        headers.collect()
    }
}

/// A record that the producer has accepted.
pub(super) struct Sent {
    delivery: Delivery,
    timestamp: i64,
    parts: [Option<Summary>; 2],
}

/// Checks the cluster id in the path, and the media type.
pub(crate) async fn check(call: &Call<'_>, cluster: &str) -> Result<()> {
    if media::content_type(&call.head.headers)
        .is_some_and(|it| !matches!(&*it, media::JSON | "application/x-ndjson"))
    {
        return Err(refusal!(MEDIA_TYPE, "Set Content-Type to application/json"));
    }
    check_cluster(call, cluster).await
}

pub(crate) async fn batch(call: &Call<'_>, topic: &str, mut upload: Upload) -> Result<Response> {
    let outlet = Outlet::of(call, topic)?;
    let mut claim = outlet.claim();
    let body = upload
        .bytes(call.shared.settings.max_body_bytes, &mut claim)
        .await?;
    let entries = json::parse::<Batch<'_>>(&body, code::BAD_REQUEST)?
        .entries
        .0;
    let ids = ids(&entries)?;
    open_topic(&outlet, &entries, &mut claim).await?;
    let mut sent = Vec::new();
    for entry in &entries {
        sent.push(entry.send(&outlet, &mut claim).await);
    }
    let (mut successes, mut failures) = (Vec::new(), Vec::new());
    let cluster = call.caller.topics.cluster_id().await?;
    for (id, sent) in ids.into_iter().zip(sent) {
        let (list, mut entry) = match report(&outlet, sent, cluster).await {
            Ok(report) => (&mut successes, report),
            Err(refusal) => (&mut failures, refusal.to_json()),
        };
        entry["id"] = id;
        list.push(entry);
    }
    let body = json!({"successes": successes, "failures": failures});
    Ok(response::with_status(
        StatusCode::MULTI_STATUS,
        response::json(&body),
    ))
}

/// Fails for a topic that the caller cannot use, which is an error of the whole request. A missing topic is created if one of
/// `records` would be written.
pub(super) async fn open_topic(
    outlet: &Outlet,
    records: &[Record<'_>],
    claim: &mut Claim,
) -> Result<()> {
    let Outlet {
        caller,
        topic: name,
        ..
    } = outlet;
    if outlet.find(None).await?.is_some() {
        return Ok(());
    }
    let planned = Box::pin(Destination::missing(caller, name)).await?;
    for record in records {
        // A refused record gets its error when it is sent.
        if Box::pin(record.check(outlet, planned.as_ref(), claim))
            .await
            .is_ok()
        {
            return Box::pin(caller.topics.create(name)).await.map(drop);
        }
    }
    Ok(())
}

fn ids(entries: &[Record<'_>]) -> Result<Vec<Value>> {
    let mut ids = Vec::new();
    for entry in entries {
        let text = entry.id.and_then(super::string);
        let id = text
            .filter(|it| (1..=MAX_ID_BYTES).contains(&it.len()))
            .map(Value::from);
        ids.extend(id.filter(|it| !ids.contains(it)));
    }
    if entries.is_empty() || ids.len() < entries.len() {
        return Err(refusal!(
            BAD_REQUEST,
            "A batch has 1 to {MAX_ENTRIES} entries, whose ids are different strings of up to {MAX_ID_BYTES} bytes"
        ));
    }
    Ok(ids)
}

impl<'a> Record<'a> {
    /// Parses a record that is not in a batch.
    pub(super) fn parse(object: &'a [u8]) -> Result<Self> {
        let record: Self = json::parse(object, code::BAD_REQUEST)?;
        match record.id {
            Some(_) => Err(refusal!(
                BAD_REQUEST,
                "Only the entries of records:batch have an id"
            )),
            None => Ok(record),
        }
    }

    /// `claim` covers the encoded record until the producer has it.
    pub(super) async fn send(&self, outlet: &Outlet, claim: &mut Claim) -> Result<Sent> {
        let before = claim.amount();
        let sent = self.encode_and_send(outlet, claim).await;
        claim.resize(before).and(sent)
    }

    async fn encode_and_send(&self, outlet: &Outlet, claim: &mut Claim) -> Result<Sent> {
        let Outlet {
            caller,
            topic: name,
            ..
        } = outlet;
        let partition = self.partition_id.map(|it| it.0);
        let topic = match outlet.find(partition).await? {
            Some(topic) => topic,
            None => Box::pin(self.create_topic(outlet, claim)).await?,
        };
        partition.map(|it| topic.partition(it)).transpose()?;
        let before = claim.amount();
        let mut encoded = self.encode(outlet, NewSchema::Check, claim).await?;
        if encoded.has_new_schema() {
            let destination = Box::pin(Destination::existing(caller, &topic)).await?;
            self.check_encoded(&destination, &encoded)?;
            drop(encoded);
            claim.resize(before)?;
            encoded = Box::pin(self.encode(outlet, NewSchema::Register, claim)).await?;
        }
        let (key, now) = (encoded.key.as_deref(), super::now_ms());
        let timestamp = self.timestamp.map_or(now, |it| it.0);
        let record = ProduceRecord {
            topic: name,
            partition: Some(choose_partition(&topic, partition, key, now)?),
            timestamp: Some(timestamp),
            key,
            value: encoded.value.as_deref(),
            headers: &encoded.headers(),
        };
        Ok(Sent {
            delivery: outlet.send(&topic, record).await?,
            timestamp,
            parts: encoded.parts,
        })
    }

    /// Creates the missing topic, unless the record would be refused.
    async fn create_topic(&self, outlet: &Outlet, claim: &mut Claim) -> Result<Arc<Topic>> {
        let planned = Destination::missing(&outlet.caller, &outlet.topic).await?;
        self.check(outlet, planned.as_ref(), claim).await?;
        outlet.caller.topics.create(&outlet.topic).await
    }

    /// Fails if the record would be refused after the creation of the `planned` topic.
    async fn check(
        &self,
        outlet: &Outlet,
        planned: Option<&Destination<'_>>,
        claim: &mut Claim,
    ) -> Result<()> {
        let Some(planned) = planned else {
            return Ok(());
        };
        planned.check_partition(self.partition_id.map_or(0, |it| it.0))?;
        let before = claim.amount();
        let encoded = self.encode(outlet, NewSchema::Check, claim).await;
        let checked = encoded.and_then(|it| self.check_encoded(planned, &it));
        claim.resize(before).and(checked)
    }

    fn check_encoded(&self, destination: &Destination<'_>, encoded: &Encoded<'_>) -> Result<()> {
        destination.check_record(&ProduceRecord {
            timestamp: self.timestamp.map(|it| it.0),
            key: encoded.key.as_deref(),
            value: encoded.value.as_deref(),
            headers: &encoded.headers(),
            ..ProduceRecord::default()
        })
    }

    async fn encode(
        &self,
        outlet: &Outlet,
        new: NewSchema,
        claim: &mut Claim,
    ) -> Result<Encoded<'_>> {
        let mut headers = Vec::new();
        for header in self.headers.iter().flat_map(|it| &it.0) {
            let value = header
                .value
                .map(|raw| super::binary("value of a header", raw));
            headers.push((&*header.name, value.transpose()?));
        }
        let (key, key_summary) =
            Field::encode(self.key.as_ref(), Part::Key, outlet, new, claim).await?;
        let (value, value_summary) =
            Field::encode(self.value.as_ref(), Part::Value, outlet, new, claim).await?;
        Ok(Encoded {
            key,
            value,
            headers,
            parts: [key_summary, value_summary],
        })
    }
}

impl<'a> Field<'a> {
    async fn encode(
        field: Option<&Self>,
        part: Part,
        outlet: &Outlet,
        new: NewSchema,
        claim: &mut Claim,
    ) -> Result<(Data<'a>, Option<Summary>)> {
        let Some(field) = field else {
            return Ok((None, None));
        };
        let topic = outlet.schema_topic().await?;
        let schema = match field.selector(part, &topic)? {
            Some(selector) => Some(outlet.caller.schemas.select(selector, new, claim).await?),
            None => None,
        };
        let of_schema = schema
            .as_ref()
            .and_then(|it| Kind::of_language(it.format()));
        if of_schema
            .zip(field.kind)
            .is_some_and(|(found, named)| found != named)
        {
            return Err(refusal!(
                BAD_SCHEMA,
                "The schema of the {} has another type",
                part.name()
            ));
        }
        let limits = &outlet.shared.limits;
        let data = match (field.data, &schema, field.kind) {
            (None, ..) => None,
            (Some(raw), Some(schema), _) => {
                let encode = || schema.encode(part, raw.get(), &outlet.notation(part));
                Some(limits.convert(raw.get().len(), encode).await?.into())
            }
            (Some(raw), None, Some(Kind::Binary)) => Some(super::binary(part.name(), raw)?.into()),
            (Some(raw), None, Some(Kind::String)) => {
                let unfit = || refusal!(BAD_REQUEST, "The {} must be a string", part.name());
                Some(super::into_bytes(super::string(raw).ok_or_else(unfit)?))
            }
            (Some(raw), None, _) => {
                let convert = || super::json_text(part, raw.get()).map(super::into_bytes);
                Some(match raw.get().len() {
                    size if size > SMALL_BYTES => limits.convert(size, convert).await?,
                    _ => convert()?,
                })
            }
        };
        let size = data.as_ref().map_or(0, |it| it.len());
        claim.grow(size)?;
        Ok((
            data,
            Some(Summary {
                kind: of_schema.or(field.kind),
                size,
                schema,
            }),
        ))
    }

    /// The schema, if the data needs one. Data without a type gets the latest schema of its subject.
    fn selector<'s>(&'s self, part: Part, topic: &'s str) -> Result<Option<Selector<'s>>> {
        let invalid = |reason| {
            Err(refusal!(
                BAD_REQUEST,
                "The {} is invalid: {reason}",
                part.name()
            ))
        };
        let (subject, strategy) = (self.subject.as_deref(), self.subject_name_strategy);
        let language = self.kind.and_then(Kind::language);
        let source = match (&self.schema, self.schema_id, self.schema_version, language) {
            (None, None, None, _) => None,
            (Some(text), None, None, Some(language)) => Some(Source::Text(language, text)),
            (Some(_), None, None, None) => {
                return invalid("schema needs the type AVRO, JSONSCHEMA or PROTOBUF");
            }
            (None, Some(id), None, _) => Some(Source::Id(id.0)),
            (None, None, Some(version), _) => Some(Source::Version(Version::Number(version.0))),
            _ => return invalid("schema, schema_id and schema_version exclude each other"),
        };
        let names_schema = source.is_some() || subject.is_some() || strategy.is_some();
        let is_plain = self.kind.is_some() && language.is_none();
        if subject.is_some() && strategy.is_some() {
            return invalid("subject and subject_name_strategy exclude each other");
        } else if is_plain && names_schema {
            return invalid("the types BINARY, JSON and STRING have no schema");
        } else if is_plain || (self.data.is_none() && !names_schema) {
            return Ok(None);
        }
        let source = source.unwrap_or(Source::Version(Version::Latest));
        Ok(Some(Selector {
            topic,
            part,
            source,
            subject,
            strategy,
        }))
    }
}

/// Waits until a record is written, and returns its report.
pub(super) async fn report(outlet: &Outlet, sent: Result<Sent>, cluster: &str) -> Result<Value> {
    let metrics = &outlet.shared.metrics;
    let Sent {
        delivery,
        timestamp,
        parts,
    } = sent?;
    let written = delivery.wait_with_append_time().await;
    let (written, append_time) = written
        .inspect_err(|_| metrics.failed.add(1))
        .map_err(|error| outlet.refusal(error))?;
    metrics.written.add(1);
    let mut report = json!({
        "error_code": 200,
        "cluster_id": cluster,
        "topic_name": &*written.topic,
        "partition_id": written.partition,
        "offset": written.offset,
        "timestamp": utc(append_time.unwrap_or(timestamp)),
    });
    for (name, summary) in ["key", "value"].into_iter().zip(parts) {
        let Some(Summary { kind, size, schema }) = summary else {
            continue;
        };
        let mut part = json!({"type": kind, "size": size});
        if let Some(schema) = schema {
            part["schema_id"] = schema.id.into();
            if let Some((subject, version)) = &schema.place {
                (part["subject"], part["schema_version"]) =
                    (subject.as_str().into(), (*version).into());
            }
        }
        report[name] = part;
    }
    Ok(report)
}
