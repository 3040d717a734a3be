//! [`Call`]: one request, and how its handler answers or parks it.

use std::{
    sync::{Arc, atomic::AtomicU64},
    time::Duration,
};

use ottla_protocol::{ApiKey, Response, encode_response};
use ottla_types::{Mono, Now, RequestToken};

use super::{
    api_row::Api,
    envelope::{self, EnvelopeHeader},
    metering::Metering,
    parked::WaitingRequest,
    reply::{Parked, Reply},
    slow::{SLOW_REQUEST, log_slow, waits_by_design},
};
use crate::{
    admission::{Access, Admitted, Answered, Caller, Header, Operation, Resource},
    coordinators::groups::TopicRights,
    node::Node,
    partitions::Output,
};

/// The properties of a request that its response depends on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RequestContext {
    /// The row of its API in the table of `api/mod.rs`.
    pub(crate) api: &'static Api,
    pub(crate) version: i16,
    pub(crate) correlation_id: i32,
    /// Size of the request frame, without its length prefix.
    pub(crate) request_bytes: usize,
    /// When the request was received.
    pub(crate) received_at: Mono,
    /// Set if a broker has forwarded the request in an Envelope request.
    pub(crate) envelope: Option<EnvelopeHeader>,
    pub(crate) metering: Metering,
}

impl RequestContext {
    pub(crate) const fn header(self, client_id: &str) -> Header<'_> {
        Header {
            version: self.version,
            correlation_id: self.correlation_id,
            client_id,
        }
    }
}

/// A request that is being handled.
pub(crate) struct Call<'c> {
    pub(crate) node: &'c Node,
    pub(crate) now: Now,
    pub(crate) connection: Caller<'c>,
    /// Identifies the request while it is parked: [`Output::Wake`] has it.
    pub(crate) token: RequestToken,
    pub(crate) context: RequestContext,
    pub(crate) client_id: &'c str,
    pub(crate) out: &'c mut Vec<Output>,
}

