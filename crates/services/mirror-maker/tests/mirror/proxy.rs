//! A proxy that changes or drops the responses of a broker.

use std::{io, net::SocketAddr, sync::Arc};

use ottla_client::ErrorCode;
use ottla_protocol::ApiKey;
use parking_lot::Mutex;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
};

/// The place of the error code in a flexible EndTxn response: after its header and the throttle time.
const END_TXN_ERROR: std::ops::Range<usize> = 9..11;

/// The fate of a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// The connection is closed instead, so the request is repeated.
    Lost(ApiKey),
    /// A successful commit is answered with an error that is not retried.
    CommitDenied,
}

/// A proxy for a cluster of one node. It applies `fault` to the next response that fits, except those to
/// reports of the lag.
pub(crate) struct Proxy {
    pub(crate) address: SocketAddr,
    broker: SocketAddr,
    pub(crate) fault: Mutex<Option<Fault>>,
    /// Text in DescribeConfigs responses, such as a key, and its replacement, which must be of the same length.
    pub(crate) renamed: Mutex<Vec<(&'static str, &'static str)>>,
}

impl Proxy {
    pub(crate) async fn start(broker: SocketAddr) -> Arc<Self> {
        let listener = TcpListener::bind((broker.ip(), 0)).await.unwrap();
        let proxy = Arc::new(Self {
            address: listener.local_addr().unwrap(),
            broker,
            fault: Mutex::default(),
            renamed: Mutex::default(),
        });
        let shared = Arc::clone(&proxy);
        tokio::spawn(async move {
            loop {
                let (client, _) = listener.accept().await.unwrap();
                tokio::spawn(Arc::clone(&shared).serve(client));
            }
        });
        proxy
    }

    async fn serve(self: Arc<Self>, mut client: TcpStream) -> io::Result<()> {
        let mut broker = TcpStream::connect(self.broker).await?;
        client.set_nodelay(true)?;
        broker.set_nodelay(true)?;
        loop {
            let request = receive(&mut client).await?;
            send(&mut broker, &request).await?;
            let mut response = receive(&mut broker).await?;
            let api = ApiKey(i16::from_be_bytes([request[0], request[1]]));
            let is_report = String::from_utf8_lossy(&request).contains("OttlaMirrorReport");
            let fault = self.fault.lock().take_if(|fault| match fault {
                Fault::Lost(wanted) => api == *wanted && !is_report,
                Fault::CommitDenied => api == ApiKey::END_TXN && response[END_TXN_ERROR] == [0, 0],
            });
            match fault {
                Some(Fault::Lost(_)) => return Ok(()),
                Some(Fault::CommitDenied) => response[END_TXN_ERROR]
                    .copy_from_slice(&ErrorCode::UNKNOWN_SERVER_ERROR.0.to_be_bytes()),
                None if api == ApiKey::DESCRIBE_CONFIGS => {
                    for (from, to) in &*self.renamed.lock() {
                        replace(&mut response, from.as_bytes(), to.as_bytes());
                    }
                }
                None => self.replace_address(&mut response),
            }
            send(&mut client, &response).await?;
        }
    }

    /// Makes `response` name the proxy wherever it names the broker.
    fn replace_address(&self, response: &mut [u8]) {
        let [from, to] = [self.broker, self.address].map(|it| {
            let port = i32::from(it.port()).to_be_bytes();
            [it.ip().to_string().as_bytes(), &port].concat()
        });
        replace(response, &from, &to);
    }
}

fn replace(response: &mut [u8], from: &[u8], to: &[u8]) {
    while let Some(at) = response.windows(from.len()).position(|it| it == from) {
        response[at..at + from.len()].copy_from_slice(to);
    }
}

async fn receive(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut frame = vec![0; stream.read_u32().await?.try_into().unwrap()];
    stream.read_exact(&mut frame).await?;
    Ok(frame)
}

async fn send(stream: &mut TcpStream, frame: &[u8]) -> io::Result<()> {
    let size = u32::try_from(frame.len()).unwrap().to_be_bytes();
    stream.write_all(&[&size, frame].concat()).await
}
