//! Finds the signatures of the functions in a source file, without those of tests.

use super::tokens::{Token, outside_angles, split_list};

/// The signature of a function.
pub(super) struct Function<'a> {
    pub(super) name: &'a str,
    /// The byte position of the name in the file.
    pub(super) position: usize,
    /// The block that the function is a member of.
    pub(super) owner: Option<Owner<'a>>,
    /// The pattern of each parameter, without its type.
    pub(super) patterns: Vec<&'a [Token<'a>]>,
    /// The return type.
    pub(super) output: &'a [Token<'a>],
}

/// A trait or an `impl` block.
#[derive(Clone, Copy)]
pub(super) struct Owner<'a> {
    /// The name of the trait that is declared, or of the type that is implemented.
    pub(super) name: &'a str,
    pub(super) implements_trait: bool,
    pub(super) body: &'a [Token<'a>],
}

/// All functions in the tokens of a file, including nested ones and those in macros.
pub(super) fn find<'a>(file: &'a [Token<'a>]) -> Vec<Function<'a>> {
    let mut found = Vec::new();
    visit(file, None, &mut found);
    found
}

/// The names of the modules that a file declares as `#[cfg(test)] mod name;`.
pub(super) fn test_modules<'a>(file: &'a [Token<'a>]) -> impl Iterator<Item = &'a str> {
    let tests = items(file).filter(|it| is_test(it));
    tests.filter_map(|item| match item {
        [.., keyword, name, end] if keyword.is("mod") && end.is(";") => name.word(),
        _ => None,
    })
}

/// The name and the type of each `type` item directly in a file or a block.
pub(super) fn aliases<'a>(
    block: &'a [Token<'a>],
) -> impl Iterator<Item = (&'a str, &'a [Token<'a>])> {
    items(block).filter_map(|item| {
        let (name, rest) = after(item, "type")?.split_first()?;
        let (at, _) = outside_angles(rest).find(|(_, it)| it.is("="))?;
        Some((name.word()?, rest[at + 1..].split_last()?.1))
    })
}

fn visit<'a>(block: &'a [Token<'a>], owner: Option<Owner<'a>>, found: &mut Vec<Function<'a>>) {
    for item in items(block).filter(|it| !is_test(it)) {
        let function = function(item, owner);
        // In a function's signature, `impl` begins a type.
        let opened = function.is_none().then(|| opened_by(item)).flatten();
        found.extend(function);
        for token in item {
            if let Token::Group(_, content) = token {
                visit(content, opened, found);
            }
        }
    }
}

/// Splits a block into items and statements, each with its attributes. One ends with a semicolon or with braces.
fn items<'a>(block: &'a [Token<'a>]) -> impl Iterator<Item = &'a [Token<'a>]> {
    block.chunk_by(|token, next| match token {
        // These braces are a generic argument, as in `Array<{ N + 1 }>`.
        Token::Group('{', _) => next.is(">") || next.is(","),
        _ => !token.is(";"),
    })
}

/// Whether an item has `#[test]`, or a `#[cfg]` that holds only in tests.
fn is_test(item: &[Token<'_>]) -> bool {
    let attributes = item.windows(2).filter(|pair| pair[0].is("#"));
    let mut attributes = attributes.filter_map(|pair| pair[1].inside('['));
    attributes.any(|attribute| match attribute {
        [name, Token::Group(_, condition)] if name.is("cfg") => needs_test(condition),
        [.., name] => name.is("test"),
        [] => false,
    })
}

fn needs_test(condition: &[Token<'_>]) -> bool {
    match condition {
        [name] => name.is("test"),
        [name, Token::Group(_, parts)] if name.is("all") => {
            split_list(parts).into_iter().any(needs_test)
        }
        _ => false,
    }
}

fn function<'a>(item: &'a [Token<'a>], owner: Option<Owner<'a>>) -> Option<Function<'a>> {
    // The `fn` of a pointer type has no name after it.
    let [Token::Word(name, position), rest @ ..] = after(item, "fn")? else {
        return None;
    };
    let (at, parameters) = outside_angles(rest).find_map(|(at, it)| Some((at, it.inside('(')?)))?;
    let patterns = split_list(parameters).into_iter();
    // The last token is the body, or a semicolon.
    let (_, output) = rest[at + 1..].split_last()?;
    Some(Function {
        name,
        position: *position,
        owner,
        patterns: patterns.map(|it| before(it, ":")).collect(),
        output: before(output, "where"),
    })
}

/// The trait or `impl` block that an item is, if it is one.
fn opened_by<'a>(item: &'a [Token<'a>]) -> Option<Owner<'a>> {
    let (body, header) = item.split_last()?;
    let (name, implements_trait) = if let Some(rest) = after(header, "trait") {
        (rest.first()?.word()?, false)
    } else {
        let rest = before(after(header, "impl")?, "where");
        let words = Vec::from_iter(outside_angles(rest).filter_map(|(_, it)| it.word()));
        // For a type without a name, such as a slice, this is the name of the trait.
        let name = words.iter().rfind(|it| **it != "for")?;
        (*name, words.contains(&"for"))
    };
    Some(Owner {
        name,
        implements_trait,
        body: body.inside('{')?,
    })
}

/// The tokens after the first `keyword`.
fn after<'a>(tokens: &'a [Token<'a>], keyword: &str) -> Option<&'a [Token<'a>]> {
    let at = tokens.iter().position(|it| it.is(keyword))?;
    Some(&tokens[at + 1..])
}

/// The tokens before the first `end`, or else all of them.
fn before<'a>(tokens: &'a [Token<'a>], end: &str) -> &'a [Token<'a>] {
    tokens.split(|it| it.is(end)).next().unwrap_or_default()
}
