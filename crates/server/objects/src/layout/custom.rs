//! The plugin's custom metadata: a section of tagged fields in the record of a finished upload.

use bytes::Bytes;
use ottla_types::Saturate;
use ottla_wire::varint;

use crate::error::{StoreResult, corrupt};

const SIZE_TAG: u32 = 0;
const PREFIX_TAG: u32 = 1;
const KEY_TAG: u32 = 2;

/// The fields that `custom.metadata.fields.include` selects.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CustomFields {
    pub(crate) has_size: bool,
    pub(crate) has_prefix: bool,
    pub(crate) has_key: bool,
}

impl CustomFields {
    /// `size` counts all three objects, and `stem` is their key without the prefix and the suffix.
    pub(crate) fn encode(self, size: u64, prefix: &str, stem: &str) -> Option<Bytes> {
        let mut number = Vec::new();
        varint::write_i64(&mut number, size.saturate());
        let fields = [
            self.has_size.then_some((SIZE_TAG, number)),
            self.has_prefix
                .then(|| (PREFIX_TAG, compact_string(prefix))),
            self.has_key.then(|| (KEY_TAG, compact_string(stem))),
        ];
        let fields: Vec<_> = fields.into_iter().flatten().collect();
        let mut out = Vec::new();
        varint::write_u32(&mut out, fields.len().saturate());
        for (tag, value) in &fields {
            varint::write_u32(&mut out, *tag);
            varint::write_u32(&mut out, value.len().saturate());
            out.extend_from_slice(value);
        }
        (!fields.is_empty()).then(|| out.into())
    }
}

fn compact_string(text: &str) -> Vec<u8> {
    let mut out = Vec::new();
    varint::write_u32(&mut out, (text.len() + 1).saturate());
    out.extend_from_slice(text.as_bytes());
    out
}

/// The parts of the keys of `.log` and `.indexes` that the metadata replaces.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Redirect<'a> {
    pub(crate) prefix: Option<&'a str>,
    pub(crate) stem: Option<&'a str>,
}

impl<'a> Redirect<'a> {
    pub(crate) fn parse(metadata: &'a [u8]) -> StoreResult<Self> {
        if metadata.is_empty() {
            return Ok(Self::default());
        }
        Self::read(metadata)
            .ok_or_else(|| corrupt("the segment's custom metadata is not that of Aiven's plugin"))
    }

    fn read(mut bytes: &'a [u8]) -> Option<Self> {
        let mut redirect = Self::default();
        for _ in 0..varint::read_u32(&mut bytes).ok()? {
            let tag = varint::read_u32(&mut bytes).ok()?;
            let size: usize = varint::read_u32(&mut bytes).ok()?.saturate();
            let value = bytes.split_off(..size)?;
            match tag {
                PREFIX_TAG => redirect.prefix = Some(read_compact_string(value)?),
                KEY_TAG => redirect.stem = Some(read_compact_string(value)?),
                _ => {}
            }
        }
        bytes.is_empty().then_some(redirect)
    }
}

fn read_compact_string(mut bytes: &[u8]) -> Option<&str> {
    let length: usize = varint::read_u32(&mut bytes)
        .ok()?
        .checked_sub(1)?
        .saturate();
    str::from_utf8(bytes)
        .ok()
        .filter(|text| text.len() == length)
}
