//! Requests of clients that the active controller decides, on this node or on another one.
//!
//! The handler checks the client's rights, and passes on the admitted part of the request twice: as a command for a
//! controller on this node, and as it is, for an Envelope. A controller on another node runs the same handler for the
//! client in the Envelope, and its response is relayed. See `docs/develop/request-paths.md`.

use std::{fmt::Debug, panic::RefUnwindSafe};

use ottla_metadata::Command;
use ottla_protocol::{ApiKey, DecodeError, Reader, Request, Response, messages};
use ottla_quorum::{Envelope, ForwardedClient, MetadataCommand, MetadataReply};
use ottla_types::ErrorCode;

use super::{call::Call, changes::Audited, reply::Reply};
use crate::admission::Admitted;

/// Timeout for the controller's reply to a request that has none.
pub(crate) const CONTROLLER_TIMEOUT_MS: i32 = 30_000;

/// A request that brokers forward to the controller.
pub(crate) trait Forwardable:
    Request + Audited + Send + Sync + RefUnwindSafe + 'static
{
    type Response: Response;

    fn decode_response(body: &mut Reader<'_>, version: i16) -> Result<Self::Response, DecodeError>;
}

macro_rules! forwardable {
    ($($($request:ident)::+ => $($response:ident)::+,)*) => {
        $(impl Forwardable for messages::$($request)::+<'static> {
            type Response = messages::$($response)::+<'static>;

            fn decode_response(body: &mut Reader<'_>, version: i16) -> Result<Self::Response, DecodeError> {
                messages::$($response)::+::decode(body, version).map(|it| it.into_owned())
            }
        })*

        /// Whether an Envelope may contain requests of this API. Only Apache Kafka's brokers forward the last one.
        pub(crate) fn is_forwardable(key: ApiKey) -> bool {
            [$(messages::$($request)::+::API_KEY,)* ApiKey::ALLOCATE_PRODUCER_IDS]
                .contains(&key)
        }
    };
}

forwardable! {
    AddRaftVoterRequest => AddRaftVoterResponse,
    AlterClientQuotasRequest => AlterClientQuotasResponse,
    AlterConfigsRequest => AlterConfigsResponse,
    AlterPartitionReassignmentsRequest => AlterPartitionReassignmentsResponse,
    AlterUserScramCredentialsRequest => AlterUserScramCredentialsResponse,
    CreateAclsRequest => CreateAclsResponse,
    CreateDelegationTokenRequest => CreateDelegationTokenResponse,
    CreatePartitionsRequest => CreatePartitionsResponse,
    CreateTopicsRequest => CreateTopicsResponse,
    DeleteAclsRequest => DeleteAclsResponse,
    DeleteTopicsRequest => DeleteTopicsResponse,
    DescribeQuorumRequest => DescribeQuorumResponse,
    ElectLeadersRequest => ElectLeadersResponse,
    ExpireDelegationTokenRequest => ExpireDelegationTokenResponse,
    IncrementalAlterConfigsRequest => IncrementalAlterConfigsResponse,
    ListPartitionReassignmentsRequest => ListPartitionReassignmentsResponse,
    RemoveRaftVoterRequest => RemoveRaftVoterResponse,
    RenewDelegationTokenRequest => RenewDelegationTokenResponse,
    UnregisterBrokerRequest => UnregisterBrokerResponse,
    UnregisterControllerRequest => UnregisterControllerResponse,
    UpdateFeaturesRequest => UpdateFeaturesResponse,
}

/// The result of a request for the controller.
pub(crate) enum Outcome<R> {
    /// The reply of a controller on this node, or the error if no controller has answered.
    Decided(MetadataReply),
    /// The response of a controller on another node.
    Relayed(R),
}

impl Call<'_> {
    /// The client of this request, for an Envelope.
    pub(crate) fn forwarded_client(&self) -> ForwardedClient {
        let (identity, address) = (self.connection.identity.clone(), self.connection.peer.ip());
        ForwardedClient::new(identity, address, self.client_id.to_owned())
    }

    /// Passes a request to the active controller, and parks it until the outcome or the timeout. `command` must say
    /// the same as `request`.
    pub(crate) fn forward_and_merge<R: Forwardable>(
        &mut self,
        request: Admitted<R>,
        command: MetadataCommand,
        timeout_ms: i32,
        respond: impl FnOnce(&Call<'_>, Outcome<R::Response>) -> Reply + Send + 'static,
    ) -> Reply {
        self.access()
            .log_changes(|| request.changes(&self.node.image()));
        let (client, version) = (self.forwarded_client(), self.version());
        let command =
            request.map(|request| command.in_envelope(Envelope::new(client, version, request)));
        self.ask_controller(command, timeout_ms, |call, reply| {
            let MetadataReply::Forwarded(forwarded) = reply else {
                return respond(call, Outcome::Decided(reply));
            };
            let body = forwarded.body();
            match body.map(|(mut body, version)| R::decode_response(&mut body, version)) {
                Some(Ok(response)) => respond(call, Outcome::Relayed(response)),
                _ => {
                    call.connection
                        .closing("the controller's response to its request cannot be read");
                    Reply::Close
                }
            }
        })
    }

    /// Like [`Self::forward_and_merge`], for a request that is admitted as a whole: a response of another node is
    /// passed on as it is.
    pub(crate) fn forward<R: Forwardable>(
        &mut self,
        request: Admitted<R>,
        command: MetadataCommand,
        timeout_ms: i32,
        respond: impl FnOnce(&Call<'_>, MetadataReply) -> Reply + Send + 'static,
    ) -> Reply {
        self.forward_and_merge(
            request,
            command,
            timeout_ms,
            |call, outcome| match outcome {
                Outcome::Decided(reply) => respond(call, reply),
                Outcome::Relayed(response) => call.respond(response),
            },
        )
    }

    /// Like [`Self::forward`], for any command of the controller. `response` gets an error if the command was not
    /// decided.
    pub(crate) fn decide<R: Forwardable, C>(
        &mut self,
        request: Admitted<R>,
        command: C,
        response: impl FnOnce(&Call<'_>, Result<C::Reply, ErrorCode>) -> R::Response + Send + 'static,
    ) -> Reply
    where
        C: Command + Clone + Send + Sync + RefUnwindSafe + 'static,
        C::Reply: Clone + Debug + Send + Sync + RefUnwindSafe + 'static,
    {
        let command = MetadataCommand::generic(command);
        self.forward(request, command, CONTROLLER_TIMEOUT_MS, |call, reply| {
            call.respond(response(call, reply.into_generic::<C>()))
        })
    }
}
