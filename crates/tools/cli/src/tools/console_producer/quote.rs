//! Quotes the input in errors.

/// The most characters of the input that an error repeats.
const MAX_QUOTE: usize = 200;

/// The start of `text`, for an error.
pub(super) fn shortened(text: &str) -> String {
    match text.char_indices().nth(MAX_QUOTE) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
