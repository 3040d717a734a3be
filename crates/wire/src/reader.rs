//! Decodes primitive types, within the bounds of the input and of a memory budget.
//!
//! Optimized builds always inline the readers of arrays and lengths. Otherwise their large results are copied through memory, which
//! takes longer than the decoding.

use std::borrow::Cow;

use ottla_types::Uuid;

use crate::{DecodeError, DecodeErrorKind, text, varint};

/// Memory budget of [`Reader::new`], in bytes per byte of input.
pub const DECODE_BUDGET_FACTOR: usize = 16;
/// Memory budget that [`Reader::new`] adds for inputs of any size, in bytes.
pub const DECODE_BUDGET_BASE: usize = 64 * 1024;

/// How the lengths of strings, byte arrays and arrays are encoded.
///
/// Every message has a first "flexible" version (KIP-482): from that version on its lengths are
/// compact.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// An int16 (strings) or int32 (everything else); -1 stands for null.
    Classic,
    /// An unsigned varint of the length plus one; 0 stands for null.
    Compact,
}

impl Form {
    /// The form of lengths in a version that is `flexible`, or not.
    #[inline]
    #[must_use]
    pub fn of(flexible: bool) -> Self {
        if flexible {
            Self::Compact
        } else {
            Self::Classic
        }
    }
}

/// The rules for accepting a section of tagged fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TagRules {
    /// Tags must ascend, and at most [`MAX_UNKNOWN_TAGS`](crate::MAX_UNKNOWN_TAGS) may be unknown.
    /// For bytes from the network.
    Strict,
    /// Tags may come in any order, repeatedly, and in any number, as when Apache Kafka reads its
    /// own logs.
    Lenient,
}

/// Reads Kafka's primitive types from a slice, from its front to its end.
///
/// Strings and byte arrays borrow from the slice. Memory for arrays is taken from a budget before
/// it is allocated, so that a small input cannot make the process allocate a lot.
#[derive(Clone, Debug)]
pub struct Reader<'a> {
    rest: &'a [u8],
    length: usize,
    budget: usize,
    entries: usize,
    max_entries: usize,
    longest_string: usize,
    tag_rules: TagRules,
}

impl<'a> Reader<'a> {
    /// A reader for bytes from the network. Its memory budget is [`DECODE_BUDGET_FACTOR`] times the
    /// input plus [`DECODE_BUDGET_BASE`], and its tag rules are [`TagRules::Strict`].
    #[inline]
    #[must_use]
    pub fn new(bytes: &'a [u8]) -> Self {
        let budget = bytes.len().saturating_mul(DECODE_BUDGET_FACTOR);
        Self {
            rest: bytes,
            length: bytes.len(),
            budget: budget.saturating_add(DECODE_BUDGET_BASE),
            entries: 0,
            max_entries: usize::MAX,
            longest_string: 0,
            tag_rules: TagRules::Strict,
        }
    }

    /// A reader for bytes that a broker stored itself, such as logs and snapshots. It has no memory
    /// budget: an array only cannot have more elements than there are bytes. Its tag rules are
    /// [`TagRules::Lenient`].
    #[inline]
    #[must_use]
    pub fn trusted(bytes: &'a [u8]) -> Self {
        Self {
            rest: bytes,
            length: bytes.len(),
            budget: usize::MAX,
            entries: 0,
            max_entries: usize::MAX,
            longest_string: 0,
            tag_rules: TagRules::Lenient,
        }
    }

    /// Limits the number of elements in all arrays together.
    #[doc(hidden)]
    #[inline]
    pub fn limit_entries(&mut self, limit: usize) {
        self.max_entries = limit;
    }

    /// The number of elements in the arrays that were read.
    #[doc(hidden)]
    #[inline]
    #[must_use]
    pub fn entries(&self) -> usize {
        self.entries
    }

    /// The size of the longest string that was read.
    #[doc(hidden)]
    #[inline]
    #[must_use]
    pub fn longest_string(&self) -> usize {
        self.longest_string
    }

