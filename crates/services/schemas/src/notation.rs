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
    /// Like [`Self::has_bare_unions`], only for a union with one branch besides null, where no information is lost.
    pub has_bare_options: bool,
    /// The names that a query uses. A branch that is among them is never left out, and a Protobuf field has its declared name if
    /// only that is among them.
    pub names: Vec<String>,
    /// Whether a Protobuf field that the schema lacks is an error. Otherwise it is left out.
    pub refuses_unknown_fields: bool,
    /// Whether the entries of an Avro map are encoded in the order of Avro for Java. Otherwise they keep the order of the text.
    pub orders_maps_as_java: bool,
    /// The size of a converted record, in place of [`CONVERTED_BYTES`](crate::limits::CONVERTED_BYTES).
    pub max_bytes: Option<usize>,
}

/// The form of Avro's decimals and Protobuf's 64-bit integers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Numbers {
    /// A string of digits.
    #[default]
    Digits,
    /// A string of digits. A decimal has this many after its point, or more if they are needed.
    Places(usize),
    /// A JSON number with all its digits. Many parsers round it to a double.
    Plain,
    /// The standard encoding of the format, in which a decimal is a string with one character for each byte. Unset fields of proto2 are
    /// printed with their defaults.
    Standard,
    /// Like [`Self::Standard`], for users who have not asked for it. A decimal is refused if its string looks like a number.
    Guarded,
}

impl Numbers {
    /// Whether this is a form of the standard encoding.
    #[must_use]
    pub const fn is_standard(self) -> bool {
        matches!(self, Self::Standard | Self::Guarded)
    }
}

impl Notation {
    /// The names by which users choose a notation.
    pub const NAMES: [&str; 3] = ["readable", "plain", "standard"];

    /// The notation with one of the [`Self::NAMES`].
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        match name {
            "readable" => Some(Self::readable()),
            "plain" => Some(Self::plain()),
            "standard" => Some(Self::standard()),
            _ => None,
        }
    }

    /// The standard JSON, where it is only the default.
    #[must_use]
    pub fn guarded() -> Self {
        Self {
            numbers: Numbers::Guarded,
            ..Self::default()
        }
    }

    /// The form for programs that calculate with the values: numbers without quotes, dates as text, and optional fields without a wrapper.
    #[must_use]
    pub fn plain() -> Self {
        Self {
            numbers: Numbers::Plain,
            has_bare_options: true,
            ..Self::readable()
        }
    }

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
