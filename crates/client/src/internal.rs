//! Parts of the client that only Ottla's other crates need. They may change in any release.

pub use crate::{
    admin::{
        acls::supported_operations,
        drained::drain_mark,
        offsets::{LIST_OFFSETS, request as list_offsets_request},
        partitions::{
            leaders::{Answers, LeaderCall},
            requests::{by_topic, longer},
        },
        transactions::producers::producers,
    },
    cluster::Topics,
    coordinator::{Coordinator, millis},
    record_requests::fetch_partition,
};

pub mod clock {
    pub use crate::clock::{after, random, wall_ms};
}

pub mod coordinator_topics {
    pub use crate::admin::coordinator_topics::{OFFSETS, SHARE_STATE, TRANSACTIONS};
}

pub mod direct {
    pub use crate::admin::direct::{GroupOffsets, group_offsets, list_groups, list_offsets};
}

pub mod log_dirs {
    pub use crate::admin::partitions::log_dirs::described;
}

pub mod quorum {
    pub use crate::admin::cluster::quorum::{described, request};
}

pub mod reassignments {
    pub use crate::admin::partitions::reassignments::{listed, without};
}

pub mod scrub {
    pub use crate::admin::scrub::{ask, reported};
}

pub mod throttles {
    pub use crate::admin::partitions::throttles::{
        Changes, LOG_DIR_RATE_KEY, RATE_KEYS, REPLICA_KEYS, list_entry, senders_and_receivers,
    };
}
