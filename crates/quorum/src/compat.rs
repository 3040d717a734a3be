//! Names from earlier releases, in which this crate was part of `ottla_node`. See `docs/develop/compatibility.md`.

// Not a type alias, through which variants cannot be imported.
#[deprecated(note = "renamed to `FileVersion`")]
pub use crate::quorum_state::FileVersion as Form;
use crate::{OpaqueCommand, Quorum, lifecycle::Lifecycle};

/// The former name of [`OpaqueCommand`].
#[deprecated(note = "renamed to `OpaqueCommand`")]
pub type RaftCall = OpaqueCommand;

impl Quorum {
    /// Whether the controlled shutdown has ended. Unlike [`Self::is_shut_down`], ignores the time limit.
    #[deprecated(note = "use `is_shut_down`")]
    #[must_use]
    pub fn has_left(&self) -> bool {
        self.lifecycle.as_ref().is_none_or(Lifecycle::is_shut_down)
    }
}
