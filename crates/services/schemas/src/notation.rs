//! The variants of the JSON of Avro and Protobuf records.

/// The way in which a record is written as JSON. The default is that of [`Schema::decode`](crate::Schema::decode).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Notation {
    /// The form of numbers that JSON cannot hold exactly.
    pub numbers: Numbers,
    /// Whether Avro's dates, times and timestamps are text in ISO 8601.
    pub has_times_as_text: bool,
    /// Whether the value of an Avro union lacks the name of its branch.
    pub has_bare_unions: bool,
    /// The names that a query uses. A branch that is among them is never left out, and a Protobuf field has its declared name if
    /// only that is among them.
    pub names: Vec<String>,
    /// Whether a Protobuf field that the schema lacks is an error. Otherwise it is left out.
    pub refuses_unknown_fields: bool,
}

/// The form of Avro's decimals and Protobuf's 64-bit integers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Numbers {
    /// A string of digits.
    #[default]
    Digits,
    /// A string of digits. A decimal has this many after its point, or more if they are needed.
    Places(usize),
    /// A JSON number, which may be rounded.
    Plain,
    /// The standard encoding of the format, in which a decimal is a string with one character for each byte.
    Standard,
}

impl Notation {
    /// The standard JSON of each format, which Confluent's tools read and write.
    #[must_use]
    pub fn standard() -> Self {
        Self {
            numbers: Numbers::Standard,
            ..Self::default()
        }
    }

    /// The form for people, with dates as text.
    #[must_use]
    pub fn readable() -> Self {
        Self {
            has_times_as_text: true,
            ..Self::default()
        }
    }

    /// Whether `name` is among [`Self::names`].
    #[must_use]
    pub fn uses(&self, name: &str) -> bool {
        self.names.iter().any(|it| it == name)
    }
}
