//! The error for a setting that probably means something else than it does.

use std::fmt;

use ottla_types::text::Escaped;

/// The place where a static setting is written.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// A line of the configuration file, counted from 1.
    Line(usize),
    /// An environment variable, by its name.
    Variable(String),
}

/// A setting that probably means something else than it does. Its text contains no secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mistake {
    /// The key. It can be a stray line of a secret, so show [`Self::problem`] instead.
    pub key: String,
    /// `None` for an override or a dynamic setting.
    pub origin: Option<Origin>,
    /// A clause that names the setting and its fault.
    pub problem: String,
    /// The sentences that tell how to correct it.
    pub correction: String,
    /// Whether a listener of the dynamic configuration could give the setting its effect.
    pub depends_on_listeners: bool,
    /// The key that the correction suggests in place of the written one.
    meant: Option<String>,
}

impl Mistake {
    pub(crate) fn new(
        key: &str,
        problem: impl Into<String>,
        correction: impl Into<String>,
    ) -> Self {
        Self {
            key: key.to_owned(),
            origin: None,
            problem: problem.into(),
            correction: correction.into(),
            depends_on_listeners: false,
            meant: None,
        }
    }

    /// A mistake whose correction is another key.
    pub(crate) fn meaning(key: &str, problem: String, meant: &str) -> Self {
        Self {
            meant: Some(meant.to_owned()),
            ..Self::new(key, problem, format!("Did you mean {meant}?"))
        }
    }

    /// Sets the origin. For a variable, a suggested key is spelt as a variable too.
    pub(crate) fn locate(&mut self, origin: Option<Origin>) {
        if let (Some(Origin::Variable(name)), Some(meant)) = (&origin, &self.meant) {
            let prefix = if name.starts_with("KAFKA_CFG_") {
                "KAFKA_CFG_"
            } else {
                "KAFKA_"
            };
            let rest = meant
                .replace('_', "__")
                .replace('-', "___")
                .replace('.', "_");
            self.correction = format!("Did you mean {prefix}{}?", rest.to_uppercase());
        }
        self.origin = origin;
    }

    /// The origin and the problem, as one sentence.
    #[must_use]
    pub fn finding(&self) -> String {
        let problem = Escaped(&self.problem);
        match &self.origin {
            Some(Origin::Line(line)) => format!("On line {line} of the file, {problem}."),
            Some(Origin::Variable(name)) => format!("In {}, {problem}.", Escaped(name)),
            None => format!("{problem}."),
        }
    }
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.finding(), Escaped(&self.correction))
    }
}

impl std::error::Error for Mistake {}
