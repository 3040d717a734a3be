//! Requests that wait for a broker which has lost its leaderships meanwhile.
//!
//! A broker that is silent, or whose disk hangs, answers only after `request.timeout.ms`. Transactions would wait that
//! long although their partitions have new leaders.
//!
//! O1  markers are given up only when all of their partitions have another leader. The broker may still write them
//!     later, and under transaction version 1 a late marker would end the producer's next transaction

use std::{collections::BTreeMap, sync::Arc};

use ottla_interbroker::{
    Address,
    silence::{MIN_SILENCE, PULSE},
};
use ottla_metadata::{Image, state::topic_changes};
use ottla_types::{BrokerId, Mono, TopicPartition};

use super::Purpose;

/// The unanswered request of each connection.
#[derive(Debug, Default)]
pub(super) struct Unanswered(BTreeMap<(Purpose, BrokerId), Request>);

#[derive(Debug)]
struct Request {
    address: Address,
    subject: Subject,
    check_at: Mono,
}

/// The content of a request, as far as it decides when the request is obsolete.
#[derive(Debug)]
pub(super) enum Subject {
    /// Markers for these partitions (O1).
    Markers(Vec<TopicPartition>),
    /// A request that may be repeated, and the metadata when it was sent or last checked.
    Question(Arc<Image>),
}

impl Subject {
    fn is_obsolete(&mut self, broker: BrokerId, image: &Arc<Image>) -> bool {
        match self {
            Self::Markers(partitions) => partitions.iter().all(|it| {
                let topic = image.topics().by_name(&it.topic);
                let leader = topic.and_then(|topic| topic.partition(it.partition)?.leader);
                leader.is_some_and(|leader| leader != broker)
            }),
            Self::Question(known) => {
                let before = std::mem::replace(known, Arc::clone(image));
                has_lost_leadership(broker, &before, image)
            }
        }
    }
}

impl Unanswered {
    pub(super) fn sent(
        &mut self,
        now: Mono,
        to: (Purpose, BrokerId),
        address: Address,
        subject: Subject,
    ) {
        let request = Request {
            address,
            subject,
            check_at: now + MIN_SILENCE,
        };
        self.0.insert(to, request);
    }

    /// Forgets the connections for which `is_busy` is false.
    pub(super) fn retain(&mut self, is_busy: impl Fn(Purpose, &Address) -> bool) {
        self.0
            .retain(|(purpose, _), it| is_busy(*purpose, &it.address));
    }

    /// The connections to close, since their request is overdue and obsolete.
    pub(super) fn take_obsolete(
        &mut self,
        now: Mono,
        image: &Arc<Image>,
    ) -> Vec<(Purpose, Address)> {
        let obsolete = self.0.extract_if(.., |(_, broker), request| {
            request.check_at <= now && {
                request.check_at = now + PULSE;
                request.subject.is_obsolete(*broker, image)
            }
        });
        obsolete
            .map(|((purpose, _), it)| (purpose, it.address))
            .collect()
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.0.values().map(|it| it.check_at).min()
    }
}

fn has_lost_leadership(broker: BrokerId, before: &Image, after: &Image) -> bool {
    let mut changed = topic_changes(before, after).changed.into_iter();
    changed.any(|(topic, index)| {
        let was_leader = before
            .topics()
            .partition(topic.id, index)
            .is_some_and(|it| it.is_led_by(broker));
        was_leader
            && !topic
                .partition(index)
                .is_some_and(|it| it.is_led_by(broker))
    })
}

#[cfg(test)]
mod tests {
    use ottla_metadata::Position;
    use ottla_protocol::metadata::{MetadataRecord, PartitionRecord, TopicRecord};
    use ottla_types::{PartitionIndex, Uuid};

    use super::*;

    /// The topic `t`, whose partitions have these leaders.
    fn image(leaders: [i32; 2]) -> Arc<Image> {
        let (mut image, topic_id) = (Image::default(), Uuid([1; 16]));
        let topic = MetadataRecord::TopicRecord(TopicRecord {
            name: "t".into(),
            topic_id,
            ..TopicRecord::default()
        });
        image.apply(Position::NONE, &topic).unwrap();
        for (partition_id, leader) in (0..).zip(leaders) {
            let partition = MetadataRecord::PartitionRecord(PartitionRecord {
                topic_id,
                partition_id,
                leader,
                replicas: vec![1, 2],
                isr: vec![1, 2],
                ..PartitionRecord::default()
            });
            image.apply(Position::NONE, &partition).unwrap();
        }
        Arc::new(image)
    }

    #[test]
    fn markers_are_given_up_only_when_all_their_partitions_have_another_leader() {
        let name = |index| TopicPartition {
            topic: "t".into(),
            partition: PartitionIndex(index),
        };
        let address = Address {
            host: "localhost".to_owned(),
            port: 9092,
        };
        let mut unanswered = Unanswered::default();
        for (purpose, subject) in [
            (Purpose::Markers, Subject::Markers(vec![name(0), name(1)])),
            (Purpose::Verification, Subject::Question(image([1, 1]))),
        ] {
            unanswered.sent(Mono(0), (purpose, BrokerId(1)), address.clone(), subject);
        }
        let mut given_up = |ms, leaders| {
            let obsolete = unanswered.take_obsolete(Mono::from_ms(ms), &image(leaders));
            obsolete.into_iter().map(|it| it.0).collect::<Vec<_>>()
        };
        assert_eq!(given_up(1000, [2, 2]), []);
        assert_eq!(given_up(2000, [1, 1]), []);
        assert_eq!(given_up(3000, [2, 1]), [Purpose::Verification]);
        assert_eq!(given_up(4000, [2, -1]), []);
        assert_eq!(given_up(5000, [2, 2]), [Purpose::Markers]);
    }
}
