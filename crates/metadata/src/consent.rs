//! [`Consent`]: the early decisions that a node allows others to make about it.
//!
//! Kafka's registrations have no field for this, so it is part of the node's incarnation id, which is otherwise random.
//! Bytes 8 to 10 are `fst`, byte 11 has the flags, and bytes 12 to 15 are `ottl`. If bytes 4 to 6 are `ext`, byte 7 has further flags.

use ottla_config::FastFailover;
use ottla_types::Uuid;

const MAY_BE_FENCED: u8 = 1;
const MAY_BE_REMOVED: u8 = 2;
const MAY_BE_REPLACED: u8 = 4;
const HAS_FAST_FAILOVER: u8 = 8;
const KEEPS_SESSION: u8 = 16;
const COMPARES_LOGS: u8 = 32;
const KEEPS_DELETED_TOPICS: u8 = 64;
const SERVES_QUEUES: u8 = 128;
/// The flags of byte 7.
const DELIVERS: u8 = 1;

/// The parts of fast failover to which a registered node has agreed. Apache Kafka's nodes, and Ottla's nodes without
/// fast failover, have agreed to none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Consent(u8, u8);

impl Consent {
    /// The consent that follows from a node's configuration.
    #[must_use]
    pub fn of_config(config: &FastFailover) -> Self {
        let flag = |is_set: bool, flag: u8| if is_set { flag } else { 0 };
        Self(
            flag(config.may_be_fenced, MAY_BE_FENCED)
                | flag(config.may_be_removed, MAY_BE_REMOVED)
                | flag(config.replaces_controller, MAY_BE_REPLACED)
                | flag(config.is_enabled, HAS_FAST_FAILOVER)
                | flag(!config.fences_on_disconnect, KEEPS_SESSION),
            0,
        )
    }

    /// The consent in the incarnation id of a broker or a controller.
    #[must_use]
    pub const fn of(incarnation_id: Uuid) -> Self {
        match incarnation_id.0 {
            [
                ..,
                b'e',
                b'x',
                b't',
                further,
                b'f',
                b's',
                b't',
                flags,
                b'o',
                b't',
                b't',
                b'l',
            ] => Self(flags, further),
            [.., b'f', b's', b't', flags, b'o', b't', b't', b'l'] => Self(flags, 0),
            _ => Self(0, 0),
        }
    }

    /// A random incarnation id with this consent in it. It keeps [`delivers`](Self::delivers) from an earlier stamp.
    #[must_use]
    pub const fn stamp(self, mut incarnation_id: Uuid) -> Uuid {
        if self.1 != 0 {
            let [_, _, _, _, a, b, c, further, ..] = &mut incarnation_id.0;
            [*a, *b, *c, *further] = [b'e', b'x', b't', self.1];
        }
        if let Some(end) = incarnation_id.0.last_chunk_mut() {
            *end = [b'f', b's', b't', self.0, b'o', b't', b't', b'l'];
        }
        incarnation_id
    }

    /// Whether the broker sends frequent heartbeats, and may be fenced before its session ends.
    #[must_use]
    pub const fn may_be_fenced(self) -> bool {
        self.0 & MAY_BE_FENCED != 0
    }

    /// Whether the broker may be removed from an ISR before `replica.lag.time.max.ms`.
    #[must_use]
    pub const fn may_be_removed(self) -> bool {
        self.0 & MAY_BE_REMOVED != 0
    }

    /// Whether the controller may be replaced before `controller.quorum.fetch.timeout.ms`.
    #[must_use]
    pub const fn may_be_replaced(self) -> bool {
        self.0 & MAY_BE_REPLACED != 0
    }

    /// This consent, for a node that [compares logs](Self::compares_logs).
    #[must_use]
    #[doc(hidden)]
    pub const fn with_log_comparison(self) -> Self {
        Self(self.0 | COMPARES_LOGS, self.1)
    }

    /// Whether the node reports the state of its logs as a broker, and elects by such reports as a controller. This
    /// does not depend on fast failover.
    #[must_use]
    #[doc(hidden)]
    pub const fn compares_logs(self) -> bool {
        self.0 & COMPARES_LOGS != 0
    }

    /// This consent, for a node that [keeps deleted topics](Self::keeps_deleted_topics).
    #[must_use]
    #[doc(hidden)]
    pub const fn with_deleted_topics(self) -> Self {
        Self(self.0 | KEEPS_DELETED_TOPICS, self.1)
    }

    /// Whether the node follows the notes about deleted topics, and accepts the return of a topic id.
    #[must_use]
    #[doc(hidden)]
    pub const fn keeps_deleted_topics(self) -> bool {
        self.0 & KEEPS_DELETED_TOPICS != 0
    }

    /// This consent, for a node that applies the retry backoff and the key order of share groups.
    #[must_use]
    #[doc(hidden)]
    pub const fn with_queues(self) -> Self {
        Self(self.0 | SERVES_QUEUES, self.1)
    }

    pub(crate) const fn serves_queues(self) -> bool {
        self.0 & SERVES_QUEUES != 0
    }

    /// This consent, for a node that [delivers](Self::delivers) records.
    #[must_use]
    #[doc(hidden)]
    pub const fn with_delivery(self) -> Self {
        Self(self.0, self.1 | DELIVERS)
    }

    /// Whether the node delivers the records of waiting topics as a broker, and protects them as a controller.
    #[must_use]
    #[doc(hidden)]
    pub const fn delivers(self) -> bool {
        self.1 & DELIVERS != 0
    }

    /// Whether the broker keeps its whole session even if its connection to the controller closes.
    #[must_use]
    pub const fn keeps_session(self) -> bool {
        self.0 & KEEPS_SESSION != 0
    }

    /// Whether the node has fast failover. As a controller, it then knows
    /// [`WITHDRAWN_DIRECTORY`](crate::WITHDRAWN_DIRECTORY).
    #[must_use]
    pub const fn has_fast_failover(self) -> bool {
        self.0 & HAS_FAST_FAILOVER != 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_stamped_id_has_consent() {
        let consent = Consent(MAY_BE_FENCED | MAY_BE_REPLACED, 0);
        let stamped = consent.stamp(Uuid([7; 16]));
        assert_eq!(stamped.0, *b"\x07\x07\x07\x07\x07\x07\x07\x07fst\x05ottl");
        assert_eq!(Consent::of(stamped), consent);
        let delivering = consent.stamp(Consent::default().with_delivery().stamp(stamped));
        assert_eq!(delivering.0, *b"\x07\x07\x07\x07ext\x01fst\x05ottl");
        assert_eq!(Consent::of(delivering), consent.with_delivery());
        for other in [Uuid([0xff; 16]), Uuid(*b"0123456789abottl")] {
            assert_eq!(Consent::of(other), Consent::default());
        }
    }
}
