//! SASL on connections to other nodes. A task between a connection and its user logs in, and renews the session.
//!
//! The first request of a connection, ApiVersions, needs no login. So a connection that only probes a listener sends no
//! credentials.

use std::{sync::Arc, time::Duration};

use ottla_interbroker::{
    Address, LinkEvent, LinkId,
    sasl::{self, LoginFault},
};
use ottla_protocol::Frame;
use ottla_security::sasl::{Client, ClientExchange, LoginError, renewal_delay};
use ottla_types::text::Escaped;
use parking_lot::Mutex;
use tokio::{
    runtime::Handle,
    sync::{
        OwnedSemaphorePermit, Semaphore,
        mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
    },
    task::spawn_blocking,
    time::{Instant, sleep},
};
use tracing::{debug, warn};

use super::EventHandler;
use crate::failure::pass_on_panic;

/// The most threads that wait for a KDC or a token endpoint, however often connections time out and are opened again.
const MAX_THREADS: usize = 4;
/// How often a login checks whether one of those threads has become free.
const THREAD_POLL: Duration = Duration::from_millis(5);
/// The least time between two warnings.
const WARNING_PAUSE: Duration = Duration::from_secs(10);

/// The credentials for one kind of listener.
#[derive(Debug)]
pub(crate) struct PeerLogin {
    client: Mutex<Client>,
    threads: Arc<Semaphore>,
    warned_at: Mutex<Option<Instant>>,
}

