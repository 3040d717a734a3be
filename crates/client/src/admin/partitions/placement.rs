//! A fresh placement of a topic's replicas, without regard to where they are.

use std::collections::BTreeMap;

use ottla_types::ErrorCode;

use crate::{BrokerNode, ClientError, clock};

/// Chooses the replicas of `partitions` partitions among `brokers`, the preferred leader first.
///
/// The replicas of each partition are in as many racks as possible, and within that limit replicas
/// and leaders are spread evenly. Ties are broken at random, so that small topics do not all start
/// on the same broker. Brokers without a rack count as one rack.
///
/// # Errors
/// `INVALID_REPLICATION_FACTOR` if there are fewer brokers than `replication_factor`.
pub fn place_replicas(
    brokers: &[BrokerNode],
    partitions: usize,
    replication_factor: usize,
) -> Result<Vec<Vec<i32>>, ClientError> {
    let count = brokers.len();
    if count < replication_factor.max(1) {
        let text = match count {
            0 => "All brokers are currently fenced, or have all their log directories cordoned."
                .to_owned(),
            _ => format!(
                "The target replication factor of {replication_factor} cannot be reached because only {count} broker(s) are registered or some brokers have all their log directories cordoned."
            ),
        };
        let code = ErrorCode::INVALID_REPLICATION_FACTOR;
        return Err(ClientError::api_with(code, Some(&text)));
    }
    let (mut replicas, mut leaders) = (vec![0_usize; count], vec![0_usize; count]);
    let mut place = || {
        let lots: Vec<_> = brokers.iter().map(|_| clock::random()).collect();
        let mut chosen = Vec::with_capacity(replication_factor);
        let mut racks: BTreeMap<Option<&str>, usize> = BTreeMap::new();
        for position in 0..replication_factor {
            let free = (0..count).filter(|index| !chosen.contains(index));
            let best = free.min_by_key(|index| {
                let in_rack = racks.get(&brokers[*index].rack.as_deref());
                let led = if position == 0 { leaders[*index] } else { 0 };
                (in_rack, led, replicas[*index], lots[*index])
            });
            let Some(best) = best else { break };
            *racks.entry(brokers[best].rack.as_deref()).or_default() += 1;
            replicas[best] += 1;
            leaders[best] += usize::from(position == 0);
            chosen.push(best);
        }
        chosen.into_iter().map(|index| brokers[index].id).collect()
    };
    Ok((0..partitions).map(|_| place()).collect())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn replicas_are_in_different_racks_and_leaders_are_even() {
        let broker = |id: i32| BrokerNode {
            id,
            host: String::new(),
            port: 0,
            rack: Some((id % 3).to_string()),
            is_fenced: false,
        };
        let brokers: Vec<_> = (0..6).map(broker).collect();
        let placed = place_replicas(&brokers, 60, 3).unwrap();
        for replicas in &placed {
            let racks: BTreeSet<_> = replicas.iter().map(|id| id % 3).collect();
            assert_eq!(racks.len(), 3, "{replicas:?}");
        }
        for id in 0..6 {
            assert_eq!(placed.iter().filter(|it| it[0] == id).count(), 10);
            let replicas = placed.iter().filter(|it| it.contains(&id)).count();
            assert!(replicas.abs_diff(30) <= 1, "{replicas}");
        }
        assert!(place_replicas(&brokers, 1, 7).is_err());
    }
}
