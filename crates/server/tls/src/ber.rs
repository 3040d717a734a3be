//! ASN.1 values in BER, for the structures that x509-parser does not decode completely.

use std::borrow::Cow;

use x509_parser::asn1_rs::{Any, Class, FromBer, Tag};

/// The deepest nesting of an octet string that is written in parts.
const MAX_DEPTH: u32 = 8;

/// An ASN.1 value, of definite or indefinite length.
#[derive(Clone, Debug)]
pub(crate) struct Value<'a> {
    pub(crate) any: Any<'a>,
    /// The value's bytes, with its header.
    pub(crate) encoded: &'a [u8],
}

impl<'a> Value<'a> {
    /// The first value in `bytes`.
    pub(crate) fn parse(bytes: &'a [u8]) -> Option<Self> {
        let (rest, any) = Any::from_ber(bytes).ok()?;
        let encoded = bytes.get(..bytes.len() - rest.len())?;
        Some(Self { any, encoded })
    }

    /// The elements of a sequence, a set or an explicit tag.
    pub(crate) fn elements(&self) -> Option<Vec<Self>> {
        let mut rest = self.any.header.is_constructed().then_some(self.any.data)?;
        let mut elements = Vec::new();
        while !rest.is_empty() {
            let element = Self::parse(rest)?;
            rest = rest.get(element.encoded.len()..)?;
            elements.push(element);
        }
        Some(elements)
    }

    /// The first `N` of [`Self::elements`].
    pub(crate) fn first<const N: usize>(&self) -> Option<[Self; N]> {
        self.elements()?.first_chunk().cloned()
    }

    /// The number of a context-specific tag.
    pub(crate) fn context_tag(&self) -> Option<u32> {
        (self.any.class() == Class::ContextSpecific).then(|| self.any.tag().0)
    }

    /// An object identifier in dotted form.
    pub(crate) fn oid(&self) -> Option<String> {
        Some(self.any.as_oid().ok()?.to_id_string())
    }

    pub(crate) fn number(&self) -> Option<u32> {
        self.any.as_u32().ok()
    }

    /// The content of an octet string, which may be tagged implicitly or written in parts.
    pub(crate) fn octets(&self) -> Option<Cow<'a, [u8]>> {
        self.octets_at(0)
    }

    fn octets_at(&self, depth: u32) -> Option<Cow<'a, [u8]>> {
        if self.any.tag() != Tag::OctetString && self.context_tag().is_none() || depth > MAX_DEPTH {
            return None;
        }
        if self.any.header.is_primitive() {
            return Some(self.any.data.into());
        }
        let mut joined = Vec::with_capacity(self.any.data.len());
        for part in self.elements()? {
            joined.extend_from_slice(&part.octets_at(depth + 1)?);
        }
        Some(joined.into())
    }
}
