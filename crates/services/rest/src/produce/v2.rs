//! Producing with version 2 of the API. A request is checked and encoded as a whole before its first record is sent.

use std::{borrow::Cow, sync::Arc, time::Duration};

use axum::{http::StatusCode, response::Response};
use ottla_client::{Delivery, ProduceRecord};
use ottla_operations::schemas::{Notation, Part};
use serde::Deserialize;
use serde_json::value::RawValue;
use tokio::time::Instant;

use super::{
    Data,
    destination::Destination,
    outlet::{Outlet, choose_partition},
    schemas::{NewSchema, Selected, Selector, Source},
};
use crate::{
    call::Call,
    error::{Refusal, Result, code, refusal},
    json::{self, Lenient, List, push_number, push_string},
    limits::{Claim, SMALL_BYTES},
    media::{self, Format},
    response,
    topics::Topic,
    upload::Upload,
};

const MAX_RECORDS: usize = 100_000;
/// The memory of a record apart from its key and value, with its part of the response.
const RECORD_BYTES: usize = 256;
/// The time within which the records of a request must be encoded with their schemas.
const ENCODING_TIME: Duration = Duration::from_secs(10);
/// The size of a response from which repeated error messages are left out.
const MAX_ERROR_BYTES: usize = 1 << 20;

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `records`")]
struct Request<'a> {
    #[serde(borrow)]
    records: List<Record<'a>, MAX_RECORDS>,
    key_schema: Option<String>,
    key_schema_id: Option<Lenient<i32>>,
    value_schema: Option<String>,
    value_schema_id: Option<Lenient<i32>>,
}

#[derive(Deserialize)]
#[serde(
    deny_unknown_fields,
    expecting = "an object with `key`, `value` or `partition`"
)]
struct Record<'a> {
    #[serde(borrow)]
    key: Option<&'a RawValue>,
    #[serde(borrow)]
    value: Option<&'a RawValue>,
    partition: Option<Lenient<i32>>,
}

/// The outline of a request, which tells a malformed body from one with wrong members.
#[derive(Deserialize)]
struct Outline {
    #[serde(default)]
    records: Vec<AnyObject>,
}

#[derive(Deserialize)]
struct AnyObject {}

/// A record that is ready to be sent.
struct Encoded<'a> {
    key: Data<'a>,
    value: Data<'a>,
    partition: Option<i32>,
}

/// The schemas of the keys and of the values.
type Selection = [Option<Arc<Selected>>; 2];

/// The terms on which all records of a request are encoded.
struct Encoding<'r> {
    format: Format,
    schemas: &'r Selection,
    /// The notations of the keys and of the values.
    notations: [Notation; 2],
    /// The partition in the path.
    partition: Option<i32>,
}

pub(crate) async fn produce(
    call: &Call<'_>,
    name: &str,
    partition: Option<i32>,
    mut upload: Upload,
) -> Result<Response> {
    let format = Format::of_request(&call.head.headers)?;
    let outlet = Outlet::of(call, name)?;
    let mut claim = outlet.claim();
    let body = upload
        .bytes(call.shared.settings.max_body_bytes, &mut claim)
        .await?;
    let request = parse(&body)?;
    let texts = [&request.key_schema, &request.value_schema]
        .into_iter()
        .flatten();
    claim.grow(request.records.0.len() * RECORD_BYTES + texts.map(String::len).sum::<usize>())?;
    let [key, value] = [Part::Key, Part::Value].map(|part| request.source(part, format));
    let job = Job {
        outlet: &outlet,
        request: &request,
        size: body.len(),
        format,
        partition,
        sources: [(Part::Key, key?), (Part::Value, value?)],
    };
    let named = || {
        let of_records = request.records.0.iter().filter_map(|it| it.partition);
        partition.into_iter().chain(of_records.map(|it| it.0))
    };
    let before = claim.amount();
    let topic = match outlet.find(named().max()).await? {
        Some(topic) => topic,
        None => Box::pin(job.create_topic(&mut claim)).await?,
    };
    claim.resize(before)?;
    let (mut schemas, mut records) = job.encode(NewSchema::Check, &mut claim).await?;
    named().try_for_each(|index| topic.partition(index).map(drop))?;
    if schemas.iter().flatten().any(|it| it.is_new()) {
        let destination = Box::pin(Destination::existing(&call.caller, &topic)).await?;
        check_any(&destination, std::mem::take(&mut records))?;
        drop(schemas);
        claim.resize(before)?;
        (schemas, records) = Box::pin(job.encode(NewSchema::Register, &mut claim)).await?;
    }
    let deliveries = send(&outlet, &topic, records).await;
    // The producer has its own copy of the records.
    drop(request);
    drop(body);
    claim.resize(deliveries.len() * RECORD_BYTES)?;
    let (status, text) = report(&outlet, deliveries, &schemas).await;
    Ok(response::with_status(
        status,
        response::text(media::V2, text, Some(claim)),
    ))
}

