//! Responses that consist of several packets, so that a round trip carries more than the transport's largest packet.
//!
//! Each packet of a burst is a valid response for its own position. The follower joins those that continue its log or its
//! download, and asks again for the rest. It chooses the length of the next burst by the number of packets that arrived.

use std::collections::BTreeMap;

use ottla_types::{ErrorCode, Mono, Saturate};

use super::{log::DiskLog, packet::Payload};
use crate::machine::{FetchResponse, FetchSnapshotResponse, Input, Request, RequestId, Response};

/// The most bytes of records or of a snapshot in a packet. Even as JSON, such a packet fits a UDP datagram.
const PAYLOAD_BYTES: usize = 8 << 10;
/// The most packets of a response. They carry 1 MiB.
pub(super) const PACKET_COUNT_MAX: usize = 128;

/// A response with its data.
pub(super) type Piece = (Response, Payload);

/// Adds the records or the bytes that `response` announces, in at most `window` packets.
pub(super) fn split(log: &DiskLog, response: Response, window: usize) -> Vec<Piece> {
    let window = window.clamp(1, PACKET_COUNT_MAX);
    let mut pieces = match response {
        Response::Fetch(fetch) => split_records(log, fetch, window),
        Response::FetchSnapshot(part) if part.outcome.error.is_none() => {
            split_snapshot(log, part, window)
        }
        Response::FetchSnapshot(_)
        | Response::Vote { .. }
        | Response::BeginQuorumEpoch(_)
        | Response::EndQuorumEpoch(_) => Vec::new(),
    };
    if pieces.is_empty() {
        pieces.push((response, Payload::default()));
    }
    let count = pieces.len();
    pieces.iter_mut().for_each(|it| it.1.packet_count = count);
    pieces
}

fn split_records(log: &DiskLog, mut fetch: FetchResponse, window: usize) -> Vec<Piece> {
    let mut pieces = Vec::new();
    let mut total_bytes = 0;
    while let Some(from) = fetch.records_from
        && pieces.len() < window
        && total_bytes < window * PAYLOAD_BYTES
    {
        let mut payload = Payload::default();
        let mut bytes = 0;
        for entry in log.entries_from(from) {
            if bytes > 0 && bytes + entry.stored_bytes() > PAYLOAD_BYTES {
                break;
            }
            bytes += entry.stored_bytes();
            payload.entries.push(entry.clone());
        }
        let next = from.plus(payload.entries.len().saturate());
        pieces.push((Response::Fetch(fetch), payload));
        fetch.records_from = (from < next && next < log.end()).then_some(next);
        total_bytes += bytes;
    }
    pieces
}

fn split_snapshot(log: &DiskLog, mut part: FetchSnapshotResponse, window: usize) -> Vec<Piece> {
    let sealed = log.sealed_snapshot(part.snapshot);
    let rest = sealed.and_then(|it| it.get(part.position.saturate()..));
    let Some((sealed, rest)) = sealed.zip(rest.filter(|it| !it.is_empty())) else {
        part.outcome.error = match sealed {
            Some(_) => ErrorCode::POSITION_OUT_OF_RANGE,
            None => ErrorCode::SNAPSHOT_NOT_FOUND,
        };
        return vec![(Response::FetchSnapshot(part), Payload::default())];
    };
    part.size = sealed.len().saturate();
    let piece = |bytes: &[u8]| {
        part.position += std::mem::replace(&mut part.length, bytes.len().saturate());
        let payload = Payload {
            part: bytes.to_vec(),
            ..Payload::default()
        };
        (Response::FetchSnapshot(part), payload)
    };
    rest.chunks(PAYLOAD_BYTES).take(window).map(piece).collect()
}

/// The follower's side of the bursts. A follower has one request for data at a time.
#[derive(Debug)]
pub(super) struct Collector {
    /// The number of packets to ask for.
    window: usize,
    /// The latest request for data, and the offset or the byte at which its response begins.
    awaited: Option<(RequestId, u64)>,
    /// The packets of that response, by their positions.
    pieces: BTreeMap<u64, Piece>,
    /// The time at which the missing packets count as lost.
    deadline: Option<Mono>,
}

impl Collector {
    pub(super) const fn new() -> Self {
        Self {
            window: PACKET_COUNT_MAX / 2,
            awaited: None,
            pieces: BTreeMap::new(),
            deadline: None,
        }
    }

    pub(super) const fn window(&self) -> usize {
        self.window
    }

    pub(super) const fn next_deadline(&self) -> Option<Mono> {
        self.deadline
    }

    /// Takes note of a request that this node sends.
    pub(super) fn await_response(&mut self, id: RequestId, request: &Request) {
        let start = match request {
            Request::Fetch(fetch) => fetch.offset.0.cast_unsigned(),
            Request::FetchSnapshot(part) => part.position,
            Request::Vote(_) | Request::BeginQuorumEpoch(_) | Request::EndQuorumEpoch(_) => return,
        };
        self.awaited = Some((id, start));
        self.pieces.clear();
        self.deadline = None;
    }

    /// Takes a packet of a response, and waits for the next one until `deadline`. Returns the response once it is whole.
    pub(super) fn add(
        &mut self,
        id: RequestId,
        piece: Piece,
        deadline: Mono,
    ) -> Option<(Input, Payload)> {
        let count = piece.1.packet_count;
        let is_awaited = self.awaited.is_some_and(|it| it.0 == id);
        let Some(position) = position_of(&piece.0, &piece.1).filter(|_| is_awaited) else {
            let (response, payload) = piece;
            return (count <= 1).then_some((Input::Response { id, response }, payload));
        };
        self.pieces.insert(position, piece);
        self.deadline = Some(deadline);
        if self.pieces.len() < count {
            return None;
        }
        self.window = PACKET_COUNT_MAX.min(self.window + self.window / 4 + 1);
        self.join()
    }

    /// Gives up the missing packets if that is due, and returns the response that the others make.
    pub(super) fn expire(&mut self, now: Mono) -> Option<(Input, Payload)> {
        self.deadline.filter(|due| *due <= now)?;
        self.window = self.pieces.len();
        self.join()
    }

    fn join(&mut self) -> Option<(Input, Payload)> {
        self.deadline = None;
        let mut pieces = std::mem::take(&mut self.pieces);
        let (id, start) = self.awaited.take()?;
        let Some((mut response, mut payload)) = pieces.remove(&start) else {
            return Some((Input::RequestFailed { id }, Payload::default()));
        };
        while let Some((_, next)) = pieces.remove(&start.saturating_add(payload.length())) {
            payload.entries.extend(next.entries);
            payload.part.extend(next.part);
        }
        if let Response::FetchSnapshot(part) = &mut response {
            part.length = payload.part.len().saturate();
        }
        Some((Input::Response { id, response }, payload))
    }
}

/// The offset or the byte at which the data of a packet begins; `None` if it has no data.
fn position_of(response: &Response, payload: &Payload) -> Option<u64> {
    let position = match response {
        Response::Fetch(fetch) => fetch.records_from?.0.cast_unsigned(),
        Response::FetchSnapshot(part) => part.position,
        Response::Vote { .. } | Response::BeginQuorumEpoch(_) | Response::EndQuorumEpoch(_) => {
            return None;
        }
    };
    (payload.length() > 0).then_some(position)
}
