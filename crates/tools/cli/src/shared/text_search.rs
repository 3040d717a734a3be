//! The search for a text in stored bytes, and in the compressed batches among them, which verifies an erasure.

use std::fmt::Display;

use ottla_records::{AnyBatch, AnyHeader, BatchError, Compression, Decompressor};
use ottla_types::text::{Escaped, counted};
use regex::bytes::Regex;

use crate::io::Sink;

/// The size of one read.
pub(crate) const READ_BYTES: u64 = 4 << 20;
const MAX_TEXT_BYTES: usize = 4096;
/// A larger size in a header counts as damage.
const MAX_BATCH_BYTES: usize = 256 << 20;
/// Enough bytes for the header of a batch of any format, and the position of its magic byte.
const HEADER_BYTES: usize = 61;
const MAGIC_AT: usize = 16;

/// A search through several files or objects, which prints its findings.
pub(crate) struct Search<'a> {
    text: Regex,
    out: &'a Sink,
    searched: usize,
    found: usize,
    unchecked: usize,
}

fn pattern(text: &str) -> Result<Regex, String> {
    if !(1..=MAX_TEXT_BYTES).contains(&text.len()) {
        return Err(format!("--text needs 1 to {MAX_TEXT_BYTES} bytes."));
    }
    Regex::new(&regex::escape(text)).map_err(|error| error.to_string())
}

impl<'a> Search<'a> {
    pub(crate) fn new(text: &str, out: &'a Sink) -> Result<Self, String> {
        Ok(Self {
            text: pattern(text)?,
            out,
            searched: 0,
            found: 0,
            unchecked: 0,
        })
    }

    /// Begins a file. `is_segment` says that it should consist of batches.
    pub(crate) fn scanner(&self, is_segment: bool) -> Scanner {
        Scanner::new(self.text.clone(), is_segment)
    }

    /// Reports a file that was read to its end.
    pub(crate) fn add(&mut self, name: impl Display, scanner: Scanner) {
        self.searched += 1;
        match scanner.finish() {
            Ok(false) => {}
            Ok(true) => {
                self.found += 1;
                self.out.line(format_args!("FOUND: {}", Escaped(name)));
            }
            Err(reason) => self.add_unchecked(name, reason),
        }
    }

    pub(crate) fn add_unchecked(&mut self, name: impl Display, reason: impl Display) {
        self.unchecked += 1;
        self.out.line(format_args!(
            "NOT CHECKED: {}: {}",
            Escaped(name),
            Escaped(reason)
        ));
    }

    /// Prints the summary, and returns the exit code.
    pub(crate) fn finish(&self, noun: &'static str) -> i32 {
        let (
            searched,
            Self {
                found, unchecked, ..
            },
        ) = (counted(self.searched, noun), self);
        self.out.line(format_args!(
            "Searched {searched}: {found} with the text, {unchecked} not checked."
        ));
        if *found > 0 {
            3
        } else {
            i32::from(*unchecked > 0)
        }
    }
}

/// The search in one file. A batch may begin anywhere in it, as in a journal or after damage.
pub(crate) struct Scanner {
    text: Regex,
    is_segment: bool,
    buffer: Vec<u8>,
    /// The first position in `buffer` at which a batch may begin.
    position: usize,
    /// Whether `position` is the start of a segment, or the end of one of its batches.
    expects_batch: bool,
    is_found: bool,
    /// The reason why the text may be hidden in the file.
    doubt: Option<String>,
}

impl Scanner {
    const fn new(text: Regex, is_segment: bool) -> Self {
        Self {
            text,
            is_segment,
            buffer: Vec::new(),
            position: 0,
            expects_batch: is_segment,
            is_found: false,
            doubt: None,
        }
    }

    /// Searches the next bytes of the file.
    pub(crate) fn feed(&mut self, bytes: &[u8]) {
        if self.is_found {
            return;
        }
        let overlap = self.buffer.len().saturating_sub(MAX_TEXT_BYTES);
        self.buffer.extend_from_slice(bytes);
        self.is_found = self.text.is_match_at(&self.buffer, overlap);
        self.search_batches(false);
        let done = self.position.saturating_sub(MAX_TEXT_BYTES);
        self.buffer.drain(..done);
        self.position -= done;
    }

    /// Whether the file has the text, or the reason why that is unknown.
    fn finish(mut self) -> Result<bool, String> {
        self.search_batches(true);
        self.doubt
            .filter(|_| !self.is_found)
            .map_or(Ok(self.is_found), Err)
    }

