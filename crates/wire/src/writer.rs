//! Encodes primitive types, and collects large parts without copying them.

use bytes::Bytes;
use ottla_types::{Saturate, Uuid};

use crate::{Chunk, EncodeError, EncodeErrorKind, Form, Frame, varint};

/// Writes Kafka's primitive types.
///
/// Small values go to one buffer. Large ones can be added as [`Chunk`]s, which are not copied:
/// [`into_frame`](Self::into_frame) puts buffer and chunks in order.
#[derive(Clone, Debug, Default)]
pub struct Writer {
    buffer: Vec<u8>,
    /// The chunks that were added, each with the position in `buffer` at which it belongs.
    shared: Vec<(usize, Chunk)>,
    length_prefix: bool,
}

/// The beginning of a part whose size is not known yet; see [`Writer::begin_sized`].
#[derive(Debug)]
#[must_use = "pass it to `end_sized`"]
pub struct SizedMark {
    buffer_at: usize,
    shared_at: usize,
}

impl Writer {
    /// An empty writer.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// An empty writer with room for `capacity` bytes.
    #[must_use]
    pub fn with_capacity(capacity: usize) -> Self {
        Self {
            buffer: Vec::with_capacity(capacity),
            ..Self::default()
        }
    }

    /// A writer whose result begins with the number of bytes that follow, as an int32. Every
    /// request and response on a connection has such a prefix.
    #[must_use]
    pub fn with_length_prefix() -> Self {
        let mut buffer = Vec::with_capacity(128);
        buffer.extend_from_slice(&[0; PREFIX]);
        Self {
            buffer,
            shared: Vec::new(),
            length_prefix: true,
        }
    }

    /// Number of bytes written, with the length prefix.
    #[must_use]
    pub fn len(&self) -> usize {
        self.shared
            .iter()
            .fold(self.buffer.len(), |sum, (_, chunk)| {
                sum.saturating_add(chunk.len())
            })
    }

    /// Whether nothing has been written.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.buffer.is_empty() && self.shared.is_empty()
    }

    /// Appends `bytes`, without a length in front.
    #[inline]
    pub fn put_slice(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Appends `bytes` after their length as an unsigned varint, as Ottla's own messages have them.
    #[doc(hidden)]
    pub fn block(&mut self, bytes: &[u8]) {
        self.uvarint(bytes.len().saturate());
        self.put_slice(bytes);
    }

    /// Appends a chunk, without a length in front, and without copying its bytes.
    pub fn put_shared(&mut self, chunk: impl Into<Chunk>) {
        let chunk = chunk.into();
        if !chunk.is_empty() {
            self.shared.push((self.buffer.len(), chunk));
        }
    }

    /// Begins a part that is preceded by its size, as an unsigned varint. Write the part, then call
    /// [`end_sized`](Self::end_sized).
    pub fn begin_sized(&mut self) -> SizedMark {
        SizedMark {
            buffer_at: self.buffer.len(),
            shared_at: self.shared.len(),
        }
    }

    /// Ends the part that began at `mark`, and inserts its size in front of it.
    pub fn end_sized(&mut self, mark: SizedMark) {
        let own = self.buffer.len().saturating_sub(mark.buffer_at);
        let shared = self.shared.get_mut(mark.shared_at..).unwrap_or_default();
        let size = shared
            .iter()
            .fold(own, |sum, (_, chunk)| sum.saturating_add(chunk.len()));
        let mut prefix = Vec::with_capacity(varint::MAX_LEN_32);
        varint::write_u32(&mut prefix, size.saturate());
        for (place, _) in shared {
            *place = place.saturating_add(prefix.len());
        }
        self.buffer.splice(mark.buffer_at..mark.buffer_at, prefix);
    }

    /// The result, with the added chunks where they belong.
    #[must_use]
    pub fn into_frame(mut self) -> Frame {
        self.patch_length();
        if self.shared.is_empty() {
            return Frame::from(self.buffer);
        }
        let mut buffer = Bytes::from(self.buffer);
        let mut chunks = Vec::with_capacity(self.shared.len().saturating_mul(2).saturating_add(1));
        let mut taken = 0usize;
        for (place, chunk) in self.shared {
            let own = buffer.split_to(place.saturating_sub(taken).min(buffer.len()));
            chunks.push(Chunk::Bytes(own));
            chunks.push(chunk);
            taken = place;
        }
        chunks.push(Chunk::Bytes(buffer));
        Frame::new(chunks)
    }

    /// The result in one vector. Chunks in memory are copied.
    ///
    /// # Panics
    /// If a chunk is a range of a file that cannot be read. Use [`into_frame`](Self::into_frame)
    /// for messages that may hold such chunks.
    #[must_use]
    pub fn into_vec(mut self) -> Vec<u8> {
        if self.shared.is_empty() {
            self.patch_length();
            return self.buffer;
        }
        let bytes = self.into_frame().to_vec();
        bytes.expect("invariant: ranges of files are put into frames only")
    }

    fn patch_length(&mut self) {
        if !self.length_prefix {
            return;
        }
        let length: i32 = self.len().saturating_sub(PREFIX).saturate();
        if let Some(prefix) = self.buffer.first_chunk_mut::<PREFIX>() {
            *prefix = length.to_be_bytes();
        }
    }
}

