//! The errors of decoding and encoding.

/// Bytes that could not be decoded.
///
/// ```
/// let error = ottla_wire::Reader::new(&[0, 7, b'a']).string().unwrap_err();
/// assert_eq!(error.to_string(), "string at byte 2: needs 7 bytes, 1 remain");
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{what} at byte {at}: {kind}")]
pub struct DecodeError {
    /// The kind of value that was being read, such as `string`.
    pub what: &'static str,
    /// Offset from the start of the reader's bytes.
    pub at: usize,
    /// Why the bytes cannot be decoded.
    pub kind: DecodeErrorKind,
}

/// Why bytes cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DecodeErrorKind {
    /// The bytes end before the value does.
    #[error("needs {needed} bytes, {remaining} remain")]
    Truncated {
        /// Bytes the value needs.
        needed: usize,
        /// Bytes that remain.
        remaining: usize,
    },
    /// A variable-length integer does not end within the longest form of its type: 5 bytes for 32
    /// bits, 10 bytes for 64.
    #[error("varint is too long")]
    VarintTooLong,
    /// A length field holds a number that is no length of this type.
    #[error("length {0} is not valid")]
    InvalidLength(i64),
    /// The value is null, and the field is not nullable.
    #[error("null in a field that is not nullable")]
    UnexpectedNull,
    /// The decoded values would take more memory than the [`Reader`](crate::Reader) allows for this
    /// many bytes.
    #[error("needs {needed} bytes of memory, {budget} remain in the budget")]
    BudgetExceeded {
        /// Bytes of memory that the next collection needs.
        needed: usize,
        /// Bytes of memory that are left of the budget.
        budget: usize,
    },
    /// The tag of a tagged field is not higher than the tag before it.
    #[error("tag {0} is repeated or out of order")]
    TagOrder(u32),
    /// The message has a field with this tag, but not in this version.
    #[error("tag {0} is not valid in this version")]
    TagVersion(u32),
    /// A section has more unknown tags than [`MAX_UNKNOWN_TAGS`](crate::MAX_UNKNOWN_TAGS).
    #[error("more than {0} unknown tags")]
    TooManyTags(usize),
    /// A tagged field is shorter or longer than the size in front of it.
    #[error("tagged field of {declared} bytes took {taken}")]
    TagSize {
        /// Size in front of the field.
        declared: usize,
        /// Bytes that the field's value took.
        taken: usize,
    },
    /// Bytes remain after the end of the value.
    #[error("{0} bytes follow the value")]
    TrailingBytes(usize),
    /// The message has no such version.
    #[error("version {0} is not known")]
    UnknownVersion(i16),
    /// There is no message or record of this type.
    #[error("type {0} is not known")]
    UnknownType(i64),
    /// The stored checksum is not the checksum of the bytes.
    #[error("checksum is {found:#010x}, expected {expected:#010x}")]
    Checksum {
        /// The stored checksum.
        found: u32,
        /// The checksum computed from the bytes.
        expected: u32,
    },
    /// A text does not have the form that its field requires.
    #[error("text is not of the expected form")]
    InvalidText,
    /// The arrays of a request have more elements than a broker accepts.
    #[error("the request has more than {0} entries. Send smaller requests")]
    TooManyEntries(usize),
}

/// A value that cannot be encoded in the requested version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{what}: {kind}")]
pub struct EncodeError {
    /// The field, or the kind of value, that was being written.
    pub what: &'static str,
    /// Why it cannot be encoded.
    pub kind: EncodeErrorKind,
}

/// Why a value cannot be encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EncodeErrorKind {
    /// The field has a value other than its default, the version does not have the field, and leaving
    /// it out would change the meaning of the message.
    #[error("cannot be set in version {0}")]
    NotInVersion(i16),
    /// The version does not have the field, and the field that takes its place is not set.
    #[error("is not sent in version {version}. Set `{other}`, or choose another version")]
    NeedsOtherField {
        /// The version of the message.
        version: i16,
        /// The field of the same struct that this version has instead, such as `topic_id`.
        other: &'static str,
    },
    /// The field is null, and it is not nullable in this version.
    #[error("cannot be null in version {0}")]
    NullInVersion(i16),
    /// The value is longer than its length field can express.
    #[error("is {0} bytes or elements long, more than its length field can say")]
    TooLong(usize),
    /// The message has no such version.
    #[error("version {0} is not known")]
    UnknownVersion(i16),
}
