//! `AnyRequest` and `AnyResponse`, and the check of versions.

use std::collections::BTreeSet;

use ottla_protocol::{
    AnyRequest, AnyResponse, ApiKey, Bytes, DecodeErrorKind, EncodeErrorKind, Reader, Writer,
    encode_request, encode_response,
    messages::{self as m, RequestHeader},
};

use crate::golden;

pub(crate) fn request_frame(api: ApiKey, version: i16, body: &[u8]) -> Bytes {
    let header = RequestHeader {
        request_api_key: api.0,
        request_api_version: version,
        ..RequestHeader::default()
    };
    let mut w = Writer::new();
    header
        .encode(&mut w, api.request_header_version(version))
        .unwrap();
    w.put_slice(body);
    w.into_vec().into()
}

pub(crate) fn response_frame(api: ApiKey, version: i16, body: &[u8]) -> Bytes {
    let tags = vec![0; api.response_header_version(version).try_into().unwrap()];
    [&[0, 0, 0, 7], &*tags, body].concat().into()
}

#[test]
fn messages_of_apache_kafka_keep_their_bytes_and_share_their_records() {
    let mut sharing = BTreeSet::new();
    for line in golden::lines(golden::API) {
        let named = |kind| {
            let name = line.message.strip_suffix(kind)?;
            ApiKey::ALL.iter().find(|it| it.name() == name).copied()
        };
        let version = line.version;
        let (received, sent) = if let Some(api) = named("Request") {
            let frame = request_frame(api, version, &line.bytes);
            let (header, request) = AnyRequest::decode_shared(&frame).unwrap();
            (frame, request.encode(&header).unwrap())
        } else if let Some(api) = named("Response") {
            let frame = response_frame(api, version, &line.bytes);
            let (header, response) = AnyResponse::decode_shared(api, version, &frame).unwrap();
            (frame, response.encode(version, &header).unwrap())
        } else {
            continue;
        };
        assert_eq!(
            sent.to_vec().unwrap()[4..],
            received,
            "{} v{version}",
            line.message
        );
        // Encoded fields and record batches alternate.
        for records in sent.chunks().iter().skip(1).step_by(2) {
            let start = records.as_slice().unwrap().as_ptr();
            assert!(received.as_ptr_range().contains(&start), "{}", line.message);
            sharing.insert(line.message.clone());
        }
    }
    assert_eq!(
        Vec::from_iter(sharing),
        [
            "FetchResponse",
            "FetchSnapshotResponse",
            "ProduceRequest",
            "ShareFetchResponse"
        ]
    );
}

#[test]
fn each_api_accepts_exactly_its_versions() {
    for &api in ApiKey::ALL {
        let versions = AnyRequest::versions(api).unwrap();
        assert_eq!(Some(versions.clone()), api.versions());
        for version in (-1..=versions.end() + 1).chain([i16::MIN, i16::MAX]) {
            for error in [
                AnyRequest::decode(&request_frame(api, version, &[])).err(),
                AnyResponse::decode(api, version, &response_frame(api, version, &[])).err(),
            ] {
                let is_refused =
                    error.is_some_and(|it| it.kind == DecodeErrorKind::UnknownVersion(version));
                assert_eq!(is_refused, !versions.contains(&version), "{api} v{version}");
            }
        }
    }
    let error = AnyRequest::decode(&request_frame(ApiKey(999), 0, &[])).unwrap_err();
    assert_eq!(error.kind, DecodeErrorKind::UnknownType(999));
}

#[test]
fn a_message_is_not_encoded_at_a_version_that_it_lacks() {
    for version in [-1, 3, 19] {
        let request = encode_request(
            version,
            &RequestHeader::default(),
            &m::FetchRequest::default(),
        );
        let response = encode_response(version, 0, &m::FetchResponse::default());
        for encoded in [request, response] {
            assert_eq!(
                encoded.unwrap_err().kind,
                EncodeErrorKind::UnknownVersion(version)
            );
        }
    }
}

#[test]
fn a_subscription_of_a_later_version_is_read() {
    let (subscription, mut w) = (m::ConsumerProtocolSubscription::default(), Writer::new());
    subscription.encode(&mut w, 3).unwrap();
    let bytes = w.into_vec();
    let decoded = m::ConsumerProtocolSubscription::decode(&mut Reader::new(&bytes), 9);
    assert_eq!(decoded, Ok(subscription));
}

#[test]
fn the_refusal_of_an_api_versions_request_has_version_0() {
    let frame = b"\0\0\0\x07\0\x23\0\0\0\x01\0\x12\0\0\0\x02";
    for version in [3, 99] {
        let (header, response) = AnyResponse::decode(ApiKey::API_VERSIONS, version, frame).unwrap();
        assert!(
            matches!(&response, AnyResponse::ApiVersions(it) if it.api_keys[0].max_version == 2)
        );
        let encoded = response.encode(version, &header).unwrap();
        assert_eq!(&encoded.to_vec().unwrap()[4..], frame);
    }
}
