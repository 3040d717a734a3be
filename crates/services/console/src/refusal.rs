//! A form that was refused: the values that the visitor typed, and the error that the form shows when it returns.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::{error::Error, form::Fields};

/// The fields that never return to a page.
const SECRETS: [&str; 3] = ["csrf", "password", "repeated"];

pub(crate) struct Refusal {
    pub(crate) fields: Fields,
    error: Error,
    is_shown: AtomicBool,
}

impl Refusal {
    pub(crate) fn new(fields: Fields, error: Error) -> Self {
        Self {
            fields: fields.without(|name| SECRETS.contains(&name)),
            error,
            is_shown: AtomicBool::new(false),
        }
    }

    /// The error, if it blames `field`, or whatever it blames without a `field`. Only the first such call gets it, so a page shows
    /// it once, and a visitor who goes back after correcting the form no longer sees it.
    pub(crate) fn take_error(&self, field: Option<&str>) -> Option<&Error> {
        let is_wanted = field.is_none() || field == self.error.field.as_deref();
        (is_wanted && !self.is_shown.swap(true, Ordering::Relaxed)).then_some(&self.error)
    }

    pub(crate) fn bytes(&self) -> usize {
        let fields = self.fields.iter();
        let sizes = fields.map(|(name, value)| size_of::<[String; 2]>() + name.len() + value.len());
        sizes.sum::<usize>() + self.error.message.len()
    }
}
