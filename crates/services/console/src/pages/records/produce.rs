//! The form that writes one record: a new one, or a changed copy.

use askama::Template;
use axum::response::Response;
use ottla_client::{Header, ProduceRecord};
use ottla_operations::{
    records::{Content, Topic},
    schemas::Part,
};
use ottla_types::delivery::{Delays, ID, Mistake, Timing};

use super::{
    commands,
    context::{self, Context},
    detail::{self, Place},
    encoding::{ENCODINGS, Input},
    syntax::input,
    write,
};
use crate::{
    change::{Change, Done},
    error::{Error, Result},
    form::Fields,
    format,
    ui::{Frame, Section, TopicHeader, render},
    visit::Visit,
};

/// The most text that a copy may put into the form. Percent-encoded, it still fits in a request.
const MAX_EDITED_BYTES: usize = 1 << 20;

const TIMING_FIELDS: [&str; 3] = ["deliver_in", "deliver_at", "deliver_id"];

/// The fields of the form.
#[derive(Default)]
struct Draft {
    topic: String,
    partition: String,
    key: Input,
    value: Input,
    headers: String,
    /// The fields `deliver_in`, `deliver_at` and `deliver_id`.
    timing: [String; 3],
    warning: Option<String>,
}

#[derive(Template)]
#[template(path = "records/produce.html")]
struct Page<'a> {
    frame: Frame,
    header: TopicHeader,
    base: &'a str,
    draft: Draft,
    /// The delays of a waiting topic.
    delays: Option<&'a Delays>,
    /// The topic after which the default subjects are named.
    schema_topic: String,
}

/// With `partition` and `offset` in the URL, the form starts as a copy of that record.
pub(super) async fn form(context: Context) -> Result<Response> {
    context.visit.check_writable()?;
    if let Some(refusal) = &context.visit.refusal {
        return show(&context, Draft::posted(&refusal.fields));
    }
    let query = &context.visit.query;
    let mut draft = Draft::default();
    if query.has("offset") {
        let place = Place::parse(query.text("partition"), query.text("offset"))?;
        let record = detail::fetch(&context, place).await?;
        draft = Draft::decoded_copy(&context, &record.content).await?;
    } else {
        match tokio::try_join!(
            Input::blank(&context, Part::Key),
            Input::blank(&context, Part::Value)
        ) {
            Ok(inputs) => (draft.key, draft.value) = inputs,
            Err(error) => {
                draft.warning = Some(format!(
                    "It is not known whether the topic has a schema. {}",
                    error.message
                ))
            }
        }
    }
    draft.topic = context.topic.name().to_owned();
    show(&context, draft)
}

fn show(context: &Context, draft: Draft) -> Result<Response> {
    render(&Page {
        frame: context.frame("Produce"),
        header: context.header(),
        base: &context.base,
        delays: context.topic.metadata().delays.as_ref(),
        schema_topic: match draft.topic == context.topic.name() {
            true => context
                .topic
                .metadata()
                .schema_topic(&draft.topic)
                .to_owned(),
            false => draft.topic.clone(),
        },
        draft,
    })
}

pub(super) async fn submit(context: Context, form: Fields) -> Result<Response> {
    let visit = &context.visit;
    let name = form.get("topic").unwrap_or_else(|| context.topic.name());
    let topic = context::open(visit, name)
        .await
        .map_err(|it| it.at("topic"))?;
    let schema_topic = topic.metadata().schema_topic(name);
    let mut content = Draft::posted(&form).content(visit, schema_topic).await?;
    add_timing(&form, &topic, &mut content)?;
    let chosen: Option<i32> = form.number("partition", 0)?;
    let count = topic.partition_count();
    if chosen.is_some_and(|it| !usize::try_from(it).is_ok_and(|it| it < count)) {
        let partitions = format::plural(count, "partition");
        return Err(
            Error::invalid(format!("{name} has {partitions}, numbered from 0.")).at("partition"),
        );
    }
    let mut change = Change::new(Section::Topics, "Produce record", &context.base);
    if let Some(command) = commands::produce(visit, &topic, chosen, &content) {
        change = change.command(command);
    }
    let action = async {
        let partition =
            chosen.unwrap_or_else(|| write::choose_partition(&topic, content.key.as_deref()));
        let offset = write::append(&topic, partition, &[&content]).await?;
        let effect = match &topic.metadata().delays {
            Some(_)
                if content.value.is_none()
                    && content.headers.iter().any(|it| it.0 == ID.as_bytes()) =>
            {
                " It cancels the record with this key and id, if one waits.".to_owned()
            }
            Some(delays) => format!(" It goes to {} when it is due.", delays.target),
            None => String::new(),
        };
        Ok(Done::new(
            format!("Wrote the record to {name}, partition {partition}, offset {offset}.{effect}"),
            format!("{}/{partition}/{offset}", context::tab(name)),
        ))
    };
    change.apply(visit, action).await
}