    /// Number of bytes that have not been read yet.
    #[inline]
    #[must_use]
    pub fn remaining(&self) -> usize {
        self.rest.len()
    }

    /// Number of bytes that have been read.
    #[inline]
    #[must_use]
    pub fn position(&self) -> usize {
        self.length.saturating_sub(self.rest.len())
    }

    /// The bytes that have not been read yet. The reader stays where it is.
    #[inline]
    #[must_use]
    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// The rules by which this reader accepts sections of tagged fields.
    #[inline]
    #[must_use]
    pub fn tag_rules(&self) -> TagRules {
        self.tag_rules
    }

    /// A [`DecodeError`] at the current position. `what` is the kind of value that was being read.
    #[cold]
    #[must_use]
    pub fn error(&self, what: &'static str, kind: DecodeErrorKind) -> DecodeError {
        DecodeError {
            what,
            at: self.position(),
            kind,
        }
    }

    /// Checks that every byte has been read.
    ///
    /// # Errors
    /// [`DecodeErrorKind::TrailingBytes`] if bytes remain.
    pub fn finish(&self) -> Result<(), DecodeError> {
        if self.rest.is_empty() {
            Ok(())
        } else {
            Err(self.error("end", DecodeErrorKind::TrailingBytes(self.rest.len())))
        }
    }

    /// Reads the next `count` bytes.
    ///
    /// # Errors
    /// [`DecodeErrorKind::Truncated`] if fewer than `count` remain.
    #[inline]
    pub fn take(&mut self, count: usize) -> Result<&'a [u8], DecodeError> {
        self.take_for("bytes", count)
    }

    /// Reads bytes that follow their length as an unsigned varint, as Ottla's own messages have them.
    ///
    /// # Errors
    /// If the length is malformed, or fewer bytes remain.
    #[doc(hidden)]
    pub fn block(&mut self) -> Result<&'a [u8], DecodeError> {
        let length = self.uvarint()?;
        self.take(length.try_into().unwrap_or(usize::MAX))
    }

    #[inline]
    fn take_for(&mut self, what: &'static str, count: usize) -> Result<&'a [u8], DecodeError> {
        match self.rest.split_at_checked(count) {
            Some((taken, rest)) => {
                self.rest = rest;
                Ok(taken)
            }
            None => Err(self.truncated(what, count)),
        }
    }

    #[inline]
    fn fixed<const N: usize>(&mut self, what: &'static str) -> Result<[u8; N], DecodeError> {
        match self.rest.split_first_chunk::<N>() {
            Some((taken, rest)) => {
                self.rest = rest;
                Ok(*taken)
            }
            None => Err(self.truncated(what, N)),
        }
    }

    #[cold]
    fn truncated(&self, what: &'static str, needed: usize) -> DecodeError {
        self.error(
            what,
            DecodeErrorKind::Truncated {
                needed,
                remaining: self.rest.len(),
            },
        )
    }

    /// An empty vector with room for `count` elements, whose memory is taken from the budget.
    ///
    /// # Errors
    /// - [`DecodeErrorKind::Truncated`] if `count` is larger than the number of bytes that remain.
    /// - [`DecodeErrorKind::BudgetExceeded`] if the elements need more memory than the budget has.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn reserve<T>(&mut self, count: usize) -> Result<Vec<T>, DecodeError> {
        if count > self.rest.len() {
            return Err(self.truncated("array", count));
        }
        self.entries = self.entries.saturating_add(count);
        if self.entries > self.max_entries {
            return Err(self.error("array", DecodeErrorKind::TooManyEntries(self.max_entries)));
        }
        self.charge(count.saturating_mul(size_of::<T>()))?;
        Ok(Vec::with_capacity(count))
    }

    /// Takes `bytes` of memory from the budget.
    ///
    /// # Errors
    /// [`DecodeErrorKind::BudgetExceeded`] if the budget has less left.
    #[inline]
    pub fn charge(&mut self, bytes: usize) -> Result<(), DecodeError> {
        match self.budget.checked_sub(bytes) {
            Some(budget) => {
                self.budget = budget;
                Ok(())
            }
            None => {
                let kind = DecodeErrorKind::BudgetExceeded {
                    needed: bytes,
                    budget: self.budget,
                };
                Err(self.error("array", kind))
            }
        }
    }
}

