//! The work that one comparison or one check of a record may do.

/// The reason why a comparison or a check ended without a result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    /// The budget is used up.
    Steps,
    /// Subschemas are applied within each other too deeply.
    Depth,
    /// A keyword cannot be evaluated, for the given reason.
    Keyword(Box<str>),
}

/// The cost of one step, such as applying a subschema, in units of reading one byte.
const STEP: usize = 16;

#[derive(Debug)]
pub(super) struct Budget {
    left: usize,
}

impl Budget {
    pub(super) const fn new(steps: usize) -> Self {
        Self {
            left: steps.saturating_mul(STEP),
        }
    }

    /// The steps that remain.
    pub(super) const fn left(&self) -> usize {
        self.left / STEP
    }

    /// Pays for work that is done anyway, as far as the budget goes.
    pub(super) const fn deduct(&mut self, steps: usize) {
        self.left = self.left.saturating_sub(steps.saturating_mul(STEP));
    }

    pub(super) fn steps(&mut self, count: usize) -> Result<(), Stop> {
        self.bytes(count.saturating_mul(STEP))
    }

    pub(super) fn bytes(&mut self, count: usize) -> Result<(), Stop> {
        self.left = self.left.checked_sub(count).ok_or(Stop::Steps)?;
        Ok(())
    }

    /// Pays for one step that looks up or copies `name`.
    pub(super) fn name(&mut self, name: &str) -> Result<(), Stop> {
        self.bytes(STEP + name.len())
    }
}
