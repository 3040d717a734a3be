//! A proxy for a one-node cluster, without TLS. It puts a prefix before every topic name, so its
//! clients see only the topics with that prefix, and see them without it.
#![allow(clippy::print_stderr, reason = "an example")]

use std::net::{TcpListener, TcpStream};
use std::{env, error::Error, thread};

use ottla_protocol::{AnyRequest, AnyResponse, read_frame};

/// The default of a broker's `socket.request.max.bytes`.
const MAX_FRAME_BYTES: usize = 100 << 20;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let [listen, broker, prefix] = arguments.as_slice() else {
        return Err("usage: prefixing_proxy LISTEN_HOST:PORT BROKER_HOST:PORT PREFIX".into());
    };
    let listener = TcpListener::bind(listen)?;
    eprintln!("Listening on {}", listener.local_addr()?);
    for client in listener.incoming() {
        let broker = broker.clone();
        let prefix = prefix.clone();
        let serve = move || relay(&client?, &broker, &prefix);
        thread::spawn(|| serve().unwrap_or_else(|error| eprintln!("A connection failed: {error}")));
    }
    Ok(())
}

/// Forwards one request of the client at a time, which is also how a broker handles them.
pub(crate) fn relay(client: &TcpStream, broker: &str, prefix: &str) -> Result<(), Box<dyn Error>> {
    let broker = TcpStream::connect(broker)?;
    client.set_nodelay(true)?;
    broker.set_nodelay(true)?;
    let proxy = client.local_addr()?;
    while let Some(frame) = read_frame(client, MAX_FRAME_BYTES)? {
        let (header, mut request) = AnyRequest::decode_shared(&frame)?;
        request.for_each_topic_name(|name| name.to_mut().insert_str(0, prefix));
        request.encode(&header)?.write_to(&broker)?;
        if !request.expects_response() {
            continue;
        }
        let frame = read_frame(&broker, MAX_FRAME_BYTES)?.ok_or("the broker has disconnected")?;
        let api = request.api_key();
        let version = header.request_api_version;
        let (header, mut response) = AnyResponse::decode_shared(api, version, &frame)?;
        response.retain_topics(|name| {
            let is_visible = name.starts_with(prefix) && name != prefix;
            if is_visible {
                name.to_mut().drain(..prefix.len());
            }
            is_visible
        });
        // A client connects to the addresses in responses, and would otherwise bypass the proxy.
        response.for_each_broker_address(|host, port| {
            *host = proxy.ip().to_string().into();
            *port = proxy.port().into();
        });
        response.hide_unknown_versions();
        response.encode(version, &header)?.write_to(client)?;
    }
    Ok(())
}
