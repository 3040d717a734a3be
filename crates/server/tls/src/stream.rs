//! A TLS connection over a TCP socket.
//!
//! The buffered streams of rustls read 4 KiB per system call, and keep their buffers. This one reads and writes up to
//! 128 KiB per call in borrowed buffers, and keeps only what is left over.

mod greeting;
mod scratch;
mod session;

use std::{
    fmt, io,
    pin::Pin,
    task::{Context, Poll, ready},
};

use bytes::{Buf, BufMut, Bytes};
use rustls::pki_types::CertificateDer;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
};

pub(crate) use self::session::Session;
use self::{
    greeting::Refusal,
    scratch::{BATCH, Scratch},
    session::{Message, Work},
};
use crate::{Certificate, TlsError, trust::Role};

/// The size of the largest record, rounded up.
const RECORD: usize = 19 << 10;
/// The most received bytes that may wait for the end of their message. A handshake message has up to 64 KiB.
const MAX_INCOMPLETE: usize = 64 << 10;

/// A TCP connection with TLS.
///
/// Written bytes may stay in the stream until it is flushed. The end of the TCP connection counts as the end of the
/// data, even without `close_notify`: Kafka's frames have lengths, so truncation is detected.
pub struct TlsStream {
    socket: TcpStream,
    session: Box<Session>,
    /// Received bytes of an incomplete record or handshake message.
    incomplete: Vec<u8>,
    /// Decrypted bytes for which the reader had no room.
    unread: Bytes,
    /// Records that the socket has not accepted yet, from `sent` on.
    unsent: Vec<u8>,
    sent: usize,
    awaits_greeting: bool,
    is_at_end: bool,
    has_sent_close: bool,
    failure: Option<TlsError>,
}

impl TlsStream {
    pub(crate) fn new(socket: TcpStream, session: Session) -> Self {
        Self {
            socket,
            awaits_greeting: matches!(session, Session::Server(_)),
            session: Box::new(session),
            incomplete: Vec::new(),
            unread: Bytes::new(),
            unsent: Vec::new(),
            sent: 0,
            is_at_end: false,
            has_sent_close: false,
            failure: None,
        }
    }

    /// Continues the handshake. Ready when it is complete.
    ///
    /// # Errors
    /// A [`TlsError`] if the handshake is refused by either side, otherwise the error of the socket.
    pub fn poll_handshake(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.awaits_greeting {
            // Produces the hello of a client.
            self.encrypt(None)?;
        }
        loop {
            ready!(self.poll_send(cx))?;
            if !self.session.is_handshaking() {
                return Poll::Ready(Ok(()));
            }
            if self.is_at_end {
                return Poll::Ready(Err(io::ErrorKind::UnexpectedEof.into()));
            }
            ready!(self.poll_receive(cx, &mut [0u8; 0].as_mut_slice()))?;
        }
    }

    /// The subject of the peer's verified certificate, in the format of RFC 2253. `None` if it has sent none.
    #[must_use]
    pub fn peer_subject(&self) -> Option<String> {
        let der = self.session.peer_certificates()?.first()?;
        Some(Certificate::parse(der)?.subject())
    }

    /// The certificates that the peer has sent, its own first.
    pub fn peer_certificates(&self) -> impl Iterator<Item = Certificate> {
        let chain = self.session.peer_certificates().unwrap_or_default();
        chain.iter().filter_map(|der| Certificate::parse(der))
    }

    /// The side of the peer, and the certificates that it has sent.
    pub(crate) fn peer_chain(&self) -> (Role, Vec<CertificateDer<'static>>) {
        let role = match *self.session {
            Session::Client(_) => Role::Server,
            Session::Server(_) => Role::Client,
        };
        (
            role,
            self.session
                .peer_certificates()
                .unwrap_or_default()
                .to_vec(),
        )
    }

    /// Bytes of memory that the stream's own buffers hold.
    #[must_use]
    pub fn buffered_bytes(&self) -> usize {
        self.incomplete.capacity() + self.unread.len() + self.unsent.capacity()
    }

