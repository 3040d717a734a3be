//! The options of `ottla search`.

use std::ops::RangeInclusive;

use clap::{
    ArgGroup, Parser,
    builder::{NonEmptyStringValueParser, PossibleValuesParser, TypedValueParser},
    value_parser,
};
use ottla_client::OffsetSpec;
use ottla_config::Properties;
use ottla_operations::{
    records::{Direction, Filter, Search, SearchKind},
    schemas::{Codec, Decoder, Notation, Part, Reading},
};
use ottla_types::Saturate;

use crate::{
    io::Sink,
    java::exception::Exception,
    shared::{
        connect, registry,
        selection::{self, Offset, Partitions, partition_range},
    },
};

/// Find records by text, key or JSON query, and print them as JSON lines
///
/// The search reads up to the end offsets at its start. It joins no group, and commits nothing. Without a
/// condition, all records match. Progress and the summary go to standard error.
#[derive(Debug, Parser)]
#[command(
    name = "search",
    bin_name = "ottla search",
    group = ArgGroup::new("condition"),
    after_help = "Examples:
  ottla search orders --json 'customer.id=42 and total>499' --since 2h
  ottla search orders --key order-27 --newest-first --max-messages 1

Exit codes: 0 complete, with or without matches; 1 failed; 2 wrong arguments; 3 some records were not searched."
)]
pub(super) struct Arguments {
    /// The topic to search
    pub(super) topic: String,
    #[command(flatten)]
    pub(super) connection: connect::Connection,
    /// The format of the matches, which are always JSON lines
    #[arg(long = "output", value_name = "FORMAT", value_parser = ["json"])]
    _output: Option<String>,
    /// Text in the key, the value or a header, ignoring case
    #[arg(long, group = "condition", value_parser = NonEmptyStringValueParser::new())]
    text: Option<String>,
    /// The only part of a record in which to look for --text
    #[arg(long = "in", value_name = "PART", requires = "text", conflicts_with_all = ["key", "json", "regex"], value_parser = ["key", "value", "headers"])]
    part: Option<String>,
    /// The whole key
    #[arg(long, group = "condition", value_parser = NonEmptyStringValueParser::new())]
    key: Option<String>,
    /// Conditions on a JSON value, such as 'customer.id=42 and total>499', or JSONPath
    #[arg(long, value_name = "QUERY", group = "condition", value_parser = NonEmptyStringValueParser::new())]
    json: Option<String>,
    /// A regular expression that matches in the key, the value or a header
    #[arg(long, group = "condition", value_parser = NonEmptyStringValueParser::new())]
    regex: Option<String>,
    /// Only records from this time on: an age such as 2h, a date and time in UTC or with an offset, or epoch milliseconds
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Only records before this time
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
    /// Stop each partition at its first record from --until on, and miss older records that were written after it
    #[arg(long, requires = "until")]
    assume_ordered: bool,
    /// Only these partitions, such as 0,4-7
    #[arg(long, short, alias = "partition", value_name = "LIST", value_delimiter = ',', value_parser = partition_range)]
    partitions: Vec<RangeInclusive<i32>>,
    /// Only records from this offset on, in each partition
    #[arg(long, short, value_name = "OFFSET", value_parser = Offset::parse)]
    pub(super) offset: Option<Offset>,
    /// Whether to leave out the records of aborted and open transactions
    #[arg(long, value_name = "LEVEL", default_value = "read_committed", value_parser = ["read_committed", "read_uncommitted"])]
    isolation_level: String,
    /// Search keys and values as JSON if they have a schema id, or belong to an internal topic
    #[arg(long)]
    decode: bool,
    /// The URLs of the registry; implies --decode [default: schema.registry.url of the properties, SCHEMA_REGISTRY_URL, or the local registry]
    #[arg(long, value_name = "URL")]
    schema_registry: Option<String>,
    /// The format in which keys are read [default: auto with --decode, otherwise text]
    #[arg(long, value_name = "FORMAT", value_parser = reading())]
    key_format: Option<Reading>,
    /// The format in which values are read, like --key-format
    #[arg(long, value_name = "FORMAT", value_parser = reading(), hide_possible_values = true)]
    value_format: Option<Reading>,
    /// The form of decoded decimals and times: readable, plain (to calculate with them) or standard; implies --decode [default: readable]
    #[arg(long, value_name = "NAME", value_parser = registry::notation_named)]
    notation: Option<Notation>,
    /// Begin with the newest records
    #[arg(long)]
    newest_first: bool,
    /// Stop after this many matches
    #[arg(long, short = 'n', value_name = "COUNT", value_parser = value_parser!(u64).range(1..))]
    pub(super) max_messages: Option<u64>,
    /// Only the newest matches, as with --newest-first and --max-messages
    #[arg(long, value_name = "COUNT", conflicts_with = "max_messages", value_parser = value_parser!(u64).range(1..))]
    pub(super) last: Option<u64>,
    /// Print no progress and no summary. Warnings remain
    #[arg(long)]
    pub(super) quiet: bool,
}

