//! Links that silently drop all packets, as TCP experiences them.
//!
//! No connection is closed, and no message is lost. The sender retransmits at growing intervals, so the messages
//! arrive in order with the first retransmission after the link works again.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_types::Mono;

use super::{ConnectionId, Parcel};

/// Linux's first retransmission timeouts for data and for a handshake. Each further one is twice as long.
const FIRST_TIMEOUT: Duration = Duration::from_millis(200);
const FIRST_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(1);

/// One direction of a connection: its id, and whether the messages go to the server.
pub(in crate::world) type Stream = (ConnectionId, bool);

/// One direction of a link: the indexes of the sender and of the receiver.
pub(in crate::world) type Way = (usize, usize);

/// The messages of a stream that wait for a retransmission.
#[derive(Debug)]
struct Backlog {
    way: Way,
    parcels: Vec<Parcel>,
    timeout: Duration,
    retransmits_at: Mono,
}

/// The result of a retransmission.
pub(in crate::world) enum Retransmission {
    /// The link is still blocked. The next attempt is at this time.
    Again(Mono),
    /// The messages reach the node with this index.
    Arrived(usize, Vec<Parcel>),
    /// The connection no longer exists.
    Obsolete,
}

#[derive(Debug, Default)]
pub(in crate::world) struct Blocks {
    ways: BTreeSet<Way>,
    backlogs: BTreeMap<Stream, Backlog>,
}

impl Blocks {
    pub(in crate::world) fn set(&mut self, way: Way, is_blocked: bool) {
        if is_blocked {
            self.ways.insert(way);
        } else {
            self.ways.remove(&way);
        }
    }

    pub(super) fn clear(&mut self) {
        self.ways.clear();
    }

    pub(super) fn contains(&self, way: Way) -> bool {
        self.ways.contains(&way)
    }

    /// Whether a message has to wait, for its link or behind earlier messages.
    pub(super) fn delays(&self, stream: Stream, way: Way) -> bool {
        self.contains(way) || self.backlogs.contains_key(&stream)
    }

    /// Keeps a message. Returns the time of the first retransmission if no other message of the stream waits.
    pub(super) fn keep(
        &mut self,
        now: Mono,
        (stream, way): (Stream, Way),
        parcel: Parcel,
    ) -> Option<Mono> {
        let timeout = match parcel {
            Parcel::Connect(_) | Parcel::Accepted(_) => FIRST_HANDSHAKE_TIMEOUT,
            _ => FIRST_TIMEOUT,
        };
        let backlog = self.backlogs.entry(stream).or_insert_with(|| Backlog {
            way,
            parcels: Vec::new(),
            timeout,
            retransmits_at: now + timeout,
        });
        backlog.parcels.push(parcel);
        (backlog.parcels.len() == 1).then_some(backlog.retransmits_at)
    }

    pub(in crate::world) fn retransmit(&mut self, now: Mono, stream: Stream) -> Retransmission {
        let backlog = self.backlogs.get_mut(&stream);
        let Some(backlog) = backlog.filter(|it| it.retransmits_at == now) else {
            return Retransmission::Obsolete;
        };
        if self.ways.contains(&backlog.way) {
            backlog.timeout *= 2;
            backlog.retransmits_at = now + backlog.timeout;
            return Retransmission::Again(backlog.retransmits_at);
        }
        let (receiver, parcels) = (backlog.way.1, std::mem::take(&mut backlog.parcels));
        self.backlogs.remove(&stream);
        Retransmission::Arrived(receiver, parcels)
    }

    /// Drops the messages of a connection.
    pub(super) fn forget(&mut self, connection_id: ConnectionId) {
        self.backlogs.retain(|(id, _), _| *id != connection_id);
    }
}

#[cfg(test)]
mod tests {
    use ottla_interbroker::LinkId;

    use super::*;

    #[test]
    fn messages_arrive_in_order_with_the_first_retransmission_after_healing() {
        let (id, way) = ((0, LinkId(7)), (0, 1));
        let (stream, mut blocks) = ((id, true), Blocks::default());
        blocks.set(way, true);
        assert!(blocks.delays(stream, way) && !blocks.delays((id, false), (1, 0)));
        let first = blocks.keep(Mono(0), (stream, way), Parcel::Request(id, vec![1]));
        assert_eq!(first, Some(Mono::from_ms(200)));
        let again = blocks.retransmit(Mono::from_ms(200), stream);
        assert!(matches!(again, Retransmission::Again(at) if at == Mono::from_ms(600)));

        blocks.set(way, false);
        assert!(blocks.delays(stream, way), "nothing overtakes the backlog");
        let second = blocks.keep(Mono::from_ms(300), (stream, way), Parcel::Hangup(id));
        assert_eq!(second, None);
        let Retransmission::Arrived(1, parcels) = blocks.retransmit(Mono::from_ms(600), stream)
        else {
            panic!("the messages have not arrived");
        };
        assert!(matches!(
            parcels[..],
            [Parcel::Request(..), Parcel::Hangup(_)]
        ));
        assert!(!blocks.delays(stream, way));
    }
}
