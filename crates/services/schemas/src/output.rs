//! The result of a conversion, which may not grow beyond a limit. Names and defaults in a schema can make it far larger than the input.

use std::io;

use serde::Serialize;

use crate::{Notation, fault::Fault, limits::CONVERTED_BYTES};

pub(crate) struct Output {
    pub(crate) bytes: Vec<u8>,
    limit: usize,
}

impl Output {
    /// An empty output, for an input of `size` bytes.
    pub(crate) fn new(notation: &Notation, size: usize) -> Self {
        Self {
            bytes: Vec::with_capacity(size.min(4096) * 2),
            limit: notation.max_bytes.unwrap_or(CONVERTED_BYTES),
        }
    }

    #[cold]
    fn full(&self) -> Fault {
        Fault::limit(format!(
            "the converted record has more than {} bytes",
            self.limit
        ))
    }

    pub(crate) fn put(&mut self, bytes: impl AsRef<[u8]>) -> Result<(), Fault> {
        let bytes = bytes.as_ref();
        if self.bytes.len() + bytes.len() > self.limit {
            return Err(self.full());
        }
        self.bytes.extend_from_slice(bytes);
        Ok(())
    }

    /// Appends a number in groups of seven bits, as both Avro and Protobuf do.
    pub(crate) fn varint(&mut self, mut number: u64) -> Result<(), Fault> {
        while number >= 0x80 {
            self.bytes.push(number.to_le_bytes()[0] | 0x80);
            number >>= 7;
        }
        self.put([number.to_le_bytes()[0]])
    }

    /// Appends a string, number or boolean as JSON.
    pub(crate) fn json(&mut self, value: &(impl Serialize + ?Sized)) -> Result<(), Fault> {
        serde_json::to_writer(&mut *self, value).map_err(|_| self.full())
    }

    /// Appends a double, or a string for the three values that JSON lacks.
    pub(crate) fn double(&mut self, number: f64) -> Result<(), Fault> {
        match number {
            f64::INFINITY => self.json("Infinity"),
            f64::NEG_INFINITY => self.json("-Infinity"),
            _ if number.is_nan() => self.json("NaN"),
            _ => self.json(&number),
        }
    }

    /// Appends a float with its shortest digits, such as 19.99 for 19.989999771118164.
    pub(crate) fn float(&mut self, number: f32) -> Result<(), Fault> {
        #[expect(
            clippy::cast_possible_truncation,
            reason = "most readers of JSON take this way"
        )]
        let is_same = |it: &f64| (*it as f32).to_bits() == number.to_bits();
        let short = format!("{number:e}").parse().ok().filter(is_same);
        self.double(short.unwrap_or_else(|| number.into()))
    }

    /// Appends a comma, unless an array or object has just begun.
    pub(crate) fn separate(&mut self) -> Result<(), Fault> {
        match self.bytes.last() {
            Some(b'[' | b'{') => Ok(()),
            _ => self.put(","),
        }
    }

    /// Begins the member `name` of an object.
    pub(crate) fn name(&mut self, name: &str) -> Result<(), Fault> {
        self.separate()?;
        self.json(name)?;
        self.put(":")
    }

    pub(crate) fn into_text(self) -> Result<String, Fault> {
        String::from_utf8(self.bytes).map_err(|error| Fault::new(error.to_string()))
    }
}

impl io::Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.put(bytes).map_err(|_| io::ErrorKind::StorageFull)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
