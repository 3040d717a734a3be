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
