//! Bytes as text that people can read: plain, as indented JSON, or in hexadecimal.

use askama::Template;
use serde::{Serialize, de::IgnoredAny};

use super::{
    marks::{self, Places},
    syntax::{
        input::{hex, is_invisible},
        json,
    },
};
use crate::format;

/// The most bytes that a record's page shows of a key or value. The download has all of them.
const MAX_SHOWN_TEXT: usize = 2 << 20;
const MAX_SHOWN_HEX: usize = 256 << 10;
/// The most runs of text and escapes in one key or value, each of which is an element of the page.
const MAX_PIECES: usize = 20_000;
const MAX_HEADER_PIECES: usize = 500;
const MAX_PREVIEW_PIECES: usize = 400;
/// A list shows text of up to this size whole, and only [`MAX_PREVIEW_TEXT`] bytes of a larger one.
const MAX_UNCUT_TEXT: usize = 1024;
const MAX_PREVIEW_TEXT: usize = 240;
const MAX_EXCERPT: usize = 48;
const MAX_PREVIEW_HEX: usize = 64;

/// A run of text. Escapes have a style of their own, so that they differ from text that looks like one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Piece {
    pub(super) text: String,
    pub(super) is_escape: bool,
    pub(super) is_match: bool,
}

/// A key, value or header, ready for a template.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Template)]
#[template(path = "records/shown.html")]
pub(in crate::pages) struct Shown {
    pub(super) pieces: Vec<Piece>,
    /// `null`, `empty`, or a remark such as the full size of clipped text.
    pub(super) note: String,
    /// Whether the text is JSON or the beginning of it, which `record-json.js` colours.
    pub(in crate::pages) is_json: bool,
}

impl askama::filters::HtmlSafe for Shown {}

impl Shown {
    /// One line for a list. `bytes` are the first of `len` bytes.
    pub(super) fn preview(bytes: Option<&[u8]>, len: usize, view: &str, places: &Places) -> Self {
        let Some(bytes) = bytes.filter(|bytes| !bytes.is_empty()) else {
            return Self::absent(bytes);
        };
        let bytes = clip(
            bytes,
            if view == "json" || len <= MAX_UNCUT_TEXT {
                bytes.len()
            } else {
                MAX_PREVIEW_TEXT
            },
            len,
        );
        let mut shown = Self::default();
        let used = if view == "hex" || (view == "auto" && is_binary(bytes)) {
            let bytes = &bytes[..bytes.len().min(MAX_PREVIEW_HEX)];
            shown.add_hex(bytes, view != "hex", places);
            bytes.len()
        } else if let Some(json) =
            json::indent(bytes).filter(|_| view == "json" && bytes.len() == len)
        {
            let is_whole = shown.add_json(bytes, &json, MAX_PREVIEW_PIECES, places);
            if is_whole { len } else { 0 }
        } else {
            shown.is_json = view != "text" && begins_json(bytes, len);
            shown.add(bytes, false, MAX_PREVIEW_PIECES, places)
        };
        shown.noting_rest(used, len)
    }

    /// All of `bytes`, as far as a page can hold them.
    pub(in crate::pages) fn whole(bytes: Option<&[u8]>, view: &str, places: &Places) -> Self {
        let Some(bytes) = bytes.filter(|bytes| !bytes.is_empty()) else {
            return Self::absent(bytes);
        };
        let mut shown = Self::default();
        let head = clip(bytes, MAX_SHOWN_TEXT, bytes.len());
        let wants_json = matches!(view, "auto" | "json") && head.len() == bytes.len();
        let json = wants_json.then(|| json::indent(bytes)).flatten();
        let is_whole = if view == "hex" || (view == "auto" && is_binary(head)) {
            shown.add_hex_dump(&bytes[..bytes.len().min(MAX_SHOWN_HEX)], places);
            bytes.len() <= MAX_SHOWN_HEX
        } else if let Some(json) = json.filter(|json| json.len() <= 4 * MAX_SHOWN_TEXT) {
            shown.add_json(bytes, &json, MAX_PIECES, places)
        } else {
            if view == "json" {
                shown.note = "Shown as text: it is not JSON, or is nested too deeply.".into();
            }
            shown.add(head, true, MAX_PIECES, places) == bytes.len()
        };
        if !is_whole {
            shown.note = "Only the beginning is shown. The download has all bytes.".into();
        }
        shown
    }

    /// `text` with its line breaks, such as a schema or one of its lines.
    pub(in crate::pages) fn source(text: &str) -> Self {
        let mut shown = Self::default();
        let head = clip(text.as_bytes(), 4 * MAX_SHOWN_TEXT, text.len());
        let used = shown.add(head, true, MAX_PIECES, &[]);
        shown.noting_rest(used, text.len())
    }

