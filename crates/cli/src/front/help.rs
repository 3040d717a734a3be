//! The short help of the daily commands. Each page has an example, and fits on one screen.

use crate::args::options::Usage;

/// The pages. Each begins with a line that has `==`, its tools and the option of its action, if they have one.
const PAGES: &str = include_str!("help.txt");
const WIDTH: usize = 100;
/// The options that every page names in [`CONNECTION`].
const COMMON: [&str; 3] = ["bootstrap-server", "command-config", "help"];
const CONNECTION: &str =
    "Connection: -b, --bootstrap-server HOST:PORT; --command-config FILE; --profile NAME\n";

/// The tools, the action and the text of each page.
fn pages() -> impl Iterator<Item = (&'static str, Option<&'static str>, &'static str)> {
    PAGES.split("== ").filter_map(|page| {
        let (head, text) = page.split_once('\n')?;
        Some(match head.split_once(" --") {
            Some((tools, action)) => (tools, Some(action), text),
            None => (head, None, text),
        })
    })
}

/// The page for the command line `words` of `tool`, if it has one.
pub(super) fn page(tool: &str, usage: &Usage, words: &[String]) -> Option<String> {
    let parsed = usage.parse(words).ok()?;
    let (_, action, text) = pages().find(|(tools, action, _)| {
        tools.split(' ').any(|it| it == tool) && action.is_none_or(|it| parsed.has(it))
    })?;
    let has = |name: &str| usage.options.iter().any(|it| it.name == name);
    // A line about options that this tool lacks is left out. `groups` passes all options on.
    let applies = |line: &&str| tool == "groups" || options_in(line).all(has);
    let mut page = String::from_iter(text.lines().filter(applies).flat_map(|it| [it, "\n"]));
    page += CONNECTION;
    if action.is_some() {
        let whole = if tool == "groups" {
            "consumer-groups"
        } else {
            tool
        };
        return Some(format!(
            "{page}`ottla {whole} --help` describes all options.\n"
        ));
    }
    let names = usage.options.iter().map(|it| it.name);
    let others = names.filter(|it| !COMMON.contains(it) && options_in(text).all(|own| own != *it));
    let mut line = "Also:".to_owned();
    for name in others {
        if line.len() + name.len() + 3 > WIDTH {
            page.extend([&std::mem::replace(&mut line, " ".to_owned()), "\n"]);
        }
        line.extend([" --", name]);
    }
    Some(format!(
        "{page}{line}\n`ottla console-{tool}r --help` describes all options.\n"
    ))
}

/// The names of the long options in `text`.
fn options_in(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split([' ', ',', '\n', ';', '[', ']']);
    words.filter_map(|it| Some(it.strip_prefix("--")?.trim_end_matches('.')))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{args::syntax::Syntax, front::verbs, tools::definition};

    fn usage(tool: &str) -> &'static Usage {
        match definition(tool).expect("a tool").syntax {
            Syntax::Jopt(usage) => usage,
            _ => panic!("{tool} has another parser"),
        }
    }

    #[test]
    fn each_verb_has_a_page_with_an_example_on_one_screen() {
        let tools = ["topics", "produce", "consume"]
            .into_iter()
            .chain(verbs::GROUP_TOOLS);
        for tool in tools {
            let mut lines = Vec::from_iter(
                verbs::of(tool)
                    .iter()
                    .map(|it| vec![format!("--{}", it.flag)]),
            );
            lines.extend(lines.is_empty().then(Vec::new));
            for words in lines {
                let page = page(tool, usage(tool), &words).expect("a page");
                let fits = page.lines().count() <= 30 && page.lines().all(|it| it.len() <= WIDTH);
                assert!(
                    fits && page.contains("\n  ottla "),
                    "{tool} {words:?}:\n{page}"
                );
            }
        }
    }

    #[test]
    fn pages_name_only_options_that_exist() {
        for (tools, _, text) in pages() {
            let known = Vec::from_iter(tools.split(' ').flat_map(|it| usage(it).options));
            for name in options_in(text) {
                assert!(known.iter().any(|it| it.name == name), "{tools}: --{name}");
            }
        }
    }
}
