//! Takes request frames, and passes each to the handler of its API. Produce requests that follow one another
//! are handled together.

mod delay;

use std::borrow::Cow;

use ottla_protocol::{ApiKey, messages::ProduceRequest, parse_request};
use ottla_types::{Now, RequestToken, text::Escaped};
use ottla_wire::Reader;

use crate::{
    admission::{Caller, ConnectionFacts},
    api::{
        self, api_versions,
        produce::{Added, ProduceRequests, RequestOrigin},
    },
    node::Node,
    partitions::Output,
    request::{Call, Early, Refused, Reply, RequestContext, admit},
};

/// A request frame after its header was parsed and checked.
enum ParsedRequest<'f> {
    Produce(RequestContext, Cow<'f, str>, ProduceRequest<'f>),
    Other(OtherRequest<'f>),
    Close,
}

/// A request that is not a Produce request.
struct OtherRequest<'f> {
    context: RequestContext,
    client_id: Cow<'f, str>,
    /// `None` for an ApiVersions request of an unknown version.
    body: Option<Reader<'f>>,
}

impl Node {
    /// Answers one request, or parks it under `token`. `frame` is without its length prefix.
    pub fn handle(
        &self,
        now: Now,
        connection: &ConnectionFacts,
        token: RequestToken,
        frame: &[u8],
        out: &mut Vec<Output>,
    ) -> Reply {
        let (mut replies, mut rest) = (Vec::with_capacity(1), Vec::new());
        let mut dispatch_early = |outputs, _| out.extend(outputs);
        let request = [(token, frame)];
        self.handle_each(
            now,
            Caller::anonymous(connection),
            request,
            &mut rest,
            &mut replies,
            &mut dispatch_early,
        );
        out.extend(rest);
        replies.pop().unwrap_or(Reply::Close)
    }

    /// Answers the requests of one connection in order, or parks them under their tokens. Adds a reply for
    /// each, up to the first that closes the connection or [holds up](crate::Parked::holds_others) the others;
    /// later requests are not handled.
    ///
    /// The batches of produce requests that follow one another are appended together. `dispatch_early` gets the
    /// outputs that other clients or these requests wait for: see [`Early`].
    ///
    /// For the caller of a [`Session`](crate::Session), a throttled produce request is the last one that is handled: see
    /// [`Self::throttle`].
    pub fn handle_each<'f>(
        &self,
        now: Now,
        connection: Caller<'_>,
        requests: impl IntoIterator<Item = (RequestToken, &'f [u8])>,
        out: &mut Vec<Output>,
        replies: &mut Vec<Reply>,
        dispatch_early: &mut dyn FnMut(Vec<Output>, Early),
    ) {
        let mut produces = ProduceRequests::new(self, now, connection);
        for (token, frame) in requests {
            match self.parse_and_admit(now, connection, frame) {
                ParsedRequest::Produce(mut context, client_id, request) => {
                    self.meter_produce(
                        now.mono,
                        (connection, &client_id),
                        &mut context,
                        request.acks != 0,
                    );
                    let is_muted = connection.is_muted(now.mono);
                    let origin = RequestOrigin {
                        token,
                        context,
                        client_id: &client_id,
                        frame,
                    };
                    let added = produces.add(origin, request);
                    if added == Added::Plain && !is_muted {
                        continue;
                    }
                    produces.finish(out, replies, dispatch_early);
                    if added == Added::HoldsOthers || is_muted {
                        return;
                    }
                }
                ParsedRequest::Other(other) => {
                    produces.finish(out, replies, dispatch_early);
                    if !is_closed(replies) {
                        replies.push(self.answer(now, connection, token, other, out));
                    }
                }
                ParsedRequest::Close => {
                    produces.finish(out, replies, dispatch_early);
                    if !is_closed(replies) {
                        replies.push(Reply::Close);
                    }
                }
            }
            if is_closed(replies) {
                return;
            }
        }
        produces.finish(out, replies, dispatch_early);
    }

    fn answer(
        &self,
        now: Now,
        connection: Caller<'_>,
        token: RequestToken,
        other: OtherRequest<'_>,
        out: &mut Vec<Output>,
    ) -> Reply {
        let mut call = Call {
            node: self,
            now,
            connection,
            token,
            context: other.context,
            client_id: &other.client_id,
            out,
        };
        call.meter();
        match other.body {
            Some(mut body) => api::dispatch(&mut call, &mut body),
            None => api_versions::refuse_version(call),
        }
    }

    fn parse_and_admit<'f>(
        &self,
        now: Now,
        connection: Caller<'_>,
        frame: &'f [u8],
    ) -> ParsedRequest<'f> {
        let Ok((header, mut body)) = parse_request(frame) else {
            connection.closing("it sent bytes that are not a request");
            return ParsedRequest::Close;
        };
        let (key, version) = (ApiKey(header.request_api_key), header.request_api_version);
        let api = api::row(key, connection.is_controller).ok_or(Refused::Close);
        let admitted = api.and_then(|api| admit(self, now, connection, api, &header, frame.len()));
        let client_id = header.client_id.unwrap_or_default();
        connection.client_id.get_or_init(|| (&*client_id).into());
        if let Ok(context) = &admitted {
            self.note_request(connection, &client_id, context);
        }
        match admitted {
            Ok(context) if context.api.key == ApiKey::PRODUCE => {
                RequestContext::limit_data_request(&mut body);
                match ProduceRequest::decode(&mut body, context.version) {
                    Ok(_) if !context.admits_entries(connection, &body) => ParsedRequest::Close,
                    Ok(request) => ParsedRequest::Produce(context, client_id, request),
                    Err(fault) => {
                        connection.closing(format_args!(
                            "its {key}({}) request cannot be read: {fault}",
                            key.0
                        ));
                        ParsedRequest::Close
                    }
                }
            }
            Ok(context) => ParsedRequest::Other(OtherRequest {
                context,
                client_id,
                body: Some(body),
            }),
            Err(Refused::UnknownVersion(context)) => ParsedRequest::Other(OtherRequest {
                context,
                client_id,
                body: None,
            }),
            Err(Refused::AwaitsAcls) => {
                connection.closing(format_args!(
                    "the ACLs are not loaded yet, and until then only super.users are served, on \
                     early.start.listeners. The principals of all controllers must be super users; this is {}",
                    Escaped(connection.identity.principal.as_str())
                ));
                ParsedRequest::Close
            }
            Err(Refused::Close) => {
                connection.closing(format_args!(
                    "it sent a {key}({}) request of version {version}, which this listener does not serve", key.0
                ));
                ParsedRequest::Close
            }
        }
    }
}

fn is_closed(replies: &[Reply]) -> bool {
    matches!(replies.last(), Some(Reply::Close))
}
