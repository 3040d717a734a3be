//! Protobuf's binary encoding, without a schema: tags, varints and lengths.

/// The highest field number.
pub(super) const MAX_NUMBER: u32 = (1 << 29) - 1;

/// The reason why bytes are not Protobuf.
pub(super) type Malformed = &'static str;

const TRUNCATED: Malformed = "the data ends inside a field";

/// The value that follows a tag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Raw<'a> {
    Varint(u64),
    Fixed64(u64),
    Bytes(&'a [u8]),
    GroupStart,
    GroupEnd,
    Fixed32(u32),
}

/// The unread rest of a message.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl<'a> Reader<'a> {
    pub(super) fn varint(&mut self) -> Result<u64, Malformed> {
        let mut value = 0;
        for (index, &byte) in self.0.iter().enumerate() {
            if index == 9 && byte > 1 {
                return Err("a varint has more than 64 bits");
            }
            value |= u64::from(byte & 0x7f) << (7 * index);
            if byte < 0x80 {
                self.0 = &self.0[index + 1..];
                return Ok(value);
            }
        }
        Err(TRUNCATED)
    }

    pub(super) fn fixed<const N: usize>(&mut self) -> Result<[u8; N], Malformed> {
        let (bytes, rest) = self.0.split_first_chunk().ok_or(TRUNCATED)?;
        self.0 = rest;
        Ok(*bytes)
    }

    fn bytes(&mut self) -> Result<&'a [u8], Malformed> {
        let length = usize::try_from(self.varint()?).map_err(|_| TRUNCATED)?;
        self.0.split_off(..length).ok_or(TRUNCATED)
    }

    /// The next field's number and value, or `None` at the end.
    pub(super) fn field(&mut self) -> Result<Option<(u32, Raw<'a>)>, Malformed> {
        if self.0.is_empty() {
            return Ok(None);
        }
        let tag = self.varint()?;
        let number = u32::try_from(tag >> 3)
            .ok()
            .filter(|number| (1..=MAX_NUMBER).contains(number))
            .ok_or("a field number is out of range")?;
        let value = match tag & 7 {
            0 => Raw::Varint(self.varint()?),
            1 => Raw::Fixed64(u64::from_le_bytes(self.fixed()?)),
            2 => Raw::Bytes(self.bytes()?),
            3 => Raw::GroupStart,
            4 => Raw::GroupEnd,
            5 => Raw::Fixed32(u32::from_le_bytes(self.fixed()?)),
            _ => return Err("a field has an unknown wire type"),
        };
        Ok(Some((number, value)))
    }

    /// The contents of the group with the number `group`, whose start has been read.
    pub(super) fn group(&mut self, group: u32) -> Result<&'a [u8], Malformed> {
        let start = self.0;
        let mut open = 0_usize;
        loop {
            let before = self.0.len();
            match self.field()?.ok_or("the data ends inside a group")? {
                (number, Raw::GroupEnd) if open == 0 && number == group => {
                    return Ok(&start[..start.len() - before]);
                }
                (_, Raw::GroupEnd) => {
                    open = open
                        .checked_sub(1)
                        .ok_or("a group ends that has not started")?
                }
                (_, Raw::GroupStart) => open += 1,
                _ => {}
            }
        }
    }

    /// The next field of a message, or of the group with the number `group`. `None` at its end.
    pub(super) fn field_in(
        &mut self,
        group: Option<u32>,
    ) -> Result<Option<(u32, Raw<'a>)>, Malformed> {
        match self.field()? {
            Some((number, Raw::GroupEnd)) if group == Some(number) => Ok(None),
            Some((_, Raw::GroupEnd)) => Err("a group ends that has not started"),
            None if group.is_some() => Err("the data ends inside a group"),
            field => Ok(field),
        }
    }
}
