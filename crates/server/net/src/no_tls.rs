//! Replaces `handshake.rs` without the feature `tls`. Its types have no values, so no connection can use TLS.

use std::{
    io,
    task::{Context, Poll},
};

use bytes::BufMut;
use tokio::{net::TcpStream, task::JoinSet};

use crate::{service::Peer, wakers::Registration};

pub(crate) enum Handshakes {}

pub(crate) enum TlsStream {}

impl Handshakes {
    pub(crate) async fn accept(
        &self,
        _: TcpStream,
        _: &Peer,
        _: &Registration,
        _: impl FnOnce(),
    ) -> Option<TlsStream> {
        match *self {}
    }

    pub(crate) fn close_if_revoked(
        &self,
        _: &TlsStream,
        _: &Peer,
        _: &Registration,
        _: &mut JoinSet<()>,
    ) {
        match *self {}
    }
}

impl TlsStream {
    pub(crate) fn buffered_bytes(&self) -> usize {
        match *self {}
    }

    pub(crate) fn peer_subject(&self) -> Option<&str> {
        match *self {}
    }

    pub(crate) fn poll_read_ready(&self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        match *self {}
    }

    pub(crate) fn poll_read_buf(
        &self,
        _: &mut Context<'_>,
        _: &mut impl BufMut,
    ) -> Poll<io::Result<usize>> {
        match *self {}
    }

    pub(crate) fn start_send(
        &self,
        _: impl FnOnce(&mut Vec<u8>, usize) -> io::Result<()>,
    ) -> io::Result<usize> {
        match *self {}
    }

    pub(crate) fn poll_send(&self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        match *self {}
    }
}