macro_rules! fixed_width {
    ($($(#[$doc:meta])* $name:ident: $type:ty = $what:literal;)*) => {
        /// Numbers of fixed width, big-endian. Each method fails with
        /// [`DecodeErrorKind::Truncated`] at the end of the bytes.
        #[allow(clippy::missing_errors_doc, reason = "said once for the block")]
        impl Reader<'_> {
            $(
                $(#[$doc])*
                #[inline]
                pub fn $name(&mut self) -> Result<$type, DecodeError> {
                    Ok(<$type>::from_be_bytes(self.fixed($what)?))
                }
            )*
        }
    };
}

fixed_width! {
    /// Reads an int8.
    i8: i8 = "int8";
    /// Reads an int16.
    i16: i16 = "int16";
    /// Reads an int32.
    i32: i32 = "int32";
    /// Reads an int64.
    i64: i64 = "int64";
    /// Reads a uint8.
    u8: u8 = "uint8";
    /// Reads a uint16.
    u16: u16 = "uint16";
    /// Reads a uint32.
    u32: u32 = "uint32";
    /// Reads a float64.
    f64: f64 = "float64";
}

/// Other primitive types.
///
/// Each method fails with [`DecodeErrorKind::Truncated`] at the end of the bytes. Methods that read
/// a varint also fail with [`DecodeErrorKind::VarintTooLong`], those that read a length with
/// [`DecodeErrorKind::InvalidLength`], and those that read a value that is not nullable with
/// [`DecodeErrorKind::UnexpectedNull`].
#[allow(clippy::missing_errors_doc, reason = "said once for the block")]
impl<'a> Reader<'a> {
    /// Reads a bool: one byte, where every value but 0 means true.
    #[inline]
    pub fn bool(&mut self) -> Result<bool, DecodeError> {
        Ok(self.fixed::<1>("bool")? != [0])
    }

    /// Reads a uuid.
    #[inline]
    pub fn uuid(&mut self) -> Result<Uuid, DecodeError> {
        self.fixed("uuid").map(Uuid)
    }

    /// Reads a signed 32-bit varint (zigzag).
    #[inline]
    pub fn varint(&mut self) -> Result<i32, DecodeError> {
        varint::read_i32(&mut self.rest).map_err(|kind| self.error("varint", kind))
    }

    /// Reads a signed 64-bit varint (zigzag).
    #[inline]
    pub fn varlong(&mut self) -> Result<i64, DecodeError> {
        varint::read_i64(&mut self.rest).map_err(|kind| self.error("varlong", kind))
    }

    /// Reads an unsigned 32-bit varint.
    #[inline]
    pub fn uvarint(&mut self) -> Result<u32, DecodeError> {
        varint::read_u32(&mut self.rest).map_err(|kind| self.error("unsigned varint", kind))
    }

    fn uvarint_len(&mut self, what: &'static str) -> Result<usize, DecodeError> {
        let raw = self.uvarint()?;
        // Apache Kafka reads lengths as int32, where larger numbers are negative, thus invalid.
        if raw > i32::MAX.cast_unsigned() {
            return Err(self.error(what, DecodeErrorKind::InvalidLength(i64::from(raw))));
        }
        usize::try_from(raw)
            .map_err(|_| self.error(what, DecodeErrorKind::InvalidLength(i64::from(raw))))
    }

    /// Reads a length in compact form; `None` for null.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn compact_len(&mut self, what: &'static str) -> Result<Option<usize>, DecodeError> {
        let raw = self.uvarint()?;
        let Some(length) = raw.checked_sub(1) else {
            return Ok(None);
        };
        if length > i32::MAX.cast_unsigned() {
            return Err(self.error(what, DecodeErrorKind::InvalidLength(i64::from(length))));
        }
        usize::try_from(length)
            .map(Some)
            .map_err(|_| self.error(what, DecodeErrorKind::InvalidLength(i64::from(length))))
    }

    #[inline]
    fn text_len(&mut self, form: Form) -> Result<Option<usize>, DecodeError> {
        let length = match form {
            Form::Compact => self.compact_len("string")?,
            Form::Classic => usize::try_from(self.i16()?).ok(),
        };
        match length {
            Some(length) if length > MAX_STRING => {
                let kind =
                    DecodeErrorKind::InvalidLength(i64::try_from(length).unwrap_or(i64::MAX));
                Err(self.error("string", kind))
            }
            length => Ok(length),
        }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn block_len(&mut self, what: &'static str, form: Form) -> Result<Option<usize>, DecodeError> {
        match form {
            Form::Compact => self.compact_len(what),
            // Kafka writes -1 for null, and reads every negative length as null.
            Form::Classic => Ok(usize::try_from(self.i32()?).ok()),
        }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn not_null<T>(&self, what: &'static str, value: Option<T>) -> Result<T, DecodeError> {
        value.ok_or_else(|| self.error(what, DecodeErrorKind::UnexpectedNull))
    }

    /// Reads a string or null, whose length has the given form.
    #[inline]
    pub fn nullable_string_as(&mut self, form: Form) -> Result<Option<Cow<'a, str>>, DecodeError> {
        let Some(length) = self.text_len(form)? else {
            return Ok(None);
        };
        let bytes = self.take_for("string", length)?;
        self.longest_string = self.longest_string.max(length);
        let text = text(bytes);
        if let Cow::Owned(replaced) = &text {
            self.charge(replaced.len())?;
        }
        Ok(Some(text))
    }

    /// Reads a string, whose length has the given form. Bytes that are not UTF-8 become U+FFFD, as
    /// in [`text`](crate::text()).
    #[inline]
    pub fn string_as(&mut self, form: Form) -> Result<Cow<'a, str>, DecodeError> {
        let text = self.nullable_string_as(form)?;
        self.not_null("string", text)
    }

    /// Reads a byte array or null, whose length has the given form.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn nullable_bytes_as(&mut self, form: Form) -> Result<Option<&'a [u8]>, DecodeError> {
        match self.block_len("bytes", form)? {
            Some(length) => self.take_for("bytes", length).map(Some),
            None => Ok(None),
        }
    }

    /// Reads a byte array, whose length has the given form.
    #[inline]
    pub fn bytes_as(&mut self, form: Form) -> Result<&'a [u8], DecodeError> {
        let bytes = self.nullable_bytes_as(form)?;
        self.not_null("bytes", bytes)
    }

    /// Reads the number of elements that an array has, in the given form; `None` for a null array.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn nullable_array_len_as(&mut self, form: Form) -> Result<Option<usize>, DecodeError> {
        self.block_len("array", form)
    }

    /// Reads the number of elements that an array has, in the given form.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn array_len_as(&mut self, form: Form) -> Result<usize, DecodeError> {
        let count = self.nullable_array_len_as(form)?;
        self.not_null("array", count)
    }

    /// Reads a string with an int16 length.
    pub fn string(&mut self) -> Result<Cow<'a, str>, DecodeError> {
        self.string_as(Form::Classic)
    }

    /// Reads a string or null with an int16 length; a negative length means null.
    pub fn nullable_string(&mut self) -> Result<Option<Cow<'a, str>>, DecodeError> {
        self.nullable_string_as(Form::Classic)
    }

    /// Reads a string with a compact length.
    pub fn compact_string(&mut self) -> Result<Cow<'a, str>, DecodeError> {
        self.string_as(Form::Compact)
    }

    /// Reads a string or null with a compact length.
    pub fn compact_nullable_string(&mut self) -> Result<Option<Cow<'a, str>>, DecodeError> {
        self.nullable_string_as(Form::Compact)
    }

    /// Reads a byte array with an int32 length.
    pub fn bytes(&mut self) -> Result<&'a [u8], DecodeError> {
        self.bytes_as(Form::Classic)
    }

    /// Reads a byte array or null with an int32 length; a negative length means null.
    pub fn nullable_bytes(&mut self) -> Result<Option<&'a [u8]>, DecodeError> {
        self.nullable_bytes_as(Form::Classic)
    }

    /// Reads a byte array with a compact length.
    pub fn compact_bytes(&mut self) -> Result<&'a [u8], DecodeError> {
        self.bytes_as(Form::Compact)
    }

    /// Reads a byte array or null with a compact length.
    pub fn compact_nullable_bytes(&mut self) -> Result<Option<&'a [u8]>, DecodeError> {
        self.nullable_bytes_as(Form::Compact)
    }

    /// Reads the number of elements that an array has, as an int32.
    pub fn array_len(&mut self) -> Result<usize, DecodeError> {
        self.array_len_as(Form::Classic)
    }

    /// Reads the number of elements that an array has, in compact form.
    pub fn compact_array_len(&mut self) -> Result<usize, DecodeError> {
        self.array_len_as(Form::Compact)
    }

    /// Reads a section of tagged fields if it is empty, as most are. Returns whether it was.
    #[doc(hidden)]
    #[inline]
    pub fn skip_empty_tags(&mut self) -> bool {
        let [0, rest @ ..] = self.rest else {
            return false;
        };
        self.rest = rest;
        true
    }

    /// Reads the size of a tagged field, or the number of tagged fields.
    pub(crate) fn tag_number(&mut self, what: &'static str) -> Result<usize, DecodeError> {
        self.uvarint_len(what)
    }
}

