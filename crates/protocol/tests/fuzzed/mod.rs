//! The functions that the fuzz targets of this crate run, one for each target.

use ottla_protocol::{
    AnyRequest, AnyResponse, ApiKey, Bytes, Frame, FrameSplitter, UnknownTags,
    broker::{
        deleted_topics::{Change, Message, Outcome, Question, Report},
        quorum_state, recode,
        saved_offsets::{GroupsQuestion, GroupsReport},
        share_waits::ShareWaits,
    },
    group::GroupKey,
    metadata::MetadataRecord,
    parse_request,
    share::ShareKey,
    transaction::TransactionKey,
};

/// Splits a stream twice: in chunks, whose size is the first byte of `data`, and in one piece. The
/// frames must be the same, and both streams must end with an error, or neither.
pub(crate) fn frame_splitter(data: &[u8]) {
    let Some((size, stream)) = data.split_first() else {
        return;
    };
    let whole = split(stream.chunks(stream.len().max(1)));
    let cut = split(stream.chunks(usize::from(*size).max(1)));
    assert_eq!(whole, cut, "the frames depend on the sizes of the chunks");
}

fn split<'s>(chunks: impl Iterator<Item = &'s [u8]>) -> (Vec<Vec<u8>>, bool) {
    let mut splitter = FrameSplitter::new(4096);
    let mut frames = Vec::new();
    for chunk in chunks {
        splitter.push(chunk);
        loop {
            match splitter.next_frame() {
                Ok(Some(frame)) => frames.push(frame.to_vec()),
                Ok(None) => break,
                Err(_) => return (frames, true),
            }
        }
    }
    (frames, false)
}

/// Decodes a request and encodes it. Doing so again must give the same bytes.
pub(crate) fn request(data: &[u8]) {
    extension::<Question>(data);
    extension::<Report>(data);
    extension::<Change>(data);
    extension::<Outcome>(data);
    extension::<GroupsQuestion>(data);
    extension::<GroupsReport>(data);
    let mut fields = UnknownTags::default();
    for (tag, _) in ShareWaits::default().to_tags().iter() {
        fields.push(tag, data);
    }
    if let Ok(Some(waits)) = ShareWaits::from_tags(&fields) {
        assert_eq!(
            ShareWaits::from_tags(&waits.to_tags()).ok(),
            Some(Some(waits))
        );
    }
    let Ok((header, body)) = parse_request(data) else {
        return;
    };
    let message = format!("{}Request", ApiKey(header.request_api_key).name());
    let version = header.request_api_version;
    let Ok(encoded) = recode(&message, version, body.rest()) else {
        return;
    };
    let again = recode(&message, version, &encoded);
    assert_eq!(again.as_ref(), Ok(&encoded), "{message} v{version}");
}

/// Decodes a request. Then, as another reading of the same bytes, decodes an API key, a version and a response.
/// Borrowed and shared values must give the same bytes, and a second round must not change them.
pub(crate) fn any_message(data: &[u8]) {
    let data = Bytes::copy_from_slice(data);
    compare_rounds(&data, |frame, shares| {
        let decoded = if shares {
            AnyRequest::decode_shared(frame)
        } else {
            AnyRequest::decode(frame)
        };
        let (header, request) = decoded.ok()?;
        request.encode(&header).ok()
    });
    let &[a, b, c, d, ..] = &*data else {
        return;
    };
    let (api, version) = (
        ApiKey(i16::from_be_bytes([a, b])),
        i16::from_be_bytes([c, d]),
    );
    compare_rounds(&data.slice(4..), |frame, shares| {
        let decoded = if shares {
            AnyResponse::decode_shared(api, version, frame)
        } else {
            AnyResponse::decode(api, version, frame)
        };
        let (header, response) = decoded.ok()?;
        response.encode(version, &header).ok()
    });
}

fn compare_rounds(frame: &Bytes, recode: impl Fn(&Bytes, bool) -> Option<Frame>) {
    let round = |frame: &Bytes, shares| {
        let mut bytes = Vec::new();
        recode(frame, shares)?
            .write_to(&mut bytes)
            .expect("a vector accepts all bytes");
        Some(Bytes::from(bytes).slice(4..))
    };
    let first = round(frame, true);
    assert_eq!(first, round(frame, false));
    // The memory budget depends on the frame's length, which ignored bytes have increased.
    if let Some(encoded) = &first {
        let padded = [&**encoded, &vec![0; frame.len()]].concat();
        assert_eq!(round(&padded.into(), true), first);
    }
}

/// Decodes a metadata record; then, as another reading of the same bytes, a coordinator's record:
/// the first byte gives the topic and the length of the key.
pub(crate) fn stored_record(data: &[u8]) {
    if let Ok((record, version)) = MetadataRecord::decode(data)
        && let Ok(encoded) = record.encode(version)
    {
        let again = MetadataRecord::decode(&encoded)
            .map(|(record, version)| record.encode(version).expect("it was encoded before"));
        assert_eq!(again.as_ref(), Ok(&encoded));
    }
    let Some((family, data)) = data.split_first() else {
        return;
    };
    let (key, value) = data.split_at(usize::from(*family >> 2).min(data.len()));
    match family % 4 {
        0 => drop(GroupKey::decode(key).map(|key| key.decode_value(value).is_ok())),
        1 => drop(TransactionKey::decode(key).map(|key| key.decode_value(value).is_ok())),
        2 => drop(ShareKey::decode(key).map(|key| key.decode_value(value).is_ok())),
        _ => file(data),
    }
}

/// The file `quorum-state`.
fn file(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    if let Ok((state, version)) = quorum_state::parse(&text) {
        let again = quorum_state::parse(&quorum_state::to_text(&state, version));
        assert_eq!(again, Ok((state, version)));
    }
}

/// The value of a tagged field about deleted topics.
fn extension<M: Message + PartialEq + std::fmt::Debug>(data: &[u8]) {
    if let Ok(message) = M::decode(data) {
        assert_eq!(M::decode(&message.encode()), Ok(message));
    }
}
