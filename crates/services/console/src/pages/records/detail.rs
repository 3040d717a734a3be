//! The page of one record, and its downloads.

use std::time::Duration;

use askama::Template;
use axum::{
    extract::{FromRequestParts, Path},
    http::{StatusCode, header, request::Parts},
    response::{IntoResponse, Response},
};
use ottla_operations::{
    records::{Budget, Filter, Keep, Record, Resolved, Scan, Stop, Transaction},
    schemas::Part,
};

use super::{
    commands,
    context::Context,
    dead_letter::Origin,
    export_format::attachment,
    marks, row,
    selection::{self, Selection},
    text::Shown,
    views::{GENERAL_VIEWS, Note, VIEWS, Views, displayed},
};
use crate::{
    command::CommandLine,
    error::{Error, Result},
    format,
    ui::{Frame, TopicHeader, render},
};

pub(super) const BUDGET: Budget = Budget::new(1, 128 << 20, Duration::from_secs(15));
/// The most headers on the page, and the most bytes of each. An export has all of them.
const MAX_HEADERS: usize = 200;
const MAX_HEADER_BYTES: usize = 16 << 10;

/// The partition and offset in the path.
#[derive(Clone, Copy)]
pub(super) struct Place {
    pub(super) partition: i32,
    pub(super) offset: i64,
}

impl Place {
    pub(super) fn parse(partition: &str, offset: &str) -> Result<Self> {
        match (partition.parse(), offset.parse()) {
            (Ok(partition @ 0..), Ok(offset @ 0..)) if offset < i64::MAX => {
                Ok(Self { partition, offset })
            }
            _ => Err(Error::invalid(
                "Partitions and offsets are whole numbers from 0.",
            )),
        }
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Place {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self> {
        let path = Path::<(String, String, String)>::from_request_parts(parts, state).await;
        let Path((_, partition, offset)) = path.map_err(|it| Error::invalid(it.body_text()))?;
        Self::parse(&partition, &offset)
    }
}

/// The whole record at `place`, or the reason why there is none.
pub(super) async fn fetch(context: &Context, place: Place) -> Result<Record> {
    let Place { partition, offset } = place;
    let _slot = context.slots.short().await?;
    let selection = Selection::single(&context.topic, partition, offset);
    let Resolved { plan, bounds, .. } = selection.resolve(&context.topic, Keep::Whole).await?;
    let scan = Scan::new(context.topic.clone(), plan, BUDGET);
    let mut outcome = scan.collect(usize::MAX).await?;
    if let Some(record) = outcome.records.pop() {
        return Ok(record);
    }
    if !outcome.problems.is_empty() {
        return Err(Error::new(
            StatusCode::UNPROCESSABLE_ENTITY,
            outcome.problems.join(" "),
        ));
    }
    if outcome.stop != Stop::End {
        return Err(Error::new(
            StatusCode::GATEWAY_TIMEOUT,
            "The leader did not return the record in time.",
        ));
    }
    Err(Error::not_found(match bounds.get(&partition) {
        Some(it) if offset < it.start => format!(
            "It has been deleted: the partition now starts at offset {}.",
            it.start
        ),
        Some(it) if offset >= it.end => format!(
            "It has not been written yet: the next record gets offset {}.",
            it.end
        ),
        _ => "The offset holds a transaction marker, or compaction has removed its record.".into(),
    }))
}

#[derive(Template)]
#[template(path = "records/record.html")]
struct Page<'a> {
    frame: Frame,
    header: TopicHeader,
    base: &'a str,
    place: Place,
    views: Views,
    detail: Result<Detail>,
}

struct Detail {
    record: Record,
    /// The time in UTC, and its type and number.
    time: Option<(String, String)>,
    parts: [Section; 2],
    headers: Vec<(Shown, Shown)>,
    origin: Option<Origin>,
    resend: String,
    command: CommandLine,
}

/// The key or the value.
struct Section {
    part: Part,
    /// The number of bytes; `None` for null.
    len: Option<usize>,
    shown: Shown,
    note: Note,
}

impl Section {
    fn new(topic: &str, record: &Record, part: Part, views: Views, filter: &Filter) -> Self {
        let (bytes, decoding) = match part {
            Part::Key => (record.content.key.as_deref(), &record.decoded_key),
            _ => (record.content.value.as_deref(), &record.decoded_value),
        };
        let (text, _) = displayed(bytes, 0, decoding);
        let places = match part {
            Part::Key => filter.marks_in_key(text.unwrap_or_default()),
            _ => filter.marks_in_value(text.unwrap_or_default()),
        };
        Self {
            part,
            len: bytes.map(<[u8]>::len),
            shown: Shown::whole(text, views.layout(part), &places),
            note: Note::new(topic, part, decoding),
        }
    }
}

pub(super) async fn page(context: Context, place: Place) -> Result<Response> {
    let views = Views::parse(&context.visit.query)?;
    let filter = selection::filter(&context.visit.query)?;
    let mut detail = match selection::is_of_other_topic(
        &context.visit.query,
        context.topic.metadata().id,
    ) {
        true => Err(Error::not_found(
            "The record was in a former topic of this name, which has been repartitioned, restored or created again.",
        )),
        false => fetch(&context, place).await,
    };
    if let Ok(record) = &mut detail {
        views.decoder(&context).apply(record).await;
    }
    let status = match &detail {
        Err(error) if error.status == StatusCode::UNAUTHORIZED => return Err(error.clone()),
        Err(error) => error.status,
        Ok(_) => StatusCode::OK,
    };
    let page = render(&Page {
        frame: context.frame(&format!("Record {}:{}", place.partition, place.offset)),
        header: context.header(),
        base: &context.base,
        place,
        views,
        detail: detail.map(|record| Detail::new(&context, record, views, &filter)),
    })?;
    Ok((status, page).into_response())
}

impl Page<'_> {
    fn is_view(&self, view: &str) -> bool {
        self.views.value == view && self.views.key.is_none_or(|it| it == view)
    }