    /// The socket. Reading or writing it directly corrupts the stream.
    pub const fn socket_mut(&mut self) -> &mut TcpStream {
        &mut self.socket
    }

    /// Ready when [`Self::poll_read_buf`] may have something to return.
    ///
    /// # Errors
    /// The error of the socket.
    pub fn poll_read_ready(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.unread.is_empty() || self.is_at_end || self.failure.is_some() {
            return Poll::Ready(Ok(()));
        }
        self.socket.poll_read_ready(cx)
    }

    /// Reads into `buffer`, which must have room. Returns the number of bytes, which is 0 at the end of the data.
    ///
    /// # Errors
    /// A [`TlsError`], or the error of the socket.
    pub fn poll_read_buf(
        &mut self,
        cx: &mut Context<'_>,
        buffer: &mut impl BufMut,
    ) -> Poll<io::Result<usize>> {
        let room = buffer.remaining_mut();
        if !self.unread.is_empty() {
            let length = room.min(self.unread.len());
            buffer.put_slice(&self.unread[..length]);
            self.unread.advance(length);
            if self.unread.is_empty() {
                self.unread = Bytes::new();
            }
        }
        while room > 0 && buffer.remaining_mut() == room && !self.is_at_end {
            ready!(self.poll_receive(cx, buffer))?;
        }
        Poll::Ready(Ok(room - buffer.remaining_mut()))
    }

    /// Reads from the socket once, and decrypts into `buffer` and `unread`, which must be empty.
    fn poll_receive(
        &mut self,
        cx: &mut Context<'_>,
        buffer: &mut impl BufMut,
    ) -> Poll<io::Result<()>> {
        self.check_failure()?;
        ready!(self.socket.poll_read_ready(cx))?;
        let mut scratch = Scratch::take();
        let start = self.incomplete.len();
        // Reading much more than the reader wants would only fill `unread`.
        let end = scratch
            .records
            .len()
            .min(start + buffer.remaining_mut().min(BATCH) + RECORD);
        let mut fresh = ReadBuf::new(&mut scratch.records[start..end]);
        ready!(Pin::new(&mut self.socket).poll_read(cx, &mut fresh))?;
        let end = start + fresh.filled().len();
        self.is_at_end = end == start;
        let input = &mut scratch.records[..end];
        input[..start].copy_from_slice(&self.incomplete);
        Poll::Ready(
            self.decrypt(input, buffer)
                .map_err(|error| self.fail(error)),
        )
    }

    fn decrypt(&mut self, input: &mut [u8], buffer: &mut impl BufMut) -> Result<(), TlsError> {
        if self.awaits_greeting {
            let is_complete = greeting::check(input).map_err(|Refusal(error, alert)| {
                self.unsent.extend_from_slice(&alert);
                error
            })?;
            if !is_complete {
                self.incomplete = input.to_vec();
                return Ok(());
            }
            self.awaits_greeting = false;
        }
        let mut unread = Vec::new();
        let mut received = |data: &[u8]| {
            let (now, later) = data.split_at(data.len().min(buffer.remaining_mut()));
            buffer.put_slice(now);
            unread.extend_from_slice(later);
        };
        let mut work = Work {
            received: &mut received,
            unsent: &mut self.unsent,
            send: None,
        };
        let progress = self.session.process(input, &mut work)?;
        self.is_at_end |= progress.peer_closed;
        self.unread = unread.into();
        let rest = &input[progress.consumed..];
        if rest.len() > MAX_INCOMPLETE {
            return Err(TlsError::new(
                "a handshake message is larger than 64 KiB".to_owned(),
            ));
        }
        self.incomplete = rest.to_vec();
        Ok(())
    }

