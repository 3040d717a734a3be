//! Log lines as JSON objects.

use jiff::Timestamp;
use tracing::Level;

use super::LINE_MAX;

/// A log event as a JSON object on one line. The message has the same bound as in a text line.
pub(super) fn line(time: Timestamp, level: Level, message: &str, logger: &str) -> String {
    let end = message.floor_char_boundary(LINE_MAX);
    let rest = if end < message.len() { "..." } else { "" };
    let (message, logger) = (escaped(&message[..end]), escaped(logger));
    format!(
        "{{\"timestamp\":\"{time:.3}\",\"level\":\"{level}\",\"logger\":\"{logger}\",\"message\":\"{message}{rest}\"}}\n"
    )
}

/// Also escapes the controls and line separators that JSON allows, since terminals and log shippers act on them.
fn escaped(text: &str) -> String {
    let mut json = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '"' | '\\' => json.extend(['\\', character]),
            _ if character.is_control() || matches!(character, '\u{2028}' | '\u{2029}') => {
                json.push_str(&format!("\\u{:04x}", u32::from(character)));
            }
            _ => json.push(character),
        }
    }
    json
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn any_message_is_one_object_on_one_line() {
        let message = "a\"},{\"level\":\"x\\\n\r\x1b[31m\u{9b}\u{2028}é";
        let text = line(Timestamp::UNIX_EPOCH, Level::WARN, message, "ottla::log");
        assert!(
            !text
                .trim_end()
                .contains(|it: char| it.is_control() || it == '\u{2028}')
        );
        let expected = json!({"timestamp": "1970-01-01T00:00:00.000Z", "level": "WARN", "logger": "ottla::log", "message": message});
        assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), expected);

        let long = line(
            Timestamp::UNIX_EPOCH,
            Level::INFO,
            &"€".repeat(LINE_MAX),
            "a",
        );
        let long: Value = serde_json::from_str(&long).unwrap();
        assert!(long["message"].as_str().unwrap().len() <= LINE_MAX + 3);
    }
}
