//! The rules for the end of a compressed LZ4 block, which liblz4 and lz4-java enforce and `lz4_flex` does not.
//!
//! A block is a list of sequences. The last sequence has only literals.
//!
//! ```text
//! token (literal length << 4 | match length - 4) | more length | literals | offset (2 bytes) | more length
//! ```
//!
//! 1. At least five literals follow the last match.
//! 2. The last match begins at least twelve bytes before the end of the decoder's buffer, which has the frame's
//!    maximum block size.
//!
//! Reading all tokens again would take about half as long as decompressing the block. So the last bytes of the block
//! are first compared with its output, which rules out a violation for nearly all blocks.
//!
//! Spec: the LZ4 block format, "End of block conditions".

use crate::cursor::Cursor;

const MIN_LAST_LITERALS: usize = 5;
const MIN_MATCH_TO_END: usize = 12;
const MIN_MATCH: usize = 4;
/// The value of a token's half that announces more length bytes.
const LONG: u8 = 15;

/// Whether `block`, which decompresses to `plain`, follows both rules in a buffer of `buffer_len` bytes.
pub(super) fn is_valid(block: &[u8], plain: &[u8], buffer_len: usize) -> bool {
    let unused = buffer_len.saturating_sub(plain.len());
    let min_tail = MIN_MATCH_TO_END.saturating_sub(unused);
    let is_suspect = (0..MIN_LAST_LITERALS).any(|it| may_end_with_literals(block, plain, it))
        || may_have_late_match(block, plain, min_tail);
    !is_suspect || follows_rules(block, min_tail)
}

/// The block before its last token, and the output before its last literals, if it can end with `literals` literals.
fn before_last_sequence<'a>(
    block: &'a [u8],
    plain: &'a [u8],
    literals: usize,
) -> Option<(&'a [u8], &'a [u8])> {
    let (token, block) = without_last(block, literals)?.split_last()?;
    (usize::from(token >> 4) == literals).then_some((block, without_last(plain, literals)?))
}

fn without_last(bytes: &[u8], count: usize) -> Option<&[u8]> {
    bytes.get(..bytes.len().checked_sub(count)?)
}

/// False if the block certainly does not end with a match and exactly `literals` literals.
fn may_end_with_literals(block: &[u8], plain: &[u8], literals: usize) -> bool {
    let Some((&[.., first, second, third], plain)) = before_last_sequence(block, plain, literals)
    else {
        return false;
    };
    let is_match = |offset: [u8; 2]| {
        let offset = usize::from(u16::from_le_bytes(offset));
        let source = without_last(plain, offset).and_then(<[u8]>::last_chunk::<MIN_MATCH>);
        offset > 0 && source.is_some_and(|source| plain.ends_with(source))
    };
    // No length byte follows the offset, or one, or several that end with 255 and one more.
    is_match([second, third]) || is_match([first, second]) || second == u8::MAX
}

/// False if the last match and five or more literals certainly take at least `min_tail` bytes of the output.
fn may_have_late_match(block: &[u8], plain: &[u8], min_tail: usize) -> bool {
    (MIN_LAST_LITERALS..min_tail.saturating_sub(MIN_MATCH)).any(|literals| {
        let Some(([block @ .., _, _], plain)) = before_last_sequence(block, plain, literals) else {
            return false;
        };
        (MIN_MATCH..min_tail.saturating_sub(literals)).any(|length| {
            without_last(plain, length).is_some_and(|plain| may_precede_match(block, plain, length))
        })
    })
}

/// Whether `block` can end with the token of a match of `length` bytes, and with the literals that end `plain`.
fn may_precede_match(block: &[u8], plain: &[u8], length: usize) -> bool {
    let mut output = plain.iter().rev();
    for (literals, byte) in (0..LONG).zip(block.iter().rev()) {
        if byte >> 4 == literals && usize::from(byte & LONG) == length.saturating_sub(MIN_MATCH) {
            return true;
        }
        if output.next() != Some(byte) {
            return false;
        }
    }
    true
}

/// Reads all sequences. The last match and the literals after it must take at least `min_tail` bytes of the output.
#[cold]
fn follows_rules(block: &[u8], min_tail: usize) -> bool {
    let mut cursor = Cursor::new(block);
    let mut last_match: Option<usize> = None;
    while let Some(token) = cursor.u8() {
        let literals = read_length(token >> 4, &mut cursor);
        if cursor.take(literals.saturating_add(2)).is_none() {
            return last_match.is_none_or(|length| {
                literals >= MIN_LAST_LITERALS && length.saturating_add(literals) >= min_tail
            });
        }
        last_match = Some(read_length(token & LONG, &mut cursor).saturating_add(MIN_MATCH));
    }
    false
}

/// A length that begins with `half` of a token.
fn read_length(half: u8, cursor: &mut Cursor<'_>) -> usize {
    let mut length = usize::from(half);
    let mut continues = half == LONG;
    while continues && let Some(byte) = cursor.u8() {
        length = length.saturating_add(usize::from(byte));
        continues = byte == u8::MAX;
    }
    length
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "the lengths are small")]
mod tests {
    use proptest::{collection::vec, prelude::*};

    use super::*;

    fn push_length(block: &mut Vec<u8>, length: usize) {
        if let Some(rest) = length.checked_sub(15) {
            block.extend(std::iter::repeat_n(u8::MAX, rest / 255));
            block.push(u8::try_from(rest % 255).unwrap());
        }
    }

    fn push_literals(block: &mut Vec<u8>, literals: &[u8], match_length: usize) {
        let token = literals.len().min(15) << 4 | (match_length - MIN_MATCH).min(15);
        block.push(u8::try_from(token).unwrap());
        push_length(block, literals.len());
        block.extend(literals);
    }

    /// Literals that look like tokens, offsets and lengths.
    fn literals(max: usize) -> impl Strategy<Value = Vec<u8>> {
        let bytes = vec![0, 0, 1, 2, 0x10, 0x21, 0x40, 0x50, 0xff];
        vec(prop::sample::select(bytes), 0..max)
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 4000, failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn the_shortcut_gives_the_verdict_of_the_rules(
            sequences in vec((literals(20), 0..600usize, prop_oneof![4..9usize, 4..600usize]), 1..4),
            last in literals(10),
            unused in 0..5usize,
        ) {
            let (mut block, mut size, mut last_match) = (Vec::new(), 0, 0);
            for (mut literals, offset, length) in sequences {
                if size == 0 {
                    literals.push(7);
                }
                size += literals.len();
                push_literals(&mut block, &literals, length);
                block.extend(u16::try_from(offset % size + 1).unwrap().to_le_bytes());
                push_length(&mut block, length - MIN_MATCH);
                size += length;
                last_match = length;
            }
            push_literals(&mut block, &last, MIN_MATCH);
            let plain = lz4_flex::block::decompress(&block, size + last.len()).unwrap();
            let expected = last.len() >= 5 && last_match + last.len() + unused >= 12;
            prop_assert_eq!(is_valid(&block, &plain, plain.len() + unused), expected);
        }

        #[test]
        fn a_block_without_a_match_is_valid(plain in literals(20)) {
            let mut block = Vec::new();
            push_literals(&mut block, &plain, MIN_MATCH);
            prop_assert!(is_valid(&block, &plain, plain.len()));
        }
    }
}
