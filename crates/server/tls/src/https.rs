//! An HTTP client for the endpoints of identity providers.

use std::{
    fmt,
    io::{self, Read, Write},
    sync::Arc,
    time::Duration,
};

use rustls::{ClientConfig, ClientConnection, StreamOwned, pki_types::ServerName};
use ureq::{
    Agent, Error,
    unversioned::{
        resolver::DefaultResolver,
        transport::{
            Buffers, ConnectionDetails, Connector, Either, LazyBuffers, NextTimeout, TcpConnector,
            Transport, TransportAdapter,
        },
    },
};

use crate::{ConfigError, Context, Settings, TlsError};

/// A blocking HTTP client with the stores and protocols of `settings`. It verifies servers as a [`Context`] does.
///
/// It always verifies host names, uses no proxy and follows no redirect. A request fails after `timeout`.
///
/// # Errors
/// The errors of [`Context::load`].
pub fn https_agent(settings: &Settings, timeout: Duration) -> Result<Agent, ConfigError> {
    let settings = Settings {
        verify_host_name: true,
        ..settings.clone()
    };
    let connector = TcpConnector::default().chain(TlsConnector(Context::load(&settings)?.client));
    let config = Agent::config_builder()
        .proxy(None)
        .max_redirects(0)
        .timeout_global(Some(timeout));
    Ok(Agent::with_parts(
        config.build(),
        connector,
        DefaultResolver::default(),
    ))
}

/// Adds TLS to the connections for `https` URLs. The connector of ureq cannot be given a verifier.
#[derive(Debug)]
struct TlsConnector(Arc<ClientConfig>);

impl<In: Transport> Connector<In> for TlsConnector {
    type Out = Either<In, TlsTransport>;

    fn connect(
        &self,
        details: &ConnectionDetails<'_>,
        plain: Option<In>,
    ) -> Result<Option<Self::Out>, Error> {
        let plain = match plain {
            Some(plain) if details.needs_tls() => plain,
            other => return Ok(other.map(Either::A)),
        };
        let host = details
            .uri
            .host()
            .unwrap_or_default()
            .trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned()).map_err(|_| {
            io::Error::from(TlsError::new(format!(
                "no certificate can be for the host name {host}"
            )))
        })?;
        let session = ClientConnection::new(Arc::clone(&self.0), name);
        let session = session.map_err(|error| io::Error::from(TlsError::from(error)))?;
        let mut socket = TransportAdapter::new(plain.boxed(), details.current_time.clone());
        socket.set_timeout(details.timeout);
        let mut stream = StreamOwned::new(session, socket);
        stream
            .conn
            .complete_io(&mut stream.sock)
            .map_err(explained)?;
        let (input, output) = (
            details.config.input_buffer_size(),
            details.config.output_buffer_size(),
        );
        let buffers = LazyBuffers::new(input, output);
        Ok(Some(Either::B(TlsTransport { stream, buffers })))
    }
}

struct TlsTransport {
    stream: StreamOwned<ClientConnection, TransportAdapter>,
    buffers: LazyBuffers,
}

impl Transport for TlsTransport {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        self.stream.sock.set_timeout(timeout);
        let written = self.stream.write_all(&self.buffers.output()[..amount]);
        Ok(written
            .and_then(|()| self.stream.flush())
            .map_err(explained)?)
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        self.stream.sock.set_timeout(timeout);
        let read = self
            .stream
            .read(self.buffers.input_append_buf())
            .map_err(explained)?;
        self.buffers.input_appended(read);
        Ok(read > 0)
    }

    fn is_open(&mut self) -> bool {
        self.stream.sock.get_mut().is_open()
    }

    fn is_tls(&self) -> bool {
        true
    }
}

impl fmt::Debug for TlsTransport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsTransport").finish_non_exhaustive()
    }
}

/// Replaces an error of rustls with the message that Kafka connections have for it.
fn explained(error: io::Error) -> io::Error {
    match error.downcast::<rustls::Error>() {
        Ok(error) => TlsError::from(error).into(),
        Err(error) => error,
    }
}
