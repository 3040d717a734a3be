//! The verdict at the top of the screen of `ottla top`.

use ottla_advisor::health::{Health, Status};
use ratatui::{
    style::{Style, Stylize as _},
    text::{Line, Span},
};

/// The headline with its age, then the findings as far as `height` lines of `width` cells allow.
pub(super) fn lines(health: &Health, width: usize, height: usize) -> Vec<Line<'static>> {
    let style = match health.status {
        Status::Healthy => Style::new().green(),
        Status::Failing => Style::new().red(),
        _ => Style::new().yellow(),
    };
    let headline = Line::from(vec![
        Span::styled(health.headline().to_owned(), style.bold()),
        format!("  Checked {} s ago.", health.age().as_secs()).dim(),
    ]);
    let diagnosis = &health.diagnosis;
    let findings = diagnosis.findings.iter().map(|it| &it.text);
    let mut details = Vec::from_iter(
        findings
            .chain(&diagnosis.notes)
            .flat_map(|it| wrapped(it, width)),
    );
    let has_steps = diagnosis.findings.iter().any(|it| !it.steps.is_empty());
    let is_cut = details.len() >= height || has_steps;
    details.truncate(height.saturating_sub(1 + usize::from(is_cut)));
    let more = is_cut
        .then(|| Line::from("Run `ottla health` for all findings and the next commands.").dim());
    let details = details.into_iter().map(Line::from);
    [headline].into_iter().chain(details).chain(more).collect()
}

/// `text`, broken at spaces into lines of at most `width` characters. A longer word gets a line of its own.
fn wrapped(text: &str, width: usize) -> Vec<String> {
    let mut lines = Vec::<String>::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.chars().count() + 1 + word.chars().count() <= width => {
                line.extend([" ", word])
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_broken_at_spaces() {
        assert_eq!(wrapped("Broker 2 is down.", 8), ["Broker 2", "is down."]);
        assert_eq!(wrapped("a long-word", 0), ["a", "long-word"]);
    }
}