/// A parsed request with its destination.
struct Job<'r, 'a> {
    outlet: &'r Outlet,
    request: &'r Request<'a>,
    /// The size of the body.
    size: usize,
    format: Format,
    /// The partition in the path.
    partition: Option<i32>,
    sources: [(Part, Option<Source<'r>>); 2],
}

impl<'a> Job<'_, 'a> {
    async fn encode(
        &self,
        new: NewSchema,
        claim: &mut Claim,
    ) -> Result<(Selection, Vec<Encoded<'a>>)> {
        let outlet = self.outlet;
        let mut schemas = Selection::default();
        for ((part, source), schema) in self.sources.into_iter().zip(&mut schemas) {
            if let Some(source) = source {
                let selector = Selector {
                    topic: &outlet.schema_topic().await?,
                    part,
                    source,
                    subject: None,
                    strategy: None,
                };
                *schema = Some(outlet.caller.schemas.select(selector, new, claim).await?);
            }
        }
        let encoding = Encoding {
            format: self.format,
            schemas: &schemas,
            notations: [Part::Key, Part::Value].map(|it| outlet.notation(it)),
            partition: self.partition,
        };
        let mut keys = self.request.records.0.iter().filter_map(|it| it.key);
        let mut encode = || self.request.encode(&encoding, claim);
        let records =
            match self.format.language().is_some() || keys.any(|it| it.get().len() > SMALL_BYTES) {
                true => outlet.shared.limits.convert(self.size, encode).await,
                false => encode(),
            }?;
        Ok((schemas, records))
    }

    /// Creates the missing topic, unless the request or all of its records would be refused.
    async fn create_topic(&self, claim: &mut Claim) -> Result<Arc<Topic>> {
        let Outlet { caller, topic, .. } = self.outlet;
        if let Some(planned) = Destination::missing(caller, topic).await? {
            let (_, records) = self.encode(NewSchema::Check, claim).await?;
            let mut named = records.iter().filter_map(|it| it.partition);
            named.try_for_each(|index| planned.check_partition(index))?;
            check_any(&planned, records)?;
        }
        caller.topics.create(topic).await
    }
}

/// Fails if `destination` would refuse all `records`.
fn check_any(destination: &Destination<'_>, records: Vec<Encoded<'_>>) -> Result<()> {
    let mut outcomes = records.into_iter().map(|record| {
        destination.check_record(&ProduceRecord {
            key: record.key.as_deref(),
            value: record.value.as_deref(),
            ..ProduceRecord::default()
        })
    });
    match outcomes.next() {
        Some(Err(refusal)) if outcomes.all(|it| it.is_err()) => Err(refusal.during("Record 0")),
        _ => Ok(()),
    }
}

fn parse(body: &[u8]) -> Result<Request<'_>> {
    let request: Request<'_> = json::parse(body, code::BAD_REQUEST).map_err(|mut refusal| {
        match json::parse::<Outline>(body, code::BAD_REQUEST) {
            Ok(outline) if outline.records.len() > MAX_RECORDS => refusal.code = code::TOO_LARGE,
            Ok(_) => refusal.code = code::INVALID,
            Err(_) => {}
        }
        refusal
    })?;
    match request.records.0.is_empty() {
        true => Err(refusal!(INVALID, "The request has no records")),
        false => Ok(request),
    }
}

