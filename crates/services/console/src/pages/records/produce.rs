//! The form that writes one record: a new one, or a changed copy.

use askama::Template;
use axum::response::Response;
use ottla_operations::{records::Content, schemas::Part};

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

/// The fields of the form.
#[derive(Default)]
struct Draft {
    topic: String,
    partition: String,
    key: Input,
    value: Input,
    headers: String,
    warning: Option<String>,
}

#[derive(Template)]
#[template(path = "records/produce.html")]
struct Page<'a> {
    frame: Frame,
    header: TopicHeader,
    base: &'a str,
    draft: Draft,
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
        draft,
    })
}

pub(super) async fn submit(context: Context, form: Fields) -> Result<Response> {
    let visit = &context.visit;
    let name = form.get("topic").unwrap_or_else(|| context.topic.name());
    let topic = context::open(visit, name)
        .await
        .map_err(|it| it.at("topic"))?;
    let content = Draft::posted(&form).content(visit, name).await?;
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
        Ok(Done::new(
            format!("Wrote the record to {name}, partition {partition}, offset {offset}."),
            format!("{}/{partition}/{offset}", context::tab(name)),
        ))
    };
    change.apply(visit, action).await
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
