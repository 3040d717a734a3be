//! [`HealthReport`]: the problems that the subsystems of a broker know of, as they are sent to Ottla's tools.
//!
//! The report travels in a tagged field of DescribeLogDirs, by the rules of [`scrub_report`](crate::broker::scrub_report). A
//! problem is text, so a tool also shows those of subsystems that are newer than the tool.

use ottla_types::{BrokerId, Saturate, WallMs, extensions::tags};
use ottla_wire::{DecodeError, Reader, Writer};

const VERSION: u8 = 1;
/// The longest text in a report. Longer ones are cut.
const MAX_TEXT_BYTES: usize = 2000;

/// The state of one broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HealthReport {
    /// The broker that answered.
    pub broker: BrokerId,
    /// The time on its clock.
    pub clock: WallMs,
    /// At most [`Self::MAX_PROBLEMS`] problems, the most severe first.
    pub problems: Vec<Problem>,
}

/// The effect of a problem on clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The problem concerns a feature that no client is known to use.
    Notice = 0,
    /// Clients may be affected, now or later.
    Degraded = 1,
    /// Clients are refused, or wait.
    Failing = 2,
}

/// A state of a subsystem that an operator should know of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The effect on clients.
    pub severity: Severity,
    /// Whether the problem is an observed effect, whose cause the broker does not know.
    pub is_symptom: bool,
    /// A clause for a headline, such as `transactions cannot end`. It names no resource of a user.
    pub brief: String,
    /// Sentences with the details and the remedy.
    pub text: String,
}

/// The reason why a report cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum HealthReportError {
    /// The report is from a later release.
    #[error("the broker's health report has the unknown version {0}")]
    Version(u8),
    /// The bytes are not a report.
    #[error("the broker's health report is malformed: {0}")]
    Malformed(#[from] DecodeError),
}

impl HealthReport {
    /// The tag in the request and in the response.
    pub const TAG: u32 = tags::HEALTH_REPORT;
    /// The value of the tag in a request.
    pub const QUESTION: &[u8] = &[VERSION];
    /// The most problems that are sent or read.
    pub const MAX_PROBLEMS: usize = 100;

    /// Whether a client that sent `question` can read the result of [`Self::encode`].
    #[must_use]
    pub fn answers(question: &[u8]) -> bool {
        question.first().is_some_and(|newest| *newest >= VERSION)
    }

    /// The value of the tag in a response.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut w = Writer::new();
        w.put_slice(&[VERSION]);
        w.varint(self.broker.0);
        w.varlong(self.clock.0);
        let problems = self.problems.iter().take(Self::MAX_PROBLEMS);
        w.uvarint(problems.len().saturate());
        for problem in problems {
            let mut entry = Writer::new();
            entry.i8(problem.severity as i8);
            entry.bool(problem.is_symptom);
            entry.block(cut(&problem.brief).as_bytes());
            entry.block(cut(&problem.text).as_bytes());
            w.block(&entry.into_vec());
        }
        w.into_vec()
    }

    /// Reads the value of the tag in a response.
    ///
    /// # Errors
    /// If the version is unknown, or the bytes are malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, HealthReportError> {
        let r = &mut Reader::new(bytes);
        match r.i8()?.cast_unsigned() {
            VERSION => {}
            other => return Err(HealthReportError::Version(other)),
        }
        let (broker, clock) = (BrokerId(r.varint()?), WallMs(r.varlong()?));
        let mut problems = Vec::new();
        for _ in (0..r.uvarint()?).take(Self::MAX_PROBLEMS) {
            let entry = &mut Reader::new(r.block()?);
            problems.push(Problem {
                severity: match entry.i8()? {
                    0 => Severity::Notice,
                    1 => Severity::Degraded,
                    _ => Severity::Failing,
                },
                is_symptom: entry.bool()?,
                brief: text(entry)?,
                text: text(entry)?,
            });
        }
        Ok(Self {
            broker,
            clock,
            problems,
        })
    }
}

fn cut(text: &str) -> &str {
    &text[..text.floor_char_boundary(MAX_TEXT_BYTES)]
}

fn text(r: &mut Reader<'_>) -> Result<String, DecodeError> {
    Ok(cut(&String::from_utf8_lossy(r.block()?)).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_is_stable_and_may_grow() {
        let report = HealthReport {
            broker: BrokerId(2),
            clock: WallMs(5),
            problems: vec![Problem {
                severity: Severity::Failing,
                is_symptom: true,
                brief: "a".to_owned(),
                text: "B".to_owned(),
            }],
        };
        let bytes = [1, 4, 10, 1, 6, 2, 1, 1, b'a', 1, b'B'];
        assert_eq!(report.encode(), bytes);
        assert!((0..bytes.len()).all(|end| HealthReport::decode(&bytes[..end]).is_err()));
        let grown = [1, 4, 10, 1, 7, 2, 1, 1, b'a', 1, b'B', 9, 9];
        assert_eq!(HealthReport::decode(&grown), Ok(report));
        assert_eq!(
            HealthReport::decode(&[2]),
            Err(HealthReportError::Version(2))
        );
    }
}
