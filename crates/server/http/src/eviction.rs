//! The choice of the connection to close when a new one would exceed a limit.

use std::{cmp::Reverse, collections::BTreeMap, net::IpAddr, time::Duration};

use tokio::time::Instant;

use crate::progress::Phase;

/// How long a new connection may take to send its first request before it counts as idle.
const GRACE: Duration = Duration::from_secs(2);

/// The number of repeatable requests that are never closed. More of them are a backlog, such as scrapes that wait for
/// their turn.
const KEPT_REQUESTS: usize = 4;

/// The index of the connection to close, or `None` if all are busy.
///
/// Connections without a request go first, then stalled requests, then a backlog of repeatable ones. Within a kind, the
/// address with the most connections goes first, then the longest wait.
///
/// The exception is a connection within its [`GRACE`], which may be a health check whose request is on its way. It is
/// spared while stalled and repeatable requests outnumber the connections without one.
pub(crate) fn choose(connections: &[(IpAddr, Phase)], now: Instant) -> Option<usize> {
    let mut per_address = BTreeMap::<IpAddr, usize>::new();
    for (address, _) in connections {
        *per_address.entry(*address).or_default() += 1;
    }
    let repeatable = connections
        .iter()
        .filter(|(_, phase)| matches!(phase, Phase::Repeatable(_)));
    let has_backlog = repeatable.count() > KEPT_REQUESTS;
    let (mut idle, mut requests) = (Vec::new(), Vec::new());
    for (index, (address, phase)) in connections.iter().enumerate() {
        let share = Reverse(per_address[address]);
        match *phase {
            Phase::New(since) => idle.push((share, now < since + GRACE, since, index)),
            Phase::Idle(since) => idle.push((share, false, since, index)),
            Phase::Stalled(since) => requests.push((0, share, since, index)),
            Phase::Repeatable(since) if has_backlog => requests.push((1, share, since, index)),
            Phase::Repeatable(_) | Phase::Busy => {}
        }
    }
    let spares_new = requests.len() > idle.len();
    idle.retain(|(_, is_new, ..)| !(spares_new && *is_new));
    let first_idle = idle.iter().min().map(|(.., index)| *index);
    first_idle.or_else(|| requests.iter().min().map(|(.., index)| *index))
}

#[cfg(test)]
mod tests {
    use super::{
        Phase::{Busy, Idle, New, Repeatable, Stalled},
        *,
    };

    #[test]
    fn the_least_useful_connection_is_chosen() {
        let start = Instant::now();
        let [old, later, recent, now] =
            [0, 1000, 59_000, 60_000].map(|millis| start + Duration::from_millis(millis));
        let scrapes = [(1, Repeatable(later)); KEPT_REQUESTS];
        let backlog = [&[(1, New(now)), (1, Repeatable(old))], &scrapes[..]].concat();
        let stalled = [&[(1, Stalled(now))], &backlog[..]].concat();
        let cases: [(&[_], _); _] = [
            (&scrapes, None),
            (&backlog, Some(1)),
            (&stalled, Some(0)),
            (&[(1, Busy), (2, Busy)], None),
            (&[(1, Busy), (1, New(now))], Some(1)),
            (&[(1, Idle(later)), (1, New(old))], Some(1)),
            (&[(1, New(recent)), (1, Idle(now))], Some(1)),
            (&[(1, Idle(old)), (2, New(now)), (2, New(recent))], Some(2)),
            (&[(1, Stalled(old)), (1, New(now))], Some(1)),
            (
                &[(1, Stalled(old)), (1, Stalled(old)), (2, Idle(now))],
                Some(2),
            ),
            (
                &[(1, Stalled(old)), (1, Stalled(old)), (1, New(later))],
                Some(2),
            ),
            (
                &[(1, New(recent)), (1, Stalled(now)), (1, Stalled(old))],
                Some(2),
            ),
        ];
        for (connections, expected) in cases {
            let with_address = |&(host, phase)| (IpAddr::from([127, 0, 0, host]), phase);
            let connections: Vec<_> = connections.iter().map(with_address).collect();
            assert_eq!(choose(&connections, now), expected, "{connections:?}");
        }
    }
}