#[derive(Debug, thiserror::Error)]
enum Failure {
    /// The connection's own task reports the cause.
    #[error("the connection has ended")]
    Ended,
    #[error(transparent)]
    Protocol(#[from] LoginFault),
    #[error(transparent)]
    Mechanism(#[from] LoginError),
}

impl PeerLogin {
    pub(crate) fn new(client: Client) -> Self {
        Self {
            client: Mutex::new(client),
            threads: Arc::new(Semaphore::new(MAX_THREADS)),
            warned_at: Mutex::new(None),
        }
    }

    /// The credentials for the next login.
    pub(crate) fn client(&self) -> Client {
        self.client.lock().clone()
    }

    /// Replaces the credentials. Connections that have logged in stay.
    pub(crate) fn set_client(&self, client: Client) {
        *self.client.lock() = client;
    }

    /// Starts the task of a new connection. Takes the user's `requests` and `on_event`, and returns those that the
    /// connection has to use instead.
    pub(super) fn interpose(
        self: &Arc<Self>,
        (runtime, panics): (&Handle, &crate::failure::Failure),
        (link, address): (LinkId, &Address),
        requests: UnboundedReceiver<Frame>,
        on_event: Arc<EventHandler>,
    ) -> (UnboundedReceiver<Frame>, Arc<EventHandler>) {
        let (to_socket, frames) = unbounded_channel();
        let (send_event, events) = unbounded_channel();
        let relay = Relay {
            login: Arc::clone(self),
            link,
            address: address.clone(),
            on_event,
            to_socket,
            events,
            in_flight: 0,
        };
        runtime.spawn(panics.catch_task(relay.run(requests)));
        // A send fails only after the task has reported the connection as closed.
        (
            frames,
            Arc::new(move |_, event| drop(send_event.send(event))),
        )
    }

    fn report(&self, address: &Address, failure: &Failure) {
        let (host, port) = (Escaped(&address.host), address.port);
        let mechanism = self.client().mechanism();
        let message = format!(
            "Failed authentication with the node at {host}:{port} ({mechanism}): {failure}."
        );
        let mut warned_at = self.warned_at.lock();
        if warned_at.is_some_and(|at| at.elapsed() < WARNING_PAUSE) {
            debug!("{message}");
        } else {
            *warned_at = Some(Instant::now());
            warn!("{message}");
        }
    }
}

struct Relay {
    login: Arc<PeerLogin>,
    link: LinkId,
    address: Address,
    on_event: Arc<EventHandler>,
    /// Dropping it closes the connection.
    to_socket: UnboundedSender<Frame>,
    events: UnboundedReceiver<LinkEvent>,
    /// The user's requests without a response. Between nodes, every request gets one.
    in_flight: usize,
}

impl Relay {
    async fn run(mut self, requests: UnboundedReceiver<Frame>) {
        let Err(failure) = self.relay(requests).await;
        if !matches!(failure, Failure::Ended) {
            self.login.report(&self.address, &failure);
        }
        (self.on_event)(self.link, LinkEvent::Closed);
    }

    async fn relay(
        &mut self,
        mut requests: UnboundedReceiver<Frame>,
    ) -> Result<std::convert::Infallible, Failure> {
        let (mut is_first, mut login_at) = (true, Some(Instant::now()));
        loop {
            let request = tokio::select! {
                event = self.events.recv() => {
                    self.pass_on(event)?;
                    continue;
                }
                request = requests.recv() => request.ok_or(Failure::Ended)?,
            };
            if !std::mem::take(&mut is_first) && login_at.is_some_and(|at| at <= Instant::now()) {
                while self.in_flight > 0 {
                    let event = self.events.recv().await;
                    self.pass_on(event)?;
                }
                let begun = Instant::now();
                let lifetime_ms = self.log_in().await?;
                login_at = renewal_delay(lifetime_ms).and_then(|delay| begun.checked_add(delay));
            }
            self.in_flight += 1;
            self.to_socket.send(request).map_err(|_| Failure::Ended)?;
        }
    }

    fn pass_on(&mut self, event: Option<LinkEvent>) -> Result<(), Failure> {
        match event {
            None | Some(LinkEvent::Closed) => return Err(Failure::Ended),
            Some(event) => {
                let responses = usize::from(matches!(event, LinkEvent::Frame(_)));
                self.in_flight = self.in_flight.saturating_sub(responses);
                (self.on_event)(self.link, event);
            }
        }
        Ok(())
    }

    /// Logs in, and returns the lifetime of the session. The timeout of the user's request bounds it.
    async fn log_in(&mut self) -> Result<i64, Failure> {
        let client = self.login.client();
        let handshake = sasl::handshake_request(client.mechanism().name())?;
        sasl::read_handshake(&self.call(handshake).await?)?;
        let mut exchange = client.exchange(&self.address.host);
        let (mut challenge, mut lifetime_ms) = (Vec::new(), 0);
        loop {
            let token;
            (exchange, token) = self.step(exchange, challenge).await?;
            let Some(token) = token else {
                return Ok(lifetime_ms);
            };
            (challenge, lifetime_ms) =
                sasl::read_token(&self.call(sasl::token_request(&token)?).await?)?;
        }
    }

    async fn call(&mut self, request: Frame) -> Result<Vec<u8>, Failure> {
        self.to_socket.send(request).map_err(|_| Failure::Ended)?;
        match self.events.recv().await {
            Some(LinkEvent::Frame(response)) => Ok(response),
            _ => Err(Failure::Ended),
        }
    }

    /// Runs a step on a thread that may block, unless the connection ends first.
    async fn step(
        &mut self,
        mut exchange: ClientExchange,
        challenge: Vec<u8>,
    ) -> Result<(ClientExchange, Option<Vec<u8>>), Failure> {
        let threads = Arc::clone(&self.login.threads);
        let stepped = async move {
            let permit = wait_for_thread(&threads).await;
            let step = move || {
                let _permit = permit;
                exchange.step(&challenge).map(|token| (exchange, token))
            };
            spawn_blocking(step).await.map_err(pass_on_panic).ok()
        };
        tokio::select! {
            stepped = stepped => Ok(stepped.ok_or(Failure::Ended)??),
            _ = self.events.recv() => Err(Failure::Ended),
        }
    }
}

/// Waits for a permit without joining the semaphore's queue. The tasks of a replica fetcher do not run while its disk hangs, so
/// they would keep the permits that the queue gives them, and no other connection could log in.
async fn wait_for_thread(threads: &Arc<Semaphore>) -> OwnedSemaphorePermit {
    loop {
        if let Ok(permit) = Arc::clone(threads).try_acquire_owned() {
            return permit;
        }
        sleep(THREAD_POLL).await;
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::{
        ApiKey, Response, encode_response,
        messages::{SaslAuthenticateResponse, SaslHandshakeResponse},
    };
    use ottla_types::ErrorCode;

    use super::*;

    /// Both ends of a relay.
    struct Ends {
        requests: UnboundedSender<Frame>,
        events: UnboundedReceiver<LinkEvent>,
        sent: UnboundedReceiver<Frame>,
        receive: Arc<EventHandler>,
    }

    impl Ends {
        /// A relay whose first request is answered, and whose second waits for the answer to its token.
        async fn logging_in() -> Self {
            let jaas = "org.apache.kafka.common.security.plain.PlainLoginModule required username=a password=b;";
            let properties = [("sasl.mechanism", "PLAIN"), ("sasl.jaas.config", jaas)];
            let properties = properties.map(|(key, value)| (key.into(), value.into()));
            let login = Arc::new(PeerLogin::new(
                ottla_login::client(&properties.into()).unwrap(),
            ));
            let ((requests, queued), (on_event, events)) =
                (unbounded_channel(), unbounded_channel());
            let on_event = Arc::new(move |_, event| drop(on_event.send(event)));
            let address = Address {
                host: "node".to_owned(),
                port: 1,
            };
            let (sent, receive) = login.interpose(
                (&Handle::current(), &Default::default()),
                (LinkId(1), &address),
                queued,
                on_event,
            );
            let mut ends = Self {
                requests,
                events,
                sent,
                receive,
            };
            ends.request();
            assert_eq!(ends.next_api().await, ApiKey::FETCH);
            ends.request();
            ends.answer_request().await;
            assert_eq!(ends.next_api().await, ApiKey::SASL_HANDSHAKE);
            ends.answer(&SaslHandshakeResponse::default());
            assert_eq!(ends.next_api().await, ApiKey::SASL_AUTHENTICATE);
            ends
        }

        fn request(&self) {
            self.requests.send(vec![0, 0, 0, 2, 0, 1].into()).unwrap();
        }

        async fn next_api(&mut self) -> ApiKey {
            ApiKey(self.sent.recv().await.unwrap().to_vec().unwrap()[5].into())
        }

        fn answer(&self, response: &impl Response) {
            let frame = encode_response(1, i32::MAX, response).unwrap();
            (self.receive)(
                LinkId(1),
                LinkEvent::Frame(frame.to_vec().unwrap().split_off(4)),
            );
        }

        /// Answers a request of the user, who must get the answer.
        async fn answer_request(&mut self) {
            (self.receive)(LinkId(1), LinkEvent::Frame(vec![7]));
            assert!(
                matches!(self.events.recv().await, Some(LinkEvent::Frame(frame)) if frame == [7])
            );
        }
    }

    #[tokio::test]
    async fn a_session_is_renewed_between_requests() {
        let mut ends = Ends::logging_in().await;
        ends.answer(&SaslAuthenticateResponse {
            session_lifetime_ms: 1,
            ..SaslAuthenticateResponse::default()
        });
        while ends.next_api().await == ApiKey::FETCH {
            ends.answer_request().await;
            ends.request();
        }
        ends.answer(&SaslHandshakeResponse::default());
        assert_eq!(ends.next_api().await, ApiKey::SASL_AUTHENTICATE);
        ends.answer(&SaslAuthenticateResponse::default());
        assert_eq!(ends.next_api().await, ApiKey::FETCH);
        ends.answer_request().await;
    }

    #[tokio::test]
    async fn a_login_whose_task_does_not_run_keeps_no_thread() {
        let threads = Arc::new(Semaphore::new(1));
        let running = wait_for_thread(&threads).await;
        let mut blocked = Box::pin(wait_for_thread(&threads));
        let mut context = std::task::Context::from_waker(std::task::Waker::noop());
        assert!(blocked.as_mut().poll(&mut context).is_pending());
        drop(running);
        assert_eq!(threads.available_permits(), 1);
        let _permit = blocked.await;
        assert_eq!(threads.available_permits(), 0);
    }

    #[tokio::test]
    async fn no_request_follows_a_refused_login() {
        let mut ends = Ends::logging_in().await;
        ends.answer(&SaslAuthenticateResponse {
            error_code: ErrorCode::SASL_AUTHENTICATION_FAILED,
            ..SaslAuthenticateResponse::default()
        });
        assert!(matches!(ends.events.recv().await, Some(LinkEvent::Closed)));
        assert!(ends.sent.recv().await.is_none());
    }
}
