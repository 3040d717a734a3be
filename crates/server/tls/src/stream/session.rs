//! Drives the unbuffered state machine of rustls.

use std::ops::Deref;

use rustls::{
    CommonState,
    client::UnbufferedClientConnection,
    server::UnbufferedServerConnection,
    unbuffered::{ConnectionState, EncodeError, UnbufferedStatus},
};

use crate::TlsError;

/// The TLS state of a connection.
pub(crate) enum Session {
    Client(UnbufferedClientConnection),
    Server(UnbufferedServerConnection),
}

/// The destinations of what a session produces, and the work that it is given.
pub(super) struct Work<'a> {
    /// Takes decrypted bytes.
    pub(super) received: &'a mut dyn FnMut(&[u8]),
    /// Takes the records of the protocol itself: handshake messages and alerts.
    pub(super) unsent: &'a mut Vec<u8>,
    /// A message to encrypt, and the buffer for its records.
    pub(super) send: Option<(Message<'a>, &'a mut [u8])>,
}

#[derive(Clone, Copy)]
pub(super) enum Message<'a> {
    Data(&'a [u8]),
    CloseNotify,
}

/// The result of [`Session::process`].
#[derive(Default)]
pub(super) struct Progress {
    /// Bytes at the front of the input that are no longer needed.
    pub(super) consumed: usize,
    /// Bytes of records that [`Work::send`] has produced.
    pub(super) encrypted: usize,
    /// Whether the peer has announced the end of its data.
    pub(super) peer_closed: bool,
}

impl Session {
    /// Processes all complete records in `input`, then encrypts the message of `work`. The next call must get the bytes
    /// that were not consumed again, as they are after this call.
    ///
    /// After an error, the alert for the peer is in [`Work::unsent`], and the session must not be used again.
    pub(super) fn process(
        &mut self,
        input: &mut [u8],
        work: &mut Work<'_>,
    ) -> Result<Progress, TlsError> {
        let mut progress = Progress::default();
        loop {
            match self.step(&mut input[progress.consumed..], work, &mut progress) {
                Ok(true) => {}
                Ok(false) => return Ok(progress),
                Err(error) => {
                    while self.wants_write() && self.step(&mut [], work, &mut progress).is_ok() {}
                    return Err(error);
                }
            }
        }
    }

    /// Returns whether there is more to do.
    fn step(
        &mut self,
        input: &mut [u8],
        work: &mut Work<'_>,
        progress: &mut Progress,
    ) -> Result<bool, TlsError> {
        match self {
            Self::Client(client) => act(client.process_tls_records(input), work, progress),
            Self::Server(server) => act(server.process_tls_records(input), work, progress),
        }
    }
}

fn act<Side>(
    status: UnbufferedStatus<'_, '_, Side>,
    work: &mut Work<'_>,
    progress: &mut Progress,
) -> Result<bool, TlsError> {
    progress.consumed += status.discard;
    match status.state? {
        ConnectionState::ReadTraffic(mut traffic) => {
            while let Some(record) = traffic.next_record().transpose()? {
                progress.consumed += record.discard;
                (work.received)(record.payload);
            }
        }
        ConnectionState::EncodeTlsData(mut data) => {
            if let Err(EncodeError::InsufficientSize(size)) = data.encode(&mut []) {
                let start = work.unsent.len();
                work.unsent.resize(start + size.required_size, 0);
                data.encode(&mut work.unsent[start..])
                    .map_err(|error| TlsError::new(error.to_string()))?;
            }
        }
        // The stream sends `unsent` before anything that is encrypted later.
        ConnectionState::TransmitTlsData(data) => data.done(),
        ConnectionState::PeerClosed => progress.peer_closed = true,
        ConnectionState::WriteTraffic(mut traffic) => {
            let encrypted = match work.send.take() {
                Some((Message::Data(data), records)) => traffic.encrypt(data, records),
                Some((Message::CloseNotify, records)) => traffic.queue_close_notify(records),
                None => Ok(0),
            };
            progress.encrypted = encrypted.map_err(|error| TlsError::new(error.to_string()))?;
            return Ok(false);
        }
        ConnectionState::BlockedHandshake | ConnectionState::Closed => return Ok(false),
        _ => {
            return Err(TlsError::new(
                "the peer has sent data that the connection does not expect".to_owned(),
            ));
        }
    }
    Ok(true)
}

impl Deref for Session {
    type Target = CommonState;

    fn deref(&self) -> &CommonState {
        match self {
            Self::Client(client) => client,
            Self::Server(server) => server,
        }
    }
}
