//! Splits Rust source into tokens, nested by their brackets. Comments are left out, and so is the text of literals.

/// A token, or a pair of brackets with the tokens between them.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Token<'a> {
    /// A name, keyword, number or lifetime, and its byte position in the source.
    Word(&'a str, usize),
    /// `::`, `->`, or any other single punctuation mark.
    Mark(&'a str),
    /// A string or character literal.
    Literal,
    /// The opening bracket, and the content. Angle brackets are marks.
    Group(char, Vec<Self>),
}

impl<'a> Token<'a> {
    /// Whether this is the word or mark `text`.
    pub(super) fn is(&self, text: &str) -> bool {
        matches!(self, Self::Word(it, _) | Self::Mark(it) if *it == text)
    }

    pub(super) fn word(&self) -> Option<&'a str> {
        match self {
            Self::Word(word, _) => Some(word),
            _ => None,
        }
    }

    /// The content, if this is a group with the opening bracket `bracket`.
    pub(super) fn inside(&self, bracket: char) -> Option<&[Self]> {
        match self {
            Self::Group(open, tokens) if *open == bracket => Some(tokens),
            _ => None,
        }
    }
}

/// The tokens of a file. `None` if a bracket, comment or literal is not closed.
pub(super) fn parse(source: &str) -> Option<Vec<Token<'_>>> {
    let (mut tokens, mut enclosing) = (Vec::new(), Vec::new());
    let mut rest = source.trim_start();
    while let Some(first) = rest.chars().next() {
        let mut length = first.len_utf8();
        if rest.starts_with("//") {
            length = rest.find('\n').unwrap_or(rest.len());
        } else if rest.starts_with("/*") {
            length = comment_length(rest)?;
        } else if starts_literal(rest) {
            length = literal_length(rest)?;
            tokens.push(Token::Literal);
        } else if matches!(first, '(' | '[' | '{') {
            enclosing.push((first, std::mem::take(&mut tokens)));
        } else if matches!(first, ')' | ']' | '}') {
            let (open, outer) = enclosing.pop()?;
            let content = std::mem::replace(&mut tokens, outer);
            tokens.push(Token::Group(open, content));
        } else if is_in_word(first) || first == '\'' {
            length = if rest.starts_with("r#") { 2 } else { length };
            let tail = &rest[length..];
            length += tail.find(|it| !is_in_word(it)).unwrap_or(tail.len());
            tokens.push(Token::Word(&rest[..length], source.len() - rest.len()));
        } else {
            if rest.starts_with("::") || rest.starts_with("->") {
                length = 2;
            }
            tokens.push(Token::Mark(&rest[..length]));
        }
        rest = rest[length..].trim_start();
    }
    enclosing.is_empty().then_some(tokens)
}

/// With `$`, the variables of a macro are words too.
fn is_in_word(character: char) -> bool {
    character.is_alphanumeric() || matches!(character, '_' | '$')
}

/// The length of the block comment at the start of `text`, with the comments that are nested in it.
fn comment_length(text: &str) -> Option<usize> {
    let (mut depth, mut at) = (1_usize, 2);
    while depth > 0 {
        match text.as_bytes().get(at..at + 2)? {
            b"/*" => (depth, at) = (depth + 1, at + 2),
            b"*/" => (depth, at) = (depth - 1, at + 2),
            _ => at += 1,
        }
    }
    Some(at)
}

/// The prefix of `b"text"` or `b'x'` needs no care, since it passes as a word of its own.
fn starts_literal(text: &str) -> bool {
    match text.as_bytes() {
        [b'"', ..] | [b'\'', b'\\', ..] => true,
        // A lifetime has no closing quote.
        [b'\'', ..] => text.chars().nth(2) == Some('\''),
        [b'r', rest @ ..] | [b'b' | b'c', b'r', rest @ ..] => {
            rest.iter().find(|it| **it != b'#') == Some(&b'"')
        }
        _ => false,
    }
}

fn literal_length(text: &str) -> Option<usize> {
    let bytes = text.as_bytes();
    if let quote @ (b'"' | b'\'') = *bytes.first()? {
        let mut at = 1;
        while *bytes.get(at)? != quote {
            at += if bytes[at] == b'\\' { 2 } else { 1 };
        }
        return Some(at + 1);
    }
    let (prefix, rest) = text.split_once('"')?;
    let end = format!("\"{}", prefix.trim_start_matches(char::is_alphabetic));
    Some(prefix.len() + 1 + rest.find(&end)? + end.len())
}

/// The tokens of a type or a signature that are outside angle brackets, with their indexes.
pub(super) fn outside_angles<'t, 'a>(
    tokens: &'t [Token<'a>],
) -> impl Iterator<Item = (usize, &'t Token<'a>)> {
    let mut depth = 0_usize;
    tokens.iter().enumerate().filter(move |(_, token)| {
        depth += usize::from(token.is("<"));
        let is_outside = depth == 0;
        depth = depth.saturating_sub(token.is(">").into());
        is_outside
    })
}

/// The parts of a list of parameters or generic arguments. The list ends with `tokens`, or at a `>` that closes nothing in it.
pub(super) fn split_list<'t, 'a>(tokens: &'t [Token<'a>]) -> Vec<&'t [Token<'a>]> {
    let close = outside_angles(tokens).find(|(_, it)| it.is(">"));
    let tokens = &tokens[..close.map_or(tokens.len(), |(at, _)| at)];
    let commas = outside_angles(tokens).filter(|(_, it)| it.is(","));
    let (mut parts, mut start) = (Vec::new(), 0);
    for end in commas.map(|(at, _)| at).chain([tokens.len()]) {
        parts.push(&tokens[start..end]);
        start = end + 1;
    }
    parts.retain(|it| !it.is_empty());
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(source: &str) -> Vec<&str> {
        let tokens = parse(source).unwrap();
        tokens.iter().filter_map(Token::word).collect()
    }

    #[test]
    fn comments_and_literals_hide_their_brackets_and_words() {
        let source = r####"
            one // no ( "
            two /* no /* ) */ no */ "no \" ( \\" three
            r"no \" br##"no "# ("## four '(' '\'' '"' 'é' 'a r#fn"####;
        let expected = ["one", "two", "three", "four", "'a", "r#fn"];
        assert_eq!(words(source), expected);
    }

    #[test]
    fn unclosed_source_is_refused() {
        for source in ["(", ")", "\"a", "\"\\", "r#\"a\"", "/* /* */"] {
            assert_eq!(parse(source), None, "{source}");
        }
    }
}
