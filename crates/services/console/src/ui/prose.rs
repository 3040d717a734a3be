//! Messages that were written for a terminal, where commands and names stand between backticks.

use std::fmt::Display;

use askama::Template;

/// A message with `<code>` in place of its backticks.
#[derive(Template)]
#[template(
    source = "{% for (text, code) in parts %}{{ text }}<code>{{ code }}</code>{% endfor %}{{ rest }}",
    ext = "html"
)]
pub(crate) struct Prose {
    /// Each piece of code, after the text that precedes it.
    parts: Vec<(String, String)>,
    rest: String,
}

impl askama::filters::HtmlSafe for Prose {}

/// `{{ crate::ui::prose(message) }}`. Backticks in double quotes or inside a word stay, since they belong to a user's text.
pub(crate) fn prose(message: impl Display) -> Prose {
    let message = message.to_string();
    let (mut parts, mut text, mut is_quoted) = (Vec::new(), String::new(), false);
    let mut characters = message.chars();
    while let Some(character) = characters.next() {
        if character == '`'
            && !is_quoted
            && (text.is_empty() || text.ends_with([' ', '(']))
            && let Some((code, after)) = characters.as_str().split_once('`')
        {
            parts.push((std::mem::take(&mut text), code.to_owned()));
            characters = after.chars();
            continue;
        }
        text.push(character);
        match character {
            '\\' => text.extend(characters.next()),
            '"' | '“' | '”' => is_quoted = !is_quoted,
            _ => {}
        }
    }
    Prose { parts, rest: text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backticks_become_code_except_in_the_text_of_users() {
        assert_eq!(
            prose("Topic `t` waits. Run `ottla top`.").to_string(),
            "Topic <code>t</code> waits. Run <code>ottla top</code>."
        );
        for text in [r#"Group "a\" `b`" waits."#, "a`b`", "a `b", "\\"] {
            assert_eq!(prose(text).rest, text);
        }
        assert!(!prose("<b> `<b>` <b>").to_string().contains("<b>"));
    }
}
