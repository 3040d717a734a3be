//! The regular expressions of `pattern` and `patternProperties`.
//!
//! A pattern runs in linear time on a lazy DFA of `regex-automata`. Backtracking is left for look-around, back references,
//! atomic groups and automata that would be too large. The engines in `jsonschema` are not used, since they cannot be stopped.

mod automata;
mod backtrack;
mod class;
mod compile;
mod parse;
#[cfg(test)]
mod tests;
mod translate;

use std::sync::Arc;

use self::compile::{Instruction, Program};
pub(super) use self::{automata::Automata, class::Properties};
use super::{
    budget::{Budget, Stop},
    excerpt,
};

/// The steps of backtracking for any one string, so that a short one cannot use the budget of a large record.
const BACKTRACKING_STEPS: usize = 1_000_000;

/// The further steps for each byte of the string.
const BACKTRACKING_STEPS_PER_BYTE: usize = 20;

#[derive(Debug)]
pub(super) struct Pattern {
    source: Arc<str>,
    /// A stored schema may have a pattern that only Java reads. It fails when it is needed.
    program: Result<Program, &'static str>,
    /// Whether the pattern is free of look-around, back references and atomic groups.
    is_regular: bool,
}

impl Pattern {
    pub(super) fn new(source: &str, properties: &mut Properties) -> Self {
        let program = parse::parse(source, properties).map(Program::new);
        let backtracks = |it: &Instruction| {
            matches!(
                it,
                Instruction::Inner { .. } | Instruction::Reference { .. }
            )
        };
        Self {
            source: source.into(),
            is_regular: program
                .as_ref()
                .is_ok_and(|it| !it.code.iter().any(backtracks)),
            program,
        }
    }

    pub(super) fn source(&self) -> &str {
        &self.source
    }

    pub(super) fn error(&self) -> Option<String> {
        let problem = self.program.as_ref().err()?;
        Some(self.describe(problem))
    }

    fn describe(&self, problem: &str) -> String {
        format!("The pattern {} has {problem}", excerpt(&self.source))
    }

    /// Whether the pattern matches anywhere in `text`.
    pub(super) fn is_match(
        &self,
        text: &str,
        automata: &mut Automata,
        budget: &mut Budget,
    ) -> Result<bool, Stop> {
        let program = (self.program.as_ref())
            .map_err(|problem| Stop::Keyword(self.describe(problem).into()))?;
        budget.steps(2)?;
        if self.is_regular
            && let Some(found) = automata.is_match(&self.source, text, budget)?
        {
            return Ok(found);
        }
        let limit = BACKTRACKING_STEPS_PER_BYTE
            .saturating_mul(text.len())
            .saturating_add(BACKTRACKING_STEPS);
        let steps = limit.min(budget.left());
        let mut share = Budget::new(steps);
        let found = backtrack::is_match(program, text, &mut share);
        budget.steps(steps - share.left())?;
        match found {
            Err(_) if steps == limit => {
                let problem = format!(
                    "reached the limit of backtracking for a string of {} bytes",
                    text.len()
                );
                Err(Stop::Keyword(self.describe(&problem).into()))
            }
            found => found,
        }
    }
}
