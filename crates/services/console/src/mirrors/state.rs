//! The verdict on a flow. "Caught up" needs both a running process and a recent report without lag.

use super::reports::Report;
use crate::time_lag::MAX_SKEW_MS;

/// The age up to which a report is current. The mirror writes one every five seconds.
const MAX_AGE_MS: i64 = 20_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Stopped,
    Silent,
    Stuck,
    /// The lag is unknown, for the reason in this sentence.
    Unknown(&'static str),
    Failing,
    Copying,
    CaughtUp,
}

impl State {
    /// `processes` is the number of members of the flow's group, if that is known.
    pub(super) fn of(processes: Option<usize>, report: Option<&Report>, now_ms: i64) -> Self {
        if processes == Some(0) {
            return Self::Stopped;
        }
        let Some(report) = report else {
            return Self::Unknown(
                "No report of the lag could be read. MirrorMaker 2 and older versions of Ottla write none.",
            );
        };
        match (now_ms.saturating_sub(report.time), report.lag) {
            (age, _) if age > MAX_AGE_MS => Self::Silent,
            (age, _) if age < -MAX_SKEW_MS => Self::Unknown(
                "The last report is dated in the future. Check the clocks of the mirror and the console.",
            ),
            _ if report.stuck > 0 => Self::Stuck,
            (_, None) => Self::Unknown("The mirror cannot measure its lag."),
            _ if processes.is_none() => Self::Unknown(
                "The mirror's group is not visible, so the mirror may have stopped since its last report.",
            ),
            _ if !report.problems.is_empty() => Self::Failing,
            _ if report.topic_count == 0 => Self::Unknown(
                "The mirror finds no topic to copy. Check its filters, and its ACLs on the source.",
            ),
            (_, Some(0)) => Self::CaughtUp,
            _ => Self::Copying,
        }
    }

    /// Whether the figures of the report describe the present.
    pub(crate) const fn is_current(self) -> bool {
        !matches!(self, Self::Stopped | Self::Silent | Self::Unknown(_))
    }

    pub(crate) const fn label(self) -> &'static str {
        match self {
            Self::Stopped => "Stopped",
            Self::Silent => "Not reporting",
            Self::Stuck => "Stuck",
            Self::Unknown(_) => "Unknown",
            Self::Failing => "Has errors",
            Self::Copying => "Copying",
            Self::CaughtUp => "Caught up",
        }
    }

    /// The class of its badge.
    pub(crate) const fn tone(self) -> &'static str {
        match self {
            Self::Stopped | Self::Silent | Self::Stuck => "bad",
            Self::Unknown(_) | Self::Failing => "warn",
            Self::Copying => "info",
            Self::CaughtUp => "ok",
        }
    }

    pub(crate) const fn explanation(self) -> Option<&'static str> {
        Some(match self {
            Self::Stopped => {
                "No process of the mirror is connected to this cluster. Nothing is being copied."
            }
            Self::Silent => {
                "The mirror has not reported its lag lately. Its source or this cluster does not answer, or the mirror has stopped, hangs, or was replaced by a program that writes no reports."
            }
            Self::Stuck => {
                "Some partitions have records to copy, but do not advance. The mirror's log has the cause, such as a refused record, an open transaction, or a new topic that waits for the next refresh."
            }
            Self::Unknown(reason) => reason,
            Self::Failing | Self::Copying | Self::CaughtUp => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_running_mirror_with_a_recent_report_is_caught_up() {
        let label = |processes, change: fn(&mut Report)| {
            let mut report = Report {
                lag: Some(0),
                topic_count: 1,
                ..Report::default()
            };
            change(&mut report);
            State::of(processes, Some(&report), MAX_AGE_MS).label()
        };
        assert_eq!(label(Some(1), |_| {}), "Caught up");
        assert_eq!(label(Some(0), |_| {}), "Stopped");
        assert_eq!(label(None, |_| {}), "Unknown");
        assert_eq!(label(Some(1), |it| it.time = -1), "Not reporting");
        assert_eq!(label(None, |it| it.time = i64::MIN), "Not reporting");
        assert_eq!(label(Some(1), |it| it.time = i64::MAX), "Unknown");
        assert_eq!(label(Some(1), |it| it.lag = None), "Unknown");
        assert_eq!(label(Some(1), |it| it.topic_count = 0), "Unknown");
        assert_eq!(label(Some(1), |it| it.lag = Some(3)), "Copying");
        assert_eq!(label(Some(1), |it| it.stuck = 1), "Stuck");
        assert_eq!(
            label(Some(1), |it| it.problems.push("x".into())),
            "Has errors"
        );
        assert_eq!(State::of(Some(1), None, 0).label(), "Unknown");
    }
}
