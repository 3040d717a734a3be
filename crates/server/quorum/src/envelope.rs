//! Envelope (key 58): a client's request on its way from a broker to the controller, with the client's identity.
//!
//! Spec: KIP-590.

use std::{fmt, net::IpAddr, panic::RefUnwindSafe, sync::Arc};

use ottla_interbroker::{OutgoingRequest, RawResponse};
use ottla_metadata::commands::CreateTopics;
use ottla_protocol::{
    ApiKey, EncodeError, Reader, Request, Writer,
    messages::{
        CreateTopicsRequest, DefaultPrincipalData, EnvelopeRequest, EnvelopeResponse, RequestHeader,
    },
    parse_response,
};
use ottla_security::{Authentication, Identity, Principal};
use ottla_types::ErrorCode;

use crate::{MetadataCommand, remote};

/// The client for which a broker forwards a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForwardedClient {
    /// The client's principal.
    pub identity: Identity,
    /// The client's address.
    pub address: IpAddr,
    /// The client id of the request.
    pub client_id: String,
}

impl ForwardedClient {
    /// A client from its parts.
    #[must_use]
    pub const fn new(identity: Identity, address: IpAddr, client_id: String) -> Self {
        Self {
            identity,
            address,
            client_id,
        }
    }

    /// Reads the principal and the address of an Envelope request. The client id is left empty, since it is in the
    /// header of the inner request.
    ///
    /// # Errors
    /// The error code for the Envelope response, if one of them is malformed.
    pub fn of(request: &EnvelopeRequest<'_>) -> Result<Self, ErrorCode> {
        let identity = request
            .request_principal
            .as_deref()
            .and_then(decode_identity);
        let identity = identity.ok_or(ErrorCode::PRINCIPAL_DESERIALIZATION_FAILURE)?;
        let bytes = &*request.client_host_address;
        let address = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
        let address = address.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from));
        let address = address.map_err(|_| ErrorCode::INVALID_REQUEST)?;
        Ok(Self::new(identity, address, String::new()))
    }

    /// The command that creates topics for this client, although no request of the client waits for it.
    #[must_use]
    pub fn create_topics(self, command: CreateTopics) -> MetadataCommand {
        let request = remote::create_topics_request(&command);
        let envelope = Envelope::new(self, CreateTopicsRequest::MAX_VERSION, request);
        MetadataCommand::CreateTopics(command).in_envelope(envelope)
    }
}

fn encode_identity(identity: &Identity) -> Result<Vec<u8>, EncodeError> {
    let data = DefaultPrincipalData {
        type_: identity.principal.principal_type().into(),
        name: identity.principal.name().into(),
        token_authenticated: identity.is_delegation_token(),
        ..DefaultPrincipalData::default()
    };
    let mut writer = Writer::new();
    writer.i16(DefaultPrincipalData::MAX_VERSION);
    data.encode(&mut writer, DefaultPrincipalData::MAX_VERSION)?;
    Ok(writer.into_vec())
}

fn decode_identity(bytes: &[u8]) -> Option<Identity> {
    let mut reader = Reader::new(bytes);
    let version = reader
        .i16()
        .ok()
        .filter(|it| *it == DefaultPrincipalData::MAX_VERSION)?;
    let data = DefaultPrincipalData::decode(&mut reader, version).ok()?;
    let with_token = data.token_authenticated;
    let principal = Principal::new(&data.type_, &data.name);
    Some(Identity::new(
        principal,
        Authentication::Forwarded { with_token },
    ))
}

type EncodeBody = dyn Fn(&mut Writer, i16) -> Result<(), EncodeError> + Send + Sync + RefUnwindSafe;

/// A client's request that can be forwarded. `Debug` leaves out its body, which may have secrets.
#[derive(Clone)]
pub struct Envelope {
    client: ForwardedClient,
    api: ApiKey,
    version: i16,
    encode_body: Arc<EncodeBody>,
}

impl fmt::Debug for Envelope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} v{} of {:?}", self.api, self.version, self.client)
    }
}

impl Envelope {
    /// Forwards `request` at `version`, or at a lower one if the controller is older.
    #[must_use]
    pub fn new<R>(client: ForwardedClient, version: i16, request: R) -> Self
    where
        R: Request + Send + Sync + RefUnwindSafe + 'static,
    {
        Self {
            client,
            api: R::API_KEY,
            version,
            encode_body: Arc::new(move |writer, version| request.encode(writer, version)),
        }
    }

    /// Fails if the request has a field that the current version lacks.
    pub(crate) fn encode(&self) -> Result<OutgoingRequest, EncodeError> {
        let header = RequestHeader {
            request_api_key: self.api.0,
            request_api_version: self.version,
            client_id: Some(self.client.client_id.as_str().into()),
            ..RequestHeader::default()
        };
        let mut writer = Writer::new();
        header.encode(&mut writer, self.api.request_header_version(self.version))?;
        (self.encode_body)(&mut writer, self.version)?;
        Ok(OutgoingRequest::new(EnvelopeRequest {
            request_data: writer.into_vec().into(),
            request_principal: Some(encode_identity(&self.client.identity)?.into()),
            client_host_address: match self.client.address.to_canonical() {
                IpAddr::V4(address) => address.octets().to_vec().into(),
                IpAddr::V6(address) => address.octets().to_vec().into(),
            },
            ..EnvelopeRequest::default()
        }))
    }

    /// Goes back one version, after the controller has refused the current one. `false` if there is none.
    pub(crate) fn downgrade(&mut self) -> bool {
        self.version -= 1;
        self.api
            .versions()
            .is_some_and(|all| all.contains(&self.version))
    }

    /// The inner response, or the error of the envelope. `None` if the bytes are malformed.
    pub(crate) fn open(
        &self,
        answer: &RawResponse,
    ) -> Option<Result<ForwardedResponse, ErrorCode>> {
        let response = answer.read(EnvelopeResponse::decode)?;
        if !response.error_code.is_none() {
            return Some(Err(response.error_code));
        }
        Some(Ok(ForwardedResponse {
            api: self.api,
            version: self.version,
            frame: response.response_data?.into_owned(),
        }))
    }
}

/// The controller's response to a forwarded request. `Debug` leaves out its bytes, which may have secrets.
#[derive(Clone)]
pub struct ForwardedResponse {
    pub(crate) api: ApiKey,
    version: i16,
    frame: Vec<u8>,
}

impl ForwardedResponse {
    /// The API of the response.
    #[must_use]
    pub const fn api(&self) -> ApiKey {
        self.api
    }

    /// The body and its version; `None` if the header is malformed.
    #[must_use]
    pub fn body(&self) -> Option<(Reader<'_>, i16)> {
        let (_, body) = parse_response(self.api, self.version, &self.frame).ok()?;
        Some((body, self.version))
    }
}

impl fmt::Debug for ForwardedResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} v{}", self.api, self.version)
    }
}