impl Call<'_> {
    pub(crate) const fn version(&self) -> i16 {
        self.context.version
    }

    pub(crate) fn listener(&self) -> &str {
        &self.connection.listener
    }

    pub(crate) const fn is_controller_listener(&self) -> bool {
        self.connection.facts.is_controller
    }

    /// Whether a broker has forwarded this request in an Envelope.
    pub(crate) const fn is_forwarded(&self) -> bool {
        self.context.envelope.is_some()
    }

    /// Checks what the client may do with this request.
    pub(crate) fn access(&self) -> Access<'_> {
        let api = self.context.api;
        let access = self.node.access(self.connection, api.key, &api.rights);
        access.with_header(self.context.header(self.client_id))
    }

    /// The client's rights on topics, for a coordinator that asks after this request was answered.
    pub(crate) fn topic_rights(&self) -> TopicRights {
        let allows = self.access().is_restricted().then(|| {
            let (context, admission) = (self.node.shared_context(), self.node.shared_admission());
            let (facts, identity) = (
                self.connection.facts.clone(),
                self.connection.identity.clone(),
            );
            let (request, api, client_id) =
                (self.context, self.context.api, self.client_id.to_owned());
            let waited_micros = AtomicU64::new(0);
            Arc::new(move |operation, topic: &str| {
                let client = Caller::new(&facts, &identity);
                let access =
                    Access::new(&context, admission.as_deref(), client, api.key, &api.rights)
                        .with_header(request.header(&client_id))
                        .with_limited_wait(&waited_micros);
                match operation {
                    Operation::Create => access.creation(topic).is_ok(),
                    _ => access.probing().allows(operation, Resource::Topic(topic)),
                }
            }) as _
        });
        let may_create_topics = self.context.api.key == ApiKey::STREAMS_GROUP_HEARTBEAT;
        TopicRights {
            allows,
            client: may_create_topics.then(|| self.forwarded_client()),
        }
    }

    /// Answers the request. Every response passes here, and counts for the client's quotas.
    ///
    /// If the response cannot be encoded at the version of the request, which is a bug of the handler, the
    /// connection is closed.
    pub(crate) fn respond<R: Response>(&self, response: R) -> Reply {
        self.respond_throttled(response, Duration::ZERO)
    }

    /// Like [`Self::respond`], and throttles the client for at least `throttle`.
    pub(crate) fn respond_throttled<R: Response>(
        &self,
        mut response: R,
        throttle: Duration,
    ) -> Reply {
        let RequestContext {
            version,
            correlation_id,
            ..
        } = self.context;
        let encode = |response: &R| {
            encode_response(version, correlation_id, response).inspect_err(|error| {
                let key = self.context.api.key;
                self.connection.closing(format_args!(
                    "its {key}({}) response of version {version} cannot be encoded: {error}",
                    key.0
                ));
            })
        };
        let Ok(mut frame) = encode(&response) else {
            return Reply::Close;
        };
        let has_error = self
            .node
            .error_counts()
            .count(self.connection.id, version, &response);
        if has_error && !self.is_controller_listener() {
            let (errors, times) = (
                self.node.lasting_errors(),
                self.context.received_at..self.now.mono,
            );
            response
                .for_each_error_code(version, &mut |code| errors.note(R::API_KEY, code, &times));
        }
        let throttle_time_ms = self
            .count(frame.len())
            .max(self.close_metering(frame.len(), throttle));
        if throttle_time_ms != 0 {
            response.set_throttle_time_ms(throttle_time_ms);
            let Ok(throttled) = encode(&response) else {
                return Reply::Close;
            };
            frame = throttled;
        }
        match self.context.envelope {
            Some(envelope) => envelope::wrap(envelope, &frame).map_or(Reply::Close, Reply::Ready),
            None => Reply::Ready(frame),
        }
    }

    /// Ends a request that gets no response (produce with `acks=0`).
    pub(crate) fn end_without_response(&self) -> Reply {
        self.count(0);
        Reply::NoReply
    }

    /// Reports the request to the [`Admission`](crate::Admission), and logs it if it was slow. Returns the throttle time in
    /// milliseconds.
    fn count(&self, response_bytes: usize) -> i32 {
        let took = self.now.mono.since(self.context.received_at);
        let api_key = self.context.api.key;
        if took >= SLOW_REQUEST && !waits_by_design(api_key) {
            log_slow(self.connection.facts, api_key, took);
        }
        let Some(admission) = self.node.admission() else {
            return 0;
        };
        let answered = Answered {
            api_key,
            version: self.context.version,
            quota: self.context.api.quota,
            request_bytes: self.context.request_bytes,
            response_bytes,
            took,
        };
        admission.answered(self.connection.facts, &answered)
    }

    /// Parks the request until it is woken, or until `deadline`.
    pub(crate) fn park<W: WaitingRequest + 'static>(
        &self,
        deadline: Option<Mono>,
        waiting: Box<W>,
    ) -> Reply {
        Reply::Parked(Parked {
            token: self.token,
            deadline,
            context: self.context,
            forwarded: self.context.envelope.map(|_| {
                Box::new((
                    self.connection.facts.clone(),
                    self.connection.identity.clone(),
                ))
            }),
            client_id: self.context.metering.is_open.then(|| self.client_id.into()),
            holds_others: waiting.holds_others(),
            waiting,
        })
    }

    /// Asks the controller to create a topic that a client has named, unless it is being created. Does not
    /// wait.
    pub(crate) fn auto_create_topic(&mut self, name: Admitted<&str>) {
        if !self.may_auto_create(*name) {
            return;
        }
        let client = self.forwarded_client();
        self.node
            .auto_create_topic(name.into_inner(), Some(client), self.out);
    }

    /// Like [`Self::auto_create_topic`], for the topic of a coordinator. The broker creates it in its own name.
    pub(crate) fn create_internal_topic(&mut self, name: Admitted<&str>) {
        self.node
            .auto_create_topic(name.into_inner(), None, self.out);
    }
}
