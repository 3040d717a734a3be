//! A proxy between Kafka clients and a cluster, which decodes and logs every message, and rewrites the brokers' addresses.
//! It uses only this crate and the standard library.
//!
//! ```sh
//! cargo run -p ottla-protocol --example logging_proxy -- 127.0.0.1:9192 localhost:9092
//! ottla topics --bootstrap-server 127.0.0.1:9192 --list
//! ```
//!
//! A client uses its bootstrap address only to ask for the addresses of the brokers, and then connects to those. To
//! stay in between, the proxy opens a port for each broker, and replaces the addresses in all responses with its own.
//! It also hides the APIs and versions that it cannot decode. It supports neither TLS nor version 0 of SaslHandshake.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "an example")]

use std::{
    borrow::Cow,
    collections::BTreeMap,
    env,
    error::Error,
    net::{IpAddr, Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex, mpsc},
    thread,
};

use ottla_protocol::{
    AnyRequest, AnyResponse, ApiKey, Bytes, DecodeErrorKind, Frame, Writer, parse_request,
    read_frame,
};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// The default of a broker's `socket.request.max.bytes`.
const MAX_FRAME_BYTES: usize = 100 << 20;

fn main() -> Result<()> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let [listen, broker] = arguments.as_slice() else {
        return Err("usage: logging_proxy LISTEN_HOST:PORT BROKER_HOST:PORT".into());
    };
    let (host, port) = broker
        .rsplit_once(':')
        .ok_or("the broker's address needs a port")?;
    let broker = (host.trim_matches(['[', ']']).to_owned(), port.parse()?);
    let listener = TcpListener::bind(listen)?;
    let address = listener.local_addr()?;
    println!("Listening on {address}");
    Proxy::new(address.ip()).serve(&listener, &broker);
    Ok(())
}

/// The host and port of a broker.
type Broker = (String, u16);

/// A request that waits for its response. A response does not name its API or version, so the proxy remembers them.
struct Pending {
    api: ApiKey,
    version: i16,
}

#[derive(Clone)]
struct Proxy {
    ip: IpAddr,
    /// The port of the proxy that leads to each broker.
    ports: Arc<Mutex<BTreeMap<Broker, u16>>>,
}

impl Proxy {
    fn new(ip: IpAddr) -> Self {
        Self {
            ip,
            ports: Arc::default(),
        }
    }

    /// Connects each client of the listener to the broker.
    fn serve(&self, listener: &TcpListener, broker: &Broker) {
        for client in listener.incoming() {
            let (proxy, broker) = (self.clone(), broker.clone());
            thread::spawn(move || {
                let relayed = client
                    .map_err(Into::into)
                    .and_then(|client| proxy.relay(&client, broker));
                if let Err(error) = relayed {
                    eprintln!("A connection failed: {error}");
                }
            });
        }
    }

    /// Forwards both directions of a connection, until either side closes it.
    fn relay(&self, client: &TcpStream, broker: Broker) -> Result<()> {
        let broker = TcpStream::connect(broker)?;
        client.set_nodelay(true)?;
        broker.set_nodelay(true)?;
        let peer = client.peer_addr()?;
        let (sender, pending) = mpsc::channel();
        thread::scope(|scope| {
            scope.spawn(|| {
                if let Err(error) = forward_requests(peer, client, &broker, sender) {
                    eprintln!("{peer}: {error}");
                }
                // Ends the other direction too. It fails only if the connection is closed already.
                broker.shutdown(Shutdown::Write).ok();
            });
            let result = self.forward_responses(peer, &broker, client, &pending);
            client.shutdown(Shutdown::Both).ok();
            result
        })
    }