macro_rules! fixed_width {
    ($($name:ident: $type:ty = $what:literal;)*) => {
        /// Numbers of fixed width, big-endian.
        impl Writer {
            $(
                #[doc = concat!("Writes ", $what, ".")]
                #[inline]
                pub fn $name(&mut self, value: $type) {
                    self.buffer.extend_from_slice(&value.to_be_bytes());
                }
            )*
        }
    };
}

fixed_width! {
    i8: i8 = "an int8";
    i16: i16 = "an int16";
    i32: i32 = "an int32";
    i64: i64 = "an int64";
    u8: u8 = "an unsigned byte";
    u16: u16 = "a uint16";
    u32: u32 = "a uint32";
    f64: f64 = "a float64";
}

/// Other primitive types. Methods that write a length fail with [`EncodeErrorKind::TooLong`] if the
/// value is longer than its length field can express.
#[allow(clippy::missing_errors_doc, reason = "said once for the block")]
impl Writer {
    /// Writes a bool as one byte: 1 for true, 0 for false.
    #[inline]
    pub fn bool(&mut self, value: bool) {
        self.buffer.push(u8::from(value));
    }

    /// Writes a uuid.
    #[inline]
    pub fn uuid(&mut self, value: Uuid) {
        self.buffer.extend_from_slice(&value.0);
    }

    /// Writes a signed 32-bit varint (zigzag).
    #[inline]
    pub fn varint(&mut self, value: i32) {
        varint::write_i32(&mut self.buffer, value);
    }

    /// Writes a signed 64-bit varint (zigzag).
    #[inline]
    pub fn varlong(&mut self, value: i64) {
        varint::write_i64(&mut self.buffer, value);
    }

    /// Writes an unsigned 32-bit varint.
    #[inline]
    pub fn uvarint(&mut self, value: u32) {
        varint::write_u32(&mut self.buffer, value);
    }

    #[inline]
    fn block_len(&mut self, what: &'static str, form: Form, len: usize) -> Result<(), EncodeError> {
        let Ok(length) = i32::try_from(len) else {
            return Err(too_long(what, len));
        };
        match form {
            Form::Classic => self.i32(length),
            Form::Compact => self.uvarint(length.cast_unsigned().saturating_add(1)),
        }
        Ok(())
    }

    fn null_block(&mut self, form: Form) {
        match form {
            Form::Classic => self.i32(-1),
            Form::Compact => self.uvarint(0),
        }
    }

    /// Writes a string, with a length in the given form.
    #[inline]
    pub fn string_as(&mut self, form: Form, text: &str) -> Result<(), EncodeError> {
        let Ok(length) = i16::try_from(text.len()) else {
            return Err(too_long("string", text.len()));
        };
        match form {
            Form::Classic => self.i16(length),
            Form::Compact => self.uvarint(u32::from(length.cast_unsigned()).saturating_add(1)),
        }
        self.buffer.extend_from_slice(text.as_bytes());
        Ok(())
    }

    /// Writes a string or null, with a length in the given form.
    #[inline]
    pub fn nullable_string_as(
        &mut self,
        form: Form,
        text: Option<&str>,
    ) -> Result<(), EncodeError> {
        match (text, form) {
            (Some(text), _) => return self.string_as(form, text),
            (None, Form::Classic) => self.i16(-1),
            (None, Form::Compact) => self.uvarint(0),
        }
        Ok(())
    }

    /// Writes a byte array, with a length in the given form.
    #[inline]
    pub fn bytes_as(&mut self, form: Form, bytes: &[u8]) -> Result<(), EncodeError> {
        self.block_len("bytes", form, bytes.len())?;
        self.buffer.extend_from_slice(bytes);
        Ok(())
    }

