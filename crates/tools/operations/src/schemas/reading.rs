//! The ways to read a key or value, and those of them that need no schema.

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
use ottla_protocol::{RecordError, group::GroupKey, share::ShareKey, transaction::TransactionKey};
use ottla_schemas::wire::Guid;
use serde_json::Value;

use super::{DecodeError, Part};

/// The way in which the bytes of a key or value are read. Numbers are big-endian, as Kafka's serializers write them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Reading {
    /// [`Self::Internal`] in Kafka's internal topics, [`Self::Schema`] for data with a schema id, and otherwise [`Self::Text`].
    #[default]
    Auto,
    /// The bytes as they are.
    Text,
    /// Two hexadecimal digits for each byte.
    Hex,
    /// Avro, JSON Schema or Protobuf, by the schema id in a header or the prefix.
    Schema,
    /// An integer of 2 bytes.
    Short,
    /// An integer of 4 bytes.
    Int,
    /// An integer of 8 bytes.
    Long,
    /// A floating-point number of 4 bytes.
    Float,
    /// A floating-point number of 8 bytes.
    Double,
    /// A UUID of 16 bytes, or in text.
    Uuid,
    /// Protobuf without its schema, with field numbers as names.
    ProtobufFields,
    /// A record of `__consumer_offsets`, `__transaction_state` or `__share_group_state`.
    Internal,
}

impl Reading {
    /// All readings, in the order of a menu.
    pub const ALL: &[Self] = &[
        Self::Auto,
        Self::Text,
        Self::Hex,
        Self::Schema,
        Self::Short,
        Self::Int,
        Self::Long,
        Self::Float,
        Self::Double,
        Self::Uuid,
        Self::ProtobufFields,
        Self::Internal,
    ];

    /// The name in options and links.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Text => "text",
            Self::Hex => "hex",
            Self::Schema => "schema",
            Self::Short => "short",
            Self::Int => "int",
            Self::Long => "long",
            Self::Float => "float",
            Self::Double => "double",
            Self::Uuid => "uuid",
            Self::ProtobufFields => "protobuf-fields",
            Self::Internal => "internal",
        }
    }

    /// The reading with this [name](Self::name).
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|it| it.name() == name)
    }

    /// Converts the text of a number, a UUID or hexadecimal digits to bytes. A UUID becomes 16 bytes.
    ///
    /// `None` if `text` is no such value, or the reading is another one.
    pub fn encode(self, text: &str) -> Option<Vec<u8>> {
        let text = text.trim();
        // A number beyond the range is parsed as infinity.
        let is_meant = |it: f64| it.is_finite() || !text.contains(|c: char| c.is_ascii_digit());
        Some(match self {
            Self::Short => text.parse::<i16>().ok()?.to_be_bytes().into(),
            Self::Int => text.parse::<i32>().ok()?.to_be_bytes().into(),
            Self::Long => text.parse::<i64>().ok()?.to_be_bytes().into(),
            Self::Float => text
                .parse::<f32>()
                .ok()
                .filter(|it| is_meant((*it).into()))?
                .to_be_bytes()
                .into(),
            Self::Double => text
                .parse::<f64>()
                .ok()
                .filter(|it| is_meant(*it))?
                .to_be_bytes()
                .into(),
            Self::Uuid => Self::Hex.encode(&Guid::parse(text)?.to_string().replace('-', ""))?,
            Self::Hex => HEXLOWER_PERMISSIVE.decode(text.as_bytes()).ok()?,
            _ => return None,
        })
    }

    /// The text of `bytes`, for the readings that need nothing else.
    pub(super) fn plain(self, bytes: &[u8]) -> Option<Result<String, DecodeError>> {
        Some(match self {
            Self::Hex => Ok(HEXLOWER.encode(bytes)),
            Self::Short => self
                .sized(bytes)
                .map(|it| i16::from_be_bytes(it).to_string()),
            Self::Int => self
                .sized(bytes)
                .map(|it| i32::from_be_bytes(it).to_string()),
            Self::Long => self
                .sized(bytes)
                .map(|it| i64::from_be_bytes(it).to_string()),
            Self::Float => self.sized(bytes).map(|it| float(f32::from_be_bytes(it))),
            Self::Double => self.sized(bytes).map(|it| float(f64::from_be_bytes(it))),
            Self::Uuid => match str::from_utf8(bytes).ok().and_then(Guid::parse) {
                Some(uuid) => Ok(uuid.to_string()),
                None => self.sized(bytes).map(|it| Guid::new(it).to_string()),
            },
            Self::ProtobufFields => match ottla_schemas::decode_protobuf_fields(bytes) {
                Ok(fields) => Ok(fields.to_string()),
                Err(error) => Err(DecodeError::data(error.to_string())),
            },
            _ => return None,
        })
    }

    fn sized<const N: usize>(self, bytes: &[u8]) -> Result<[u8; N], DecodeError> {
        bytes.try_into().map_err(|_| {
            let (name, len) = (self.name(), bytes.len());
            DecodeError::data(format!("The format {name} needs {N} bytes, not {len}."))
        })
    }
}

/// A JSON number, or a string for a value that JSON lacks.
fn float<T: Copy + Into<f64> + std::fmt::Debug>(number: T) -> String {
    match number.into() {
        f64::INFINITY => r#""Infinity""#.to_owned(),
        f64::NEG_INFINITY => r#""-Infinity""#.to_owned(),
        other if other.is_nan() => r#""NaN""#.to_owned(),
        _ => format!("{number:?}"),
    }
}

type InternalReader = fn(Part, &[u8], &[u8]) -> Result<Value, RecordError>;

/// The function that reads a part of a record of `topic`, from the key and that part.
pub(super) fn internal_reader(topic: &str) -> Option<InternalReader> {
    macro_rules! reader {
        ($key:ident) => {
            Some(|part, key, bytes| {
                let key = $key::decode(key)?;
                if part == Part::Key {
                    return Ok(key.to_json());
                }
                let (value, version) = key.decode_value(bytes)?;
                Ok(value.to_json(version))
            })
        };
    }
    match topic {
        "__consumer_offsets" => reader!(GroupKey),
        "__transaction_state" => reader!(TransactionKey),
        "__share_group_state" => reader!(ShareKey),
        _ => None,
    }
}
