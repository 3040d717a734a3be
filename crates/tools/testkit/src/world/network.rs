//! The simulated network between the nodes: connections keep the order of messages, delay them, and fail at any time.

mod blocks;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt,
    time::Duration,
};

use ottla_interbroker::{LinkEvent, LinkId, LinkOrder};
use ottla_node::ReplicaFetchers;
use ottla_protocol::{ApiKey, parse_request};
use ottla_types::{BrokerEpoch, BrokerId, Mono, RequestToken, SplitMix64};

use self::blocks::Blocks;
pub(super) use self::blocks::{Retransmission, Stream};
use super::{Bug, Defect, layout::place_of};
use crate::{Answer, TestNode};

/// The port of the brokers' listeners.
const BROKER_PORT: u16 = 9092;

/// The delay of a node's metadata fetches while they are slow. It is too short for a timeout.
const METADATA_DELAY: Duration = Duration::from_millis(1_200);

/// Identifies a connection: the index of the node that has opened it, and its id there.
type ConnectionId = (usize, LinkId);

/// A message that arrives at a node.
#[derive(Clone, Debug, Hash)]
pub(super) enum Parcel {
    /// Another node opens a connection.
    Connect(ConnectionId),
    /// A request of another node.
    Request(ConnectionId, Vec<u8>),
    /// The connection is open.
    Accepted(ConnectionId),
    /// A response.
    Response(ConnectionId, Vec<u8>),
    /// The connection is closed.
    Closed(ConnectionId),
    /// The connection is closed on which this broker has sent its heartbeats.
    Lost(BrokerId, BrokerEpoch),
    /// The other node has closed its connection.
    Hangup(ConnectionId),
    /// A request of a client that no longer waits for the response.
    Abandoned(Vec<u8>),
}

impl Parcel {
    const fn stream(&self) -> Option<Stream> {
        match self {
            Self::Connect(id) | Self::Request(id, _) | Self::Hangup(id) => Some((*id, true)),
            Self::Accepted(id) | Self::Response(id, _) | Self::Closed(id) => Some((*id, false)),
            Self::Lost(..) | Self::Abandoned(_) => None,
        }
    }
}

impl fmt::Display for Parcel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(((client, link), _)) = self.stream() {
            write!(f, "connection n{}/{:x}: ", client + 1, link.0)?;
        }
        match self {
            Self::Connect(_) => write!(f, "connect"),
            Self::Request(_, frame) => match parse_request(frame) {
                Ok((header, _)) => write!(f, "{}", ApiKey(header.request_api_key).name()),
                Err(error) => write!(f, "{error}"),
            },
            Self::Accepted(_) => write!(f, "accepted"),
            Self::Response(_, frame) => write!(f, "response of {} bytes", frame.len()),
            Self::Closed(_) => write!(f, "closed by the server"),
            Self::Hangup(_) => write!(f, "closed by the client"),
            Self::Lost(broker, _) => write!(f, "the process of broker {broker} has ended"),
            Self::Abandoned(_) => write!(f, "abandoned request of a client"),
        }
    }
}

/// The fate of a message at the end of its way.
pub(super) enum Passage {
    Arrives(Parcel),
    /// Its link is blocked. The first message of a stream that waits has the time of the first retransmission.
    Blocked(Option<(Mono, Stream)>),
}

#[derive(Debug)]
struct Connection {
    server: usize,
    /// Whether the requests are for the listener of the broker, not that of the controller.
    is_of_broker: bool,
    /// The broker that sends its heartbeats on this connection.
    broker: Option<(BrokerId, BrokerEpoch)>,
    /// The client's log start in its last fetch, if the injected defect needs it.
    log_start: Option<i64>,
    /// Requests without a response, in order, each with its API and version.
    pending: VecDeque<(RequestToken, (ApiKey, i16))>,
    /// Whether the server has closed the connection without the client knowing. The response to its next request is a
    /// reset.
    is_closed_by_server: bool,
    /// Whether the client has closed the connection. The server still gets the requests that were sent before.
    is_closed_by_client: bool,
    /// When the last message arrives at the client and at the server. Later ones must arrive after it.
    last: [Mono; 2],
}

#[derive(Debug)]
pub(super) struct Network {
    random: SplitMix64,
    connections: BTreeMap<ConnectionId, Connection>,
    /// Pairs of nodes of which the second receives nothing from the first.
    cut: BTreeSet<(usize, usize)>,
    pub(super) blocks: Blocks,
    /// The shortest and the longest time that a message takes, in microseconds. With `None`, most take up to 2 ms, and
    /// some a hundred times that.
    latency_us: Option<(u64, u64)>,
    /// The node whose replica fetchers neither send nor receive anything.
    stalled: Option<usize>,
    /// The node that gets the responses to its metadata fetches late.
    behind: Option<usize>,
    /// So many of a thousand requests close their connection.
    loss: u64,
    bug: Option<Bug>,
    defect: Option<Defect>,
}