/// Arrays. The argument `read` reads one element; it is a function pointer and not a generic
/// closure, so that the compiler generates the code once per element type.
///
/// Each method fails with the errors of its elements, and with [`DecodeErrorKind::BudgetExceeded`]
/// if they take too much memory.
#[allow(clippy::missing_errors_doc, reason = "said once for the block")]
impl<'a> Reader<'a> {
    /// Reads an array of primitive values, or null.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn nullable_array_of<T>(
        &mut self,
        form: Form,
        read: impl Fn(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Option<Vec<T>>, DecodeError> {
        let Some(count) = self.nullable_array_len_as(form)? else {
            return Ok(None);
        };
        let mut items = self.reserve(count)?;
        for _ in 0..count {
            items.push(read(self)?);
        }
        Ok(Some(items))
    }

    /// Reads an array of primitive values.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn array_of<T>(
        &mut self,
        form: Form,
        read: impl Fn(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Vec<T>, DecodeError> {
        let items = self.nullable_array_of(form, read)?;
        self.not_null("array", items)
    }

    /// Reads an array of strings, or null.
    pub fn nullable_strings(
        &mut self,
        form: Form,
    ) -> Result<Option<Vec<Cow<'a, str>>>, DecodeError> {
        match form {
            Form::Classic => self.nullable_array_of(form, Self::string),
            Form::Compact => self.nullable_array_of(form, Self::compact_string),
        }
    }

    /// Reads an array of strings.
    pub fn strings(&mut self, form: Form) -> Result<Vec<Cow<'a, str>>, DecodeError> {
        let items = self.nullable_strings(form)?;
        self.not_null("array", items)
    }

    /// Reads an array of structs in the given version of their message, or null.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn nullable_array<T>(
        &mut self,
        form: Form,
        version: i16,
        read: impl Fn(&mut Self, i16) -> Result<T, DecodeError>,
    ) -> Result<Option<Vec<T>>, DecodeError> {
        let Some(count) = self.nullable_array_len_as(form)? else {
            return Ok(None);
        };
        let mut items = self.reserve(count)?;
        for _ in 0..count {
            items.push(read(self, version)?);
        }
        Ok(Some(items))
    }

    /// Reads an array of structs in the given version of their message.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn array<T>(
        &mut self,
        form: Form,
        version: i16,
        read: impl Fn(&mut Self, i16) -> Result<T, DecodeError>,
    ) -> Result<Vec<T>, DecodeError> {
        let items = self.nullable_array(form, version, read)?;
        self.not_null("array", items)
    }
}

/// Length of the longest string, in bytes: in classic form the length is an int16.
const MAX_STRING: usize = 0x7fff;
