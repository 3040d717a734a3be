//! The socket side of a Kafka broker: listeners, TLS, connection limits, framing, answers in order.
//!
//! Responsible for turning the bytes of connections into calls of a [`Service`], and its replies into bytes.
//! Not responsible for what a request means: of a frame, this crate reads only the first two bytes, the API
//! key.
//!
//! N1  an idle connection holds no buffer; one in the middle of a frame holds a small multiple of the bytes
//!     received
//! N2  answers are sent in the order of their requests
//! N3  a request starts only when no earlier one waits for its answer, except a Produce after other
//!     Produce requests that allow it
//! N4  there is no task, channel or timer per request
//! N5  while a peer does not read its answers, its requests are not read
//! N6  a service that waits for a disk delays only the connections whose requests need that disk
//! N7  the unsent answers of all connections share one bound: see [`ResponseMemory`]
//! N8  connections that have not logged in share a bound of their own: see [`ConnectionContext::set_login_bytes`]
//!
//! ```text
//!   readable          whole frames           Reply::Ready            gathered write
//!   --------> inbox ---------------> Service ------------> answers ----------------> socket
//!                                       |  Reply::Parked      ^
//!                                       +--> queue -----------+  resumed by Wakers::wake or a deadline
//! ```
//!
//! ```
//! use std::{
//!     io::{Read, Write},
//!     sync::Arc,
//! };
//!
//! use ottla_net::{
//!     BindOptions, ConnectionContext, ConnectionQuota, Limits, Listener, Peer, Reply, Resume,
//!     Server, Service, Wakers,
//! };
//! use ottla_types::Mono;
//! use ottla_wire::{Frame, Writer};
//!
//! /// Answers every frame with its length.
//! struct Lengths;
//!
//! impl Service for Lengths {
//!     type Session = ();
//!     type Parked = ();
//!     fn now(&self) -> Mono { Mono(0) }
//!     fn opened(&self, _: &Peer) {}
//!     fn handle(&self, _: &mut ConnectionContext<()>, frame: &[u8]) -> Reply<()> {
//!         let mut writer = Writer::with_length_prefix();
//!         writer.i32(i32::try_from(frame.len()).expect("frames are below 2 GiB"));
//!         Reply::Ready(writer.into_frame())
//!     }
//!     fn resume(&self, _: &mut ConnectionContext<()>, (): (), _: Resume) -> Reply<()> {
//!         Reply::NoReply
//!     }
//! }
//!
//! let any_port = "127.0.0.1:0".parse().expect("an address");
//! let listener = Listener::bind("PLAINTEXT", any_port, &BindOptions::default())?;
//! let address = listener.local_addr();
//! let limits = Limits::default();
//! let quota = ConnectionQuota::unlimited();
//! let memory = ottla_net::ResponseMemory::new(64 << 20);
//! let server = Server::new(Arc::new(Lengths), Wakers::new(), limits, quota, memory);
//!
//! let runtime = tokio::runtime::Runtime::new()?;
//! let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
//! let shutdown = async { drop(stopped.await) };
//! let serving = runtime.spawn(async move { server.serve(listener, shutdown).await });
//!
//! let mut client = std::net::TcpStream::connect(address)?;
//! client.write_all(&[0, 0, 0, 3, 7, 7, 7])?;
//! let mut answer = [0; 8];
//! client.read_exact(&mut answer)?;
//! assert_eq!(answer, [0, 0, 0, 4, 0, 0, 0, 3]);
//!
//! drop(stop);
//! runtime.block_on(serving)??;
//! # Ok::<(), std::io::Error>(())
//! ```
//!
//! Spec: the protocol guide of Apache Kafka (network section); KIP-402, KIP-612 (connection limits).

mod answers;
mod connection;
#[cfg_attr(not(feature = "tls"), path = "no_tls.rs")]
mod handshake;
mod inbox;
mod limits;
mod listener;
mod login_memory;
mod outages;
mod pacing;
mod platform;
mod pool;
mod quota;
mod request_queue;
mod response_memory;
mod server;
mod service;
mod shadowing;
mod socket;
mod timeline;
mod timer;
mod transport;
mod wakers;
mod workers;

#[cfg(feature = "tls")]
pub use handshake::TlsOptions;
pub use limits::Limits;
pub use listener::fit_buffer;
pub use listener::{BindOptions, Listener, ListenerRole, prepare_connection};
pub use outages::LimitWatch;
pub use pacing::Pace;
pub use pool::BufferPool;
pub use quota::{ConnectionQuota, DescriptorBudget, QuotaLimits};
pub use response_memory::ResponseMemory;
pub use server::Server;
pub use service::{ConnectionContext, Order, Peer, Reply, Resume, Service};
pub use shadowing::refuse_shadowing;
pub use timeline::{Activity, RequestTimes};
pub use wakers::Wakers;
pub use workers::let_others_run;
pub use workers::thread_time;
