//! Reports to a handler how far its response has got.

use tokio::sync::watch;

/// The progress of a response, as its connection sees it. No state proves that the client's application has the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// The socket has not accepted all bytes. If the connection ends now, this state is final.
    Writing,
    /// The socket has accepted all bytes.
    Written,
    /// The peer has sent another request on the connection.
    Followed,
    /// The peer has reset the connection, as TCP does when a socket is closed with unread bytes.
    Reset,
}

/// An extension of a response, through which the connection reports the [`Delivery`].
#[derive(Clone, Debug)]
pub struct Receipt(watch::Sender<Delivery>);

impl Receipt {
    /// A receipt, and the receiver of its reports. The channel closes when the state is final.
    #[must_use]
    pub fn new() -> (Self, watch::Receiver<Delivery>) {
        let (sender, receiver) = watch::channel(Delivery::Writing);
        (Self(sender), receiver)
    }

    pub(crate) fn is_written(&self) -> bool {
        *self.0.borrow() == Delivery::Written
    }

    pub(crate) fn report(&self, delivery: Delivery) {
        self.0.send_replace(delivery);
    }
}
