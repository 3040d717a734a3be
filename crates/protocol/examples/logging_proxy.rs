//! A proxy that prints every request and response between Kafka clients and a cluster. It uses only this crate and
//! the standard library.
//!
//! ```sh
//! cargo run -p ottla-protocol --example logging_proxy -- 127.0.0.1:9192 localhost:9092
//! ottla topics --bootstrap-server 127.0.0.1:9192 --list
//! ```
//!
//! A client uses its bootstrap address only to ask for the addresses of the brokers, and then connects to those. To
//! stay in between, the proxy opens a port for each broker, and replaces the addresses in all responses with its own.
//! It does not support TLS.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "an example")]

use std::{
    borrow::Cow,
    collections::BTreeMap,
    env,
    error::Error,
    io::{Read as _, Write as _},
    net::{IpAddr, Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex, mpsc},
    thread,
};

use ottla_protocol::{
    ApiKey, FrameSplitter, encode_response,
    messages::{
        DescribeClusterResponse, FetchResponse, FindCoordinatorResponse, MetadataResponse,
        ProduceRequest, ProduceResponse, ShareAcknowledgeResponse, ShareFetchResponse,
    },
    parse_request, parse_response,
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
        mut client: &TcpStream,
        pending: &mpsc::Receiver<Pending>,
    ) -> Result<()> {
        let own_ip = client.local_addr()?.ip();
        for_each_frame(broker, |frame| {
            // A broker answers the requests of a connection in order.
            let Pending { api, version } = pending.try_recv()?;
            let (header, mut body) = parse_response(api, version, frame)?;
            let id = header.correlation_id;
            println!(
                "{peer} <- #{id} {} v{version}, {} bytes",
                api.name(),
                frame.len()
            );

            // Decodes the body, replaces the addresses in one of its lists, and encodes it again.
            macro_rules! redirected {
                ($response:ident, $list:ident) => {{
                    let mut response = $response::decode(&mut body, version)?;
                    for node in &mut response.$list {
                        self.redirect(own_ip, &mut node.host, &mut node.port)?;
                    }
                    encode_response(version, id, &response)?.to_vec()?
                }};
            }
            let bytes = match api {
                ApiKey::METADATA => redirected!(MetadataResponse, brokers),
                ApiKey::DESCRIBE_CLUSTER => redirected!(DescribeClusterResponse, brokers),
                ApiKey::FIND_COORDINATOR if version < 4 => {
                    let mut response = FindCoordinatorResponse::decode(&mut body, version)?;
                    self.redirect(own_ip, &mut response.host, &mut response.port)?;
                    encode_response(version, id, &response)?.to_vec()?
                }
                ApiKey::FIND_COORDINATOR => redirected!(FindCoordinatorResponse, coordinators),
                // These name the new leader when a partition has moved (KIP-951).
                ApiKey::PRODUCE => redirected!(ProduceResponse, node_endpoints),
                ApiKey::FETCH => redirected!(FetchResponse, node_endpoints),
                ApiKey::SHARE_FETCH => redirected!(ShareFetchResponse, node_endpoints),
                ApiKey::SHARE_ACKNOWLEDGE => redirected!(ShareAcknowledgeResponse, node_endpoints),
                _ => with_length(frame)?,
            };
            Ok(client.write_all(&bytes)?)
        })
    }

    /// Replaces the address of a broker with a port of the proxy, which is opened on first use.
    fn redirect(&self, own_ip: IpAddr, host: &mut Cow<'_, str>, port: &mut i32) -> Result<()> {
        // A response with an error has no address.
        let Ok(broker_port @ 1..) = u16::try_from(*port) else {
            return Ok(());
        };
        let broker = (host.to_string(), broker_port);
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
    mut broker: &TcpStream,
    pending: mpsc::Sender<Pending>,
) -> Result<()> {
    for_each_frame(client, |frame| {
        let (header, mut body) = parse_request(frame)?;
        let (api, version) = (ApiKey(header.request_api_key), header.request_api_version);
        println!(
            "{peer} -> #{} {} v{version}, {} bytes, client {:?}",
            header.correlation_id,
            api.name(),
            frame.len(),
            header.client_id.unwrap_or_default()
        );
        // A Produce request with acks=0 is the only request without a response.
        if api != ApiKey::PRODUCE || ProduceRequest::decode(&mut body, version)?.acks != 0 {
            pending.send(Pending { api, version })?;
        }
        Ok(broker.write_all(&with_length(frame)?)?)
    })
}

/// Calls `each` with every message of the stream, without its length prefix.
fn for_each_frame(mut stream: &TcpStream, mut each: impl FnMut(&[u8]) -> Result<()>) -> Result<()> {
    let mut splitter = FrameSplitter::new(MAX_FRAME_BYTES);
    let mut buffer = vec![0; 64 << 10];
    loop {
        match stream.read(&mut buffer)? {
            0 => return Ok(()),
            count => splitter.push(&buffer[..count]),
        }
        while let Some(frame) = splitter.next_frame()? {
            each(&frame)?;
        }
    }
}

fn with_length(frame: &[u8]) -> Result<Vec<u8>> {
    Ok([&i32::try_from(frame.len())?.to_be_bytes(), frame].concat())
}

#[cfg(test)]
mod tests {
    use ottla_protocol::{
        encode_request,
        messages::{MetadataRequest, RequestHeader, metadata_response::MetadataResponseBroker},
    };

    use super::*;

    /// Starts a broker that answers Metadata requests with its own address, and ignores all others.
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
                        (&stream).write_all(&frame.to_vec()?)?;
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