    fn search_batches(&mut self, is_at_end: bool) {
        let mut decompressor = Decompressor::default();
        while !self.is_found
            && let Some(rest @ [_, ..]) = self.buffer.get(self.position..)
        {
            let header = AnyHeader::parse(rest)
                .ok()
                .filter(|it| self.is_plausible(it));
            if !is_at_end && rest.len() < header.map_or(HEADER_BYTES, |it| it.size_in_bytes()) {
                return;
            }
            let batch = header
                .and_then(|_| AnyBatch::parse(rest).ok())
                .map(|it| it.0);
            if let Some(batch) = batch.filter(|it| it.check_crc().is_ok()) {
                match has_text(&self.text, &batch, &mut decompressor) {
                    Ok(is_found) => self.is_found = is_found,
                    Err(error) => {
                        self.doubt = Some(format!("a batch cannot be decompressed: {error}"))
                    }
                }
                self.position += batch.bytes().len();
                self.expects_batch = self.is_segment;
                continue;
            }
            let later = rest.iter().skip(MAGIC_AT + 1);
            let skipped = 1 + later.take_while(|it| **it != 2).count();
            // Zeros are preallocated space.
            let is_damage = self.is_segment && rest.iter().take(skipped).any(|it| *it != 0);
            if is_damage || header.as_ref().is_some_and(is_compressed_batch) {
                self.doubt.get_or_insert_with(|| {
                    "it has a damaged or unfinished batch, which may be compressed".to_owned()
                });
            }
            self.position += skipped;
            self.expects_batch = false;
        }
    }

    /// Whether a header is worth a checksum. Those of the old formats are too much like other bytes to be searched for.
    fn is_plausible(&self, header: &AnyHeader) -> bool {
        let is_likely = matches!(header, AnyHeader::V2(it) if it.base_offset().0 >= 0
            && it.producer_id().0 >= -1
            && it.records_count() > 0
            && it.records_count() < 1 << 24
            && i64::from(it.records_count()) - 1 <= it.last_offset().0.saturating_sub(it.base_offset().0));
        header.size_in_bytes() <= MAX_BATCH_BYTES && (self.expects_batch || is_likely)
    }
}

/// Whether a header without a valid checksum is still that of a compressed batch, since its record count fits its offsets
/// and it has a timestamp. The entries of an index can pass a weaker test.
fn is_compressed_batch(header: &AnyHeader) -> bool {
    header.compression().is_ok_and(|it| it != Compression::None)
        && (-1..1 << 44).contains(&header.max_timestamp())
        && matches!(header, AnyHeader::V2(it) if it.last_offset().0.saturating_sub(it.base_offset().0) == i64::from(it.records_count()) - 1)
}

/// Whether a compressed batch has the text in a key, a value or a header.
fn has_text(
    text: &Regex,
    batch: &AnyBatch<'_>,
    decompressor: &mut Decompressor,
) -> Result<bool, BatchError> {
    if batch.header().compression()? == Compression::None {
        return Ok(false);
    }
    for record in batch.records(decompressor)? {
        let record = record?;
        let headers = record
            .headers
            .into_iter()
            .flat_map(|it| [Some(it.key), it.value]);
        if headers
            .chain([record.key, record.value])
            .flatten()
            .any(|it| text.is_match(it))
        {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use ottla_records::{BatchBuilder, RecordDraft};

    use super::*;

    const TEXT: &str = "a.b a.b a.b a.b a.b a.b a.b a.b";

    fn batch(codec: Compression, value: &str) -> Vec<u8> {
        let mut builder = BatchBuilder::new().compression(codec);
        builder.append(&RecordDraft {
            value: Some(value.repeat(9).as_bytes()),
            ..RecordDraft::default()
        });
        builder.build().unwrap()
    }

    fn scan(bytes: &[u8], is_segment: bool) -> Result<bool, String> {
        let mut scanner = Scanner::new(pattern(TEXT).unwrap(), is_segment);
        bytes.chunks(7).for_each(|it| scanner.feed(it));
        scanner.finish()
    }

    #[test]
    fn the_text_is_found_in_any_batch_at_any_position() {
        for codec in [
            Compression::None,
            Compression::Gzip,
            Compression::Snappy,
            Compression::Lz4,
            Compression::Zstd,
        ] {
            let other = batch(codec, &TEXT.replace('.', "x"));
            assert_eq!(scan(&[&other[..], &[0; 5000]].concat(), true), Ok(false));
            let bytes = [other, vec![2; 5000], batch(codec, TEXT)].concat();
            assert_eq!(
                [scan(&bytes, true), scan(&bytes, false)],
                [Ok(true), Ok(true)]
            );
        }
    }

    #[test]
    fn a_damaged_batch_is_not_checked() {
        let bytes = batch(Compression::Gzip, TEXT);
        assert!(scan(&bytes[20..], true).is_err());
        assert!(scan(&bytes[..bytes.len() - 1], false).is_err());
    }
}
