//! The matcher for the patterns that no automaton can run, such as those with look-around or back references.
//!
//! It pays for every move. Its program is linear in the size of the pattern, since repetitions are counted and not unrolled.

use super::{
    class,
    compile::{Instruction, Program},
    parse::{Anchor, Group, Repeat},
};
use crate::json::budget::{Budget, Stop};

/// The cost of one instruction, in bytes of a [`Budget`].
const INSTRUCTION: usize = 4;

/// The entries of the backtracking stack, which have 32 bytes each.
const MAX_FRAMES: usize = 2_000_000;

/// The value of a register that holds no position.
const UNSET: usize = usize::MAX;

/// Whether `program` matches anywhere in `text`.
pub(super) fn is_match(program: &Program, text: &str, budget: &mut Budget) -> Result<bool, Stop> {
    budget.bytes(program.registers)?;
    let mut matcher = Matcher {
        code: &program.code,
        text,
        budget,
        registers: vec![UNSET; program.registers],
        frames: Vec::new(),
    };
    let anchored = matches!(program.code[0], Instruction::Anchor(Anchor::Start));
    let last = if anchored { 0 } else { text.len() };
    let leading = if anchored {
        Vec::new()
    } else {
        leading_runs(&program.code, matcher.budget)?
    };
    let cost: usize = leading.iter().map(|it| it.cost()).sum();
    for start in (0..=last).filter(|&start| text.is_char_boundary(start)) {
        matcher.budget.bytes(cost)?;
        let is_covered = !leading.is_empty()
            && matcher
                .read(start, true)
                .is_some_and(|(before, _)| leading.iter().all(|it| it.contains(before)));
        if !is_covered && matcher.run(0, start, false)?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The classes of the unlimited runs with which a pattern and its leading look-aheads all begin, as in `(?=.*a).*b`. If such a
/// pattern fails before a character of all these classes, it also fails after it.
fn leading_runs<'a>(
    code: &'a [Instruction],
    budget: &mut Budget,
) -> Result<Vec<&'a class::Class>, Stop> {
    budget.bytes(code.len())?;
    if code
        .iter()
        .any(|it| matches!(it, Instruction::Reference { .. }))
    {
        return Ok(Vec::new());
    }
    let (mut classes, mut at) = (Vec::new(), 0);
    loop {
        match &code[at..] {
            [Instruction::Save(_), ..] => at += 1,
            [
                Instruction::Inner {
                    group:
                        Group::Look {
                            behind: false,
                            negated: false,
                        },
                    exit,
                },
                Instruction::Run {
                    class,
                    max: usize::MAX,
                    ..
                },
                ..,
            ] => {
                classes.push(class);
                at = *exit;
            }
            [
                Instruction::Run {
                    class,
                    max: usize::MAX,
                    ..
                },
                ..,
            ] => {
                classes.push(class);
                return Ok(classes);
            }
            [Instruction::Accept] => return Ok(classes),
            _ => return Ok(Vec::new()),
        }
    }
}

/// The index of an instruction, and a byte offset in the text.
type State = (usize, usize);

/// An entry of the backtracking stack.
enum Frame {
    Retry(State),
    /// A run of single characters, which can give back one at a time until it ends at `floor`.
    Shorten {
        state: State,
        floor: usize,
    },
    Restore {
        register: usize,
        value: usize,
    },
}

struct Matcher<'a> {
    code: &'a [Instruction],
    text: &'a str,
    budget: &'a mut Budget,
    registers: Vec<usize>,
    frames: Vec<Frame>,
}

