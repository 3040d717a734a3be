//! Refuses words that belong to no option, such as those of `topics --describe orders`, and guesses the correction.

use ottla_types::text::{Quoted, shell_word};

use super::slips::repeat_of;
use crate::{
    args::{
        options::{Parsed, Takes, Usage},
        slips::{self, Repeat, Slip, has_secret},
        suggest::closest,
        syntax::ACTIONS,
    },
    java::remedies::SEE_HELP,
};

/// Fails if the command line `words` has an operand.
pub(super) fn refuse(
    tool: &str,
    usage: &Usage,
    parsed: &Parsed,
    words: &[String],
) -> Result<(), Slip> {
    let Some(&first) = parsed.operands().first() else {
        return Ok(());
    };
    slips::check_operand(&words[first])?;
    let previous = option_before(parsed, first);
    // The word may be the rest of a password that has a blank.
    let message = match previous {
        _ if !words[..=first].iter().any(|it| has_secret(it)) => {
            format!("{} belongs to no option", Quoted(&words[first]))
        }
        Some(option) => format!("The word after the value of --{option} belongs to no option"),
        None => "A word that may have a secret belongs to no option".to_owned(),
    };
    let is_private = words.iter().any(|it| has_secret(it));
    let remedy = match (correction(tool, usage, parsed, words), previous) {
        (Some(line), _) if !is_private => format!("Did you mean `{line}`?"),
        (_, Some(option)) => {
            format!("If it is a part of the value of --{option}, put the whole value in quotes.")
        }
        _ => SEE_HELP.to_owned(),
    };
    Err(Slip { message, remedy })
}

/// The option whose value is the last word before the operand at `index` that is no operand.
fn option_before(parsed: &Parsed, index: usize) -> Option<&'static str> {
    let before = (0..index).rfind(|it| !parsed.operands().contains(it))?;
    let mut given = parsed.given().iter();
    given.find_map(|it| (it.value_index == Some(before)).then_some(it.name))
}

/// Whether `word` is `HOST:PORT`, and not a time such as `14:30`.
fn is_address(word: &str) -> bool {
    word.rsplit_once(':').is_some_and(|(host, port)| {
        port.parse::<u16>().is_ok() && host.contains(|it: char| !it.is_ascii_digit() && it != ':')
    })
}

/// The command line that was probably meant, if an option can be guessed for each operand.
fn correction(tool: &str, usage: &Usage, parsed: &Parsed, words: &[String]) -> Option<String> {
    let flags = usage.options.iter().filter(|it| it.takes == Takes::Nothing);
    let actions = flags.map(|it| it.name).filter(|it| ACTIONS.contains(it));
    let subject = if tool.ends_with("-groups") {
        "group"
    } else {
        "topic"
    };
    let mut subject = Some(subject)
        .filter(|name| !parsed.has(name) && usage.options.iter().any(|it| it.name == *name));
    let mut corrected = Vec::new();
    let mut awaits_value = false;
    for (index, word) in words.iter().enumerate().filter(|(_, word)| *word != "--") {
        if !std::mem::take(&mut awaits_value) && parsed.operands().contains(&index) {
            if let Some(option) = usage
                .options
                .iter()
                .find(|option| option.name == word.as_str())
            {
                awaits_value = option.takes != Takes::Nothing;
                corrected.push(format!("--{word}"));
                continue;
            }
            let unused = actions.clone().filter(|it| !parsed.has(it));
            if let Some(action) = closest(word, unused) {
                corrected.push(format!("--{action}"));
                continue;
            }
            let previous = option_before(parsed, index);
            let repeated = match previous.map(|option| repeat_of(tool, parsed, option)) {
                Some(Repeat::Entries(separator)) if !word.contains(separator) => return None,
                Some(Repeat::Single) | None => None,
                Some(_) => previous,
            };
            let option = match is_address(word) && !parsed.has("bootstrap-server") {
                true => "bootstrap-server",
                false => repeated.or_else(|| subject.take())?,
            };
            corrected.push(format!("--{option}"));
        }
        corrected.push(shell_word(word));
    }
    Some(format!("ottla {tool} {}", corrected.join(" ")))
}
