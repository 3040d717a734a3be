//! The byte stream of a connection: a socket, with or without TLS.

use std::{
    io,
    pin::pin,
    task::{Context, Poll, ready},
};

use bytes::BufMut;
use tokio::{io::AsyncReadExt, net::TcpStream};

use crate::{answers::Answers, handshake::TlsStream};

pub(crate) enum Transport {
    Plain(TcpStream),
    Tls(Box<Encrypted>),
}

pub(crate) struct Encrypted {
    stream: TlsStream,
    /// Bytes at the front of the answers that are encrypted, but not completely sent. They count as unsent until then.
    sending: usize,
}

impl Transport {
    pub(crate) fn tls(stream: TlsStream) -> Self {
        Self::Tls(Box::new(Encrypted { stream, sending: 0 }))
    }

    pub(crate) fn certificate_subject(&self) -> Option<Box<str>> {
        match self {
            Self::Plain(_) => None,
            Self::Tls(tls) => tls.stream.peer_subject().map(Into::into),
        }
    }

    pub(crate) fn poll_read_ready(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self {
            Self::Plain(socket) => socket.poll_read_ready(cx),
            Self::Tls(tls) => tls.stream.poll_read_ready(cx),
        }
    }

    pub(crate) fn poll_read(
        &mut self,
        cx: &mut Context<'_>,
        buffer: &mut impl BufMut,
    ) -> Poll<io::Result<usize>> {
        match self {
            Self::Plain(socket) => pin!(socket.read_buf(buffer)).poll(cx),
            Self::Tls(tls) => tls.stream.poll_read_buf(cx, buffer),
        }
    }

    /// Whether the next [`Self::poll_write`] may read a file.
    pub(crate) fn may_read_file(&self, answers: &Answers) -> bool {
        match self {
            Self::Plain(_) => answers.begin_in_file(),
            Self::Tls(tls) => tls.sending == 0,
        }
    }

    /// Sends the beginning of the answers, removes it from them, and returns its length.
    pub(crate) fn poll_write(
        &mut self,
        cx: &mut Context<'_>,
        answers: &mut Answers,
    ) -> Poll<io::Result<usize>> {
        let tls = match self {
            Self::Plain(socket) => return answers.poll_write(socket, cx),
            Self::Tls(tls) => tls,
        };
        if tls.sending == 0 {
            tls.sending = tls
                .stream
                .start_send(|buffer, most| answers.copy_front(buffer, most))?;
        }
        ready!(tls.stream.poll_send(cx))?;
        answers.advance(tls.sending);
        Poll::Ready(Ok(std::mem::take(&mut tls.sending)))
    }

    /// The size of the TLS buffers, in both directions.
    pub(crate) fn buffered_bytes(&self) -> usize {
        match self {
            Self::Plain(_) => 0,
            Self::Tls(tls) => tls.stream.buffered_bytes(),
        }
    }

    /// Bytes of memory that hold encrypted answers.
    pub(crate) fn unsent_memory(&self) -> usize {
        match self {
            Self::Plain(_) => 0,
            Self::Tls(tls) => tls.sending,
        }
    }
}