    fn forward_responses(
        &self,
        peer: SocketAddr,
        broker: &TcpStream,
        client: &TcpStream,
        pending: &mpsc::Receiver<Pending>,
    ) -> Result<()> {
        let own_ip = client.local_addr()?.ip();
        for_each_frame(broker, |frame| {
            // A broker answers the requests of a connection in order.
            let Pending { api, version } = pending.try_recv()?;
            let (header, mut response) = AnyResponse::decode_shared(api, version, frame)?;
            let id = header.correlation_id;
            println!(
                "{peer} <- #{id} {} v{version}, {} bytes",
                api.name(),
                frame.len()
            );
            self.rewrite(own_ip, &mut response)?;
            Ok(response.encode(version, &header)?.write_to(client)?)
        })
    }

    /// Replaces all addresses that a client may connect to, and limits the versions that it may use.
    fn rewrite(&self, own_ip: IpAddr, response: &mut AnyResponse<'_>) -> Result<()> {
        response.hide_unknown_versions();
        let mut result = Ok(());
        response.for_each_broker_address(|host, port| {
            if result.is_ok() {
                result = self.redirect(own_ip, host, port);
            }
        });
        result
    }

    /// Replaces the address of a broker with a port of the proxy, which is opened on first use.
    fn redirect(&self, own_ip: IpAddr, host: &mut Cow<'_, str>, port: &mut i32) -> Result<()> {
        let broker = (host.to_string(), u16::try_from(*port)?);
        let mut ports = self.ports.lock().map_err(|_| "a thread has panicked")?;
        if !ports.contains_key(&broker) {
            let listener = TcpListener::bind((self.ip, 0))?;
            let address = listener.local_addr()?;
            println!("Listening on {address} for {broker:?}");
            ports.insert(broker.clone(), address.port());
            let (proxy, broker) = (self.clone(), broker.clone());
            thread::spawn(move || proxy.serve(&listener, &broker));
        }
        (*host, *port) = (own_ip.to_string().into(), ports[&broker].into());
        Ok(())
    }
}

fn forward_requests(
    peer: SocketAddr,
    client: &TcpStream,
    broker: &TcpStream,
    pending: mpsc::Sender<Pending>,
) -> Result<()> {
    for_each_frame(client, |frame| {
        let (header, _) = parse_request(frame)?;
        let (api, version) = (ApiKey(header.request_api_key), header.request_api_version);
        println!(
            "{peer} -> #{} {} v{version}, {} bytes, client {:?}",
            header.correlation_id,
            api.name(),
            frame.len(),
            header.client_id.unwrap_or_default()
        );
        let (forwarded, expects_response) = match AnyRequest::decode_shared(frame) {
            Ok((header, request)) => (request.encode(&header)?, request.expects_response()),
            Err(error)
                if api == ApiKey::API_VERSIONS
                    && error.kind == DecodeErrorKind::UnknownVersion(version) =>
            {
                (with_impossible_version(frame), true)
            }
            Err(error) => return Err(error.into()),
        };
        if expects_response {
            pending.send(Pending { api, version })?;
        }
        Ok(forwarded.write_to(broker)?)
    })
}

/// Changes an ApiVersions request that is too new for the proxy, so that the broker refuses it too. The client then
/// repeats it at a version that all three know.
fn with_impossible_version(request: &Bytes) -> Frame {
    let mut writer = Writer::with_length_prefix();
    writer.i16(ApiKey::API_VERSIONS.0);
    writer.i16(i16::MAX);
    writer.put_shared(request.slice(4..));
    writer.into_frame()
}