impl<'a> Request<'a> {
    /// The schema that the request names for `part`. An id takes precedence over a text.
    fn source(&self, part: Part, format: Format) -> Result<Option<Source<'_>>> {
        let mut records = self.records.0.iter();
        let (id, text, missing, is_needed) = match part {
            Part::Key => (
                self.key_schema_id,
                &self.key_schema,
                code::NO_KEY_SCHEMA,
                records.any(|it| it.key.is_some()),
            ),
            _ => (
                self.value_schema_id,
                &self.value_schema,
                code::NO_VALUE_SCHEMA,
                records.any(|it| it.value.is_some()),
            ),
        };
        let name = part.name();
        match (format.language(), id, text) {
            (Some(_), Some(id), _) => Ok(Some(Source::Id(id.0))),
            (Some(language), None, Some(text)) => Ok(Some(Source::Text(language, text))),
            (Some(_), None, None) if is_needed => Err(Refusal::new(
                missing,
                format_args!("Records with a {name} need {name}_schema or {name}_schema_id"),
            )),
            (_, None, None) => Ok(None),
            (None, ..) => Err(refusal!(
                INVALID,
                "The format {} takes no schema. Name the schema's format in Content-Type",
                format.name()
            )),
        }
    }

    fn encode(&self, encoding: &Encoding<'_>, claim: &mut Claim) -> Result<Vec<Encoded<'a>>> {
        let deadline = encoding
            .format
            .language()
            .map(|_| Instant::now() + ENCODING_TIME);
        let mut encoded = Vec::with_capacity(self.records.0.len());
        let mut unclaimed = 0;
        for (index, record) in self.records.0.iter().enumerate() {
            if deadline.is_some_and(|it| it < Instant::now()) {
                return Err(refusal!(
                    TOO_LARGE,
                    "The records take too long to encode. Send fewer at once"
                ));
            }
            let record = record.encode(encoding);
            let record = record.map_err(|it| it.during(format_args!("Record {index}")))?;
            unclaimed += [&record.key, &record.value]
                .into_iter()
                .flatten()
                .map(|it| it.len())
                .sum::<usize>();
            // Defaults in a schema can make a record much larger than its JSON.
            if unclaimed > RECORD_BYTES * 256 {
                claim.grow(std::mem::take(&mut unclaimed))?;
            }
            encoded.push(record);
        }
        Ok(encoded)
    }
}

impl<'a> Record<'a> {
    fn encode(&self, encoding: &Encoding<'_>) -> Result<Encoded<'a>> {
        let partition = self.partition.map(|it| it.0);
        if partition
            .zip(encoding.partition)
            .is_some_and(|(own, of_path)| own != of_path)
        {
            return Err(refusal!(
                INVALID,
                "Its partition differs from that in the path"
            ));
        }
        Ok(Encoded {
            key: self
                .key
                .map(|raw| encoding.part(Part::Key, raw))
                .transpose()?,
            value: self
                .value
                .map(|raw| encoding.part(Part::Value, raw))
                .transpose()?,
            partition: partition.or(encoding.partition),
        })
    }
}

impl Encoding<'_> {
    fn part<'a>(&self, part: Part, raw: &'a RawValue) -> Result<Cow<'a, [u8]>> {
        let place = usize::from(part != Part::Key);
        match (&self.schemas[place], self.format) {
            (Some(schema), _) => schema
                .encode(part, raw.get(), &self.notations[place])
                .map(Cow::Owned),
            (None, Format::Json) => super::json_text(part, raw.get()).map(super::into_bytes),
            (None, _) => super::binary(part.name(), raw)
                .map(Cow::Owned)
                .map_err(|mut refusal| {
                    refusal.message +=
                        ". To send JSON, set Content-Type to application/vnd.kafka.json.v2+json";
                    refusal
                }),
        }
    }
}

