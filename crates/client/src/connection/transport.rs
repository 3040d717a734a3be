//! The byte stream of a connection: a socket, with or without TLS.

use std::io;

use ottla_tls::{Context, TlsError};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
};

use crate::ClientError;

pub(super) type ReadHalf = Box<dyn AsyncRead + Send + Unpin>;
pub(super) type WriteHalf = Box<dyn AsyncWrite + Send + Unpin>;

/// Performs the TLS handshake if there is a context, and splits the stream.
pub(super) async fn split(
    socket: TcpStream,
    host: &str,
    tls: Option<&Context>,
) -> io::Result<(ReadHalf, WriteHalf)> {
    socket.set_nodelay(true)?;
    let Some(tls) = tls else {
        let (read, write) = socket.into_split();
        return Ok((Box::new(read), Box::new(write)));
    };
    let (read, write) = tokio::io::split(tls.connect(host, socket).await?);
    Ok((Box::new(read), Box::new(write)))
}

/// The error for a failure of the stream before the first response.
pub(super) fn setup_error(error: &io::Error) -> ClientError {
    match TlsError::of(error) {
        Some(reason) => ClientError::Tls(format!("SSL handshake failed: {reason}").into()),
        None => ClientError::Disconnected,
    }
}

/// The error for a broker whose first bytes are a TLS alert, not the length of a response.
pub(super) fn unexpected_tls(first: &[u8]) -> Option<ClientError> {
    let text = "The broker's listener uses TLS. Set security.protocol to SSL or SASL_SSL, or use another port.";
    matches!(first, [21, 3, 1..=4, 0, 2, ..]).then(|| ClientError::Tls(text.into()))
}