    /// Encrypts the bytes that `gather` appends to an empty buffer, and begins to send them. `gather` is also given the
    /// most bytes that it may append. Returns their number. [`Self::poll_send`] must complete before the next call.
    ///
    /// # Errors
    /// The error of `gather`, a [`TlsError`], or the error of the socket.
    pub fn start_send(
        &mut self,
        gather: impl FnOnce(&mut Vec<u8>, usize) -> io::Result<()>,
    ) -> io::Result<usize> {
        let mut scratch = Scratch::take();
        let buffers = &mut *scratch;
        gather(&mut buffers.plaintext, BATCH)?;
        self.encrypt(Some((
            Message::Data(&buffers.plaintext),
            &mut buffers.records,
        )))?;
        Ok(buffers.plaintext.len())
    }

    /// Lets the session produce its records, and writes as many of the message's as the socket accepts at once.
    fn encrypt(&mut self, mut send: Option<(Message<'_>, &mut [u8])>) -> io::Result<()> {
        self.check_failure()?;
        let mut work = Work {
            // All complete records were processed when they arrived.
            received: &mut |_| {},
            unsent: &mut self.unsent,
            send: send
                .as_mut()
                .map(|(message, records)| (*message, &mut **records)),
        };
        let processed = self.session.process(&mut self.incomplete, &mut work);
        let is_refused = work.send.is_some();
        let progress = processed.map_err(|error| self.fail(error))?;
        self.incomplete.drain(..progress.consumed);
        if is_refused {
            return Err(io::ErrorKind::NotConnected.into());
        }
        let Some((_, records)) = send else {
            return Ok(());
        };
        let mut records = &records[..progress.encrypted];
        if self.unsent.is_empty() {
            match self.socket.try_write(records) {
                Ok(written) => records = &records[written..],
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
        }
        self.unsent.extend_from_slice(records);
        Ok(())
    }

    /// Ready when the socket has accepted all records.
    ///
    /// # Errors
    /// The error of the socket.
    pub fn poll_send(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while self.sent < self.unsent.len() {
            match ready!(Pin::new(&mut self.socket).poll_write(cx, &self.unsent[self.sent..]))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                written => self.sent += written,
            }
        }
        (self.unsent, self.sent) = (Vec::new(), 0);
        Poll::Ready(Ok(()))
    }

    fn send_close(&mut self) -> io::Result<()> {
        if std::mem::replace(&mut self.has_sent_close, true) || self.session.is_handshaking() {
            return Ok(());
        }
        self.encrypt(Some((Message::CloseNotify, &mut [0; 256])))
    }

    fn check_failure(&self) -> io::Result<()> {
        self.failure
            .clone()
            .map_or(Ok(()), |error| Err(error.into()))
    }

    /// Records a failure, and sends the alert if the socket accepts it at once.
    fn fail(&mut self, error: TlsError) -> io::Error {
        if let Ok(written) = self.socket.try_write(&self.unsent[self.sent..]) {
            self.sent += written;
        }
        self.incomplete = Vec::new();
        self.failure = Some(error.clone());
        error.into()
    }
}

impl AsyncRead for TlsStream {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.get_mut().poll_read_buf(cx, buffer).map_ok(drop)
    }
}

impl AsyncWrite for TlsStream {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        data: &[u8],
    ) -> Poll<io::Result<usize>> {
        let stream = self.get_mut();
        ready!(stream.poll_send(cx))?;
        let data = &data[..data.len().min(BATCH)];
        stream.encrypt(Some((Message::Data(data), &mut Scratch::take().records)))?;
        Poll::Ready(Ok(data.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().poll_send(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let stream = self.get_mut();
        stream.send_close()?;
        ready!(stream.poll_send(cx))?;
        Pin::new(&mut stream.socket).poll_shutdown(cx)
    }
}

impl Drop for TlsStream {
    fn drop(&mut self) {
        // Without `close_notify`, OpenSSL reports an error instead of the end. It cannot be sent if the peer is gone.
        drop(self.send_close());
    }
}

impl fmt::Debug for TlsStream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsStream")
            .field("socket", &self.socket)
            .field("version", &self.session.protocol_version())
            .finish_non_exhaustive()
    }
}