/// A record that the producer has accepted, or the reason why not. Many records can fail for the same one.
type Sent = std::result::Result<Delivery, Arc<Refusal>>;

async fn send(outlet: &Outlet, topic: &Topic, records: Vec<Encoded<'_>>) -> Vec<Sent> {
    let (now, mut deliveries) = (super::now_ms(), Vec::with_capacity(records.len()));
    let mut stop = None;
    for record in records {
        let key = record.key.as_deref();
        let partition = match (&stop, choose_partition(topic, record.partition, key, now)) {
            (None, Ok(partition)) => partition,
            (Some(refusal), _) => {
                deliveries.push(Err(Arc::clone(refusal)));
                continue;
            }
            (None, Err(refusal)) => {
                deliveries.push(Err(Arc::new(refusal)));
                continue;
            }
        };
        let record = ProduceRecord {
            topic: &topic.name,
            partition: Some(partition),
            timestamp: Some(now),
            key,
            value: record.value.as_deref(),
            headers: &[],
        };
        let sent = outlet.send(topic, record).await.map_err(Arc::new);
        // Each further record would wait as long for the same error.
        stop = sent
            .as_ref()
            .err()
            .filter(|it| ![code::TOO_LARGE, code::INVALID].contains(&it.code))
            .cloned();
        deliveries.push(sent);
    }
    deliveries
}

/// Waits for the records, and returns the status and the body of the response.
async fn report(
    outlet: &Outlet,
    deliveries: Vec<Sent>,
    schemas: &Selection,
) -> (StatusCode, String) {
    let (count, mut failed, mut status) = (deliveries.len(), 0, StatusCode::OK);
    let mut text = String::with_capacity(64 * (count + 1));
    text.push_str(r#"{"offsets":["#);
    for delivery in deliveries {
        let written = async {
            delivery?
                .wait()
                .await
                .map_err(|error| Arc::new(outlet.refusal(error)))
        };
        match written.await {
            Ok(written) => {
                push_number(&mut text, r#"{"partition":"#, written.partition);
                push_number(&mut text, r#","offset":"#, written.offset);
                text.push_str(r#","error_code":null,"error":null},"#);
            }
            Err(refusal) => {
                if matches!(refusal.code, code::LOGIN | code::RIGHTS) {
                    status = refusal.status();
                }
                let is_brief = failed > 0 && text.len() > MAX_ERROR_BYTES;
                push_number(
                    &mut text,
                    r#"{"partition":null,"offset":null,"error_code":"#,
                    code_of_record(&refusal),
                );
                text.push_str(r#","error":"#);
                push_string(
                    &mut text,
                    if is_brief {
                        "The record has failed"
                    } else {
                        &refusal.message
                    },
                );
                text.push_str("},");
                failed += 1;
            }
        }
    }
    text.pop();
    for (name, schema) in [r#"],"key_schema_id":"#, r#","value_schema_id":"#]
        .into_iter()
        .zip(schemas)
    {
        match schema {
            Some(schema) => push_number(&mut text, name, schema.id),
            None => text.extend([name, "null"]),
        }
    }
    outlet.shared.metrics.written.add(count - failed);
    outlet.shared.metrics.failed.add(failed);
    (status, text + "}")
}

/// The code for one record says only whether another attempt may succeed, unless the caller lacks a right.
const fn code_of_record(refusal: &Refusal) -> u32 {
    match refusal.code {
        code::LOGIN | code::RIGHTS => refusal.code,
        // The topic existed when the record was sent.
        code::UNAVAILABLE | code::NO_TOPIC => code::KAFKA_RETRIABLE,
        _ => code::KAFKA,
    }
}