impl Network {
    pub(super) fn new(seed: u64, bug: Option<Bug>, defect: Option<Defect>) -> Self {
        Self {
            random: SplitMix64::new(seed),
            connections: BTreeMap::new(),
            cut: BTreeSet::new(),
            blocks: Blocks::default(),
            latency_us: None,
            stalled: None,
            behind: None,
            loss: 0,
            bug,
            defect,
        }
    }

    /// Isolates a node from all others, in one direction or in both.
    pub(super) fn cut(&mut self, place: usize, count: usize) {
        let way = self.random.below(3);
        for other in (0..count).filter(|other| *other != place) {
            if way != 0 {
                self.cut.insert((place, other));
            }
            if way != 1 {
                self.cut.insert((other, place));
            }
        }
    }

    pub(super) const fn stall_fetchers(&mut self, place: usize) {
        self.stalled = Some(place);
    }

    pub(super) const fn resume_fetchers(&mut self) {
        self.stalled = None;
    }

    pub(super) const fn delay_metadata(&mut self, place: usize) {
        self.behind = Some(place);
    }

    pub(super) const fn set_loss(&mut self, loss: u64) {
        self.loss = loss;
    }

    pub(super) const fn set_latency(&mut self, latency_us: (u64, u64)) {
        self.latency_us = Some(latency_us);
    }

    pub(super) fn heal(&mut self) {
        self.blocks.clear();
        self.cut.clear();
        self.stalled = None;
        self.behind = None;
        self.loss = 0;
    }

    /// When a message arrives that is sent now; `None` if it is lost.
    fn arrival(&mut self, now: Mono, connection_id: ConnectionId, to_server: bool) -> Option<Mono> {
        let (least, most) = self.latency_us.unwrap_or_else(|| {
            let is_slow = self.random.below(50) == 0;
            (50, if is_slow { 200_000 } else { 2_000 })
        });
        let delay = Duration::from_micros(least + self.random.below(most - least + 1));
        let connection = self.connections.get_mut(&connection_id)?;
        if connection.is_closed_by_client && !to_server {
            return None;
        }
        let (client, server) = (connection_id.0, connection.server);
        let way = if to_server {
            (client, server)
        } else {
            (server, client)
        };
        let is_stalled = self.stalled == Some(client) && ReplicaFetchers::owns(connection_id.1);
        if is_stalled || self.cut.contains(&way) {
            return None;
        }
        let last = connection.last.get_mut(usize::from(to_server))?;
        *last = (now + delay).max(*last + Duration::from_nanos(1));
        Some(*last)
    }

    /// Decides whether a message gets through to its node, and keeps it for a retransmission if not.
    pub(super) fn pass(&mut self, now: Mono, place: usize, parcel: Parcel) -> Passage {
        if let Parcel::Lost(broker, _) = parcel
            && self.blocks.contains((place_of(broker.0), place))
        {
            return Passage::Blocked(None);
        }
        let route = parcel.stream().and_then(|stream @ (id, to_server)| {
            let server = self.connections.get(&id)?.server;
            Some((stream, (if to_server { id.0 } else { server }, place)))
        });
        match route.filter(|(stream, way)| self.blocks.delays(*stream, *way)) {
            Some(route) => {
                let retransmits_at = self.blocks.keep(now, route, parcel);
                Passage::Blocked(retransmits_at.map(|time| (time, route.0)))
            }
            None => Passage::Arrives(parcel),
        }
    }

