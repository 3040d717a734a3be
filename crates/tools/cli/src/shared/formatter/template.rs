//! The text of `--format`, such as `%k %v\n`.

use ottla_client::{ConsumedRecord, TopicPartition};
use ottla_operations::schemas::Part;
use ottla_types::text::{Escaped, Quoted, utc_millis};

use super::{
    decoding::{Decoders, undecodable},
    push,
};
use crate::java::exception::Exception;

#[derive(Debug, PartialEq, Eq)]
enum Piece {
    Text(char),
    Part(Part),
    Headers,
    Topic,
    Partition,
    Offset,
    Millis,
    Time,
}

/// Prints the named fields of each record. A null is printed as nothing.
#[derive(Debug)]
pub(crate) struct Template {
    pieces: Vec<Piece>,
    decoders: Option<Decoders>,
}

impl Template {
    /// A text without any line end gets one at its end.
    pub(super) fn parse(text: &str, decoders: Option<Decoders>) -> Result<Self, Exception> {
        let (mut pieces, mut rest) = (Vec::new(), text.chars());
        while let Some(first) = rest.next() {
            if !matches!(first, '%' | '\\') {
                pieces.push(Piece::Text(first));
                continue;
            }
            pieces.push(match (first, rest.next()) {
                ('%', Some('k')) => Piece::Part(Part::Key),
                ('%', Some('v' | 's')) => Piece::Part(Part::Value),
                ('%', Some('h')) => Piece::Headers,
                ('%', Some('t')) => Piece::Topic,
                ('%', Some('p')) => Piece::Partition,
                ('%', Some('o')) => Piece::Offset,
                ('%', Some('d')) => Piece::Millis,
                ('%', Some('D')) => Piece::Time,
                ('\\', Some('n')) => Piece::Text('\n'),
                ('\\', Some('r')) => Piece::Text('\r'),
                ('\\', Some('t')) => Piece::Text('\t'),
                ('\\', Some('0')) => Piece::Text('\0'),
                (_, Some(second)) if second == first => Piece::Text(first),
                (_, second) => {
                    let typed = String::from_iter(std::iter::once(first).chain(second));
                    return Err(Exception::illegal_argument(format!(
                        "--format has the unknown field {}. It knows %k, %v, %h, %t, %p, %o, %d, %D, %%, \\n, \\r, \\t, \\0 and \\\\.",
                        Quoted(typed)
                    )));
                }
            });
        }
        if !text.is_empty() && text.chars().all(char::is_alphanumeric) {
            return Err(Exception::illegal_argument(format!(
                "--format has no field, so each record would print as {}. Write fields such as %v, or use --output json.",
                Quoted(text)
            )));
        }
        if !pieces
            .iter()
            .any(|it| matches!(it, Piece::Text('\n' | '\0')))
        {
            pieces.push(Piece::Text('\n'));
        }
        Ok(Self { pieces, decoders })
    }

    /// The decoders, if values are printed.
    pub(super) fn value_decoders(&mut self) -> Option<&mut Decoders> {
        let is_value = |it: &Piece| matches!(it, Piece::Part(Part::Value));
        self.decoders
            .as_mut()
            .filter(|_| self.pieces.iter().any(is_value))
    }

    pub(super) fn write(
        &mut self,
        partition: &TopicPartition,
        consumed: &ConsumedRecord<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), Exception> {
        let start = out.len();
        let mut pieces = self.pieces.iter();
        let written =
            pieces.try_for_each(|it| it.write(self.decoders.as_mut(), partition, consumed, out));
        // A failure leaves no part of a line.
        written.inspect_err(|_| out.truncate(start))
    }
}

impl Piece {
    fn write(
        &self,
        decoders: Option<&mut Decoders>,
        partition: &TopicPartition,
        consumed: &ConsumedRecord<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), Exception> {
        let record = &consumed.record;
        match *self {
            Self::Text(character) => out.extend(character.encode_utf8(&mut [0; 4]).bytes()),
            Self::Part(part) => {
                let decoding = decoders.map(|it| it.decode(part, partition, consumed));
                let decoded = decoding.transpose()?.flatten().transpose();
                let bytes = if part == Part::Key {
                    record.key
                } else {
                    record.value
                };
                match decoded.map_err(|error| undecodable(part, partition, consumed, error))? {
                    Some(decoded) => push(out, format_args!("{}", Escaped(&decoded.text))),
                    None => out.extend_from_slice(bytes.unwrap_or_default()),
                }
            }
            Self::Headers => {
                for (index, header) in record.headers.enumerate() {
                    out.extend((index > 0).then_some(b','));
                    out.extend([header.key, b":", header.value.unwrap_or_default()].concat());
                }
            }
            Self::Topic => out.extend_from_slice(partition.topic.as_bytes()),
            Self::Partition => push(out, format_args!("{}", partition.partition)),
            Self::Offset => push(out, format_args!("{}", record.offset)),
            Self::Millis => push(out, format_args!("{}", record.timestamp)),
            Self::Time => out.extend(utc_millis(record.timestamp).bytes()),
        }
        Ok(())
    }
}