    /// Writes a byte array or null, with a length in the given form.
    #[inline]
    pub fn nullable_bytes_as(
        &mut self,
        form: Form,
        bytes: Option<&[u8]>,
    ) -> Result<(), EncodeError> {
        match bytes {
            Some(bytes) => self.bytes_as(form, bytes),
            None => {
                self.null_block(form);
                Ok(())
            }
        }
    }

    /// Writes `chunks` as one byte array, with a length in the given form. Their bytes are not
    /// copied.
    pub fn shared_as(&mut self, form: Form, chunks: &[Chunk]) -> Result<(), EncodeError> {
        let length = chunks
            .iter()
            .fold(0usize, |sum, chunk| sum.saturating_add(chunk.len()));
        self.block_len("bytes", form, length)?;
        for chunk in chunks {
            self.put_shared(chunk.clone());
        }
        Ok(())
    }

    /// Writes the number of elements that an array has, in the given form.
    #[inline]
    pub fn array_len_as(&mut self, form: Form, count: usize) -> Result<(), EncodeError> {
        self.block_len("array", form, count)
    }

    /// Writes a null array, in the given form.
    #[inline]
    pub fn null_array_as(&mut self, form: Form) {
        self.null_block(form);
    }

    /// Writes a string with an int16 length.
    pub fn string(&mut self, text: &str) -> Result<(), EncodeError> {
        self.string_as(Form::Classic, text)
    }

    /// Writes a string or null with an int16 length.
    pub fn nullable_string(&mut self, text: Option<&str>) -> Result<(), EncodeError> {
        self.nullable_string_as(Form::Classic, text)
    }

    /// Writes a string with a compact length.
    pub fn compact_string(&mut self, text: &str) -> Result<(), EncodeError> {
        self.string_as(Form::Compact, text)
    }

    /// Writes a string or null with a compact length.
    pub fn compact_nullable_string(&mut self, text: Option<&str>) -> Result<(), EncodeError> {
        self.nullable_string_as(Form::Compact, text)
    }

    /// Writes a byte array with an int32 length.
    pub fn bytes(&mut self, bytes: &[u8]) -> Result<(), EncodeError> {
        self.bytes_as(Form::Classic, bytes)
    }

    /// Writes a byte array or null with an int32 length.
    pub fn nullable_bytes(&mut self, bytes: Option<&[u8]>) -> Result<(), EncodeError> {
        self.nullable_bytes_as(Form::Classic, bytes)
    }

    /// Writes a byte array with a compact length.
    pub fn compact_bytes(&mut self, bytes: &[u8]) -> Result<(), EncodeError> {
        self.bytes_as(Form::Compact, bytes)
    }

    /// Writes a byte array or null with a compact length.
    pub fn compact_nullable_bytes(&mut self, bytes: Option<&[u8]>) -> Result<(), EncodeError> {
        self.nullable_bytes_as(Form::Compact, bytes)
    }

    /// Writes the number of elements that an array has, as an int32.
    pub fn array_len(&mut self, count: usize) -> Result<(), EncodeError> {
        self.array_len_as(Form::Classic, count)
    }

    /// Writes the number of elements that an array has, in compact form.
    pub fn compact_array_len(&mut self, count: usize) -> Result<(), EncodeError> {
        self.array_len_as(Form::Compact, count)
    }

    /// Writes an array of primitive values. `write` writes one of them.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn array_of<T: Copy>(
        &mut self,
        form: Form,
        items: &[T],
        write: impl Fn(&mut Self, T),
    ) -> Result<(), EncodeError> {
        self.array_len_as(form, items.len())?;
        for item in items {
            write(self, *item);
        }
        Ok(())
    }

    /// Writes an array of strings.
    pub fn strings<S: AsRef<str>>(&mut self, form: Form, items: &[S]) -> Result<(), EncodeError> {
        self.array_len_as(form, items.len())?;
        for item in items {
            self.string_as(form, item.as_ref())?;
        }
        Ok(())
    }

    /// Writes an array of structs in the given version of their message. `write` writes one of
    /// them.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn array<T>(
        &mut self,
        form: Form,
        items: &[T],
        version: i16,
        write: impl Fn(&T, &mut Self, i16) -> Result<(), EncodeError>,
    ) -> Result<(), EncodeError> {
        self.array_len_as(form, items.len())?;
        for item in items {
            write(item, self, version)?;
        }
        Ok(())
    }
}

#[cold]
fn too_long(what: &'static str, length: usize) -> EncodeError {
    EncodeError {
        what,
        kind: EncodeErrorKind::TooLong(length),
    }
}

/// Length of the prefix that holds the length of a message, in bytes.
const PREFIX: usize = 4;