    /// Carries out the orders of a node for its connections, and sends its responses.
    pub(super) fn collect(
        &mut self,
        now: Mono,
        place: usize,
        node: &mut TestNode,
    ) -> Vec<(Mono, usize, Parcel)> {
        let mut parcels = Vec::new();
        for order in node.take_link_orders() {
            match order {
                LinkOrder::Connect { link, address } => {
                    let id = address
                        .host
                        .strip_prefix('n')
                        .and_then(|id| id.parse().ok());
                    let server = id.map_or(usize::MAX, |id: usize| id - 1);
                    let connection = Connection {
                        server,
                        broker: None,
                        log_start: None,
                        is_of_broker: address.port == BROKER_PORT,
                        pending: VecDeque::new(),
                        is_closed_by_server: false,
                        is_closed_by_client: false,
                        last: [Mono(0); 2],
                    };
                    let connection_id = (place, link);
                    self.connections.insert(connection_id, connection);
                    let arrival = self.arrival(now, connection_id, true);
                    parcels
                        .extend(arrival.map(|time| (time, server, Parcel::Connect(connection_id))));
                }
                LinkOrder::Send { link, frame } => {
                    let connection_id = (place, link);
                    let frame = frame.to_vec().expect("requests have no file ranges");
                    let frame = frame.get(4..).unwrap_or_default().to_vec();
                    let changed = self.bug.and_then(|bug| bug.spoil_request(&frame));
                    let changed = changed.or_else(|| self.defect?.spoil_request(&frame));
                    let frame = changed.unwrap_or(frame);
                    if self.random.below(1000) < self.loss {
                        parcels.extend(self.end(now, connection_id));
                    } else if let Some(time) = self.arrival(now, connection_id, true)
                        && let Some(connection) = self.connections.get(&connection_id)
                    {
                        parcels.push((
                            time,
                            connection.server,
                            Parcel::Request(connection_id, frame),
                        ));
                    }
                }
                LinkOrder::Close { link } => parcels.extend(self.hang_up(now, (place, link))),
            }
        }
        let served: Vec<ConnectionId> = self
            .connections
            .iter()
            .filter(|(_, connection)| connection.server == place && !connection.pending.is_empty())
            .map(|(connection_id, _)| *connection_id)
            .collect();
        for connection_id in served {
            parcels.extend(self.answer(now, connection_id, node));
        }
        parcels
    }

    /// Sends the responses on one connection that are ready and next in order.
    fn answer(
        &mut self,
        now: Mono,
        connection_id: ConnectionId,
        node: &mut TestNode,
    ) -> Vec<(Mono, usize, Parcel)> {
        let mut parcels = Vec::new();
        while let Some((token, asked)) = self
            .connections
            .get(&connection_id)
            .and_then(|it| it.pending.front().copied())
            && let Some(answer) = node.answer(token)
        {
            if let Some(connection) = self.connections.get_mut(&connection_id) {
                connection.pending.pop_front();
            }
            match answer {
                Answer::Response(response) => {
                    let frame = response.frame.get(4..).unwrap_or_default().to_vec();
                    if self.bug.is_some_and(|bug| bug.loses(asked.0)) {
                        continue;
                    }
                    let changed = self.bug.and_then(|bug| bug.spoil_response(asked, &frame));
                    let changed = changed.or_else(|| {
                        let log_start = self.connections.get(&connection_id)?.log_start;
                        self.defect?.spoil_response(asked, log_start, &frame)
                    });
                    let frame = changed.unwrap_or(frame);
                    let is_late = self.behind == Some(connection_id.0)
                        && asked.0 == ApiKey::FETCH
                        && !ReplicaFetchers::owns(connection_id.1);
                    let sent = if is_late { now + METADATA_DELAY } else { now };
                    let arrival = self.arrival(sent, connection_id, false);
                    parcels.extend(arrival.map(|time| {
                        (
                            time,
                            connection_id.0,
                            Parcel::Response(connection_id, frame),
                        )
                    }));
                }
                Answer::None => {}
                Answer::Closed => {
                    parcels.extend(self.end(now, connection_id));
                    break;
                }
            }
        }
        parcels
    }

    /// Closes the client side of a connection. The server is told, unless the network loses that message.
    fn hang_up(&mut self, now: Mono, connection_id: ConnectionId) -> Option<(Mono, usize, Parcel)> {
        let Some(time) = self.arrival(now, connection_id, true) else {
            self.remove(connection_id);
            return None;
        };
        let connection = self.connections.get_mut(&connection_id)?;
        connection.is_closed_by_client = true;
        Some((time, connection.server, Parcel::Hangup(connection_id)))
    }

    /// Removes a connection if its client has closed it.
    fn remove_closed(&mut self, connection_id: ConnectionId) -> Option<Connection> {
        // A restarted client may use the id again.
        let is_closed = self.connections.get(&connection_id)?.is_closed_by_client;
        is_closed.then(|| self.remove(connection_id))?
    }

    fn remove(&mut self, connection_id: ConnectionId) -> Option<Connection> {
        self.blocks.forget(connection_id);
        self.connections.remove(&connection_id)
    }

    /// Closes a connection. The client is told, unless the network between them is down.
    fn end(&mut self, now: Mono, connection_id: ConnectionId) -> Option<(Mono, usize, Parcel)> {
        let way = (
            self.connections.get(&connection_id)?.server,
            connection_id.0,
        );
        let arrival = self.arrival(now, connection_id, false);
        let Some(time) = arrival.filter(|_| !self.blocks.contains(way)) else {
            self.close_silently(connection_id);
            return None;
        };
        self.remove(connection_id);
        Some((time, connection_id.0, Parcel::Closed(connection_id)))
    }