impl Matcher<'_> {
    /// Runs from `start` to the next `Accept`, and returns the offset there. A look-behind reads `backward`.
    fn run(&mut self, start: usize, at: usize, backward: bool) -> Result<Option<usize>, Stop> {
        let base = self.frames.len();
        let mut state = (start, at);
        while !matches!(self.code[state.0], Instruction::Accept) {
            self.budget.bytes(INSTRUCTION)?;
            if self.frames.len() > MAX_FRAMES {
                return Err(Stop::Steps);
            }
            let next = self.step(state, backward)?;
            match next.or_else(|| self.backtrack(base, backward)) {
                Some(next) => state = next,
                None => return Ok(None),
            }
        }
        // The choices of a finished match are final, but its captures are undone if the caller backtracks.
        self.budget.bytes(self.frames.len() - base)?;
        let mut own = self.frames.split_off(base);
        own.retain(|frame| matches!(frame, Frame::Restore { .. }));
        self.frames.append(&mut own);
        Ok(Some(state.1))
    }

    fn backtrack(&mut self, base: usize, backward: bool) -> Option<State> {
        while self.frames.len() > base {
            match self.frames.pop()? {
                Frame::Retry(state) => return Some(state),
                Frame::Restore { register, value } => self.registers[register] = value,
                Frame::Shorten { state, floor } => {
                    let state = (state.0, self.read(state.1, !backward)?.1);
                    if state.1 != floor {
                        self.frames.push(Frame::Shorten { state, floor });
                    }
                    return Some(state);
                }
            }
        }
        None
    }

    /// The character after or before `at`, and the offset beyond it.
    fn read(&self, at: usize, backward: bool) -> Option<(char, usize)> {
        if backward {
            let character = self.text.get(..at)?.chars().next_back()?;
            Some((character, at - character.len_utf8()))
        } else {
            let character = self.text.get(at..)?.chars().next()?;
            Some((character, at + character.len_utf8()))
        }
    }

    fn set(&mut self, register: usize, value: usize) {
        let value = std::mem::replace(&mut self.registers[register], value);
        self.frames.push(Frame::Restore { register, value });
    }

    /// Executes one instruction. `None` means that this attempt has failed.
    fn step(&mut self, (index, at): State, backward: bool) -> Result<Option<State>, Stop> {
        let next = index + 1;
        Ok(match self.code[index] {
            Instruction::Accept => Some((index, at)),
            Instruction::Run {
                ref class,
                min,
                max,
            } => self.take_run(class, (min, max), (next, at), backward)?,
            Instruction::Anchor(anchor) => self.is_at(anchor, at).then_some((next, at)),
            Instruction::Jump(target) => Some((target, at)),
            Instruction::Fork(other) => {
                self.frames.push(Frame::Retry((other, at)));
                Some((next, at))
            }
            Instruction::Save(register) => {
                self.set(register, at);
                Some((next, at))
            }
            Instruction::Reset(counter) => {
                self.set(counter, 0);
                Some((next, at))
            }
            Instruction::Count(counter) => {
                self.set(counter, self.registers[counter].saturating_add(1));
                self.set(counter + 1, at);
                Some((next, at))
            }
            Instruction::Loop {
                counter,
                repeat,
                exit,
            } => Some(self.repeat(counter, repeat, (next, at), (exit, at))),
            Instruction::Reference { group, fold } => {
                let end = self.take_capture(group, fold, at, backward)?;
                end.map(|end| (next, end))
            }
            Instruction::Inner { group, exit } => match group {
                Group::Look { behind, negated } => {
                    let found = self.run(next, at, behind)?.is_some();
                    (found != negated).then_some((exit, at))
                }
                _ => self.run(next, at, backward)?.map(|end| (exit, end)),
            },
        })
    }

    fn take_run(
        &mut self,
        class: &class::Class,
        (min, max): (usize, usize),
        (next, mut at): State,
        backward: bool,
    ) -> Result<Option<State>, Stop> {
        let (mut count, mut floor) = (0, at);
        while count < max {
            self.budget.bytes(class.cost())?;
            match self.read(at, backward) {
                Some((character, beyond)) if class.contains(character) => at = beyond,
                _ => break,
            }
            count += 1;
            if count == min {
                floor = at;
            }
        }
        let state = (next, at);
        if count > min {
            self.frames.push(Frame::Shorten { state, floor });
        }
        Ok((count >= min).then_some(state))
    }

    /// Chooses between another round of a loop and its exit.
    fn repeat(&mut self, counter: usize, repeat: Repeat, body: State, exit: State) -> State {
        let count = self.registers[counter];
        let was_empty = count > 0 && self.registers[counter + 1] == body.1;
        if count < repeat.min {
            return body;
        }
        if count >= repeat.max || was_empty {
            return exit;
        }
        let (first, second) = if repeat.lazy {
            (exit, body)
        } else {
            (body, exit)
        };
        self.frames.push(Frame::Retry(second));
        first
    }

    /// Matches the text of a group again. A group that has not matched is empty, as in ECMA-262.
    fn take_capture(
        &mut self,
        group: usize,
        fold: bool,
        at: usize,
        backward: bool,
    ) -> Result<Option<usize>, Stop> {
        let (one, other) = (self.registers[2 * group], self.registers[2 * group + 1]);
        let captured = self.text.get(one.min(other)..one.max(other)).unwrap_or("");
        self.budget.bytes(captured.len())?;
        let end = match backward {
            true => at.checked_sub(captured.len()),
            false => Some(at + captured.len()),
        };
        Ok(end.filter(|&end| {
            let found = self.text.get(at.min(end)..at.max(end));
            found
                .is_some_and(|text| text == captured || fold && text.eq_ignore_ascii_case(captured))
        }))
    }

    fn is_at(&self, anchor: Anchor, at: usize) -> bool {
        let [after, before] = [false, true].map(|backward| Some(self.read(at, backward)?.0));
        let is_word =
            |side: Option<char>| side.is_some_and(|c| c.is_ascii_alphanumeric() || c == '_');
        match anchor {
            Anchor::Start => before.is_none(),
            Anchor::End => after.is_none(),
            Anchor::LastLineEnd => matches!(self.text.get(at..), Some("" | "\n" | "\r" | "\r\n")),
            Anchor::LineStart => before.is_none_or(class::is_line_break),
            Anchor::LineEnd => after.is_none_or(class::is_line_break),
            Anchor::Boundary => is_word(before) != is_word(after),
            Anchor::NoBoundary => is_word(before) == is_word(after),
        }
    }
}
