//! The timers of a node.

use ottla_protocol::{ApiKey, messages::ProduceRequest, parse_request};
use ottla_types::{Mono, Now};

use crate::{node::Node, partitions::Output};

impl Node {
    /// Runs the periodic work that is due: timeouts of coordinators, reports of log directories, and the check
    /// for followers that lag behind. Never blocks.
    pub fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.coordinators().tick(now.mono, out);
        self.share_partitions().tick(now.mono, out);
        self.partitions.tick(now, out);
        self.grow_internal_topics(now.mono, out);
    }

    /// Whether the response to `frame` must not be sent: it is an `acks=1` write, and the process has paused since its
    /// handling `began`, so that another broker may lead by now.
    #[must_use]
    pub fn is_ack_outdated(&self, frame: &[u8], began: Mono, now: Mono) -> bool {
        self.partitions.pauses().has_paused_since(began, now)
            && parse_request(frame).is_ok_and(|(header, mut body)| {
                ApiKey(header.request_api_key) == ApiKey::PRODUCE
                    && ProduceRequest::decode(&mut body, header.request_api_version)
                        .is_ok_and(|it| it.acks == 1)
            })
    }

    /// When [`Self::tick`] is due.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        let deadlines = [
            self.coordinators().next_deadline(),
            self.share_partitions().next_deadline(),
            self.partitions.next_deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }
}
