//! The examples in a page of the manual.

/// The commands in the `console` blocks of `page`, each with the output that follows it.
pub(crate) fn examples(page: &str) -> Vec<(&str, String)> {
    let mut examples: Vec<(&str, String)> = Vec::new();
    for block in page.split("```console\n").skip(1) {
        for line in block.lines().take_while(|line| *line != "```") {
            match line.strip_prefix("$ ") {
                Some(command) => examples.push((command, String::new())),
                None => examples
                    .last_mut()
                    .unwrap()
                    .1
                    .push_str(&format!("{line}\n")),
            }
        }
    }
    examples
}

/// Whether `output` is `shown`, where `...` stands for any text. White space does not count.
pub(crate) fn matches(shown: &str, output: &str) -> bool {
    let dense = |text: &str| text.split_whitespace().collect::<String>();
    let (shown, output) = (dense(shown), dense(output));
    let mut parts = shown.split("...").collect::<Vec<_>>().into_iter();
    let (first, last) = (parts.next().unwrap(), parts.next_back());
    let mut rest = output.strip_prefix(first);
    for part in parts {
        rest = rest.and_then(|rest| Some(rest.split_once(part)?.1));
    }
    rest.is_some_and(|rest| last.map_or(rest.is_empty(), |last| rest.ends_with(last)))
}