/// Adds the form's time and id of delivery to `content`, and checks it as the leader of a waiting topic would.
fn add_timing(form: &Fields, topic: &Topic, content: &mut Content) -> Result<()> {
    let [delay, moment, id] = TIMING_FIELDS.map(|name| form.get(name));
    let refuse = |mistake: Mistake| {
        let field = match mistake {
            Mistake::NoKey => "key",
            Mistake::Header(_) | Mistake::Id => "headers",
            Mistake::Delay(_) => "deliver_in",
            _ if moment.is_some() => "deliver_at",
            _ => "deliver_in",
        };
        match mistake {
            Mistake::NoTime => Error::invalid("Enter a delay or a time."),
            _ => Error::invalid(mistake.to_string()),
        }
        .at(field)
    };
    let (timing, now_ms) = (
        Timing::parse(delay, moment, id).map_err(refuse)?,
        format::now_ms(),
    );
    (timing.check_topic(topic.name(), topic.metadata().delays.as_ref()))
        .map_err(|it| Error::invalid(it.to_string()).at("topic"))?;
    let own = timing.headers(now_ms).into_iter();
    content
        .headers
        .extend(own.map(|(name, value)| (name.into(), Some(value.into()))));
    let headers = content.headers.iter().map(|(key, value)| Header {
        key,
        value: value.as_deref(),
    });
    let record = ProduceRecord {
        key: content.key.as_deref(),
        value: content.value.as_deref(),
        headers: &Vec::from_iter(headers),
        ..ProduceRecord::default()
    };
    topic.metadata().check_time(&record, now_ms).map_err(refuse)
}

impl Draft {
    fn posted(form: &Fields) -> Self {
        let text = |name: &str| form.text(name).to_owned();
        Self {
            topic: text("topic"),
            partition: text("partition"),
            key: Input::posted(form, Part::Key),
            value: Input::posted(form, Part::Value),
            headers: text("headers"),
            timing: TIMING_FIELDS.map(text),
            warning: None,
        }
    }

    fn copy(content: &Content) -> Result<Self> {
        if content.weight() > MAX_EDITED_BYTES {
            return Err(too_large());
        }
        Ok(Self {
            key: Input::plain(Part::Key, content.key.as_deref()),
            value: Input::plain(Part::Value, content.value.as_deref()),
            headers: input::format_headers(&content.headers),
            ..Self::default()
        })
    }

    /// A copy in which a key or value with a schema is JSON, if that loses nothing.
    async fn decoded_copy(context: &Context, content: &Content) -> Result<Self> {
        let (mut draft, mut headers) = (Self::copy(content)?, content.headers.clone());
        for (part, input) in [(Part::Key, &mut draft.key), (Part::Value, &mut draft.value)] {
            if let Some(decoded) = Input::decoded(context, part, content).await {
                *input = decoded;
                headers.retain(|(name, _)| name != part.header().as_bytes());
            }
        }
        draft.headers = input::format_headers(&headers);
        let len = draft.key.text.len() + draft.value.text.len() + draft.headers.len();
        (len <= MAX_EDITED_BYTES)
            .then_some(draft)
            .ok_or_else(too_large)
    }

    async fn content(&self, visit: &Visit, topic: &str) -> Result<Content> {
        let mut content = Content::default();
        let headers = &mut content.headers;
        *headers =
            input::parse_headers(&self.headers).map_err(|it| Error::invalid(it).at("headers"))?;
        for (part, input, bytes) in [
            (Part::Key, &self.key, &mut content.key),
            (Part::Value, &self.value, &mut content.value),
        ] {
            if input.encoding != "schema" || part == Part::Key && input.text.is_empty() {
                *bytes = input
                    .without_schema(part)
                    .map_err(|it| it.at(part.name()))?;
                continue;
            }
            let encoded = input
                .with_schema(visit, topic, part)
                .await
                .map_err(|it| it.at(part.name()))?;
            // Deserializers would prefer a leftover header to the prefix.
            headers.retain(|(name, _)| name != part.header().as_bytes());
            headers.extend(encoded.header.map(|id| (part.header().into(), Some(id))));
            *bytes = Some(encoded.data);
        }
        Ok(content)
    }
}

fn too_large() -> Error {
    let limit = format::bytes(MAX_EDITED_BYTES);
    Error::invalid(format!(
        "The record takes more than {limit} as text. It can be sent again only unchanged."
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_keeps_null_and_empty_apart() {
        for key in [None, Some(Vec::new())] {
            for value in [None, Some(Vec::new())] {
                let draft =
                    Draft::copy(&Content::new(key.clone(), value.clone(), Vec::new())).unwrap();
                assert_eq!(draft.key.without_schema(Part::Key).unwrap(), key);
                assert_eq!(draft.value.without_schema(Part::Value).unwrap(), value);
            }
        }
        assert_eq!(Input::default().without_schema(Part::Key).unwrap(), None);
    }

    #[test]
    fn a_typed_key_with_a_hidden_end_is_refused_and_a_copied_one_is_kept() {
        for (key, fault) in [
            ("a\r\n", "ends with a line break"),
            ("a\n", "ends with a line break"),
            (" a", "begins with a space"),
            ("a\u{a0}", "ends with the invisible character U+00A0"),
        ] {
            let typed = Input {
                text: key.to_owned(),
                ..Input::default()
            };
            let error = typed.without_schema(Part::Key).unwrap_err();
            assert!(error.message.contains(fault), "{error}");
            assert!(typed.without_schema(Part::Value).is_ok());
            let copied = Input::plain(Part::Key, Some(key.as_bytes()));
            assert_eq!(copied.without_schema(Part::Key).unwrap(), Some(key.into()));
        }
    }
}
