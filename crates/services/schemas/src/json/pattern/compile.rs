//! Turns a parsed pattern into instructions.

use super::{
    class::Class,
    parse::{Anchor, Expression, Group, Parsed, Repeat},
};

#[derive(Debug)]
pub(super) enum Instruction {
    /// The end of the pattern, or of an `Inner` group.
    Accept,
    /// As many characters of a class as possible.
    Run {
        class: Class,
        min: usize,
        max: usize,
    },
    Anchor(Anchor),
    Jump(usize),
    /// Continues, and tries the given instruction after a failure.
    Fork(usize),
    /// Stores the offset in a register.
    Save(usize),
    /// Sets the counter of a loop to 0.
    Reset(usize),
    /// Chooses between the next instruction and `exit`.
    Loop {
        counter: usize,
        repeat: Repeat,
        exit: usize,
    },
    /// Begins a round: increments the counter, and stores the offset in the register after it.
    Count(usize),
    Reference {
        group: usize,
        fold: bool,
    },
    /// A look-around or an atomic group, which is matched on its own.
    Inner {
        group: Group,
        exit: usize,
    },
}

#[derive(Debug)]
pub(super) struct Program {
    /// Ends with `Accept`.
    pub(super) code: Vec<Instruction>,
    /// Two for each capturing group, and then two for each loop.
    pub(super) registers: usize,
}

impl Program {
    pub(super) fn new(parsed: Parsed) -> Self {
        let mut program = Self {
            code: Vec::new(),
            registers: 2 * parsed.groups,
        };
        program.add(parsed.expression, false);
        program.code.push(Instruction::Accept);
        program.code.shrink_to_fit();
        program
    }

    fn add(&mut self, expression: Expression, backward: bool) {
        match expression {
            Expression::Class(class) => self.add_run(class, 1, 1),
            Expression::Anchor(anchor) => self.code.push(Instruction::Anchor(anchor)),
            Expression::Reference { group, fold } => {
                self.code.push(Instruction::Reference { group, fold });
            }
            Expression::Sequence(mut parts) => {
                if backward {
                    parts.reverse();
                }
                for part in parts {
                    self.add(part, backward);
                }
            }
            Expression::Choice(branches) => self.add_choice(branches, backward),
            Expression::Group(group, inner) => self.add_group(group, *inner, backward),
            Expression::Repeat(repeat, inner) => match *inner {
                Expression::Class(class) if !repeat.lazy => {
                    self.add_run(class, repeat.min, repeat.max);
                }
                inner => self.add_loop(repeat, inner, backward),
            },
        }
    }

    fn add_run(&mut self, class: Class, min: usize, max: usize) {
        self.code.push(Instruction::Run { class, min, max });
    }

    /// Leaves room for an instruction whose target is not yet known.
    fn reserve(&mut self) -> usize {
        self.code.push(Instruction::Accept);
        self.code.len() - 1
    }

    fn add_choice(&mut self, mut branches: Vec<Expression>, backward: bool) {
        let last = branches.pop();
        let mut jumps = Vec::new();
        for branch in branches {
            let fork = self.reserve();
            self.add(branch, backward);
            jumps.push(self.reserve());
            self.code[fork] = Instruction::Fork(self.code.len());
        }
        if let Some(last) = last {
            self.add(last, backward);
        }
        for jump in jumps {
            self.code[jump] = Instruction::Jump(self.code.len());
        }
    }

    fn add_group(&mut self, group: Group, inner: Expression, backward: bool) {
        match group {
            Group::Plain => self.add(inner, backward),
            Group::Capture(number) => {
                self.code.push(Instruction::Save(2 * number));
                self.add(inner, backward);
                self.code.push(Instruction::Save(2 * number + 1));
            }
            Group::Atomic | Group::Look { .. } => {
                let start = self.reserve();
                let backward = match group {
                    Group::Look { behind, .. } => behind,
                    _ => backward,
                };
                self.add(inner, backward);
                self.code.push(Instruction::Accept);
                let exit = self.code.len();
                self.code[start] = Instruction::Inner { group, exit };
            }
        }
    }

    fn add_loop(&mut self, repeat: Repeat, inner: Expression, backward: bool) {
        let counter = self.registers;
        self.registers += 2;
        self.code.push(Instruction::Reset(counter));
        let start = self.reserve();
        self.code.push(Instruction::Count(counter));
        self.add(inner, backward);
        self.code.push(Instruction::Jump(start));
        self.code[start] = Instruction::Loop {
            counter,
            repeat,
            exit: self.code.len(),
        };
    }
}