    /// Up to `limit` bytes of a header's value, with its line breaks.
    pub(super) fn header(bytes: Option<&[u8]>, limit: usize, view: &str, places: &Places) -> Self {
        let len = bytes.map_or(0, <[u8]>::len);
        let head = clip(bytes.unwrap_or_default(), limit, len);
        if head.is_empty() {
            return Self::absent(bytes);
        }
        let mut shown = Self::default();
        let used = if view == "hex" || (view == "auto" && is_binary(head)) {
            shown.add_hex(head, view != "hex", places);
            head.len()
        } else {
            shown.add(head, true, MAX_HEADER_PIECES, places)
        };
        shown.noting_rest(used, len)
    }

    fn noting_rest(mut self, used: usize, len: usize) -> Self {
        if used < len {
            self.note = format!("… {} bytes in all", format::count(len));
        }
        self
    }

    /// `bytes` as text on one line.
    pub(super) fn line(bytes: &[u8]) -> Self {
        let head = &bytes[..bytes.len().min(MAX_PREVIEW_TEXT)];
        Self::preview(Some(head), bytes.len(), "text", &[])
    }

    /// `bytes` as text on one line, with the matches of a search.
    pub(super) fn marked_line(bytes: &[u8], places: &Places) -> Self {
        Self::preview(Some(bytes), bytes.len(), "text", places)
    }

    /// The first bytes of a key or value as a string, for places that take no markup.
    pub(super) fn excerpt(bytes: Option<&[u8]>) -> String {
        let len = bytes.map_or(0, <[u8]>::len);
        let head = bytes.map(|bytes| &bytes[..len.min(MAX_EXCERPT)]);
        let Self { pieces, note, .. } = Self::preview(head, len, "auto", &[]);
        let text: String = pieces.into_iter().map(|piece| piece.text).collect();
        match (text.is_empty(), note.is_empty()) {
            (true, _) => format!("({note})"),
            (false, false) => text + "…",
            (false, true) => text,
        }
    }

    fn absent(bytes: Option<&[u8]>) -> Self {
        Self {
            note: if bytes.is_some() { "empty" } else { "null" }.into(),
            ..Self::default()
        }
    }

    fn push(&mut self, text: &str, is_escape: bool, is_match: bool) {
        match self.pieces.last_mut() {
            Some(last) if (last.is_escape, last.is_match) == (is_escape, is_match) => {
                last.text.push_str(text)
            }
            _ => self.pieces.push(Piece {
                text: text.to_owned(),
                is_escape,
                is_match,
            }),
        }
    }

    /// Adds `indented`, the indented form of `bytes`, and returns whether all of it fits.
    fn add_json(
        &mut self,
        bytes: &[u8],
        indented: &str,
        max_pieces: usize,
        places: &Places,
    ) -> bool {
        self.is_json = true;
        let places = marks::indented(places, bytes, indented);
        self.add(indented.as_bytes(), true, max_pieces, &places) == indented.len()
    }

    fn add_hex(&mut self, bytes: &[u8], is_escape: bool, places: &Places) {
        for (at, byte) in bytes.iter().enumerate() {
            let is_match = marks::covers(places, at);
            if at > 0 {
                self.push(" ", is_escape, is_match && marks::covers(places, at - 1));
            }
            self.push(&hex(&[*byte]), is_escape, is_match);
        }
    }

    fn add_hex_dump(&mut self, bytes: &[u8], places: &Places) {
        for (start, line) in (0..).step_by(16).zip(bytes.chunks(16)) {
            let places = marks::shifted(
                if self.pieces.len() < MAX_PIECES {
                    places
                } else {
                    &[]
                },
                start,
            );
            let line_break = if start > 0 { "\n" } else { "" };
            self.push(&format!("{line_break}{start:06x}  "), false, false);
            self.add_hex(line, false, &places);
            self.push(&" ".repeat(2 + 3 * (16 - line.len())), false, false);
            let text = line
                .iter()
                .map(|it| if matches!(it, b' '..=b'~') { *it } else { b'.' });
            self.add(&Vec::from_iter(text), false, usize::MAX, &places);
        }
    }