    fn is_view_of(&self, section: &Section, view: &str) -> bool {
        self.views.of(section.part) == view
    }

    /// A record that cannot be decoded is the one that most needs skipping.
    fn can_be_skipped(&self) -> bool {
        (self.detail.as_ref().err()).is_none_or(|it| it.status == StatusCode::UNPROCESSABLE_ENTITY)
    }
}

impl Detail {
    fn new(context: &Context, record: Record, views: Views, filter: &Filter) -> Self {
        let content = &record.content;
        let section = |part| Section::new(context.topic.name(), &record, part, views, filter);
        let header_view = match views.general() {
            "json" => "auto",
            view => view,
        };
        let headers = content
            .headers
            .iter()
            .take(MAX_HEADERS)
            .map(|(name, value)| {
                let places = match value {
                    Some(value) => filter.marks_in_header(&[name.as_slice(), value].join(&b'=')),
                    None => filter.marks_in_header(name),
                };
                let in_value = marks::shifted(&places, name.len() + 1);
                let value =
                    Shown::header(value.as_deref(), MAX_HEADER_BYTES, header_view, &in_value);
                (Shown::marked_line(name, &places), value)
            });
        let alone = Selection::single(&context.topic, record.partition, record.offset);
        let follow = commands::follow(&context.visit, context.topic.name(), true);
        let follow =
            commands::decoding(follow, context, views, Some(std::slice::from_ref(&record)));
        Self {
            time: match (record.timestamp, record.timestamp_type_name()) {
                (-1, _) | (_, None) => None,
                (time, Some(kind)) => Some((row::time(time), format!("{kind}, {time}"))),
            },
            parts: [Part::Key, Part::Value].map(section),
            headers: headers.collect(),
            origin: Origin::of(content),
            resend: alone.exact_link(&context.path("resend"), &[]),
            command: commands::at(follow, record.partition, record.offset, 1),
            record,
        }
    }
}

pub(super) async fn key(context: Context, place: Place) -> Result<Response> {
    let bytes = fetch(&context, place).await?.content.key;
    download(&context, place, "key", bytes)
}

pub(super) async fn value(context: Context, place: Place) -> Result<Response> {
    let bytes = fetch(&context, place).await?.content.value;
    download(&context, place, "value", bytes)
}

fn download(
    context: &Context,
    place: Place,
    part: &str,
    bytes: Option<Vec<u8>>,
) -> Result<Response> {
    let bytes = bytes.ok_or_else(|| Error::not_found(format!("The {part} is null.")))?;
    let ending = format!("{}-{}.{part}.bin", place.partition, place.offset);
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream"),
        (
            header::CONTENT_DISPOSITION,
            &attachment(context.topic.name(), &ending),
        ),
    ];
    Ok((headers, bytes).into_response())
}
