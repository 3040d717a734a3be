//! Syntax errors in the words of Jackson, which `kafka-reassign-partitions` prints. Rare kinds keep the words of
//! `serde_json`.

const VALUES: &str = "(JSON String, Number, Array, Object or token 'null', 'true' or 'false')";

/// The message for `error` in `text`, and its place.
pub(super) fn describe(text: &str, error: &serde_json::Error) -> (String, String) {
    if text.is_empty() {
        let place = "[Source: UNKNOWN; byte offset: #UNKNOWN]";
        return ("The input string shouldn't be empty".into(), place.into());
    }
    let words = error.to_string();
    let words = words.split(" at line ").next().unwrap_or_default();
    if error.is_eof() {
        return (end_of_input(text, words), place(text, text.len()));
    }
    // The error's position is just after the first byte of the offending character.
    let lines = text
        .split_inclusive('\n')
        .take(error.line().saturating_sub(1));
    let end = lines.map(str::len).sum::<usize>() + error.column();
    let characters = text.char_indices().take_while(|(index, _)| *index < end);
    let (mut index, character) = characters.last().unwrap_or_default();
    let before = &text[..index];
    let code = u32::from(character);
    let unexpected =
        |hint: &str| format!("Unexpected character ('{character}' (code {code})): {hint}");
    let is_name = |it: char| it.is_alphanumeric() || it == '_' || it == '$';
    let is_mismatched = |(_, open): &(usize, char)| {
        matches!((open, character), ('[', '}') | ('{', ']'))
            && !before.trim_end().ends_with([',', ':'])
    };
    let message = match words {
        _ if words.starts_with("control character") => format!(
            "Illegal unquoted character ((CTRL-CHAR, code {code})): has to be escaped using backslash to be included in string value"
        ),
        "invalid number" if character.is_ascii_digit() => {
            "Invalid numeric value: Leading zeroes not allowed".into()
        }
        _ if character == '/' => unexpected(
            "maybe a (non-standard) comment? (not recognized as one since Feature 'ALLOW_COMMENTS' not enabled for parser)",
        ),
        _ if innermost(before).is_some_and(|it| is_mismatched(&it)) => {
            let (start, open) = innermost(before).unwrap_or_default();
            let expected = if open == '[' { ']' } else { '}' };
            let (kind, start) = (kind_of(open), place(text, start));
            format!(
                "Unexpected close marker '{character}': expected '{expected}' (for {kind} starting at {start})"
            )
        }
        "expected `,` or `}`" => unexpected("was expecting comma to separate Object entries"),
        "expected `,` or `]`" => unexpected("was expecting comma to separate Array entries"),
        "expected `:`" => unexpected("was expecting a colon to separate field name and value"),
        "key must be a string" | "trailing comma"
            if words != "trailing comma" || character == '}' =>
        {
            unexpected("was expecting double-quote to start field name")
        }
        "expected value" | "expected ident" if words == "expected ident" || is_name(character) => {
            index = before.trim_end_matches(is_name).len();
            let token = text[index..].split(|it| !is_name(it)).next();
            let token = token.unwrap_or_default();
            format!("Unrecognized token '{token}': was expecting {VALUES}")
        }
        "expected value" | "trailing comma" => {
            unexpected(&format!("expected a valid value {VALUES}"))
        }
        _ => words.to_owned(),
    };
    (message, place(text, index))
}

fn end_of_input(text: &str, words: &str) -> String {
    let (start, open) = innermost(text).unwrap_or_default();
    let kind = kind_of(open);
    if words.ends_with("a string") {
        "Unexpected end-of-input: was expecting closing quote for a string value".into()
    } else if text.trim_end().ends_with([',', ':']) {
        format!("Unexpected end-of-input within/between {kind} entries")
    } else {
        let start = place(text, start);
        format!(
            "Unexpected end-of-input: expected close marker for {kind} (start marker at {start})"
        )
    }
}

const fn kind_of(bracket: char) -> &'static str {
    if bracket == '[' { "Array" } else { "Object" }
}

/// The last bracket in `text` that is not closed, with its position.
fn innermost(text: &str) -> Option<(usize, char)> {
    let (mut open, mut is_in_string) = (Vec::new(), false);
    let mut characters = text.char_indices();
    while let Some((index, character)) = characters.next() {
        match character {
            '\\' => drop(characters.next()),
            '"' => is_in_string = !is_in_string,
            '[' | '{' if !is_in_string => open.push((index, character)),
            ']' | '}' if !is_in_string => drop(open.pop()),
            _ => {}
        }
    }
    open.pop()
}

fn place(text: &str, index: usize) -> String {
    let before = &text[..index];
    let line = before.matches('\n').count() + 1;
    let last = before.rsplit('\n').next().unwrap_or_default();
    let column = last.encode_utf16().count() + 1;
    format!(
        "[Source: REDACTED (`StreamReadFeature.INCLUDE_SOURCE_IN_LOCATION` disabled); line: {line}, column: {column}]"
    )
}