    /// Adds `bytes` until there are `max_pieces`, and returns the number of bytes that it took.
    fn add(
        &mut self,
        bytes: &[u8],
        keeps_lines: bool,
        max_pieces: usize,
        places: &Places,
    ) -> usize {
        let mut used = 0;
        for chunk in bytes.utf8_chunks() {
            for c in chunk.valid().chars() {
                if self.pieces.len() >= max_pieces {
                    return used;
                }
                let is_match = marks::covers(places, used);
                if is_invisible(c) && !(keeps_lines && matches!(c, '\n' | '\t')) {
                    self.push(&escape(c), true, is_match);
                } else {
                    self.push(c.encode_utf8(&mut [0; 4]), false, is_match);
                }
                used += c.len_utf8();
            }
            for byte in chunk.invalid() {
                self.push(&format!("\\x{byte:02x}"), true, marks::covers(places, used));
                used += 1;
            }
        }
        used
    }
}

fn escape(c: char) -> String {
    match c {
        '\n' | '\r' | '\t' => c.escape_default().to_string(),
        c if c.is_ascii() => format!("\\x{:02x}", u32::from(c)),
        c => c.escape_unicode().to_string(),
    }
}

/// The first `limit` of `len` bytes, without a character that the limit cuts in two.
fn clip(bytes: &[u8], limit: usize, len: usize) -> &[u8] {
    let head = &bytes[..bytes.len().min(limit)];
    match str::from_utf8(head) {
        Err(error) if error.error_len().is_none() && head.len() < len => {
            &head[..error.valid_up_to()]
        }
        _ => head,
    }
}

/// Whether more than a quarter of the bytes would be escapes.
fn is_binary(bytes: &[u8]) -> bool {
    let is_odd = |byte: &u8| byte.is_ascii_control() && !byte.is_ascii_whitespace();
    let odd = bytes
        .utf8_chunks()
        .map(|chunk| chunk.invalid().len() + chunk.valid().bytes().filter(is_odd).count());
    odd.sum::<usize>() * 4 > bytes.len()
}

/// Whether `bytes`, the first of `len`, are a JSON object or array as far as they go.
fn begins_json(bytes: &[u8], len: usize) -> bool {
    // A number that is cut after its sign, point or exponent is a syntax error.
    let is_cut = |error: serde_json::Error| {
        bytes.len() < len && (error.is_eof() || error.column() == bytes.len())
    };
    matches!(bytes.trim_ascii_start(), [b'{' | b'[', ..])
        && serde_json::from_slice::<IgnoredAny>(bytes)
            .err()
            .is_none_or(is_cut)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The text, with escapes in angle brackets and the note in parentheses.
    fn flat(shown: &Shown) -> String {
        let pieces = shown.pieces.iter().map(|piece| match piece.is_escape {
            true => format!("<{}>", piece.text),
            false => piece.text.clone(),
        });
        pieces.collect::<String>() + &format!("({})", shown.note).replace("()", "")
    }

    fn preview(bytes: &[u8], view: &str) -> String {
        flat(&Shown::preview(Some(bytes), bytes.len(), view, &[]))
    }

    #[test]
    fn invisible_characters_and_invalid_bytes_become_escapes() {
        let bytes = ["a\u{202e}b\n\u{1b}\\n é".as_bytes(), b"\xff"].concat();
        assert_eq!(preview(&bytes, "text"), r"a<\u{202e}>b<\n\x1b>\n é<\xff>");
        let json = Shown::whole(Some("[\"\u{2066}\"]".as_bytes()), "auto", &[]);
        assert_eq!(flat(&json), "[\n  \"<\\u{2066}>\"\n]");
    }

    #[test]
    fn null_empty_and_their_names_differ() {
        assert_eq!(flat(&Shown::preview(None, 0, "auto", &[])), "(null)");
        assert_eq!(preview(b"", "auto"), "(empty)");
        assert_eq!(preview(b"null", "auto"), "null");
        assert_eq!(Shown::excerpt(None), "(null)");
    }

    #[test]
    fn binary_data_is_shown_in_hexadecimal() {
        assert_eq!(preview(b"\0\0\0A", "auto"), "<00 00 00 41>");
        assert_eq!(preview(b"AB", "hex"), "41 42");
        let dump = flat(&Shown::whole(Some(b"\0\0\0A"), "auto", &[]));
        assert_eq!(dump, format!("000000  {:47}  ...A", "00 00 00 41"));
    }

    #[test]
    fn clipped_text_says_so_and_keeps_whole_characters() {
        let shown = Shown::preview(Some(&"aé".as_bytes()[..2]), 1_234_567, "auto", &[]);
        assert_eq!(flat(&shown), "a(… 1,234,567 bytes in all)");
        for (bytes, view) in [
            (b"a\0".repeat(MAX_PIECES), "text"),
            (vec![0; MAX_SHOWN_HEX + 1], "hex"),
        ] {
            let shown = Shown::whole(Some(&bytes), view, &[]);
            assert!(
                shown.note.starts_with("Only the beginning") && shown.pieces.len() <= MAX_PIECES
            );
        }
    }
}