    /// Closes the server side of a connection without telling the client.
    fn close_silently(&mut self, connection_id: ConnectionId) {
        if let Some(connection) = self.connections.get_mut(&connection_id) {
            connection.is_closed_by_server = true;
            connection.pending.clear();
        }
    }

    /// Delivers a message to its node.
    pub(super) fn deliver(&mut self, node: &mut TestNode, parcel: Parcel) {
        match parcel {
            Parcel::Connect(_) => {}
            Parcel::Request(connection_id, frame) => {
                let connection = self.connections.get_mut(&connection_id);
                if let Some(connection) = connection.filter(|it| !it.is_closed_by_server) {
                    let header = parse_request(&frame).map(|(header, _)| header);
                    let header = header.expect("a node sends requests");
                    let asked = (ApiKey(header.request_api_key), header.request_api_version);
                    let token = if connection.is_of_broker {
                        node.put_frame(&frame)
                    } else {
                        node.put_of_peer(&frame)
                    };
                    connection.broker = node.take_heard().or(connection.broker);
                    connection.log_start = self.defect.and_then(|it| it.log_start_in(&frame));
                    connection.pending.push_back((token, asked));
                }
            }
            Parcel::Accepted((_, link)) => node.tell_link(link, LinkEvent::Connected),
            Parcel::Response((_, link), frame) => node.tell_link(link, LinkEvent::Frame(frame)),
            Parcel::Closed((_, link)) => node.tell_link(link, LinkEvent::Closed),
            Parcel::Lost(broker, epoch) => node.tell_lost(broker, epoch),
            Parcel::Hangup(connection_id) => {
                let connection = self.remove_closed(connection_id);
                if let Some(connection) = connection.filter(|it| !it.is_closed_by_server) {
                    for (token, _) in connection.pending {
                        node.cancel(token);
                    }
                    if let Some((broker, epoch)) = connection.broker {
                        node.tell_lost(broker, epoch);
                    }
                }
            }
            Parcel::Abandoned(frame) => {
                let token = node.put_frame(&frame);
                node.cancel(token);
            }
        }
    }

    /// The immediate answer of the operating system to a message, if the process of the node runs.
    pub(super) fn accept(&mut self, now: Mono, parcel: &Parcel) -> Option<(Mono, usize, Parcel)> {
        match parcel {
            Parcel::Connect(connection_id) => {
                let arrival = self.arrival(now, *connection_id, false);
                arrival.map(|time| (time, connection_id.0, Parcel::Accepted(*connection_id)))
            }
            Parcel::Request(connection_id, _)
                if self
                    .connections
                    .get(connection_id)
                    .is_some_and(|it| it.is_closed_by_server) =>
            {
                self.end(now, *connection_id)
            }
            _ => None,
        }
    }

    /// The answer of the operating system to a message, if the process of the node does not run.
    pub(super) fn refuse(&mut self, now: Mono, parcel: &Parcel) -> Vec<(Mono, usize, Parcel)> {
        match parcel {
            Parcel::Connect(connection_id) | Parcel::Request(connection_id, _) => {
                self.end(now, *connection_id).into_iter().collect()
            }
            Parcel::Hangup(connection_id) => {
                self.remove_closed(*connection_id);
                Vec::new()
            }
            _ => Vec::new(),
        }
    }

    /// Closes all connections of a node whose process has ended. The other nodes are told, unless it was a power cut.
    pub(super) fn crashed(
        &mut self,
        now: Mono,
        place: usize,
        power: bool,
    ) -> Vec<(Mono, usize, Parcel)> {
        let mut parcels = Vec::new();
        let connection_ids: Vec<ConnectionId> = self.connections.keys().copied().collect();
        for connection_id in connection_ids {
            let is_served = self
                .connections
                .get(&connection_id)
                .is_some_and(|it| it.server == place);
            if connection_id.0 == place {
                let arrival = self.arrival(now, connection_id, true).filter(|_| !power);
                let connection = self.remove(connection_id);
                if let Some(time) = arrival
                    && let Some(connection) = connection
                    && let Some((broker, epoch)) = connection.broker
                {
                    parcels.push((time, connection.server, Parcel::Lost(broker, epoch)));
                }
            } else if is_served && power {
                self.close_silently(connection_id);
            } else if is_served {
                parcels.extend(self.end(now, connection_id));
            }
        }
        parcels
    }
}