impl Arguments {
    pub(super) fn search(&self, now_ms: i64) -> Result<Search, String> {
        let time = |option: &str, text: &Option<String>| {
            let parse = |text: &str| selection::time(option, text, now_ms);
            text.as_deref().map(parse).transpose()
        };
        let mut search = Search::new(match self.newest_first || self.last.is_some() {
            true => Direction::Backward,
            false => Direction::Forward,
        });
        search.since = time("since", &self.since)?;
        search.until = time("until", &self.until)?;
        if search.times().is_empty() {
            return Err("--since must be earlier than --until.".to_owned());
        }
        search.assumes_order = self.assume_ordered;
        search.shows_aborted = self.isolation_level == "read_uncommitted";
        search.first_offset = match self.offset {
            Some(Offset::At(offset)) => offset,
            Some(Offset::Spec(OffsetSpec::Latest)) => i64::MAX,
            _ => 0,
        };
        let text_kind = self.part.as_deref().and_then(SearchKind::named);
        let conditions = [
            (text_kind.unwrap_or(SearchKind::Text), &self.text),
            (SearchKind::ExactKey, &self.key),
            (SearchKind::Json, &self.json),
            (SearchKind::Regex, &self.regex),
        ];
        let filter = (conditions.into_iter())
            .find_map(|(kind, query)| Some(Filter::new(kind, query.as_ref()?)));
        let filter = filter.transpose().map_err(|it| it.to_string())?;
        search.filter = filter.unwrap_or_default();
        Ok(search)
    }

    /// Whether `--text` is looked for in values, and is also a valid JSON query.
    pub(super) fn resembles_query(&self) -> bool {
        matches!(self.part.as_deref(), None | Some("value"))
            && (self.text.as_ref()).is_some_and(|it| Filter::new(SearchKind::Json, it).is_ok())
    }

    /// The decoder that the options ask for. `properties` are those of the Kafka client.
    pub(super) fn decoder(
        &self,
        properties: &Properties,
        err: &Sink,
    ) -> Result<Decoder, Exception> {
        let default = match self.decode || self.schema_registry.is_some() || self.notation.is_some()
        {
            true => Reading::Auto,
            false => Reading::Text,
        };
        let readings @ [key, value] =
            [self.key_format, self.value_format].map(|it| it.unwrap_or(default));
        let mut client = None;
        if readings.contains(&Reading::Auto) || readings.contains(&Reading::Schema) {
            client = registry::connect_to(self.schema_registry.as_deref(), properties, err)?;
        }
        if client.is_none() && readings.contains(&Reading::Schema) {
            return Err(registry::unnamed("--schema-registry URL"));
        }
        let mut decoder = Decoder::new(&self.topic, client.map(Codec::new)).reading(key, value);
        for (part, chosen) in [
            (Part::Key, self.key_format),
            (Part::Value, self.value_format),
        ] {
            if chosen.is_none() {
                decoder = decoder.assuming_text(part);
            }
        }
        Ok(decoder.notation(self.notation.clone().unwrap_or_else(Notation::readable)))
    }

    /// The selected partitions in ascending order, of a topic that has `count`.
    pub(super) fn selected_partitions(&self, count: usize) -> Result<Vec<i32>, Exception> {
        let (count, selected): (i32, _) = (count.saturate(), Partitions(self.partitions.clone()));
        if selected.last().is_some_and(|it| it >= count) {
            let message = format!("The topic has the partitions 0 to {}.", count - 1);
            return Err(Exception::illegal_argument(message));
        }
        Ok((0..count).filter(|it| selected.contains(*it)).collect())
    }
}

fn reading() -> impl TypedValueParser<Value = Reading> {
    let names = PossibleValuesParser::new(Reading::ALL.iter().map(|it| it.name()));
    names.try_map(|name| Reading::named(&name).ok_or("unknown format"))
}
