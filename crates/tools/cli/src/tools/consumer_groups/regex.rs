//! `--validate-regex`, with the parser that the group coordinator uses for subscriptions.

use ottla_groups::broker::compile_re2;

const BAD_ESCAPE: &str = "invalid escape sequence";

/// The sentence that says whether `pattern` is valid. Reasons are worded as in RE2/J.
pub(super) fn verdict(pattern: &str) -> String {
    let reason = match compile_re2(pattern) {
        Ok(_) => return format!("The regular expression `{pattern}` is valid."),
        Err("unexpected )") => "regexp/syntax: internal error",
        Err("unknown character class") => "invalid character class range",
        Err(BAD_ESCAPE) if is_cut_off(pattern) => "trailing backslash at end of expression",
        Err(reason) => reason,
    };
    format!("The regular expression `{pattern}` is invalid: {reason}.")
}

/// Whether a backslash at the end is the only invalid escape.
fn is_cut_off(pattern: &str) -> bool {
    let rest = pattern.strip_suffix('\\');
    rest.is_some_and(|rest| compile_re2(rest).err() != Some(BAD_ESCAPE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reasons_are_those_of_re2j() {
        for (pattern, end) in [
            ("a{,2}", "is valid."),
            ("a)", "regexp/syntax: internal error."),
            (r"\p{Foo}", "invalid character class range."),
            (r"a\", "trailing backslash at end of expression."),
            (r"\y\", "invalid escape sequence."),
        ] {
            assert!(verdict(pattern).ends_with(end), "{}", verdict(pattern));
        }
    }
}
