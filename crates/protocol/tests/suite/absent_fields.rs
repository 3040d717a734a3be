//! Requests with a field that the chosen version lacks.

use ottla_protocol::{
    EncodeErrorKind, Request, Uuid, encode_request,
    messages::{self as m, RequestHeader},
};

const ID: Uuid = Uuid([7; 16]);

/// A struct with some fields set.
macro_rules! with {
    ($($name:ident)::+ { $($field:ident: $value:expr),* }) => {
        m::$($name)::+ { $($field: $value,)* ..Default::default() }
    };
}

/// The versions at which the request cannot be encoded. The reason must be a field that they lack.
fn refused<R: Request>(request: &R) -> Vec<i16> {
    let is_refused = |version: &i16| {
        let Err(error) = encode_request(*version, &RequestHeader::default(), request) else {
            return false;
        };
        assert!(
            matches!(
                error.kind,
                EncodeErrorKind::NotInVersion(_) | EncodeErrorKind::NeedsOtherField { .. }
            ),
            "{error}"
        );
        true
    };
    R::API_KEY.versions().unwrap().filter(is_refused).collect()
}

/// Checks a request that has topic names before `first_by_id`, and topic ids from then on.
fn check_topic<R: Request>(first_by_id: i16, request: impl Fn(&'static str, Uuid) -> R) {
    // The versions that lack the list of topics refuse every such request.
    let always = refused(&request("", Uuid::ZERO));
    let expected = |is_refused: &dyn Fn(i16) -> bool| {
        let versions = R::API_KEY.versions().unwrap();
        Vec::from_iter(versions.filter(|it| always.contains(it) || is_refused(*it)))
    };
    assert!(!always.contains(&first_by_id) && !always.contains(&(first_by_id - 1)));
    assert_eq!(
        refused(&request("t", Uuid::ZERO)),
        expected(&|it| it >= first_by_id)
    );
    assert_eq!(refused(&request("", ID)), expected(&|it| it < first_by_id));
    assert_eq!(refused(&request("t", ID)), always);
}

#[test]
#[rustfmt::skip]
fn a_topic_needs_the_name_or_id_that_the_version_has() {
    check_topic(13, |name, id| with!(ProduceRequest {
        topic_data: vec![with!(produce_request::TopicProduceData { name: name.into(), topic_id: id })]
    }));
    check_topic(13, |name, id| with!(FetchRequest {
        topics: vec![with!(fetch_request::FetchTopic { topic: name.into(), topic_id: id })]
    }));
    check_topic(13, |name, id| with!(FetchRequest {
        forgotten_topics_data: vec![with!(fetch_request::ForgottenTopic { topic: name.into(), topic_id: id })]
    }));
    check_topic(10, |name, id| with!(OffsetCommitRequest {
        topics: vec![with!(offset_commit_request::OffsetCommitRequestTopic { name: name.into(), topic_id: id })]
    }));
    check_topic(6, |name, id| with!(TxnOffsetCommitRequest {
        topics: vec![with!(txn_offset_commit_request::TxnOffsetCommitRequestTopic { name: name.into(), topic_id: id })]
    }));
    check_topic(10, |name, id| {
        let topic = with!(offset_fetch_request::OffsetFetchRequestTopics { name: name.into(), topic_id: id });
        let group = with!(offset_fetch_request::OffsetFetchRequestGroup { topics: Some(vec![topic]) });
        with!(OffsetFetchRequest { groups: vec![group] })
    });
}

#[test]
#[rustfmt::skip]
fn metadata_by_id_alone_needs_a_version_with_ids() {
    for (name, first_accepted) in [(None, 10), (Some(""), 10), (Some("t"), 0)] {
        let topic = with!(metadata_request::MetadataRequestTopic { name: name.map(Into::into), topic_id: ID });
        let request = with!(MetadataRequest { topics: Some(vec![topic]) });
        assert_eq!(refused(&request), Vec::from_iter(0..first_accepted));
    }
}

#[test]
#[rustfmt::skip]
fn a_list_is_not_dropped_in_favour_of_an_empty_one() {
    assert_eq!(refused(&with!(DeleteTopicsRequest { topic_names: vec!["t".into()] })), [6]);
    let resignation = |successors, candidates| {
        let partition = with!(end_quorum_epoch_request::PartitionData {
            preferred_successors: vec![1; successors],
            preferred_candidates: vec![Default::default(); candidates]
        });
        let topic = with!(end_quorum_epoch_request::TopicData { partitions: vec![partition] });
        refused(&with!(EndQuorumEpochRequest { topics: vec![topic] }))
    };
    assert_eq!([resignation(1, 0), resignation(0, 1), resignation(1, 1)], [vec![1], vec![0], vec![]]);
}

#[test]
#[rustfmt::skip]
fn a_field_that_changes_the_meaning_is_refused() {
    assert_eq!(refused(&with!(FetchRequest { session_id: 5 })), [4, 5, 6]);
    assert_eq!(refused(&with!(OffsetCommitRequest { retention_time_ms: 1 })), [5, 6, 7, 8, 9, 10]);
    assert_eq!(refused(&with!(ShareFetchRequest { share_acquire_mode: 1 })), [1]);
    assert_eq!(refused(&with!(ListOffsetsRequest { isolation_level: 1 })), [1]);
    assert_eq!(refused(&with!(HeartbeatRequest { group_instance_id: Some("i".into()) })), [0, 1, 2]);
    assert_eq!(refused(&with!(UpdateFeaturesRequest { validate_only: true })), [0]);
    let partition = with!(share_fetch_request::FetchPartition { partition_max_bytes: 1 });
    let topic = with!(share_fetch_request::FetchTopic { partitions: vec![partition] });
    assert_eq!(refused(&with!(ShareFetchRequest { topics: vec![topic] })), [1, 2]);
}

#[test]
#[rustfmt::skip]
fn a_hint_is_left_out() {
    assert!(refused(&with!(FetchRequest { rack_id: "a".into(), session_epoch: 0 })).is_empty());
    assert!(refused(&with!(JoinGroupRequest { reason: Some("start".into()) })).is_empty());
}

#[test]
#[rustfmt::skip]
fn a_response_leaves_out_the_name_of_a_topic() {
    let topic = with!(produce_response::TopicProduceResponse { name: "t".into() });
    let response = with!(ProduceResponse { responses: vec![topic] });
    assert!(ottla_protocol::encode_response(13, 0, &response).is_ok());
}