/// Calls `each` with every message of the stream, without its length prefix.
fn for_each_frame(stream: &TcpStream, mut each: impl FnMut(&Bytes) -> Result<()>) -> Result<()> {
    while let Some(frame) = read_frame(stream, MAX_FRAME_BYTES)? {
        each(&frame)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};

    use ottla_protocol::{
        ErrorCode, encode_request, encode_response,
        messages::{
            ApiVersionsResponse, MetadataRequest, MetadataResponse, ProduceRequest, RequestHeader,
            api_versions_response::ApiVersion, metadata_response::MetadataResponseBroker,
        },
        parse_response,
    };

    use super::*;

    /// The refusal of an ApiVersions request, with the highest version of some APIs.
    fn refusal(apis: &[(i16, i16)]) -> Frame {
        let api_keys = apis.iter().map(|&(api_key, max_version)| ApiVersion {
            api_key,
            max_version,
            ..ApiVersion::default()
        });
        let response = ApiVersionsResponse {
            error_code: ErrorCode::UNSUPPORTED_VERSION,
            api_keys: api_keys.collect(),
            ..ApiVersionsResponse::default()
        };
        encode_response(0, 0, &response).unwrap()
    }

    /// Starts a broker that answers Metadata requests with its own address, refuses versions above 9, and ignores the rest.
    fn start_broker() -> Broker {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let response = MetadataResponse {
            brokers: vec![MetadataResponseBroker {
                host: "127.0.0.1".into(),
                port: port.into(),
                ..MetadataResponseBroker::default()
            }],
            ..MetadataResponse::default()
        };
        thread::spawn(move || {
            for stream in listener.incoming().map(std::io::Result::unwrap) {
                let answered = for_each_frame(&stream, |frame| {
                    let (header, _) = parse_request(frame)?;
                    if ApiKey(header.request_api_key) == ApiKey::METADATA {
                        let frame = encode_response(12, header.correlation_id, &response)?;
                        frame.write_to(&stream)?;
                    } else if header.request_api_version > 9 {
                        refusal(&[(18, 9), (999, 0)]).write_to(&stream)?;
                    }
                    Ok(())
                });
                answered.unwrap();
            }
        });
        ("127.0.0.1".to_owned(), port)
    }

    /// Sends a request without a response, then asks for the address of the broker.
    fn advertised_by(address: &Broker) -> Result<Broker> {
        let mut stream = TcpStream::connect(address)?;
        let header = RequestHeader::default();
        let produce = ProduceRequest {
            acks: 0,
            ..ProduceRequest::default()
        };
        stream.write_all(&encode_request(9, &header, &produce)?.to_vec()?)?;
        stream.write_all(&encode_request(12, &header, &MetadataRequest::default())?.to_vec()?)?;
        stream.shutdown(Shutdown::Write)?;
        let mut bytes = Vec::new();
        stream.read_to_end(&mut bytes)?;
        let (_, mut body) = parse_response(ApiKey::METADATA, 12, &bytes[4..])?;
        let broker = MetadataResponse::decode(&mut body, 12)?.brokers.remove(0);
        Ok((broker.host.into_owned(), broker.port.try_into()?))
    }

    #[test]
    fn a_newer_client_and_broker_are_limited_to_the_versions_of_the_proxy() -> Result<()> {
        let (broker, listener) = (start_broker(), TcpListener::bind("127.0.0.1:0")?);
        let address = listener.local_addr()?;
        thread::spawn(move || Proxy::new(address.ip()).serve(&listener, &broker));

        let mut stream = TcpStream::connect(address)?;
        // The header of an ApiVersions request of version 9.
        stream.write_all(b"\0\0\0\x0b\0\x12\0\x09\0\0\0\0\xff\xff\0")?;
        stream.shutdown(Shutdown::Write)?;
        let mut bytes = Vec::new();
        stream.read_to_end(&mut bytes)?;
        assert_eq!(bytes, refusal(&[(18, 5)]).to_vec()?);
        Ok(())
    }

    #[test]
    fn a_client_that_follows_the_metadata_stays_behind_the_proxy() -> Result<()> {
        let broker = start_broker();
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let (address, upstream) = (listener.local_addr()?, broker.clone());
        thread::spawn(move || Proxy::new(address.ip()).serve(&listener, &upstream));

        let advertised = advertised_by(&(address.ip().to_string(), address.port()))?;
        assert_ne!(advertised, broker);
        assert_eq!(advertised_by(&advertised)?, advertised);
        Ok(())
    }
}
